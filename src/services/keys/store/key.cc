#include "services/keys/store/key.h"

#include "engine/base/large_bytes.h"
#include "services/keys/store/keyspace.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

Bytes chunk_key(uint64_t chunk) { return big_endian_of<uint32_t>(static_cast<uint32_t>(chunk)); }

/// Set in the first byte of a record.
constexpr uint8_t has_expiring_fields = 0x80;

/// Has no value. These entries follow the fields, the earliest first.
Bytes field_by_time(uint64_t expiry_ms, BytesView field) { return layout::of('t', {expiry_ms}, field); }
/// Has the expiry as a varint. These entries come last.
Bytes time_by_field(BytesView field) { return layout::of('x', {}, field); }

}  // namespace

BytesView name_of(Type type) {
  constexpr BytesView names[] = {"none", "string", "list", "set", "zset", "hash", "stream", "ReJSON-RL"};
  return names[static_cast<size_t>(type)];
}

Key::Key(Keyspace& keyspace, uint32_t database, BytesView name)
    : members(keyspace.draft, keyspace.head.version), keyspace_(&keyspace), database_(database), name_(name) {}

Bytes Key::record_key(uint64_t space) {
  if (!order_) order_ = layout::order_of(name_);
  return layout::record(space, *order_, name_);
}

// A record is the type in one byte; version, expiry and count as varints; and the string or the root of the tree.
// With has_expiring_fields, three more varints precede the count: first_field_ms, last_field_ms and expiring_fields.

Key::Stored Key::Stored::read(ByteReader& in) {
  const uint8_t first = in.u8();
  Stored stored{
      .type = static_cast<Type>(first & ~has_expiring_fields), .version = in.varint(), .expiry_ms = in.varint()};
  if ((first & has_expiring_fields) == 0) return stored;
  stored.first_field_ms = in.varint();
  stored.last_field_ms = in.varint();
  return stored;
}

Status Key::load(BytesView record) {
  ByteReader in(record);
  stored_ = Stored::read(in);
  if (stored_.first_field_ms != 0) expiring_fields = in.varint();
  count = in.varint();
  if (in.failed() || stored_.type > Type::json) return fail(ErrorCode::corrupt, "the record of a key is malformed");
  type = stored_.type;
  expiry_ms = stored_.expiry_ms;
  if (!has_text() || is_chunked()) return members.load(in.rest());
  text_ = in.rest();
  return {};
}

Result<Bytes> Key::encode() {
  Bytes record;
  record.reserve(text_.size() + 32);
  ByteWriter out(record);
  out.u8(static_cast<uint8_t>(type) | (expiring_fields > 0 ? has_expiring_fields : 0));
  out.varint(stored_.version);
  out.varint(expiry_ms);
  if (expiring_fields > 0)
    for (const uint64_t number : {stored_.first_field_ms, stored_.last_field_ms, expiring_fields}) out.varint(number);
  out.varint(count);
  if (!has_text() || is_chunked())
    TRY_STATUS(members.save(record));
  else
    out.raw(text_);
  return record;
}

Status Key::reset(Type new_type) {
  TRY_STATUS(keyspace_->drop_pages(members));
  members = Tree(keyspace_->draft, keyspace_->head.version);
  type = new_type;
  expiry_ms = count = expiring_fields = expired_fields = 0;
  text_.clear();
  return {};
}

Status Key::take_value(Key& source) {
  TRY_STATUS(reset(source.type));
  TRY(const Bytes record, source.encode());
  const Stored stored = stored_;
  TRY_STATUS(load(record));
  stored_ = stored;
  return {};
}

Status Key::move_from(Key& source) {
  TRY_STATUS(take_value(source));
  source.members = Tree(keyspace_->draft, keyspace_->head.version);
  return source.remove();
}

Status Key::copy_from(Key& source) {
  TRY_STATUS(take_value(source));
  return members.copy_pages();
}

Status Key::save() {
  const bool is_empty = !has_text() && members.size() == 0;
  if (is_empty || keyspace_->has_passed(expiry_ms)) return remove();
  return keyspace_->store(*this);
}

Status Key::remove() {
  TRY_STATUS(reset(Type::none));
  return exists() ? keyspace_->store(*this) : Status();
}

