#include "engine/cluster/liveness.h"

#include <algorithm>
#include <cmath>
#include <ranges>

#include "engine/cluster/liveness_parts.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/runtime/periodic.h"

namespace asterism {

/// After this node has begun to send or receive large data.
constexpr Duration congestion_lasts = 10s;
/// In a row, so that a node that is always late still finds a dead one.
constexpr int excused_stalls_max = 4;
constexpr int groups_bits = 2;

Liveness::Liveness(NodeId self, Executor& executor, Rpc& rpc, Log log, Defects defects)
    : self_(self),
      executor_(executor),
      rpc_(rpc),
      log_(std::move(log)),
      defects_(std::move(defects)),
      gossip_(std::make_unique<Gossip>()),
      tasks_(executor) {
  gossip_->life = static_cast<uint64_t>(executor.clock().wall_now().us);
  rpc.handle(rpc_method::ping, [this](RpcRequest request) -> Task<Result<Bytes>> { co_return answer_ping(request); });
  rpc.handle(rpc_method::gossip,
             [this](RpcRequest request) -> Task<Result<Bytes>> { co_return answer_gossip(request); });
  rpc.on_sign([this](NodeId node, bool alive) {
    if (node == self_) gossip_->congested_until = executor_.now() + congestion_lasts;
    if (gossip_->is_used && alive != answers(node)) gossip_->doubts.insert(node);
  });
}

Liveness::~Liveness() { rpc_.on_sign({}); }

// A ping is the caller's feature level (varint) and its condition (u8). The answer is empty but for those that are no
// members any more. A condition is Groups in two bits, and above them the verdict.

Result<Bytes> Liveness::answer_ping(const RpcRequest& request) {
  ByteReader in(request.payload);
  Peer& peer = peers_[request.from];
  peer.has_called = true;
  pinged_at_ = executor_.now();
  const uint64_t level = in.varint();
  if (!in.failed()) peer.level = static_cast<FeatureLevel>(std::min<uint64_t>(level, UINT32_MAX));
  note_condition(request.from, in.u8());
  return is_gone_ && is_gone_(request.from) ? Bytes("gone") : Bytes();
}

Task<Status> Liveness::ping(NodeId node) {
  Bytes request;
  ByteWriter out(request);
  out.varint(own_level_);
  out.u8(own_condition());
  CO_TRY(const Bytes answer, co_await rpc_.call(node, rpc_method::ping, std::move(request),
                                                executor_.now() + ping_timeout, RpcPriority::heartbeat));
  if (!answer.empty() && told_gone_) told_gone_();
  co_return Status();
}

uint8_t Liveness::own_condition() const {
  return static_cast<uint8_t>(groups_of(self_)) | own_verdict_.encode() << groups_bits;
}

void Liveness::note_condition(NodeId node, uint8_t condition) {
  Peer& peer = peers_[node];
  const auto groups = static_cast<Groups>(condition & ((1 << groups_bits) - 1));
  if (std::exchange(peer.groups, groups) != groups && on_groups_change_) on_groups_change_(node);

  const NodeVerdict verdict = NodeVerdict::decode(condition >> groups_bits);
  if (verdict.is_well())
    unwell_.erase(node);
  else
    unwell_[node] = verdict;
  const bool is_absent = verdict.standing == Standing::absent;
  if (std::exchange(peer.is_absent, is_absent) == is_absent || !peer.answers) return;
  if (is_absent)
    log_.info("node {} counts as down: {}", node, describe(verdict.ailment));
  else
    log_.info("node {} is up", node);
  for (auto& listener : listeners_) listener(node, !is_absent);
}

NodeVerdict Liveness::verdict_of(NodeId node) const {
  if (node == self_) return own_verdict_;
  const auto known = unwell_.find(node);
  return known != unwell_.end() && answers(node) ? known->second : NodeVerdict();
}

void Liveness::watch(NodeId node) {
  if (node == self_ || std::exchange(peers_[node].watched, true)) return;
  if (tasks_.size() == 0) tasks_.spawn(judge_loop());
  gossip_->must_choose = true;
  if (gossip_->is_used)
    judge(node);
  else
    begin_pings(node);
}

void Liveness::forget(NodeId node) {
  pinged_.erase(node);
  peers_.erase(node);
  unwell_.erase(node);
  detector_.forget(node);
  gossip_->rumours.forget(node);
  gossip_->suspects.erase(node);
  gossip_->must_choose = true;
}

void Liveness::use_gossip(bool gossips) {
  if (std::exchange(gossip_->is_used, gossips) == gossips) return;
  gossip_->must_choose = true;
  gossip_->silent_rounds = 0;
  if (gossips) return;
  for (const auto& [node, peer] : peers_)
    if (peer.watched) begin_pings(node);
}

Liveness::Groups Liveness::groups_of(NodeId node) const {
  if (node == self_) return own_groups_ ? own_groups_() : Groups::running;
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? Groups::running : peer->second.groups;
}

std::vector<NodeId> Liveness::callers() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_)
    if (peer.has_called) nodes.push_back(node);
  return nodes;
}

bool Liveness::is_unreachable() const {
  constexpr Duration unpinged_max = 3s;
  if (executor_.now() - pinged_at_ <= unpinged_max) return false;
  return std::ranges::any_of(peers_, [](const auto& entry) { return entry.second.answers; });
}

