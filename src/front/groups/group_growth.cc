#include "front/groups/group_growth.h"

#include "engine/runtime/timeout.h"
#include "front/groups/leader_spread.h"

namespace asterism::group_set {

/// After this time the leader of the metadata log looks whether it still is that. The next attempt goes on.
constexpr Duration growth_attempt_limit = 10s, growth_again_after = 250ms;
constexpr Duration split_pause_first = 2ms, split_pause_max = 250ms;

Growth::Growth(Member& member, const GroupSet::Options& options, DirectorySection& directory, Caller& caller)
    : member_(member), options_(options), directory_(directory), caller_(caller), tasks_(member.ports.executor) {
  if (directory.splits().roots != 0) tasks_.spawn(run());
}

bool Growth::lacks_groups() const {
  const Splits& splits = directory_.splits();
  const uint32_t count = directory_.count();
  if (count == splits.places()) return false;
  // A split that has begun ends, also if the cluster has shrunk.
  if (directory_.find(splits.number_of(count))) return true;
  if (count >= std::max(options_.groups_least, splits.count_for(member_.cluster.nodes().size()))) return false;
  const auto does_split = [&](uint32_t number) { return splits.index_of(number).has_value(); };
  return std::ranges::any_of(directory_.numbers(), does_split);
}

bool Growth::lacks_spread() const {
  const ClusterState& cluster = member_.cluster;
  return directory_.count() > directory_.splits().roots && cluster.settings().balancer && !cluster.is_changing() &&
         member_.metadata.leader() == member_.options.self &&
         spread_for_ != std::pair(directory_.count(), cluster.members_version());
}

Task<void> Growth::run() {
  while (true) {
    while (!lacks_groups() && !lacks_spread()) co_await member_.news.wait();
    const bool is_in_charge = member_.keeper.has_begun_all() && member_.metadata.leader() == member_.options.self;
    const Instant deadline = member_.ports.executor.now() + growth_attempt_limit;
    if (!is_in_charge || !co_await (lacks_groups() ? add_group(directory_.count(), deadline) : spread(deadline)))
      co_await sleep_for(growth_again_after);
  }
}

Task<Status> Growth::spread(Instant deadline) {
  const ClusterState& cluster = member_.cluster;
  const std::pair state(directory_.count(), cluster.members_version());
  std::vector<const GroupInfo*> groups;
  for (uint32_t index = 0; index < directory_.count(); ++index)
    if (const GroupInfo* group = cluster.groups().find(directory_.find(directory_.splits().number_of(index))))
      groups.push_back(group);
  if (!member_.all_up() || std::ranges::any_of(groups, &GroupInfo::moving))
    co_return fail(ErrorCode::unavailable, "a node is down, or a group moves");
  if (const auto placements = spread_leaders(std::move(groups), cluster.ring().places()); !placements.empty())
    CO_TRY_STATUS(co_await member_.metadata.tell(ClusterState::section_name,
                                                 ClusterState::place_groups_command(placements), deadline));
  spread_for_ = state;
  co_return Status();
}

Task<Status> Growth::grow_to(uint32_t count, Instant deadline) {
  ASSERT(count <= directory_.splits().places());
  while (directory_.count() < count) {
    const Status added = co_await add_group(directory_.count(), deadline);
    if (!added && member_.ports.executor.now() >= deadline) co_return added;
    if (!added) co_await sleep_for(growth_again_after);
  }
  co_return Status();
}

Task<std::vector<Problem>> Growth::problems() {
  constexpr Duration obstacle_answer_limit = 1s;
  const Splits& splits = directory_.splits();
  const uint32_t index = directory_.count();
  std::vector<Problem> found;
  if (index == splits.places() || !directory_.find(splits.number_of(index))) co_return found;  // no split has begun
  Request request;
  request.set_group(splits.number_of(splits.parent_of(index)));
  request.set_obstacle(true);
  const Result<Reply> reply = co_await caller_.call(request, member_.ports.executor.now() + obstacle_answer_limit);
  if (!reply || reply->obstacle().empty()) co_return found;  // the node reports a group without a leader
  const std::string what = fmt::format("the split of group {} waits: {}", request.group(), reply->obstacle());
  found.push_back({.service = options_.name, .what = what});
  co_return found;
}

Task<Status> Growth::add_group(uint32_t index, Instant deadline) {
  const Splits& splits = directory_.splits();
  const uint32_t child = splits.number_of(index), parent = splits.number_of(splits.parent_of(index));
  CO_TRY_STATUS(co_await directory_.find_or_create(child, deadline));
  CO_TRY_STATUS(co_await split(parent, splits.first_depth_of(index), deadline));
  const auto is_child = [child](uint32_t target) { return target == child; };
  CO_TRY_STATUS(co_await caller_.await_hand_overs(parent, is_child, deadline));
  CO_TRY_STATUS(co_await directory_.publish(index + 1, deadline));
  member_.options.log.info("group {} of {} has taken over half of group {}", child, options_.name, parent);
  co_return Status();
}

Task<Status> Growth::split(uint32_t parent, uint32_t depth, Instant deadline) {
  Request request;
  request.set_group(parent);
  request.set_split_to(depth);
  for (Duration pause = split_pause_first;;) {
    CO_TRY(const Reply reply, co_await caller_.call(request, deadline));
    if (reply.has_split()) co_return Status();
    if (reply.waits()) co_await sleep_for(pause);
    pause = reply.waits() ? std::min(2 * pause, split_pause_max) : split_pause_first;
  }
}

}  // namespace asterism::group_set
