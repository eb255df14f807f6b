#include "engine/raft/host.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/group/defects.h"
#include "engine/raft/host_group.h"

namespace asterism::raft {

constexpr Duration hold_for = 10ms;
/// Messages to one node travel together up to this.
constexpr size_t batch_bytes_most = 1 << 20;

/// Whether a message may overtake entries. Elections and leases depend on these arriving in time.
static bool is_like_heartbeat(MessageKind kind) {
  using enum MessageKind;
  return kind == heartbeat || kind == heartbeat_reply || kind == pre_vote || kind == pre_vote_reply || kind == vote ||
         kind == vote_reply;
}

/// Carries out what the groups want once a turn, however many inputs they had.
struct Host::Turn final : Ready {
  Host& host;
  explicit Turn(Host& of) : host(of) {}
  void run() override { host.step_all(); }
};

Host::Host(HostOptions options, Executor& executor, const Clock& clock, Random& random, Send send, Log log)
    : options_(options),
      executor_(executor),
      clock_(clock),
      random_(random),
      send_(std::move(send)),
      log_(std::move(log)),
      tick_timer_(executor),
      tidy_timer_(executor),
      retry_timer_(executor),
      held_timer_(executor),
      turn_(std::make_unique<Turn>(*this)) {}

Host::~Host() { stop_applying(); }

Status Host::replay(const Record& record) {
  auto& log = replayed_[record.owner];
  if (!log) log = std::make_unique<GroupLog>();
  return log->replay(static_cast<GroupRecord>(record.kind), record.payload);
}

void Host::start(WriteAheadLog& wal) {
  wal_ = &wal;
  next_tick_ = executor_.now() + options_.tick;
  wal_->on_new_segment([this] {
    // Many short segments would fill before the next regular look.
    if (wal_->has_short_segments() && tidy_timer_.armed()) tidy_timer_.arm(executor_.now(), [this] { tidy(); });
  });
  tidy();
}

std::vector<ShardId> Host::unclaimed_groups() const {
  std::vector<ShardId> groups;
  for (const auto& [id, log] : replayed_) groups.push_back(id);
  return groups;
}

Host::Group* Host::find(ShardId id) const {
  auto it = groups_.find(id);
  return it == groups_.end() ? nullptr : it->second.get();
}

std::vector<NodeId> Host::voters_that_keep_up(ShardId id) const {
  constexpr uint64_t lag_bytes_max = Config().max_inflight_bytes;
  const Raft& leading = raft(id);
  std::vector<NodeId> voters;
  for (const Raft::PeerStatus& peer : leading.progress()) {
    const bool is_intact_voter = !peer.recovering && leading.configuration().is_voter(peer.node);
    if (is_intact_voter && bytes_behind(id, peer.match) <= lag_bytes_max) voters.push_back(peer.node);
  }
  return voters;
}

LogIndex Host::stored_by(ShardId id, size_t voters) const {
  ASSERT(voters > 0);
  const Raft& leading = raft(id);
  std::vector<LogIndex> stored;
  for (const Raft::PeerStatus& peer : leading.progress())
    if (!peer.recovering && leading.configuration().is_voter(peer.node)) stored.push_back(peer.match);
  std::ranges::sort(stored, std::greater());
  return stored.size() < voters ? LogIndex() : stored[voters - 1];
}

void Host::send_held_back(ShardId id) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return;
  group->raft->send_held_back();
  touch(*group);
}

group::KnownLeader Host::known_leader(ShardId id) const {
  if (stopped() && !options_.defects.has(defect::lead_while_stopped)) {
    const auto noted = leaders_while_stopped_.find(id);
    return noted == leaders_while_stopped_.end() ? group::KnownLeader() : noted->second;
  }
  const Group* group = find(id);
  if (group == nullptr) return {};
  return {group->raft->leader(), group->raft->term()};
}

bool Host::is_leader(ShardId id) const { return leader(id) == options_.self && (!stopped() || is_only_voter(id)); }

