// Members, targets and reconciliation. The requests of each protocol are in assigned_group_*.cc.
#include "services/log/groups/assigned_group.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "engine/base/assert.h"
#include "services/log/groups/assignors.h"

namespace asterism::log {

namespace {

/// Approximate sizes in memory: of a node of a map; of a partition in a target, an assignment and the set of all.
constexpr size_t map_node_bytes = 100, assigned_partition_bytes = 128;

bool subscribes_alike(const MemberProfile& a, const MemberProfile& b) {
  return a.topics == b.topics && a.matched == b.matched && a.assignor == b.assignor;
}

std::vector<std::string> subscription_of(const MemberProfile& profile) {
  std::vector<std::string> names;
  std::ranges::set_union(profile.topics, profile.matched, std::back_inserter(names));
  return names;
}

size_t bytes_of_shapes(const auto& shapes) {
  size_t bytes = 0;
  for (const auto& [name, shape] : shapes) {
    bytes += map_node_bytes + name.size();
    if (shape) bytes += static_cast<size_t>(shape->partitions) * assigned_partition_bytes;
  }
  return bytes;
}

const OwnedPartition* find_owned(const std::vector<OwnedPartition>& owned, GroupPartition partition) {
  const auto found = std::ranges::lower_bound(owned, partition, {}, &OwnedPartition::partition);
  return found != owned.end() && found->partition == partition ? &*found : nullptr;
}

}  // namespace

AssignedGroup::AssignedGroup(const GroupSurroundings& around, int32_t epoch, std::vector<AssignedMember> stored,
                             Instant now)
    : around_(around), epoch_(epoch) {
  for (AssignedMember& each : stored) {
    Member& member = place(nullptr, each.profile);
    member.stored = std::move(each);
    member.target = partitions_of(member.stored.assigned);
    for (const auto* list : {&member.stored.assigned, &member.stored.revoking})
      for (const OwnedPartition& owned : *list) {
        const bool was_free = owned_.insert(owned.partition).second;
        ASSERT(was_free);
      }
    touch(now, member);
    if (!member.stored.revoking.empty()) member.due = now + member.stored.profile.rebalance_ms * 1ms;
  }
  changed_.clear();
  set_topics(look_up(nullptr, nullptr));
  compute_targets();
  // A member with the group's epoch has nothing outside its target. Topics may have changed since it was stored.
  const bool one_loses = std::ranges::any_of(members_ | std::views::values, [&](const Member& member) {
    return member.stored.epoch == epoch_ &&
           !std::ranges::includes(member.target, partitions_of(member.stored.assigned));
  });
  if (one_loses) raise_epoch();
}

// Members.

Answer<const AssignedGroup::Member*> AssignedGroup::find(const std::string& id,
                                                         const std::optional<std::string>& instance) const {
  if (instance) {
    const auto known = instances_.find(*instance);
    if (known == instances_.end()) return refuse(LogError::unknown_member);
    if (known->second != id) return refuse(LogError::member_replaced);
  }
  const auto member = members_.find(id);
  if (member == members_.end()) return refuse(LogError::unknown_member);
  return &member->second;
}

Answer<AssignedGroup::Member*> AssignedGroup::find(const std::string& id, const std::optional<std::string>& instance) {
  const Answer<const Member*> found = std::as_const(*this).find(id, instance);
  if (!found) return refuse(found.error());
  return const_cast<Member*>(*found);
}

AssignedGroup::Member* AssignedGroup::find_instance(const std::optional<std::string>& instance) {
  const auto known = instance ? instances_.find(*instance) : instances_.end();
  return known == instances_.end() ? nullptr : &members_.at(known->second);
}

/// Adds a member, or gives `before` this profile, and follows changes of the topics. A refusal changes nothing. No
/// other member than `before` may have the profile's id or instance id.
Answer<AssignedGroup::Member*> AssignedGroup::enroll(Member* before, MemberProfile profile) {
  const bool is_new = before == nullptr;
  const bool is_same = !is_new && before->stored.profile == profile;
  if (is_same && topics_version_ == around_.topics.version()) return before;
  const size_t members = members_.size() + (is_new ? 1 : 0);
  const size_t profiles_bytes = profiles_bytes_ + profile.bytes() - (is_new ? 0 : before->stored.profile.bytes());
  if (members > ConsumerGroup::members_max) return refuse(LogError::group_full);
  if (profiles_bytes > std::max(profiles_bytes_max, profiles_bytes_)) return refuse(LogError::group_full);
  Shapes topics = look_up(before, &profile);
  const LogError refusal = around_.admit(bytes_with(members, profiles_bytes, bytes_of_shapes(topics)), is_new);
  if (refusal != LogError::none) return refuse(refusal);
  const bool rebalances = is_new || !subscribes_alike(before->stored.profile, profile) || topics != topics_;
  Member& member = is_same ? *before : place(before, std::move(profile));
  set_topics(std::move(topics));
  if (rebalances) raise_epoch();
  return &member;
}

/// The successor of a static member has another id, and keeps the partitions of `before`.
AssignedGroup::Member& AssignedGroup::place(Member* before, MemberProfile profile) {
  Member member;
  if (before != nullptr) {
    member = std::move(members_.extract(before->stored.profile.id).mapped());
    profiles_bytes_ -= member.stored.profile.bytes();
    changed_.insert(member.stored.profile.id);
    ASSERT(member.stored.profile.instance_id == profile.instance_id);
  }
  const std::string id = profile.id;
  if (profile.instance_id) instances_[*profile.instance_id] = id;
  profiles_bytes_ += profile.bytes();
  changed_.insert(id);
  member.stored.profile = std::move(profile);
  const auto [placed, was_free] = members_.emplace(id, std::move(member));
  ASSERT(was_free);
  return placed->second;
}

void AssignedGroup::remove(const std::vector<std::string>& ids) {
  if (ids.empty()) return;
  for (const std::string& id : ids) {
    const auto gone = members_.extract(id);
    const AssignedMember& member = gone.mapped().stored;
    for (const OwnedPartition& owned : member.assigned) owned_.erase(owned.partition);
    for (const OwnedPartition& owned : member.revoking) owned_.erase(owned.partition);
    if (member.profile.instance_id) instances_.erase(*member.profile.instance_id);
    profiles_bytes_ -= member.profile.bytes();
    changed_.insert(id);
  }
  // Topics that have grown need admission, which is left to the next request.
  const Shapes subscribed = look_up(nullptr, nullptr);
  std::erase_if(topics_, [&](const auto& topic) { return !subscribed.contains(topic.first); });
  topics_bytes_ = bytes_of_shapes(topics_);
  raise_epoch();
}

std::vector<LogError> AssignedGroup::leave(const std::vector<LeavingMember>& leaving) {
  std::vector<LogError> outcomes;
  std::set<std::string> gone;
  for (const LeavingMember& each : leaving) {
    const Member* named = each.member_id.empty() ? find_instance(each.group_instance_id) : nullptr;
    const Answer<Member*> member = find(named ? named->stored.profile.id : each.member_id, each.group_instance_id);
    if (member) gone.insert((*member)->stored.profile.id);
    outcomes.push_back(member ? LogError::none : member.error());
  }
  remove({gone.begin(), gone.end()});
  return outcomes;
}

void AssignedGroup::touch(Instant now, Member& member) {
  member.expires = now + member.stored.profile.session_ms * 1ms;
}

void AssignedGroup::advance(Instant now) {
  std::vector<std::string> gone;
  for (const auto& [id, member] : members_)
    if (std::min(member.expires, member.due) <= now) gone.push_back(id);
  remove(gone);
}

Instant AssignedGroup::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [id, member] : members_) next = std::min({next, member.expires, member.due});
  return next;
}

