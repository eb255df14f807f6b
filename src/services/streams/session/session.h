// One client's statements, transactions and settings.
#pragma once

#include "services/streams/session/client.h"
#include "services/streams/session/transaction.h"

namespace asterism::streams::session {

struct Identity {
  std::optional<Principal> role{};  // none without logins
  std::string user = "asterism", database = "asterism";
  int32_t process_id = 0;
  Address from{};
  std::shared_ptr<SplitProgress> progress{};  // for Requester
};

/// One task at a time. The caller answers every error, its own too, with fail(). Destroying the session rolls its
/// transaction back. Context and client must outlive it.
class Session {
 public:
  Session(Context& context, Client& client, Identity identity);

  /// Runs the statements of a text up to the first error, and commits them unless a transaction block is open.
  Task<SqlStatus> run(std::string text);

  /// The empty name is that of the unnamed statement or portal, which the next one replaces. An oid of 0 leaves a
  /// parameter's type open.
  Task<SqlStatus> prepare(std::string name, std::string text, std::vector<uint32_t> parameter_oids);
  /// `values` has one for each parameter, as Parameters describes them.
  Task<SqlStatus> open_portal(std::string name, std::shared_ptr<const Prepared> prepared, Row values);
  SqlResult<std::shared_ptr<const Prepared>> find_statement(const std::string& name) const;
  SqlResult<std::shared_ptr<Portal>> find_portal(const std::string& name) const;
  void close_statement(const std::string& name) { statements_.erase(name); }
  void close_portal(const std::string& name) { portals_.erase(name); }

  struct Execution {
    /// A feed is suspended as soon as it has sent some rows, if there is a limit.
    std::optional<uint64_t> rows_max{};
    /// finish() comes next. A write that is alone in its transaction is then committed at once, and can be retried.
    bool is_last = false;
  };
  /// Yields the tag, or none if the portal is suspended.
  Task<SqlResult<std::optional<std::string>>> execute(std::shared_ptr<Portal> portal, Execution execution);
  /// Commits, unless a transaction block is open.
  Task<SqlStatus> finish();
  /// Rolls back, or marks a transaction block as failed.
  void fail();

  /// Runs the work until it ends, or destroys it at a cancellation, at statement_timeout or when a permission is gone.
  /// run() and execute() do so themselves; the caller does it for prepare() and open_portal(), which compute constants.
  Task<SqlStatus> supervise(Task<SqlStatus> work);
  /// Ends the running statement with query_canceled, unless it is being committed. Does nothing between statements.
  void cancel() { interrupt("user request"); }

  /// None between transactions.
  std::optional<Transaction::State> transaction_state() const;
  bool has_uncommitted_changes() const {
    return requester_.draft != nullptr || (transaction_ && transaction_->has_rows());
  }
  Settings& settings() { return settings_; }
  const Requester& requester() const { return requester_; }

 private:
  // In session.cc.
  Transaction& transaction();
  void interrupt(std::string_view cause);
  Task<SqlStatus> run_statement(std::shared_ptr<const Script> script, size_t place, std::string& tag);
  Task<SqlResult<std::shared_ptr<const Binding>>> bind(const Script& script, std::shared_ptr<const Syntax> syntax,
                                                       Parameters parameters);
  Task<SqlStatus> bind_portal(Portal& portal, std::shared_ptr<const Syntax> syntax, Parameters parameters);
  std::optional<Columns> columns_of(const Statement& statement) const;
  SqlStatus add_portal(const std::string& name, std::shared_ptr<Portal> portal);
  Task<SqlStatus> start(Portal& portal, bool is_last);
  Task<SqlStatus> advance(Portal& portal, Execution execution, std::optional<std::string>& tag);
  Task<SqlResult<Rows>> next_rows(Portal& portal, uint64_t rows_max);
  Task<SqlResult<uint64_t>> send_rows(Portal& portal, std::optional<uint64_t> rows_max);

  // In reading.cc.
  SqlStatus check_readable(const std::vector<std::shared_ptr<const Relation>>& relations) const;
  SqlStatus check_still_permitted(const Statement& bound) const;
  Task<SqlStatus> check_current(std::vector<std::shared_ptr<const Relation>> relations);
  Task<SqlResult<std::unique_ptr<RowSource>>> open_rows(const Portal& portal, const Query& query);
  Task<SqlStatus> select(Portal& portal, const statement::Select& select);
  Task<SqlStatus> follow(Portal& portal, const statement::Follow& follow);
  Task<SqlStatus> copy_out(Portal& portal, const CopyFormat& format, const Columns& columns);
  Task<SqlStatus> copy_to_parquet(Portal& portal, const statement::Select& select);
  Task<SqlStatus> declare(Portal& portal, const statement::Declare& declare);
  SqlStatus fetch(Portal& portal, const statement::Fetch& fetch);
  Task<SqlStatus> analyze(Portal& portal, const Query& query, std::vector<std::string>& lines);
  Task<SqlStatus> explain(Portal& portal, const statement::Explain& explain);

  // In writing.cc.
  SqlStatus check_may_write(std::string_view command) const;
  Task<SqlStatus> write(Portal& portal, const statement::Write& write, bool is_last);
  Task<SqlStatus> write_alone(Portal& portal, const statement::Write& write);
  Task<SqlStatus> buffer_changes(Portal& portal, const statement::Write& write, size_t& lookups_left);
  Task<SqlStatus> copy_in(Portal& portal, const statement::CopyIn& copy);
  Task<SqlStatus> write_changes();
  SqlStatus check_not_changed(const Query& query);
  Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> iceberg_changes_for(std::shared_ptr<const Relation> table);

  // In defining.cc.
  /// Whether it is CREATE, ALTER or DROP.
  static bool is_definition(const Statement& bound);
  /// Of such a statement, for the audit log.
  static std::string definition_act(const Statement& bound);
  Task<SqlStatus> refresh(Portal& portal, const statement::Refresh& refresh);
  Task<SqlStatus> define(Portal& portal, bool is_last);
  Task<SqlStatus> change_definitions(const Statement& bound);
  Task<SqlStatus> fill_new_table(Portal& portal, const statement::Create& create);
  Task<SqlStatus> commit_draft();
  Task<SqlStatus> commit_with_definitions();

  // In control.cc.
  Task<SqlStatus> perform(Portal& portal, bool is_last);
  Task<SqlStatus> audited(std::string what, Task<SqlStatus> statement);
  Task<SqlStatus> control(Portal& portal, const statement::Transaction& command);
  SqlStatus set_modes(const statement::Transaction& modes);
  SqlStatus use_savepoint(Portal& portal, const statement::Transaction& command);
  Task<SqlStatus> commit();
  void roll_back();
  void end_transaction();
  void warn_of_definitions() const;
  SqlStatus set(Portal& portal, const statement::Set& set);
  SqlStatus show(Portal& portal, const statement::Show& show);
  SqlStatus release(Portal& portal, const statement::Release& release);

  Context& context_;
  Client& client_;
  const Identity identity_;
  Settings settings_;
  Requester requester_;
  std::optional<Transaction> transaction_;
  std::map<std::string, std::shared_ptr<const Prepared>> statements_;
  std::map<std::string, std::shared_ptr<Portal>> portals_;

  // Of the task that supervise() runs.
  Instant deadline_ = Instant::never();   // by statement_timeout
  std::string_view interruption_;         // its cause; empty if there is none
  bool is_committing_ = false;            // its changes may have taken effect, so it runs to its end
  std::weak_ptr<const Binding> running_;  // its statement, once that is bound
  WaitQueue supervisor_;
};

}  // namespace asterism::streams::session