bool Host::is_only_voter(ShardId id) const {
  const Configuration& now = raft(id).configuration();
  return !now.joint() && now.voters == std::vector{options_.self};
}

void Host::note_leader(ShardId id, group::KnownLeader leader) {
  ASSERT(stopped());
  leaders_while_stopped_[id] = leader;
}

bool Host::awaits_base(ShardId id) const { return find(id)->base_pending; }

KeptLog* Host::kept_log(ShardId id) const {
  const Group* group = find(id);
  return group ? group->machine.kept_log() : nullptr;
}

uint64_t Host::bytes_behind(ShardId id, LogIndex match) const {
  const Group& group = *find(id);
  if (match < group.log->snapshot_meta().index) return UINT64_MAX;
  uint64_t bytes = 0;
  for (const Entry& entry : group.log->entries(match + 1, group.raft->commit_index(), UINT64_MAX))
    bytes += entry.cost();
  return bytes;
}

uint64_t Host::kept_entry_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, group] : groups_)
    if (group->machine.kept_log()) bytes += group->log->entry_bytes();
  return bytes;
}

const Raft& Host::raft(ShardId id) const { return *find(id)->raft; }

StoredMap* Host::stored_map(ShardId id) const {
  Group* group = find(id);
  return group ? group->machine.stored_map() : nullptr;
}

void Host::at_index(ShardId group, LogIndex index, std::weak_ptr<AtIndex> listener) {
  std::erase_if(at_index_, [](const auto& entry) { return entry.second.expired(); });
  at_index_.emplace(std::pair(group, index), std::move(listener));
}

bool Host::recovering() const {
  const auto recovers = [](const auto& entry) {
    const Raft& raft = *entry.second->raft;
    // Its log says that it recovers, so it does that when it becomes a member.
    const bool only_follows = entry.second->machine.is_essential() && raft.is_outsider() && raft.applied_index();
    return raft.recovering() && !only_follows;
  };
  return std::ranges::any_of(groups_, recovers) ||
         std::ranges::any_of(starting_, [](const auto& entry) { return entry.second->log->hard_state().recovering; });
}

Host::Counters Host::counters() const {
  Counters counters = counters_;
  counters.groups = groups_.size();
  counters.quiet = groups_.size() - awake_.size();
  return counters;
}

void Host::touch(Group& group) {
  if (!group.awake && !group.raft->quiet()) {
    group.awake = true;
    awake_.insert(group.id);
    arm_tick();
  }
  if (group.touched) return;
  group.touched = true;
  touched_.push_back(group.id);
  if (!turn_->queued()) executor_.post(*turn_);
}

void Host::step_all() {
  while (!touched_.empty() && !stopped()) {
    for (ShardId id : std::exchange(touched_, {})) {
      auto found = groups_.find(id);
      if (found == groups_.end()) continue;
      const GroupPtr group = found->second;
      group->touched = false;
      if (!group->raft->has_output()) continue;
      executor_.meter().charge(group->account);
      carry_out(*group);
    }
  }
  flush_messages();
}

void Host::carry_out(Group& group) {
  Output output = group.raft->take();
  if (output.diverged) {
    log_.error("group {} went on without entries that were committed here", group.id);
    diverged_.insert(group.id);
    return end_as_damaged(group.id,
                          {ErrorCode::corrupt, "the other nodes went on without entries that were committed here"});
  }
  send_messages(group, output.messages);
  const bool progresses = output.soft_state || !output.committed.empty() || (output.write && output.write->snapshot);
  if (output.write) write(group, std::move(*output.write));
  if (output.soft_state) {
    const bool lost = group.role == Role::leader && output.soft_state->role != Role::leader;
    group.role = output.soft_state->role;
    const bool has_had_leader = group.log->last_index() != LogIndex();  // a new group may need several attempts
    counters_.elections += group.role == Role::pre_candidate && has_had_leader;
    if (group.role == Role::leader)
      for (NodeId node : unreachable_) group.raft->report_unreachable(node);
    if (lost) fail_waiters(group, ErrorCode::closed, "leadership was lost before the entry was committed");
    log_.debug("group {}: {} in term {}, leader {}", group.id, to_string(group.role), output.soft_state->term,
               output.soft_state->leader);
  }
  for (const ReadState& read : output.reads) {
    auto asked = group.asked.extract(read.context);
    if (asked.empty()) continue;
    if (read.ok) {
      group.reads.emplace(read.index, std::move(asked.mapped()));
    } else {
      asked.mapped().send(fail(ErrorCode::unavailable, "the leader changed"));
    }
  }
  for (auto& chunk : output.received_chunks) receive_chunk(group, std::move(chunk));
  for (const ChunkRequest& request : output.chunk_requests) send_chunk(group, request);
  if (!output.committed.empty()) apply(group, std::move(output.committed));
  if (progresses) group.machine.on_progress();
  finish_reads(group);
  if (on_change_ && (output.soft_state || output.configuration_changed)) on_change_(group.id);
  if (group.raft->has_output()) touch(group);
}

