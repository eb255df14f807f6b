#include "services/keys/zookeeper/routes.h"

#include <boost/json/array.hpp>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "front/service/json_router.h"
#include "services/keys/upload.h"
#include "services/keys/zookeeper/backup.h"
#include "services/keys/zookeeper/login.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/service.h"

namespace asterism::keys::zookeeper {

namespace {

namespace json = boost::json;

constexpr Duration route_limit = 10s;
constexpr uint64_t listed_children_max = 1000;
constexpr size_t imported_bytes_max = 2 << 20;

/// In hexadecimal, as zkCli shows them. A script's numbers cannot hold 64 bits.
std::string hex_number(int64_t number) { return fmt::format("0x{:x}", number); }

std::string_view kind_in_words(const proto::Znode& znode) {
  if (znode.owner() != 0) return "ephemeral";
  if (znode.is_container()) return "container";
  return znode.ttl_ms() > 0 ? "ttl" : "persistent";
}

json::object summary_json(const proto::Znode& znode) {
  return {{"kind", kind_in_words(znode)},
          {"children", znode.children()},
          {"bytes", znode.data_bytes()},
          {"version", stat_of(znode).version},
          {"modified_ms", znode.modified_ms()}};
}

json::array acl_json(BytesView acl) {
  constexpr std::pair<int32_t, char> letters[] = {
      {may::create, 'c'}, {may::remove, 'd'}, {may::read, 'r'}, {may::write, 'w'}, {may::administer, 'a'}};
  json::array entries;
  for (const AclEntry& entry : entries_of(acl)) {
    std::string permissions;
    for (const auto& [bit, letter] : letters)
      if ((entry.permissions & bit) != 0) permissions += letter;
    entries.push_back(json::object{{"scheme", entry.scheme}, {"id", to_utf8(entry.id)}, {"permissions", permissions}});
  }
  return entries;
}

std::string path_in(const JsonCall& call) { return call.text("path").empty() ? Bytes(root_path) : call.text("path"); }

Task<Result<proto::Answer>> browse_znode(Server& server, const JsonCall& call, uint64_t children_max) {
  if (call.sender && !call.sender->may(Permission::read, znode_resources))
    co_return fail(ErrorCode::unauthorized, "the role {} may not read znodes", call.sender->role());
  const std::string path = path_in(call);
  if (!is_valid_path(path)) co_return fail(ErrorCode::invalid_argument, "a znode's path looks like /app/config");
  proto::Question question;
  proto::Question::Browse& browse = *question.mutable_browse();
  browse.set_path(path);
  browse.set_after(call.text("after"));
  browse.set_children_max(static_cast<uint32_t>(children_max));
  add_identity(*browse.mutable_identities(), "ip", call.request.from.host);
  if (call.sender) add_role(*browse.mutable_identities(), *call.sender);
  const Instant deadline = server.context.executor.now() + route_limit;
  CO_TRY(const bool exists, co_await server.group.exists(deadline));
  Result<proto::Answer> answer = fail(ErrorCode::not_found, "there is no znode {}", path);
  if (exists) answer = co_await server.group.ask(question, deadline);
  // Before the first session the root is not stored.
  if (!answer && answer.error().code == ErrorCode::not_found && path == root_path) co_return proto::Answer();
  co_return answer;
}

Task<Result<json::object>> list_znodes(Server& server, JsonCall& call) {
  const uint64_t most = std::clamp<uint64_t>(call.number("most", listed_children_max), 1, listed_children_max);
  CO_TRY(const proto::Answer answer, co_await browse_znode(server, call, most));
  json::array children;
  for (const proto::WholeZnode& child : answer.children()) {
    json::object listed = summary_json(child.znode());
    listed["name"] = child.path();
    children.push_back(std::move(listed));
  }
  json::object page{{"path", path_in(call)},
                    {"child_count", answer.browsed().znode().children()},
                    {"more", answer.has_more_children()}};
  page["children"] = std::move(children);
  co_return page;
}

Task<Result<json::object>> show_znode(Server& server, JsonCall& call) {
  CO_TRY(const proto::Answer answer, co_await browse_znode(server, call, 0));
  const proto::Znode& znode = answer.browsed().znode();
  const Bytes& data = answer.browsed().data();
  json::object shown = summary_json(znode);
  shown["path"] = path_in(call);
  const bool is_text = is_utf8(data);
  shown["data"] = is_text ? data : to_base64(data);
  shown["data_encoding"] = is_text ? "string" : "base64";
  shown["created_ms"] = znode.created_ms();
  shown["czxid"] = hex_number(znode.created_zxid());
  shown["mzxid"] = hex_number(znode.modified_zxid());
  shown["pzxid"] = hex_number(znode.children_zxid());
  shown["cversion"] = stat_of(znode).cversion;
  shown["aversion"] = stat_of(znode).aversion;
  shown["acl"] = acl_json(znode.acl());
  if (znode.owner() != 0) shown["session"] = hex_number(znode.owner());
  if (znode.ttl_ms() > 0) shown["ttl_ms"] = znode.ttl_ms();
  co_return shown;
}

/// Whether the tree has this znode from an earlier copy of the same upload, and not from a client.
Task<Result<bool>> is_imported(Server& server, const proto::WholeZnode& saved) {
  proto::Question question;
  question.mutable_browse()->set_path(saved.path());
  add_identity(*question.mutable_browse()->mutable_identities(), "super", "");
  const Result<proto::Answer> answer = co_await server.group.ask(question, server.context.executor.now() + route_limit);
  if (!answer && answer.error().code == ErrorCode::not_found) co_return false;
  CO_TRY_STATUS(answer);
  const proto::Znode& found = answer->browsed().znode();
  co_return found.created_zxid() == saved.znode().created_zxid() && found.created_ms() == saved.znode().created_ms();
}

Task<Status> add_znodes(Server& server, BytesView message) {
  proto::Command command;
  CO_TRY(*command.mutable_restore(), parsed<proto::Command::Restore>(message));
  const Result<proto::Outcome> added =
      co_await server.group.propose(command, server.context.executor.now() + route_limit);
  if (added) co_return Status();
  if (added.error().code != ErrorCode::already_exists) co_return fail(added.error());
  CO_TRY(const bool is_repeated, co_await is_imported(server, *command.restore().znodes().rbegin()));
  co_return is_repeated ? Status() : fail(added.error());
}

Task<Result<json::object>> import_znodes(Server& server, Upload& upload, JsonCall& call) {
  if (call.body.contains("part")) {
    CO_TRY(const std::optional<Bytes> message, upload.add(call));
    if (message) CO_TRY_STATUS(co_await add_znodes(server, *message));
    co_return json::object();
  }
  server.context.audit.change(role_name(call.sender), call.request.from,
                              call.flag("clear") ? "DELETE ALL ZNODES" : "IMPORT ZNODES", Status());
  ZnodeBackup tree(server);
  if (call.flag("clear")) CO_TRY_STATUS(co_await tree.delete_all());
  CO_TRY(const bool is_empty, co_await tree.is_empty());
  co_return json::object{{"empty", is_empty}};
}

}  // namespace

std::vector<ServiceRoute> znode_routes(Server& server) {
  using enum JsonMember::Type;
  using Handler = JsonRouter::HandlerOf<json::object>;
  const JsonRouter router(server.context.http_guard);
  const auto upload = std::make_shared<Upload>(server.context.executor, imported_bytes_max);
  return {router.route({.path = "/keys/znodes/list", .members = {{"path", text}, {"after", text}, {"most", number}}},
                       Handler([&server](JsonCall& call) { return list_znodes(server, call); })),
          router.route({.path = "/keys/znodes/show", .members = {{"path", text}}},
                       Handler([&server](JsonCall& call) { return show_znode(server, call); })),
          router.route(
              {.path = "/keys/znodes/import", .members = Upload::members_and({{"clear", flag}}), .superuser = true},
              Handler([&server, upload](JsonCall& call) { return import_znodes(server, *upload, call); }))};
}

}  // namespace asterism::keys::zookeeper
