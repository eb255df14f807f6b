#include "engine/cluster/verdict_watch.h"

#include <algorithm>
#include <ranges>

#include "engine/cluster/defects.h"
#include "engine/raft/host.h"
#include "engine/runtime/periodic.h"

namespace asterism {

/// Free space is measured, and an idle disk is probed, at every fourth look.
constexpr uint64_t looks_per_measurement = 4;

void VerdictWatch::start() {
  links_.start();
  tasks_.spawn(run());
}

void VerdictWatch::stop() {
  links_.stop();
  tasks_.cancel();
}

bool VerdictWatch::may_step_aside() const { return member_.cluster.settings().step_aside; }

std::map<NodeId, NodeVerdict> VerdictWatch::sick_nodes() const {
  std::map<NodeId, NodeVerdict> nodes{{member_.options.self, verdict_}};
  for (const NodeId node : member_.liveness.unwell() | std::views::keys)
    nodes[node] = member_.liveness.verdict_of(node);
  for (const auto& [node, link] : links_.links()) nodes[node] = link.verdict;
  std::erase_if(nodes, [](const auto& entry) { return !entry.second.is_sick(); });
  return nodes;
}

std::string VerdictWatch::reason_of(NodeId node) const {
  const NodeId self = member_.options.self;
  const auto link = links_.links().find(node);
  NodeVerdict verdict = node == self ? verdict_ : member_.liveness.verdict_of(node);
  std::vector<std::string> ends;
  if (node == self) {
    for (const NodeId other : links_.unreached()) ends.push_back(member_.cluster.name_of(other));
  } else if (link != links_.links().end()) {
    verdict = link->second.verdict;
    ends.push_back(member_.cluster.name_of(self));
  }
  if (verdict.ailment != Ailment::broken_link || ends.empty()) return std::string(describe(verdict.ailment));
  return fmt::format("its link to {} is broken", fmt::join(ends, ", "));
}

Task<void> VerdictWatch::run() {
  for (uint64_t looks = 0;; ++looks) {
    look(looks % looks_per_measurement == 0);
    co_await sleep_until(next_multiple(member_.ports.executor.now(), Diagnosis::look_every));
  }
}

void VerdictWatch::look(bool measures) {
  Executor& executor = member_.ports.executor;
  if (measures) lacks_space_ = lacks_space();
  if (measures && should_probe_disk()) member_.wal().probe();
  Symptoms symptoms{.syncing_since = member_.wal().busy_since(),
                    .yields_link = links_.yields(),
                    .lacks_space = lacks_space_,
                    .clock_is_off = executor.agreed_clock().is_off()};
  if (member_.options.defects.has(defect::ignore_slow_disk)) symptoms.syncing_since.reset();
  diagnosis_.observe(executor.now(), symptoms);
  carry_out(diagnosis_.judge(diagnosis_.is_sick() ? find_cover() : Cover::none));
}

bool VerdictWatch::lacks_space() const {
  const std::optional<Error> failure = member_.failure();
  return (failure && failure->code == ErrorCode::no_space) || member_.lacks_disk_room();
}

/// Only a write shows how a disk is. Another node's slow disk may be this node's too, and then neither should lead
/// less.
bool VerdictWatch::should_probe_disk() const {
  const auto has_slow_disk = [this](const auto& entry) {
    return entry.second.ailment == Ailment::slow_disk && member_.liveness.answers(entry.first);
  };
  return verdict_.ailment == Ailment::slow_disk || member_.host.waits_for_kept_log() ||
         std::ranges::any_of(member_.liveness.unwell(), has_slow_disk);
}

bool VerdictWatch::is_healthy(NodeId node) const {
  if (node == member_.options.self) return false;
  const Liveness& liveness = member_.liveness;
  if (liveness.answers(node))
    return liveness.verdict_of(node).is_well() && liveness.groups_of(node) == Liveness::Groups::running;
  const auto link = links_.links().find(node);
  return link != links_.links().end() && link->second.verdict.is_well();
}

bool VerdictWatch::has_healthy_majority(const std::vector<NodeId>& nodes) const {
  return 2 * std::ranges::count_if(nodes, [this](NodeId node) { return is_healthy(node); }) > std::ssize(nodes);
}

Cover VerdictWatch::find_cover() const {
  if (!may_step_aside()) return Cover::none;
  if (member_.options.defects.has(defect::step_aside_without_cover)) return Cover::all_data;
  const ClusterState& cluster = member_.cluster;
  const auto members = std::views::keys(cluster.nodes());
  const std::vector<NodeId>& voters = member_.host.raft(metadata_shard).configuration().voters;
  if (!has_healthy_majority({members.begin(), members.end()}) || !has_healthy_majority(voters)) return Cover::none;

  const auto needs_this_node = [this](const auto& entry) {
    return entry.second.has_replica(member_.options.self) && !has_healthy_majority(entry.second.replicas);
  };
  const bool is_needed = std::ranges::any_of(cluster.shards(), needs_this_node) ||
                         std::ranges::any_of(cluster.groups().all(), needs_this_node);
  return is_needed ? Cover::majority : Cover::all_data;
}

void VerdictWatch::carry_out(NodeVerdict verdict) {
  const NodeVerdict before = std::exchange(verdict_, verdict);
  member_.liveness.announce(verdict);
  member_.host.set_steps_aside(verdict.steps_aside());

  const Log& log = member_.options.log;
  const bool is_news =
      !before.is_sick() || before.ailment != verdict.ailment || before.steps_aside() != verdict.steps_aside();
  if (verdict.is_sick() && is_news)
    log.warning("is sick and {}: {}", verdict.steps_aside() ? "steps aside" : "serves on",
                reason_of(member_.options.self));
  if (!verdict.is_sick() && before.is_sick()) log.info("is well again");
}

}  // namespace asterism
