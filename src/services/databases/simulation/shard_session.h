// A connection's transaction with the model's shard, and the SQL of routers, resolvers and splits.
#pragma once

#include "services/databases/server/link.h"
#include "services/databases/simulation/server.h"

namespace asterism::databases::model {

class ShardSession {
 public:
  /// The references must outlive the session.
  ShardSession(Server& server, Backend& backend, Link& link) : server_(server), backend_(backend), link_(link) {}
  ~ShardSession() { end_transaction(); }

  /// Answers the SQL, or returns false if it is not about shards. Errors end the session.
  Task<Result<bool>> answer(std::string text);

 private:
  // A Step fails with the same errors as execute().
  using Step = Task<Status> (ShardSession::*)(std::string);
  static Step step_for(std::string_view statement);

  const ShardData& data();
  void show(const TextRow& row);
  void write(Effect effect);
  bool is_locked(const std::string& table, bool wants_alone);
  Task<Status> lock(std::string table, bool alone);
  Task<Status> store(std::vector<Effect> effects);
  void end_transaction();

  // Statements that control transactions.
  Task<Status> nothing(std::string statement);
  Task<Status> begin(std::string statement);
  Task<Status> commit(std::string statement);
  Task<Status> roll_back(std::string statement);
  Task<Status> prepare(std::string statement);
  Task<Status> end_prepared(std::string statement);
  Task<Status> show_id(std::string statement);
  Task<Status> limit_waits(std::string statement);
  // Statements of clients and routers.
  Task<Status> install(std::string statement);
  Task<Status> show_version(std::string statement);
  Task<Status> update(std::string statement);
  Task<Status> select(std::string statement);
  Task<Status> decide(std::string statement);
  Task<Status> lock_decisions(std::string statement);
  // Statements of views.
  Task<Status> list_shards(std::string statement);
  // Statements of resolvers.
  Task<Status> list_prepared(std::string statement);
  Task<Status> show_outcome(std::string statement);
  Task<Status> forget_decisions(std::string statement);
  // Statements of splits.
  Task<Status> claim(std::string statement);
  Task<Status> change_source(std::string statement);
  Task<Status> announce_move(std::string statement);
  Task<Status> add_to_map(std::string statement);
  Task<Status> list_copies(std::string statement);
  Task<Status> copy_out(std::string statement);
  Task<Status> take_changes(std::string statement);
  Task<Status> copy_in(std::string statement);
  Task<Status> show_one(std::string statement);

  Server& server_;
  Backend& backend_;
  Link& link_;
  Bytes answers_;
  ShardTransaction transaction_;
  bool is_in_block_ = false, limits_waits_ = false;
  std::optional<ShardData> snapshot_;
};

}  // namespace asterism::databases::model
