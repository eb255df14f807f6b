// Observes a node's disk, clock and links, and has a sick node step aside. See docs/internals/sick-nodes.md.
#pragma once

#include "engine/cluster/diagnosis.h"
#include "engine/cluster/link_watch.h"

namespace asterism {

/// Announces the verdict through the member's Liveness. Used by one core.
class VerdictWatch {
 public:
  /// The member must outlive it.
  explicit VerdictWatch(Member& member) : member_(member), links_(member), tasks_(member.ports.executor) {}
  /// Once the metadata names the member.
  void start();
  void stop();

  NodeVerdict verdict() const { return verdict_; }
  /// As far as this node knows, by pings or by a witness; this node too.
  std::map<NodeId, NodeVerdict> sick_nodes() const;
  /// Why one of those is sick, with the ends of broken links that this node knows of.
  std::string reason_of(NodeId node) const;
  /// Whether the node answers this one, or a witness.
  bool is_alive(NodeId node) const { return member_.liveness.answers(node) || links_.links().contains(node); }
  /// At the latest measurement.
  std::optional<uint64_t> free_bytes() const { return member_.log_files.reserve().measured_free_bytes(); }
  /// False while the feature level or the setting `step_aside` forbid it.
  bool may_step_aside() const;
  const LinkWatch& links() const { return links_; }

 private:
  Task<void> run();
  void look(bool measures);
  bool lacks_space() const;
  bool should_probe_disk() const;
  bool is_healthy(NodeId node) const;
  bool has_healthy_majority(const std::vector<NodeId>& nodes) const;
  Cover find_cover() const;
  void carry_out(NodeVerdict verdict);

  Member& member_;
  LinkWatch links_;
  Diagnosis diagnosis_;
  NodeVerdict verdict_;
  bool lacks_space_ = false;  // at the latest measurement
  TaskGroup tasks_;
};

}  // namespace asterism
