#include "services/log/topics.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "services/log/topics.pb.h"
#include "services/log/topics_replay.h"

namespace asterism::log {

namespace {

void to_proto(const Topic& topic, proto::Topic& out) {
  out.set_name(topic.name);
  out.set_id_high(topic.id.high);
  out.set_id_low(topic.id.low);
  out.set_copies(topic.copies);
  for (ShardId group : topic.partitions) out.add_partitions(group.value);
  for (const auto& [name, value] : topic.settings) (*out.mutable_settings())[name] = value;
  out.set_has_min_insync_in_force(topic.has_min_insync_in_force);
}

Topic from_proto(const proto::Topic& in) {
  Topic topic{in.name(), {in.id_high(), in.id_low()}, in.copies(), {}, {}, in.has_min_insync_in_force()};
  for (uint64_t group : in.partitions()) topic.partitions.push_back(ShardId{group});
  for (const auto& [name, value] : in.settings()) topic.settings[name] = value;
  return topic;
}

void add_assignment(proto::Command& command, const std::vector<NodeId>& replicas) {
  proto::Replicas& added = *command.add_assignments();
  for (const NodeId node : replicas) added.add_nodes(node.value);
}

proto::Command command_that_places(const std::vector<NodeId>& down, const ReplicaLists& assignments = {}) {
  proto::Command command;
  for (const NodeId node : down) command.add_down(node.value);
  for (const auto& replicas : assignments) add_assignment(command, replicas);
  return command;
}

template <class Id, class Numbers>
std::vector<Id> ids_from(const Numbers& numbers) {
  std::vector<Id> ids;
  for (const auto number : numbers) ids.push_back(Id{number});
  return ids;
}

void to_proto(NodeId node, const SettingValues& throttles, proto::Throttles& out) {
  out.set_node(node.value);
  for (const auto& [name, value] : throttles) (*out.mutable_values())[name] = value;
}

void apply_throttles(const proto::Throttles& change, std::map<NodeId, SettingValues>& throttles) {
  const NodeId node{change.node()};
  for (const auto& [name, value] : change.values()) throttles[node][name] = value;
  std::erase_if(throttles[node], [](const auto& throttle) { return throttle.second.empty(); });
  if (throttles[node].empty()) throttles.erase(node);
}

void to_proto(const std::string& group, const SettingValues& values, proto::GroupSettings& out) {
  out.set_name(group);
  for (const auto& [name, value] : values) (*out.mutable_values())[name] = value;
}

SettingValues values_of(const proto::GroupSettings& group) { return {group.values().begin(), group.values().end()}; }

constexpr uint32_t coordinator_copies = 3;

}  // namespace

Status check_topic_name(std::string_view name) {
  // Clients and tools take what these hold for the broker's own records.
  for (const char* reserved :
       {"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"})
    if (name == reserved) return fail(ErrorCode::invalid_argument, "Topic name {} is reserved for internal use", name);
  const auto allowed = [](char c) { return is_alphanumeric(c) || c == '.' || c == '_' || c == '-'; };
  if (!name.empty() && name.size() <= 249 && name != "." && name != ".." && std::ranges::all_of(name, allowed))
    return {};
  return fail(
      ErrorCode::invalid_argument,
      "Topic name is invalid: it may have 1 to 249 letters, digits, '.', '_' and '-', and be neither '.' nor '..'");
}

std::string Topic::scope() const { return fmt::format("{}/{}", partition_groups, id.to_string()); }

uint32_t Topic::min_insync() const {
  const auto found = settings.find(min_insync_setting);
  return found == settings.end() ? 1 : parse_as<uint32_t>(found->second).value_or(1);
}

const Topic* Topics::find(std::string_view name) const {
  auto it = topics_.find(name);
  return it == topics_.end() ? nullptr : &it->second;
}

const Topic* Topics::find(const Uuid& id) const {
  auto it = names_.find(id);
  return it == names_.end() ? nullptr : find(it->second);
}

const Topic* Topics::topic_of(ShardId group) const {
  auto it = by_group_.find(group);
  return it == by_group_.end() ? nullptr : find(it->second);
}

uint32_t Topics::copies_of(const Topic& topic) const {
  const GroupInfo* first = topic.partitions.empty() ? nullptr : cluster_.groups().find(topic.partitions.front());
  return first != nullptr ? first->copies : topic.copies;
}

uint32_t Topics::replicas_of(const Topic& topic) const {
  return std::min(copies_of(topic), static_cast<uint32_t>(cluster_.ring().machines()));
}

Status Topics::check_assignment(const std::vector<NodeId>& replicas) const {
  if (replicas.size() > copies_max)
    return fail(ErrorCode::invalid_argument, "a partition has at most {} replicas", copies_max);
  return cluster_.check_assignment(replicas);
}

SettingValues Topics::throttles(NodeId node) const {
  const auto it = throttles_.find(node);
  return it == throttles_.end() ? SettingValues() : it->second;
}

SettingValues Topics::settings_of_group(const std::string& name) const {
  const auto found = group_settings_.find(name);
  return found == group_settings_.end() ? SettingValues() : found->second;
}

Status Topics::configure_group_now(const std::string& name, SettingValues values) {
  if (!values.empty() && !group_settings_.contains(name) && group_settings_.size() >= configured_groups_max)
    return fail(ErrorCode::invalid_argument, "At most {} groups have settings", configured_groups_max);
  group_settings_.erase(name);
  if (!values.empty()) group_settings_[name] = std::move(values);
  return {};
}

bool Topics::puts_min_insync_in_force(const SettingValues& set) const {
  return set.contains(min_insync_setting) && cluster_.level() >= min_insync_feature_level;
}

void Topics::know(const Topic& topic) {
  names_[topic.id] = topic.name;
  for (ShardId group : topic.partitions) by_group_[group] = topic.name;
}

Result<Bytes> Topics::apply(uint64_t index, BytesView bytes) {
  proto::Command command;
  if (!command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return fail(ErrorCode::invalid_argument, "malformed command to section log");
  TRY_STATUS(replay::check_command(command, cluster_));
  Placement placement{index, ids_from<NodeId>(command.down()), {}};
  for (const auto& replicas : command.assignments())
    placement.assignments.push_back(ids_from<NodeId>(replicas.nodes()));
  Bytes outcome;
  switch (command.command_case()) {
    case proto::Command::kCreate:
      TRY_STATUS(create_now(from_proto(command.create().topic()), command.create().partitions(), placement));
      break;
    case proto::Command::kDrop:
      TRY_STATUS(drop_now(command.drop()));
      break;
    case proto::Command::kExtend:
      TRY_STATUS(extend_now(command.extend().name(), command.extend().partitions(), placement));
      break;
    case proto::Command::kReassign:
      TRY_STATUS(reassign_now(ids_from<ShardId>(command.reassign().groups()), placement.assignments));
      break;
    case proto::Command::kRaiseCopies: {
      const auto& raise = command.raise_copies();
      TRY_STATUS(raise_copies_now({raise.names().begin(), raise.names().end()}, raise.copies()));
      break;
    }
    case proto::Command::kKeepCopies: {
      std::set<std::string> scopes;
      for (const std::string& name : command.keep_copies().names())
        if (const Topic* topic = find(name)) scopes.insert(topic->scope());
      cluster_.keep_group_copies(scopes);
      break;
    }
    case proto::Command::kSetThrottles:
      apply_throttles(command.set_throttles(), throttles_);
      break;
    case proto::Command::kConfigureGroup:
      TRY_STATUS(configure_group_now(command.configure_group().name(), values_of(command.configure_group())));
      break;
    case proto::Command::kConfigure: {
      const auto& change = command.configure();
      auto it = topics_.find(change.name());
      if (it == topics_.end()) return fail(ErrorCode::not_found, "there is no topic {}", change.name());
      if (change.replace()) it->second.settings.clear();
      for (const std::string& name : change.reset()) it->second.settings.erase(name);
      for (const auto& [name, value] : change.set()) it->second.settings[name] = value;
      if (puts_min_insync_in_force({change.set().begin(), change.set().end()}))
        it->second.has_min_insync_in_force = true;
      break;
    }
    case proto::Command::kTakeProducerIds:
      ByteWriter(outcome).varint(next_producer_id_);
      next_producer_id_ += command.take_producer_ids();
      break;
    case proto::Command::kCreateCoordinators:
      if (coordinators_.empty())
        coordinators_ = cluster_.create_groups(fmt::format("{}/", coordinator_groups), 0, command.create_coordinators(),
                                               coordinator_copies, index, placement.down);
      break;
    case proto::Command::COMMAND_NOT_SET:
      return fail(ErrorCode::unsupported, "unknown command to section log");
  }
  return outcome;
}

Status Topics::check_partitions(uint32_t now, uint32_t then) const {
  if (then < 1 || then > partitions_max)
    return fail(ErrorCode::too_large, "a topic has 1 to {} partitions", partitions_max);
  if (by_group_.size() - now + then > all_partitions_max)
    return fail(ErrorCode::too_large, "all topics together have at most {} partitions", all_partitions_max);
  return {};
}

/// `partitions` is the number that the topic has afterwards.
Status Topics::add_partitions(Topic& topic, uint32_t partitions, const Placement& placement) {
  const auto now = static_cast<uint32_t>(topic.partitions.size());
  TRY_STATUS(check_partitions(now, partitions));
  const ReplicaLists& lists = placement.assignments;
  if (!lists.empty() && lists.size() != partitions - now)
    return fail(ErrorCode::invalid_argument, "{} new partitions need as many assignments", partitions - now);
  for (const auto& replicas : lists) TRY_STATUS(check_assignment(replicas));
  const std::vector<ShardId> added = lists.empty()
                                         ? cluster_.create_groups(topic.scope(), now, partitions - now,
                                                                  copies_of(topic), placement.index, placement.down)
                                         : cluster_.create_assigned_groups(topic.scope(), now, lists, placement.index);
  topic.partitions.insert(topic.partitions.end(), added.begin(), added.end());
  know(topic);
  return {};
}

Status Topics::create_now(Topic topic, uint32_t partitions, const Placement& placement) {
  if (topics_.contains(topic.name)) return fail(ErrorCode::already_exists, "Topic '{}' already exists.", topic.name);
  topic.partitions.clear();
  topic.has_min_insync_in_force = puts_min_insync_in_force(topic.settings);
  TRY_STATUS(add_partitions(topic, partitions, placement));
  topics_[topic.name] = std::move(topic);
  return {};
}

Status Topics::extend_now(const std::string& name, uint32_t partitions, const Placement& placement) {
  auto it = topics_.find(name);
  if (it == topics_.end()) return fail(ErrorCode::not_found, "there is no topic {}", name);
  Topic& topic = it->second;
  const auto now = static_cast<uint32_t>(topic.partitions.size());
  if (partitions <= now)
    return fail(ErrorCode::invalid_argument, "Topic already has {} partitions, and can get more only", now);
  return add_partitions(topic, partitions, placement);
}

Status Topics::reassign_now(const std::vector<ShardId>& groups, const ReplicaLists& replicas) {
  TRY_STATUS(cluster_.check_may_reassign());
  if (groups.size() != replicas.size()) return fail(ErrorCode::invalid_argument, "each partition needs one assignment");
  for (size_t i = 0; i < groups.size(); ++i) {
    if (!by_group_.contains(groups[i])) return fail(ErrorCode::not_found, "the topic was deleted");
    if (!replicas[i].empty()) TRY_STATUS(check_assignment(replicas[i]));
  }
  for (size_t i = 0; i < groups.size(); ++i) cluster_.reassign_group(groups[i], replicas[i]);
  return {};
}

Status Topics::raise_copies_now(const std::vector<std::string>& names, uint32_t copies) {
  TRY_STATUS(cluster_.check_may_reassign());
  if (copies < 1 || copies > copies_max)
    return fail(ErrorCode::invalid_argument, "a partition has 1 to {} replicas", copies_max);
  std::set<std::string> scopes;
  for (const std::string& name : names) {
    const Topic* topic = find(name);
    if (topic == nullptr) return fail(ErrorCode::not_found, "there is no topic {}", name);
    scopes.insert(topic->scope());
  }
  cluster_.raise_group_copies(scopes, copies);
  return {};
}

Status Topics::drop_now(const std::string& name) {
  auto it = topics_.find(name);
  if (it == topics_.end()) return fail(ErrorCode::not_found, "there is no topic {}", name);
  cluster_.drop_groups(it->second.scope());
  names_.erase(it->second.id);
  for (ShardId group : it->second.partitions) by_group_.erase(group);
  topics_.erase(it);
  return {};
}

Bytes Topics::snapshot() const {
  proto::Snapshot out;
  for (const auto& [name, topic] : topics_) to_proto(topic, *out.add_topics());
  for (const auto& [node, values] : throttles_) to_proto(node, values, *out.add_throttles());
  for (const auto& [name, values] : group_settings_) to_proto(name, values, *out.add_groups());
  out.set_next_producer_id(next_producer_id_);
  for (ShardId group : coordinators_) out.add_coordinators(group.value);
  return out.SerializeAsString();
}

Status Topics::restore(BytesView snapshot) {
  proto::Snapshot in;
  if (!in.ParseFromArray(snapshot.data(), static_cast<int>(snapshot.size())))
    return fail(ErrorCode::corrupt, "malformed snapshot of section log");
  topics_.clear();
  names_.clear();
  by_group_.clear();
  coordinators_.clear();
  for (const auto& each : in.topics()) {
    Topic topic = from_proto(each);
    know(topic);
    topics_[topic.name] = std::move(topic);
  }
  throttles_.clear();
  for (const auto& each : in.throttles()) apply_throttles(each, throttles_);
  group_settings_.clear();
  for (const auto& each : in.groups()) group_settings_[each.name()] = values_of(each);
  next_producer_id_ = in.next_producer_id();
  for (uint64_t group : in.coordinators()) coordinators_.push_back(ShardId{group});
  return {};
}

Bytes Topics::create(const Topic& topic, uint32_t partitions, const std::vector<NodeId>& down,
                     const ReplicaLists& assignments) {
  proto::Command command = command_that_places(down, assignments);
  to_proto(topic, *command.mutable_create()->mutable_topic());
  command.mutable_create()->set_partitions(partitions);
  return command.SerializeAsString();
}

Bytes Topics::drop(const std::string& name) {
  proto::Command command;
  command.set_drop(name);
  return command.SerializeAsString();
}

Bytes Topics::extend(const std::string& name, uint32_t partitions, const std::vector<NodeId>& down,
                     const ReplicaLists& assignments) {
  proto::Command command = command_that_places(down, assignments);
  command.mutable_extend()->set_name(name);
  command.mutable_extend()->set_partitions(partitions);
  return command.SerializeAsString();
}

Bytes Topics::reassign(const std::map<ShardId, std::vector<NodeId>>& partitions) {
  proto::Command command;
  auto& reassign = *command.mutable_reassign();
  for (const auto& [group, replicas] : partitions) {
    reassign.add_groups(group.value);
    add_assignment(command, replicas);
  }
  return command.SerializeAsString();
}

Bytes Topics::raise_copies(const std::vector<std::string>& names, uint32_t copies) {
  proto::Command command;
  command.mutable_raise_copies()->mutable_names()->Assign(names.begin(), names.end());
  command.mutable_raise_copies()->set_copies(copies);
  return command.SerializeAsString();
}

Bytes Topics::keep_copies(const std::vector<std::string>& names) {
  proto::Command command;
  command.mutable_keep_copies()->mutable_names()->Assign(names.begin(), names.end());
  return command.SerializeAsString();
}

Bytes Topics::set_throttles(NodeId node, const SettingValues& values) {
  proto::Command command;
  to_proto(node, values, *command.mutable_set_throttles());
  return command.SerializeAsString();
}

Bytes Topics::configure(const std::string& name, const SettingValues& set, const std::vector<std::string>& reset,
                        bool replace) {
  proto::Command command;
  auto& change = *command.mutable_configure();
  change.set_name(name);
  for (const auto& [setting, value] : set) (*change.mutable_set())[setting] = value;
  for (const std::string& setting : reset) change.add_reset(setting);
  change.set_replace(replace);
  return command.SerializeAsString();
}

Bytes Topics::configure_group(const std::string& name, const SettingValues& values) {
  proto::Command command;
  to_proto(name, values, *command.mutable_configure_group());
  return command.SerializeAsString();
}

Bytes Topics::take_producer_ids(uint32_t count) {
  proto::Command command;
  command.set_take_producer_ids(count);
  return command.SerializeAsString();
}

Bytes Topics::create_coordinators(uint32_t count, const std::vector<NodeId>& down) {
  proto::Command command = command_that_places(down);
  command.set_create_coordinators(count);
  return command.SerializeAsString();
}

}  // namespace asterism::log
