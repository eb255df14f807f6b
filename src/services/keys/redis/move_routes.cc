#include "services/keys/redis/move_routes.h"

#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/request.h"
#include "services/keys/upload.h"

namespace asterism::keys {

namespace moving {

namespace {

namespace json = boost::json;

/// Leaves the sender time to renew its subscription through another node.
constexpr Duration changes_limit = 3s;

/// The numbers of a keyspace's groups lie in [first, first + count).
struct GroupRange {
  uint32_t first = standalone_group, count = 1;

  static GroupRange of(const Server& server, const JsonCall& call) {
    return call.flag("cluster") ? GroupRange{.first = first_slot_group, .count = server.groups.slot_groups()}
                                : GroupRange();
  }
};

template <class T>
Task<void> keep_result(Task<T> task, T& result) {
  result = co_await std::move(task);
}

Task<Status> follow_in_group(Server& server, const JsonCall& call, uint32_t group, proto::Entry entry) {
  auto& writes = *entry.mutable_follow()->mutable_writes();
  do {
    CO_TRY(const Bytes bytes, co_await server.large.follow(group, entry));
    Result<OutcomePtr> ran = std::make_unique<Outcome>();
    Outcome& outcome = **ran;
    CO_TRY_STATUS(outcome.decode(bytes));
    server.audit(call.sender, call.request.from, {}, ran);
    if (outcome.failed > 0) co_return refuse("{}", outcome.replies);
    writes.DeleteSubrange(0, static_cast<int>(outcome.answered));
  } while (!writes.empty());
  co_return Status();
}

/// The sender knows only the groups before any split. A command without keys is for all that have come out of its one.
std::map<uint32_t, proto::Follow::Write> divided(const KeyGroups& groups, proto::Follow::Write write) {
  std::map<uint32_t, proto::Follow::Write> parts;
  const uint32_t root = write.group();
  if (root == standalone_group || groups.slot_groups() == root_groups) {
    parts[root] = std::move(write);
    return parts;
  }
  std::vector<BytesView> arguments;
  for (const Bytes& request : write.requests()) {
    const std::optional<uint32_t> slot = slot_of_request(request, arguments);
    for (uint32_t group = root; group <= groups.slot_groups(); group += root_groups) {
      if (slot && groups.group_of_slot(*slot) != group) continue;
      parts[group].set_number(write.number());
      parts[group].add_requests(request);
    }
  }
  return parts;
}

/// One for each group that the message concerns.
Result<std::map<uint32_t, proto::Entry>> entries_of(const Server& server, proto::Follow follow, GroupRange groups) {
  google::protobuf::RepeatedPtrField<proto::Follow::Write> writes;
  writes.Swap(follow.mutable_writes());
  std::map<uint32_t, proto::Entry> entries;
  if (follow.begins() || follow.ends() || writes.empty())
    for (uint32_t i = 0; i < groups.count; ++i) *entries[groups.first + i].mutable_follow() = follow;
  for (proto::Follow::Write& write : writes) {
    const uint32_t database_count = write.group() == standalone_group ? databases : 1;
    if (write.group() - groups.first >= std::min(groups.count, root_groups) || write.database() >= database_count)
      return refuse("a write names a group or a database that the keyspace lacks");
    for (auto& [group, part] : divided(server.groups, std::move(write))) {
      proto::Entry& entry = entries[group];
      if (!entry.has_follow()) *entry.mutable_follow() = follow;
      *entry.mutable_follow()->add_writes() = std::move(part);
    }
  }
  return entries;
}

Task<Result<json::object>> serve_follow(Server& server, Upload& upload, JsonCall& call) {
  const Calls rights = server.begin_calls(call.sender);
  if ((rights.unreadable | rights.unwritable) % (1 << databases) != 0)
    co_return refuse("NOPERM this user has no permissions to write to all databases");
  CO_TRY(const std::optional<Bytes> message, upload.add(call));
  if (!message) co_return json::object();
  proto::Follow follow;
  if (!follow.ParseFromString(*message) || follow.follower() == 0) co_return refuse("the message is malformed");
  if (follow.begins()) server.context.audit.change(role_name(call.sender), call.request.from, "IMPORT KEYS", Status());
  follow.set_seed(rights.seed);
  follow.set_unreadable(rights.unreadable);
  follow.set_unwritable(rights.unwritable);
  follow.set_lacks_disk(rights.lacks_disk);
  CO_TRY(auto entries, entries_of(server, std::move(follow), GroupRange::of(server, call)));

  std::map<uint32_t, Status> outcomes;
  TaskGroup tasks(server.context.executor);
  for (auto& [group, entry] : entries)
    tasks.spawn(keep_result(follow_in_group(server, call, group, std::move(entry)), outcomes[group]));
  co_await tasks.join();
  for (const auto& [group, outcome] : outcomes) CO_TRY_STATUS(outcome);
  co_return json::object();
}

Task<Result<json::object>> serve_write(Server& server, Upload& upload, JsonCall& call) {
  Calls calls = server.begin_calls(call.sender);
  calls.database = static_cast<uint32_t>(call.number("database"));
  if (call.number("database") >= (call.flag("cluster") ? 1 : databases)) co_return refuse("there is no such database");
  if ((calls.unwritable >> calls.database & 1) != 0)
    co_return refuse("NOPERM this user has no permissions to write to database {}", calls.database);
  CO_TRY(const std::optional<Bytes> request, upload.add(call));
  if (!request) co_return json::object();
  ByteReader words(*request);
  const Command* command = find_command(words.sized());
  const BytesView key = words.sized();
  size_t count = 2;
  for (; !words.at_end() && !words.failed() && count <= arguments_max; ++count) words.sized();
  if (words.failed() || count > arguments_max || command == nullptr || !command->has(flag::grows))
    co_return refuse("the message is malformed");
  calls.requests.push_back(*request);
  // Only then is a large value stored in pieces.
  calls.wants_small_reply = false;
  const uint32_t group = call.flag("cluster") ? server.groups.group_of_slot(resp::slot_of(key)) : standalone_group;
  CO_TRY(const OutcomePtr outcome, co_await server.run(group, calls, true));
  if (outcome->failed > 0) co_return refuse("{}", outcome->replies.substr(1, outcome->replies.find('\r') - 1));
  co_return json::object();
}

/// Returns the number of the group's last message.
Task<Result<uint64_t>> subscribe_to_changes(Server& server, uint32_t group, uint64_t holder, bool is_new,
                                            Instant until) {
  proto::Entry entry;
  proto::Subscribe& subscribe = *entry.mutable_subscribe();
  subscribe.set_holder(holder);
  subscribe.set_is_new(is_new);
  if (is_new) {
    proto::Subscription& change = *subscribe.add_changes();
    change.set_kind(static_cast<uint32_t>(ChannelKind::invalidations));
    change.set_subscribers(1);
  }
  CO_TRY(const Bytes bytes, co_await server.groups.set().propose(group, entry.SerializeAsString(), until));
  proto::Outcome outcome;
  if (!outcome.ParseFromString(bytes)) co_return fail(ErrorCode::corrupt, "a group has answered wrongly");
  co_return outcome.last_message();
}

/// Without `after` the holder is new.
Task<Result<json::object>> changes_in_group(Server& server, uint32_t group, uint64_t holder,
                                            std::optional<uint64_t> after) {
  const Instant until = server.context.executor.now() + changes_limit;
  CO_TRY(const uint64_t last, co_await subscribe_to_changes(server, group, holder, !after, until));
  json::object changes{{"group", group}, {"after", last}};
  if (after.value_or(last) == last) co_return changes;

  proto::Question question;
  question.mutable_messages()->set_holder(holder);
  question.mutable_messages()->set_number(*after);
  CO_TRY(const std::optional<Bytes> bytes,
         co_await server.groups.set().query(group, question.SerializeAsString(), until));
  proto::Messages answer;
  if (!bytes || !answer.ParseFromString(*bytes)) co_return fail(ErrorCode::not_found, "the changes are lost");
  Bytes names;
  for (const proto::Message& message : answer.messages()) {
    names += message.payload();
    if (message.payload().empty()) changes["all"] = true;
  }
  changes["names"] = to_base64(names);
  changes["after"] = answer.through();
  if (answer.through() < last) changes["more"] = true;
  co_return changes;
}

/// One for each group.
Result<std::vector<std::optional<uint64_t>>> cursors_in(const JsonCall& call, GroupRange groups) {
  std::vector<std::optional<uint64_t>> cursors(groups.count);
  const json::value* after = call.body.if_contains("after");
  if (after == nullptr) return cursors;
  const bool is_whole = after->is_array() && after->get_array().size() == groups.count &&
                        std::ranges::all_of(after->get_array(), &json::value::is_int64);
  if (!is_whole) return refuse("after has a number for each group");
  for (uint32_t i = 0; i < groups.count; ++i) cursors[i] = after->get_array()[i].get_int64();
  return cursors;
}

Task<Result<json::object>> serve_changes(Server& server, JsonCall& call) {
  CO_TRY_STATUS(server.check_reads_all(call.sender, call.flag("cluster")));
  const GroupRange groups = GroupRange::of(server, call);
  CO_TRY(const auto cursors, cursors_in(call, groups));
  std::vector<Result<json::object>> changes(groups.count);
  TaskGroup tasks(server.context.executor);
  for (uint32_t i = 0; i < groups.count; ++i)
    tasks.spawn(keep_result(changes_in_group(server, groups.first + i, call.number("holder"), cursors[i]), changes[i]));
  co_await tasks.join();
  json::object answer;
  json::array& listed = answer["groups"].emplace_array();
  for (Result<json::object>& each : changes) {
    CO_TRY_STATUS(each);
    listed.push_back(std::move(*each));
  }
  co_return answer;
}

}  // namespace

}  // namespace moving

ServiceRoute follow_route(Server& server) {
  constexpr size_t small_writes_bytes_max = 8 << 20;
  // Small writes follow one of the largest size.
  const auto upload = std::make_shared<Upload>(server.context.executor, large_bytes_max + small_writes_bytes_max);
  const JsonRouter::HandlerOf<boost::json::object> serve = [&server, upload](JsonCall& call) {
    return moving::serve_follow(server, *upload, call);
  };
  return JsonRouter(server.context.http_guard)
      .route({.path = "/keys/follow", .members = Upload::members_and({{"cluster", JsonMember::Type::flag}})}, serve);
}

ServiceRoute write_route(Server& server) {
  using enum JsonMember::Type;
  const auto upload = std::make_shared<Upload>(server.context.executor, large_bytes_max);
  const JsonRouter::HandlerOf<boost::json::object> serve = [&server, upload](JsonCall& call) {
    return moving::serve_write(server, *upload, call);
  };
  return JsonRouter(server.context.http_guard)
      .route({.path = "/keys/write", .members = Upload::members_and({{"cluster", flag}, {"database", number}})}, serve);
}

ServiceRoute changes_route(Server& server) {
  using enum JsonMember::Type;
  const JsonRouter::HandlerOf<boost::json::object> serve = [&server](JsonCall& call) {
    return moving::serve_changes(server, call);
  };
  return JsonRouter(server.context.http_guard)
      .route({.path = "/keys/changes", .members = {{"cluster", flag}, {"holder", number}, {"after"}}}, serve);
}

}  // namespace asterism::keys