std::optional<FeatureLevel> Liveness::level_of(NodeId node) const {
  if (node == self_) return own_level_;
  if (!answers(node)) return std::nullopt;
  const Rumour* rumour = gossip_->is_used ? gossip_->rumours.find(node) : nullptr;
  return rumour != nullptr && !rumour->down ? rumour->level : peers_.at(node).level;
}

bool Liveness::up(NodeId node) const {
  if (node == self_) return true;
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.answers && !peer->second.is_absent;
}

bool Liveness::answers(NodeId node) const {
  if (node == self_) return true;
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.answers;
}

bool Liveness::awaits_first_ping() const {
  if (gossip_->is_used && gossip_->neighbours.empty()) return true;
  return std::ranges::any_of(pinged_,
                             [](const auto& entry) { return entry.second->is_new && entry.second->is_unknown; });
}

/// This node's own pings outrank rumours, once one of them has had an outcome.
void Liveness::judge(NodeId node) {
  Peer& peer = peers_.at(node);
  const auto pinged = pinged_.find(node);
  const bool by_rumour = pinged == pinged_.end() || (pinged->second->is_new && gossip_->is_used);
  const Instant now = executor_.now();
  // A suspicion would end the connection that carries the data, so only the longest silence counts meanwhile.
  const bool is_excused = peer.answers && now < gossip_->congested_until && std::isfinite(detector_.phi(node, now));
  const bool up = peer.watched && (by_rumour ? peer.said_up : is_excused || detector_.alive(node, now));
  if (up == peer.answers) return;
  peer.answers = up;
  gossip_->must_choose = true;
  // The detector goes on from what rumours have said: a first ping gets the usual time, and its failure revives nobody.
  if (by_rumour && pinged != pinged_.end()) up ? detector_.heard(node, executor_.now()) : detector_.refused(node);
  // A peer that comes back may run another version.
  if (!up) peer.level.reset();
  // Calls in flight to a node that fell silent would wait for TCP's timeout, also after it is back.
  if (!up) rpc_.reset(node);
  if (peer.is_absent) return;  // the listeners take it for down either way
  // Every start would list all nodes.
  if (up && by_rumour)
    log_.debug("node {} is up", node);
  else
    log_.info("node {} is {}", node, up ? "up" : "suspected to be down");
  for (auto& listener : listeners_) listener(node, up);
}

/// A task of its own judges: a ping under way must not delay the verdict on a silent node.
Task<void> Liveness::judge_loop() {
  while (true) {
    if (gossip_->is_used) tend_gossip();
    Instant due = next_multiple(executor_.now(), ping_every / 2);
    co_await sleep_until(due);
    // A node that has stood still itself could hear nobody, so it gives the others time for one more ping.
    for (int stalls = 0; stalls < excused_stalls_max && executor_.now() - due > ping_every / 2; ++stalls) {
      due = executor_.now() + ping_every * 3 / 2;
      co_await sleep_until(due);
    }
    for (const NodeId node : pinged_ | std::views::keys) judge(node);
  }
}

void Liveness::begin_pings(NodeId node) {
  const auto [entry, is_added] = pinged_.try_emplace(node);
  if (!is_added) return;
  Pinged& pinged = *(entry->second = std::make_unique<Pinged>(executor_));
  pinged.is_unknown = gossip_->rumours.find(node) == nullptr;
  if (answers(node)) detector_.heard(node, executor_.now());
  pinged.tasks.spawn(ping_loop(node, pinged));
}

Task<void> Liveness::ping_loop(NodeId node, Pinged& pinged) {
  while (true) {
    const Status answered = co_await (gossip_->is_used ? exchange_rumours(node, pinged) : ping(node));
    const bool was_silent = !answered && answered.error().code == ErrorCode::timeout;
    if (answered) {
      pinged.silent_pings = 0;
      // The time that a connection took, or a suspected silence, would count as rhythm and delay the next verdict.
      if (gossip_->is_used && (pinged.is_new || !answers(node))) detector_.refused(node);
      // Pings that hurry with news are no samples of the rhythm.
      if (pinged.is_new || !answers(node) || executor_.now() - pinged.heard_at >= ping_every / 2) {
        pinged.heard_at = executor_.now();
        detector_.heard(node, executor_.now());
      }
    } else if (answered.error().code == ErrorCode::unavailable) {
      detector_.refused(node);
    } else if (was_silent && ++pinged.silent_pings % 2 == 0) {
      // The other end may be gone without a word: a new connection finds out. That one gets the time of two pings too,
      // since the pause before it and its handshake take longer than one at a distance.
      rpc_.reset(node);
    }
    pinged.is_new = false;
    if (!was_silent) judge(node);
    const bool has_news = gossip_->is_used && answered && pinged.sent < gossip_->rumours.latest();
    const Instant now = executor_.now();
    const Instant regular = answers(node) ? next_multiple(now, ping_every) : now + ping_down_every;
    pinged.ping_at(has_news ? now + Gossip::spread_after : regular);
    co_await pinged.due.wait();
    pinged.next_ping.reset();
  }
}

}  // namespace asterism
