#include "engine/raft/group_log.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/raft/message.h"

namespace asterism::raft {

std::optional<Term> GroupLog::term(LogIndex index) const {
  if (index == snapshot_meta_.index) return snapshot_meta_.term;
  if (index > last_index()) return std::nullopt;
  if (index < snapshot_meta_.index) return kept_ ? kept_->term(index) : std::nullopt;
  return entries_[index - snapshot_meta_.index - 1].term;
}

LogIndex GroupLog::term_start(LogIndex index) const { return kept_ ? kept_->term_start(index) : index; }

std::vector<Entry> GroupLog::entries(LogIndex first, LogIndex last, uint64_t max_bytes) const {
  std::vector<Entry> found;
  if (first < first_index()) return found;
  if (first <= snapshot_meta_.index) return kept_->entries(first, std::min(last, snapshot_meta_.index), max_bytes);
  uint64_t bytes = 0;
  for (LogIndex at = first; at <= last && at <= last_index(); at = at + 1) {
    const Entry& entry = entries_[at - snapshot_meta_.index - 1];
    bytes += entry.cost();
    if (!found.empty() && bytes > max_bytes) break;
    found.push_back(entry);
  }
  return found;
}

std::optional<SnapshotMeta> GroupLog::snapshot() const {
  if (kept_) {
    // Members that need what was cut begin with the first entry that is there.
    const LogIndex before = kept_->first_index() - 1;
    const std::optional<Term> term_before = term(before);
    if (before.value == 0 || !term_before) return std::nullopt;
    return SnapshotMeta{before, *term_before, configurations_.at(snapshot_meta_.index)};
  }
  if (!snapshot_data_) return std::nullopt;
  return snapshot_meta_;
}

Status GroupLog::add(const std::vector<Entry>& added) {
  if (added.empty()) return {};
  const LogIndex from = added.front().index;
  if (from <= snapshot_meta_.index || from > last_index() + 1)
    return fail(ErrorCode::corrupt, "a gap in a group's log");
  while (last_index() >= from) {
    entry_bytes_ -= entries_.back().cost();
    entries_.pop_back();
  }
  referenced_ = std::min(referenced_, from - 1);
  configurations_.truncate(from);
  for (const Entry& entry : added) {
    TRY_STATUS(configurations_.append(entry));
    entry_bytes_ += entry.cost();
    entries_.push_back(entry);
  }
  return {};
}

Status GroupLog::apply(const Write& write, Payload data) {
  hard_state_ = write.hard_state;
  if (write.snapshot) {
    snapshot_meta_ = *write.snapshot;
    snapshot_data_ = std::move(data);
    entries_.clear();
    entry_bytes_ = 0;
    referenced_ = {};
    configurations_.reset(snapshot_meta_.index, snapshot_meta_.configuration);
  }
  return add(write.entries);
}

void GroupLog::begin_after(LogIndex index, Term term, Payload snapshot) {
  Write write;
  write.hard_state = hard_state_;
  write.hard_state.term = term;
  write.hard_state.commit = index;
  write.snapshot = {index, term, configurations_.latest().configuration};
  ASSERT(apply(write, std::move(snapshot)).has_value());
}

void GroupLog::compact(SnapshotMeta meta, Payload data) {
  ASSERT(meta.index >= snapshot_meta_.index && meta.index <= last_index());
  while (!entries_.empty() && entries_.front().index <= meta.index) {
    entry_bytes_ -= entries_.front().cost();
    entries_.pop_front();
  }
  configurations_.release(meta.index);
  snapshot_meta_ = std::move(meta);
  snapshot_data_ = std::move(data);
}

Status GroupLog::take_payloads(std::vector<Entry> stored) {
  ASSERT(stored.size() == referenced() - snapshot_meta_.index);
  for (size_t i = 0; i < stored.size(); ++i) {
    Entry& entry = entries_[i];
    if (stored[i].term != entry.term || stored[i].kind != entry.kind)
      return fail(ErrorCode::corrupt, "entry {} is not the one that the write-ahead log refers to", entry.index);
    entry_bytes_ += stored[i].cost() - entry.cost();
    entry = std::move(stored[i]);
  }
  return {};
}

/// In the place of an entry's kind: a normal entry whose payload is in the kept log. Term and index follow.
constexpr uint8_t reference_kind = 3;

static void put_entry(ByteWriter& out, const Entry& entry, LogIndex referenced) {
  if (entry.index > referenced || entry.kind != EntryKind::normal) return encode(entry, out);
  out.u8(reference_kind);
  out.varint(entry.term.value);
  out.varint(entry.index.value);
}

static Result<std::vector<Entry>> get_stored_entries(ByteReader& in, LogIndex& referenced) {
  const uint64_t count = in.varint();
  if (count > in.remaining()) return fail(ErrorCode::corrupt, "a group's record is malformed");
  std::vector<Entry> entries;
  for (uint64_t i = 0; i < count; ++i) {
    Entry& entry = entries.emplace_back();
    if (!in.rest().starts_with(static_cast<char>(reference_kind))) {
      TRY(entry, decode_entry(in));
      continue;
    }
    in.u8();
    entry.term = Term{in.varint()};
    entry.index = referenced = LogIndex{in.varint()};
  }
  return entries;
}

GroupLog::Records GroupLog::encode_write(const Write& write, size_t record_bytes, LogIndex referenced) {
  ASSERT(!write.snapshot);
  Records records{GroupRecord::write, {}};
  const std::span<const Entry> entries(write.entries);
  const auto cost = [&](const Entry& entry) { return entry.index <= referenced ? Entry().cost() : entry.cost(); };
  size_t done = 0;
  do {
    size_t end = done, about = 64;
    while (end < entries.size() && (end == done || about + cost(entries[end]) <= record_bytes))
      about += cost(entries[end++]);
    HardState state = write.hard_state;
    // A crash may leave the first records only, in which nothing may be committed that is not there.
    if (end < entries.size()) state.commit = std::min(state.commit, entries[end - 1].index);
    Bytes& bytes = records.payloads.emplace_back();
    bytes.reserve(about);
    ByteWriter out(bytes);
    encode(state, out);
    out.varint(end - done);
    while (done < end) put_entry(out, entries[done++], referenced);
  } while (done < entries.size());
  return records;
}

GroupLog::Records GroupLog::encode_base(size_t record_bytes) const {
  Bytes bytes;
  ByteWriter out(bytes);
  encode(hard_state_, out);
  SnapshotMeta meta = snapshot_meta_;
  if (!snapshot_data_) meta.configuration = configurations_.at(meta.index);
  encode(meta, out);
  out.u8(snapshot_data_ ? 1 : 0);
  if (snapshot_data_) out.sized(*snapshot_data_);
  if (!kept_) bytes.reserve(bytes.size() + std::min<size_t>(entry_bytes_, record_bytes));
  out.varint(entries_.size());
  // Pieces are cut off while the entries are encoded, so that memory never holds a long base twice.
  constexpr size_t header_bytes_max = 20;
  std::vector<Bytes> pieces;
  for (auto next = entries_.begin();; put_entry(out, *next++, referenced_)) {
    size_t cut = 0;
    for (; bytes.size() - cut > record_bytes; cut += record_bytes) {
      pieces.emplace_back().reserve(header_bytes_max + record_bytes);
      pieces.back().append(bytes, cut, record_bytes);
    }
    bytes.erase(0, cut);
    if (next == entries_.end()) break;
  }
  const size_t whole_bytes = pieces.size() * record_bytes + bytes.size();
  pieces.push_back(std::move(bytes));
  if (pieces.size() == 1) return {GroupRecord::base, std::move(pieces)};
  for (size_t i = 0; i < pieces.size(); ++i) {
    Bytes header;
    for (const size_t field : {i * record_bytes, whole_bytes}) ByteWriter(header).varint(field);
    pieces[i].insert(0, header);
  }
  return {GroupRecord::base_piece, std::move(pieces)};
}

/// Pieces whose beginning is missing belong to a base that was released, or never finished.
Status GroupLog::replay_piece(BytesView payload) {
  ByteReader in(payload);
  const uint64_t offset = in.varint(), size = in.varint();
  if (in.failed() || offset + in.remaining() > size) return fail(ErrorCode::corrupt, "a group's record is malformed");
  if (offset == 0) pieces_.clear();
  if (offset != pieces_.size()) return {};
  pieces_ += in.rest();
  return pieces_.size() < size ? Status() : replay(GroupRecord::base, std::exchange(pieces_, {}));
}

Status GroupLog::replay(GroupRecord kind, BytesView payload) {
  // Released records may still be there, but only in part.
  if (kind == GroupRecord::write && !whole_) return {};
  if (kind == GroupRecord::base_piece) return replay_piece(payload);
  ByteReader in(payload);
  Write write;
  TRY(write.hard_state, decode_hard_state(in));
  Payload data;
  if (kind == GroupRecord::base) {
    TRY(write.snapshot, decode_snapshot_meta(in));
    if (in.u8() != 0) data = make_payload(Bytes(in.sized()));
    whole_ = true;
  } else if (kind != GroupRecord::write) {
    return fail(ErrorCode::corrupt, "a group's record is of unknown kind {}", static_cast<int>(kind));
  }
  LogIndex referenced;
  TRY(write.entries, get_stored_entries(in, referenced));
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "a group's record is malformed");
  TRY_STATUS(apply(write, std::move(data)));
  referenced_ = std::max(referenced_, referenced);
  return {};
}

}  // namespace asterism::raft