void Host::send_chunk(Group& group, const ChunkRequest& request) {
  StoredMap* map = group.machine.stored_map();
  if (map != nullptr && !group.has_blob()) return send_copy(group, *map, request);
  const std::optional<SnapshotMeta> meta = group.log->snapshot();
  const Payload data =
      group.machine.kept_log() ? make_payload(group.machine.start_snapshot()) : group.log->snapshot_data();
  if (!data || meta != request.meta || request.offset > data->size())
    return group.raft->send_snapshot_chunk(request.to, request.meta, request.offset, nullptr, false);
  Bytes piece = data->substr(request.offset, options_.snapshot_chunk_bytes);
  const bool done = request.offset + piece.size() == data->size();
  group.raft->send_snapshot_chunk(request.to, request.meta, request.offset, make_payload(std::move(piece)), done);
}

/// What is sent holds the snapshot and whatever has taken effect since, which does not do so again. The receiver joins
/// all pieces that name the same snapshot, so a copy of a later state has to wait for a new one.
void Host::send_copy(Group& group, StoredMap& map, const ChunkRequest& request) {
  auto& copying = group.copying[request.to];
  const bool is_latest = group.log->snapshot() == request.meta;
  const bool may_begin = copying.meta != request.meta || (!copying.copy && map.applied() == request.meta.index);
  if (request.offset == 0 && is_latest && may_begin && !map.is_partly_written())
    copying = {request.meta, map.copy(), executor_.now()};
  if (copying.meta == request.meta) {
    if (copying.copy)
      if (const auto piece = copying.copy->read(request.offset, options_.snapshot_chunk_bytes)) {
        copying.asked = executor_.now();
        return group.raft->send_snapshot_chunk(request.to, request.meta, request.offset, piece->data, piece->last);
      }
    copying.copy.reset();
    if (is_latest) take_snapshot(group);
  }
  group.raft->send_snapshot_chunk(request.to, request.meta, request.offset, nullptr, false);
}

void Host::send_message(NodeId to, const Message& message) {
  const bool is_heartbeat = is_like_heartbeat(message.kind);
  BufferWriter& batch = outgoing_[{to, is_heartbeat}];
  encode(message, batch);
  ++counters_.messages_sent;
  // The receiver keeps a large entry in the block that it came in, which therefore holds little else.
  const bool large = !message.entries.empty() && message.entries.back().bytes().size() >= large_payload_bytes;
  if (batch.size() < batch_bytes_most && !large) return;
  ++counters_.batches_sent;
  send_(to, batch.take(), is_heartbeat);
}

void Host::visit_led(const std::function<void(ShardId, double load, const StateMachine&)>& visit) const {
  const Instant now = clock_.now();
  for (const auto& [id, group] : groups_)
    if (is_leader(id)) visit(id, group->work_s.per_second(now), group->machine);
}

void Host::finish_reads(Group& group) {
  const LogIndex applied = group.raft->applied_index();
  while (!group.reads.empty() && group.reads.begin()->first <= applied) {
    auto read = group.reads.extract(group.reads.begin());
    read.mapped().send(applied);
  }
}

