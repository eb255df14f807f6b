#include "services/log/transactions/transaction.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/log/defects.h"

namespace asterism::log {

namespace {

using Verdict = TransactionVerdict;
using Kind = TransactionCommand::Kind;

/// Only markers have it: a producer gets another id instead.
constexpr int16_t last_epoch = INT16_MAX;
constexpr int64_t numbers_per_ms = 1'000;

template <class Item>
void add_sorted(std::vector<Item>& sorted, const std::vector<Item>& more) {
  sorted.insert(sorted.end(), more.begin(), more.end());
  std::ranges::sort(sorted);
  sorted.erase(std::unique(sorted.begin(), sorted.end()), sorted.end());
}

template <class Item>
bool has_all(const std::vector<Item>& sorted, const std::vector<Item>& wanted) {
  return std::ranges::all_of(wanted, [&](const Item& item) { return std::ranges::binary_search(sorted, item); });
}

}  // namespace

void Participants::add(const Participants& more) {
  add_sorted(partitions, more.partitions);
  add_sorted(groups, more.groups);
}

bool Participants::include(const Participants& others) const {
  return has_all(partitions, others.partitions) && has_all(groups, others.groups);
}

Verdict Transaction::apply(const TransactionCommand& command, int64_t now_ms, const Defects& defects) {
  Transaction next = *this;
  if (const Verdict verdict = next.step(command, now_ms, defects); verdict != Verdict::done) return verdict;
  const bool names_epoch = command.kind == Kind::init || (command.kind == Kind::end && command.bumps_epoch);
  if (names_epoch && (next.producer.id < 0 || next.producer.epoch == last_epoch)) {
    if (command.spare_producer_id < 0) return Verdict::needs_producer_id;
    next.producer = {.id = command.spare_producer_id, .epoch = 0};
  }
  ASSERT(next.is_idle() == next.participants.empty());
  ASSERT(next.state != State::ongoing || next.producer.epoch < last_epoch);
  *this = std::move(next);
  return Verdict::done;
}

Verdict Transaction::step(const TransactionCommand& command, int64_t now_ms, const Defects& defects) {
  if (command.kind == Kind::finished) {
    if (needs_markers() && command.number == marked_number) finish();
    return Verdict::done;
  }
  if (command.kind == Kind::tick) {
    if (state != State::ongoing || now_ms < due_ms()) return Verdict::done;
    bump_epoch();  // the producer must not go on as if the transaction were still open
    decide(false, now_ms);
    return Verdict::done;
  }
  if (command.number != TransactionCommand::any_number && command.number != number) return Verdict::outdated;
  if (command.kind == Kind::init) return init(command, now_ms);
  const bool is_retry =
      command.kind == Kind::end && command.bumps_epoch && previous.id >= 0 && command.producer == previous;
  if (is_retry) return repeat_end(command.commits) == Verdict::done ? Verdict::done : Verdict::fenced;
  if (const Verdict verdict = check_producer(command.producer, defects); verdict != Verdict::done) return verdict;
  return command.kind == Kind::add ? add(command.participants, now_ms) : end(command, now_ms);
}

Verdict Transaction::check_producer(ProducerEpoch asking, const Defects& defects) const {
  if (asking.id < 0 || (asking.id != producer.id && asking.id != previous.id)) return Verdict::unknown_producer;
  if (producer.epoch == last_epoch) return Verdict::fenced;
  return asking == producer || defects.has(defect::ignore_producer_epochs) ? Verdict::done : Verdict::fenced;
}

Verdict Transaction::init(const TransactionCommand& command, int64_t now_ms) {
  // A producer whose id was forgotten starts anew.
  const bool recovers = command.producer.id >= 0 && producer.id >= 0;
  if (recovers && command.producer != producer && command.producer != previous) return Verdict::fenced;
  if (needs_markers()) return Verdict::needs_markers;
  if (recovers && command.producer == previous) return Verdict::done;  // it has not heard of its epoch
  timeout_ms = command.timeout_ms;
  bump_epoch();
  if (!recovers) previous = {};
  if (state == State::ongoing) {
    decide(false, now_ms);
    return Verdict::done;
  }
  state = State::empty;
  next_number(now_ms);
  return Verdict::done;
}

Verdict Transaction::add(const Participants& more, int64_t now_ms) {
  if (needs_markers()) return Verdict::needs_markers;
  if (more.empty()) return Verdict::done;
  participants.add(more);
  if (participants.partitions.size() > Participants::partitions_max ||
      participants.groups.size() > Participants::groups_max)
    return Verdict::too_large;
  if (state != State::ongoing) {
    began_ms = now_ms;
    next_number(now_ms);
  }
  state = State::ongoing;
  previous = {};  // the producer knows its epoch
  changed_ms = now_ms;
  return Verdict::done;
}

Verdict Transaction::end(const TransactionCommand& command, int64_t now_ms) {
  if (state != State::ongoing) {
    if (!command.bumps_epoch) return repeat_end(command.commits);
    // A producer that does not know whether its batches have arrived aborts: they must not open a transaction later.
    if (command.commits) return Verdict::invalid_state;
    if (needs_markers()) return Verdict::needs_markers;
  }
  if (command.bumps_epoch) bump_epoch();
  decide(command.commits, now_ms);
  return Verdict::done;
}

Verdict Transaction::repeat_end(bool commits) const {
  const bool has_committed = state == State::committing || state == State::committed;
  const bool has_aborted = state == State::aborting || state == State::aborted;
  return (commits ? has_committed : has_aborted) ? Verdict::done : Verdict::invalid_state;
}

void Transaction::bump_epoch() {
  previous = producer;
  if (producer.epoch < last_epoch) ++producer.epoch;
}

void Transaction::decide(bool commits, int64_t now_ms) {
  state = commits ? State::committing : State::aborting;
  marked = producer;
  marked_number = number;
  next_number(now_ms);
  if (participants.empty()) finish();
}

void Transaction::finish() {
  state = state == State::committing ? State::committed : State::aborted;
  participants = {};
}

void Transaction::next_number(int64_t now_ms) {
  number = std::max(number + 1, now_ms * numbers_per_ms);
  changed_ms = now_ms;
}

int64_t Transaction::due_ms() const {
  if (state == State::ongoing) return began_ms + timeout_ms;
  return changed_ms + (needs_markers() ? markers_wait_ms : idle_kept_ms);
}

const char* Transaction::name_of(State state) {
  switch (state) {
    case State::empty:
      return "Empty";
    case State::ongoing:
      return "Ongoing";
    case State::committing:
      return "PrepareCommit";
    case State::aborting:
      return "PrepareAbort";
    case State::committed:
      return "CompleteCommit";
    case State::aborted:
      break;
  }
  return "CompleteAbort";
}

}  // namespace asterism::log
