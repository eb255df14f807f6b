#include "services/databases/shards/cluster/router.h"

#include "engine/base/ascii.h"
#include "engine/base/contains.h"

namespace asterism::databases::shards {

namespace {

/// As PostgreSQL's deadlock_timeout, so that a server ends the deadlocks that it sees by itself.
constexpr Duration deadlock_wait = 1s, deadlock_look_pause = 500ms, deadlock_call_limit = 2s;

bool spans_shards(RoutedSession& session) { return session.shards().joined().size() > 1; }

Task<void> add_lock_waits(const ShardedDatabase& database, uint32_t shard, std::vector<LockWait>& waits) {
  constexpr const char* query =
      "SELECT string_agg(pid || ' ' || holder || ' ', '') FROM pg_locks, unnest(pg_blocking_pids(pid)) holder WHERE "
      "NOT granted";
  // The waits on a shard that does not answer end with its sessions.
  const Bytes listed = (co_await database.ask(shard, query, deadlock_call_limit)).value_or("");
  std::string_view rest = listed;
  const auto take_process = [&] {
    const std::string_view digits = take_until(rest, ' ');
    return Process{.shard = shard, .id = static_cast<uint32_t>(parse_unsigned(digits).value_or(0))};
  };
  while (!rest.empty()) waits.push_back({.waiter = take_process(), .holder = take_process()});
}

}  // namespace

Router::Router(const ServiceContext& context, Groups& groups, Servers& servers, Sessions& sessions, Gateway& gateway)
    : context_(context),
      groups_(groups),
      servers_(servers),
      gateway_(gateway),
      gather_sockets_(context, sessions.tunnels(), std::bind_front(&Router::connect_gatherer, this)),
      watching_(context.executor) {
  gateway.set_router(*this);
  sessions.before_routed_session = [this](const std::shared_ptr<ServerRun>& run) {
    return gather_sockets_.listen_for(run);
  };
  auto& rpc = context.member.rpc;
  rpc.handle(method::layout_change,
             [this](const RpcRequest& call) { return finished(note_layout_change(call.payload)); });
  rpc.handle(method::hold_shard, [this](RpcRequest call) { return hold_shard(std::move(call.payload)); });
  rpc.handle(method::shard_loads,
             [this](const RpcRequest& call) { return finished<Result<Bytes>>(list_loads(call.payload)); });
  rpc.handle(method::cancel_routed, [this](RpcRequest call) { return cancel(std::move(call.payload)); });
  rpc.handle(method::spanning_transactions,
             [this](const RpcRequest& call) { return finished<Result<Bytes>>(list_spanning(call.payload)); });
}

void Router::stop() {
  watching_.cancel();
  gather_sockets_.stop();
  for (const auto& [name, database] : databases_) database->stop();
}

/// The database may have been dropped and created again.
std::shared_ptr<ShardedDatabase> Router::database_of(const Directory::Entry& first) {
  std::shared_ptr<ShardedDatabase>& known = databases_[first.shard().database()];
  if (!known || known->first.shard().id() != first.shard().id())
    known = std::make_shared<ShardedDatabase>(context_, groups_, gateway_, first);
  return known;
}

Task<Status> Router::serve(Sessions::Client& client, std::vector<Directory::Entry> shards, bool is_for_replicas) {
  RoutedSession session(database_of(shards[0]), client, is_for_replicas);
  struct Listing {
    ~Listing() { sessions.erase(secret); }
    std::map<uint64_t, RoutedSession*>& sessions;
    uint64_t secret;
  } const listing{sessions_, session.shards().secret};
  sessions_[listing.secret] = &session;
  if (watching_.size() == 0) watching_.spawn(watch_deadlocks());
  co_return co_await session.serve(client);
}

Result<Bytes> Router::note_layout_change(BytesView request) {
  TRY(const proto::LayoutChange change, parse_message<proto::LayoutChange>(request));
  if (const auto found = databases_.find(change.database()); found != databases_.end()) found->second->forget_layout();
  end_links_of_others(change.told_nodes());
  return Bytes();
}

void Router::end_links_of_others(const google::protobuf::RepeatedField<uint32_t>& told) {
  for (const ServerKeeper& keeper : servers_.all())
    if (const auto run = keeper.serving_as(keeper.report().role()))
      for (auto& [node, missed] : (*run)->missed_layouts) missed += contains(told, node.value) ? 0 : 1;
}

Task<Result<Bytes>> Router::hold_shard(Bytes request) {
  CO_TRY(const proto::ShardHold hold, parse_message<proto::ShardHold>(request));
  if (hold.shard() >= shards_max) co_return fail(ErrorCode::invalid_argument, "there is no such shard");
  if (hold.stage() == proto::ShardHold::CLOSE) end_links_of_others(hold.told_nodes());
  const auto found = databases_.find(hold.database());
  // A later session waits for the layout.
  if (found == databases_.end()) co_return Bytes();
  const std::shared_ptr<ShardedDatabase> database = found->second;
  co_return Bytes(co_await database->hold(hold) ? "" : "busy");
}

Bytes Router::list_loads(std::string_view database) const {
  const auto found = databases_.find(database);
  return found == databases_.end() ? Bytes() : found->second->loads().SerializeAsString();
}

/// The client has the key of its session with the first shard.
Task<Result<Bytes>> Router::cancel(Bytes packet) {
  CO_TRY(const wire::StartPacket request,
         wire::StartPacket::decode(BytesView(packet).substr(std::min(packet.size(), wire::length_bytes))));
  for (const auto& [secret, session] : sessions_) {
    const ShardLink* const first = session->shards().link(0);
    if (first == nullptr || first->key().process_id != request.key.process_id ||
        first->key().secret != request.key.secret)
      continue;
    co_await session->shards().cancel();
    break;
  }
  co_return Bytes();
}

Status Router::connect_gatherer(const proto::GatherLogin& login, std::shared_ptr<Stream> stream) {
  const auto found = sessions_.find(login.secret());
  if (found == sessions_.end()) return fail(ErrorCode::not_found, "there is no such session");
  return found->second->gathering().connect(std::move(stream), login.shard());
}

Bytes Router::list_spanning(std::string_view database) const {
  proto::SpanningTransactions all;
  for (const auto& [secret, session] : sessions_) {
    const SessionShards& shards = session->shards();
    if (shards.database.name() != database || !spans_shards(*session)) continue;
    proto::SpanningTransactions::Transaction& transaction = *all.add_transactions();
    transaction.set_id(shards.transaction_id());
    for (const size_t shard : shards.joined()) {
      transaction.add_shards(static_cast<uint32_t>(shard == shards.gatherer() ? 0 : shard));
      transaction.add_processes(shards.link(shard)->key().process_id);
    }
  }
  return all.SerializeAsString();
}

/// Each circle that no server sees has a waiting transaction that spans shards. The node of its router ends it.
Task<void> Router::watch_deadlocks() {
  while (!sessions_.empty()) {
    co_await sleep_for(deadlock_look_pause);
    const Instant now = context_.executor.now();
    std::set<std::string> waiting;
    for (const auto& [secret, session] : sessions_)
      if (spans_shards(*session) && now - session->busy_since().value_or(now) >= deadlock_wait)
        waiting.insert(session->shards().database.name());
    for (const std::string& database : waiting) co_await end_deadlocks(databases_[database]);
  }
}

Task<std::map<Process, uint64_t>> Router::find_spanning(std::string database) {
  Member& member = context_.member;
  std::map<Process, uint64_t> transactions;
  for (const Result<Bytes>& answer : co_await member.rpc.call_all(router_nodes(member), method::spanning_transactions,
                                                                  database, deadlock_call_limit)) {
    const auto listed =
        parse_message<proto::SpanningTransactions>(answer.value_or("")).value_or(proto::SpanningTransactions());
    for (const auto& each : listed.transactions())
      for (int i = 0; i < std::min(each.shards_size(), each.processes_size()); ++i)
        transactions[{.shard = each.shards(i), .id = each.processes(i)}] = each.id();
  }
  co_return transactions;
}

Task<void> Router::end_deadlocks(std::shared_ptr<ShardedDatabase> database) {
  const Instant began = context_.executor.now();
  const std::map<Process, uint64_t> transactions = co_await find_spanning(database->name());
  std::vector<LockWait> waits;
  TaskGroup asking(context_.executor);
  // A split has added a shard before the directory counts it.
  const size_t count =
      std::max(database->listed_shards(), database->known_layout() ? database->known_layout()->map.size() : 0);
  for (uint32_t shard = 0; shard < count; ++shard) asking.spawn(add_lock_waits(*database, shard, waits));
  co_await asking.join();
  // The servers were asked at different moments. A wait that began meanwhile may never have been part of a circle.
  const std::map<Process, uint64_t> later = co_await find_spanning(database->name());
  std::map<Process, uint64_t> lasting;
  std::ranges::set_intersection(transactions, later, std::inserter(lasting, lasting.end()));
  const std::set<uint64_t> victims = find_victims(waits, lasting);
  for (const auto& [secret, session] : sessions_)
    if (victims.contains(session->shards().transaction_id()) && session->busy_since().value_or(began) < began)
      asking.spawn(session->end_deadlock());
  co_await asking.join();
}

}  // namespace asterism::databases::shards
