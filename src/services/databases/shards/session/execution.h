// Runs a client's statements on the shards that their plans name.
#pragma once

#include "services/databases/shards/routing/plan.h"
#include "services/databases/shards/session/gathering.h"

namespace asterism::databases::shards {

struct PreparedStatement {
  explicit PreparedStatement(Statement parsed) : statement(std::move(parsed)), control(control_of(statement)) {}

  /// Whether the statement may return rows. Otherwise a row limit has no meaning.
  bool may_return_rows() const;

  const Statement statement;
  const Control control;
  uint64_t id = 0;                     // the id under which the servers keep the statement; 0: they do not
  std::vector<uint32_t> types{};       // the parameters' types, as the client has given them
  std::vector<uint32_t> inferred{};    // the same types, or else as a server has described them
  ShardedDatabase::LayoutView layout;  // the layout that the plan refers to
  uint64_t temporary_changes = 0;      // the session's count of such changes when the plan was made
  Plan plan;
  size_t kept_bytes = 0;
};

/// Where the rest of a portal's or a cursor's rows is.
struct RowSource {
  size_t shard = 0;           // a shard or the gatherer
  uint64_t writes = 0;        // the transaction's writes before the read began
  bool has_all_rows = false;  // the gatherer needs no shard any more
};

/// One execution of a statement.
struct Call {
  PreparedStatement& prepared;
  const BindRequest* bind = nullptr;  // null in the simple protocol
  bool describes = false;             // the client awaits a description of the rows
  uint32_t rows_max = 0;
  std::string_view portal{};  // the portal's name on the server
  bool is_last = false;       // the last statement of the client's request

  Arguments arguments() const;
};

struct Outcome {
  std::string tag{};
  bool is_suspended = false;
  RowSource source{};
};

/// Rows, descriptions and notices go to the client. Errors are those of sql_errors.h.
class Execution {
 public:
  /// The references must outlive this object.
  Execution(SessionShards& shards, Gathering& gathering, MessagePipe& client)
      : shards_(shards), gathering_(gathering), client_(client) {}

  /// Routes and runs a statement that does not control the session.
  Task<Result<Outcome>> run(const Call& call);
  /// Runs the statement unchanged on that shard or on the gatherer.
  Task<Result<Outcome>> run_at(RowSource source, const Call& call);
  /// Resumes a suspended portal.
  Task<Result<Outcome>> resume(RowSource source, ExecuteRequest request);
  /// Has a server parse the statement. `shown`: the message types of the answers to a Describe that the client gets; a
  /// portal is described if the call has a Bind. Only the first shard has the temporary tables, and the ids of types
  /// that the client knows.
  Task<Status> check(const Call& call, std::string_view shown, size_t shard = 0);
  /// Describes to the client a cursor that DECLARE has created.
  Task<Status> describe_cursor(std::string_view name, size_t shard);
  /// Queues a Close of the statement for each server that has prepared it.
  void close(const PreparedStatement& prepared);
  void forget_temporary_names() { temporary_.clear(); }

 private:
  Task<Result<Plan>> make_plan(const Statement& statement, ShardedDatabase::LayoutView layout);
  Task<Result<Route>> choose_route(const Call& call);
  Task<Result<ShardedDatabase::LayoutView>> current_layout();
  std::vector<size_t> shards_on(const Route& route, const Plan& plan) const;
  ShardSet used_by(const Route& route) const;
  void count_load(size_t shard, const KeyTerm* key, const Call& call);
  void count_loads(const Route& route, const Call& call);
  Task<Result<Outcome>> follow(Route route, const Call& call);
  Task<Result<ShardLink*>> enter(size_t shard, const Call& call, bool is_sent_next = false);
  uint64_t queue_parse(ShardLink& link, const PreparedStatement& prepared);
  void queue_call(ShardLink& link, const Call& call, std::string_view shown);
  void queue_piece(ShardLink& link, const Piece& piece, const Call& call, ShardLink::Batch batch);
  Task<Result<Outcome>> await_outcome(RowSource source);
  Task<Result<Reply>> await_reply(size_t shard);
  Task<Status> check_gatherer(const Plan& plan);
  Task<Result<Outcome>> gather(const Call& call);
  Task<Result<Outcome>> run_on_each(const Call& call);
  Task<Result<Outcome>> insert_rows(const Call& call);
  Task<Result<Outcome>> insert_selection(const Call& call);
  Task<Result<Outcome>> copy_rows(const Call& call);
  Task<Result<Outcome>> write_reference(const Call& call);
  Task<Result<Outcome>> define(const Call& call);
  Task<Result<Outcome>> maintain(const Call& call);
  void explain_route(const Route& route);

  SessionShards& shards_;
  Gathering& gathering_;
  MessagePipe& client_;
  TemporaryNames temporary_;
  uint64_t temporary_changes_ = 0;
  bool has_last_value_ = true;  // the first shard has run the latest write
};

}  // namespace asterism::databases::shards
