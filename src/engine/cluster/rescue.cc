#include "engine/cluster/rescue.h"

#include <algorithm>
#include <charconv>
#include <ranges>

#include "engine/cluster/group_repair.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"
#include "engine/raft/quorum.h"
#include "engine/runtime/io.h"
#include "engine/storage/marks.h"

namespace asterism {

/// The node's id follows.
constexpr std::string_view shunned_mark = "shunned-";
constexpr Duration roll_call_limit = 2s, rescue_again_after = 200ms;
/// Within this time every survivor finds a dead node down.
constexpr Duration deaths_noticed_within = 8s;
/// A metadata log whose leader does not answer within this time gets an election among the survivors.
constexpr Duration leader_answers_within = 1s;

/// What the nodes that have answered a roll call say.
struct Rescue::Roll {
  std::set<NodeId> answered;
  std::set<NodeId> shunned;             // by any of them
  std::map<NodeId, NodeId> reached_by;  // for each node that any of them finds up, one that does
};

Rescue::Rescue(Member& member) : member_(member) {
  member.metadata.state().add_section(section_name, *this);
  // A node that joins later, or has a new disk, has no marks.
  member.metadata.state().on_change([this] { shun(given_up_); });
  member.rpc.handle(rpc_method::rescue_roll_call,
                    [this](RpcRequest) -> Task<Result<Bytes>> { co_return answer_roll_call(); });
  member.rpc.handle(rpc_method::rescue_shun, [this](RpcRequest request) { return serve_shun(std::move(request)); });
}

// Who is left. The answer to a roll call: the supported feature level, the nodes that are shunned, those that are up.

Bytes Rescue::answer_roll_call() const {
  std::set<NodeId> up;
  for (const NodeInfo* node : member_.cluster.nodes_and_joiners())
    if (member_.liveness.up(node->id)) up.insert(node->id);
  Bytes answer;
  ByteWriter out(answer);
  out.varint(member_.options.supported_level);
  write_nodes(member_.rpc.shunned(), out);
  write_nodes(up, out);
  return answer;
}

Task<Result<Rescue::Roll>> Rescue::call_roll() {
  std::vector<NodeId> nodes;
  for (const NodeInfo* node : member_.cluster.nodes_and_joiners()) nodes.push_back(node->id);
  const std::vector<Result<Bytes>> answers =
      co_await member_.rpc.call_all(nodes, rpc_method::rescue_roll_call, {}, roll_call_limit, RpcPriority::control);
  Roll roll;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!answers[i]) continue;
    ByteReader in(*answers[i]);
    std::ignore = in.varint();  // only the last release reads the level
    roll.answered.insert(nodes[i]);
    roll.shunned.merge(read_nodes(in));
    for (const NodeId up : read_nodes(in)) roll.reached_by.try_emplace(up, nodes[i]);
    if (in.failed()) co_return fail(ErrorCode::corrupt, "node {} gave a malformed answer to a roll call", nodes[i]);
  }
  co_return roll;
}

Task<Result<RescueFacts>> Rescue::find_facts() {
  const ClusterState& cluster = member_.cluster;
  const Instant noticed_by = member_.ports.executor.now() + deaths_noticed_within;
  while (true) {
    CO_TRY(const Roll roll, co_await call_roll());
    if (member_.left.is_set() || roll.shunned.contains(member_.options.self))
      co_return fail(ErrorCode::invalid_argument, "this node is no member any more: run this on a machine that is one");
    RescueFacts facts;
    NodeId disputed;
    for (const NodeInfo* node : cluster.nodes_and_joiners()) {
      const bool is_shunned = roll.shunned.contains(node->id);
      if (!is_shunned && roll.answered.contains(node->id)) continue;
      facts.down.insert(node->id);
      if (is_shunned) facts.shunned.insert(node->id);
      if (!is_shunned && roll.reached_by.contains(node->id)) disputed = node->id;
    }
    const auto is_left = [&](NodeId node) { return roll.answered.contains(node) && !roll.shunned.contains(node); };
    facts.metadata_has_majority = raft::has_quorum(member_.host.raft(metadata_shard).configuration(), is_left);
    if (!disputed) co_return facts;
    if (member_.ports.executor.now() >= noticed_by)
      co_return fail(ErrorCode::invalid_argument,
                     "{0} does not answer {1}, but {2} finds it up: let all machines reach {0}, or stop it, and run "
                     "this again",
                     cluster.name_of(disputed), cluster.name_of(member_.options.self),
                     cluster.name_of(roll.reached_by.at(disputed)));
    co_await sleep_for(rescue_again_after);
  }
}

Task<Result<RescuePlan>> Rescue::plan(NameOfScope name_of) {
  if (const NodeInfo* witness = member_.cluster.witness(); witness != nullptr && witness->id == member_.options.self)
    co_return fail(ErrorCode::invalid_argument, "a rescue gives the witness up: run this on a machine with data");
  CO_TRY(const RescueFacts facts, co_await find_facts());
  const bool has_only_survivors = std::ranges::equal(member_.cluster.nodes() | std::views::keys, latest_.stay);
  if (facts.down.empty() && has_only_survivors) co_return latest_;
  CO_TRY(RescuePlan planned, plan_rescue(member_.cluster, facts, name_of));
  // Shards and groups that have moved since no longer show what they may lack.
  if (planned.gone == latest_.gone) co_return latest_;
  co_return planned;
}

