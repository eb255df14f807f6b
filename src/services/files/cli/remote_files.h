// The files of a cluster as the command `fs` reaches them: over WebHDFS, through the first node that answers.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "front/command/last_name.h"
#include "front/http/http_client.h"
#include "services/files/cli/files_access.h"

namespace asterism {

struct RemoteFile {
  std::string path;
  boost::json::object status;  // a FileStatus of WebHDFS

  bool is_directory() const;
  uint64_t bytes() const;
  std::string name() const { return last_name(path); }
};

/// Used by one core, which must outlive it, and so must the tasks of its calls. Errors of all calls: unavailable where
/// no node serves files; not_found, already_exists, unauthorized and others with what the node says.
class RemoteFiles {
 public:
  using Parameters = FilesAccess::Parameters;
  using Source = std::function<Task<Result<Bytes>>()>;  // the next bytes, none at the end
  using Sink = std::function<Status(BytesView)>;

  /// Errors: not_found, unavailable, saying what to do.
  static Result<std::unique_ptr<RemoteFiles>> open(RealCore& core, const std::string& data, std::string user);

  const FilesAccess& access() const { return access_; }

  /// Paths that do not begin with '/' lie in /user/NAME. A URL of hdfs, webhdfs or swebhdfs stands for its path.
  /// Errors: invalid_argument for a URL of another scheme, or one that names no node of this cluster.
  Result<std::string> absolute(std::string path) const;

  /// Looks up the directories of the buckets that s3:// names among `paths` have, for absolute().
  Task<Status> find_buckets(std::vector<std::string> paths);

  /// The operation's response; empty if it has none.
  Task<Result<boost::json::object>> call(HttpMethod method, std::string operation, std::string path,
                                         Parameters parameters = {});
  /// The object that the response to a GET has under the name `member`.
  Task<Result<boost::json::object>> ask(std::string operation, std::string path, std::string member);
  Task<Result<RemoteFile>> find(std::string path);
  Task<Result<std::vector<RemoteFile>>> list(std::string directory);
  /// Of everything below, itself included, each directory before what it holds.
  Task<Status> walk(RemoteFile top, std::function<void(const RemoteFile&)> visit);
  /// False where nothing was there.
  Task<Result<bool>> remove(std::string path, bool recursive);

  Task<Status> read(std::string path, uint64_t offset, Sink sink);
  /// The bytes of a file from `offset` on.
  Task<Result<Source>> open_source(std::string path, uint64_t offset = 0);
  /// A new file, or one that is replaced.
  Task<Status> write(std::string path, Source source);
  /// Makes the file where it is missing.
  Task<Status> append(std::string path, Source source);

 private:
  explicit RemoteFiles(FilesAccess access) : access_(std::move(access)) {}
  Task<Result<std::unique_ptr<HttpClientExchange>>> begin(HttpMethod method, std::string operation, std::string path,
                                                          Parameters parameters, HttpFraming body);
  Task<Status> send(HttpMethod method, std::string operation, std::string path, Parameters parameters, Source source);

  const FilesAccess access_;
  std::map<std::string, std::string, std::less<>> buckets_;  // their directories, by their names
};

}  // namespace asterism
