#include "services/content/store/block_index.h"

#include <algorithm>

#include "services/content/defects.h"

namespace asterism::content {

namespace {

Result<Cid> node_with(uint64_t codec, BytesView hash) {
  ByteReader in(hash);
  Cid node{.codec = codec, .hash = Multihash::read(in)};
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed hash in the index of blocks");
  return node;
}

uint64_t add_times(uint64_t sum, uint64_t part, uint64_t times) {
  const bool overflows = __builtin_mul_overflow(part, times, &part) || __builtin_add_overflow(sum, part, &sum);
  return overflows ? UINT64_MAX : sum;
}

/// -1 if it has none.
int place_of_reading(const proto::Block& block, uint64_t codec) {
  for (int place = 0; place < block.readings_size(); ++place)
    if (block.readings(place).codec() == codec) return place;
  return -1;
}

bool is_unheld(const proto::Block& block) { return block.is_stored() && block.holders() == 0; }

Bytes unheld_key(const proto::Block& block) {
  Bytes entry;
  ByteWriter(entry).u64_be(block.unheld_entry());
  return key_of(KeyKind::unheld, block.touched_tick(), entry);
}

}  // namespace

void add_child(proto::Reading& parent, const proto::Reading& child, uint64_t links) {
  parent.set_bytes(add_times(parent.bytes(), child.bytes(), links));
  parent.set_blocks(add_times(parent.blocks(), child.blocks(), links));
}

Result<proto::Block> BlockIndex::find(BytesView hash) const {
  proto::Block block;
  TRY_STATUS(read_record(map_, key_of(KeyKind::block, hash), block));
  return block;
}

Result<std::optional<proto::Reading>> BlockIndex::reading_of(const Cid& node) const {
  TRY(const proto::Block block, find(node.hash.bytes()));
  if (const int place = place_of_reading(block, node.codec); place >= 0) return block.readings(place);
  if (node.codec != codec::raw || !block.is_stored()) return std::nullopt;
  proto::Reading leaf;
  leaf.set_codec(codec::raw);
  leaf.set_bytes(block.bytes());
  leaf.set_blocks(1);
  return leaf;
}

Result<bool> BlockIndex::is_complete(const Cid& node) const {
  TRY(const std::optional<proto::Reading> reading, reading_of(node));
  return reading && reading->missing() == 0;
}

Status BlockIndex::store(BytesView hash, const proto::Block& before, proto::Block after) {
  if (is_unheld(before)) TRY_STATUS(map_.write(unheld_key(before), std::nullopt));
  after.clear_unheld_entry();
  if (is_unheld(after)) {
    totals_.set_unheld_entries(totals_.unheld_entries() + 1);
    after.set_unheld_entry(totals_.unheld_entries());
    Bytes time;
    ByteWriter(time).u64_be(static_cast<uint64_t>(after.touched_us()));
    Bytes key = unheld_key(after);
    if (key < totals_.first_unheld()) totals_.set_first_unheld(key);
    TRY_STATUS(map_.write(std::move(key), time.append(hash)));
  }
  const bool is_needed = after.is_stored() || after.holders() > 0;
  return map_.write(key_of(KeyKind::block, hash), is_needed ? std::optional(after.SerializeAsString()) : std::nullopt);
}

Status BlockIndex::note_use(proto::Block& block) const {
  block.set_touched_tick(totals_.tick());
  block.set_touched_us(now_us_);
  if (claimant_ == 0 || std::ranges::count(block.claimants(), claimant_) > 0) return {};
  TRY_STATUS(drop_ended_claims(block));
  block.add_claimants(claimant_);
  return {};
}

Status BlockIndex::drop_ended_claims(proto::Block& block) const {
  for (const uint64_t claimant : std::exchange(*block.mutable_claimants(), {})) {
    TRY(const std::optional<Bytes> session, map_.get(key_of(KeyKind::session, claimant)));
    if (session) block.add_claimants(claimant);
  }
  return {};
}

Status BlockIndex::put(const proto::Put& put) {
  TRY(const proto::Block before, find(put.hash()));
  if (!before.is_stored() && !put.has_data() && !put.has_place()) return {};  // `block rm` has removed it meanwhile
  proto::Block block = before;
  TRY_STATUS(note_use(block));
  if (!before.is_stored()) {
    block.set_is_stored(true);
    block.set_bytes(put.bytes());
    totals_.set_blocks(totals_.blocks() + 1);
    totals_.set_bytes(totals_.bytes() + put.bytes());
    if (put.has_place()) *block.mutable_place() = put.place();
    TRY_STATUS(put.has_place() ? count_in_pack(put.place().pack(), 1)
                               : map_.write(key_of(KeyKind::data, put.hash()), put.data()));
    TRY(const Cid leaf, node_with(codec::raw, put.hash()));
    if (block.holders() > 0) TRY_STATUS(queue_completed(leaf));
  } else if (put.moves() && put.has_place() && block.has_place()) {
    TRY_STATUS(change_place(block, put.place()));
  }
  if (put.has_reading() && place_of_reading(block, put.reading().codec()) < 0) {
    TRY(const Cid node, node_with(put.reading().codec(), put.hash()));
    TRY_STATUS(add_reading(node, put, block));
  }
  return store(put.hash(), before, block);
}

/// No block links to itself, since it would contain its own hash. So `block` stays the latest record.
Status BlockIndex::add_reading(const Cid& node, const proto::Put& put, proto::Block& block) {
  proto::Reading& reading = *block.add_readings() = put.reading();
  for (const proto::Link& link : put.links().links()) {
    TRY(const Cid child, Cid::decode(link.node()));
    TRY(const std::optional<proto::Reading> below, reading_of(child));
    const bool is_there = below && below->missing() == 0;
    if (!is_there || !defects_.has(defect::share_blocks_uncounted)) TRY_STATUS(hold(child.hash));
    if (is_there) add_child(reading, *below, link.count());
    if (is_there) continue;
    reading.set_missing(reading.missing() + 1);
    TRY_STATUS(map_.write(key_of(KeyKind::waiting, link.node() + node.bytes()), link.SerializeAsString()));
  }
  if (reading.missing() == 0 && block.holders() > 0) TRY_STATUS(queue_completed(node));
  if (put.links().links().empty()) return {};
  return map_.write(key_of(KeyKind::links, node.bytes()), put.links().SerializeAsString());
}

Status BlockIndex::move(const proto::Move& move) {
  TRY(proto::Block block, find(move.hash()));
  if (!block.has_place() || block.place().pack() != move.from()) return {};  // it was removed or moved meanwhile
  TRY_STATUS(change_place(block, move.to()));
  return map_.write(key_of(KeyKind::block, move.hash()), block.SerializeAsString());
}

Status BlockIndex::change_place(proto::Block& block, const proto::Place& to) {
  TRY_STATUS(count_in_pack(to.pack(), 1));
  TRY_STATUS(count_in_pack(block.place().pack(), -1));
  *block.mutable_place() = to;
  return {};
}

Result<bool> BlockIndex::touch(BytesView hash) {
  TRY(const proto::Block before, find(hash));
  if (!before.is_stored()) return false;
  proto::Block block = before;
  TRY_STATUS(note_use(block));
  TRY_STATUS(store(hash, before, block));
  return true;
}

Status BlockIndex::hold(const Multihash& hash) {
  TRY(const proto::Block before, find(hash.bytes()));
  proto::Block block = before;
  block.set_holders(before.holders() + 1);
  return store(hash.bytes(), before, block);
}

Status BlockIndex::release(const Multihash& hash, uint64_t holder_tick) {
  TRY(const proto::Block before, find(hash.bytes()));
  if (before.holders() == 0) return fail(ErrorCode::corrupt, "block {} has lost a holder", to_hex(hash.digest));
  proto::Block block = before;
  block.set_holders(before.holders() - 1);
  // It queues behind its parent. Otherwise the search for garbage would go back, over all entries that it has removed.
  block.set_touched_tick(std::max(before.touched_tick(), holder_tick));
  return store(hash.bytes(), before, block);
}

Status BlockIndex::queue_completed(const Cid& node) {
  totals_.set_next_completed(totals_.next_completed() + 1);
  return map_.write(key_of(KeyKind::completed, totals_.next_completed() - 1), node.bytes());
}

Result<bool> BlockIndex::settle(size_t max) {
  for (size_t work = 0; totals_.first_completed() < totals_.next_completed(); ++work) {
    if (work >= max) return true;
    const Bytes key = key_of(KeyKind::completed, totals_.first_completed());
    TRY(const std::optional<Bytes> node, map_.get(key));
    TRY(const Cid child, Cid::decode(node.value_or("")));
    TRY(const size_t told, tell_parents(child, max));
    work += told;
    if (told == max) continue;
    TRY_STATUS(map_.write(key, std::nullopt));
    totals_.set_first_completed(totals_.first_completed() + 1);
  }
  return false;
}

Result<size_t> BlockIndex::tell_parents(const Cid& child, size_t max) {
  TRY(const std::optional<proto::Reading> reading, reading_of(child));
  if (!reading || reading->missing() > 0) return 0;  // it was removed after it had become complete
  const Bytes prefix = key_of(KeyKind::waiting, child.bytes());
  TRY(const Pairs parents, first_pairs(map_, prefix, max));
  for (const auto& [node, value] : parents) {
    proto::Link link;
    TRY_STATUS(parse_into(value, link));
    TRY(const Cid parent, Cid::decode(node));
    TRY_STATUS(complete_child(parent, *reading, link.count()));
    TRY_STATUS(map_.write(prefix + node, std::nullopt));
  }
  return parents.size();
}

Status BlockIndex::complete_child(const Cid& parent, const proto::Reading& child, uint64_t links) {
  TRY(proto::Block block, find(parent.hash.bytes()));
  const int place = place_of_reading(block, parent.codec);
  if (place < 0) return fail(ErrorCode::corrupt, "{} waits for a block, but is not stored", parent);
  proto::Reading& reading = *block.mutable_readings(place);
  add_child(reading, child, links);
  reading.set_missing(reading.missing() - 1);
  if (reading.missing() == 0 && block.holders() > 0) TRY_STATUS(queue_completed(parent));
  return map_.write(key_of(KeyKind::block, parent.hash.bytes()), block.SerializeAsString());
}

Result<std::optional<Bytes>> BlockIndex::first_garbage(uint64_t before_tick, int64_t before_us) {
  const Bytes from = std::max(totals_.first_unheld(), key_of(KeyKind::unheld));
  const Bytes end = key_of(KeyKind::unheld, before_tick);
  totals_.set_first_unheld(std::max(from, end));
  std::optional<Bytes> hash;
  TRY_STATUS(map_.scan(from, end, [&](BytesView key, BytesView value) {
    totals_.set_first_unheld(Bytes(key));
    ByteReader in(value);
    if (static_cast<int64_t>(in.u64_be()) < before_us) hash = in.rest();
    return false;
  }));
  return hash;
}

Result<std::optional<BlockIndex::Unheld>> BlockIndex::next_unheld(const Bytes& from, uint64_t before_tick) const {
  const Bytes begin = std::max({from, totals_.first_unheld(), key_of(KeyKind::unheld)});
  std::optional<Unheld> next;
  TRY_STATUS(map_.scan(begin, key_of(KeyKind::unheld, before_tick), [&](BytesView key, BytesView value) {
    next = {.key = Bytes(key), .hash = Bytes(value.substr(sizeof(uint64_t)))};
    return false;
  }));
  if (!next) return next;
  TRY(proto::Block block, find(next->hash));
  TRY_STATUS(drop_ended_claims(block));
  next->is_claimed = !block.claimants().empty();
  return next;
}

Result<size_t> BlockIndex::remove(BytesView hash) {
  TRY(const proto::Block block, find(hash));
  if (!is_unheld(block)) return fail(ErrorCode::corrupt, "block {} is held or absent", to_hex(hash));
  size_t links = 0;
  for (const proto::Reading& reading : block.readings()) {
    TRY(const Cid node, node_with(reading.codec(), hash));
    TRY(const size_t dropped, drop_links(node, block.touched_tick()));
    links += dropped;
  }
  if (block.has_stamps()) TRY_STATUS(drop_stamps(hash));
  TRY_STATUS(block.has_place() ? count_in_pack(block.place().pack(), -1)
                               : map_.write(key_of(KeyKind::data, hash), std::nullopt));
  totals_.set_blocks(totals_.blocks() - 1);
  totals_.set_bytes(totals_.bytes() - block.bytes());
  TRY_STATUS(store(hash, block, proto::Block()));
  return links;
}

Result<size_t> BlockIndex::drop_links(const Cid& node, uint64_t tick) {
  proto::Links links;
  TRY(const bool has_links, read_record(map_, key_of(KeyKind::links, node.bytes()), links));
  if (!has_links) return 0;
  TRY(const bool waits_for_none, is_complete(node));
  for (const proto::Link& link : links.links()) {
    TRY(const Cid child, Cid::decode(link.node()));
    TRY_STATUS(release(child.hash, tick));
    if (!waits_for_none) TRY_STATUS(map_.write(key_of(KeyKind::waiting, link.node() + node.bytes()), std::nullopt));
  }
  TRY_STATUS(map_.write(key_of(KeyKind::links, node.bytes()), std::nullopt));
  return links.links_size();
}

Status BlockIndex::count_in_pack(uint64_t pack, int change) {
  proto::Pack record;
  TRY(const bool is_known, read_record(map_, key_of(KeyKind::pack, pack), record));
  if (!is_known) return fail(ErrorCode::corrupt, "pack {:016x} is unknown", pack);
  const uint64_t blocks = record.blocks() + static_cast<uint64_t>(change);
  const bool seems_empty = blocks == 0 || (change < 0 && defects_.has(defect::remove_used_packs));
  if (record.blocks() == 0) TRY_STATUS(map_.write(key_of(KeyKind::empty_pack, pack), std::nullopt));
  if (seems_empty) TRY_STATUS(map_.write(key_of(KeyKind::empty_pack, pack), ""));
  record.set_blocks(blocks);
  return map_.write(key_of(KeyKind::pack, pack), record.SerializeAsString());
}

// Stamps.

Status BlockIndex::put_stamp(const proto::Stamp& stamp) {
  TRY(const Cid cid, Cid::decode(stamp.cid()));
  TRY(const bool is_whole, is_complete(node_of(cid)));
  if (!is_whole) return {};
  const Bytes hash = cid.hash.bytes();
  TRY(proto::Block block, find(hash));
  block.set_has_stamps(true);
  TRY_STATUS(map_.write(key_of(KeyKind::block, hash), block.SerializeAsString()));
  TRY_STATUS(map_.write(key_of(KeyKind::stamp_of, hash + stamp.file()), ""));
  return map_.write(key_of(KeyKind::stamp, stamp.file()), stamp.SerializeAsString());
}

Result<proto::Stamp> BlockIndex::use_stamp(const proto::Stamp& wanted) {
  proto::Stamp stamp;
  TRY(const bool exists, read_record(map_, key_of(KeyKind::stamp, wanted.file()), stamp));
  const bool is_same_version = stamp.version() == wanted.version() && stamp.bytes() == wanted.bytes();
  if (!exists || (!is_same_version && !defects_.has(defect::trust_old_stamps))) return proto::Stamp();
  TRY(const Cid cid, Cid::decode(stamp.cid()));
  TRY(const bool is_stored, touch(cid.hash.bytes()));
  return is_stored ? stamp : proto::Stamp();
}

Status BlockIndex::drop_stamps(BytesView hash) {
  TRY(const Pairs files, first_pairs(map_, key_of(KeyKind::stamp_of, hash), SIZE_MAX));
  for (const auto& [file, nothing] : files) {
    proto::Stamp stamp;
    TRY_STATUS(read_record(map_, key_of(KeyKind::stamp, file), stamp));
    // The file may have another content by now.
    if (stamp.cid().ends_with(hash)) TRY_STATUS(map_.write(key_of(KeyKind::stamp, file), std::nullopt));
    TRY_STATUS(map_.write(key_of(KeyKind::stamp_of, Bytes(hash) + file), std::nullopt));
  }
  return {};
}

}  // namespace asterism::content