bool Rescue::has_ended(const RescuePlan& plan) const {
  return std::ranges::all_of(plan.gone, [this](NodeId node) { return member_.cluster.node(node) == nullptr; });
}

// Shunning. The request is the list of nodes.

void Rescue::shun(const std::set<NodeId>& nodes) {
  for (const NodeId node : nodes)
    if (node != member_.options.self) member_.rpc.shun(node);
}

Task<Status> Rescue::shun_marked() {
  CO_TRY(const std::vector<DirectoryEntry> entries, co_await list(member_.ports.disk, ""));
  std::set<NodeId> marked;
  for (const DirectoryEntry& entry : entries) {
    if (!entry.name.starts_with(shunned_mark)) continue;
    NodeId node;
    std::from_chars(entry.name.data() + shunned_mark.size(), entry.name.data() + entry.name.size(), node.value);
    marked.insert(node);
  }
  shun(marked);
  co_return Status();
}

Task<Result<Bytes>> Rescue::serve_shun(RpcRequest request) {
  ByteReader in(request.payload);
  const std::set<NodeId> nodes = read_nodes(in);
  if (in.failed()) co_return fail(ErrorCode::corrupt, "a malformed request to shun nodes");
  // The marks come first: a node that was told that it is out must not be let in again by a restart.
  for (const NodeId node : nodes)
    CO_TRY_STATUS(co_await set_mark(member_.ports.disk, fmt::format("{}{}", shunned_mark, node.value)));
  shun(nodes);
  co_return Bytes();
}

Task<Status> Rescue::shun_everywhere(const RescuePlan& plan, Instant deadline) {
  Bytes request;
  ByteWriter out(request);
  write_nodes(plan.gone, out);
  const std::vector<NodeId> nodes(plan.stay.begin(), plan.stay.end());
  const Duration limit = deadline - member_.ports.executor.now();
  const std::vector<Result<Bytes>> answers =
      co_await member_.rpc.call_all(nodes, rpc_method::rescue_shun, request, limit, RpcPriority::control);
  for (size_t i = 0; i < nodes.size(); ++i)
    if (!answers[i])
      co_return fail(ErrorCode::unavailable, "{} cannot take part ({}); if it is broken, stop it",
                     member_.cluster.name_of(nodes[i]), answers[i].error().message);
  co_return Status();
}

// The metadata.

bool Rescue::is_in_flight(const RescuePlan& plan) const {
  const auto& change = member_.cluster.change();
  return plan.gone == latest_.gone && change && change->loses_data && !change->cancelled;
}

Task<Status> Rescue::elect_and_expel(const RescuePlan& plan, Instant deadline) {
  MetadataService& metadata = member_.metadata;
  if (!co_await metadata.barrier(member_.ports.executor.now() + leader_answers_within)) {
    std::vector<StuckGroup> stuck(1);
    stuck.front().group = metadata_shard;
    stuck.front().survivors.assign(plan.stay.begin(), plan.stay.end());
    CO_TRY_STATUS(co_await member_.group_repair().recover(std::move(stuck), deadline));
    CO_TRY_STATUS(co_await metadata.barrier(member_.ports.executor.now() + metadata_patience));
  }
  if (has_ended(plan) || is_in_flight(plan)) co_return Status();
  Bytes command;
  ByteWriter out(command);
  write_plan(plan, out);
  CO_TRY(std::ignore, co_await metadata.propose(section_name, std::move(command), deadline));
  co_return Status();
}

Task<Status> Rescue::carry_out(RescuePlan plan, Instant deadline) {
  if (has_ended(plan)) co_return Status();
  const Log& log = member_.options.log;
  log.warning("an operator rescues the cluster without {}", fmt::to_string(fmt::join(plan.gone_names, ", ")));
  for (const MissingData& missing : plan.missing) log.warning("{} may lack {}", missing.service, missing.what);
  // No survivor may hear from the old majority once any of them has voted without it.
  CO_TRY_STATUS(co_await shun_everywhere(plan, deadline));
  while (true) {
    const Status begun = co_await elect_and_expel(plan, deadline);
    const bool is_final = begun || begun.error().code == ErrorCode::invalid_argument;
    if (is_final || member_.ports.executor.now() + rescue_again_after >= deadline) co_return begun;
    co_await sleep_for(rescue_again_after);
  }
}

// The only command is a plan. A snapshot has the nodes that were given up and the latest plan, or is empty.

Result<Bytes> Rescue::apply(uint64_t index, BytesView command) {
  ByteReader in(command);
  RescuePlan plan = read_plan(in);
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "a malformed command to section rescue");
  TRY_STATUS(member_.cluster.expel(index, plan.gone));
  given_up_.insert(plan.gone.begin(), plan.gone.end());
  latest_ = std::move(plan);
  return Bytes();
}

Bytes Rescue::snapshot() const {
  Bytes bytes;
  if (given_up_.empty()) return bytes;
  ByteWriter out(bytes);
  write_nodes(given_up_, out);
  write_plan(latest_, out);
  return bytes;
}

Status Rescue::restore(BytesView snapshot) {
  given_up_.clear();
  latest_ = {};
  if (snapshot.empty()) return {};
  ByteReader in(snapshot);
  given_up_ = read_nodes(in);
  latest_ = read_plan(in);
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "malformed snapshot of section rescue");
  return {};
}

}  // namespace asterism