std::optional<AssignedChange> AssignedGroup::take_change() {
  if (changed_.empty() && !epoch_changed_) return std::nullopt;
  AssignedChange change{.epoch = epoch_, .assignor = std::string(assignor()), .removed = {}, .members = {}};
  for (const std::string& id : changed_) {
    if (const auto member = members_.find(id); member != members_.end())
      change.members.push_back(member->second.stored);
    else
      change.removed.push_back(id);
  }
  changed_.clear();
  epoch_changed_ = false;
  return change;
}

// Targets.

/// The topics of all members but `without`, and those of `with`, as they are now.
AssignedGroup::Shapes AssignedGroup::look_up(const Member* without, const MemberProfile* with) const {
  Shapes shapes;
  const auto add_topics = [&](const MemberProfile& profile) {
    for (const auto* names : {&profile.topics, &profile.matched})
      for (const std::string& topic : *names)
        if (!shapes.contains(topic)) shapes.emplace(topic, around_.topics.find(topic));
  };
  for (const auto& [id, member] : members_)
    if (&member != without) add_topics(member.stored.profile);
  if (with != nullptr) add_topics(*with);
  return shapes;
}

void AssignedGroup::set_topics(Shapes topics) {
  topics_ = std::move(topics);
  topics_version_ = around_.topics.version();
  topics_bytes_ = bytes_of_shapes(topics_);
}

