#include "services/keys/redis/client.h"

#include "front/access/resource_pattern.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/blocked_command.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/redis/proxy_batch.h"

namespace asterism::keys {

namespace {

constexpr size_t batch_bytes_wanted = 512 << 10, batch_requests_max = 1024;
/// What a command of a transaction counts for beside its bytes. It bounds their number.
constexpr size_t queued_overhead_bytes = 128;
constexpr size_t held_replies_bytes_max = 16 << 10;
constexpr Duration redirect_limit = 500ms;

bool goes_through_log(const Command& command) { return command.has(flag::writes | flag::logged); }

Task<Status> ended_with(Status status) { co_return status; }

std::unexpected<Error> unknown_command(Arguments arguments) {
  constexpr size_t shown_bytes = 128;
  std::string shown;
  for (size_t i = 1; i < arguments.size() && shown.size() < shown_bytes; ++i)
    shown += fmt::format("'{}' ", arguments[i].substr(0, shown_bytes - shown.size()));
  return refuse("ERR unknown command '{}', with args beginning with: {}", arguments[0].substr(0, shown_bytes), shown);
}

/// Keyspace events tell the names of keys.
bool may_see_events_of(const Principal& user, BytesView channel) {
  constexpr size_t prefix_bytes = BytesView("__keyspace@").size();
  if (!channel.starts_with("__keyspace@") && !channel.starts_with("__keyevent@")) return true;
  const BytesView database = channel.substr(prefix_bytes, channel.find('_', prefix_bytes) - prefix_bytes);
  return user.may(Permission::read, key_resources) ||
         user.may(Permission::read, named_resource(database_resources, std::string(database)));
}

}  // namespace

std::unexpected<Error> refusal_of(const Error& error, bool writes) {
  if (error.code == ErrorCode::invalid_argument) return fail(error);
  if (error.code == ErrorCode::timeout && writes)
    return refuse("TIMEOUT no majority of the replicas has answered; the command may or may not take effect");
  if (error.code == ErrorCode::timeout) return refuse("CLUSTERDOWN no majority of the replicas has answered");
  if (error.code == ErrorCode::wrong_epoch) return refuse("TRYAGAIN {}", error.message);
  if (error.code == ErrorCode::unavailable) return refuse("LOADING {}", error.message);
  return refuse("{} {}", error.code == ErrorCode::overloaded ? "TRYAGAIN" : "ERR", error.message);
}

std::unexpected<Error> crossed_slots(bool is_proxied) {
  const std::string_view advice = ": give them one hash tag, as in {user1}:a and {user1}:b, or use no transaction";
  return refuse("CROSSSLOT Keys in request don't hash to the same slot{}", is_proxied ? advice : "");
}

Result<uint32_t> common_slot(std::span<const BytesView> keys, bool is_proxied) {
  const uint32_t slot = resp::slot_of(keys[0]);
  for (const BytesView key : keys.subspan(1))
    if (resp::slot_of(key) != slot) return crossed_slots(is_proxied);
  return slot;
}

Client::Client(Server& of, std::unique_ptr<Stream> stream, std::string_view port)
    : server(of),
      link(of, std::move(stream)),
      id(of.unique_id(++of.accepted)),
      is_cluster(port == cluster_port || port == proxy_port),
      is_proxied(port == proxy_port),
      is_sentinel(port == sentinel_port),
      connected_at(of.context.executor.now()),
      active_at(connected_at) {
  server.clients[id] = this;
  if (is_logged_in()) link.trust();
}

Client::~Client() {
  server.clients.erase(id);
  server.tracking.stop(*this);
  for (size_t kind = 0; kind < subscriptions.size() && !is_sentinel; ++kind) {
    const std::vector<Bytes> names(subscriptions[kind].begin(), subscriptions[kind].end());
    (void)server.subscribers.remove(id, static_cast<ChannelKind>(kind), names);
  }
}

Status Client::check_superuser(std::string_view what) const {
  if (!user || user->rights().superuser) return {};
  return refuse("NOPERM {} is for superusers", what);
}

bool Client::may_be_managed_by(const std::optional<Principal>& asker) const {
  return !asker || asker->rights().superuser || (user && user->role() == asker->role());
}

size_t Client::subscription_count() const {
  return subscriptions[0].size() + subscriptions[1].size() + subscriptions[2].size();
}

void Client::end_transaction() {
  transaction.reset();
  transaction_slot.reset();
  watched = {};
  watched_bytes = 0;
  link.set_other_bytes(0);
}

bool Client::may_read_channel(BytesView channel) const {
  return !user || user->may(Permission::read, channel_resources) ||
         user->may(Permission::read, named_resource(channel_resources, channel));
}

void Client::deliver(const proto::Message& message, std::optional<BytesView> pattern) {
  if (!is_sentinel && !may_read_channel(message.channel())) return link.close();
  if (user && !may_see_events_of(*user, message.channel())) return;
  resp::Reply out = reply();
  out.push(pattern ? 4 : 3);
  out.bulk(pattern ? "pmessage" : message.is_sharded() ? "smessage" : "message");
  if (pattern) out.bulk(*pattern);
  out.bulk(message.channel());
  out.bulk(message.payload());
  link.flush_or_drop();
}

Calls Client::begin_calls() const {
  Calls calls = server.begin_calls(user);
  calls.database = database;
  calls.wants_small_reply = false;
  calls.is_proxied = is_proxied;
  if (tracking && tracking->is_noloop) calls.quiet_writer = id;
  calls.is_resp3 = protocol == resp::Protocol::resp3;
  return calls;
}

Task<Result<OutcomePtr>> Client::run(uint32_t group, const Calls& calls, bool writes) {
  // A stale value might be older than an invalidation that the client has got.
  const bool may_be_stale = reads_stale && !writes && !tracking && calls.to_watch.empty() && calls.watched.empty();
  if (tracking && !calls.is_retry) server.tracking.note_reads(*this, calls);
  OutcomePtr outcome;
  const uint32_t known_groups = server.groups.slot_groups();
  if (may_be_stale) outcome = co_await server.replicas.read_nearby(group, calls);
  if (outcome != nullptr) outcome->known_groups = known_groups;
  if (outcome == nullptr) {
    Result<OutcomePtr> ran = co_await server.run(group, calls, writes);
    if (Server::may_have_acts(ran)) server.audit(user, link.stream().remote_address(), calls, ran);
    if (!ran) co_return refusal_of(ran.error(), writes);
    outcome = std::move(*ran);
    group = outcome->group;
  }
  if (outcome->lacks_replies()) [[unlikely]] {
    Result<OutcomePtr> whole = co_await complete(group, calls, std::move(outcome));
    if (!whole) co_return refusal_of(whole.error(), writes);
    outcome = std::move(*whole);
  }
  // An application would otherwise read the old value from its cache after it has written a new one.
  if (outcome->has_invalidations) co_await server.tracking.await_delivery(outcome->version);
  database = outcome->database;
  if (writes) written[group] = outcome->version;
  if (blocked == nullptr && outcome->block == nullptr && !outcome->subjects.empty() && !server.lines.empty()) {
    others_served_ = std::make_unique<OneShot<void>>();
    const auto precedence = std::make_shared<OneShot<void>::Sender>(others_served_->sender());
    for (const Bytes& subject : outcome->subjects) server.lines.give(group, subject, precedence);
  }
  co_return outcome;
}

Task<Result<OutcomePtr>> Client::complete(uint32_t group, const Calls& calls, OutcomePtr outcome) {
  co_await link.await_reply_turn();
  Result<OutcomePtr> whole = co_await server.large.complete(group, calls, std::move(outcome));
  link.keep_reply_turn(whole ? (*whole)->replies.size() : 0);
  co_return whole;
}

Status Client::audit(std::string_view what, Status outcome) const {
  server.context.audit.change(role_name(user), link.stream().remote_address(), what, outcome);
  return outcome;
}

Task<Result<Bytes>> Client::run_one(uint32_t group, Arguments request, bool writes) {
  Calls calls = begin_calls();
  const Bytes packed = resp::pack(request);
  calls.requests.push_back(packed);
  CO_TRY(OutcomePtr outcome, co_await run(group, calls, writes));
  co_return std::move(outcome->replies);
}

Task<Result<uint32_t>> Client::find_group(uint32_t slot) {
  const uint32_t group = server.groups.group_of_slot(slot);
  Member& member = server.context.member;
  if (is_proxied || reads_stale || server.serving_node(group) == server.context.self) co_return group;
  // With the latest metadata no two nodes send a client to each other. Without it, this node passes the command on.
  if (!co_await member.metadata.barrier(server.context.executor.now() + redirect_limit)) co_return group;
  if (group != server.groups.group_of_slot(slot)) co_return co_await find_group(slot);
  const NodeId serving = server.serving_node(group);
  if (serving == server.context.self || serving != server.groups.primary(group)) co_return group;
  const Address address = member.cluster.node(serving)->client_address(cluster_port);
  co_return refuse("MOVED {} {}:{}", slot, address.host, address.port);
}

void Client::answer_with_error(BytesView text, size_t requests) {
  Bytes replies;
  for (size_t i = 0; i < requests; ++i) resp::Reply(replies, protocol).error(text);
  answer(std::move(replies), requests, requests, active_at);
}

void Client::send(Bytes&& replies, size_t requests, size_t failed, std::optional<Instant> since) {
  // What confirms a subscription is a push, and no reply.
  if ((!is_muted && skipped_replies == 0) || (failed == 0 && last_command.ends_with("subscribe")))
    link.add(std::move(replies));
  if (skipped_replies > 0 && requests > 0) --skipped_replies;
  if (tracking) server.tracking.send_held(*this);
  const auto took = since ? std::optional(server.context.executor.now() - *since) : std::nullopt;
  for (size_t i = 0; i < requests; ++i) server.context.traffic.count(took, i < failed);
  server.context.executor.meter().note_request(last_command, took.value_or(0s));
  server.commands += requests;
  server.error_replies += failed;
  const auto known = std::min(std::ssize(commands_), static_cast<ptrdiff_t>(requests));
  server.activity.note(*this, {commands_.begin(), commands_.begin() + known}, took);
  commands_.erase(commands_.begin(), commands_.begin() + known);
}

void Client::answer(Bytes&& replies, size_t requests, size_t failed, std::optional<Instant> since) {
  send(std::move(replies), requests, failed, since);
  link.pop(requests);
  link.flush();
}

Task<void> Client::serve() {
  while (!is_closing && co_await link.next()) {
    if (const auto served = std::exchange(others_served_, nullptr)) (void)co_await served->receive();
    active_at = server.context.executor.now();
    if (is_proxied) fill_in_script(0);
    resp::unpack(link.requests().front(), arguments_);
    commands_.clear();
    const Status taken = co_await take_first();
    if (taken) continue;
    const bool has_code = taken.error().code == ErrorCode::invalid_argument;
    answer_with_error(has_code ? taken.error().message : "ERR " + taken.error().message, 1);
  }
  co_await link.finish();
}

/// The first request's command, and the same as a local one if it is that. Null: this port has none.
const Command* Client::find_on_port(const local::LocalCommand*& local) const {
  local = local::find(arguments_[0]);
  if (local == nullptr) return is_sentinel ? nullptr : find_command(arguments_[0]);
  const bool is_here = is_sentinel ? local->command.has(local::on_sentinel) : local->command.name != "sentinel";
  return is_here ? &local->command : nullptr;
}

Status Client::check_state(const Command& command) const {
  TRY_STATUS(command.check_arity(arguments_));
  if (!is_logged_in() && !command.has(local::before_login)) return refuse("NOAUTH Authentication required.");
  if (protocol == resp::Protocol::resp2 && subscription_count() > 0 && !command.has(local::while_subscribed))
    return refuse(
        "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
        "context",
        command.name);
  if (user && !server.limits.take(user->role(), active_at))
    return refuse("ERR user '{}' has made more requests than its requests_per_second", user->role());
  return {};
}

/// Answers the first request, and maybe some behind it. After an error it has answered none. It is no coroutine, which
/// saves most requests a frame.
Task<Status> Client::take_first() {
  // A page of another site can make a browser send a form here, whose body would be read as commands.
  if (is_word(arguments_[0], "post") || is_word(arguments_[0], "host:")) {
    link.close();
    return ended_with({});
  }
  const local::LocalCommand* local = nullptr;
  const Command* command = find_on_port(local);
  Status admitted = command == nullptr ? Status(unknown_command(arguments_)) : check_state(*command);
  if (admitted && local != nullptr && link.requests().front().size() > request_bytes_max)
    admitted = refuse("ERR '{}' has at most {} bytes", command->name, request_bytes_max);
  if (admitted) commands_.push_back(command);
  if (admitted && transaction && !command->has(local::is_not_queued)) {
    admitted = enqueue(*command, arguments_);
    if (admitted) return ended_with({});
  }
  if (!admitted && transaction && is_word(arguments_[0], "exec")) {
    end_transaction();
    return ended_with(refuse("EXECABORT Transaction discarded because of: {}", admitted.error().message));
  }
  if (!admitted && transaction) transaction->has_error = true;
  if (!admitted) return ended_with(std::move(admitted));
  last_command = command->name;

  if (local == nullptr && !is_cluster) return run_batch(standalone_group, *command);
  return run_local_or_sharded(*command, local);
}

Task<Status> Client::run_local_or_sharded(const Command& command, const local::LocalCommand* local) {
  if (local == nullptr) {
    const std::vector<BytesView> keys = command.keys_in(arguments_);
    if (command.name == "spublish") co_return co_await run_batch(standalone_group, command);
    if (!keys.empty() && is_proxied && ProxyBatch::takes(command)) {
      const bool is_alone = link.requests().size() == 1 || link.requests().front().size() > batch_bytes_wanted;
      if (!is_alone || !common_slot(keys)) co_return co_await run_proxied(command, keys);
    }
    if (!keys.empty()) {
      CO_TRY(const uint32_t slot, common_slot(keys, is_proxied));
      CO_TRY(const uint32_t group, co_await find_group(slot));
      co_return co_await run_batch(group, command);
    }
  }
  Bytes bytes;
  local::Request request(*this, arguments_, bytes);
  CO_TRY_STATUS(co_await (local != nullptr ? local->run(request) : local::run_in_all_slots(request, command)));
  const bool has_failed = bytes.starts_with('-');
  answer(std::move(bytes), 1, has_failed, command.has(flag::blocks) ? std::nullopt : std::optional(active_at));
  co_return Status();
}

Status Client::enqueue(const Command& command, Arguments arguments) {
  if (command.has(local::no_transaction)) return refuse("ERR Command not allowed inside a transaction");
  const Command* logged = find_command(command.name);
  if (const auto keys = is_cluster ? command.keys_in(arguments) : std::vector<BytesView>(); !keys.empty()) {
    TRY(const uint32_t slot, common_slot(keys, is_proxied));
    if (transaction_slot.value_or(slot) != slot) return crossed_slots(is_proxied);
    transaction_slot = slot;
  } else if (is_cluster && (command.has(flag::reads | flag::writes) || command.name == "function") &&
             command.keys.counted_at == 0) {
    return refuse("ERR {}'{}' concerns many slots, and is not allowed inside a transaction",
                  is_proxied ? "" : "in cluster mode ", command.name);
  } else if (is_proxied && command.name == "script") {
    return refuse("ERR 'script' concerns all shards, and is not allowed inside a transaction");
  }
  transaction->bytes += link.requests().front().size() + queued_overhead_bytes;
  if (transaction->bytes + watched_bytes > large_bytes_max)
    return refuse("ERR the commands of a transaction have at most {} bytes", large_bytes_max);
  transaction->writes |= logged != nullptr && goes_through_log(*logged);
  link.set_other_bytes(transaction->bytes);
  send("+QUEUED\r\n", 1, 0, active_at);
  transaction->requests.push_back(link.pop_first());
  // Redisson takes the replies to an EXEC and to the commands that it has sent with it from one read.
  if (link.requests().empty() || link.output().size() > held_replies_bytes_max) link.flush();
  return {};
}

/// Whether a request behind the first can run in the same entry or question.
bool Client::joins_batch(BytesView request, uint32_t group, uint32_t& flags) {
  resp::unpack(request, arguments_);
  const Command* command = find_command(arguments_[0]);
  if (command == nullptr || command->name == "cluster" || !command->check_arity(arguments_)) return false;
  // OBJECT may ask for what only the leader knows, so it joins no write.
  const bool has_object = command->name == "object" || commands_.front()->name == "object";
  if (has_object && command != commands_.front()) return false;
  if (is_cluster && command->name == "spublish") return false;
  if (is_cluster) {
    const std::vector<BytesView> keys = command->keys_in(arguments_);
    const Result<uint32_t> slot = keys.empty() ? syntax_error() : common_slot(keys);
    if (!slot || server.groups.group_of_slot(*slot) != group) return false;
  }
  if (user && !server.limits.take(user->role(), active_at)) return false;
  flags |= command->flags;
  commands_.push_back(command);
  return true;
}

Task<Status> Client::run_batch(uint32_t group, const Command& first) {
  Calls calls = begin_calls();
  uint32_t flags = first.flags;
  size_t bytes = 0;
  for (const Bytes& request : link.requests()) {
    const bool is_full = bytes + request.size() > batch_bytes_wanted || calls.requests.size() == batch_requests_max;
    if (bytes > 0 && (is_full || skipped_replies > 0 || !joins_batch(request, group, flags))) break;
    calls.requests.push_back(request);
    bytes += request.size();
  }
  const bool writes = (flags & (flag::writes | flag::logged)) != 0;
  calls.waits_in_line = writes && (flags & flag::blocks) != 0;
  const Result<OutcomePtr> ran = co_await run(group, calls, writes);
  if (!ran) {
    answer_with_error(ran.error().message, calls.requests.size());
    co_return Status();
  }
  Outcome& outcome = **ran;
  answer(std::move(outcome.replies), outcome.answered, outcome.failed, active_at);
  if (outcome.block != nullptr) co_await answer_blocked(group, *outcome.block);
  // Reads on the leader wait for nothing.
  if (!writes && !link.requests().empty()) co_await yield_now();
  co_return Status();
}

void Client::fill_in_script(size_t request) {
  if (!is_logged_in()) return;
  if (std::optional<Bytes> filled = server.seen_scripts.see(link.requests()[request]))
    link.replace(request, std::move(*filled));
}

/// For a request behind the first. False: it is not added, and begins the next batch.
bool Client::add_to_proxy_batch(BytesView request, ProxyBatch& batch) {
  resp::unpack(request, arguments_);
  const Command* command = find_command(arguments_[0]);
  if (command == nullptr || !ProxyBatch::takes(*command) || !command->check_arity(arguments_)) return false;
  const std::vector<BytesView> keys = command->keys_in(arguments_);
  if (keys.empty() || (user && !server.limits.take(user->role(), active_at))) return false;
  if (!batch.add(*command, request, arguments_, keys)) return false;
  commands_.push_back(command);
  return true;
}

Task<Status> Client::run_proxied(const Command& first, std::span<const BytesView> keys) {
  ProxyBatch batch(*this);
  const Bytes& first_request = link.requests().front();
  CO_TRY_STATUS(batch.add(first, first_request, arguments_, keys));
  // CLIENT CACHING holds for the whole command, not for its first part.
  if (tracking) server.tracking.note_reads(*this, {.requests = {first_request}});
  // An invalidation must follow its reply, and CLIENT REPLY SKIP drops one reply.
  const size_t requests_max = tracking || skipped_replies > 0 ? 1 : batch_requests_max;
  size_t bytes = first_request.size();
  for (size_t i = 1; i < std::min(link.requests().size(), requests_max); ++i) {
    fill_in_script(i);
    bytes += link.requests()[i].size();
    if (bytes > batch_bytes_wanted || !add_to_proxy_batch(link.requests()[i], batch)) break;
  }
  while (true) {
    co_await batch.run_round();
    ProxyBatch::Replies replies = batch.take_replies();
    if (replies.count > 0) answer(std::move(replies.bytes), replies.count, replies.failed, active_at);
    if (batch.is_done()) co_return Status();
    if (!co_await link.next()) break;
  }
  // Some of the remaining requests have run, and must not run again.
  link.close();
  co_return Status();
}

Task<void> Client::answer_blocked(uint32_t group, const proto::Block& block) {
  resp::unpack(link.requests().front(), arguments_);
  BlockedCommand command(*this, group, block, goes_through_log(*find_command(arguments_[0])));
  std::optional<Bytes> replies = co_await command.answer();
  // What a client has sent behind a blocked command must not run once it has left.
  if (!replies) co_return link.close();
  const bool has_failed = replies->starts_with('-');
  answer(std::move(*replies), 1, has_failed, std::nullopt);
}

}  // namespace asterism::keys
