// One WebSocket of a client: its calls, and what it has subscribed to.
#pragma once

#include <deque>

#include "gateway/websocket_connection.h"
#include "ledger/ethereum/served_chain.h"
#include "runtime/task_group.h"

namespace asterism::ledger {

class ClientSocket {
 public:
  static constexpr size_t subscriptions_max = 100;
  /// Logs that can be taken back.
  static constexpr size_t told_max = 1000;

  /// All must outlive it.
  ClientSocket(WebSocketConnection& socket, ServedChain& chain, Caller caller, Executor& executor)
      : socket_(socket), chain_(chain), caller_(std::move(caller)), tasks_(executor) {}

  /// Until the client goes away, or its user may not log in any more. In that case the last message is an error.
  Task<void> run();

 private:
  struct Subscription {
    FilterKind kind = FilterKind::blocks;
    json::object criteria{};  // of logs
  };

  void end(Status reason);
  bool has_ended();
  Task<void> answer_calls();
  Task<Bytes> subscribe(json::value parameters);
  Bytes unsubscribe(const json::value& parameters);
  Task<void> follow();
  Task<void> take_back(uint64_t head);
  Task<void> tell_blocks(uint64_t from, uint64_t to);
  Task<void> tell_transactions(uint64_t from, uint64_t to);
  Task<void> tell(std::string id, Bytes result);
  Task<json::value> ask(std::string method, json::value parameters);

  WebSocketConnection& socket_;
  ServedChain& chain_;
  const Caller caller_;
  std::map<std::string, Subscription> subscriptions_;
  uint64_t next_ = 1;
  /// A log that a subscriber has heard of.
  struct Told {
    std::string subscription;
    json::value log;  // an object
  };
  std::deque<Told> told_;                   // the latest, to be taken back where the chain goes back
  std::optional<ServedChain::News> known_;  // what subscribers have heard of
  std::optional<Status> end_;               // set once; the client is told an error
  WaitQueue ending_;
  TaskGroup tasks_;
};

}  // namespace asterism::ledger
