#include "services/applications/process/member_links.h"

#include "engine/runtime/timeout.h"

namespace asterism::applications {

// A batch: varints of the sender's creation and session; then for each signal its application (sized), epoch (varint)
// and frame (sized). The answer: the receiver's creation; then for each sender that must wait, its Backlog as one byte
// followed by its application (sized together), and its epoch.

constexpr size_t batch_bytes_wanted = 256 << 10, member_unsent_bytes_max = 64 << 20, accounts_max = 4096;
constexpr Duration batch_limit = 2s, member_probe_every = 500ms, backlog_probe_every = 20ms;

std::string node_name(const NodeInfo& node) { return node.name + "@" + node.host; }

MemberLinks::MemberLinks(Member& member, Processes& processes, RpcMethod method)
    : member_(member), processes_(processes), method_(method), tasks_(member.ports.executor) {}

NodeId MemberLinks::member_named(std::string_view node) const {
  for (const auto& [id, peer] : peers_)
    if (peer->name == node) return id;
  for (const NodeInfo* info : member_.cluster.nodes_and_joiners())
    if (node.starts_with(info->name) && node_name(*info) == node) return info->id;
  return {};
}

MemberLinks::Peer* MemberLinks::peer(NodeId id) {
  if (const auto found = peers_.find(id); found != peers_.end()) return found->second.get();
  const NodeInfo* info = member_.cluster.node(id);
  if (info == nullptr) return nullptr;
  Peer& made = *(peers_[id] = std::make_unique<Peer>(node_name(*info)));
  tasks_.spawn(transmit(id, made));
  return &made;
}

Processes::From MemberLinks::account_of(std::string_view application, uint64_t epoch) {
  if (application.empty()) return nullptr;
  auto found = accounts_.find(application);
  if (found == accounts_.end()) {
    if (accounts_.size() >= accounts_max)
      std::erase_if(accounts_, [](const auto& each) { return each.second.use_count() == 1; });
    found = accounts_.emplace(application, nullptr).first;
  }
  Processes::From& newest = found->second;
  if (newest && newest->epoch == epoch) return newest;
  auto made = std::make_shared<Account>(std::string(application), epoch);
  made->closed = newest && newest->epoch > epoch;
  if (!made->closed) newest = made;
  return made;
}

/// Adds an entry for `key` unless it has one. The entries of accounts that have ended are dropped now and then.
template <class Key>
static std::weak_ptr<Account>& account_entry(std::map<Key, std::weak_ptr<Account>>& accounts, const Key& key) {
  if (accounts.size() >= accounts_max && !accounts.contains(key))
    std::erase_if(accounts, [](const auto& each) { return each.second.expired(); });
  return accounts[key];
}

/// The account of one of the peer's senders; null for the peer's own processes.
Processes::From MemberLinks::account_at(Peer& peer, std::string_view application, uint64_t epoch) {
  if (!application.empty() || epoch == 0) return account_of(application, epoch);
  std::weak_ptr<Account>& known = account_entry(peer.connections, epoch);
  Processes::From account = known.lock();
  if (!account) known = account = std::make_shared<Account>("", epoch);
  return account;
}

void MemberLinks::forward(NodeId to, const Signal& signal, const Processes::From& account) {
  Peer& there = *peer(to);
  there.used = true;
  there.news.wake_all();
  there.overflowed = there.overflowed || there.unsent_bytes > member_unsent_bytes_max;
  if (there.overflowed) return;
  Bytes frame, entry;
  encode_signal(signal, frame);
  ByteWriter out(entry);
  out.sized(account ? BytesView(account->application) : BytesView());
  out.varint(account ? account->epoch : 0);
  out.sized(frame);
  there.unsent_bytes += entry.size();
  const size_t weight = Message::overhead_bytes + signal.value.weight();
  there.unsent.push_back({std::move(entry), account, weight});
  if (!account) return;
  account->unsent_bytes += weight;
  account_entry(there.senders, Sender(account->application, account->epoch)) = account;
}

MemberLinks::Unsent MemberLinks::take_unsent(Peer& peer) {
  Unsent first = std::move(peer.unsent.front());
  peer.unsent.pop_front();
  peer.unsent_bytes -= first.entry.size();
  if (first.account) {
    first.account->unsent_bytes -= first.weight;
    first.account->released_bytes += first.weight;
  }
  return first;
}

/// Replaces what the peer has told of this node's senders.
void MemberLinks::take_backlogs(NodeId id, Peer& peer, ByteReader in) {
  for (const Processes::From& account : std::exchange(peer.slowed, {})) account->elsewhere.erase(id.value);
  while (!in.at_end()) {
    ByteReader told(in.sized());
    const auto backlog = static_cast<Backlog>(told.u8());
    const auto found = peer.senders.find(Sender(told.rest(), in.varint()));
    if (backlog > Backlog::stalled || found == peer.senders.end() || found->second.expired()) continue;
    peer.slowed.push_back(found->second.lock());
    peer.slowed.back()->elsewhere[id.value] = backlog;
  }
}

void MemberLinks::tell_backlogs(Peer& peer, ByteWriter& out) {
  std::erase_if(peer.behind, [&](const auto& each) {
    Account& account = *each.second;
    const Backlog backlog = processes_.backlog(account);
    if (backlog == Backlog::none) return true;
    out.sized(static_cast<char>(backlog) + account.application);
    out.varint(account.epoch);
    // The peer ends that connection.
    if (backlog == Backlog::stalled && account.application.empty()) processes_.discard(account);
    return false;
  });
}

void MemberLinks::note_creation(Peer& peer, uint64_t creation) {
  const uint64_t before = std::exchange(peer.heard_creation, creation);
  if (before == creation) return;
  peer.heard_session = 0;
  peer.connections.clear();
  if (before != 0) processes_.node_down(peer.name);
}

Task<Status> MemberLinks::send_batch(NodeId id, Peer& peer) {
  if (peer.overflowed) co_return fail(ErrorCode::overloaded, "too many signals wait for {}", peer.name);
  Bytes batch;
  ByteWriter out(batch);
  out.varint(processes_.creation());
  out.varint(peer.session);
  while (!peer.unsent.empty() && batch.size() < batch_bytes_wanted) {
    const Unsent next = take_unsent(peer);
    if (!next.account || !next.account->closed) out.raw(next.entry);
  }
  CO_TRY(const Bytes answer, co_await member_.rpc.call(id, method_, std::move(batch), processes_.now() + batch_limit));
  ByteReader in(answer);
  note_creation(peer, in.varint());
  take_backlogs(id, peer, in);
  co_return Status();
}

/// Drops the signals that wait for the peer, and ends all links and monitors with it.
void MemberLinks::give_up(NodeId id, Peer& peer) {
  ++peer.session;
  while (!peer.unsent.empty()) take_unsent(peer);
  take_backlogs(id, peer, ByteReader(""));
  peer.overflowed = peer.used = false;
  processes_.node_down(peer.name);
}

/// Empty batches find out that the peer is gone or has caught up, and tell it of a new session.
Task<void> MemberLinks::transmit(NodeId id, Peer& peer) {
  const auto filled = [](Peer& of) -> Task<Status> {
    while (of.unsent.empty() && !of.overflowed) co_await of.news.wait();
    co_return Status();
  };
  while (member_.cluster.node(id) != nullptr) {
    (void)co_await with_timeout(peer.slowed.empty() ? member_probe_every : backlog_probe_every, filled(peer));
    if (peer.unsent.empty() && !peer.used && !member_.liveness.up(id)) continue;
    if (!co_await send_batch(id, peer)) give_up(id, peer);
  }
  give_up(id, peer);
  peers_.erase(id);
}

Result<Bytes> MemberLinks::receive(const RpcRequest& request) {
  Peer* from = peer(request.from);
  if (from == nullptr) return fail(ErrorCode::not_found, "node {} is no member", request.from);
  ByteReader in(request.payload);
  note_creation(*from, in.varint());
  const uint64_t session = in.varint();
  if (session < from->heard_session) return fail(ErrorCode::wrong_epoch, "signals of an earlier session");
  if (const uint64_t before = std::exchange(from->heard_session, session); before != 0 && before != session)
    processes_.node_down(from->name);
  Bytes answer;
  ByteWriter out(answer);
  out.varint(processes_.creation());
  while (!in.at_end()) {
    from->used = true;
    const BytesView application = in.sized();
    const Processes::From account = account_at(*from, application, in.varint());
    TRY(auto signal, decode_signal(in.sized(), envelope_limits));
    if (!signal || (account && account->closed)) continue;
    processes_.deliver(std::move(*signal), account);
    if (account && processes_.backlog(*account) != Backlog::none)
      from->behind[Sender(application, account->epoch)] = account;
  }
  tell_backlogs(*from, out);
  return answer;
}

}  // namespace asterism::applications
