#include "services/keys/redis/tracking.h"

#include "services/keys/commands/table.h"
#include "services/keys/redis/client.h"

namespace asterism::keys {

/// No client has this id.
constexpr uint64_t tracking_subscriber = 0;
constexpr size_t tracked_name_bytes = 128, reader_bytes = 48, held_invalidations_bytes_max = 1 << 20;

static std::span<const Bytes> name_of_invalidations() {
  static const Bytes name;
  return {&name, 1};
}

/// Only between the cores of a machine, which run one release. The payload is a version as a varint.
constexpr RpcMethod delivery_rpc = 821;
constexpr Duration other_cores_patience = 1s;

Tracking::Tracking(const ServiceContext& context, Subscribers& subscribers, const std::map<uint64_t, Client*>& clients)
    : redirects(context, clients, [this](uint64_t target) { note_broken(target); }),
      member_(context.member),
      subscribers_(subscribers),
      all_clients_(clients) {
  member_.rpc.handle(delivery_rpc, [this](RpcRequest request) -> Task<Result<Bytes>> {
    if (!clients_.empty()) co_await await_sent(ByteReader(request.payload).varint());
    co_return Bytes();
  });
}

Task<void> Tracking::await_sent(uint64_t version) {
  co_await subscribers_.await_delivery(version);
  // A connection sends its output at the end of the loop's turn, and the write's reply must not overtake it.
  co_await yield_now();
}

Task<void> Tracking::await_delivery(uint64_t version) {
  if (!clients_.empty()) co_await await_sent(version);
  std::vector<NodeId> cores = member_.cluster.nodes_of_machine(member_.options.self);
  std::erase_if(cores, [&](NodeId core) { return core == member_.options.self || !member_.liveness.up(core); });
  if (cores.empty()) co_return;
  (void)co_await member_.rpc.call_all(std::move(cores), delivery_rpc, varint_of(version), other_cores_patience);
}

Task<Status> Tracking::start(Client& client) {
  clients_.try_emplace(client.id, Tracked{&client});
  if (client.is_cluster) return finished<Status>(Status());
  return subscribers_.add(tracking_subscriber, *this, ChannelKind::invalidations, name_of_invalidations());
}

void Tracking::stop(Client& client) {
  client.tracking.reset();
  if (clients_.erase(client.id) == 0 || !clients_.empty()) return;
  readers_.clear();
  bytes_ = 0;
  (void)subscribers_.remove(tracking_subscriber, ChannelKind::invalidations, name_of_invalidations());
}

void Tracking::note_reads(Client& client, const Calls& calls) {
  using enum TrackingOptions::Reads;
  const TrackingOptions::Reads reads = client.tracking->reads;
  const bool has_opted = std::exchange(client.tracking->has_opted, false);
  if (auto& held = clients_.at(client.id).held; !held) held.emplace();
  if (reads == broadcast || (reads == opt_in && !has_opted)) return;
  const size_t left_out = reads != opt_out || !has_opted ? 0 : calls.is_transaction ? calls.requests.size() : 1;
  std::vector<BytesView> arguments;
  for (const BytesView request : calls.requests | std::views::drop(left_out)) {
    resp::unpack(request, arguments);
    const Command* command = find_command(arguments[0]);
    if (command == nullptr || !command->has(flag::reads) || !command->check_arity(arguments)) continue;
    // The shards tell of no changes, so their clients must forget at once what they read.
    for (const BytesView name : command->keys_in(arguments))
      client.is_cluster ? tell(clients_.at(client.id), {&name, 1}) : remember(name, client.id);
  }
}

void Tracking::remember(BytesView name, uint64_t client) {
  auto readers = readers_.find(name);
  if (readers == readers_.end()) {
    readers = readers_.try_emplace(Bytes(name)).first;
    bytes_ += name.size() + tracked_name_bytes;
  }
  bytes_ += readers->second.insert(client).second ? reader_bytes : 0;
  while (bytes_ > names_bytes_max) invalidate(Bytes(readers_.begin()->first));
}

void Tracking::invalidate(BytesView name, uint64_t quiet_writer) {
  const auto readers = readers_.find(name);
  if (readers == readers_.end()) return;
  // The writer stays a reader, since it may have read the key again before this message has come.
  auto writer = readers->second.extract(quiet_writer);
  for (const uint64_t id : readers->second) {
    const auto tracked = clients_.find(id);
    // Since its read, the client may have stopped tracking, or have begun again with prefixes.
    if (tracked != clients_.end() && tracked->second.client->tracking->prefixes.empty())
      tell(tracked->second, {&name, 1});
  }
  bytes_ -= std::exchange(readers->second, {}).size() * reader_bytes;
  if (readers->second.insert(std::move(writer)).inserted) return;
  bytes_ -= name.size() + tracked_name_bytes;
  readers_.erase(readers);
}

void Tracking::deliver(const proto::Message& message, std::optional<BytesView>) {
  std::vector<BytesView> names;
  resp::unpack(message.payload(), names);
  if (names.empty()) {
    readers_.clear();
    bytes_ = 0;
  }
  for (const BytesView name : names) invalidate(name, message.quiet_writer());
  for (auto& [id, tracked] : clients_) {
    const std::set<Bytes>& prefixes = tracked.client->tracking->prefixes;
    if (names.empty()) tell(tracked, {});
    if (prefixes.empty() || id == message.quiet_writer()) continue;
    std::map<BytesView, std::vector<BytesView>> by_prefix;
    // No prefix begins with another, so only the last one before the name can fit.
    for (const BytesView name : names)
      if (const auto behind = prefixes.upper_bound(Bytes(name));
          behind != prefixes.begin() && name.starts_with(*std::prev(behind)))
        by_prefix[*std::prev(behind)].push_back(name);
    for (const auto& [prefix, fitting] : by_prefix) tell(tracked, fitting);
  }
}

void Tracking::tell_broken(Tracked& tracked) {
  Client& client = *tracked.client;
  if (!takes_invalidations(client, false)) return;
  if (tracked.held && tracked.held->size() > held_invalidations_bytes_max) return;  // it has been told
  resp::Reply out(tracked.held ? *tracked.held : client.link.output(), client.protocol);
  out.push(2);
  out.bulk("tracking-redir-broken");
  out.count(client.tracking->redirect);
  if (!tracked.held) client.link.flush_or_drop();
}

void Tracking::note_broken(uint64_t target) {
  for (auto& [id, tracked] : clients_)
    if (tracked.client->tracking->redirect == target) tell_broken(tracked);
}

void Tracking::tell(Tracked& tracked, std::span<const BytesView> names) {
  Client& client = *tracked.client;
  const uint64_t redirect = client.tracking->redirect;
  const auto target = all_clients_.find(redirect != 0 ? redirect : client.id);
  if (target == all_clients_.end())
    return redirects.is_on_other_core(redirect) ? redirects.send(redirect, names) : tell_broken(tracked);
  Client& to = *target->second;
  if (!takes_invalidations(to, redirect != 0)) return;
  const bool is_held = tracked.held && &to == &client;
  write_invalidation(is_held ? *tracked.held : to.link.output(), to, names);
  if (!is_held) return to.link.flush_or_drop();
  if (tracked.held->size() <= held_invalidations_bytes_max) return;
  tracked.held->clear();
  tell(tracked, {});
}

void Tracking::send_held(Client& client) {
  if (const auto held = std::exchange(clients_.at(client.id).held, std::nullopt)) client.link.output() += *held;
}

void Tracking::lose() {
  for (const auto& [id, tracked] : clients_) tracked.client->link.close();
}

}  // namespace asterism::keys
