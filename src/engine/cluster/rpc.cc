#include "engine/cluster/rpc.h"

#include <algorithm>
#include <array>
#include <deque>
#include <unordered_map>

#include "engine/base/retry.h"
#include "engine/base/utf8.h"
#include "engine/cluster/cluster_state.h"
#include "engine/cluster/peer_directory.h"
#include "engine/cluster/rpc_frame.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/ports/tls_upgrade.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"

namespace asterism {

constexpr size_t read_bytes = 256 << 10;
constexpr size_t write_batch_bytes = 1 << 20;
/// After so many writes without them, bulk frames go before requests: a flood of records must not stop files and jobs.
constexpr size_t batches_without_bulk_max = 2;
constexpr size_t max_error_bytes = 4096;
/// A node of a large cluster would otherwise keep a connection to every node that it has ever called.
constexpr Duration close_unused_after = 60s;
/// Pings find a dead node sooner. This is for a path that drops the packets of one connection only.
constexpr Duration unacknowledged_limit = 20s;
/// So much data in one write, or of one frame that is still arriving, can fill the queue of a slow link.
constexpr size_t large_write_bytes = 1 << 20, large_read_bytes = 256 << 10;
/// No node has a handler for it.
constexpr RpcMethod no_method = 0;

static size_t payload_size(const Bytes& payload) { return payload.size(); }
static size_t payload_size(const Buffers& payload) { return size_of(payload); }

/// Null on a network whose nodes keep their addresses.
static PeerDirectory* directory_of(Network& network) { return dynamic_cast<PeerDirectory*>(&network); }

static void add_log_end(rpc::Header& heartbeat, Network& network) {
  if (const PeerDirectory* directory = directory_of(network)) heartbeat.set_log_end(directory->own_log_end());
}

/// What waits to be written on one connection.
struct Rpc::Connection {
  /// Frames one after another. Small payloads are copied in; a large one follows them, and ends the chunk.
  struct Chunk {
    Bytes bytes;
    Buffers payload{};
  };
  static constexpr size_t full_chunk_bytes = 64 << 10;

  std::array<std::deque<Chunk>, 4> queues;  // by priority
  size_t queued_bytes = 0;
  size_t batches_without_bulk = 0;  // in a row, although bulk frames waited
  size_t serving = 0;
  bool closed = false;
  Bytes spare;  // an empty buffer to use again
  WaitQueue writer;
  WaitQueue reader;

