#include "engine/cluster/stretch_keeper.h"

#include <algorithm>

#include "engine/cluster/defects.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/cluster/stretch_judge.h"
#include "engine/raft/host.h"
#include "engine/runtime/periodic.h"

namespace asterism {

constexpr Duration judge_sides_every = 200ms, stretch_step_limit = 3s;

/// A node that has not heard that a side is being filled still writes files to the other side alone.
static Task<bool> all_know_phase(Member& member) {
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : member.cluster.nodes())
    if (member.liveness.answers(id)) nodes.push_back(id);
  Bytes request;
  ByteWriter(request).varint(member.cluster.stretch().since);
  const auto answers = co_await member.rpc.call_all(nodes, rpc_method::metadata_wait, request, stretch_step_limit);
  co_return std::ranges::all_of(answers, [](const Result<Bytes>& answer) { return answer.has_value(); });
}

/// The witness may reach both sides of a cut, and a side that is behind must not decide for the other.
static bool judges_sides(const Member& member) {
  const NodeInfo* own = member.cluster.node(member.options.self);
  return member.host.is_leader(metadata_shard) && own != nullptr && !own->place.is_witness &&
         own->place.datacenter != member.cluster.stretch().behind;
}

static void take_over_unasked(Member& member) {
  member.host.allow_election_among(metadata_shard, {.nodes = member.nodes_up()});
}

static void log_phase(const Log& log, const Stretch& stretch) {
  if (stretch.phase == Stretch::Phase::out)
    log.warning("{} is out: writes are in {} alone", stretch.behind, stretch.other_side(stretch.behind));
  else if (stretch.phase == Stretch::Phase::whole)
    log.info("{} have all writes", fmt::to_string(fmt::join(stretch.sides, " and ")));
  else if (!stretch.behind.empty())
    log.info("{} is back, and catches up", stretch.behind);
}

Task<void> keep_stretch(Member& member, Duration reinforce_after, std::function<Task<bool>()> has_all_copies) {
  Executor& executor = member.ports.executor;
  const Stretch& stretch = member.cluster.stretch();
  std::optional<StretchJudge> judge;
  for (uint64_t logged = stretch.since;; co_await sleep_until(next_multiple(executor.now(), judge_sides_every))) {
    while (!stretch.is_on()) co_await member.news.wait();
    if (std::exchange(logged, stretch.since) != stretch.since) log_phase(member.options.log, stretch);
    if (member.options.defects.has(defect::take_over_unasked) && !member.metadata.leader()) take_over_unasked(member);
    if (!judges_sides(member)) {
      judge.reset();
      continue;
    }
    // A witness that hears nothing from a resting leader would vote for the other side of a cut, and then back again.
    if (stretch.phase != Stretch::Phase::out && !member.all_up())
      (void)co_await member.metadata.barrier(executor.now() + judge_sides_every);
    if (!judge) judge.emplace(reinforce_after);
    const auto is_up = [&](NodeId node) { return member.liveness.up(node); };
    const std::optional<StretchStep> step = judge->look(member.cluster, is_up, executor.now());
    if (!step) continue;
    if (step->phase == Stretch::Phase::whole && !(co_await all_know_phase(member) && co_await has_all_copies()))
      continue;
    // After a failure the judge finds the step again.
    (void)co_await member.metadata.tell(ClusterState::section_name, ClusterState::stretch_command(*step),
                                        executor.now() + stretch_step_limit);
  }
}

}  // namespace asterism
