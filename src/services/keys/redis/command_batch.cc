#include "services/keys/redis/command_batch.h"

#include "services/keys/commands/table.h"
#include "services/keys/redis/client.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/redis/scan_step.h"
#include "services/keys/resp/request.h"

namespace asterism::keys {

namespace {

constexpr size_t queued_at_once_max = 1024, unknown_name_bytes_shown = 128;

resp::Value error_value(const Error& error) {
  const bool has_code = error.code == ErrorCode::invalid_argument;
  return {.type = resp::Value::Type::error, .text = has_code ? error.message : "ERR " + error.message};
}

resp::Value bulk_value(Bytes text) { return {.type = resp::Value::Type::bulk, .text = std::move(text)}; }

Result<resp::Value> take_whole_value(BytesView& replies) {
  TRY(std::optional<resp::Value> value, resp::take_value(replies));
  if (!value) return fail(ErrorCode::corrupt, "a reply is incomplete");
  return std::move(*value);
}

}  // namespace

CommandBatch::CommandBatch(Server& server, std::optional<Principal> user, Address from, uint32_t database,
                           bool is_cluster)
    : server_(server),
      user_(std::move(user)),
      from_(std::move(from)),
      database_(database),
      is_cluster_(is_cluster),
      deadline_(server.context.executor.now() + time_limit) {}

Task<std::vector<resp::Value>> CommandBatch::run(const std::vector<Words>& commands) {
  std::vector<resp::Value> replies(commands.size());
  for (size_t i = 0; i < commands.size(); ++i)
    if (const Status admitted = co_await admit(commands[i], replies[i]); !admitted)
      replies[i] = error_value(admitted.error());
  co_await run_queued();
  server_.commands += commands.size();
  co_return replies;
}

/// Queues the command for its group, or answers it if it concerns all groups.
Task<Status> CommandBatch::admit(const Words& words, resp::Value& reply) {
  const std::vector<BytesView> arguments(words.begin(), words.end());
  const BytesView name = arguments[0];
  if (local::find(name) != nullptr && (find_command(name) == nullptr || is_word(name, "cluster")))
    co_return refuse("ERR '{}' needs a connection: use a Redis client, such as redis-cli", name);
  const Command* command = find_command(name);
  if (command == nullptr) co_return refuse("ERR unknown command '{}'", name.substr(0, unknown_name_bytes_shown));
  CO_TRY_STATUS(command->check_arity(arguments));
  if (user_ && !server_.limits.take(user_->role(), server_.context.executor.now()))
    co_return refuse("ERR user '{}' has made more requests than its requests_per_second", user_->role());

  if (is_cluster_ && (command->name == "scan" || command->name == "dbsize")) {
    co_await run_queued();
    // A reply would lack the keys of a group that is added meanwhile.
    for (uint32_t known = 0; std::exchange(known, server_.groups.slot_groups()) != server_.groups.slot_groups();) {
      CO_TRY(reply, co_await (command->name == "scan" ? scan_slots(arguments) : count_slots(arguments)));
    }
    co_return Status();
  }
  CO_TRY(const uint32_t group, group_for(*command, arguments));
  // Each shard has all functions.
  const uint32_t last = is_cluster_ && command->name == "function" ? server_.groups.slot_groups() : group;
  for (uint32_t each = group; each <= last; ++each)
    queued_[each].push_back(
        {.request = resp::pack(arguments), .writes = command->has(flag::writes | flag::logged), .reply = &reply});
  co_return Status();
}

Result<uint32_t> CommandBatch::group_for(const Command& command, Arguments arguments) const {
  const std::string_view name = command.name;
  if (!is_cluster_ || name == "publish" || name == "spublish" || name == "pubsub") return standalone_group;
  if (name == "keys" || name == "randomkey" || name == "flushall" || name == "flushdb" || name == "script")
    return refuse("ERR '{}' concerns all slots: use SCAN, or a client of Redis Cluster", name);
  const std::vector<BytesView> keys = command.keys_in(arguments);
  if (keys.empty()) return first_slot_group;
  TRY(const uint32_t slot, common_slot(keys));
  return server_.groups.group_of_slot(slot);
}

Task<void> CommandBatch::run_queued() {
  TaskGroup groups(server_.context.executor);
  for (const auto& [group, queued] : queued_) groups.spawn(run_in_group(group, queued));
  co_await groups.join();
  queued_.clear();
}

Task<void> CommandBatch::run_in_group(uint32_t group, std::span<const Queued> queued) {
  while (!queued.empty()) {
    const Result<size_t> answered = co_await run_some(group, queued.first(std::min(queued.size(), queued_at_once_max)));
    if (!answered) {
      for (const Queued& each : queued) *each.reply = error_value(answered.error());
      co_return;
    }
    queued = queued.subspan(*answered);
  }
}

/// Answers the first commands, at least one, and says how many.
Task<Result<size_t>> CommandBatch::run_some(uint32_t group, std::span<const Queued> queued) {
  if (server_.context.executor.now() > deadline_ || replies_bytes_ > replies_bytes_max ||
      reply_lines_ > reply_lines_max)
    co_return refuse("ERR not run: the commands before it have used up the time or the reply size of a batch");
  Calls calls = server_.begin_calls(user_);
  calls.database = database_;
  for (const Queued& each : queued) calls.requests.push_back(each.request);
  const bool writes = std::ranges::any_of(queued, &Queued::writes);
  const Result<OutcomePtr> ran = co_await server_.run(group, calls, writes);
  server_.audit(user_, from_, calls, ran);
  if (!ran) co_return refusal_of(ran.error(), writes);
  const OutcomePtr& outcome = *ran;
  if (!is_cluster_) database_ = outcome->database;

  const size_t answered = outcome->answered + (outcome->block != nullptr);
  if (answered == 0 || answered > queued.size()) co_return fail(ErrorCode::corrupt, "a group has answered wrongly");
  const Bytes replies = outcome->replies + (outcome->block != nullptr ? outcome->block->timeout_reply() : "");
  replies_bytes_ += replies.size();
  reply_lines_ += static_cast<size_t>(std::ranges::count(replies, '\r'));
  BytesView rest = replies;
  for (const Queued& each : queued.first(answered)) {
    Result<resp::Value> reply =
        reply_lines_ <= reply_lines_max
            ? take_whole_value(rest)
            : refuse("ERR the command has run, but its reply is too long to show: ask for a part, or use redis-cli");
    *each.reply = reply ? std::move(*reply) : error_value(reply.error());
  }
  co_return answered;
}

Task<Result<std::vector<uint32_t>>> CommandBatch::used_slot_groups() {
  const auto known = [this] {
    std::vector<uint32_t> groups = server_.groups.set().existing();
    std::erase(groups, standalone_group);
    return groups;
  };
  // Another node may have created a group that this node has not heard of yet.
  if (known().size() < server_.groups.slot_groups() && !co_await server_.context.member.metadata.barrier(deadline_))
    co_return refuse("CLUSTERDOWN no majority of the nodes has answered");
  co_return known();
}

/// An error reply becomes an error.
Task<Result<resp::Value>> CommandBatch::read_group(uint32_t group, Arguments arguments) {
  resp::Value reply;
  const Queued read{.request = resp::pack(arguments), .reply = &reply};
  CO_TRY_STATUS(co_await run_some(group, std::span(&read, 1)));
  if (reply.type == resp::Value::Type::error) co_return refuse("{}", reply.text);
  co_return reply;
}

Task<Result<resp::Value>> CommandBatch::scan_slots(Arguments arguments) {
  CO_TRY(const std::vector<uint32_t> used, co_await used_slot_groups());
  CO_TRY(const ScanStep step, ScanStep::find(arguments[1], server_.groups.shares(used)));
  constexpr resp::Value::Type array = resp::Value::Type::array;
  if (!step.group) co_return resp::Value{.type = array, .elements = {bulk_value("0"), {.type = array}}};
  CO_TRY(resp::Value page, co_await read_group(*step.group, arguments));
  page.elements[0].text = step.next_cursor(page.elements[0].text);
  co_return page;
}

Task<Result<resp::Value>> CommandBatch::count_slots(Arguments arguments) {
  CO_TRY(const std::vector<uint32_t> used, co_await used_slot_groups());
  resp::Value sum{.type = resp::Value::Type::integer};
  for (const uint32_t group : used) {
    CO_TRY(const resp::Value count, co_await read_group(group, arguments));
    sum.number += count.number;
  }
  co_return sum;
}

}  // namespace asterism::keys
