// The members of an AssignedGroup that use the classic protocol, and the conversion from and to a classic group.
#include <algorithm>
#include <array>

#include "services/log/groups/assigned_group.h"

namespace asterism::log {

namespace {

/// What these put beside an assignment only serves their own next run.
constexpr std::array<std::string_view, 4> standard_assignors{"range", "roundrobin", "sticky", "cooperative-sticky"};

bool all_visible(std::string_view) { return true; }

/// Those that exist, sorted and each once.
std::vector<GroupPartition> identify(const std::vector<NamedPartitions>& named, const TopicCatalog& topics) {
  std::set<GroupPartition> partitions;
  for (const NamedPartitions& each : named) {
    const std::optional<TopicShape> shape = topics.find(each.topic);
    for (const int32_t index : each.indexes)
      if (shape && index >= 0 && index < shape->partitions) partitions.insert({shape->id, index});
  }
  return {partitions.begin(), partitions.end()};
}

MemberProfile classic_profile(Generation::Member said, const ConsumerSubscription& subscription) {
  MemberProfile profile;
  profile.id = std::move(said.id);
  profile.instance_id = std::move(said.instance_id);
  profile.rack = subscription.rack;
  profile.client_id = std::move(said.client_id);
  profile.client_host = std::move(said.client_host);
  profile.session_ms = said.session_ms;
  profile.rebalance_ms = said.rebalance_ms;
  const std::set<std::string> names(subscription.topics.begin(), subscription.topics.end());
  profile.topics.assign(names.begin(), names.end());
  profile.protocols = std::move(said.protocols);
  return profile;
}

}  // namespace

// Conversion.

std::unique_ptr<AssignedGroup> AssignedGroup::from_classic(const GroupSurroundings& around,
                                                           const Generation& generation, Instant now) {
  if (!generation.members.empty() && generation.protocol_type != consumer_protocol) return nullptr;
  const bool is_standard = std::ranges::find(standard_assignors, generation.protocol) != standard_assignors.end();
  std::vector<AssignedMember> members;
  std::vector<std::vector<GroupPartition>> read_at_join;
  std::set<GroupPartition> owned;
  for (const Generation::Member& said : generation.members) {
    const auto chosen = std::ranges::find(said.protocols, generation.protocol, &GroupProtocol::name);
    if (chosen == said.protocols.end()) return nullptr;
    const auto subscription = decode_payload<ConsumerSubscription>(chosen->metadata);
    const auto assignment =
        said.assignment.bytes.empty() ? ConsumerAssignment() : decode_payload<ConsumerAssignment>(said.assignment);
    if (!subscription || !assignment) return nullptr;
    if (!is_standard && !assignment->user_data.bytes.empty()) return nullptr;  // as Kafka Streams, which needs them
    AssignedMember& member = members.emplace_back();
    member.profile = classic_profile(said, *subscription);
    member.epoch = member.previous_epoch = generation.number;
    for (const GroupPartition& partition : identify(assignment->partitions, around.topics)) {
      if (!owned.insert(partition).second) return nullptr;  // the assignor lets members share partitions
      member.assigned.push_back({partition, generation.number});
    }
    read_at_join.push_back(identify(subscription->owned, around.topics));
  }
  // A cooperative assignor gives a partition that moves to nobody, and its owner reads it until it joins again.
  for (size_t i = 0; i < members.size(); ++i)
    for (const GroupPartition& partition : read_at_join[i])
      if (owned.insert(partition).second) members[i].revoking.push_back({partition, generation.number});
  auto group = std::make_unique<AssignedGroup>(around, generation.number, std::move(members), now);
  for (const auto& [id, member] : group->members_) group->changed_.insert(id);
  return group;
}

std::optional<Generation> AssignedGroup::to_classic() const {
  if (members_.empty()) return std::nullopt;
  const int32_t epoch = members_.begin()->second.stored.epoch;
  for (const auto& [id, member] : members_)
    if (!member.stored.profile.is_classic() || member.stored.epoch != epoch) return std::nullopt;
  Generation generation{
      .number = epoch, .protocol_type = consumer_protocol, .protocol = {}, .leader = {}, .members = {}};
  for (const auto& [id, member] : members_) {
    const MemberProfile& profile = member.stored.profile;
    generation.members.push_back({id, profile.instance_id, profile.client_id, profile.client_host, profile.session_ms,
                                  profile.rebalance_ms, profile.protocols, classic_assignment(member, all_visible)});
  }
  return generation;
}

// Requests.

JoinAnswer AssignedGroup::join(Instant now, const ConsumerGroup::Joining& by, JoinRequest request) {
  const auto refused_with = [id = request.member_id](LogError error) {
    return JoinAnswer{.error = error, .member_id = id};
  };
  if (const LogError error = ConsumerGroup::check_form(by, request); error != LogError::none)
    return refused_with(error);
  const auto subscription = decode_payload<ConsumerSubscription>(request.protocols.front().metadata);
  if (request.protocol_type != consumer_protocol || !subscription) return refused_with(LogError::protocol_mismatch);
  if (request.member_id.empty() && !request.group_instance_id && by.version >= ConsumerGroup::asks_for_id_version)
    return {.error = LogError::member_id_required, .member_id = by.new_id};
  const Answer<Member*> enrolled = enroll_classic(by, std::move(request), *subscription);
  if (!enrolled) return refused_with(enrolled.error());
  Member& member = **enrolled;
  touch(now, member);
  if (std::exchange(member.stored.is_away, false)) changed_.insert(member.stored.profile.id);
  if (member.stored.revoking.empty()) member.due = Instant::never();
  reconcile(now, member, identify(subscription->owned, around_.topics), true);
  member.due = std::min(member.due, now + member.stored.profile.rebalance_ms * 1ms);
  return {.generation_id = member.stored.epoch,
          .protocol_type = consumer_protocol,
          .protocol_name = member.stored.profile.protocols.front().name,
          .member_id = member.stored.profile.id};
}

Answer<AssignedGroup::Member*> AssignedGroup::enroll_classic(const ConsumerGroup::Joining& by, JoinRequest request,
                                                             const ConsumerSubscription& subscription) {
  Member* before = find_instance(request.group_instance_id);
  if (!request.member_id.empty()) {
    const Answer<Member*> found = find(request.member_id, request.group_instance_id);
    // Ids that were given out are not remembered. A member that was removed must first give up its partitions.
    const bool is_new = !request.group_instance_id && subscription.owned.empty();
    if (!found && !is_new) return found;
    before = found.value_or(nullptr);
    if (before != nullptr && !before->stored.profile.is_classic()) return refuse(LogError::unknown_member);
  }
  if (!shares_a_protocol(before, request.protocols)) return refuse(LogError::protocol_mismatch);
  Generation::Member said;
  said.id = request.member_id.empty() ? by.new_id : request.member_id;
  said.instance_id = before != nullptr ? before->stored.profile.instance_id : request.group_instance_id;
  said.update(by.client_id, by.client_host, std::move(request));
  return enroll(before, classic_profile(std::move(said), subscription));
}

/// The classic members need a common protocol when the group converts back.
bool AssignedGroup::shares_a_protocol(const Member* before, const std::vector<GroupProtocol>& protocols) const {
  return std::ranges::any_of(protocols, [&](const GroupProtocol& protocol) {
    return std::ranges::all_of(members_, [&](const auto& other) {
      const std::vector<GroupProtocol>& theirs = other.second.stored.profile.protocols;
      if (&other.second == before || theirs.empty()) return true;
      return std::ranges::find(theirs, protocol.name, &GroupProtocol::name) != theirs.end();
    });
  });
}

Answer<AssignedGroup::Member*> AssignedGroup::find_classic(Instant now, const MemberClaim& claim) {
  const Answer<Member*> found = find(claim.member_id, claim.group_instance_id);
  if (!found) return found;
  if (!(*found)->stored.profile.is_classic()) return refuse(LogError::unknown_member);
  if (claim.generation_id != (*found)->stored.epoch) return refuse(LogError::wrong_generation);
  touch(now, **found);
  return found;
}

SyncAnswer AssignedGroup::sync(Instant now, const SyncRequest& request) {
  const Answer<Member*> found = find_classic(now, request);
  if (!found) return {.error = found.error()};
  Member& member = **found;
  // A member that must revoke learns from this assignment what it loses.
  if (member.stored.revoking.empty() && member.stored.epoch != epoch_) return {.error = LogError::rebalancing};
  if (member.stored.revoking.empty()) member.due = Instant::never();
  return {.protocol_type = consumer_protocol,
          .protocol_name = request.protocol_name.value_or(member.stored.profile.protocols.front().name),
          .assignment = classic_assignment(member, all_visible)};
}

LogError AssignedGroup::heartbeat(Instant now, const MemberClaim& request) {
  const Answer<Member*> found = find_classic(now, request);
  if (!found) return found.error();
  Member& member = **found;
  if (!must_join(member)) return LogError::none;
  member.due = std::min(member.due, now + member.stored.profile.rebalance_ms * 1ms);
  return LogError::rebalancing;
}

bool AssignedGroup::must_join(const Member& member) const {
  if (member.stored.epoch != epoch_ || !member.stored.revoking.empty()) return true;
  if (is_settled(member)) return false;
  // A join may stop all of the member's reading, so it waits until one join brings all that it lacks.
  const auto taken = std::ranges::count_if(member.target, [&](GroupPartition each) { return owned_.contains(each); });
  return taken == std::ssize(member.stored.assigned);
}

kafka::Blob AssignedGroup::classic_assignment(const Member& member, const TopicVisibility& is_visible) const {
  ConsumerAssignment assignment;
  for (DescribedPartitions& topic : name(partitions_of(member.stored.assigned), is_visible))
    assignment.partitions.push_back({std::move(topic.name), std::move(topic.indexes)});
  return encode_payload(std::move(assignment));
}

}  // namespace asterism::log
