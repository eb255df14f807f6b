// The links of a routed session, and its transaction on them.
#pragma once

#include "services/databases/shards/routing/commit.h"
#include "services/databases/shards/routing/controls.h"
#include "services/databases/shards/session/shard_link.h"
#include "services/databases/shards/session/sharded_database.h"

namespace asterism::databases::shards {

/// Errors are those of sql_errors.h. After an SQL error, the session calls abort().
class SessionShards {
 public:
  enum class Phase : uint8_t {
    idle,      // a statement commits by itself
    implicit,  // the transaction ends with the client's request
    block,
    failed,  // a block that can only be rolled back
  };

  /// The references must outlive this object. `client` has no stream.
  SessionShards(ShardedDatabase& of, Sessions::Client client, bool is_for_replicas, WaitQueue& arrived,
                MessagePipe& client_pipe);
  ~SessionShards() { end_use(); }

  /// Returns the number of shards in the layout of the latest routed statement.
  size_t count() const { return layout_ ? layout_->map.size() : 1; }
  const std::string& name_of(size_t shard) const;
  void route_by(ShardedDatabase::LayoutView layout) { layout_ = std::move(layout); }
  /// Returns false while a split holds one of the shards. Otherwise no split changes them until end_use().
  bool begin_use(ShardSet shards);
  /// Releases the shards of begin_use(). The end of a transaction releases them too.
  void end_use() { database.leave(use_); }
  /// Returns the index of a second link with the first shard, whose postgres_fdw reads through the other links.
  size_t gatherer() const { return shards_max; }
  /// Returns null if the link is not open.
  ShardLink* link(size_t shard) const { return links_[shard].get(); }
  /// Opens the first shard's link, and passes the server's greeting to the client. Errors: those of
  /// Gateway::relay_to_shard() if link(0)->refusal() has them.
  Task<Status> open_first();
  /// Opens the links to these shards in parallel. This may make the database forget its layout.
  Task<Status> open(std::vector<size_t> shards);
  /// Brings the link up to date with the session's settings and transaction, partly by batches that are only queued.
  /// `shares_batch`: the caller goes on with a batch of the extended protocol that keeps no statement, which BEGIN may
  /// join.
  Task<Result<ShardLink*>> enter(size_t shard, bool reads_data, bool shares_batch = false);
  /// Returns the shard of the latest statement if its link is open, and else the first shard.
  size_t nearest() const;
  /// Waits for all queued batches. Yields the replies of `shards`.
  Task<Result<std::vector<Reply>>> finish(std::vector<size_t> shards);

  Phase phase() const { return phase_; }
  /// Returns the transaction's shards, in the order in which it has reached them.
  const std::vector<size_t>& joined() const { return joined_; }
  /// The id is unique in the cluster.
  uint64_t transaction_id() const { return transaction_id_; }
  /// A shard begins the transaction when it is first entered.
  void begin(Phase phase, std::string_view sql = "BEGIN");
  /// Begins an implicit transaction, unless one is open.
  void need_transaction();
  /// Like need_transaction(), but the new transaction has one snapshot on each shard.
  void need_snapshots();
  /// Runs the entry on all shards of the transaction except `done_on`, and keeps it for shards that join later.
  Task<Status> replay(Replayed entry, std::optional<size_t> done_on = {});
  Task<Status> release(std::string_view savepoint, std::string_view sql);
  Task<Status> roll_back_to(std::string_view savepoint, std::string_view sql);
  Task<Status> commit(bool chains = false);
  Task<Status> roll_back(bool chains = false);
  Task<Status> abort();
  /// Rolls back the gatherer's transaction, whose locks on the mirrors would block DDL.
  Task<Status> leave_gatherer();
  /// Runs DISCARD ALL on each link.
  Task<Status> discard_all();
  /// Cancels the statements that the links are running.
  Task<void> cancel();

  ShardedDatabase& database;
  ReplayLog log;
  /// The secret by which the gatherer's connections name the session.
  const uint64_t secret;
  /// What the transaction has done.
  struct Deeds {
    bool has_defined = false, has_distributed = false;
    uint64_t writes = 0;                     // the number of statements that wrote
    ShardedDatabase::LayoutView own_layout;  // the layout with the transaction's DDL; null until it is needed
  } deeds;

 private:
  void log_in(size_t shard, ShardLink::Batch greeting);
  Task<Status> check_version(size_t shard);
  Task<Status> replay_session(ShardLink& link);
  Task<Status> run_on_joined(std::string_view sql);
  Task<Status> seal_definitions();
  Task<std::vector<Commit::Answer>> carry_out(const std::vector<Commit::Order>& orders);
  void end_transaction(bool commits, bool chains);

  const Sessions::Client client_;
  const bool is_for_replicas_;
  WaitQueue& arrived_;
  MessagePipe& client_pipe_;
  std::vector<std::unique_ptr<ShardLink>> links_;
  ShardedDatabase::LayoutView layout_;
  ShardGate::Use use_;
  size_t latest_ = 0;
  Phase phase_ = Phase::idle;
  std::string begin_sql_;
  uint64_t transaction_id_ = 0;
  std::vector<size_t> joined_;
  std::optional<size_t> read_shard_;  // the first shard whose data the transaction has read
  bool may_span_ = false;             // the transaction's isolation allows reading more than one shard
  bool has_own_snapshots_ = false;
  bool is_ending_ = false;  // the transaction's outcome is decided
};

}  // namespace asterism::databases::shards
