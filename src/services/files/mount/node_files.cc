#include "services/files/mount/node_files.h"

#include <boost/json.hpp>

#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "front/command/ask_nodes.h"
#include "front/http/http_client.h"
#include "front/http/json_members.h"

namespace asterism {

namespace json = boost::json;

namespace {

/// For one node. Another one is asked after it: a change that both hear of takes effect once.
constexpr Duration answer_limit = 5s, answer_limit_with_bytes = 30s;
constexpr Duration pause = 50ms;
constexpr size_t answer_bytes_max = 64 << 20;

Result<Bytes> bytes_of(HttpResponse response) {
  TRY_STATUS(check_answer(response.status, response.body));
  return std::move(response.body);
}

Names::Kind kind_of(const json::object& status) {
  const std::string kind = exact_text_member(status, "kind");
  if (kind == "SYMLINK") return Names::Kind::symlink;
  if (kind == "FIFO") return Names::Kind::fifo;
  if (kind == "SOCKET") return Names::Kind::socket;
  if (kind == "CHARACTER_DEVICE") return Names::Kind::character_device;
  if (kind == "BLOCK_DEVICE") return Names::Kind::block_device;
  return exact_text_member(status, "type") == "DIRECTORY" ? Names::Kind::directory : Names::Kind::file;
}

Names::Entry entry_of(const json::object& status) {
  const auto number = [&](const char* name) { return static_cast<uint64_t>(integer_member(status, name)); };
  Names::Entry entry;
  entry.kind = kind_of(status);
  entry.id = number("fileId");
  entry.mode = static_cast<uint16_t>(std::strtoul(exact_text_member(status, "permission").c_str(), nullptr, 8));
  entry.owner = exact_text_member(status, "owner");
  entry.group = exact_text_member(status, "group");
  entry.modified.us = integer_member(status, "modificationTimeUs");
  entry.accessed.us = integer_member(status, "accessTimeUs");
  entry.changed.us = integer_member(status, "changeTimeUs");
  entry.bytes = number("length");
  entry.children = number("childrenNum");
  entry.device = number("device");
  if (status.contains("links")) entry.links = number("links");
  return entry;
}

std::unexpected<Error> strange() { return fail(ErrorCode::corrupt, "the node answered something else"); }

}  // namespace

std::string path_by_id(uint64_t id, std::string_view name) {
  return fmt::format("{}{}{}", Names::path_by_id(id), name.empty() ? "" : "/", name);
}

Result<std::unique_ptr<NodeFiles>> NodeFiles::open(RealCore& core, const std::string& data, std::string user) {
  TRY(FilesAccess access, FilesAccess::open(core, data, std::move(user)));
  return std::unique_ptr<NodeFiles>(new NodeFiles(core, std::move(access)));
}

Task<Result<NodeFiles::Connection>> NodeFiles::connect() {
  if (!idle_.empty()) {
    Connection connection = std::move(idle_.back());
    idle_.pop_back();
    connection.used = true;
    co_return connection;
  }
  const FilesAccess::Node& node = access_.nodes()[node_];
  Connection connection{.stream = nullptr, .node = node_, .headers = headers_for(node.config)};
  CO_TRY(connection.stream, co_await with_timeout(answer_limit, connect_stream(access_.network(), node.address)));
  co_return connection;
}

Task<Result<HttpResponse>> NodeFiles::exchange(Connection& connection, const Call& call, std::string target) {
  HttpCall request{.to = access_.nodes()[connection.node].address,
                   .method = call.method,
                   .target = std::move(target),
                   .headers = connection.headers,
                   .body = call.body,
                   .limit = call.body.empty() ? answer_limit : answer_limit_with_bytes,
                   .response_bytes_max = answer_bytes_max};
  return http_call(access_.network(), std::move(request), connection.stream);
}

Task<Result<Bytes>> NodeFiles::call(Call call) {
  const auto room = co_await room_.acquire();
  if (call.method != HttpMethod::get)
    call.parameters.emplace_back("request", std::to_string(call.request != 0 ? call.request : new_number()));
  const std::string target = access_.target(call.operation, call.path, call.parameters);
  const Instant until = core_.clock().now() + (answered_ ? patience : first_patience);
  while (true) {
    Error error;
    auto connection = co_await connect();
    if (connection) {
      auto response = co_await exchange(*connection, call, target);
      if (response) {
        auto bytes = bytes_of(std::move(*response));
        const size_t node = connection->node;
        connection->used = false;
        if (connection->stream) idle_.push_back(std::move(*connection));
        if (bytes || bytes.error().code != ErrorCode::unavailable) {
          node_ = node;
          answered_ = true;
          co_return bytes;
        }
        error = bytes.error();
      } else {
        // The node may only have closed an idle connection.
        if (connection->used && response.error().code != ErrorCode::timeout) continue;
        error = response.error();
      }
    } else {
      error = connection.error();
    }
    const size_t failed = connection ? connection->node : node_;
    std::erase_if(idle_, [&](const Connection& each) { return each.node == failed; });
    if (node_ == failed) node_ = (node_ + 1) % access_.nodes().size();
    if (core_.clock().now() >= until) co_return fail(ErrorCode::unavailable, "no node answers: {}", error.message);
    co_await sleep_for(pause);
  }
}

Task<Result<json::object>> NodeFiles::ask(Call asked) {
  CO_TRY(const Bytes bytes, co_await call(std::move(asked)));
  if (bytes.empty()) co_return json::object();
  auto answer = parse_json_object(bytes);
  if (!answer) co_return strange();
  co_return std::move(*answer);
}

Task<Result<Names::Entry>> NodeFiles::entry(Call asked) {
  CO_TRY(const json::object answer, co_await ask(std::move(asked)));
  const json::value* status = answer.if_contains("FileStatus");
  if (status == nullptr || !status->is_object()) co_return strange();
  co_return entry_of(status->get_object());
}

Task<Result<Names::Entry>> NodeFiles::find(std::string path) {
  co_return co_await entry({.operation = "GETFILESTATUS", .path = std::move(path)});
}

Task<Result<Names::Page>> NodeFiles::list(uint64_t directory, std::string after) {
  CO_TRY(const json::object answer, co_await ask({.operation = "LISTSTATUS_BATCH",
                                                  .path = path_by_id(directory),
                                                  .parameters = {{"startafter", std::move(after)}}}));
  const json::value* statuses = find_member(answer, "DirectoryListing.partialListing.FileStatuses.FileStatus");
  if (statuses == nullptr || !statuses->is_array()) co_return strange();
  Names::Page page;
  for (const json::value& each : statuses->get_array())
    if (each.is_object())
      page.entries.emplace_back(exact_text_member(each.get_object(), "pathSuffix"), entry_of(each.get_object()));
  const json::value* remaining = find_member(answer, "DirectoryListing.remainingEntries");
  page.more = remaining != nullptr && *remaining != 0;
  co_return page;
}

}  // namespace asterism
