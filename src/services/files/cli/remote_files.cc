#include "services/files/cli/remote_files.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/http/json_members.h"
#include "services/files/cli/operands.h"
#include "services/files/names.h"

namespace asterism {

namespace json = boost::json;

namespace {

/// For a single wait. A file is closed when its copies are on disk.
constexpr Duration answer_limit = std::chrono::minutes(2);
constexpr size_t answer_bytes_max = 64 << 20;

Task<Result<Bytes>> read_all(HttpClientExchange& exchange) {
  Bytes all;
  while (true) {
    CO_TRY(const Bytes bytes, co_await exchange.read());
    if (bytes.empty()) co_return all;
    if (all.size() + bytes.size() > answer_bytes_max) co_return fail(ErrorCode::too_large, "the answer is too long");
    all += bytes;
  }
}

/// Whether "host" or "host:port" names the address.
bool names_address(const std::string& authority, const Address& address) {
  const std::string whole = folded(address.to_string());
  return authority == whole || authority == whole.substr(0, whole.rfind(':'));
}

/// A URL of another cluster must not reach the files of this one.
Status check_url(const FileUrl& url, const std::vector<FilesAccess::Node>& nodes) {
  const std::string scheme = folded(url.scheme), authority = folded(url.authority);
  if (scheme != "hdfs" && scheme != "webhdfs" && scheme != "swebhdfs")
    return fail(ErrorCode::invalid_argument, "{}: is not in the cluster: give a path, or a URL of hdfs, webhdfs or s3",
                url.scheme);
  if (authority.empty()) return {};
  const auto address_of = [&](const FilesAccess::Node& node) { return scheme == "hdfs" ? node.hdfs : node.address; };
  for (const FilesAccess::Node& node : nodes) {
    const Address own = address_of(node);
    Address advertised = node.config.advertised(scheme == "hdfs" ? "hdfs" : "webhdfs");
    if (advertised.port == 0) advertised.port = own.port;
    if (names_address(authority, own) || names_address(authority, advertised)) return {};
    if ((own.host == "127.0.0.1" || own.host == "::1") && names_address(authority, {"localhost", own.port})) return {};
  }
  return fail(ErrorCode::invalid_argument, "{0}://{1} is no node of this cluster: write {0}://{2}, or only the path",
              url.scheme, url.authority, address_of(nodes.front()).to_string());
}

}  // namespace

bool RemoteFile::is_directory() const { return text_member(status, "type") == "DIRECTORY"; }
uint64_t RemoteFile::bytes() const { return static_cast<uint64_t>(integer_member(status, "length")); }

Result<std::unique_ptr<RemoteFiles>> RemoteFiles::open(RealCore& core, const std::string& data, std::string user) {
  TRY(FilesAccess access, FilesAccess::open(core, data, std::move(user)));
  return std::unique_ptr<RemoteFiles>(new RemoteFiles(std::move(access)));
}

Result<std::string> RemoteFiles::absolute(std::string path) const {
  if (const auto url = parse_file_url(path)) {
    const auto bucket = url->names_bucket() ? buckets_.find(url->authority) : buckets_.end();
    if (bucket == buckets_.end()) TRY_STATUS(check_url(*url, access_.nodes()));
    path = fmt::format("{}{}", bucket == buckets_.end() ? "" : bucket->second, url->path);
  }
  std::string whole =
      path.starts_with('/') ? path : fmt::format("/user/{}/{}", access_.user(), path == "." ? "" : path);
  while (whole.size() > 1 && whole.ends_with('/')) whole.pop_back();
  return whole;
}

Task<Status> RemoteFiles::find_buckets(std::vector<std::string> paths) {
  for (const std::string& path : paths) {
    const auto url = parse_file_url(path);
    if (!url || !url->names_bucket() || buckets_.contains(url->authority)) continue;
    std::string directory = fmt::format("/buckets/{}", url->authority);
    const auto found = co_await find(directory);
    if (!found && found.error().code == ErrorCode::not_found)
      co_return fail(ErrorCode::not_found, "there is no bucket {0}: `asterism fs bucket {0}` creates it",
                     url->authority);
    CO_TRY_STATUS(found);
    // A declared bucket is a symbolic link, whose content is its directory.
    if (!found->is_directory())
      CO_TRY_STATUS(co_await read(std::exchange(directory, {}), 0, [&](BytesView bytes) -> Status {
        directory += bytes;
        if (directory.size() <= Names::path_bytes_max && directory.starts_with('/')) return {};
        return fail(ErrorCode::invalid_argument, "{} is a file, and no bucket", found->path);
      }));
    buckets_.emplace(url->authority, std::move(directory));
  }
  co_return Status();
}

Task<Result<std::unique_ptr<HttpClientExchange>>> RemoteFiles::begin(HttpMethod method, std::string operation,
                                                                     std::string path, Parameters parameters,
                                                                     HttpFraming body) {
  const std::string target = access_.target(operation, path, parameters);
  Error last{ErrorCode::unavailable, "no node serves files"};
  for (const FilesAccess::Node& node : access_.nodes()) {
    auto exchange = co_await HttpClientExchange::begin(access_.network(),
                                                       {.to = node.address,
                                                        .method = method,
                                                        .target = target,
                                                        .headers = headers_for(node.config),
                                                        .limit = answer_limit},
                                                       body);
    if (exchange || exchange.error().code != ErrorCode::unavailable) co_return exchange;
    last = exchange.error();
  }
  co_return fail(last);
}

Task<Result<json::object>> RemoteFiles::call(HttpMethod method, std::string operation, std::string path,
                                             Parameters parameters) {
  CO_TRY(const auto exchange,
         co_await begin(method, std::move(operation), std::move(path), std::move(parameters), HttpFraming::known));
  CO_TRY(const HttpResponse head, co_await exchange->finish());
  CO_TRY(const Bytes body, co_await read_all(*exchange));
  CO_TRY_STATUS(check_answer(head.status, body));
  if (body.empty()) co_return json::object();
  auto answer = parse_json_object(body);
  if (!answer) co_return fail(ErrorCode::corrupt, "the node answered something else than JSON");
  co_return std::move(*answer);
}

Task<Result<json::object>> RemoteFiles::ask(std::string operation, std::string path, std::string member) {
  CO_TRY(const json::object answer, co_await call(HttpMethod::get, std::move(operation), std::move(path)));
  const json::value* found = find_member(answer, member);
  if (found == nullptr || !found->is_object()) co_return fail(ErrorCode::corrupt, "the node answered something else");
  co_return found->get_object();
}

Task<Result<RemoteFile>> RemoteFiles::find(std::string path) {
  CO_TRY(json::object status, co_await ask("GETFILESTATUS", path, "FileStatus"));
  co_return RemoteFile{std::move(path), std::move(status)};
}

Task<Result<std::vector<RemoteFile>>> RemoteFiles::list(std::string directory) {
  std::vector<RemoteFile> files;
  std::string after;
  while (true) {
    CO_TRY(const json::object answer,
           co_await call(HttpMethod::get, "LISTSTATUS_BATCH", directory, {{"startAfter", after}}));
    const json::value* statuses = find_member(answer, "DirectoryListing.partialListing.FileStatuses.FileStatus");
    if (statuses == nullptr || !statuses->is_array())
      co_return fail(ErrorCode::corrupt, "the node answered something else");
    for (const json::value& each : statuses->get_array()) {
      if (!each.is_object()) continue;
      after = exact_text_member(each.get_object(), "pathSuffix");
      files.push_back(
          {after.empty() ? directory : (directory == "/" ? "" : directory) + "/" + after, each.get_object()});
    }
    if (statuses->get_array().empty() || integer_member(answer, "DirectoryListing.remainingEntries") == 0)
      co_return files;
  }
}

Task<Status> RemoteFiles::walk(RemoteFile top, std::function<void(const RemoteFile&)> visit) {
  std::vector<RemoteFile> ahead;
  ahead.push_back(std::move(top));
  while (!ahead.empty()) {
    const RemoteFile file = std::move(ahead.back());
    ahead.pop_back();
    visit(file);
    if (!file.is_directory()) continue;
    CO_TRY(auto inner, co_await list(file.path));
    for (auto it = inner.rbegin(); it != inner.rend(); ++it) ahead.push_back(std::move(*it));
  }
  co_return Status();
}

Task<Result<bool>> RemoteFiles::remove(std::string path, bool recursive) {
  CO_TRY(const json::object answer,
         co_await call(HttpMethod::delete_, "DELETE", std::move(path), {{"recursive", recursive ? "true" : "false"}}));
  co_return flag_member(answer, "boolean");
}

Task<Result<RemoteFiles::Source>> RemoteFiles::open_source(std::string path, uint64_t offset) {
  CO_TRY(const std::shared_ptr<HttpClientExchange> exchange,
         co_await begin(HttpMethod::get, "OPEN", std::move(path), {{"offset", std::to_string(offset)}},
                        HttpFraming::known));
  CO_TRY(const HttpResponse head, co_await exchange->finish());
  if (head.status != 200) {
    CO_TRY(const Bytes said, co_await read_all(*exchange));
    CO_TRY_STATUS(check_answer(head.status, said));
  }
  co_return [exchange] { return exchange->read(); };
}

Task<Status> RemoteFiles::read(std::string path, uint64_t offset, Sink sink) {
  CO_TRY(const Source source, co_await open_source(std::move(path), offset));
  while (true) {
    CO_TRY(const Bytes bytes, co_await source());
    if (bytes.empty()) co_return Status();
    CO_TRY_STATUS(sink(bytes));
  }
}

Task<Status> RemoteFiles::write(std::string path, Source source) {
  return send(HttpMethod::put, "CREATE", std::move(path), {{"overwrite", "true"}}, std::move(source));
}

Task<Status> RemoteFiles::append(std::string path, Source source) {
  const auto found = co_await find(path);
  if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
  co_return co_await send(found ? HttpMethod::post : HttpMethod::put, found ? "APPEND" : "CREATE", std::move(path), {},
                          std::move(source));
}

Task<Status> RemoteFiles::send(HttpMethod method, std::string operation, std::string path, Parameters parameters,
                               Source source) {
  parameters.emplace_back("data", "true");
  CO_TRY(const auto exchange,
         co_await begin(method, std::move(operation), std::move(path), std::move(parameters), HttpFraming::chunked));
  while (true) {
    CO_TRY(Bytes bytes, co_await source());
    if (bytes.empty() || !co_await exchange->write(std::move(bytes))) break;  // the answer says why
  }
  CO_TRY(const HttpResponse head, co_await exchange->finish());
  CO_TRY(const Bytes said, co_await read_all(*exchange));
  co_return check_answer(head.status, said);
}

}  // namespace asterism
