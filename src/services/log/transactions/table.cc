// Keys of the map: 't' and an id, for its Transaction; 'n', for their number as a varint. Each has one timer.
// From backup_cut_feature_level on: 'c' and the id of a committing transaction, for nothing; 'h', for the CommitHold.
#include "services/log/transactions/table.h"

namespace asterism::log {

namespace {

constexpr BytesView ids_begin = "t", ids_end = "u", id_count_key = "n";
constexpr BytesView committing_begin = "c", committing_end = "d", hold_key = "h";
constexpr int64_t overdue_pause_ms = 2'000;

Bytes key_of_id(std::string_view id) { return Bytes(ids_begin).append(id); }

}  // namespace

Result<std::optional<Transaction>> TransactionTable::find(std::string_view id) const {
  TRY(const auto stored, map().get(key_of_id(id)));
  if (!stored) return std::nullopt;
  TRY(Transaction transaction, transaction_format::decode<Transaction>(*stored));
  return transaction;
}

Result<uint64_t> TransactionTable::count() const {
  TRY(const auto stored, map().get(id_count_key));
  return stored ? ByteReader(*stored).varint() : 0;
}

Status TransactionTable::load() {
  hold_.reset();
  TRY(const auto stored, map().get(hold_key));
  if (!stored) return {};
  TRY(hold_, transaction_format::decode<CommitHold>(*stored));
  return {};
}

Status TransactionTable::take_hold(CommitHold hold) {
  const bool is_own = hold_ && hold_->backup == hold.backup;
  if (hold.lease_ms == 0)
    return is_own ? set_hold(std::nullopt) : fail(ErrorCode::wrong_epoch, "the hold on commits has ended too early");
  if (level() < backup_cut_feature_level)
    return fail(ErrorCode::wrong_epoch, "a coordinator of transactions does not know the feature level yet");
  if (hold_ && !is_own && hold_->is_in_force(now_ms()))
    return fail(ErrorCode::wrong_epoch, "another backup is holding the commits of transactions");
  hold.since_ms = now_ms();
  return set_hold(hold);
}

Status TransactionTable::set_hold(std::optional<CommitHold> hold) {
  hold_ = hold;
  return write(Bytes(hold_key), hold ? std::optional(transaction_format::encode(*hold)) : std::nullopt);
}

Result<Bytes> TransactionTable::take(BytesView bytes) {
  using Kind = TransactionCommand::Kind;
  if (bytes.starts_with(hold_mark)) {
    TRY(const auto hold, transaction_format::decode<CommitHold>(bytes.substr(1)));
    TRY_STATUS(take_hold(hold));
    return Bytes();
  }
  TRY(const auto command, transaction_format::decode<TransactionCommand>(bytes));
  TRY(std::optional<Transaction> found, find(command.id));
  if (!found && command.kind != Kind::init)
    return transaction_format::encode(Outcome{.verdict = TransactionVerdict::unknown_producer});
  if (command.kind == Kind::tick) {
    TRY_STATUS(tick(std::move(*found)));
    return Bytes();
  }
  const bool is_new = !found;
  TRY(const uint64_t ids, is_new ? count() : Result<uint64_t>(0));
  if (ids >= ids_max) return transaction_format::encode(Outcome{.verdict = TransactionVerdict::too_large});

  Outcome outcome{.transaction = is_new ? Transaction{.id = command.id} : std::move(*found)};
  Transaction& transaction = outcome.transaction;
  const bool was_committing = transaction.state == Transaction::State::committing;
  outcome.verdict = transaction.apply(command, now_ms(), defects_);
  const bool is_committing = transaction.state == Transaction::State::committing;
  if (is_committing && !was_committing && hold_) {
    if (hold_->is_in_force(now_ms())) return transaction_format::encode(Outcome{.verdict = TransactionVerdict::held});
    TRY_STATUS(set_hold(std::nullopt));
  }
  if (is_committing != was_committing && level() >= backup_cut_feature_level) {
    const Bytes key = Bytes(committing_begin).append(transaction.id);
    TRY_STATUS(write(key, is_committing ? std::optional(Bytes()) : std::nullopt));
  }
  if (outcome.verdict == TransactionVerdict::done) {
    TRY_STATUS(store(transaction, transaction.due_ms()));
    if (is_new) TRY_STATUS(write(Bytes(id_count_key), varint_of(ids + 1)));
  }
  if (!transaction.needs_markers()) transaction.participants = {};
  return transaction_format::encode(std::move(outcome));
}

Status TransactionTable::tick(Transaction transaction) {
  transaction.timer_ms = 0;
  if (now_ms() < transaction.due_ms()) return store(transaction, transaction.due_ms());
  if (transaction.is_idle()) {
    TRY(const uint64_t ids, count());
    TRY_STATUS(write(Bytes(id_count_key), varint_of(ids - 1)));
    return write(key_of_id(transaction.id), std::nullopt);
  }
  transaction.apply({.kind = TransactionCommand::Kind::tick}, now_ms());
  overdue_(transaction);
  return store(transaction, now_ms() + overdue_pause_ms);
}

/// A timer that comes too early stays, so that a busy producer does not move it with every command.
Status TransactionTable::store(Transaction& transaction, int64_t due_ms) {
  if (transaction.timer_ms == 0 || due_ms < transaction.timer_ms) {
    transaction.timer_ms = due_ms;
    const TransactionCommand later{.kind = TransactionCommand::Kind::tick, .id = transaction.id};
    TRY_STATUS(set_timer(transaction.id, {due_ms * 1000}, transaction_format::encode(later)));
  }
  return write(key_of_id(transaction.id), transaction_format::encode(transaction));
}

Status TransactionTable::write(Bytes key, std::optional<Bytes> value) {
  return map().write(std::move(key), std::move(value));
}

Result<std::vector<Transaction>> TransactionTable::list_committing(std::string_view from) const {
  std::vector<Transaction> found;
  TRY_STATUS(map().scan(Bytes(committing_begin).append(from), committing_end, [&](BytesView key, BytesView) {
    found.push_back({.id = std::string(key.substr(committing_begin.size())), .state = Transaction::State::committing});
    return found.size() < listed_at_once;
  }));
  return found;
}

Result<std::optional<Bytes>> TransactionTable::answer(BytesView bytes) const {
  if (bytes.starts_with(committing_mark)) {
    TRY(const auto question, transaction_format::decode<Question>(bytes.substr(1)));
    TRY(auto committing, list_committing(question.id));
    return transaction_format::encode(std::move(committing));
  }
  TRY(const auto question, transaction_format::decode<Question>(bytes));
  std::vector<Transaction> found;
  if (!question.lists) {
    TRY(auto one, find(question.id));
    if (one) found.push_back(std::move(*one));
    return transaction_format::encode(std::move(found));
  }
  Status decoded;
  TRY_STATUS(map().scan(key_of_id(question.id), ids_end, [&](BytesView, BytesView value) {
    auto transaction = transaction_format::decode<Transaction>(value);
    if (!transaction) {
      decoded = fail(transaction.error());
      return false;
    }
    transaction->participants = {};
    found.push_back(std::move(*transaction));
    return found.size() < listed_at_once;
  }));
  TRY_STATUS(decoded);
  return transaction_format::encode(std::move(found));
}

}  // namespace asterism::log