void Host::receive_copy(Group& group, StoredMap& map, ReceivedChunk chunk) {
  if (chunk.offset == 0) group.receiving_copy = true;
  group.receiving_copy = group.receiving_copy && map.receive(chunk.offset, chunk.data ? *chunk.data : Bytes());
  if (!chunk.done) return;
  if (!group.receiving_copy) return group.raft->snapshot_received(chunk.meta, false);
  map.finish_receiving([this, weak = std::weak_ptr(groups_.at(group.id)), meta = chunk.meta](Result<Bytes> name) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    if (!name) return stop(name.error());
    there->received[meta.index] = make_payload(std::move(*name));
    there->raft->snapshot_received(meta, true);
    touch(*there);
  });
}

void Host::receive_chunk(Group& group, ReceivedChunk chunk) {
  if (chunk.offset == 0) group.receiving_blob = group.begins_blob(chunk.data ? *chunk.data : BytesView());
  StoredMap* map = group.machine.stored_map();
  if (map != nullptr && !group.receiving_blob) return receive_copy(group, *map, std::move(chunk));
  constexpr size_t max_snapshot_bytes = 1 << 30;
  if (chunk.offset == 0) group.receiving.clear();
  bool intact = chunk.offset == group.receiving.size() && chunk.data != nullptr &&
                chunk.offset + chunk.data->size() <= max_snapshot_bytes;
  if (intact) group.receiving += *chunk.data;
  if (!chunk.done) return;
  if (intact) group.received[chunk.meta.index] = make_payload(std::exchange(group.receiving, {}));
  group.raft->snapshot_received(chunk.meta, intact);
}

void Host::flush_messages() {
  for (auto& [to, batch] : std::exchange(outgoing_, {})) {
    if (batch.size() == 0) continue;
    ++counters_.batches_sent;
    send_(to.first, batch.take(), to.second);
  }
}

void Host::receive(NodeId from, const Buffer& batch) {
  make_up_ticks();
  ByteReader in(batch);
  while (!in.at_end() && !stopped())
    if (const Status taken = receive_next(from, in, batch); !taken)
      return log_.warning("dropping messages of node {}: {}", from, taken.error().to_string());
}

void Host::take_message(Message message) {
  Group* group = find(message.group);
  if (group == nullptr) return;
  if (message.kind == MessageKind::snapshot_chunk && is_behind(*group)) {
    held_chunks_[group->id] = std::move(message);
    if (!held_timer_.armed()) held_timer_.arm(executor_.now() + hold_for, [this] { take_held_chunks(); });
    return;
  }
  // Leaders stop at the reserve. A follower with a smaller disk falls behind, and goes on voting and deleting.
  KeptLog* kept = message.entries.empty() ? nullptr : group->machine.kept_log();
  if (kept != nullptr && kept->reserve().level() == DiskReserve::Level::half_used) return;
  group->raft->step(std::move(message));
  touch(*group);
}

bool Host::is_behind(const Group& group) {
  const StoredMap* map = group.machine.stored_map();
  return map != nullptr && map->behind();
}

void Host::take_held_chunks() {
  for (auto& [id, message] : std::exchange(held_chunks_, {})) {
    Group* group = find(id);
    if (group == nullptr) continue;
    if (is_behind(*group)) {
      held_chunks_[id] = std::move(message);
      continue;
    }
    group->raft->step(std::move(message));
    touch(*group);
  }
  if (!held_chunks_.empty()) held_timer_.arm(executor_.now() + hold_for, [this] { take_held_chunks(); });
}

void Host::report_unreachable(NodeId node) {
  unreachable_.insert(node);
  for (auto& [id, group] : groups_) {
    if (!group->raft->configuration().contains(node)) continue;
    group->raft->report_unreachable(node);
    touch(*group);
  }
}

void Host::report_reachable(NodeId node) {
  if (unreachable_.erase(node) == 0) return;
  for (auto& [id, group] : groups_) {
    if (!group->raft->configuration().contains(node)) continue;
    group->raft->report_reachable(node);
    touch(*group);
  }
}

