// The leader's side of log replication (3.5), commitment (3.6.2) and heartbeats.
#include "engine/raft/machine.h"

namespace asterism::raft {

/// A probe is repeated at every heartbeat, also while it is on a slow link. Larger entries wait for its answer.
constexpr uint64_t probe_bytes_max = 4 << 10;

Progress* Raft::Machine::find_progress(NodeId node) {
  auto found = std::ranges::lower_bound(progress_, node, {}, &Progress::node);
  return found == progress_.end() || found->node != node ? nullptr : &*found;
}

Result<LogIndex> Raft::Machine::propose(std::span<const Buffer> payloads) {
  if (!is_leader()) return fail(ErrorCode::not_leader, "node {} leads group {}", leader_, config_.group);
  if (transfer_to_) return fail(ErrorCode::unavailable, "leadership is moving to node {}", transfer_to_);
  if (payloads.empty()) return fail(ErrorCode::invalid_argument, "nothing to propose");
  if (uncommitted_bytes_ >= config_.max_uncommitted_bytes)
    return fail(ErrorCode::overloaded, "{} bytes wait to be committed", uncommitted_bytes_);
  wake();
  LogIndex first = log_.last_index() + 1;
  for (const Buffer& payload : payloads) append_as_leader(EntryKind::normal, payload);
  broadcast_append();
  return first;
}

void Raft::Machine::log_readable() {
  if (is_leader()) broadcast_append();
}

LogIndex Raft::Machine::append_as_leader(EntryKind kind, Buffer payload) {
  LogIndex index = log_.last_index() + 1;
  Entry entry{.term = hard_.term, .index = index, .kind = kind, .payload = std::move(payload)};
  proposed_.push_back({index, entry.cost()});
  uncommitted_bytes_ += entry.cost();
  for (Progress& peer : progress_) peer.hold_bytes -= std::min<uint64_t>(peer.hold_bytes, entry.cost());
  log_.append(std::move(entry));
  idle_ticks_ = 0;
  return index;
}

void Raft::Machine::broadcast_append() {
  for (Progress& peer : progress_)
    if (peer.node != config_.id) replicate_to(peer);
}

void Raft::Machine::send_held_back() {
  for (Progress& peer : progress_)
    if (std::exchange(peer.hold_bytes, 0) > 0) replicate_to(peer);
}

bool Raft::Machine::may_lag(const Progress& peer) const {
  const bool knows_changes = peer.commit_sent >= std::max(term_start_, history_.latest().index);
  return config_.followers_may_lag && knows_changes && now_ >= peer.reads_until_tick && !transfer_to_;
}

void Raft::Machine::replicate_to(Progress& to) {
  if (to.is_spare && to.hold_bytes > 0 && to.state == ProgressState::replicate && may_lag(to)) return;
  const LogIndex first = to.next;
  while (send_append(to, false)) {
  }
  if (config_.followers_may_lag && to.next > first)
    to.hold_bytes = to.next > log_.last_index() ? static_cast<uint32_t>(config_.max_append_bytes) : 0;
  if (!may_lag(to) && to.commit_sent < std::min(hard_.commit, to.match)) send_append(to, true);
}

// True where more may follow at once.
bool Raft::Machine::send_append(Progress& to, bool even_empty) {
  if (to.state == ProgressState::snapshot && !even_empty) return false;
  LogIndex before = to.state == ProgressState::snapshot ? to.snapshot->index : to.next - 1;
  std::optional<Term> before_term = log_.term(before);
  if (to.state != ProgressState::snapshot && (!before_term || to.next < log_.first_index())) {
    start_snapshot(to);
    return false;
  }
  if (!before_term) before_term = to.snapshot->term;
  bool may_send = to.state == ProgressState::replicate
                      ? !to.full(config_.max_inflight_appends, config_.max_inflight_bytes)
                      : to.state == ProgressState::probe && !to.probe_sent;
  std::vector<Entry> entries;
  const bool probes = to.state == ProgressState::probe;
  const uint64_t bytes_max = probes ? std::min(probe_bytes_max, config_.max_append_bytes) : config_.max_append_bytes;
  if (may_send && to.next <= log_.last_index()) entries = log_.entries(to.next, log_.last_index(), bytes_max);
  if (probes && !entries.empty() && entries.front().cost() > probe_bytes_max) entries.clear();
  bool initial_probe = probes && !to.probe_sent;
  if (entries.empty() && !even_empty && !initial_probe) return false;
  if (probes) to.probe_sent = true;
  to.commit_sent = hard_.commit;
  Message append{.kind = MessageKind::append,
                 .to = to.node,
                 .index = before,
                 .log_term = *before_term,
                 .commit = hard_.commit,
                 .entries = std::move(entries)};
  const bool streams = !append.entries.empty() && to.state == ProgressState::replicate;
  if (streams) {
    uint64_t bytes = 0;
    for (const Entry& entry : append.entries) bytes += entry.cost();
    to.sent(append.entries.back().index, bytes);
    if (config_.are_far_neighbours != nullptr) repeat_for_neighbours(append, bytes);
  }
  send(std::move(append));
  return streams && to.next <= log_.last_index();
}

// On a full link each acknowledgement would release another append for its sender alone.
void Raft::Machine::repeat_for_neighbours(const Message& append, uint64_t bytes) {
  for (Progress& peer : progress_) {
    const bool is_in_step = peer.state == ProgressState::replicate && peer.next == append.index + 1;
    if (!is_in_step || peer.node == config_.id || !(*config_.are_far_neighbours)(append.to, peer.node)) continue;
    if (peer.full(2 * config_.max_inflight_appends, 2 * config_.max_inflight_bytes)) continue;
    peer.sent(append.entries.back().index, bytes);
    peer.commit_sent = append.commit;
    Message repeated = append;
    repeated.to = peer.node;
    send(std::move(repeated));
  }
}

void Raft::Machine::broadcast_heartbeat(bool quiesce) {
  ++round_;
  std::erase_if(rounds_, [&](const Round& r) { return now_ - r.sent_tick >= election_ticks(); });
  rounds_.push_back({round_, now_});
  round_fresh_ = true;
  for (Progress& peer : progress_) {
    if (peer.node != config_.id) send_heartbeat(peer, quiesce);
  }
  confirm_reads();
}

// Tells no more than the follower is known to hold, so that it need not check the log.
void Raft::Machine::send_heartbeat(Progress& to, bool quiesce) {
  send({.kind = MessageKind::heartbeat,
        .to = to.node,
        .commit = std::min(hard_.commit, to.match),
        .context = round_,
        .quiesce = quiesce});
}

// Whether a reply may be taken into account: not one from before its sender lost its disk (config.h).
bool Raft::Machine::accept_reply(Progress& from, const Message& m) {
  learn_life(from.node, m.incarnation);
  if (m.incarnation < life_of(from.node)) {
    tell_later_life(from.node);
    return false;
  }
  from.active = true;
  from.unreachable = false;
  from.recovering = m.recovering;
  return true;
}

void Raft::Machine::on_append_reply(const Message& m) {
  Progress* from = is_leader() ? find_progress(m.from) : nullptr;
  if (from == nullptr || m.from == config_.id || !accept_reply(*from, m)) return;
  if (m.reject) return on_append_refused(*from, m);
  if (m.index > log_.last_index()) return;
  bool news = from->acknowledged(m.index);
  if (from->state == ProgressState::probe) {
    // An answer to the probe shows where the logs meet, also where it brings no news.
    if (news || m.index == from->match) from->to_replicate();
  } else if (from->state == ProgressState::snapshot && from->match >= from->snapshot->index) {
    from->to_replicate();
  }
  maybe_commit();
  if (!is_leader()) return;
  from = find_progress(m.from);
  if (from == nullptr) return;
  replicate_to(*from);
  if (transfer_to_ == m.from && from->match == log_.last_index()) send_timeout_now(m.from);
}

// 3.5 with the optimisation of 5.3 of the paper: one round trip for each conflicting term.
void Raft::Machine::on_append_refused(Progress& from, const Message& m) {
  if (from.state == ProgressState::snapshot) return;
  if (from.state == ProgressState::replicate) {
    if (m.index <= from.match) return;
    from.to_probe();
  } else {
    if (m.index != from.next - 1) return;
    LogIndex meet = log_.last_with_term_at_most(std::min(m.hint, m.index), m.log_term);
    from.next = std::max(from.match + 1, std::min(m.index, meet + 1));
    from.probe_sent = false;
  }
  send_append(from, false);
}

void Raft::Machine::on_heartbeat_reply(const Message& m) {
  Progress* from = is_leader() ? find_progress(m.from) : nullptr;
  if (from == nullptr || m.from == config_.id || !accept_reply(*from, m)) return;
  if (m.context <= round_ && m.context > from->acked_round && counts(*from)) {
    from->acked_round = m.context;
    from->acked_pace = m.pace;
  }
  confirm_reads();
  from->reluctant = m.done;
  // In a busy group the next append follows soon, and the heartbeat has told the commit.
  const bool keeps_up = from->state == ProgressState::replicate && from->match + 1 == from->next && !m.recovering;
  const bool awaits_nothing = from->hold_bytes > 0 || from->match == log_.last_index();
  if (keeps_up && awaits_nothing && may_lag(*from) && idle_ticks_ <= config_.heartbeat_ticks) return;
  // Something sent earlier may be lost: an empty append asks where the follower is.
  bool behind = from->match < log_.last_index() || from->commit_sent < hard_.commit || m.recovering;
  from->probe_sent = false;
  if (behind && !send_append(*from, false)) send_append(*from, true);
}

void Raft::Machine::own_progress() {
  Progress* own = find_progress(config_.id);
  if (own != nullptr) {
    own->match = log_.durable();
    own->next = log_.last_index() + 1;
  }
  maybe_commit();
}

// 3.6.2: only entries of the current term are committed by counting; earlier ones follow with them.
void Raft::Machine::maybe_commit() {
  LogIndex reached{quorum_value(configuration(), [&](NodeId node) -> uint64_t {
    const Progress* peer = find_progress(node);
    return peer == nullptr || !counts(*peer) ? 0 : peer->match.value;
  })};
  if (reached <= hard_.commit || log_.term(reached) != hard_.term) return;
  commit_to(reached);
  for (Progress& peer : progress_) peer.is_spare = peer.match < reached;
  start_early_reads();
  configuration_committed();
  if (is_leader()) broadcast_append();
}

void Raft::Machine::maybe_rest() {
  // The first read after a rest needs a round, which is dear among distant peers.
  constexpr uint32_t later_if_distant = 50;
  const uint32_t rest_after_ticks = config_.quiesce_after_ticks * (config_.pace > 1 ? later_if_distant : 1);
  if (rest_after_ticks == 0 || idle_ticks_ < rest_after_ticks) return;
  LogIndex last = log_.last_index();
  if (hard_.commit != last || applied_ != last || transfer_to_ || !pending_reads_.empty()) return;
  for (const Progress& peer : progress_) {
    if (peer.unreachable) continue;
    if (peer.match != last || peer.recovering) return;
    if (peer.node != config_.id && (!peer.active || peer.commit_sent < last)) return;
  }
  broadcast_heartbeat(true);
  rounds_ = {};
  resting_ = true;
}

}  // namespace asterism::raft