Result<Bytes> Key::read(uint64_t offset, uint64_t size) {
  offset = std::min(offset, length());
  size = std::min(size, length() - offset);
  if (!is_chunked()) return text_.substr(offset, size);
  if (size > chunk_bytes) TRY_STATUS(keyspace_->draft.budget.hold(size));
  Bytes bytes;
  bytes.reserve(size);
  TRY(const uint64_t from, members.rank_of(chunk_key(offset / chunk_bytes)));
  TRY(const uint64_t to, members.rank_of(chunk_key((offset + size + chunk_bytes - 1) / chunk_bytes)));
  TRY_STATUS(members.visit(from, to, [&](BytesView key, BytesView chunk) {
    const uint64_t start = load_big_endian<uint32_t>(key.data()) * chunk_bytes;
    const uint64_t first = std::max(start, offset), end = std::min(start + chunk.size(), offset + size);
    if (first >= end) return true;
    extend_in_slices(bytes, first - offset);
    bytes.append(chunk, first - start, end - first);
    return true;
  }));
  extend_in_slices(bytes, size);
  return bytes;
}

Status Key::write_chunks(uint64_t offset, BytesView bytes) {
  while (!bytes.empty()) {
    const Bytes key = chunk_key(offset / chunk_bytes);
    const uint64_t within = offset % chunk_bytes;
    const BytesView piece = bytes.substr(0, chunk_bytes - within);
    TRY(std::optional<Bytes> stored, members.get(key));
    Bytes chunk = std::move(stored).value_or(Bytes());
    chunk.resize(std::max(chunk.size(), within + piece.size()));
    piece.copy(chunk.data() + within, piece.size());
    TRY_STATUS(members.put(key, chunk));
    offset += piece.size();
    bytes.remove_prefix(piece.size());
  }
  return {};
}

Status Key::write(uint64_t offset, BytesView bytes) {
  const uint64_t new_length = std::max(length(), offset + bytes.size());
  if (new_length <= chunk_bytes) {
    text_.resize(new_length);
    bytes.copy(text_.data() + offset, bytes.size());
    return {};
  }
  TRY_STATUS(write_chunks(0, std::exchange(text_, {})));
  count = new_length;
  return write_chunks(offset, bytes);
}

Status Key::assign(BytesView bytes, Type text_type) {
  const uint64_t kept_expiry_ms = expiry_ms;
  TRY_STATUS(reset(text_type));
  expiry_ms = kept_expiry_ms;
  return write(0, bytes);
}

Result<uint64_t> Key::expiry_of(BytesView field) {
  if (expiring_fields == 0) return 0;
  TRY(const std::optional<Bytes> time, members.get(time_by_field(field)));
  return time ? ByteReader(*time).varint() : 0;
}

Status Key::change_expiry(BytesView field, uint64_t before_ms, uint64_t after_ms) {
  if (before_ms == after_ms) return {};
  if (before_ms != 0) {
    --expiring_fields;
    TRY_STATUS(members.remove(field_by_time(before_ms, field)));
    TRY_STATUS(members.remove(time_by_field(field)));
  }
  if (after_ms == 0) return {};
  ++expiring_fields;
  Bytes time;
  ByteWriter(time).varint(after_ms);
  TRY_STATUS(members.put(field_by_time(after_ms, field), {}));
  TRY_STATUS(members.put(time_by_field(field), time));
  return {};
}

bool Key::hides(uint64_t field_expiry_ms) const { return keyspace_->has_passed(field_expiry_ms); }

/// Some field must have an expiry.
Status Key::find_field_expiries(Stored& stored) {
  TRY(const Tree::Item first, members.at(field_count()));
  stored.first_field_ms = layout::number_in(first.key, 0);
  if (expiring_fields < field_count()) return {};
  TRY(const Tree::Item last, members.at(field_count() + expiring_fields - 1));
  stored.last_field_ms = layout::number_in(last.key, 0);
  return {};
}

/// Stops when it has spent so much work, and leaves the number of the others in `expired_fields`.
Status Key::remove_expired_fields(uint64_t work) {
  const Budget& budget = keyspace_->draft.budget;
  const uint64_t work_end = budget.work() + work;
  TRY(const uint64_t first_living, members.rank_of(field_by_time(keyspace_->expiry_clock_ms(), {})));
  expired_fields = first_living - field_count();
  while (expired_fields > 0) {
    TRY(const Tree::Item first, members.at(field_count()));
    const BytesView field = layout::rest_in(first.key, 1);
    TRY_STATUS(change_expiry(field, layout::number_in(first.key, 0), 0));
    TRY_STATUS(members.remove(field));
    --expired_fields;
    if (budget.work() >= work_end) break;
  }
  return {};
}

}  // namespace asterism::keys