void Host::campaign(ShardId id) {
  if (const auto starting = starting_.find(id); starting != starting_.end()) starting->second->campaigns = true;
  Group* group = find(id);
  if (group == nullptr || stopped()) return;
  group->raft->campaign();
  touch(*group);
}

void Host::allow_election_among(ShardId id, Survivors survivors) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return;
  group->raft->allow_election_among(std::move(survivors));
  touch(*group);
}

void Host::update_reluctance(Group& group) {
  const bool lacks_room = low_on_disk_ && group.machine.kept_log() != nullptr;
  group.raft->set_reluctant(steps_aside_ || is_drained_ || clock_is_off_ || lacks_room || damaged_.contains(group.id));
  touch(group);
}

void Host::set_low_on_disk(bool low) {
  if (std::exchange(low_on_disk_, low) == low) return;
  for (auto& [id, group] : groups_) update_reluctance(*group);
}

void Host::set_clock_is_off(bool is_off) {
  if (std::exchange(clock_is_off_, is_off) == is_off) return;
  for (auto& [id, group] : groups_) update_reluctance(*group);
}

void Host::set_steps_aside(bool steps_aside) {
  if (std::exchange(steps_aside_, steps_aside) == steps_aside) return;
  for (auto& [id, group] : groups_) update_reluctance(*group);
}

void Host::note_drained() {
  is_drained_ = true;
  for (auto& [id, group] : groups_) update_reluctance(*group);
}

void Host::set_pace(uint32_t pace) {
  if (std::exchange(pace_, pace) == pace) return;
  for (auto& [id, group] : groups_) group->raft->set_pace(pace);
}

bool Host::waits_for_kept_log() const {
  return std::ranges::any_of(awake_, [this](ShardId id) { return !find(id)->unwritten.empty(); });
}

size_t Host::hand_over() {
  if (stopped()) return 0;
  std::vector<ShardId> led;
  for (const auto& [id, group] : groups_)
    if (group->raft->configuration().voters.size() > 1 && is_leader(id)) led.push_back(id);
  std::ranges::sort(led);
  for (ShardId id : led) {
    Group& group = *find(id);
    const auto progress = group.raft->progress();
    const Raft::PeerStatus* best = nullptr;
    for (const Raft::PeerStatus& peer : progress)
      if (peer.node != options_.self && peer.active && !peer.recovering && !peer.reluctant &&
          group.raft->configuration().is_voter(peer.node) && (best == nullptr || peer.match > best->match))
        best = &peer;
    if (best == nullptr) continue;
    (void)group.raft->transfer_leadership(best->node);
    touch(group);
  }
  return led.size();
}

Status Host::change_configuration(ShardId id, ConfigurationTarget target) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return fail(ErrorCode::unavailable, "group {} does not run here", id);
  auto index = group->raft->propose_config_change(std::move(target));
  touch(*group);
  return index ? Status() : Status(fail(index.error()));
}

Status Host::propose(ShardId id, Buffer payload, OneShot<Committed>::Sender outcome) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return fail(ErrorCode::unavailable, "group {} does not run here", id);
  if (payload.size() > group::max_entry_bytes)
    return fail(ErrorCode::too_large, "{} bytes are proposed at once; the limit is {}", payload.size(),
                group::max_entry_bytes);
  TRY(const LogIndex index, group->raft->propose(std::span(&payload, 1)));
  group->proposals[index] = {group->raft->term(), std::move(outcome)};
  touch(*group);
  return {};
}

Task<Result<Host::Committed>> Host::propose(ShardId id, Bytes payload) {
  OneShot<Committed> outcome;
  CO_TRY_STATUS(propose(id, std::move(payload), outcome.sender()));
  co_return co_await outcome.receive();
}

bool Host::must_wait(ShardId id, size_t bytes) const {
  const Group* group = find(id);
  if (group == nullptr || stopped()) return false;  // the proposal fails at once
  const StoredMap* map = group->machine.stored_map();
  if (group->raft->is_full()) return true;
  return map != nullptr && (map->must_wait(bytes) || map->awaits_compaction(bytes));
}

