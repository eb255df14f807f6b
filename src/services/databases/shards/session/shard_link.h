// A routed session's own session with the server of one shard.
#pragma once

#include <deque>

#include "services/databases/proxy/gateway.h"
#include "services/databases/shards/routing/layout.h"
#include "services/databases/shards/routing/requests.h"
#include "services/databases/shards/routing/type_ids.h"
#include "services/databases/shards/session/message_pipe.h"

namespace asterism::databases::shards {

/// What the server has answered, beside the messages that were passed on.
struct Reply {
  std::string tag{};  // the command tag of the last batch that passes anything on
  std::vector<std::vector<std::optional<std::string>>> rows{};
  std::vector<uint32_t> parameter_types{};
  size_t columns = 0;  // of the last RowDescription
  bool is_suspended = false;
  bool awaits_copy = false;  // the server waits for the data of a COPY FROM

  /// Returns the first value of the last row; empty for NULL.
  std::string value() const { return rows.empty() || rows.back().empty() ? "" : rows.back()[0].value_or(""); }
};

/// Requests are queued in batches, each of which the server ends with ReadyForQuery.
class ShardLink {
 public:
  struct Batch {
    std::string_view shown{};  // the types of the answers that are passed on
    bool keeps_rows = false;
    uint64_t parses = 0;  // the id of the statement that the batch prepares
  };

  /// The references must outlive the link.
  ShardLink(Executor& executor, WaitQueue& arrived, MessagePipe& client)
      : pipe(executor, arrived), arrived_(arrived), client_(client), relaying_(executor) {}

  /// The answers to the login are the first batch.
  void log_in(Gateway& gateway, Sessions::Client client, std::string instance, bool is_for_replicas, Batch greeting);
  /// Why no server has taken the login.
  const Status& refusal() const { return refusal_; }

  /// Ends a batch whose requests are already in the pipe.
  void end_batch(Batch batch) { batches_.push_back(batch); }
  void queue(std::string_view sql, Batch batch);
  void queue(std::string_view sql) { queue(sql, {}); }
  /// Passes on the answers that have come, until the audience's pipe is full. Errors end the session.
  Status poll(MessagePipe& audience);
  /// Sends the batches, and waits for their ends or for the start of a COPY FROM. Fails with the server's first error.
  Task<Result<Reply>> finish(MessagePipe& audience);
  Task<Result<Reply>> finish() { return finish(client_); }
  /// Queues the SQL, and yields its rows.
  Task<Result<Reply>> ask(std::string_view sql);
  bool is_busy() const { return !batches_.empty(); }
  bool has_error() const { return !outcome_; }
  bool is_lost() const { return is_lost_ || pipe.has_ended(); }
  bool is_in_failed_transaction() const { return transaction_status_ == 'E'; }
  NodeId node() const { return node_; }
  wire::CancelKey key() const { return key_; }

  MessagePipe pipe;
  std::set<uint64_t> statements;  // ids of the statements that the server has prepared
  Bytes closes;                   // Close messages for the next batch of the extended protocol
  uint64_t replayed = 0;          // the number of the session's last setting that the server has
  TypeIds type_ids;
  std::shared_ptr<const Layout> typed_layout;  // the layout that `type_ids` was built for

 private:
  Task<void> relay(Gateway& gateway, Sessions::Client client, std::string instance, bool is_for_replicas);
  Status take(const wire::Message& answer, MessagePipe& audience);
  Status note(const wire::Message& answer, const Batch& batch);

  WaitQueue& arrived_;
  MessagePipe& client_;
  std::deque<Batch> batches_;
  Result<Reply> outcome_;
  size_t kept_bytes_ = 0;  // size of the rows in `outcome_`
  Status refusal_;
  NodeId node_;
  wire::CancelKey key_;
  char transaction_status_ = 'I';
  bool is_lost_ = false, has_shown_notice_ = false;
  TaskGroup relaying_;
};

}  // namespace asterism::databases::shards
