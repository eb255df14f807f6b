#include "engine/cluster/link_watch.h"

#include <algorithm>

#include "engine/cluster/defects.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/runtime/periodic.h"

namespace asterism {

constexpr Duration ask_witness_every = 500ms, ask_of_dead_nodes_every = 5s, eager_for = 5s;
constexpr Duration witness_limit = 1s, other_end_limit = 500ms;
/// Connections that heal do not all return at once, and both ends must have counted their links.
constexpr Duration link_broken_after = 2500ms;
constexpr Duration link_confirmed_for = 2s;
constexpr size_t nodes_asked_of_max = 64;

LinkWatch::LinkWatch(Member& member) : member_(member), executor_(member.ports.executor), tasks_(executor_) {
  member.rpc.handle(rpc_method::links, [this](RpcRequest request) { return testify(std::move(request)); });
  member.liveness.on_change([this](NodeId, bool) { eager_until_ = executor_.now() + eager_for; });
}

void LinkWatch::start() {
  eager_until_ = executor_.now() + eager_for;
  tasks_.spawn(run());
}

std::vector<NodeId> LinkWatch::unreached() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, link] : links_)
    if (link.confirmed - link.since >= link_broken_after) nodes.push_back(node);
  return nodes;
}

bool LinkWatch::yields() const {
  if (member_.options.defects.has(defect::both_ends_yield)) return !unreached().empty();
  return std::ranges::any_of(unreached(), [this](NodeId node) {
    const Link& other = links_.at(node);
    const bool outranks_this = std::pair(other.broken_links, node) < std::pair(links_.size(), member_.options.self);
    return outranks_this && !other.verdict.steps_aside();
  });
}

Task<void> LinkWatch::run() {
  for (Instant looked = executor_.now();;) {
    co_await sleep_until(next_multiple(executor_.now(), ask_witness_every));
    const Instant now = executor_.now();
    std::erase_if(links_, [&](const auto& entry) {
      return member_.liveness.answers(entry.first) || now - entry.second.confirmed > link_confirmed_for;
    });
    if (links_.empty() && now >= eager_until_ && now - looked < ask_of_dead_nodes_every) continue;
    looked = now;
    std::vector<NodeId> silent;
    for (const auto& [id, node] : member_.cluster.nodes())
      if (!member_.liveness.answers(id) && silent.size() < nodes_asked_of_max) silent.push_back(id);
    if (!silent.empty()) co_await ask_witness(std::move(silent));
  }
}

/// The same as long as it confirms a link; otherwise the members take turns. 0 where none answers.
NodeId LinkWatch::choose_witness() const {
  const auto can_testify = [this](NodeId node) {
    return node != member_.options.self && member_.liveness.answers(node);
  };
  if (!links_.empty() && can_testify(witness_)) return witness_;
  const auto& nodes = member_.cluster.nodes();
  auto next = nodes.upper_bound(witness_ ? witness_ : member_.options.self);
  for (size_t tried = 0; tried < nodes.size(); ++tried, ++next) {
    if (next == nodes.end()) next = nodes.begin();
    if (can_testify(next->first)) return next->first;
  }
  return {};
}

// Request: the ids of nodes, as varints. The answer describes the callee, and then each of those nodes that it has
// just reached: its id (varint), its verdict (u8) and the number of its broken links (varint).

Task<void> LinkWatch::ask_witness(std::vector<NodeId> silent) {
  witness_ = choose_witness();
  if (!witness_) co_return;  // this node is cut off, which is no matter of one link
  Bytes request;
  for (const NodeId node : silent) ByteWriter(request).varint(node.value);
  const Result<Bytes> answer = co_await member_.rpc.call(witness_, rpc_method::links, std::move(request),
                                                         executor_.now() + witness_limit, RpcPriority::heartbeat);
  if (!answer) co_return;  // the links that it has confirmed expire
  for (ByteReader in(*answer); !in.at_end() && !in.failed();) {
    const NodeId node{static_cast<uint32_t>(in.varint())};
    const NodeVerdict verdict = NodeVerdict::decode(in.u8());
    const uint64_t broken_links = in.varint();
    if (in.failed() || std::ranges::count(silent, node) == 0) continue;
    Link& link = links_.try_emplace(node, Link{.since = executor_.now()}).first->second;
    link.verdict = verdict;
    link.broken_links = broken_links;
    link.confirmed = executor_.now();
  }
}

Task<Result<Bytes>> LinkWatch::testify(RpcRequest request) {
  std::vector<NodeId> others;
  for (ByteReader in(request.payload); !in.at_end() && !in.failed() && others.size() < nodes_asked_of_max;) {
    const NodeId node{static_cast<uint32_t>(in.varint())};
    if (member_.liveness.answers(node)) others.push_back(node);
  }
  Bytes answer;
  ByteWriter out(answer);
  out.varint(member_.options.self.value);
  out.u8(member_.liveness.verdict_of(member_.options.self).encode());
  out.varint(links_.size());
  const auto described =
      co_await member_.rpc.call_all(others, rpc_method::links, {}, other_end_limit, RpcPriority::heartbeat);
  for (const Result<Bytes>& other : described)
    if (other) answer += *other;
  co_return answer;
}

}  // namespace asterism