std::string_view AssignedGroup::assignor() const {
  const auto votes = [&](std::string_view wanted) {
    return std::ranges::count_if(members_,
                                 [&](const auto& each) { return each.second.stored.profile.assignor == wanted; });
  };
  return votes(range_assignor) > votes(uniform_assignor) ? range_assignor : uniform_assignor;
}

void AssignedGroup::raise_epoch() {
  epoch_ = epoch_ == INT32_MAX ? 1 : epoch_ + 1;
  epoch_changed_ = true;
  compute_targets();
}

void AssignedGroup::compute_targets() {
  std::vector<Member*> order;
  for (auto& [id, member] : members_) order.push_back(&member);
  // A static member keeps its rank, and so its ranges, when it returns with another id.
  std::ranges::sort(order, {}, [](const Member* member) {
    return std::tie(member->stored.profile.instance_id, member->stored.profile.id);
  });
  std::vector<Subscriber> subscribers;
  for (Member* member : order) {
    Subscriber& subscriber = subscribers.emplace_back();
    subscriber.previous = std::move(member->target);
    for (const std::string& topic : subscription_of(member->stored.profile))
      if (const std::optional<TopicShape>& shape = topics_.at(topic)) subscriber.topics.push_back(*shape);
  }
  Targets targets = assignor() == range_assignor ? assign_ranges(subscribers) : assign_uniformly(subscribers);
  for (size_t i = 0; i < order.size(); ++i) order[i]->target = std::move(targets[i]);
}

// Reconciliation.

/// Takes the member as far towards its target as it can go now. `is_complete`: the member is not about to take
/// partitions that it was told of earlier, so it need not be asked for those that it does not report.
void AssignedGroup::reconcile(Instant now, Member& member, const Reported& reported, bool is_complete) {
  if (is_settled(member)) return;
  AssignedMember& stored = member.stored;
  const auto is_read = [&](const OwnedPartition& owned) {
    return !reported || std::ranges::binary_search(*reported, owned.partition);
  };
  if (std::ranges::any_of(stored.revoking, is_read)) return;  // the member has yet to give them up
  release(member);
  if (stored.epoch != epoch_) {
    changed_.insert(stored.profile.id);
    const auto is_lost = [&](const OwnedPartition& owned) {
      return !std::ranges::binary_search(member.target, owned.partition);
    };
    std::ranges::copy_if(stored.assigned, std::back_inserter(stored.revoking), is_lost);
    if (std::erase_if(stored.assigned, is_lost) > 0) {
      member.must_be_told = true;
      member.due = now + stored.profile.rebalance_ms * 1ms;
      // The member keeps its epoch until it has given them up.
      if (!is_complete || std::ranges::any_of(stored.revoking, is_read)) return;
      release(member);
    }
    stored.epoch = epoch_;
  }
  grant(member);
}

void AssignedGroup::release(Member& member) {
  if (member.stored.revoking.empty()) return;
  for (const OwnedPartition& owned : std::exchange(member.stored.revoking, {})) {
    const size_t erased = owned_.erase(owned.partition);
    ASSERT(erased == 1);
  }
  member.due = Instant::never();
  changed_.insert(member.stored.profile.id);
}

/// Assigns those partitions of the member's target that have no owner.
void AssignedGroup::grant(Member& member) {
  AssignedMember& stored = member.stored;
  ASSERT(stored.epoch == epoch_ && stored.revoking.empty());
  const size_t before = stored.assigned.size();
  for (const GroupPartition& partition : member.target)
    if (owned_.insert(partition).second) stored.assigned.push_back({partition, epoch_});
  ASSERT(stored.assigned.size() <= member.target.size());
  if (stored.assigned.size() == before) return;
  std::ranges::sort(stored.assigned, {}, &OwnedPartition::partition);
  member.must_be_told = true;
  changed_.insert(stored.profile.id);
}

bool AssignedGroup::is_settled(const Member& member) const {
  const AssignedMember& stored = member.stored;
  return stored.epoch == epoch_ && stored.revoking.empty() && stored.assigned.size() == member.target.size();
}

bool AssignedGroup::is_stable() const {
  return std::ranges::all_of(members_, [&](const auto& each) { return is_settled(each.second); });
}

