#include "cluster/liveness.h"

#include <algorithm>

#include "cluster/rpc_methods.h"

namespace asterism {

Liveness::Liveness(NodeId self, Executor& executor, Rpc& rpc, Log log)
    : self_(self), executor_(executor), rpc_(rpc), log_(std::move(log)) {
  // The payload is the caller's feature level (varint) and its Groups (u8), as far as its version knew of them. The
  // answer is empty but for those that are no members any more.
  rpc.handle(rpc_method::ping, [this](RpcRequest request) -> Task<Result<Bytes>> {
    ByteReader in(request.payload);
    const uint64_t level = request.payload.empty() ? first_feature_level : in.varint();
    if (!in.failed()) levels_[request.from] = static_cast<FeatureLevel>(std::min<uint64_t>(level, UINT32_MAX));
    const Groups groups = in.at_end() ? Groups::running : static_cast<Groups>(in.u8());
    if (std::exchange(groups_[request.from], groups) != groups && on_groups_change_) on_groups_change_(request.from);
    const bool gone = is_gone_ && is_gone_(request.from);
    co_return gone ? Bytes("gone") : Bytes();
  });
}

void Liveness::watch(NodeId node) {
  if (node == self_) return;
  auto [it, added] = watched_.try_emplace(node, executor_);
  if (added) it->second.tasks.spawn(ping_loop(node, it->second));
}

void Liveness::forget(NodeId node) {
  watched_.erase(node);
  levels_.erase(node);
  groups_.erase(node);
  detector_.forget(node);
}

Liveness::Groups Liveness::groups_of(NodeId node) const {
  if (node == self_) return own_groups_ ? own_groups_() : Groups::running;
  const auto told = groups_.find(node);
  return told == groups_.end() ? Groups::running : told->second;
}

std::vector<NodeId> Liveness::callers() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, groups] : groups_) nodes.push_back(node);
  return nodes;
}

std::optional<FeatureLevel> Liveness::level_of(NodeId node) const {
  if (node == self_) return own_level_;
  const auto told = levels_.find(node);
  return told == levels_.end() || !up(node) ? std::nullopt : std::optional(told->second);
}

bool Liveness::up(NodeId node) const {
  if (node == self_) return true;
  auto it = watched_.find(node);
  return it != watched_.end() && it->second.up;
}

bool Liveness::awaits_first_ping() const {
  return std::ranges::any_of(watched_, [](const auto& entry) { return !entry.second.pinged; });
}

void Liveness::judge(NodeId node, Watched& watched) {
  const bool up = detector_.alive(node, executor_.now());
  if (up == watched.up) return;
  watched.up = up;
  // Calls in flight to a node that fell silent would wait for TCP's timeout, also after it is back.
  // A peer that comes back may run another version.
  if (!up) levels_.erase(node);
  if (!up) rpc_.reset(node);
  log_.info("node {} is {}", node, up ? "up" : "suspected to be down");
  for (auto& listener : listeners_) listener(node, up);
}

Task<void> Liveness::ping_loop(NodeId node, Watched& watched) {
  // A second task judges: a ping under way must not delay the verdict on a silent node.
  watched.tasks.spawn([](Liveness& self, NodeId id, Watched& of) -> Task<void> {
    while (true) {
      const Instant due = self.executor_.now() + ping_every / 2;
      co_await sleep_until(due);
      // A node that has stood still itself could hear nobody, so it gives the others time for one more ping.
      if (self.executor_.now() - due > ping_every / 2) co_await sleep_for(ping_every * 3 / 2);
      self.judge(id, of);
    }
  }(*this, node, watched));
  while (true) {
    Bytes ping;
    ByteWriter out(ping);
    out.varint(own_level_);
    out.u8(static_cast<uint8_t>(groups_of(self_)));
    auto pong = co_await rpc_.call(node, rpc_method::ping, std::move(ping), executor_.now() + ping_timeout,
                                   RpcPriority::control);
    if (pong) {
      if (!pong->empty() && told_gone_) told_gone_();
      watched.silent_pings = 0;
      detector_.heard(node, executor_.now());
    } else if (pong.error().code == ErrorCode::unavailable) {
      detector_.refused(node);
    } else if (pong.error().code == ErrorCode::timeout && ++watched.silent_pings >= 2) {
      // The other end may be gone without a word: a new connection finds out.
      rpc_.reset(node);
    }
    watched.pinged = true;
    const bool was_silent = !pong && pong.error().code == ErrorCode::timeout;
    if (!was_silent) judge(node, watched);
    co_await sleep_for(watched.up ? ping_every : ping_down_every);
  }
}

}  // namespace asterism
