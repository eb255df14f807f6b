// A keyspace that an import or an export writes to: one of this cluster, or a running Redis.
#pragma once

#include <boost/json/array.hpp>
#include <map>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism {

/// A command's name and arguments.
using KeysCommand = std::vector<Bytes>;

/// Takes one call at a time.
class KeysTarget {
 public:
  /// One reply for each command (services/keys/redis/routes.h); an error reply is no error of the call.
  virtual Task<Result<boost::json::array>> run(std::vector<KeysCommand> commands) = 0;
  /// The same, but the first error reply becomes the error invalid_argument.
  Task<Result<boost::json::array>> run_all(std::vector<KeysCommand> commands);
  /// As run_all(), for one command of up to large_bytes_max that adds to a key. Its reply is left out.
  virtual Task<Result<boost::json::array>> add_large(KeysCommand command) = 0;
  /// Of all databases.
  virtual Task<Result<uint64_t>> count_keys() = 0;
  /// Of the databases that have keys, and that the login may read.
  virtual Task<Result<std::map<uint64_t, uint64_t>>> count_by_database() = 0;
  /// Errors also: already_exists.
  Task<Status> check_empty();
  /// The keys of all databases, and the functions.
  virtual Task<Status> delete_all() = 0;

  uint64_t database = 0;  // in which the commands run
  bool is_cluster = false;

 protected:
  ~KeysTarget() = default;
};

/// The text of an error reply; none for any other reply.
std::optional<std::string> error_of_reply(const boost::json::value& reply);

}  // namespace asterism
