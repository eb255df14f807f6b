#include "services/files/cluster/piece_network.h"

#include <algorithm>

#include "engine/cluster/far_neighbours.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/files/files.h"

namespace asterism {

namespace {

constexpr size_t message_bytes = 1 << 20;
constexpr Duration write_limit = 10s, finish_limit = 60s, read_limit = 5s, copy_limit = 120s, space_limit = 2s;
constexpr Duration claims_limit = 10s;
/// Well within `write_limit`, so that a neighbour that hangs does not cost two copies.
constexpr Duration forward_limit = 2s;
constexpr uint64_t room_at_once = 4 << 20;
/// Keep-alive interval: nodes abandon a piece that gets no writes.
constexpr Duration keep_every = 30s;
/// A node that is late with a copy that is not needed at once.
constexpr Duration straggler_patience = 2s;

std::unexpected<Error> being_written(uint64_t piece) {
  return fail(ErrorCode::already_exists, "piece {} is being written here", piece);
}

}  // namespace

PieceNetwork::PieceNetwork(Parts parts, OnDamage on_damage)
    : parts_(std::move(parts)), on_damage_(std::move(on_damage)), store_(parts_.disk) {
  handle();
}

void PieceNetwork::handle() {
  Rpc& rpc = parts_.rpc;
  rpc.handle(rpc_method::piece_write, [this](RpcRequest request) { return take_write(std::move(request.payload)); });
  rpc.handle(rpc_method::piece_forward,
             [this](RpcRequest request) { return take_and_forward(std::move(request.payload)); });
  rpc.handle(rpc_method::piece_finish, [this](RpcRequest request) -> Task<Result<Bytes>> {
    const uint64_t piece = ByteReader(request.payload).varint();
    if (fetching_.contains(piece)) co_return being_written(piece);
    CO_TRY_STATUS(co_await store_.finish(piece));
    if (const auto bytes = co_await store_.size_of(piece)) used_bytes_ += *bytes;
    co_return Bytes();
  });
  rpc.handle(rpc_method::piece_read, [this](RpcRequest request) -> Task<Result<Bytes>> {
    ByteReader in(request.payload);
    const uint64_t piece = in.varint(), offset = in.varint();
    co_return co_await read_own(piece, offset, std::min<size_t>(in.varint(), message_bytes));
  });
  rpc.handle(rpc_method::piece_drop, [this](RpcRequest request) -> Task<Result<Bytes>> {
    for (ByteReader in(request.payload); !in.at_end();) {
      const uint64_t piece = in.varint();
      if (store_.writes(piece) && !store_.is_busy(piece) && !fetching_.contains(piece)) co_await store_.abandon(piece);
      const auto bytes = co_await store_.size_of(piece);
      if (co_await store_.remove(piece) && bytes) used_bytes_ -= std::min(used_bytes_, *bytes);
    }
    co_return Bytes();
  });
  rpc.handle(rpc_method::piece_copy, [this](RpcRequest request) -> Task<Result<Bytes>> {
    ByteReader in(request.payload);
    const uint64_t piece = in.varint();
    std::vector<NodeId> from;
    while (!in.at_end()) from.push_back(NodeId{static_cast<uint32_t>(in.varint())});
    const auto read_copy = [&](uint64_t offset, size_t size) { return read(piece, from, offset, size); };
    CO_TRY_STATUS(co_await fetch(piece, read_copy));
    co_return Bytes();
  });
  rpc.handle(rpc_method::piece_space, [this](RpcRequest) -> Task<Result<Bytes>> {
    CO_TRY(const uint64_t free, co_await free_space(parts_.disk));
    Bytes answer;
    ByteWriter out(answer);
    out.varint(free);
    out.varint(used_bytes_);
    out.u8(counted_);
    co_return answer;
  });
  rpc.handle(rpc_method::piece_claims, [this](RpcRequest) -> Task<Result<Bytes>> {
    Bytes answer;
    for (const uint64_t piece : claimed_) ByteWriter(answer).varint(piece);
    co_return answer;
  });
}

Task<Status> PieceNetwork::write(NodeId node, uint64_t piece, uint64_t offset, Buffers bytes) {
  const Instant deadline = parts_.executor.now() + write_limit;
  if (node == parts_.self) co_return co_await with_deadline(deadline, write_own(piece, offset, std::move(bytes)));
  Bytes head = varint_of(piece);
  ByteWriter(head).varint(offset);
  bytes.emplace(bytes.begin(), std::move(head));
  CO_TRY(std::ignore,
         co_await parts_.rpc.call_shared(node, rpc_method::piece_write, std::move(bytes), deadline, RpcPriority::bulk));
  co_return Status();
}

Task<Result<bool>> PieceNetwork::write_both(NodeId node, NodeId neighbour, uint64_t piece, uint64_t offset,
                                            Buffers bytes) {
  Bytes head;
  ByteWriter out(head);
  out.varint(neighbour.value);
  out.varint(piece);
  out.varint(offset);
  bytes.emplace(bytes.begin(), std::move(head));
  CO_TRY(const Bytes answer, co_await parts_.rpc.call_shared(node, rpc_method::piece_forward, std::move(bytes),
                                                             parts_.executor.now() + write_limit, RpcPriority::bulk));
  co_return ByteReader(answer).u8() != 0;
}

Task<Result<Bytes>> PieceNetwork::take_write(Buffer request) {
  ByteReader in(request);
  const uint64_t piece = in.varint(), offset = in.varint();
  if (in.failed()) co_return fail(ErrorCode::invalid_argument, "a malformed write of a piece");
  // The writer sends again what a neighbour may have forwarded.
  const uint64_t written = store_.written_bytes(piece);
  const uint64_t known = std::min<uint64_t>(written - std::min(written, offset), in.remaining());
  CO_TRY_STATUS(co_await write_own(piece, offset + known, pieces_of(request.slice(in.rest().substr(known)))));
  co_return Bytes();
}

Task<Result<Bytes>> PieceNetwork::take_and_forward(Buffer request) {
  ByteReader in(request);
  const NodeId neighbour{static_cast<uint32_t>(in.varint())};
  const Buffer write = request.slice(in.rest());
  CO_TRY(std::ignore, co_await take_write(write));
  const auto forwarded = co_await parts_.rpc.call_shared(neighbour, rpc_method::piece_write, pieces_of(write),
                                                         parts_.executor.now() + forward_limit, RpcPriority::bulk);
  co_return Bytes(1, static_cast<char>(forwarded.has_value()));
}

Task<Status> PieceNetwork::write_own(uint64_t piece, uint64_t offset, Buffers bytes) {
  CO_TRY_STATUS(co_await take_room(piece, size_of(bytes)));
  if (fetching_.contains(piece)) co_return being_written(piece);
  co_return co_await store_.write(piece, offset, std::move(bytes));
}

Task<Status> PieceNetwork::take_room(uint64_t piece, size_t bytes) {
  if (room_bytes_ < bytes) {
    CO_TRY(const uint64_t free, co_await free_space(parts_.disk));
    disk_bytes_ = std::max(disk_bytes_, free + std::min(used_bytes_, UINT64_MAX - free));
    const uint64_t reserve = std::min(reserve_bytes_max, disk_bytes_ / 8);
    room_bytes_ = std::min(free - std::min(free, reserve), std::max<uint64_t>(room_at_once, bytes));
    if (room_bytes_ < bytes && !full_)
      parts_.log.error("the disk is full: contents of files are refused until more than {} MiB are free",
                       reserve >> 20);
    if (room_bytes_ >= bytes && full_) parts_.log.info("the disk has room for contents of files again");
    full_ = room_bytes_ < bytes;
  }
  if (room_bytes_ >= bytes) {
    room_bytes_ -= bytes;
    co_return Status();
  }
  if (store_.writes(piece) && !store_.is_busy(piece)) co_await store_.abandon(piece);
  co_return fail(ErrorCode::no_space, "{}", Files::disk_full);
}

Task<Result<Bytes>> PieceNetwork::read_own(uint64_t piece, uint64_t offset, size_t size) {
  auto bytes = co_await store_.read(piece, offset, size);
  if (!bytes && (bytes.error().code == ErrorCode::corrupt || bytes.error().code == ErrorCode::io)) {
    parts_.log.warning("{}; it is set aside", bytes.error().message);
    (void)co_await store_.set_aside(piece);
    on_damage_(piece);
  }
  co_return bytes;
}

Task<Result<Bytes>> PieceNetwork::read(uint64_t piece, std::vector<NodeId> nodes, uint64_t offset, size_t size) {
  std::ranges::sort(nodes, {}, [&](NodeId node) {
    return std::tuple(!parts_.liveness.up(node), distance(parts_.self, node, parts_.cluster.ring().places()), node);
  });
  Error latest{ErrorCode::unavailable, "it has none"};
  for (const NodeId node : nodes) {
    Bytes request;
    ByteWriter out(request);
    out.varint(piece);
    out.varint(offset);
    out.varint(size);
    auto bytes =
        co_await parts_.rpc.call(node, rpc_method::piece_read, std::move(request), parts_.executor.now() + read_limit);
    if (bytes) co_return bytes;
    if (node == parts_.self && bytes.error().code == ErrorCode::not_found) on_damage_(piece);
    latest = std::move(bytes.error());
  }
  co_return fail(ErrorCode::unavailable, "no good copy of piece {} can be reached: {}", piece, latest.message);
}

Task<Status> PieceNetwork::fetch(uint64_t piece, Source source) {
  if (co_await store_.size_of(piece)) co_return co_await store_.make_durable(piece);
  if (store_.is_busy(piece) || !fetching_.insert(piece).second) co_return being_written(piece);
  struct Fetching {
    std::set<uint64_t>& all;
    uint64_t piece;
    ~Fetching() { all.erase(piece); }
  } const fetching{fetching_, piece};
  // Only finished pieces are copied, so the writer has given this node up.
  if (store_.writes(piece)) co_await store_.abandon(piece);
  uint64_t offset = 0;
  while (true) {
    auto bytes = co_await source(offset, message_bytes);
    if (!bytes) {
      if (offset > 0) co_await store_.abandon(piece);
      co_return fail(std::move(bytes.error()));
    }
    const size_t size = bytes->size();
    CO_TRY_STATUS(co_await take_room(piece, size));
    CO_TRY_STATUS(co_await store_.write(piece, offset, pieces_of(std::move(*bytes))));
    offset += size;
    if (size < message_bytes) break;
  }
  CO_TRY_STATUS(co_await store_.finish(piece));
  used_bytes_ += offset;
  co_return Status();
}

Task<Status> PieceNetwork::copy(uint64_t piece, std::vector<NodeId> from, NodeId to) {
  Bytes request = varint_of(piece);
  for (const NodeId node : from) ByteWriter(request).varint(node.value);
  CO_TRY(std::ignore, co_await parts_.rpc.call(to, rpc_method::piece_copy, std::move(request),
                                               parts_.executor.now() + copy_limit, RpcPriority::bulk));
  co_return Status();
}

void PieceNetwork::drop(NodeId node, std::span<const uint64_t> pieces) {
  Bytes request;
  for (const uint64_t piece : pieces) ByteWriter(request).varint(piece);
  parts_.rpc.send(node, rpc_method::piece_drop, std::move(request), RpcPriority::bulk);
}

Task<Result<PieceNetwork::Space>> PieceNetwork::space(NodeId node) {
  CO_TRY(const Bytes answer,
         co_await parts_.rpc.call(node, rpc_method::piece_space, {}, parts_.executor.now() + space_limit));
  ByteReader in(answer);
  Space space;
  space.free_bytes = in.varint();
  space.used_bytes = in.varint();
  space.counted = !in.at_end() && in.u8() != 0;
  co_return space;
}

Task<Result<std::set<uint64_t>>> PieceNetwork::claims(NodeId node) {
  CO_TRY(const Bytes answer,
         co_await parts_.rpc.call(node, rpc_method::piece_claims, {}, parts_.executor.now() + claims_limit));
  std::set<uint64_t> pieces;
  ByteReader in(answer);
  while (!in.at_end()) pieces.insert(in.varint());
  if (in.failed()) co_return fail(ErrorCode::corrupt, "a malformed answer about claimed pieces");
  co_return pieces;
}

PieceWriter::PieceWriter(PieceNetwork& network, uint64_t piece, std::vector<NodeId> nodes, size_t needed)
    : network_(network), piece_(piece), needed_(needed), tasks_(network.executor()) {
  for (const NodeId node : nodes) copies_.push_back({.node = node});
  const PieceNetwork::Parts& parts = network.parts_;
  std::vector<Copy*> senders;
  for (Copy& copy : copies_) {
    const auto carrier = std::ranges::find_if(senders, [&](const Copy* other) {
      return other->carried == nullptr && are_far_neighbours(parts.cluster, parts.self, other->node, copy.node);
    });
    if (carrier == senders.end())
      senders.push_back(&copy);
    else
      (*carrier)->carried = &copy;
  }
  for (Copy* copy : senders) tasks_.spawn(send(*copy));
}

std::vector<NodeId> PieceWriter::nodes() const {
  std::vector<NodeId> nodes;
  for (const Copy& copy : copies_) nodes.push_back(copy.node);
  return nodes;
}

std::vector<NodeId> PieceWriter::lost() const {
  std::vector<NodeId> nodes;
  for (const Copy& copy : copies_)
    if (copy.failed) nodes.push_back(copy.node);
  return nodes;
}

size_t PieceWriter::following() const { return static_cast<size_t>(std::ranges::count(copies_, false, &Copy::failed)); }

Status PieceWriter::check() const {
  if (following() >= needed_) return {};
  if (const auto full = std::ranges::count(copies_, true, &Copy::full); full > 0)
    return fail(ErrorCode::no_space, "{}: the disk is full on {} of the {} nodes that take copies of the file",
                Files::disk_full, full, copies_.size());
  return fail(ErrorCode::unavailable, "{} of {} nodes that take copies of a piece answer; {} are needed", following(),
              copies_.size(), needed_);
}

Task<Status> PieceWriter::write(Buffer bytes) {
  bytes_ += bytes.size();
  under_way_.set(under_way_.bytes() + bytes.size());
  chunks_.push_back(std::move(bytes));
  work_.wake_all();
  const auto window = [this] { return under_way_.share_is_used_up() ? under_way_min : under_way_max; };
  while (under_way_.bytes() > window() && following() >= needed_) co_await progress_.wait();
  co_return check();
}

Task<Status> PieceWriter::flush() {
  was_flushed_ = true;
  const uint64_t wanted = bytes_;
  const auto have = [&] {
    return static_cast<size_t>(
        std::ranges::count_if(copies_, [&](const Copy& copy) { return !copy.failed && copy.bytes >= wanted; }));
  };
  while (have() < needed_ && following() >= needed_) co_await progress_.wait();
  co_return check();
}

/// Or until no more can finish.
Task<void> PieceWriter::wait_for_finished(size_t count) {
  const auto finished = [&] { return static_cast<size_t>(std::ranges::count(copies_, true, &Copy::finished)); };
  while (finished() < count && finished() < following()) co_await progress_.wait();
}

Task<Result<std::vector<NodeId>>> PieceWriter::finish() {
  ending_ = true;
  work_.wake_all();
  co_await wait_for_finished(needed_);
  CO_TRY_STATUS(check());
  (void)co_await with_timeout(straggler_patience, [](PieceWriter& self) -> Task<Status> {
    co_await self.wait_for_finished(self.copies_.size());
    co_return Status();
  }(*this));
  std::vector<NodeId> nodes;
  for (const Copy& copy : copies_)
    if (copy.finished) nodes.push_back(copy.node);
  co_return nodes;
}

void PieceWriter::give_up() {
  tasks_.cancel();
  for (const Copy& copy : copies_) network_.drop(copy.node, std::span(&piece_, 1));
}

Task<void> PieceWriter::wait_for_work(const Copy& copy) {
  while (copy.next == first_chunk_ + chunks_.size() && !ending_) co_await work_.wait();
}

/// As many of the bytes that the node lacks as one message takes.
Buffers PieceWriter::next_chunks(Copy& copy) const {
  BufferWriter out;
  for (; copy.next < first_chunk_ + chunks_.size(); ++copy.next) {
    const Buffer& chunk = chunks_[copy.next - first_chunk_];
    if (out.size() > 0 && out.size() + chunk.size() > message_bytes) break;
    out.add(chunk);
  }
  return out.take();
}

void PieceWriter::stop_carrying(Copy& copy) {
  if (Copy* carried = std::exchange(copy.carried, nullptr)) tasks_.spawn(send(*carried));
}

Task<Status> PieceWriter::send_chunks(Copy& copy) {
  // A flush should not wait for one node of the far side in particular.
  if (was_flushed_) stop_carrying(copy);
  Buffers chunks = next_chunks(copy);
  const uint64_t offset = copy.bytes, after = offset + size_of(chunks);
  if (copy.carried == nullptr) {
    CO_TRY_STATUS(co_await network_.write(copy.node, piece_, offset, std::move(chunks)));
  } else {
    Copy& carried = *copy.carried;
    CO_TRY(const bool both, co_await network_.write_both(copy.node, carried.node, piece_, offset, std::move(chunks)));
    if (both) std::tie(carried.next, carried.bytes) = std::pair(copy.next, after);
    if (!both) stop_carrying(copy);
  }
  copy.bytes = after;
  co_return Status();
}

Task<void> PieceWriter::send(Copy& copy) {
  const Executor& executor = network_.executor();
  while (true) {
    (void)co_await with_timeout(keep_every, [](PieceWriter& self, const Copy& to) -> Task<Status> {
      co_await self.wait_for_work(to);
      co_return Status();
    }(*this, copy));
    if (copy.next == first_chunk_ + chunks_.size() && ending_) break;
    const Status written = co_await send_chunks(copy);
    copy.failed = !written;
    copy.full = !written && written.error().code == ErrorCode::no_space;
    forget_sent();
    progress_.wake_all();
    if (copy.failed) break;
  }
  stop_carrying(copy);
  if (copy.failed) co_return;
  const auto finished = co_await network_.rpc().call(copy.node, rpc_method::piece_finish, varint_of(piece_),
                                                     executor.now() + finish_limit, RpcPriority::bulk);
  (finished ? copy.finished : copy.failed) = true;
  copy.full = !finished && finished.error().code == ErrorCode::no_space;
  progress_.wake_all();
}

void PieceWriter::forget_sent() {
  uint64_t needed_from = first_chunk_ + chunks_.size();
  for (const Copy& copy : copies_)
    if (!copy.failed) needed_from = std::min(needed_from, copy.next);
  for (; first_chunk_ < needed_from; ++first_chunk_) {
    under_way_.set(under_way_.bytes() - chunks_.front().size());
    chunks_.pop_front();
  }
}

}  // namespace asterism
