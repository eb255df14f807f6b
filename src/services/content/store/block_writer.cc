#include "services/content/store/block_writer.h"

#include "services/content/ipld/links.h"

namespace asterism::content {

namespace {

constexpr size_t unpacked_bytes_max = 2 << 20;
constexpr size_t unflushed_bytes_max = 2 << 20;  // of the puts' encoding
/// A command holds the group for some microseconds for each put and link.
constexpr size_t command_bytes_max = 1 << 20, command_work_max = 1024;

Status add_links(const Cid& cid, BytesView block, Linked& linked, std::map<Bytes, proto::Link*>& by_node) {
  linked.reading.set_bytes(linked.reading.bytes() + block.size());
  linked.reading.set_blocks(linked.reading.blocks() + 1);
  TRY(const std::vector<Cid> children, links_of(cid.codec, block));
  for (const Cid& child : children) {
    // Each level is shorter than the one that holds it, and the first has 128 bytes at most.
    if (child.hash.is_identity()) TRY_STATUS(add_links(child, child.hash.digest, linked, by_node));
    if (child.hash.is_identity()) continue;
    const auto [found, is_new] = by_node.try_emplace(node_of(child).bytes());
    if (is_new) found->second = linked.links.add_links();
    found->second->set_node(found->first);
    found->second->set_count(found->second->count() + 1);
  }
  return {};
}

}  // namespace

Result<Linked> read_links(const Cid& cid, BytesView block) {
  Linked linked;
  linked.reading.set_codec(node_of(cid).codec);
  std::map<Bytes, proto::Link*> by_node;
  TRY_STATUS(add_links(cid, block, linked, by_node));
  return linked;
}

BlockWriter::~BlockWriter() {
  if (session_ != 0) store_.close_session(session_);
}

template <class T>
Task<Result<T>> BlockWriter::or_break(Task<Result<T>> call) {
  if (std::exchange(is_broken_, true)) co_return fail(ErrorCode::closed, "storing an earlier block has failed");
  Result<T> result = co_await std::move(call);
  is_broken_ = !result;
  co_return result;
}

Task<Status> BlockWriter::put(Block block) { return or_break(add(std::move(block), std::nullopt)); }

Task<Status> BlockWriter::put_leaf(Block block, Payload payload) {
  return or_break(add(std::move(block), clone_ != 0 ? std::optional(payload) : std::nullopt));
}

Task<Status> BlockWriter::add(Block block, std::optional<Payload> in_clone) {
  if (block.bytes.size() > block_bytes_max)
    co_return fail(ErrorCode::too_large, "block {} has more than {} MiB", block.cid, block_bytes_max >> 20);
  const Cid node = node_of(block.cid);
  if (node.hash.is_identity() || !nodes_.insert(node).second) co_return Status();
  proto::Put& put = puts_.emplace_back();
  put.set_hash(node.hash.bytes());
  put.set_bytes(static_cast<uint32_t>(block.bytes.size()));
  if (Result<Linked> linked = read_links(node, block.bytes); linked && node.codec != codec::raw) {
    *put.mutable_reading() = std::move(linked->reading);
    *put.mutable_links() = std::move(linked->links);
  }
  if (in_clone) {
    proto::Place& place = *put.mutable_place();
    place.set_pack(clone_);
    place.set_offset(in_clone->file_offset);
    place.set_prefix(block.bytes.substr(0, in_clone->begin));
    place.set_suffix(block.bytes.substr(in_clone->begin + in_clone->size));
    put.set_moves(true);
  } else if (block.bytes.size() <= indexed_bytes_max) {
    put.set_data(std::move(block.bytes));
  } else {
    unpacked_bytes_ += block.bytes.size();
    unpacked_.push_back({.put = &put, .bytes = std::move(block.bytes)});
  }
  puts_bytes_ += put.ByteSizeLong() + sizeof put + sizeof node;
  if (unpacked_bytes_ >= unpacked_bytes_max) CO_TRY_STATUS(co_await pack_unpacked());
  if (puts_bytes_ >= unflushed_bytes_max || pack_bytes_ >= pack_bytes_max) CO_TRY_STATUS(co_await commit({}));
  co_return Status();
}

/// Says which of them the cluster has, and touches those. New content costs only a query.
Task<Result<std::vector<bool>>> BlockWriter::keep_stored(std::vector<Bytes> hashes) {
  CO_TRY(const std::vector<proto::Located> located, co_await store_.locate(hashes, false));
  if (std::ranges::none_of(located, &proto::Located::is_stored)) co_return std::vector<bool>(hashes.size());
  proto::Write write;
  for (Bytes& hash : hashes) write.add_touches(std::move(hash));
  CO_TRY(const proto::Outcome outcome, co_await send(std::move(write)));
  co_return std::vector<bool>(outcome.touched().begin(), outcome.touched().end());
}

Task<Status> BlockWriter::pack_unpacked() {
  std::vector<Unpacked> blocks = std::exchange(unpacked_, {});
  unpacked_bytes_ = 0;
  if (blocks.empty()) co_return Status();
  std::vector<Bytes> hashes;
  for (const Unpacked& block : blocks) hashes.push_back(block.put->hash());
  CO_TRY(const std::vector<bool> is_stored, co_await keep_stored(std::move(hashes)));
  for (size_t place = 0; place < blocks.size(); ++place) {
    if (is_stored.at(place)) continue;
    CO_TRY_STATUS(co_await append_to_pack(std::move(blocks[place].bytes), *blocks[place].put->mutable_place()));
  }
  co_return Status();
}

Task<Status> BlockWriter::append_to_pack(Bytes bytes, proto::Place& place) {
  if (!pack_writer_) {
    CO_TRY(pack_, co_await new_pack());
    CO_TRY(pack_writer_, co_await store_.files().create("", Store::pack_path(pack_), {}));
  }
  place.set_pack(pack_);
  place.set_offset(pack_bytes_);
  pack_bytes_ += bytes.size();
  co_return co_await pack_writer_->write(std::move(bytes));
}

Task<Status> BlockWriter::move(Bytes hash, proto::Place from, Bytes packed) {
  return or_break(add_move(std::move(hash), std::move(from), std::move(packed)));
}

Task<Status> BlockWriter::add_move(Bytes hash, proto::Place from, Bytes packed) {
  proto::Move move;
  move.set_hash(std::move(hash));
  move.set_from(from.pack());
  *move.mutable_to() = std::move(from);
  CO_TRY_STATUS(co_await append_to_pack(std::move(packed), *move.mutable_to()));
  moves_.push_back(std::move(move));
  if (moves_.size() >= command_work_max || pack_bytes_ >= pack_bytes_max) CO_TRY_STATUS(co_await commit({}));
  co_return Status();
}

/// The index knows a pack before its file exists, so that the file of a writer that dies is removed.
Task<Result<uint64_t>> BlockWriter::new_pack() {
  const uint64_t pack = store_.context().random.next() | 1;
  proto::Write write;
  write.add_new_packs(pack);
  CO_TRY_STATUS(co_await send(std::move(write)));
  co_return pack;
}

Task<Result<proto::Outcome>> BlockWriter::commit(proto::Write last) {
  CO_TRY_STATUS(co_await pack_unpacked());
  if (pack_writer_) CO_TRY_STATUS(co_await pack_writer_->close());
  pack_writer_.reset();
  pack_bytes_ = 0;
  nodes_.clear();
  puts_bytes_ = 0;
  proto::Write write;
  size_t bytes = 0, work = 0;
  for (; !puts_.empty(); puts_.pop_front()) {
    if (bytes >= command_bytes_max || work >= command_work_max) {
      CO_TRY_STATUS(co_await send(std::exchange(write, {})));
      bytes = work = 0;
    }
    bytes += puts_.front().ByteSizeLong();
    work += 1 + static_cast<size_t>(puts_.front().links().links_size());
    *write.add_puts() = std::move(puts_.front());
  }
  last.mutable_puts()->Swap(write.mutable_puts());
  for (proto::Stamp& stamp : std::exchange(stamps_, {})) *last.add_stamps() = std::move(stamp);
  for (proto::Move& move : std::exchange(moves_, {})) *last.add_moves() = std::move(move);
  co_return co_await send(std::move(last));
}

Task<Result<proto::Outcome>> BlockWriter::send(proto::Write write) {
  // A request that takes one command needs no session.
  if (session_ == 0 && !write.closes()) {
    session_ = store_.context().random.next() | 1;
    store_.keep_session(session_);
    write.set_opens(true);
    write.set_claims(true);
  }
  write.set_session(session_);
  const bool has_blocks = !write.puts().empty();
  proto::Command command;
  *command.mutable_write() = std::move(write);
  CO_TRY(proto::Outcome outcome, co_await store_.propose(std::move(command)));
  if (has_blocks) store_.on_blocks();
  co_return outcome;
}

Task<Status> BlockWriter::flush() {
  if (!puts_.empty() || !moves_.empty() || is_broken_) CO_TRY_STATUS(co_await or_break(commit({})));
  co_return Status();
}

Task<Status> BlockWriter::settle() {
  while (true) {
    CO_TRY(const proto::Outcome outcome, co_await or_break(commit({})));
    if (!outcome.is_settling()) co_return Status();
  }
}

Task<Result<proto::Outcome>> BlockWriter::finish(proto::Update update) {
  proto::Write write;
  *write.mutable_update() = std::move(update);
  write.set_closes(true);
  while (true) {
    CO_TRY(proto::Outcome outcome, co_await or_break(commit(write)));
    if (!outcome.incomplete().empty() && outcome.is_settling()) continue;
    if (outcome.incomplete().empty() && !outcome.is_conflict()) store_.forget_session(std::exchange(session_, 0));
    co_return outcome;
  }
}

Task<Status> BlockWriter::touch(Multihash hash) {
  proto::Write write;
  write.add_touches(hash.bytes());
  CO_TRY_STATUS(co_await or_break(send(std::move(write))));
  co_return Status();
}

Task<Result<BlockWriter::Clone>> BlockWriter::begin_clone(std::string user, std::string path) {
  CO_TRY(const uint64_t pack, co_await or_break(new_pack()));
  Clone clone;
  CO_TRY(clone.source, co_await store_.files().clone(std::move(user), std::move(path), Store::pack_path(pack)));
  CO_TRY(clone.reader, co_await store_.files().open("", Store::pack_path(pack)));
  clone_ = pack;
  co_return clone;
}

Task<Result<std::vector<proto::Stamp>>> BlockWriter::use_stamps(std::vector<proto::Stamp> queries) {
  if (queries.empty()) co_return queries;
  proto::Write write;
  for (proto::Stamp& query : queries) *write.add_stamp_queries() = std::move(query);
  CO_TRY(const proto::Outcome outcome, co_await or_break(send(std::move(write))));
  co_return std::vector<proto::Stamp>(outcome.stamps().begin(), outcome.stamps().end());
}

}  // namespace asterism::content
