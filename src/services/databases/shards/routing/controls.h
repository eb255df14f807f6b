// The statements that control a session, and which of them to replay on a shard when the session reaches it. Pure.
#pragma once

#include "services/databases/shards/routing/key_terms.h"

namespace asterism::databases::shards {

enum class Control : uint8_t {
  none,
  empty,
  begin,
  commit,
  rollback,
  savepoint,
  release,
  rollback_to,
  two_phase,  // PREPARE TRANSACTION and its ends
  setting,    // also SET TRANSACTION, SET CONSTRAINTS, and a SELECT of set_config()
  discard_all,
  deallocate,
  cursor,  // FETCH, MOVE and CLOSE
};
Control control_of(const Statement& statement);

/// A statement that each shard of the session runs.
struct Replayed {
  Bytes request;            // the messages up to and including the Query or Sync
  std::string setting{};    // a later entry for this setting replaces it; empty: ends with the transaction
  std::string savepoint{};  // the savepoint that the statement declares
  uint64_t number = 0;      // increases along ReplayLog::of_session()
};
/// Returns the entry to replay for a statement of Control::setting. Errors: a refusal().
Result<Replayed> replayed_setting(const Statement& statement, const Arguments& arguments);

class ReplayLog {
 public:
  static constexpr size_t entries_max = 10'000, bytes_max = 16 << 20;

  /// Returns the committed entries.
  const std::vector<Replayed>& of_session() const { return session_; }
  /// Returns the entries of the open transaction.
  const std::vector<Replayed>& of_transaction() const { return transaction_; }
  bool has_savepoint() const;

  // The methods below fail with SQL errors.
  Status check_room(const Replayed& entry) const;
  void add(Replayed entry);
  Status release(std::string_view savepoint);
  Status roll_back_to(std::string_view savepoint);
  void end_transaction(bool commits);
  void clear() { *this = ReplayLog(last_number_); }

  explicit ReplayLog(uint64_t last_number = 0) : last_number_(last_number) {}

 private:
  Result<size_t> find(std::string_view savepoint) const;

  std::vector<Replayed> session_, transaction_;
  uint64_t last_number_;
};

}  // namespace asterism::databases::shards
