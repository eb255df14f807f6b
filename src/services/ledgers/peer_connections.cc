#include "services/ledgers/peer_connections.h"

#include <algorithm>

#include "engine/base/retry.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"

namespace asterism::ledgers {
namespace {

constexpr size_t peer_read_bytes = 256 << 10, peer_write_bytes = 256 << 10;
constexpr Duration connect_limit = 5s;
constexpr Duration reconnect_pause_min = 500ms, reconnect_pause_max = 30s;

}  // namespace

struct PeerConnections::Connection {
  Stream& stream;
  WaitQueue output;
};

Status PeerConnections::listen(const asterism::Address& address) {
  TRY_STATUS(inbound_.listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
    const asterism::Address peer = stream->remote_address();
    if (co_await parts_.open()) co_await converse(std::move(stream), peer, true);
  }));
  parts_.log.info("peers are served at {}", address.to_string());
  return {};
}

void PeerConnections::stop() {
  inbound_.stop();
  tasks_.cancel();
}

void PeerConnections::begin(PeerConversation& conversation) {
  conversation_ = &conversation;
  tasks_.spawn(tick());
  look_for_neighbours();
}

void PeerConnections::wake(Id id) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  if (conversation_->dropped(id)) found->second->stream.close();
  found->second->output.wake_all();
}

Task<void> PeerConnections::tick() {
  while (true) {
    while (connections_.empty()) co_await somebody_.wait();
    co_await sleep_for(tick_every);
    conversation_->tick();
  }
}

Task<void> PeerConnections::converse(std::unique_ptr<Stream> stream, asterism::Address address, bool is_inbound) {
  if (cut_off_) co_return;
  Connection connection{.stream = *stream, .output = {}};
  const Id id = conversation_->connected(address, is_inbound);
  connections_[id] = &connection;
  somebody_.wake_all();
  struct Leaving {
    PeerConnections& self;
    Id id;
    ~Leaving() {
      self.connections_.erase(id);
      self.conversation_->disconnected(id);
    }
  } const leaving{*this, id};
  TaskGroup writer(parts_.executor);
  writer.spawn(write_messages(id, connection));

  Bytes received;
  while (true) {
    auto bytes = co_await read(*stream, peer_read_bytes);
    if (!bytes || bytes->empty()) break;
    received += *bytes;
    if (!co_await take_messages(id, received)) break;
  }
  if (const auto& why = conversation_->dropped(id)) parts_.log.info("closed {}: {}", address.to_string(), why->message);
}

/// False where the peer was dropped.
Task<bool> PeerConnections::take_messages(Id id, Bytes& received) {
  size_t taken = 0;
  while (!conversation_->dropped(id)) {
    if (!co_await parts_.room()) co_return false;
    const size_t bytes = conversation_->receive(id, BytesView(received).substr(taken));
    if (bytes == 0) break;
    taken += bytes;
    co_await yield_now();
  }
  received.erase(0, taken);
  co_return !conversation_->dropped(id);
}

Task<void> PeerConnections::write_messages(Id id, Connection& connection) {
  while (true) {
    Buffers pieces;
    size_t bytes = 0;
    while (bytes < peer_write_bytes) {
      auto message = conversation_->next_bytes(id);
      if (!message) break;
      bytes += message->size();
      pieces.push_back(std::move(*message));
    }
    if (pieces.empty()) {
      co_await connection.output.wait();
      continue;
    }
    conversation_->sent(id, bytes);
    if (!co_await write(connection.stream, std::move(pieces))) co_return connection.stream.close();
  }
}

bool PeerConnections::is_wanted(const asterism::Address& address) const {
  if (added_.contains(address)) return true;
  const auto neighbours = parts_.neighbours();
  return std::ranges::find(neighbours, address) != neighbours.end();
}

void PeerConnections::look_for_neighbours() {
  if (conversation_ == nullptr) return;
  for (const asterism::Address& address : parts_.neighbours()) dial(address);
}

void PeerConnections::dial(const asterism::Address& address) {
  if (dialled_.insert(address).second) tasks_.spawn(keep_connected(address));
}

Task<void> PeerConnections::keep_connected(asterism::Address address) {
  Backoff pauses(reconnect_pause_min, reconnect_pause_max);
  while (is_wanted(address)) {
    const Instant begun = parts_.clock.now();
    co_await connect_to(address);
    const bool lasted = parts_.clock.now() - begun > reconnect_pause_max;
    if (lasted) pauses.reset();
    co_await sleep_for(pauses.next());
    if (!cut_off_) continue;
    while (cut_off_) co_await back_.wait();
    pauses.reset();
  }
  dialled_.erase(address);
}

Task<void> PeerConnections::connect_to(asterism::Address address) {
  auto stream = co_await with_timeout(connect_limit, connect_stream(parts_.network, address));
  if (stream) co_await converse(std::move(*stream), std::move(address), false);
}

Status PeerConnections::add(const asterism::Address& address) {
  if (added_.size() >= added_max) return fail(ErrorCode::overloaded, "{} nodes are added already", added_max);
  if (!added_.insert(address).second) return fail(ErrorCode::already_exists, "Error: Node already added");
  dial(address);
  return {};
}

Status PeerConnections::remove(const asterism::Address& address) {
  if (added_.erase(address) == 0)
    return fail(ErrorCode::not_found, "Error: Node could not be removed. It has not been added previously.");
  return {};
}

void PeerConnections::connect_once(const asterism::Address& address) { tasks_.spawn(connect_to(address)); }

void PeerConnections::cut_off(bool cut_off) {
  cut_off_ = cut_off;
  if (!cut_off) return back_.wake_all();
  std::vector<Id> all;
  for (const auto& [id, _] : connections_) all.push_back(id);
  for (const Id id : all) conversation_->drop(id, {ErrorCode::closed, "this node was cut off on request"});
}

}  // namespace asterism::ledgers
