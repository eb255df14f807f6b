// Calls between the nodes of a cluster: per direction and pair of nodes one pipelined connection, and one for
// heartbeats.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "engine/base/id.h"
#include "engine/base/log.h"
#include "engine/ports/network.h"
#include "engine/ports/random.h"
#include "engine/runtime/task_group.h"

namespace asterism {

namespace rpc {
class Header;
}

/// Names a handler. Each layer owns a range: 1–99 cluster, 100–199 tables.
using RpcMethod = uint16_t;

/// Under load, frames of a lower class wait for those of a higher one. Those of `heartbeat` must be small, like their
/// replies: they have a connection of their own, so that no large frame delays them on a slow link.
enum class RpcPriority : uint8_t { heartbeat, control, request, bulk };

/// How long these bytes may take on the slowest link that nodes work with. For the deadline of a call that is retried.
constexpr Duration slowest_transfer(uint64_t bytes) { return Duration(1s) * bytes / (512 << 10); }

struct RpcRequest {
  NodeId from;
  Bytes payload;
  Instant deadline;
};

struct RpcOptions {
  NodeId self;
  std::string cluster;  // connections from and to nodes of another cluster are refused
  Duration connect_timeout = 1s;
  Duration reconnect_delay_least = 20ms;
  Duration reconnect_delay_most = 500ms;
  size_t max_queued_bytes = 64 << 20;  // towards one peer; more is refused with `overloaded`
  size_t max_serving = 4096;           // requests of one connection under way; more are not read
};

/// Both ends of every conversation of one core with the other nodes. Handlers run as tasks of this object: destroying
/// it cancels them. Used by one core.
class Rpc {
 public:
  using Handler = std::function<Task<Result<Bytes>>(RpcRequest)>;

  Rpc(RpcOptions options, Executor& executor, Network& network, Random& random, Log log);
  ~Rpc();

  /// Register all handlers before listen(). A method without a handler answers `unsupported`.
  void handle(RpcMethod method, Handler handler);
  Status listen(const Address& address);
  /// Cancels every handler and connection: nothing that a handler refers to is used after this.
  void stop();

  /// Where a node is. A node that calls says where it listens, and can be called back without this: a node that lost
  /// its state is found by the others. Calls to any other node never named fail with `not_found`.
  void set_peer(NodeId node, const Address& address);
  void remove_peer(NodeId node);
  /// From now on no call goes to that node. Of its own calls only pings are answered, which tell it that it is out.
  void shun(NodeId node);
  const std::set<NodeId>& shunned() const { return shunned_; }

  /// Errors: `unavailable` where the request was certainly not delivered; `closed` or `timeout` where it may have been;
  /// `overloaded` where the queue is full; `too_large` beyond 64 MiB either way; and whatever the handler failed with.
  /// A call to oneself takes no socket.
  Task<Result<Bytes>> call(NodeId to, RpcMethod method, Bytes payload, Instant deadline,
                           RpcPriority priority = RpcPriority::request);
  /// The same with a payload in pieces, which are not copied on their way to another node.
  Task<Result<Bytes>> call_shared(NodeId to, RpcMethod method, Buffers payload, Instant deadline, RpcPriority priority);
  /// The answers, in the order of the nodes. So many calls are under way at once, and each may take `limit`.
  static constexpr size_t called_at_once = 64;
  Task<std::vector<Result<Bytes>>> call_all(std::vector<NodeId> nodes, RpcMethod method, Bytes payload, Duration limit,
                                            RpcPriority priority = RpcPriority::request);
  /// Sends and forgets; lost where there is no connection within the reconnect delay or the queue is full.
  void send(NodeId to, RpcMethod method, Bytes payload, RpcPriority priority = RpcPriority::control);
  void send_shared(NodeId to, RpcMethod method, Buffers payload, RpcPriority priority = RpcPriority::control);

  /// A connection is opened by the first call, and closed after a minute or two without one.
  bool connected(NodeId node) const;
  /// Gives the connections to a peer up; calls under way fail with `closed` and a new one is opened on demand.
  void reset(NodeId node);

  /// `alive`: the node has opened a connection to this one. Otherwise a connection to it has failed, or a call has
  /// timed out. This node's own id: it moves large data. The listener must not call this object.
  void on_sign(std::function<void(NodeId, bool alive)> listener) { on_sign_ = std::move(listener); }
  /// Called when the node at the other end of a connection is known. False ends the connection.
  void on_stream(std::function<bool(Stream&, NodeId)> listener) { on_stream_ = std::move(listener); }
  struct Counters {
    uint64_t messages_sent = 0;  // requests and replies
  };
  Counters counters() const { return {.messages_sent = messages_sent_}; }

 private:
  enum class Lane : uint8_t { data, heartbeats };
  struct Connection;
  struct Peer;
  struct Pending;
  class PendingCalls;

  Task<Result<Bytes>> call_self(RpcMethod method, Bytes payload, Instant deadline);
  template <class Payload>
  Task<Result<Bytes>> call_peer(NodeId to, RpcMethod method, Payload payload, Instant deadline, RpcPriority priority);
  template <class Payload>
  void send_to_peer(NodeId to, RpcMethod method, Payload payload, RpcPriority priority);
  Task<void> accept_loop();
  Task<void> serve(std::unique_ptr<Stream> stream);
  Task<void> serve_request(std::shared_ptr<Connection> connection, uint64_t request, RpcMethod method, RpcRequest call,
                           bool wants_reply);
  Task<void> peer_loop(Peer& peer);
  Task<Status> converse(Peer& peer, Stream& stream);
  Task<Status> read_replies(Peer& peer, Stream& stream);
  Status check_release(const rpc::Header& hello);
  Task<void> write_loop(std::shared_ptr<Connection> connection, Stream& stream);
  Task<Result<Bytes>> dispatch(RpcMethod method, RpcRequest request);
  Peer* find(NodeId node, Lane lane) const;
  Peer* find_or_open(NodeId node, RpcPriority priority);
  void forget_connections(NodeId node);
  void check_data_lane(NodeId node);
  void tell_sign(NodeId node, bool alive) const;

  RpcOptions options_;
  Executor& executor_;
  Network& network_;
  Random& random_;
  Log log_;
  struct Registered {
    Handler handler;
    LoopAccount account = 0;
  };
  std::map<RpcMethod, Registered> handlers_;
  std::unique_ptr<Listener> listener_;
  Address listens_at_;
  std::map<NodeId, Address> addresses_;
  std::set<NodeId> shunned_;
  std::set<NodeId> too_old_;                                        // the log has named them
  std::map<std::pair<NodeId, Lane>, std::unique_ptr<Peer>> peers_;  // from their first use on
  std::function<void(NodeId, bool)> on_sign_;
  std::function<bool(Stream&, NodeId)> on_stream_;
  uint64_t messages_sent_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism
