// One WebSocket of a client: its calls, and what it has subscribed to.
#pragma once

#include <deque>

#include "engine/runtime/task_group.h"
#include "front/http/websocket_connection.h"
#include "services/ledgers/ethereum/served_chain.h"

namespace asterism::ledgers {

class ClientSocket {
 public:
  static constexpr size_t subscriptions_max = 100;
  /// Logs that can be taken back.
  static constexpr size_t told_max = 1000;
  /// Blocks whose hashes are kept, to find where the chain has gone back to.
  static constexpr size_t recent_blocks_max = 1024;

  /// All must outlive it.
  ClientSocket(WebSocketConnection& socket, ServedChain& chain, Caller caller, Executor& executor)
      : socket_(socket), chain_(chain), caller_(std::move(caller)), tasks_(executor) {}

  /// Until the client goes away, its user may not log in any more, or a subscription would miss something. In the
  /// latter two cases the last message is an error.
  Task<void> run();

 private:
  struct Subscription {
    FilterKind kind = FilterKind::blocks;
    json::object criteria{};  // of logs
  };

  using News = ServedChain::News;
  /// The chain at one moment.
  struct Tip {
    Hash instance;       // another one after each reset
    uint64_t first = 0;  // the number of the block that the chain began with
    uint64_t head = 0;
    Hash hash;  // of the head
  };

  void end(Status reason);
  bool has_ended();
  Task<void> answer_calls();
  Task<Bytes> subscribe(json::value parameters);
  Bytes unsubscribe(const json::value& parameters);
  Task<Status> begin_following();
  Task<void> follow();
  Task<Status> tell_news();
  Task<Result<bool>> go_back_to_chain(Tip tip, uint64_t head);
  Task<Result<bool>> go_back_to_unchanged_block();
  Task<void> take_back_logs();
  Task<Result<bool>> tell_next_block();
  Task<Result<bool>> tell_logs(std::string id, json::object criteria, Hash block);
  Task<Status> tell_transactions(uint64_t from, uint64_t to);
  Task<void> tell(std::string id, Bytes result);
  std::vector<std::string> subscribers(FilterKind kind) const;

  // These wait while the chain does not answer. Their errors end the subscriptions.
  Task<Result<News>> news_since(News known);
  Task<Result<json::value>> ask(std::string method, json::value parameters);
  Task<Result<Tip>> ask_tip();
  Task<Result<json::value>> ask_block(uint64_t number);
  Task<Result<bool>> is_in_chain(uint64_t number, Hash hash);

  WebSocketConnection& socket_;
  ServedChain& chain_;
  const Caller caller_;
  std::map<std::string, Subscription> subscriptions_;
  uint64_t next_ = 1;
  /// A log that a subscriber has heard of.
  struct Told {
    std::string subscription;
    uint64_t block = 0;
    json::object log;
  };
  bool following_ = false;     // the members down to `recent_` are valid only then
  std::deque<Told> told_;      // the latest, to be taken back where the chain goes back
  News known_;                 // as of this news, the blocks before `next_block_` were in the chain
  Hash instance_;              // as in Tip
  uint64_t first_block_ = 0;   // likewise
  uint64_t next_block_ = 0;    // the first that subscribers have not heard of
  std::deque<Hash> recent_;    // the hashes of the blocks just before that one
  std::optional<Status> end_;  // set once; the client is told an error
  WaitQueue ending_;
  TaskGroup tasks_;
};

}  // namespace asterism::ledgers
