// Runs the statements that control a routed session: its transactions, settings and cursors.
#pragma once

#include "services/databases/shards/session/execution.h"

namespace asterism::databases::shards {

class SessionControl {
 public:
  static constexpr size_t cursors_max = 10'000;

  /// The references must outlive this object.
  SessionControl(SessionShards& shards, Execution& execution, MessagePipe& client)
      : shards_(shards), execution_(execution), client_(client) {}

  /// Runs a statement of any kind. Errors are those of sql_errors.h.
  Task<Result<Outcome>> run(const Call& call);
  /// Fails with an SQL error if the transaction has failed and does not accept such a statement.
  Status check_phase(Control control) const;
  /// Returns where a DECLAREd cursor's rows are. Any other name gets the first shard, which reports that it is unknown.
  RowSource source_of(std::string_view cursor) const;

 private:
  Task<Result<Outcome>> run_plain(const Call& call);
  Task<Result<std::string>> control_transaction(const Call& call);
  Task<Result<std::string>> begin(const Statement& statement);
  Task<Result<std::string>> end(const Statement& statement, bool commits);
  Task<Result<std::string>> use_savepoint(const Statement& statement, Control control);
  Task<Result<Outcome>> set(const Call& call);
  Task<Result<Outcome>> use_cursor(const Call& call);
  void warn(std::string_view sql_state, std::string_view message);

  struct Cursor {
    RowSource source;
    uint64_t transaction = 0;  // the transaction with which the cursor ends; 0: none
  };

  SessionShards& shards_;
  Execution& execution_;
  MessagePipe& client_;
  std::map<std::string, Cursor, std::less<>> cursors_;  // any other cursor belongs to the first shard
};

}  // namespace asterism::databases::shards