std::vector<GroupPartition> AssignedGroup::partitions_of(const std::vector<OwnedPartition>& owned) {
  std::vector<GroupPartition> partitions;
  partitions.reserve(owned.size());
  for (const OwnedPartition& each : owned) partitions.push_back(each.partition);
  return partitions;
}

// Offsets.

LogError AssignedGroup::check_commit(const CommitRequest& request) const {
  const Answer<const Member*> found = find(request.member_id, request.group_instance_id);
  if (!found) return found.error();
  const AssignedMember& member = (*found)->stored;
  if (member.profile.is_classic())
    return request.generation_id == member.epoch ? LogError::none : LogError::wrong_generation;
  if (!request.knows_member_epochs) return LogError::protocol_unsupported;
  if (member.is_away || request.generation_id > member.epoch) return LogError::stale_member_epoch;
  if (request.generation_id == member.epoch) return LogError::none;
  for (const TopicOffsets& topic : request.topics) {
    const std::optional<TopicShape> shape = around_.topics.find(topic.name);
    if (!shape) return LogError::stale_member_epoch;
    for (const PartitionOffset& each : topic.partitions) {
      const OwnedPartition* owned = find_owned(member.assigned, {shape->id, each.index});
      if (owned == nullptr) owned = find_owned(member.revoking, {shape->id, each.index});
      if (owned == nullptr || owned->since_epoch > request.generation_id) return LogError::stale_member_epoch;
    }
  }
  return LogError::none;
}

LogError AssignedGroup::check_fetch(const OffsetsRequest& request) const {
  if (request.member_epoch < 0) return LogError::none;  // administrators and classic members
  const Answer<const Member*> found = find(request.member_id, std::nullopt);
  if (!found) return found.error();
  return request.member_epoch == (*found)->stored.epoch ? LogError::none : LogError::stale_member_epoch;
}

// For people.

const char* AssignedGroup::state_name() const {
  if (members_.empty()) return "Empty";
  return is_stable() ? "Stable" : reconciling_state;
}

/// Leaves out topics that were deleted.
std::vector<DescribedPartitions> AssignedGroup::name(const std::vector<GroupPartition>& partitions,
                                                     const TopicVisibility& is_visible) const {
  std::vector<DescribedPartitions> topics;
  for (const GroupPartition& partition : partitions) {
    if (topics.empty() || topics.back().id != partition.topic)
      topics.push_back({partition.topic, around_.topics.name_of(partition.topic).value_or(""), {}});
    topics.back().indexes.push_back(partition.index);
  }
  std::erase_if(topics, [&](const DescribedPartitions& each) { return each.name.empty() || !is_visible(each.name); });
  return topics;
}

GroupDescription AssignedGroup::describe(const TopicVisibility& is_visible) const {
  GroupDescription group;
  group.state = state_name();
  group.protocol_type = consumer_protocol;
  group.protocol = assignor();
  group.epoch = epoch_;
  for (const auto& [id, member] : members_) {
    const MemberProfile& profile = member.stored.profile;
    GroupDescription::Member& described = group.members.emplace_back();
    described.member_id = id;
    described.group_instance_id = profile.instance_id;
    described.client_id = profile.client_id;
    described.client_host = profile.client_host;
    described.rack = profile.rack;
    described.epoch = member.stored.is_away ? MemberHeartbeat::away_epoch : member.stored.epoch;
    described.is_classic = profile.is_classic();
    described.pattern = profile.pattern;
    std::ranges::copy_if(profile.topics, std::back_inserter(described.topics), std::cref(is_visible));
    described.assigned = name(partitions_of(member.stored.assigned), is_visible);
    described.target = name(member.target, is_visible);
    ConsumerSubscription subscription;
    std::ranges::copy_if(subscription_of(profile), std::back_inserter(subscription.topics), std::cref(is_visible));
    described.metadata = encode_payload(std::move(subscription));
    described.assignment = classic_assignment(member, is_visible);
  }
  return group;
}

size_t AssignedGroup::bytes_with(size_t members, size_t profiles_bytes, size_t topics_bytes) const {
  // Members may still own partitions of topics to which none of them subscribes any more.
  const size_t partitions_bytes = std::max(topics_bytes, owned_.size() * assigned_partition_bytes);
  const size_t member_bytes = map_node_bytes + sizeof(Member) - sizeof(MemberProfile);
  return sizeof *this + members * member_bytes + profiles_bytes + partitions_bytes;
}

size_t AssignedGroup::bytes() const { return bytes_with(members_.size(), profiles_bytes_, topics_bytes_); }

}  // namespace asterism::log
