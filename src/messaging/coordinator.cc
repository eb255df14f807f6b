#include "messaging/coordinator.h"

#include <iterator>

#include "messaging/kafka/error_codes.h"
#include "runtime/timeout.h"

namespace asterism::messaging {

namespace {

constexpr Duration offsets_catch_up_limit = 5s, coordinator_poll = 500ms, commit_retry_pause = 2ms;
constexpr Duration election_limit = 2s, election_poll = 10ms;
constexpr Duration expiry_pause = std::chrono::minutes(10);

template <class Response>
Response refused(LogError error) {
  Response response;
  response.error = kafka::code_of(error);
  return response;
}

void add(ConsumerGroup::Output& to, ConsumerGroup::Output from) {
  std::ranges::move(from.joined, std::back_inserter(to.joined));
  std::ranges::move(from.synced, std::back_inserter(to.synced));
  if (from.store) to.store = std::move(from.store);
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

Coordinator::Coordinator(ShardId group, ServiceContext& context, const Topics& topics)
    : group_(group), context_(context), topics_(topics), leader_check_(context.executor), tasks_(context.executor) {}

Result<Bytes> Coordinator::apply(const raft::Entry& entry) {
  TRY_STATUS(stored_.apply(entry.bytes()));
  return Bytes{};
}

// Leading.

/// A new leader first applies what earlier ones left, and goes on with their members.
Task<LogError> Coordinator::become_ready(std::string_view id) {
  if (id.empty() || id.size() > id_bytes_max) co_return LogError::invalid_group_id;
  // Waits for an election, which this node may win: a rejected client may take long to retry.
  const Instant elected_by = now() + election_limit;
  while (!context_.member.host.leader(group_) && now() < elected_by) co_await sleep_for(election_poll);
  if (!leads()) co_return LogError::not_coordinator;
  const raft::Term term = context_.member.host.raft(group_).term();
  if (ready_in_ != term) {
    const Status applied = co_await with_timeout(offsets_catch_up_limit, context_.member.host.read_barrier(group_));
    if (!leads() || context_.member.host.raft(group_).term() != term) co_return LogError::not_coordinator;
    if (!applied) co_return LogError::coordinator_loading;
  }
  if (ready_in_ != term) {
    step_down();
    ready_in_ = term;
    for (const auto& [name, group] : stored_.all())
      if (!group.generation.members.empty()) carry_out(live(name));
  }
  if (now() >= tidy_at_) {
    tidy_at_ = now() + expiry_pause;
    tasks_.spawn(tidy());
  }
  co_return LogError::none;
}

/// Fails waiting requests, so that their clients ask the next leader.
void Coordinator::step_down() {
  ready_in_ = {};
  live_.clear();
  live_bytes_ = 0;
  joins_.clear();
  syncs_.clear();
}

void Coordinator::wait_for_answers() {
  if (leader_check_.armed() || (joins_.empty() && syncs_.empty())) return;
  leader_check_.arm(now() + coordinator_poll, [this] {
    if (!leads() || context_.member.host.raft(group_).term() != ready_in_) return step_down();
    wait_for_answers();
  });
}

Task<LogError> Coordinator::propose(GroupChange change) {
  const Counted counted(proposed_bytes_, change.bytes());
  const Bytes bytes = change.encode();
  while (leads()) {
    const auto done = co_await context_.member.host.propose(group_, bytes);
    if (done) co_return LogError::none;
    if (done.error().code != ErrorCode::overloaded && done.error().code != ErrorCode::unavailable) break;
    co_await sleep_for(commit_retry_pause);
  }
  co_return LogError::not_coordinator;
}

// Groups.

bool Coordinator::expired(std::string_view id, const StoredGroups::Group& group) const {
  return group.generation.members.empty() && !live_.contains(id) && wall_ms() - group.changed_ms >= kept_for / 1ms;
}

const StoredGroups::Group* Coordinator::find_stored(std::string_view id) const {
  const StoredGroups::Group* group = stored_.find(id);
  return group == nullptr || expired(id, *group) ? nullptr : group;
}

Coordinator::Live& Coordinator::live(const std::string& id) {
  auto& live = live_[id];
  if (live == nullptr) {
    const StoredGroups::Group* group = stored_.find(id);
    live = std::make_unique<Live>(id, group ? group->generation : Generation(), context_.executor);
  }
  return *live;
}

/// What a step of a group brought. The group may be gone afterwards.
void Coordinator::carry_out(Live& live) {
  live_bytes_ -= live.bytes;
  live.bytes = live.group.bytes();
  live_bytes_ += live.bytes;
  add(live.held, live.group.take());
  if (live.held.store && !std::exchange(live.storing, true)) tasks_.spawn(store(live.id, ready_in_));
  if (!live.storing) give(std::exchange(live.held, {}));
  const Instant next = live.group.next_deadline();
  if (next == Instant::never() && !live.storing) {
    live_bytes_ -= live.bytes;
    live_.erase(std::string(live.id));
    return;
  }
  if (next >= live.armed_for) return;
  live.armed_for = next;
  live.timer.arm(next, [this, &live] {
    if (!leads()) return step_down();
    live.armed_for = Instant::never();
    live.group.advance(now());
    carry_out(live);
  });
}

void Coordinator::give(ConsumerGroup::Output answers) {
  for (auto& [ticket, answer] : answers.joined)
    if (auto waits = joins_.extract(ticket)) waits.mapped().send(std::move(answer));
  for (auto& [ticket, answer] : answers.synced)
    if (auto waits = syncs_.extract(ticket)) waits.mapped().send(std::move(answer));
}

/// Stores the latest generation of a group, and then gives the answers that say it.
Task<void> Coordinator::store(std::string id, raft::Term term) {
  while (ready_in_ == term) {
    Live& live = *live_.at(id);
    if (!live.held.store) {
      live.storing = false;
      carry_out(live);
      co_return;
    }
    GroupChange change{id, wall_ms(), false, {std::move(*live.held.store)}, {}};
    live.held.store.reset();
    if (co_await propose(std::move(change)) != LogError::none) co_return;
  }
}

/// Forgets groups that expired, and offsets of topics that are gone.
Task<void> Coordinator::tidy() {
  // A topic of which this node has not heard yet is not gone.
  if (!co_await context_.member.metadata.barrier(now() + offsets_catch_up_limit)) co_return;
  std::vector<GroupChange> changes;
  for (const auto& [id, group] : stored_.all()) {
    GroupChange change{id, group.changed_ms, expired(id, group), {}, {}};
    for (const auto& [place, offset] : group.offsets)
      if (topics_.find(offset.topic) == nullptr) change.offsets.push_back({offset.topic, offset.partition, -1, -1, {}});
    if (change.ends || !change.offsets.empty()) changes.push_back(std::move(change));
  }
  for (GroupChange& change : changes)
    if (co_await propose(std::move(change)) != LogError::none) co_return;
}

// Requests of members.

Task<kafka::JoinGroupResponse> Coordinator::join(kafka::JoinGroupRequest request, ConsumerGroup::Joining by) {
  using Response = kafka::JoinGroupResponse;
  if (const LogError error = co_await become_ready(request.group_id); error != LogError::none)
    co_return refused<Response>(error);
  size_t size = 0;
  for (const auto& protocol : request.protocols)
    size += sizeof protocol + protocol.name.size() + protocol.metadata.bytes.size();
  if (!has_room(size)) co_return refused<Response>(LogError::group_full);
  OneShot<Response> answer;
  by.ticket = next_ticket_++;
  joins_[by.ticket] = answer.sender();
  Live& group = live(request.group_id);
  group.group.join(now(), by, std::move(request));
  carry_out(group);
  wait_for_answers();
  const auto answered = co_await answer.receive();
  co_return answered ? *answered : refused<Response>(LogError::not_coordinator);
}

Task<kafka::SyncGroupResponse> Coordinator::sync(kafka::SyncGroupRequest request) {
  using Response = kafka::SyncGroupResponse;
  if (const LogError error = co_await become_ready(request.group_id); error != LogError::none)
    co_return refused<Response>(error);
  const auto found = live_.find(request.group_id);
  if (found == live_.end()) co_return refused<Response>(LogError::unknown_member);
  size_t size = 0;
  for (const auto& each : request.assignments) size += each.assignment.bytes.size();
  if (!has_room(size)) co_return refused<Response>(LogError::group_full);
  OneShot<Response> answer;
  const uint64_t ticket = next_ticket_++;
  syncs_[ticket] = answer.sender();
  found->second->group.sync(now(), ticket, std::move(request));
  carry_out(*found->second);
  wait_for_answers();
  const auto answered = co_await answer.receive();
  co_return answered ? *answered : refused<Response>(LogError::not_coordinator);
}

Task<LogError> Coordinator::heartbeat(kafka::HeartbeatRequest request) {
  if (const LogError error = co_await become_ready(request.group_id); error != LogError::none) co_return error;
  const auto found = live_.find(request.group_id);
  co_return found == live_.end() ? LogError::unknown_member : found->second->group.heartbeat(now(), request);
}

Task<kafka::LeaveGroupResponse> Coordinator::leave(kafka::LeaveGroupRequest request) {
  if (const LogError error = co_await become_ready(request.group_id); error != LogError::none)
    co_return refused<kafka::LeaveGroupResponse>(error);
  Live& group = live(request.group_id);
  auto response = group.group.leave(now(), request);
  carry_out(group);
  co_return response;
}

// Requests of people.

Task<kafka::DescribeGroupsResponse::Group> Coordinator::describe(std::string id) {
  kafka::DescribeGroupsResponse::Group described;
  described.id = id;
  const LogError error = co_await become_ready(id);
  described.error = kafka::code_of(error);
  if (error != LogError::none) co_return described;
  if (auto found = live_.find(id); found != live_.end()) co_return found->second->group.describe();
  const StoredGroups::Group* group = find_stored(id);
  described.state = group ? "Empty" : "Dead";
  if (group) described.protocol_type = group->generation.protocol_type;
  co_return described;
}

Task<LogError> Coordinator::list(std::vector<kafka::ListGroupsResponse::Group>& found) {
  if (const LogError error = co_await become_ready("any"); error != LogError::none) co_return error;
  const auto add = [&](const std::string& id, const std::string& protocol_type, const char* state) {
    found.push_back({id, protocol_type, state, "classic"});
  };
  for (const auto& [id, live] : live_) add(id, live->group.protocol_type(), live->group.state_name());
  for (const auto& [id, group] : stored_.all())
    if (!live_.contains(id) && !expired(id, group)) add(id, group.generation.protocol_type, "Empty");
  co_return LogError::none;
}

Task<LogError> Coordinator::erase(std::string id) {
  if (const LogError error = co_await become_ready(id); error != LogError::none) co_return error;
  if (auto found = live_.find(id); found != live_.end() && found->second->group.has_members())
    co_return LogError::group_not_empty;
  const StoredGroups::Group* group = find_stored(id);
  if (group == nullptr) co_return LogError::unknown_group;
  co_return co_await propose({id, std::max(wall_ms(), group->changed_ms), true, {}, {}});
}

}  // namespace asterism::messaging
