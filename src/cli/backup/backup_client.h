// Sends the requests of node/backups.h to one node of the cluster.
#pragma once

#include "front/command/backup_nodes.h"
#include "node/backups.h"

namespace asterism {

class BackupClient {
 public:
  /// `data` may also be the folder of one node, which alone is asked then. Errors: those of BackupNodes::open.
  static Result<BackupClient> open(RealCore& core, const std::string& data);

  /// Chooses the first node that answers the request `services`, and returns its answer. Errors: those of call().
  Task<Result<boost::json::object>> connect();
  /// Errors: those of BackupNodes::post.
  Task<Result<BackupMessage>> call(boost::json::object head, Bytes payload = {});

 private:
  explicit BackupClient(std::unique_ptr<BackupNodes> nodes) : nodes_(std::move(nodes)) {}
  Task<Result<BackupMessage>> post(BackupMessage request, Duration limit);

  std::unique_ptr<BackupNodes> nodes_;
  size_t chosen_ = 0;
};

/// The members of the object of that name that are strings.
std::map<std::string, std::string> named_texts_in(const boost::json::object& object, std::string_view name);

}  // namespace asterism
