// The phases of a stretched cluster, its witness, and the homes of groups. Part of ClusterState.
#include <algorithm>
#include <ranges>

#include "engine/cluster/cluster_state.h"

namespace asterism {

bool ClusterState::is_out(NodeId id) const {
  const NodeInfo* known = stretch().phase == Stretch::Phase::out ? node(id) : nullptr;
  return known != nullptr && stretch().is_out(known->place.datacenter);
}

NodePlaces ClusterState::places_with_joiners() const {
  NodePlaces places;
  for (const NodeInfo* each : nodes_and_joiners()) places[each->id] = each->place;
  return places;
}

Result<std::vector<std::string>> ClusterState::find_sides() const {
  std::set<std::string> sides;
  for (const NodeInfo& member : nodes_ | std::views::values) sides.insert(member.place.datacenter);
  if (sides.size() != 2)
    return fail(ErrorCode::invalid_argument, "a stretched cluster has two datacenters, and this one has {}: {}",
                sides.size(), fmt::join(sides, ", "));
  for (const std::string& side : sides)
    if (ring_.machines_in(side) < Stretch::side_machines_min)
      return fail(ErrorCode::invalid_argument,
                  "a stretched cluster has at least {} machines on each side: add one in {}",
                  Stretch::side_machines_min, side);
  return std::vector(sides.begin(), sides.end());
}

Status ClusterState::begin_stretch(uint64_t index, Stretch::Phase phase) {
  TRY_STATUS(check_may_reassign());
  TRY(std::vector<std::string> sides, find_sides());
  groups_.set_stretch({.phase = phase, .sides = std::move(sides), .since = index});
  groups_.replan(future_members(), {});
  return {};
}

Status ClusterState::end_stretch() {
  TRY_STATUS(check_may_reassign());
  if (witness_)
    return fail(ErrorCode::invalid_argument, "the witness must leave first: asterism node decommission {}",
                witness_->name);
  // Its groups could not tell whether they may go on without that side.
  if (!stretch().behind.empty() && ring_.machines_in(stretch().behind) > 0)
    return fail(ErrorCode::invalid_argument, "{} is behind: wait until it has caught up, or remove its machines",
                stretch().behind);
  groups_.set_stretch({});
  groups_.replan(future_members(), {});
  return {};
}

Status ClusterState::take_side_out(uint64_t index, const StretchStep& step) {
  Stretch next = stretch();
  if (std::ranges::count(next.sides, step.side) == 0)
    return fail(ErrorCode::invalid_argument, "the cluster is not stretched over {}", step.side);
  if (next.phase != Stretch::Phase::whole && step.side != next.behind)
    return fail(ErrorCode::invalid_argument, "{} lacks writes that {} has", next.other_side(step.side), step.side);
  if (next.phase == Stretch::Phase::out && !step.drops_down) {
    groups_.replan(future_members(), step.down);
    return {};
  }
  next.phase = Stretch::Phase::out;
  next.behind = step.side;
  next.since = index;
  groups_.set_stretch(std::move(next));
  groups_.take_side_out(places_with_joiners(), step.drops_down ? step.down : std::vector<NodeId>());
  return {};
}

Status ClusterState::take_stretch_step(uint64_t index, const StretchStep& step) {
  using enum Stretch::Phase;
  Stretch next = stretch();
  if (step.since != next.since) return fail(ErrorCode::already_exists, "the datacenters' state has changed meanwhile");
  if (step.phase == off) return next.is_on() ? end_stretch() : Status();
  if (step.phase == out) return take_side_out(index, step);
  if (step.phase == filling && next.phase == off) return begin_stretch(index, filling);
  if (step.phase == filling && next.phase != whole) {
    TRY(std::ignore, find_sides());
    if (std::exchange(next.phase, filling) == out) next.since = index;
    groups_.set_stretch(std::move(next));
    groups_.replan(future_members(), step.down);
    return {};
  }
  if (step.phase != whole || next.phase != filling) return fail(ErrorCode::invalid_argument, "no side is being filled");
  const auto is_filled = [this](const GroupInfo& group) {
    return !groups_.is_stretched(group) || groups_.has_its_quota(group, ring_.places());
  };
  if (!std::ranges::all_of(groups_.all() | std::views::values, is_filled))
    return fail(ErrorCode::invalid_argument, "some groups lack replicas");
  groups_.set_stretch({.phase = whole, .sides = next.sides, .since = index});
  return {};
}

Status ClusterState::set_home(const std::string& key, Home home) {
  TRY_STATUS(check_may_reassign());
  if (!home.datacenter.empty() && ring_.machines_in(home.datacenter) == 0)
    return fail(ErrorCode::invalid_argument, "no machine with data stands in {}", home.datacenter);
  if (home.keeps_all && (key.empty() || home.datacenter.empty()))
    return fail(ErrorCode::invalid_argument, "not all data can be kept wholly in one datacenter: name a part of it");
  // A group that changes its quota must reach the replicas that it has.
  if (!key.empty() && stretch().is_on() && stretch().phase != Stretch::Phase::whole)
    return fail(ErrorCode::invalid_argument, "wait until both datacenters have all writes");
  groups_.set_home(key, std::move(home));
  groups_.replan(future_members(), {});
  return {};
}

// The witness has nothing to copy or to hand over, so it comes and leaves at once.

bool ClusterState::concerns_witness(const MemberRequest& request) const {
  const auto is_witness = [this](NodeId id) { return witness_ && witness_->id == id; };
  const auto brings_one = [&](const MemberRequest::Joiner& joiner) {
    return joiner.node.place.is_witness || is_witness(joiner.replaces);
  };
  return std::ranges::any_of(request.leaves, is_witness) || std::ranges::any_of(request.comes, brings_one);
}

void ClusterState::drop_witness() {
  if (!witness_) return;
  removed_.insert(witness_->id);
  witness_.reset();
  ++members_version_;
}

Status ClusterState::change_witness(uint64_t index, MemberRequest request) {
  TRY_STATUS(cluster_replay::check_witness(*this));
  if (request.comes.size() + request.leaves.size() != 1)
    return fail(ErrorCode::invalid_argument, "a witness is one node, and comes or leaves alone");
  if (request.comes.empty()) {
    drop_witness();
    return {};
  }
  auto& [joiner, replaces] = request.comes.front();
  if (!joiner.place.is_witness || (replaces && (!witness_ || witness_->id != replaces)))
    return fail(ErrorCode::invalid_argument, "only a witness can replace a witness");
  if (witness_ && !replaces) return fail(ErrorCode::already_exists, "{} is the witness already", witness_->name);
  if (!joiner.id || node(joiner.id) != nullptr || removed_.contains(joiner.id))
    return fail(ErrorCode::already_exists, "node id {} was used before", joiner.id);
  for (const NodeInfo* other : all_nodes()) {
    if (other->name == joiner.name) return fail(ErrorCode::already_exists, "there is a node {} already", joiner.name);
    if (!other->place.is_witness && other->place.datacenter == joiner.place.datacenter)
      return fail(ErrorCode::invalid_argument,
                  "a witness stands in a third place, and {} has data: name another with --datacenter",
                  joiner.place.datacenter);
  }
  if (!stretch().is_on()) TRY_STATUS(begin_stretch(index, Stretch::Phase::filling));
  drop_witness();
  joiner.tokens.clear();
  witness_ = std::move(joiner);
  ++members_version_;
  return {};
}

Status ClusterState::check_sides(const MemberChange& change) const {
  if (!stretch().is_on()) return {};
  for (const NodeInfo& joiner : change.comes | std::views::values)
    if (std::ranges::count(stretch().sides, joiner.place.datacenter) == 0)
      return fail(ErrorCode::invalid_argument,
                  "the cluster is stretched over {}, so only a witness can stand in {}: say --witness or another "
                  "--datacenter, or run asterism datacenter unstretch",
                  fmt::join(stretch().sides, " and "), joiner.place.datacenter);
  const Ring rest = ring_after(change);
  for (const std::string& side : stretch().sides)
    if (!stretch().is_out(side) && rest.machines_in(side) < Stretch::side_machines_min)
      return fail(
          ErrorCode::invalid_argument,
          "{} needs {} machines, since the cluster is stretched: add or replace one, or run asterism datacenter "
          "unstretch",
          side, Stretch::side_machines_min);
  return {};
}

}  // namespace asterism
