// The cluster's files as a mounted folder needs them: by their ids, over WebHDFS, through any node that answers.
#pragma once

#include <boost/json/object.hpp>
#include <list>
#include <memory>

#include "engine/runtime/channel.h"
#include "front/http/http_message.h"
#include "services/files/cli/files_access.h"
#include "services/files/names.h"

namespace asterism {

/// The path of the entry with this id, or of a name in it.
std::string path_by_id(uint64_t id, std::string_view name = {});

/// Used by one core, which must outlive it, and so must the tasks of its calls. A node that does not answer is passed
/// over, and a change takes effect once, however many nodes hear of it.
class NodeFiles {
 public:
  struct Call {
    HttpMethod method = HttpMethod::get;
    std::string operation;
    std::string path;
    FilesAccess::Parameters parameters{};
    Bytes body{};
    uint64_t request = 0;  // of a change that is sent again after an error; 0: a new one
  };
  /// How long a call waits for any node, before and after one answered for the first time.
  static constexpr Duration first_patience = 5s, patience = std::chrono::minutes(1);
  static constexpr size_t calls_max = 64;

  /// The nodes in a cluster's folder. Errors: not_found, unavailable, saying what to do.
  static Result<std::unique_ptr<NodeFiles>> open(RealCore& core, const std::string& data, std::string user);

  const std::string& user() const { return access_.user(); }

  /// For a request or a hold.
  uint64_t new_number() { return core_.random().next() >> 1 | 1; }
  /// The bytes of the answer. Errors: those of Names with what the node says; unavailable.
  Task<Result<Bytes>> call(Call call);
  Task<Result<boost::json::object>> ask(Call call);
  /// For operations that answer with a FileStatus.
  Task<Result<Names::Entry>> entry(Call call);
  Task<Result<Names::Entry>> find(std::string path);
  /// Those whose names come after `after`.
  Task<Result<Names::Page>> list(uint64_t directory, std::string after);

 private:
  struct Connection {
    std::unique_ptr<Stream> stream;
    size_t node = 0;
    HttpHeaders headers;  // of each request: a node that starts again wants others
    bool used = false;
  };

  NodeFiles(RealCore& core, FilesAccess access) : core_(core), access_(std::move(access)) {}
  Task<Result<Connection>> connect();
  Task<Result<HttpResponse>> exchange(Connection& connection, const Call& call, std::string target);

  RealCore& core_;
  const FilesAccess access_;
  size_t node_ = 0;  // that answered last
  bool answered_ = false;
  std::list<Connection> idle_;
  Semaphore room_{calls_max};
};

}  // namespace asterism
