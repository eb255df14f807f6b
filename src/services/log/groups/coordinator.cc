#include "services/log/groups/coordinator.h"

#include <set>

#include "engine/runtime/timeout.h"

namespace asterism::log {

namespace {

constexpr Duration offsets_catch_up_limit = 5s, coordinator_poll = 500ms, commit_retry_pause = 2ms;
constexpr Duration election_limit = 2s, election_poll = 10ms;
constexpr Duration expiry_pause = std::chrono::minutes(10), tidy_step_pause = 10ms;
/// Long scans let other work run after so many records.
constexpr size_t records_per_step = 500;

size_t left_of(size_t limit, size_t used) { return limit - std::min(limit, used); }

ListedGroup listed_as_empty(const StoredGroups::Group& group) {
  if (group.is_share()) return {group.id, share_group_type, "Empty", share_group_type};
  return {group.id, group.generation.protocol_type, "Empty",
          group.is_assigned ? assigned_group_type : classic_group_type};
}

/// Counts in a sum while it lives.
struct Counted {
  size_t& sum;
  const size_t bytes;
  Counted(size_t& all, size_t own) : sum(all), bytes(own) { sum += bytes; }
  Counted(const Counted&) = delete;
  ~Counted() { sum -= bytes; }
};

}  // namespace

Coordinator::Coordinator(ShardId group, ServiceContext& context, const Topics& topics, GroupMemory& memory)
    : group_(group),
      context_(context),
      topics_(topics),
      memory_(memory),
      map_(context.member.state(), group),
      leader_check_(context.executor),
      tasks_(context.executor) {}

Coordinator::Live::Live(Coordinator& owner, std::string group_id, Generation generation,
                        std::vector<AssignedMember> assigned)
    : id(std::move(group_id)),
      group({owner.catalog_, std::bind_front(&Coordinator::admit, &owner, std::cref(*this))}, std::move(generation),
            std::move(assigned), owner.now()),
      timer(owner.context_.executor) {}

std::optional<TopicShape> Coordinator::Catalog::find(std::string_view name) const {
  const Topic* topic = topics_.find(name);
  if (topic == nullptr) return std::nullopt;
  return TopicShape{topic->id, static_cast<int32_t>(topic->partitions.size())};
}

std::optional<std::string> Coordinator::Catalog::name_of(Uuid id) const {
  const Topic* topic = topics_.find(id);
  if (topic == nullptr) return std::nullopt;
  return topic->name;
}

void Coordinator::Catalog::for_each_name(const std::function<void(const std::string&)>& visit) const {
  for (const auto& [name, topic] : topics_.all())
    if (name != offsets_topic) visit(name);
}

Result<Bytes> Coordinator::apply(const group::Entry& entry) {
  const Status applied = stored_.apply(entry.bytes());
  // All replicas skip a malformed entry alike, and the store itself reports damage.
  if (!applied && applied.error().code != ErrorCode::corrupt) failed_read_ = applied.error();
  TRY_STATUS(applied);
  return Bytes{};
}

std::optional<Error> Coordinator::failure() const {
  return failed_read_ ? failed_read_ : context_.member.state().failure();
}

void Coordinator::end() {
  step_down();
  map_.erase();
}

// Leading.

/// Requests may still hold a coordinator that has ended while another one runs the same consensus group.
bool Coordinator::leads() const {
  return context_.member.local_groups.is_leader(group_) && context_.member.local_groups.stored_map(group_) == &map_;
}

bool Coordinator::leads_in(group::Term term) const {
  return leads() && context_.member.local_groups.term(group_) == term;
}

/// A new leader first applies what earlier ones left, and goes on with their members.
Task<LogError> Coordinator::become_ready(std::string_view id) {
  if (id.empty() || id.size() > id_bytes_max) co_return LogError::invalid_group_id;
  // Waits for an election, which this node may win: a rejected client may take long to retry.
  const Instant elected_by = now() + election_limit;
  while (!context_.member.local_groups.leader(group_) && now() < elected_by) co_await sleep_for(election_poll);
  if (!leads()) co_return LogError::not_coordinator;
  const group::Term term = context_.member.local_groups.term(group_);
  if (ready_in_ != term) {
    const Status applied =
        co_await with_timeout(offsets_catch_up_limit, context_.member.local_groups.read_barrier(group_));
    // Members would lose the partitions of a topic of which this node has not heard yet. Without a leader of the
    // metadata they go on with the topics that this node knows.
    if (applied && leads_in(term) && stored_.has_assigned_members().value_or(false))
      (void)co_await context_.member.metadata.barrier(now() + offsets_catch_up_limit);
    if (!leads_in(term)) co_return LogError::not_coordinator;
    if (!applied) co_return LogError::coordinator_loading;
  }
  const bool is_new_leader = ready_in_ != term;
  if (is_new_leader) {
    step_down();
    ready_in_ = term;
    if (!load_members()) {
      step_down();
      co_return LogError::coordinator_loading;
    }
  }
  if (now() >= tidy_at_) {
    tidy_at_ = Instant::never();
    tasks_.spawn(tidy(term, !is_new_leader));
  }
  co_return LogError::none;
}

Status Coordinator::load_members() {
  TRY(const auto ids, stored_.ids_with_members());
  for (const std::string& id : ids) {
    TRY(Live* const group, live(id));
    carry_out(*group);
  }
  return {};
}

/// Fails waiting requests, so that their clients ask the next leader.
void Coordinator::step_down() {
  ready_in_ = {};
  ++tenure_;
  for (const auto& [id, group] : live_) charge(*group, 0);
  live_.clear();
  joins_.clear();
  syncs_.clear();
  heartbeats_.clear();
  forget_changed_offsets();
}

/// After an election, waiting requests must fail, and the node's other coordinators need the members' memory.
void Coordinator::watch_leadership() {
  if (leader_check_.armed() || live_.empty()) return;
  leader_check_.arm(now() + coordinator_poll, [this] {
    if (!leads_in(ready_in_)) return step_down();
    watch_leadership();
  });
}

Task<LogError> Coordinator::propose(GroupChange change, std::function<LogError()> check) {
  const Counted counted(proposed_bytes_, change.bytes());
  const Bytes bytes = change.encode();
  for (; leads(); co_await sleep_for(commit_retry_pause)) {
    if (map_.behind()) continue;  // unflushed changes take memory
    if (const LogError error = check ? check() : LogError::none; error != LogError::none) co_return error;
    const auto done = co_await context_.member.local_groups.propose(group_, bytes);
    if (done) co_return LogError::none;
    if (done.error().code != ErrorCode::overloaded && done.error().code != ErrorCode::unavailable) break;
  }
  co_return LogError::not_coordinator;
}

// Limits.

/// How many more bytes may be stored: of offsets, or of ids and generations.
Result<size_t> Coordinator::room(bool for_groups) const {
  TRY(const StoredGroups::Sizes sizes, stored_.sizes());
  const size_t group_bytes = static_cast<size_t>(sizes.group_bytes) + proposed_bytes_;
  const size_t in_all = left_of(stored_bytes_max, group_bytes + static_cast<size_t>(sizes.offset_bytes));
  return for_groups ? std::min(in_all, left_of(groups_bytes_max, group_bytes)) : in_all;
}

Result<size_t> Coordinator::room_for_offsets(std::string_view id) const {
  TRY(const auto group, stored_.find(id));
  TRY(const size_t in_all, room(!group));
  const size_t own_bytes = group ? static_cast<size_t>(group->sizes.offset_bytes) : 0;
  return std::min(in_all, left_of(offsets_bytes_max, own_bytes + proposed_bytes_));
}

/// Whether LiveGroup::bytes() may become `group_bytes`.
LogError Coordinator::admit(const Live& live, size_t group_bytes, bool for_new_member) const {
  const size_t memory_bytes_max = for_new_member ? memory_.bytes_max_for_new_members() : memory_.bytes_max;
  const size_t growth = left_of(group_bytes + live.overhead_bytes(), live.bytes);
  if (growth == 0) return LogError::none;  // members may rebalance whatever the node holds
  const bool is_alone = memory_.used_bytes == live.bytes;
  if (!is_alone && memory_.used_bytes + growth > memory_bytes_max) return LogError::group_full;
  const Result<size_t> stored_room = room(true);
  if (!stored_room) return LogError::coordinator_loading;
  return growth <= *stored_room ? LogError::none : LogError::group_full;
}

void Coordinator::charge(Live& live, size_t bytes) {
  ASSERT(memory_.used_bytes >= live.bytes);
  memory_.used_bytes -= live.bytes;
  memory_.used_bytes += bytes;
  live.bytes = bytes;
}

// Groups.

bool Coordinator::expired(const StoredGroups::Group& group) const {
  if (!context_.clock.is_trusted() || group.is_share()) return false;
  return !group.has_members && !live_.contains(group.id) && wall_ms() - group.changed_ms >= kept_for / 1ms;
}

Result<std::optional<StoredGroups::Group>> Coordinator::find_stored(std::string_view id) const {
  TRY(auto group, stored_.find(id));
  if (group && expired(*group)) group.reset();
  return group;
}

/// carry_out() must follow.
Result<Coordinator::Live*> Coordinator::live(const std::string& id) {
  if (const auto found = live_.find(id); found != live_.end()) return found->second.get();
  TRY(Generation generation, stored_.generation(id));
  TRY(std::vector<AssignedMember> assigned, stored_.assigned_members(id));
  TRY(const auto stored, stored_.find(id));
  auto& made = live_[id];
  if (stored && stored->is_share()) {
    made = std::make_unique<Live>(*this, id, Generation(), std::vector<AssignedMember>());
    made->group.become_share(generation.number, std::move(assigned), now());
    return made.get();
  }
  made = std::make_unique<Live>(*this, id, std::move(generation), std::move(assigned));
  return made.get();
}

/// What a step of a group brought. The group may be gone afterwards.
void Coordinator::carry_out(Live& live) {
  const size_t bytes = live.group.bytes() + live.overhead_bytes();
  // A rebalance drops the assignments, and keeps their room for the next ones.
  charge(live, live.group.awaits_assignments() ? std::max(bytes, live.bytes) : bytes);
  live.held.append(live.group.take());
  if (live.held.has_change() && !std::exchange(live.storing, true)) tasks_.spawn(store(live.id, tenure_));
  if (!live.storing) give(std::exchange(live.held, {}));
  const Instant next = live.group.next_deadline();
  if (next == Instant::never() && !live.storing) {
    charge(live, 0);
    live_.erase(std::string(live.id));
    return;
  }
  watch_leadership();
  if (next >= live.armed_for) return;
  live.armed_for = next;
  live.timer.arm(next, [this, &live] {
    if (!leads()) return step_down();
    live.armed_for = Instant::never();
    live.group.advance(now());
    carry_out(live);
  });
}

void Coordinator::give(GroupOutput answers) {
  for (auto& [ticket, answer] : answers.joined)
    if (auto waits = joins_.extract(ticket)) waits.mapped().send(std::move(answer));
  for (auto& [ticket, answer] : answers.synced)
    if (auto waits = syncs_.extract(ticket)) waits.mapped().send(std::move(answer));
  for (auto& [ticket, answer] : answers.told)
    if (auto waits = heartbeats_.extract(ticket)) waits.mapped().send(std::move(answer));
}

/// Stores what the steps of a group have changed, and then gives their answers. Steps during one entry share the next.
Task<void> Coordinator::store(std::string id, uint64_t tenure) {
  while (tenure_ == tenure) {
    Live& live = *live_.at(id);
    if (!live.held.has_change()) {
      live.storing = false;
      carry_out(live);
      co_return;
    }
    GroupOutput output = std::exchange(live.held, {});
    GroupChange change{id, wall_ms(), false, {}, {}};
    if (output.store) change.generation.push_back(std::move(*output.store));
    if (output.assigned) change.assigned.push_back(std::move(*output.assigned));
    // A change builds on the ones before it, which a later term may have replaced.
    const auto check = [&] {
      return tenure_ == tenure && leads_in(ready_in_) ? LogError::none : LogError::not_coordinator;
    };
    const LogError error = co_await propose(std::move(change), check);
    if (tenure_ != tenure) co_return;
    if (error != LogError::none) co_return step_down();
    give(std::move(output));
  }
}

// Expiry.

/// Deletes groups that expired, and the offsets of topics that are gone. A new leader leaves offsets to the next round.
Task<void> Coordinator::tidy(group::Term term, bool with_offsets) {
  // After an error the next round does the rest.
  (void)co_await tidy_groups(term, with_offsets);
  tidy_at_ = now() + expiry_pause;
}

Task<Status> Coordinator::tidy_groups(group::Term term, bool with_offsets) {
  // A topic of which this node has not heard yet is not gone.
  CO_TRY_STATUS(co_await context_.member.metadata.barrier(now() + offsets_catch_up_limit));
  size_t reads = 0;
  for (std::string from;;) {
    CO_TRY_STATUS(co_await pace_tidying(term, reads));
    CO_TRY(const auto groups, stored_.groups(from, records_per_step));
    if (groups.empty()) co_return Status();
    for (const StoredGroups::Group& group : groups) {
      CO_TRY_STATUS(co_await pace_tidying(term, reads));
      // The group may have been used since it was read: then its end has no effect.
      if (expired(group))
        (void)co_await propose({group.id, group.changed_ms, true, {}, {}});
      else if (with_offsets)
        CO_TRY_STATUS(co_await tidy_offsets(term, group, reads));
    }
    from = groups.back().id + '\0';
  }
}

/// Reads one offset of each topic that exists.
Task<Status> Coordinator::tidy_offsets(group::Term term, StoredGroups::Group group, size_t& reads) {
  for (StoredGroups::Place from;;) {
    CO_TRY_STATUS(co_await pace_tidying(term, reads));
    CO_TRY(const auto next, stored_.offsets(group.id, from, 1));
    if (next.empty()) co_return Status();
    if (topics_.find(next.front().topic) != nullptr) {
      from = {next.front().topic, INT32_MAX};
      continue;
    }
    CO_TRY(const auto offsets, stored_.offsets(group.id, from, records_per_step));
    GroupChange change{group.id, group.changed_ms, false, {}, {}};
    for (const GroupOffset& offset : offsets)
      if (topics_.find(offset.topic) == nullptr) change.offsets.push_back({offset.topic, offset.partition, -1, -1, {}});
    (void)co_await propose(std::move(change));
    reads += offsets.size();
    from = {offsets.back().topic, offsets.back().partition + 1};
  }
}

/// Counts one read, and pauses after many. Errors: not_leader; another leader may know topics that this node does not.
Task<Status> Coordinator::pace_tidying(group::Term term, size_t& reads) {
  if (++reads >= records_per_step) {
    reads = 0;
    co_await sleep_for(tidy_step_pause);
  }
  if (!leads_in(term)) co_return fail(ErrorCode::not_leader, "the coordinator has another leader");
  co_return Status();
}

// Requests of members.

/// Runs a step of the group, and waits for the answer with the step's ticket.
template <class Reply>
Task<Reply> Coordinator::take_step(std::string id, Waiting<Reply>& waiting,
                                   std::function<void(LiveGroup&, uint64_t ticket)> step) {
  if (const LogError error = co_await become_ready(id); error != LogError::none) co_return Reply{.error = error};
  const Result<Live*> found = live(id);
  if (!found) co_return Reply{.error = LogError::coordinator_loading};
  OneShot<Reply> answer;
  const uint64_t ticket = next_ticket_++;
  waiting[ticket] = answer.sender();
  step((*found)->group, ticket);
  carry_out(**found);
  auto answered = co_await answer.receive();
  co_return answered ? std::move(*answered) : Reply{.error = LogError::not_coordinator};
}

Task<JoinAnswer> Coordinator::join(JoinRequest request, ConsumerGroup::Joining by) {
  co_return co_await take_step<JoinAnswer>(request.group_id, joins_, [&](LiveGroup& group, uint64_t ticket) {
    by.ticket = ticket;
    group.join(now(), by, std::move(request));
  });
}

Task<SyncAnswer> Coordinator::sync(SyncRequest request) {
  co_return co_await take_step<SyncAnswer>(request.group_id, syncs_, [&](LiveGroup& group, uint64_t ticket) {
    group.sync(now(), ticket, std::move(request));
  });
}

Task<MemberAnswer> Coordinator::heartbeat(MemberHeartbeat request, ConsumerGroup::Joining by) {
  co_return co_await take_step<MemberAnswer>(request.group_id, heartbeats_, [&](LiveGroup& group, uint64_t ticket) {
    by.ticket = ticket;
    const bool is_unused = !group.is_share() && !group.has_members() && group.next_deadline() == Instant::never();
    if (request.is_share && is_unused && check_kind(request.group_id, true) == LogError::none)
      group.become_share(0, {}, now());
    group.heartbeat(now(), by, std::move(request));
  });
}

Task<LogError> Coordinator::heartbeat(MemberClaim request) {
  if (const LogError error = co_await become_ready(request.group_id); error != LogError::none) co_return error;
  const auto found = live_.find(request.group_id);
  if (found == live_.end()) co_return LogError::unknown_member;
  Live& live = *found->second;
  const LogError error = live.group.heartbeat(now(), request);
  if (live.group.is_assigned()) carry_out(live);  // the member may have got a deadline to join
  co_return error;
}

Task<Answer<std::vector<LogError>>> Coordinator::leave(std::string id, std::vector<LeavingMember> leaving) {
  if (const LogError error = co_await become_ready(id); error != LogError::none) co_return refuse(error);
  const Result<Live*> found = live(id);
  if (!found) co_return refuse(LogError::coordinator_loading);
  Live& group = **found;
  std::vector<LogError> outcomes = group.group.leave(now(), leaving);
  carry_out(group);
  co_return outcomes;
}

// Requests of people.

Task<GroupDescription> Coordinator::describe(std::string id, TopicVisibility is_visible) {
  GroupDescription described;
  const LogError error = co_await become_ready(id);
  described.error = error;
  if (error != LogError::none) co_return described;
  if (auto found = live_.find(id); found != live_.end()) co_return found->second->group.describe(is_visible);
  const auto stored = find_stored(id);
  if (!stored) {
    described.error = LogError::coordinator_loading;
    co_return described;
  }
  const std::optional<StoredGroups::Group>& group = *stored;
  described.state = group ? "Empty" : "Dead";
  if (group) described.protocol_type = group->generation.protocol_type;
  if (group && group->is_assigned) {
    described.is_share = group->is_share();
    described.epoch = group->generation.number;
    described.protocol = group->generation.protocol;
  }
  co_return described;
}

Task<LogError> Coordinator::list(std::vector<ListedGroup>& found, size_t enough) {
  if (const LogError error = co_await become_ready("any"); error != LogError::none) co_return error;
  const group::Term term = ready_in_;
  std::set<std::string> listed;  // members come and go between the steps
  for (const auto& [id, live] : live_) {
    found.push_back(live->group.listed(id));
    listed.insert(id);
  }
  for (std::string from; found.size() < enough;) {
    const auto groups = stored_.groups(from, records_per_step);
    if (!groups) co_return LogError::coordinator_loading;
    for (const StoredGroups::Group& group : *groups)
      if (!listed.contains(group.id) && !expired(group)) found.push_back(listed_as_empty(group));
    if (groups->size() < records_per_step) break;
    from = groups->back().id + '\0';
    co_await yield_now();
    if (!leads_in(term)) co_return LogError::coordinator_loading;
  }
  co_return LogError::none;
}

Task<LogError> Coordinator::erase(std::string id) {
  if (const LogError error = co_await become_ready(id); error != LogError::none) co_return error;
  const auto check = [&] {
    const auto found = live_.find(id);
    return found != live_.end() && found->second->group.has_members() ? LogError::group_not_empty : LogError::none;
  };
  if (const LogError error = check(); error != LogError::none) co_return error;
  const auto stored = find_stored(id);
  if (!stored) co_return LogError::coordinator_loading;
  const std::optional<StoredGroups::Group>& group = *stored;
  if (!group) co_return LogError::unknown_group;
  co_return co_await propose({id, std::max(wall_ms(), group->changed_ms), true, {}, {}}, check);
}

}  // namespace asterism::log
