#include "application/process/member_links.h"

#include "runtime/timeout.h"

namespace asterism::application {

// A batch: varints of the sender's creation and session; then for each signal its application (sized), epoch (varint)
// and frame (sized). The answer: the receiver's creation; then application and epoch of each exceeded account.

constexpr size_t batch_bytes_wanted = 256 << 10, member_unsent_bytes_max = 64 << 20, accounts_max = 4096;
constexpr Duration batch_limit = 2s, member_probe_every = 500ms;

std::string node_name(const NodeInfo& node) { return node.name + "@" + node.host; }

MemberLinks::MemberLinks(Member& member, Processes& processes, RpcMethod method, Flooded flooded)
    : member_(member),
      processes_(processes),
      method_(method),
      flooded_(std::move(flooded)),
      tasks_(member.ports.executor) {}

NodeId MemberLinks::member_named(std::string_view node) const {
  for (const auto& [id, peer] : peers_)
    if (peer->name == node) return id;
  for (const NodeInfo* info : member_.cluster.nodes_and_joiner())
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
  Charge charge(account, Message::overhead_bytes + entry.size());
  there.unsent.emplace_back(std::move(entry), std::move(charge));
}

void MemberLinks::note_creation(Peer& peer, uint64_t creation) {
  const uint64_t before = std::exchange(peer.heard_creation, creation);
  if (before == creation) return;
  peer.heard_session = 0;
  if (before != 0) processes_.node_down(peer.name);
}

Task<Status> MemberLinks::send_batch(NodeId id, Peer& peer) {
  if (peer.overflowed) co_return fail(ErrorCode::overloaded, "too many signals wait for {}", peer.name);
  Bytes batch;
  ByteWriter out(batch);
  out.varint(processes_.creation());
  out.varint(peer.session);
  for (; !peer.unsent.empty() && batch.size() < batch_bytes_wanted; peer.unsent.pop_front()) {
    const auto& [entry, charge] = peer.unsent.front();
    peer.unsent_bytes -= entry.size();
    if (!charge.account() || !charge.account()->closed) out.raw(entry);
  }
  CO_TRY(const Bytes answer, co_await member_.rpc.call(id, method_, std::move(batch), processes_.now() + batch_limit));
  ByteReader in(answer);
  note_creation(peer, in.varint());
  while (!in.at_end()) {
    const std::string application(in.sized());
    flooded_(application, in.varint());
  }
  co_return Status();
}

/// Empty batches find out that the peer is gone, and tell it of a new session.
Task<void> MemberLinks::transmit(NodeId id, Peer& peer) {
  const auto filled = [](Peer& of) -> Task<Status> {
    while (of.unsent.empty() && !of.overflowed) co_await of.news.wait();
    co_return Status();
  };
  while (member_.cluster.node(id) != nullptr) {
    (void)co_await with_timeout(member_probe_every, filled(peer));
    if (peer.unsent.empty() && !peer.used && !member_.liveness.up(id)) continue;
    if (co_await send_batch(id, peer)) continue;
    ++peer.session;
    peer.unsent.clear();
    peer.unsent_bytes = 0;
    peer.overflowed = peer.used = false;
    processes_.node_down(peer.name);
  }
  const std::string name = peer.name;
  peers_.erase(id);
  processes_.node_down(name);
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
    const Processes::From account = account_of(application, in.varint());
    TRY(auto signal, decode_signal(in.sized(), envelope_limits));
    if (!signal || (account && account->closed)) continue;
    processes_.deliver(std::move(*signal), account);
    if (!account || !account->exceeded()) continue;
    processes_.discard(*account);
    out.sized(application);
    out.varint(account->epoch);
  }
  return answer;
}

}  // namespace asterism::application
