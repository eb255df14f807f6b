// Offsets that consumers commit and ask for.
#include "engine/runtime/timeout.h"
#include "services/log/groups/coordinator.h"

namespace asterism::log {

namespace {

constexpr Duration read_limit = 5s;

PartitionOffset answer_with(GroupOffset offset) {
  return {.index = offset.partition,
          .offset = offset.offset,
          .leader_epoch = offset.leader_epoch,
          .metadata = std::move(offset.metadata)};
}

}  // namespace

/// A commit that waits for the word of its transaction's coordinator. If that transaction ends here meanwhile, nothing
/// would ever release its offsets.
class Coordinator::Admission {
 public:
  Admission(Coordinator& coordinator, int64_t producer, std::string_view group_id)
      : group(group_id), all_(coordinator.admissions_), place_(all_.emplace(producer, this)) {}
  Admission(const Admission&) = delete;
  ~Admission() { all_.erase(place_); }

  const std::string_view group;
  int64_t ended = 0;  // the highest number of a transaction

 private:
  std::multimap<int64_t, Admission*>& all_;
  const std::multimap<int64_t, Admission*>::iterator place_;
};

/// A name that no group has is of either kind.
LogError Coordinator::check_kind(const std::string& id, bool is_share) const {
  if (const auto found = live_.find(id); found != live_.end() && found->second->group.has_members())
    return found->second->group.is_share() == is_share ? LogError::none : LogError::unknown_group;
  const auto stored = stored_.find(id);
  if (!stored) return LogError::coordinator_loading;
  return !*stored || (*stored)->is_share() == is_share ? LogError::none : LogError::unknown_group;
}

LogError Coordinator::check_commit(const CommitRequest& request, bool in_transaction) {
  if (request.is_share) return check_share_reset(request.group_id);
  if (const LogError error = check_kind(request.group_id, false); error != LogError::none) return error;
  // Producers before Kafka 2.5 do not say for which member they commit.
  if (in_transaction && request.generation_id < 0 && request.member_id.empty()) return LogError::none;
  const auto found = live_.find(request.group_id);
  if (found == live_.end() && request.generation_id < 0) return LogError::none;
  // Members of the new protocol do not know wrong_generation.
  if (found == live_.end())
    return request.knows_member_epochs && !in_transaction ? LogError::unknown_member : LogError::wrong_generation;
  const LogError error = found->second->group.check_commit(now(), request);
  if (!in_transaction) return error;
  // Producers know neither error. During a rebalance the member's generation is the current one.
  if (error == LogError::rebalancing) return LogError::none;
  return error == LogError::stale_member_epoch ? LogError::wrong_generation : error;
}

Task<OffsetsAnswer> Coordinator::commit(CommitRequest request, const InTransaction* in) {
  LogError error = co_await become_ready(request.group_id);
  GroupChange change{request.group_id, wall_ms(), false, {}, {}};
  std::optional<Admission> admission;
  std::function<LogError()> check;
  if (error == LogError::none && in != nullptr) {
    request.knows_member_epochs = true;  // check_commit() translates the error
    admission.emplace(*this, in->producer, request.group_id);
    const group::Term term = ready_in_;
    const Answer<int64_t> number = co_await in->admit();
    if (number) change.transaction.push_back({.producer = in->producer, .number = *number});
    check = [&, term, number] {
      if (!number) return number.error();
      if (!leads_in(term)) return LogError::not_coordinator;
      return admission->ended >= *number ? LogError::transaction_ending : check_commit(request, true);
    };
  }
  if (error == LogError::none) error = check ? check() : check_commit(request, false);
  gather(request, error, change);
  if (request.is_share) {
    mark_share_reset(change);
    check = [&] { return check_share_reset(request.group_id); };
  }
  error = LogError::none;
  if (!change.offsets.empty()) error = co_await propose(std::move(change), std::move(check));
  OffsetsAnswer response;
  response.topics = std::move(request.topics);  // not earlier: `check` reads them
  if (error == LogError::none) co_return response;
  for (auto& topic : response.topics)
    for (auto& each : topic.partitions)
      if (each.error == LogError::none) each.error = error;
  co_return response;
}

/// Moves the acceptable offsets to the change, and notes the errors of the others in the request.
void Coordinator::gather(CommitRequest& request, LogError error, GroupChange& change) {
  size_t room_bytes = 0;
  if (error == LogError::none) {
    const Result<size_t> left = room_for_offsets(request.group_id);
    room_bytes = left.value_or(0);
    if (!left) error = LogError::coordinator_loading;
  }
  size_t size = change.bytes();
  const size_t overhead_bytes = GroupOffset().bytes();
  for (auto& asked : request.topics) {
    const Topic* topic = topics_.find(asked.name);
    for (auto& each : asked.partitions) {
      each.error = error;
      size += overhead_bytes + each.metadata.size();
      if (error != LogError::none) continue;
      const bool is_negative = each.offset < 0;
      if (topic == nullptr || each.index < 0 || static_cast<size_t>(each.index) >= topic->partitions.size())
        each.error = LogError::unknown_partition;
      else if (each.metadata.size() > metadata_bytes_max && !request.is_share)
        each.error = LogError::offset_metadata_too_large;
      else if (size > room_bytes)
        each.error = LogError::offset_rejected;
      else
        change.offsets.push_back(
            {topic->id, each.index, each.offset, each.leader_epoch, std::move(each.metadata), is_negative});
    }
  }
}

Task<LogError> Coordinator::end_transaction(std::string id, TransactionStep step) {
  if (const LogError error = co_await become_ready(id); error != LogError::none) co_return error;
  for (auto [each, end] = admissions_.equal_range(step.producer); each != end; ++each)
    if (each->second->group == id) each->second->ended = std::max(each->second->ended, step.number);
  co_return co_await propose({std::move(id), wall_ms(), false, {}, {}, {step}});
}

Task<OffsetsAnswer> Coordinator::offsets(OffsetsRequest asked, bool stable) {
  OffsetsAnswer response;
  LogError error = co_await become_ready(asked.group_id);
  // One that was the leader must not answer with what was committed before its successor.
  if (error == LogError::none && !co_await with_timeout(read_limit, context_.member.local_groups.read_barrier(group_)))
    error = LogError::not_coordinator;
  if (const auto found = live_.find(asked.group_id); error == LogError::none && found != live_.end())
    error = found->second->group.check_fetch(asked);
  if (asked.topics) response.topics = std::move(*asked.topics);
  if (error == LogError::none && check_kind(asked.group_id, asked.is_share) != LogError::unknown_group) {
    Status read =
        asked.topics ? read_named_offsets(asked.group_id, response) : read_all_offsets(asked.group_id, response);
    if (read && stable) read = mark_unstable(asked.group_id, response, !asked.topics);
    if (!read) error = LogError::coordinator_loading;
  }
  response.error = error;
  if (error == LogError::none) co_return response;
  for (auto& topic : response.topics)
    for (auto& each : topic.partitions) each.error = response.error;
  co_return response;
}

/// With `names_all`, it also adds the partitions that have no committed offset yet.
Status Coordinator::mark_unstable(std::string_view id, OffsetsAnswer& response, bool names_all) const {
  TRY(const auto group, find_stored(id));
  if (!group) return {};
  TRY(const auto places, stored_.held_places(*group));
  std::map<std::string, std::set<int32_t>> held;
  for (const auto& [topic_id, index] : places)
    if (const Topic* topic = topics_.find(topic_id)) held[topic->name].insert(index);
  const LogError unstable = LogError::unstable_offset;
  for (auto& topic : response.topics) {
    std::set<int32_t>& indexes = held[topic.name];
    for (auto& each : topic.partitions)
      if (indexes.erase(each.index) > 0) each = {.index = each.index, .error = unstable};
    if (!names_all) continue;
    for (const int32_t index : std::exchange(indexes, {}))
      topic.partitions.push_back({.index = index, .error = unstable});
  }
  for (const auto& [name, indexes] : held) {
    if (!names_all || indexes.empty()) continue;
    response.topics.push_back({name, {}});
    for (const int32_t index : indexes)
      response.topics.back().partitions.push_back({.index = index, .error = unstable});
  }
  return {};
}

void Coordinator::note_offset(const std::string& id, StoredGroups::Place place) {
  if (!changed_offsets_.is_complete) return;
  if (changed_offsets_.places[id].insert(place).second) ++changed_offsets_.count;
  if (changed_offsets_.count > ChangedOffsets::count_max) forget_changed_offsets();
}

Task<Answer<ChangedOffsets>> Coordinator::take_changed_offsets() {
  if (const LogError error = co_await become_ready("any"); error != LogError::none) co_return refuse(error);
  co_return std::exchange(changed_offsets_, {.is_complete = true});
}

size_t Coordinator::bytes_of(const OffsetsAnswer& answer) {
  const size_t overhead_bytes = GroupOffset().bytes();
  size_t bytes = 0;
  for (const auto& topic : answer.topics)
    for (const auto& each : topic.partitions) bytes += overhead_bytes + each.metadata.size();
  return bytes;
}

Status Coordinator::read_all_offsets(std::string_view id, OffsetsAnswer& response) const {
  TRY(const auto group, find_stored(id));
  if (!group) return {};
  TRY(auto offsets, stored_.offsets(id));
  for (GroupOffset& offset : offsets) {
    const Topic* topic = topics_.find(offset.topic);
    if (topic == nullptr) continue;
    if (response.topics.empty() || response.topics.back().name != topic->name)
      response.topics.push_back({topic->name, {}});
    response.topics.back().partitions.push_back(answer_with(std::move(offset)));
  }
  return {};
}

/// Fills in the partitions that the response names.
Status Coordinator::read_named_offsets(std::string_view id, OffsetsAnswer& response) const {
  TRY(const auto group, find_stored(id));
  if (!group) return {};
  for (auto& answered : response.topics) {
    const Topic* topic = topics_.find(answered.name);
    if (topic == nullptr) continue;
    for (auto& each : answered.partitions) {
      if (static_cast<size_t>(each.index) >= topic->partitions.size()) continue;
      TRY(auto offset, stored_.offset(id, {topic->id, each.index}));
      if (offset) each = answer_with(std::move(*offset));
    }
  }
  return {};
}

Task<OffsetsAnswer> Coordinator::forget(std::string id, std::vector<TopicOffsets> topics, bool is_share) {
  OffsetsAnswer response;
  LogError group_error = co_await become_ready(id);
  if (group_error == LogError::none) group_error = is_share ? check_share_reset(id) : check_kind(id, false);
  const auto found = live_.find(id);
  const LiveGroup* members =
      found == live_.end() || !found->second->group.has_members() ? nullptr : &found->second->group;
  if (group_error == LogError::none && members == nullptr) {
    const auto stored = find_stored(id);
    if (!stored) group_error = LogError::coordinator_loading;
    if (stored && !stored->has_value()) group_error = LogError::unknown_group;
  }
  response.error = group_error;
  if (group_error != LogError::none) co_return response;
  GroupChange change{id, wall_ms(), false, {}, {}};
  for (const auto& asked : topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const Topic* topic = topics_.find(asked.name);
    for (const auto& each : asked.partitions) {
      LogError error = LogError::none;
      if (topic == nullptr)
        error = LogError::unknown_partition;
      else if (members && members->subscribed(asked.name))
        error = LogError::topic_subscribed;
      else
        change.offsets.push_back({topic->id, each.index, -1, -1, {}});
      answered.partitions.push_back({.index = each.index, .error = error});
    }
  }
  if (!change.offsets.empty()) response.error = co_await propose(std::move(change));
  co_return response;
}

// Share groups.

LogError Coordinator::check_share_reset(const std::string& id) const {
  if (const LogError error = check_kind(id, true); error != LogError::none) return error;
  const auto found = live_.find(id);
  return found != live_.end() && found->second->group.has_members() ? LogError::group_not_empty : LogError::none;
}

/// Makes the change create the group if need be, and void what the leaders of its partitions have in memory.
void Coordinator::mark_share_reset(GroupChange& change) const {
  const int32_t epoch = stored_.generation(change.group).value_or(Generation()).number;
  change.assigned.push_back({.epoch = epoch, .assignor = share_assignor, .removed = {}, .members = {}});
  for (GroupOffset& offset : change.offsets) {
    offset.negative = false;
    offset.revision = new_revision(context_.random.next());
  }
}

/// A partition that the group has is never refused: its records would use up their deliveries.
LogError Coordinator::check_share_write(const ShareExchange& request, bool& is_current) const {
  const auto group = stored_.find(request.group);
  if (!group) return LogError::coordinator_loading;
  const Result<bool> may = stored_.may_replace(*group, {request.place.topic, request.place.index}, request.replaced);
  if (!may) return LogError::coordinator_loading;
  is_current = *may;
  if (!is_current || request.replaced != 0) return LogError::none;
  const Result<size_t> room_bytes = room_for_offsets(request.group);
  if (!room_bytes) return LogError::coordinator_loading;
  return *room_bytes >= GroupOffset().bytes() ? LogError::none : LogError::offset_rejected;
}

Task<Answer<GroupOffset>> Coordinator::exchange_share(ShareExchange request) {
  const StoredGroups::Place place{request.place.topic, request.place.index};
  LogError error = co_await become_ready(request.group);
  bool is_current = false;
  if (error == LogError::none && request.revision != 0) error = check_share_write(request, is_current);
  if (error == LogError::none && is_current) {
    GroupChange change{request.group, 0, false, {}, {}};
    change.offsets.push_back({.topic = place.first,
                              .partition = place.second,
                              .offset = request.start,
                              .metadata = std::move(request.pending),
                              .revision = request.revision});
    change.replaced.push_back(request.replaced);
    error = co_await propose(std::move(change));
  } else if (error == LogError::none &&
             !co_await with_timeout(read_limit, context_.member.local_groups.read_barrier(group_))) {
    error = LogError::not_coordinator;  // a former leader must not answer with an outdated revision
  }
  if (error != LogError::none) co_return refuse(error);
  const auto stored = stored_.offset(request.group, place);
  if (!stored) co_return refuse(LogError::coordinator_loading);
  co_return stored->value_or(GroupOffset());
}

}  // namespace asterism::log
