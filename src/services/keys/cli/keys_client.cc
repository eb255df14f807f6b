#include "services/keys/cli/keys_client.h"

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/json_word.h"

namespace asterism {

namespace {

/// Longer than a node takes to give up a batch.
constexpr Duration keys_call_limit = 60s;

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
                        {.absent = "the nodes serve no keys: see --services and --redis-port of asterism up",
                         .stopped = no_node_runs(data)}));
  return KeysClient(std::move(routes));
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

Task<Result<boost::json::array>> KeysClient::run_all(std::vector<KeysCommand> commands) {
  CO_TRY(boost::json::array replies, co_await run(std::move(commands)));
  for (const boost::json::value& reply : replies)
    if (const auto error = error_of_reply(reply)) co_return fail(ErrorCode::invalid_argument, "{}", *error);
  co_return replies;
}

Task<Result<boost::json::object>> KeysClient::overview() {
  return routes_.call({.path = "/keys/overview", .repeatable = true});
}

Task<Result<boost::json::object>> KeysClient::snapshot(boost::json::object wanted) {
  const bool begins = !wanted.contains("id");
  return routes_.call(
      {.path = "/keys/snapshot", .body = std::move(wanted), .repeatable = begins, .limit = keys_call_limit});
}

std::optional<std::string> error_of_reply(const boost::json::value& reply) {
  if (!reply.is_object() || !reply.get_object().contains("error")) return std::nullopt;
  return text_member(reply.get_object(), "error");
}

}  // namespace asterism
