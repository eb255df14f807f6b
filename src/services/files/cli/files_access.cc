#include "services/files/cli/files_access.h"

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/open_cluster.h"
#include "front/http/json_members.h"
#include "services/files/files.h"

namespace asterism {

namespace json = boost::json;

Result<FilesAccess> FilesAccess::open(RealCore& core, const std::string& data, std::string user) {
  TRY(auto service, open_service(core, data, "webhdfs", "serve no files over WebHDFS: it needs webhdfs_port"));
  if (server_login()) user = server_login()->user;
  FilesAccess access(core, std::move(user));
  access.tls_ = std::move(service.tls);
  for (const NodeConfig& node : service.nodes)
    access.nodes_.push_back({node, node.service_address("webhdfs"), node.service_address("hdfs")});
  return access;
}

std::string FilesAccess::target(const std::string& operation, const std::string& path,
                                const Parameters& parameters) const {
  std::string target =
      fmt::format("/webhdfs/v1{}?op={}&user.name={}", percent_encode(path, "/"), operation, percent_encode(user_));
  for (const auto& [name, value] : parameters) target += fmt::format("&{}={}", name, percent_encode(value));
  return target;
}

static ErrorCode code_of(int status, std::string_view exception, std::string_view message) {
  if (status == 404) return ErrorCode::not_found;
  if (exception == "FileAlreadyExistsException" || exception == "PathIsNotEmptyDirectoryException" ||
      exception == "AlreadyBeingCreatedException")
    return ErrorCode::already_exists;
  if (exception == "AccessControlException") return ErrorCode::unauthorized;
  if (exception == "RetriableException") return ErrorCode::unavailable;
  if (exception == "ParentNotDirectoryException") return ErrorCode::invalid_argument;
  if (message.starts_with(Files::disk_full) || exception.ends_with("QuotaExceededException"))
    return ErrorCode::no_space;
  return status == 400 ? ErrorCode::invalid_argument : ErrorCode::io;
}

Status check_answer(int status, BytesView body) {
  if (status / 100 == 2) return {};
  const auto said = parse_json_object(body);
  const json::value* exception = said ? find_member(*said, "RemoteException") : nullptr;
  if (exception == nullptr || !exception->is_object())
    return fail(ErrorCode::io, "the node answered with HTTP status {}", status);
  const std::string message = text_member(exception->get_object(), "message");
  return fail(code_of(status, text_member(exception->get_object(), "exception"), message), "{}", message);
}

}  // namespace asterism