  void push(const rpc::Header& header, Bytes payload, RpcPriority priority) {
    if (payload.size() >= BufferWriter::shared_bytes_min) return push(header, pieces_of(std::move(payload)), priority);
    Chunk& chunk = open_chunk(priority);
    const size_t before = chunk.bytes.size();
    append_rpc_head(chunk.bytes, header, payload);
    chunk.bytes += payload;
    queued_bytes += chunk.bytes.size() - before;
    writer.wake_one();
  }
  void push(const rpc::Header& header, Buffers payload, RpcPriority priority) {
    Chunk& chunk = open_chunk(priority);
    const size_t before = chunk.bytes.size(), size = size_of(payload);
    append_rpc_head(chunk.bytes, header, payload);
    queued_bytes += chunk.bytes.size() - before + size;
    if (size >= BufferWriter::shared_bytes_min)
      chunk.payload = std::move(payload);
    else
      for (const Buffer& piece : payload) chunk.bytes += piece.view();
    writer.wake_one();
  }
  std::deque<Chunk>& queue_of(RpcPriority priority) { return queues[static_cast<size_t>(priority)]; }
  Chunk& open_chunk(RpcPriority priority) {
    auto& queue = queue_of(priority);
    if (queue.empty() || !queue.back().payload.empty() || queue.back().bytes.size() >= full_chunk_bytes)
      queue.push_back({.bytes = std::exchange(spare, {})});
    return queue.back();
  }
  std::vector<Chunk> take_batch() {
    std::vector<Chunk> batch;
    size_t bytes = 0;
    const auto take_from = [&](RpcPriority priority) {
      auto& queue = queue_of(priority);
      const size_t before = batch.size();
      for (; !queue.empty() && bytes < write_batch_bytes; queue.pop_front()) {
        bytes += queue.front().bytes.size() + size_of(queue.front().payload);
        batch.push_back(std::move(queue.front()));
      }
      return batch.size() > before;
    };
    take_from(RpcPriority::heartbeat);
    take_from(RpcPriority::control);
    if (batches_without_bulk < batches_without_bulk_max) take_from(RpcPriority::request);
    const bool bulk_has_gone = take_from(RpcPriority::bulk);
    take_from(RpcPriority::request);
    batches_without_bulk = bulk_has_gone || queue_of(RpcPriority::bulk).empty() ? 0 : batches_without_bulk + 1;
    queued_bytes -= bytes;
    if (!batch.empty()) reader.wake_one();
    return batch;
  }
  void use_again(Bytes buffer) {
    if (buffer.capacity() > 2 * full_chunk_bytes) return;
    buffer.clear();
    spare = std::move(buffer);
  }
  /// Waiting tasks see that it has ended.
  void end() {
    closed = true;
    writer.wake_all();
    reader.wake_all();
  }
};

/// A call that waits for its reply. Lives in the frame of the call.
struct Rpc::Pending {
  Peer& peer;
  OneShot<Bytes>::Sender sender;
  Timer timer;
  uint64_t id = 0;  // 0 once it has its outcome

  Pending(Peer& of, OneShot<Bytes>::Sender s, Executor& executor) : peer(of), sender(std::move(s)), timer(executor) {}
  ~Pending();
  void finish(Result<Bytes> outcome);
};

/// The calls to one peer that wait. An id names a slot and says how often it was used before, so that a late reply
/// matches no call.
class Rpc::PendingCalls {
 public:
  static constexpr uint64_t most_slots = uint64_t{1} << 20;

  /// 0 where too many wait.
  uint64_t add(Pending& call) {
    if (free_.empty()) {
      if (slots_.size() == most_slots) return 0;
      free_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.emplace_back();
    }
    const uint32_t slot = free_.back();
    free_.pop_back();
    slots_[slot].call = &call;
    return ++slots_[slot].uses * most_slots + slot;
  }
  Pending* find(uint64_t id) const {
    const uint64_t slot = id % most_slots;
    if (slot >= slots_.size() || slots_[slot].uses != id / most_slots) return nullptr;
    return slots_[slot].call;
  }
  void remove(uint64_t id) {
    slots_[id % most_slots].call = nullptr;
    free_.push_back(static_cast<uint32_t>(id % most_slots));
  }
  bool empty() const { return free_.size() == slots_.size(); }
  void finish_all(ErrorCode code, const char* why) {
    for (size_t i = 0; i < slots_.size(); ++i)
      if (slots_[i].call != nullptr) slots_[i].call->finish(fail(code, "{}", why));
  }

 private:
  struct Slot {
    Pending* call = nullptr;
    uint64_t uses = 0;
  };
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_;
};

struct Rpc::Peer {
  NodeId node;
  Lane lane;
  Address address;
  std::shared_ptr<Connection> connection;  // frames may queue here before the stream is up
  bool up = false;
  bool is_used = false;          // since close_when_unused() has looked
  bool was_unused = false;       // so the conversation has ended
  bool may_have_served = false;  // the other end, in this conversation
  uint32_t failures = 0;         // of attempts to connect
  Stream* stream = nullptr;      // while a conversation goes on
  std::string tls_failure;       // the last one that was logged since the peer was up
  PendingCalls pending;
  WaitQueue demand;
  WaitQueue reachable;  // ends the pause before the next attempt to connect
  TaskGroup tasks;