Task<Status> Host::read_barrier(ShardId id) {
  Group* group = find(id);
  // Nothing can be committed without it.
  if (stopped() && is_leader(id) && group->raft->applied_index() == group->raft->commit_index()) co_return Status{};
  if (group == nullptr || stopped()) co_return fail(ErrorCode::unavailable, "group {} does not run here", id);
  if (options_.defects.has(defect::read_without_asking)) co_return Status{};
  make_up_ticks();
  const uint64_t context = next_context_++;
  CO_TRY_STATUS(group->raft->read_index(context));
  OneShot<LogIndex> answer;
  group->asked[context] = answer.sender();
  touch(*group);
  auto index = co_await answer.receive();
  if (!index) co_return fail(index.error());
  co_return Status{};
}

bool Host::is_current(ShardId id) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return false;
  make_up_ticks();
  return group->raft->read_by_lease() && group->raft->applied_index() >= group->raft->commit_index();
}

void Host::fail_waiters(Group& group, ErrorCode code, const char* why) {
  for (auto& [index, proposal] : std::exchange(group.proposals, {})) proposal.sender.send(fail(code, "{}", why));
}

/// A lease is counted in ticks, so a leader must have seen those that a busy or frozen machine missed before it
/// answers anything. Followers need not: a late election is a safe one.
void Host::make_up_ticks() {
  const Instant now = executor_.now();
  if (options_.defects.has(defect::lease_outlives_freeze)) return;
  if (awake_.empty() || now < next_tick_ + options_.tick) return;
  const int64_t missed = (now - next_tick_) / options_.tick;
  next_tick_ = next_tick_ + missed * options_.tick;
  const int64_t made_up = std::min<int64_t>(missed, 2 * options_.election_ticks * pace_max);
  for (ShardId id : awake_) {
    Group& group = *find(id);
    for (int64_t i = 0; i < made_up && group.raft->role() == Role::leader; ++i) group.raft->tick();
    group.raft->miss_ticks(static_cast<uint64_t>(missed));
    if (!group.touched && group.raft->has_output()) touch(group);
  }
}

void Host::tick() {
  executor_.meter().charge(0);  // whichever group has armed the timer
  make_up_ticks();
  for (ShardId id : std::vector<ShardId>(awake_.begin(), awake_.end())) {
    Group& group = *find(id);
    group.raft->tick();
    if (group.raft->quiet() && !group.touched && !group.raft->has_output()) {
      rest(group);
      // A group that goes to rest under a leader that is dead already must hear of it.
      if (unreachable_.contains(group.raft->leader())) {
        group.raft->report_unreachable(group.raft->leader());
        touch(group);
      }
    } else {
      touch(group);
    }
  }
  arm_tick();
}

void Host::arm_tick() {
  if (tick_timer_.armed() || awake_.empty() || stopped()) return;
  next_tick_ = std::max(next_tick_ + options_.tick, executor_.now());
  tick_timer_.arm(next_tick_, [this] { tick(); });
}

void Host::stop(const Error& error) {
  if (stopped()) return;
  failure_ = error;
  const bool node_stops = error.code == ErrorCode::closed && wal_ != nullptr && wal_->closing();
  if (!node_stops) log_.error("Raft stops on this node: {}", error.to_string());
  tick_timer_.cancel();
  tidy_timer_.cancel();
  retry_timer_.cancel();
  held_timer_.cancel();
  for (auto& [id, group] : groups_) {
    fail_waiters(*group, ErrorCode::closed, "the node's disk failed: the other members may still commit the proposal");
    group->unwritten.clear();
    group->asked.clear();
    group->reads.clear();
    const bool leads_alone = group->raft->role() == Role::leader && is_only_voter(id);
    leaders_while_stopped_[id] = {leads_alone ? options_.self : NodeId{}, group->raft->term()};
  }
  if (on_change_)
    for (auto& [id, group] : groups_) on_change_(id);
}

}  // namespace asterism::raft
