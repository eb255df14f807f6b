// Where the nodes of a cluster serve files over WebHDFS, and how to ask them: for the commands `fs` and `mount`.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/runtime/real/core.h"
#include "front/command/cluster_folder.h"

namespace asterism {

/// Used by one core, which must outlive it.
class FilesAccess {
 public:
  struct Node {
    NodeConfig config;
    Address address, hdfs;  // where it serves clients of WebHDFS and of HDFS
  };
  using Parameters = std::vector<std::pair<std::string, std::string>>;

  /// The nodes in a cluster's folder, of which there is at least one. Errors: not_found, unavailable, saying what to
  /// do.
  static Result<FilesAccess> open(RealCore& core, const std::string& data, std::string user);

  const std::vector<Node>& nodes() const { return nodes_; }
  Network& network() const { return tls_ ? *tls_ : core_->network(); }
  /// In whose name everything is done.
  const std::string& user() const { return user_; }
  /// Path and query of a request.
  std::string target(const std::string& operation, const std::string& path, const Parameters& parameters) const;

 private:
  FilesAccess(RealCore& core, std::string user) : core_(&core), user_(std::move(user)) {}

  RealCore* core_;
  std::unique_ptr<Network> tls_;  // null: plain bytes
  std::string user_;
  std::vector<Node> nodes_;
};

/// Turns a node's failure response into an error. Errors: those of Names, unavailable, and io for all others.
Status check_answer(int status, BytesView body);

}  // namespace asterism
