#include "services/keys/cli/keys_client.h"

#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "front/command/ask_nodes.h"
#include "services/keys/cli/followed_writes.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/json_word.h"
#include "services/keys/resp/request.h"
#include "services/keys/upload.h"

namespace asterism {

namespace {

/// Longer than a node takes to give up a batch.
constexpr Duration keys_call_limit = 60s;
/// Longer than a node waits for a majority.
constexpr Duration upload_call_limit = 15s;
constexpr size_t upload_attempts_max = 5;

bool only_reads(const KeysCommand& words) {
  const keys::Command* command = keys::find_command(words[0]);
  return command != nullptr && !command->has(keys::flag::writes | keys::flag::logged);
}

}  // namespace

size_t KeysClient::cost_of(std::span<const Bytes> words) {
  size_t cost = 0;
  for (const Bytes& word : words) cost += keys::json_word_bytes_max(word.size());
  return cost;
}

Result<KeysClient> KeysClient::open(RealCore& core, const std::string& data) {
  TRY(RouteClient routes,
      RouteClient::open(core, data,
                        {.absent = "the nodes serve no keys: see --services and --redis-port of asterism up"}));
  return KeysClient(std::move(routes), core.random());
}

Task<Result<boost::json::array>> KeysClient::run(std::vector<KeysCommand> commands) {
  RouteCall call{.path = "/keys/run",
                 .body = {{"database", database}, {"cluster", is_cluster}},
                 .repeatable = std::ranges::all_of(commands, only_reads),
                 .limit = keys_call_limit};
  boost::json::array& sent = call.body["commands"].emplace_array();
  for (const KeysCommand& command : commands) {
    boost::json::array& words = sent.emplace_back(nullptr).emplace_array();
    for (const Bytes& word : command) words.push_back(keys::to_json_word(word));
  }
  CO_TRY(boost::json::object answer, co_await routes_.call(std::move(call)));
  if (array_member(answer, "replies").size() != commands.size())
    co_return fail(ErrorCode::corrupt, "the node has not answered every command");
  database = static_cast<uint64_t>(integer_member(answer, "database"));
  co_return array_member(answer, "replies");
}

Task<Result<uint64_t>> KeysClient::count_keys() {
  CO_TRY(const boost::json::object all, co_await overview());
  uint64_t count = 0;
  for (const boost::json::value& each : array_member(all, "groups")) {
    const boost::json::object& group = each.as_object();
    if (group.contains("first_slot") != is_cluster) continue;
    if (group.contains("error")) co_return fail(ErrorCode::unavailable, "{}", text_member(group, "error"));
    count += static_cast<uint64_t>(integer_member(group, "keys"));
  }
  co_return count;
}

Task<Result<std::map<uint64_t, uint64_t>>> KeysClient::count_by_database() {
  std::map<uint64_t, uint64_t> counts;
  CO_TRY(const uint64_t all, co_await count_keys());
  if (is_cluster && all > 0) counts[0] = all;
  if (is_cluster) co_return counts;
  CO_TRY(const boost::json::object shown, co_await overview());
  for (const boost::json::value& each : array_member(shown, "databases"))
    counts[integer_member(each.as_object(), "number")] = integer_member(each.as_object(), "keys");
  co_return counts;
}

Task<Status> KeysClient::delete_all() {
  // Only this route reaches all shards with one request.
  keys::proto::Follow message;
  message.set_follower(random_id());
  message.set_begins(true);
  message.set_ends(true);
  FollowedWrites writes({.is_cluster = is_cluster});
  CO_TRY_STATUS(writes.add(keys::resp::pack({"FLUSHALL"})));
  CO_TRY_STATUS(writes.add(keys::resp::pack({"FUNCTION", "FLUSH"})));
  writes.move_to(message);
  co_return co_await follow(message);
}

Task<Result<boost::json::object>> KeysClient::overview() {
  return routes_.call({.path = "/keys/overview", .repeatable = true});
}

Task<Result<boost::json::object>> KeysClient::snapshot(boost::json::object wanted) {
  const bool begins = !wanted.contains("id");
  return routes_.call(
      {.path = "/keys/snapshot", .body = std::move(wanted), .repeatable = begins, .limit = keys_call_limit});
}

Task<Status> KeysClient::check_unsplit(boost::json::object plan) {
  if (!plan.contains("slot_groups")) co_return Status();
  CO_TRY(const boost::json::object all, co_await overview());
  if (std::ssize(array_member(all, "groups")) == 1 + integer_member(plan, "slot_groups")) co_return Status();
  co_return fail(ErrorCode::wrong_epoch, "the cluster has added groups during the export; run it again");
}

Task<Result<boost::json::object>> KeysClient::call_patiently(std::string path, boost::json::object body,
                                                             Duration limit) {
  return routes_.call(
      {.path = std::move(path), .body = std::move(body), .repeatable = true, .limit = limit, .patience = patience});
}

Task<Status> KeysClient::send_parts(const std::string& path, boost::json::object body, BytesView message,
                                    bool is_repeatable) {
  // The node passes all of it on before it answers the last part.
  const Duration limit = upload_call_limit + 250ms * (message.size() >> 20);
  body["upload"] = random_id();
  body["size"] = message.size();
  for (size_t at = 0; at < message.size(); at += keys::Upload::part_bytes_max) {
    body["at"] = at;
    body["part"] = to_base64(message.substr(at, keys::Upload::part_bytes_max));
    RouteCall once{.path = path, .body = body, .limit = limit};
    CO_TRY_STATUS(co_await (is_repeatable ? call_patiently(path, body, limit) : routes_.call(std::move(once))));
  }
  co_return Status();
}

Task<Status> KeysClient::upload(std::string path, boost::json::object body, Bytes message) {
  for (size_t attempt = 1;; ++attempt) {
    const Status sent = co_await send_parts(path, body, message, true);
    // After not_found, the node that had the first parts has failed.
    if (sent || sent.error().code != ErrorCode::not_found || attempt == upload_attempts_max) co_return sent;
  }
}

Task<Result<boost::json::array>> KeysClient::add_large(KeysCommand command) {
  const Bytes packed = keys::resp::pack(std::vector<BytesView>(command.begin(), command.end()));
  const boost::json::object body{{"cluster", is_cluster}, {"database", database}};
  CO_TRY_STATUS(co_await send_parts("/keys/write", body, packed, false));
  co_return boost::json::array();
}

Task<Status> KeysClient::follow(const keys::proto::Follow& message) {
  return upload("/keys/follow", {{"cluster", is_cluster}}, message.SerializeAsString());
}

}  // namespace asterism