  Peer(NodeId n, Lane its_lane, Address at, Executor& executor)
      : node(n), lane(its_lane), address(std::move(at)), tasks(executor) {
    connection = std::make_shared<Connection>();
  }
  ~Peer() { pending.finish_all(ErrorCode::closed, "the node is no longer known"); }

  /// Only an operator mends a certificate, so the log names each new cause once.
  void log_if_tls_failure(const Log& log, const Error& error) {
    if (!error.message.starts_with(tls_error_prefix) || error.message == tls_failure) return;
    tls_failure = error.message;
    log.warning("cannot connect to node {}: {}", node, error.message);
  }

  /// Frames that come afterwards wait for the next connection.
  Task<void> close_when_unused() {
    do co_await sleep_for(close_unused_after);
    while (std::exchange(is_used, false) || !pending.empty() || connection->queued_bytes > 0);
    was_unused = true;
    up = false;
    std::exchange(connection, std::make_shared<Connection>())->end();
  }
};

Rpc::Pending::~Pending() {
  if (id != 0) peer.pending.remove(id);
}

void Rpc::Pending::finish(Result<Bytes> outcome) {
  peer.pending.remove(std::exchange(id, 0));
  timer.cancel();
  sender.send(std::move(outcome));
}

Rpc::Rpc(RpcOptions options, Executor& executor, Network& network, Random& random, Log log)
    : options_(std::move(options)),
      executor_(executor),
      network_(network),
      random_(random),
      log_(std::move(log)),
      tasks_(executor) {}

Rpc::~Rpc() { stop(); }

void Rpc::stop() {
  tasks_.cancel();
  peers_.clear();
  addresses_.clear();
  listener_.reset();
}

void Rpc::handle(RpcMethod method, Handler handler) {
  ASSERT(!handlers_.contains(method));
  handlers_[method] = {.handler = std::move(handler), .account = thread_work.account};
}

Status Rpc::listen(const Address& address) {
  TRY(listener_, network_.listen(address));
  listens_at_ = address;
  tasks_.spawn(accept_loop());
  return {};
}

void Rpc::set_peer(NodeId node, const Address& address) {
  if (node == options_.self) return;
  Address& known = addresses_[node];
  if (known == address) return;
  known = address;
  forget_connections(node);
}

void Rpc::remove_peer(NodeId node) {
  addresses_.erase(node);
  forget_connections(node);
}

void Rpc::shun(NodeId node) {
  ASSERT(node != options_.self);
  if (shunned_.insert(node).second) forget_connections(node);
}

void Rpc::forget_connections(NodeId node) {
  for (const Lane lane : {Lane::data, Lane::heartbeats}) peers_.erase({node, lane});
}

Rpc::Peer* Rpc::find_or_open(NodeId node, RpcPriority priority) {
  const Lane lane = priority == RpcPriority::heartbeat ? Lane::heartbeats : Lane::data;
  if (Peer* known = find(node, lane)) return known;
  const auto address = addresses_.find(node);
  if (address == addresses_.end() || shunned_.contains(node)) return nullptr;
  Peer& peer = *(peers_[{node, lane}] = std::make_unique<Peer>(node, lane, address->second, executor_));
  const ChargedTo no_service(executor_.meter(), 0);
  peer.tasks.spawn(peer_loop(peer));
  return &peer;
}

void Rpc::tell_sign(NodeId node, bool alive) const {
  if (on_sign_) on_sign_(node, alive);
}

Rpc::Peer* Rpc::find(NodeId node, Lane lane) const {
  auto it = peers_.find({node, lane});
  return it == peers_.end() ? nullptr : it->second.get();
}

bool Rpc::connected(NodeId node) const {
  const auto is_up = [&](Lane lane) {
    const Peer* peer = find(node, lane);
    return peer != nullptr && peer->up;
  };
  return node == options_.self || is_up(Lane::data) || is_up(Lane::heartbeats);
}

void Rpc::reset(NodeId node) {
  for (const Lane lane : {Lane::data, Lane::heartbeats})
    if (Peer* peer = find(node, lane); peer != nullptr && peer->stream != nullptr) peer->stream->close();
}

/// The node has accepted or opened a new connection, so it may have lost power and started again. A frame on the older
/// connection finds that out before a request does.
void Rpc::check_data_lane(NodeId node) {
  Peer* peer = find(node, Lane::data);
  if (peer == nullptr) return;
  peer->reachable.wake_all();
  if (peer->up) send(node, no_method, {});
}

Task<Result<Bytes>> Rpc::call(NodeId to, RpcMethod method, Bytes payload, Instant deadline, RpcPriority priority) {
  if (to == options_.self) return call_self(method, std::move(payload), deadline);
  return call_peer(to, method, std::move(payload), deadline, priority);
}

Task<Result<Bytes>> Rpc::call_shared(NodeId to, RpcMethod method, Buffers payload, Instant deadline,
                                     RpcPriority priority) {
  if (to == options_.self) return call_self(method, joined(payload), deadline);
  return call_peer(to, method, std::move(payload), deadline, priority);
}

Task<std::vector<Result<Bytes>>> Rpc::call_all(std::vector<NodeId> nodes, RpcMethod method, Bytes payload,
                                               Duration limit, RpcPriority priority) {
  std::vector<Result<Bytes>> answers(nodes.size());
  size_t next = 0;
  const auto call_in_turn = [&]() -> Task<void> {
    while (next < nodes.size()) {
      const size_t own = next++;
      answers[own] = co_await call(nodes[own], method, payload, executor_.now() + limit, priority);
    }
  };
  TaskGroup callers(executor_);
  while (callers.size() < std::min(nodes.size(), called_at_once)) callers.spawn(call_in_turn());
  co_await callers.join();
  co_return answers;
}

Task<Result<Bytes>> Rpc::call_self(RpcMethod method, Bytes payload, Instant deadline) {
  co_return co_await with_deadline(deadline, dispatch(method, RpcRequest{options_.self, std::move(payload), deadline}));
}

template <class Payload>
Task<Result<Bytes>> Rpc::call_peer(NodeId to, RpcMethod method, Payload payload, Instant deadline,
                                   RpcPriority priority) {
  Peer* peer = find_or_open(to, priority);
  if (peer == nullptr && shunned_.contains(to)) co_return fail(ErrorCode::unavailable, "node {} is shunned", to);
  if (peer == nullptr) co_return fail(ErrorCode::not_found, "node {} is not known", to);
  const size_t size = payload_size(payload);
  if (size > RpcFrameDecoder::max_payload_bytes)
    co_return fail(ErrorCode::too_large, "a request of {} bytes; the limit is {}", size,
                   RpcFrameDecoder::max_payload_bytes);
  if (peer->connection->queued_bytes + size > options_.max_queued_bytes)
    co_return fail(ErrorCode::overloaded, "too much is queued towards node {}", to);
  const Instant now = executor_.now();
  if (deadline <= now) co_return fail(ErrorCode::timeout, "the deadline passed before the call");

  OneShot<Bytes> reply;
  Pending pending(*peer, reply.sender(), executor_);
  pending.id = peer->pending.add(pending);
  if (pending.id == 0) co_return fail(ErrorCode::overloaded, "too many calls to node {} wait", to);
  pending.timer.arm(deadline, [this, &pending] {
    tell_sign(pending.peer.node, false);
    pending.finish(fail(ErrorCode::timeout, "node {} did not answer in time", pending.peer.node));
  });
  rpc::Header header;
  header.set_kind(rpc::Header::REQUEST);
  header.set_request(pending.id);
  header.set_method(method);
  header.set_timeout_us(static_cast<uint64_t>((deadline - now).count() / 1000));
  if (priority == RpcPriority::heartbeat) add_log_end(header, network_);
  ++messages_sent_;
  peer->is_used = true;
  peer->connection->push(header, std::move(payload), priority);
  peer->demand.wake_all();
  co_return co_await reply.receive();
}

void Rpc::send(NodeId to, RpcMethod method, Bytes payload, RpcPriority priority) {
  if (to == options_.self) {
    RpcRequest request{to, std::move(payload), Instant::never()};
    tasks_.spawn(
        [](Task<Result<Bytes>> task) -> Task<void> { co_await std::move(task); }(dispatch(method, std::move(request))));
    return;
  }
  send_to_peer(to, method, std::move(payload), priority);
}

void Rpc::send_shared(NodeId to, RpcMethod method, Buffers payload, RpcPriority priority) {
  if (to == options_.self) return send(to, method, joined(payload), priority);
  send_to_peer(to, method, std::move(payload), priority);
}

template <class Payload>
void Rpc::send_to_peer(NodeId to, RpcMethod method, Payload payload, RpcPriority priority) {
  Peer* peer = find_or_open(to, priority);
  if (peer == nullptr) return;
  const size_t size = payload_size(payload);
  if (size > RpcFrameDecoder::max_payload_bytes || peer->connection->queued_bytes + size > options_.max_queued_bytes)
    return;
  rpc::Header header;
  header.set_kind(rpc::Header::ONE_WAY);
  header.set_method(method);
  ++messages_sent_;
  peer->is_used = true;
  peer->connection->push(header, std::move(payload), priority);
  peer->demand.wake_all();
}

static Task<Result<Bytes>> refuse_shunned() {
  co_return fail(ErrorCode::unavailable, "the cluster was rescued without the calling node");
}

Task<Result<Bytes>> Rpc::dispatch(RpcMethod method, RpcRequest request) {
  const bool is_ping = method == rpc_method::ping || method == rpc_method::gossip;
  if (!is_ping && shunned_.contains(request.from)) return refuse_shunned();
  auto it = handlers_.find(method);
  if (it != handlers_.end()) {
    // A call of this node's own runs in the caller's task, and stays on its account.
    if (request.from != options_.self) executor_.meter().charge(it->second.account);
    return it->second.handler(std::move(request));
  }
  return [](RpcMethod unknown) -> Task<Result<Bytes>> {
    co_return fail(ErrorCode::unsupported, "no handler for RPC method {}", unknown);
  }(method);
}

Task<void> Rpc::write_loop(std::shared_ptr<Connection> connection, Stream& stream) {
  while (!connection->closed) {
    auto batch = connection->take_batch();
    if (batch.empty()) {
      co_await connection->writer.wait();
      continue;
    }
    if (batch.size() == 1 && batch[0].payload.empty()) {
      Bytes& bytes = batch[0].bytes;
      auto sent = stream.try_write(bytes);
      if (!sent) break;
      if (*sent == bytes.size()) {
        connection->use_again(std::move(bytes));
        continue;
      }
      bytes.erase(0, *sent);
    }
    Buffers pieces;
    for (Connection::Chunk& chunk : batch) {
      pieces.emplace_back(std::move(chunk.bytes));
      std::ranges::move(chunk.payload, std::back_inserter(pieces));
    }
    if (size_of(pieces) >= large_write_bytes) tell_sign(options_.self, true);
    if (!co_await write(stream, std::move(pieces))) break;
  }
  connection->end();
  stream.close();
}

// The calling side.

Task<void> Rpc::peer_loop(Peer& peer) {
  Backoff delays(options_.reconnect_delay_least, options_.reconnect_delay_most);
  while (true) {
    if (peer.connection->queued_bytes == 0) co_await peer.demand.wait();
    auto dial = [](Network& network, std::optional<Address> to) -> Task<Result<std::unique_ptr<Stream>>> {
      if (!to) co_return fail(ErrorCode::unavailable, "no address is known");
      co_return co_await connect(network, *to);
    };
    const PeerDirectory* directory = directory_of(network_);
    const auto address = directory != nullptr ? directory->route(peer.node, peer.address, peer.failures) : peer.address;
    auto stream = co_await with_timeout(options_.connect_timeout, dial(network_, address));
    bool delivered = false;
    if (!stream) peer.log_if_tls_failure(log_, stream.error());
    if (stream) {
      const Instant began = executor_.now();
      peer.stream = stream->get();
      Status ended = co_await converse(peer, **stream);
      peer.stream = nullptr;
      if (std::exchange(peer.was_unused, false)) continue;
      // A peer with an unexpected identity has served nothing.
      const bool is_stranger = ended.error().code == ErrorCode::invalid_argument;
      delivered = !is_stranger && peer.may_have_served;
      if (is_stranger) log_.warning("node {} is not there: {}", peer.node, ended.error().to_string());
      // In TLS 1.3 the peer refuses our certificate only after the connection is made.
      peer.log_if_tls_failure(log_, ended.error());
      log_.debug("connection to node {} ended: {}", peer.node, ended.error().to_string());
      if (executor_.now() - began > 1s) delays.reset();
    }
    if (!std::exchange(peer.up, false)) ++peer.failures;
    tell_sign(peer.node, false);
    peer.connection->end();
    peer.connection = std::make_shared<Connection>();
    peer.pending.finish_all(delivered ? ErrorCode::closed : ErrorCode::unavailable,
                            delivered ? "the connection was lost" : "the node cannot be reached");
    const Duration delay = delays.next();
    const Duration pause = delay + Duration(random_.below(static_cast<uint64_t>(delay.count()) / 2 + 1));
    (void)co_await with_timeout(pause, woken(peer.reachable));
  }
}

static rpc::Header hello_of(const RpcOptions& options) {
  rpc::Header hello;
  hello.set_kind(rpc::Header::HELLO);
  hello.set_cluster(options.cluster);
  hello.set_node(options.self.value);
  hello.set_level(newest_feature_level);
  return hello;
}

/// Refuses a program below the floor of feature levels, which would misread messages and log entries.
Status Rpc::check_release(const rpc::Header& hello) {
  // The last release tells no level. It is the first one that tells its residence.
  if (hello.level() == 0 ? hello.has_residence() : !is_below_floor(hello.level())) return {};
  const Error error{
      ErrorCode::unavailable,
      fmt::format("node {} runs a release that is too old for a rolling upgrade: stop and upgrade it", hello.node())};
  if (too_old_.size() < small_cluster_nodes && too_old_.insert(NodeId{hello.node()}).second)
    log_.warning("{}", error.message);
  return fail(error);
}

Task<Status> Rpc::converse(Peer& peer, Stream& stream) {
  const PeerDirectory* directory = directory_of(network_);
  // For a new address or an unknown node, requests wait until the process there is admitted.
  peer.may_have_served = directory == nullptr || directory->admits_at_once(peer.node, stream.remote_address());
  stream.limit_unacknowledged(unacknowledged_limit);
  if (on_stream_ && !on_stream_(stream, peer.node)) co_return fail(ErrorCode::closed, "the link is cut");
  rpc::Header hello = hello_of(options_);
  hello.set_expected(peer.node.value);
  hello.set_host(listens_at_.host);
  hello.set_port(listens_at_.port);
  if (directory != nullptr) directory->introduce(hello, peer.node);
  CO_TRY_STATUS(co_await write(stream, encode_rpc_head(hello, {})));
  const auto write_when_admitted = [&](std::shared_ptr<Connection> connection) -> Task<void> {
    while (!peer.up) co_await connection->writer.wait();
    peer.may_have_served = true;
    co_await write_loop(connection, stream);
  };
  TaskGroup writer(executor_);
  writer.spawn(peer.may_have_served ? write_loop(peer.connection, stream) : write_when_admitted(peer.connection));
  writer.spawn(peer.close_when_unused());
  co_return co_await read_replies(peer, stream);
}

Task<Status> Rpc::read_replies(Peer& peer, Stream& stream) {
  RpcFrameDecoder decoder;
  RpcFrame frame;
  const rpc::Header& header = frame.header;
  PeerDirectory* const directory = directory_of(network_);
  uint64_t life = 0;  // of the peer, if it has told one
  while (true) {
    if (decoder.input().view().size() >= large_read_bytes) tell_sign(options_.self, true);
    CO_TRY_STATUS(co_await receive(stream, decoder.input(), read_bytes));
    if (directory != nullptr && !directory->counts(peer.node, life))
      co_return fail(ErrorCode::closed, "another process has taken the place of one end");
    while (true) {
      CO_TRY(const bool whole, decoder.next(frame));
      if (!whole) break;
      if (header.kind() == rpc::Header::HELLO) {
        if (header.cluster() != options_.cluster || header.node() != peer.node.value)
          co_return fail(ErrorCode::invalid_argument, "{} is node {} of cluster '{}'",
                         stream.remote_address().to_string(), header.node(), header.cluster());
        CO_TRY_STATUS(check_release(header));
        if (directory != nullptr) directory->note_answer(header);
        if (header.error_code() != 0) {
          peer.may_have_served = false;
          co_return fail(ErrorCode::unavailable, "{}", header.error_message());
        }
        if (directory != nullptr) CO_TRY_STATUS(directory->admit(header));
        life = header.residence().life();
        peer.up = true;
        peer.tls_failure.clear();
        if (!peer.may_have_served) peer.connection->writer.wake_all();
        if (peer.lane == Lane::heartbeats) check_data_lane(peer.node);
        continue;
      }
      Pending* call = peer.pending.find(header.request());
      if (call == nullptr) continue;  // its deadline has passed, or the caller no longer waits
      if (header.kind() == rpc::Header::ERROR) {
        const auto code = std::min<uint32_t>(header.error_code(), static_cast<uint32_t>(ErrorCode::internal));
        call->finish(fail(Error{static_cast<ErrorCode>(code), header.error_message()}));
      } else {
        call->finish(std::move(frame.payload));
      }
    }
  }
}

// The serving side.

/// Reads what comes and drops it, until the other end closes.
static Task<Status> until_closed(Stream& stream) {
  while (true) {
    CO_TRY(const Bytes bytes, co_await read(stream, read_bytes));
    if (bytes.empty()) co_return Status{};
  }
}

/// Nothing else was written to the stream yet.
static Task<void> turn_away(Stream& stream, rpc::Header hello) {
  auto tell = [](Stream& to, Bytes frame) -> Task<Status> { co_return co_await write(to, std::move(frame)); };
  auto told = co_await with_timeout(1s, tell(stream, encode_rpc_head(hello, {})));
  if (told) co_await with_timeout(1s, until_closed(stream));
}

/// Completes the answer to a caller's HELLO. False if the caller is not served: it learns which node is here, or why.
static bool answer_hello(const RpcOptions& options, PeerDirectory* directory, const rpc::Header& hello,
                         rpc::Header& answer) {
  if (hello.cluster() != options.cluster) return false;
  const bool means_this_node = hello.expected() == options.self.value;
  if (directory == nullptr) return means_this_node;
  directory->introduce(answer, NodeId{hello.node()});
  answer.set_objects(directory->objects(hello));
  if (!means_this_node) return false;
  const Status admitted = directory->admit(hello);
  if (admitted) {
    directory->add_hints(answer);
    return true;
  }
  answer.set_error_code(static_cast<uint32_t>(admitted.error().code));
  answer.set_error_message(admitted.error().message);
  return false;
}

Task<void> Rpc::accept_loop() {
  while (true) {
    auto stream = co_await accept(*listener_);
    if (stream) {
      tasks_.spawn(serve(std::move(*stream)));
    } else {
      co_await sleep_for(100ms);
    }
  }
}

Task<void> Rpc::serve(std::unique_ptr<Stream> stream) {
  auto connection = std::make_shared<Connection>();
  TaskGroup writer(executor_);
  writer.spawn(write_loop(connection, *stream));
  RpcFrameDecoder decoder;
  RpcFrame frame;
  const rpc::Header& header = frame.header;
  PeerDirectory* const directory = directory_of(network_);
  NodeId from;
  uint64_t life = 0;  // of the caller, if it has told one
  for (bool broken = false; !broken && !connection->closed;) {
    if (decoder.input().view().size() >= large_read_bytes) tell_sign(options_.self, true);
    if (!co_await receive(*stream, decoder.input(), read_bytes)) break;
    if (directory != nullptr && !directory->counts(from, life)) break;
    while (true) {
      auto whole = decoder.next(frame);
      if (whole && !*whole) break;
      broken = true;  // unless this frame is taken
      if (!whole) {
        log_.warning("dropping a connection from {}: {}", stream->remote_address().to_string(),
                     whole.error().to_string());
        break;
      }
      if (header.kind() == rpc::Header::HELLO) {
        if (from || header.node() == 0 || !check_release(header)) break;
        rpc::Header hello = hello_of(options_);
        if (!answer_hello(options_, directory, header, hello)) {
          co_await turn_away(*stream, hello);
          break;
        }
        from = NodeId{header.node()};
        life = header.residence().life();
        if (on_stream_ && !on_stream_(*stream, from)) break;
        if (!addresses_.contains(from) && !header.host().empty() && header.port() <= UINT16_MAX)
          set_peer(from, {header.host(), static_cast<uint16_t>(header.port())});
        tell_sign(from, true);
        // In a large cluster this node may never ping the caller, which is what checks that connection in a small one.
        if (addresses_.size() >= small_cluster_nodes) check_data_lane(from);
        connection->push(hello, Bytes(), RpcPriority::control);
        broken = false;
        continue;
      }
      const bool wants_reply = header.kind() == rpc::Header::REQUEST;
      if (!from || !(wants_reply || header.kind() == rpc::Header::ONE_WAY)) break;
      if (directory != nullptr && header.log_end() != 0) directory->note_log_end(from, life, header.log_end());
      while (!connection->closed &&
             (connection->serving >= options_.max_serving || connection->queued_bytes > options_.max_queued_bytes))
        co_await connection->reader.wait();
      if (connection->closed) break;
      ++connection->serving;
      const auto timeout = std::chrono::microseconds(std::min<uint64_t>(header.timeout_us(), 3'600'000'000));
      RpcRequest call{from, std::move(frame.payload), wants_reply ? executor_.now() + timeout : Instant::never()};
      tasks_.spawn(serve_request(connection, header.request(), static_cast<RpcMethod>(header.method()), std::move(call),
                                 wants_reply));
      broken = false;
    }
  }
  connection->end();
}

Task<void> Rpc::serve_request(std::shared_ptr<Connection> connection, uint64_t request, RpcMethod method,
                              RpcRequest call, bool wants_reply) {
  auto result = co_await dispatch(method, std::move(call));
  if (result && result->size() > RpcFrameDecoder::max_payload_bytes)
    result = fail(ErrorCode::too_large, "the answer has {} bytes; the limit is {}", result->size(),
                  RpcFrameDecoder::max_payload_bytes);
  --connection->serving;
  connection->reader.wake_one();
  if (!wants_reply || connection->closed) co_return;
  rpc::Header header;
  header.set_request(request);
  ++messages_sent_;
  if (result) {
    header.set_kind(rpc::Header::REPLY);
    connection->push(header, std::move(*result), RpcPriority::request);
  } else {
    header.set_kind(rpc::Header::ERROR);
    header.set_error_code(static_cast<uint32_t>(result.error().code));
    header.set_error_message(Bytes(cut_utf8(result.error().message, max_error_bytes)));
    connection->push(header, Bytes(), RpcPriority::request);
  }
}

}  // namespace asterism
