#include "services/databases/state/store.h"

#include <algorithm>

namespace asterism::databases {

namespace {

constexpr BytesView instance_key = "i";
constexpr uint64_t base_due_bytes_min = 64 << 20;
/// Of one command `collect`.
constexpr size_t collected_keys_max = 1024, collected_bytes_max = 2 << 20;
/// As in PostgreSQL's xlog_internal.h. The first page of a segment has the long header.
constexpr uint64_t wal_page_bytes = 8192, short_header_bytes = 24, long_header_bytes = 40;

/// A run of WAL is stored under the position of its end.
Bytes wal_key(uint64_t generation, uint32_t timeline, uint64_t end) {
  Bytes key = "w";
  ByteWriter out(key);
  out.u64_be(generation);
  out.u32_be(timeline);
  out.u64_be(end);
  return key;
}

Bytes piece_key(uint64_t base, uint64_t number) {
  Bytes key = "b";
  ByteWriter out(key);
  out.u64_be(base);
  out.u64_be(number);
  return key;
}

uint32_t timeline_at(const Instance& instance, uint64_t position) {
  const auto& switches = instance.switches();
  return static_cast<uint32_t>(std::upper_bound(switches.begin(), switches.end(), position) - switches.begin()) + 1;
}

/// The lowest key that can hold the byte at this position.
Bytes key_holding(const Instance& instance, uint64_t position) {
  return wal_key(instance.generation(), timeline_at(instance, position), position + 1);
}

uint64_t behind_page_header(const Instance& instance, uint64_t position) {
  if (position % instance.origin().segment_bytes() == 0) return position + long_header_bytes;
  return position % wal_page_bytes == 0 ? position + short_header_bytes : position;
}

void set_primary(Instance& instance, uint32_t primary, uint32_t successor) {
  instance.set_epoch(instance.epoch() + 1);
  instance.set_primary(primary);
  instance.set_successor(successor);
}

void drop_data(Instance& instance) {
  instance.set_generation(instance.generation() + 1);
  instance.clear_origin();
  instance.clear_bases();
  instance.clear_upload();
  instance.set_wal_start(instance.wal_end());
  instance.set_has_garbage(true);
}

Status begin_data(Instance& instance, const Command::Begin& begin) {
  if (!instance.bases().empty()) return fail(ErrorCode::invalid_argument, "the instance has data");
  if (begin.origin().segment_bytes() == 0) return fail(ErrorCode::invalid_argument, "the segments have no size");
  drop_data(instance);
  *instance.mutable_origin() = begin.origin();
  *instance.mutable_switches() = begin.switches();
  instance.set_wal_start(begin.position());
  instance.set_wal_end(begin.position());
  return {};
}

Status add_wal(OrderedMap& map, Instance& instance, Bytes wal) {
  const uint32_t timeline = timeline_at(instance, instance.wal_end());
  instance.set_wal_end(instance.wal_end() + wal.size());
  return map.add(wal_key(instance.generation(), timeline, instance.wal_end()), std::move(wal));
}

Status begin_timeline(OrderedMap& map, Instance& instance, uint64_t position) {
  TRY(const bool keeps_all, is_behind_last_record(map, instance, position));
  if (!keeps_all || timeline_at(instance, position) != latest_timeline(instance))
    return fail(ErrorCode::invalid_argument, "the new timeline would drop committed records");
  if (position >= instance.wal_end() + instance.origin().segment_bytes())
    return fail(ErrorCode::invalid_argument, "the new timeline begins behind the WAL");
  // A record that switches to the next segment counts without the zeros that fill its own.
  if (position > instance.wal_end()) TRY_STATUS(add_wal(map, instance, Bytes(position - instance.wal_end(), '\0')));
  instance.add_switches(position);
  instance.set_wal_end(position);
  for (proto::Base& base : *instance.mutable_bases()) base.set_end(std::min(base.end(), position));
  return {};
}

Status append_wal(OrderedMap& map, Instance& instance, const Command::Append& append) {
  if (!instance.has_origin() || append.wal().empty()) return fail(ErrorCode::invalid_argument, "there is no WAL");
  if (append.begins_timeline()) TRY_STATUS(begin_timeline(map, instance, append.position()));
  if (append.position() != instance.wal_end())
    return fail(ErrorCode::invalid_argument, "the WAL ends at {}, not at {}", instance.wal_end(), append.position());
  return add_wal(map, instance, append.wal());
}

Status begin_base(Instance& instance) {
  if (!instance.has_origin()) return fail(ErrorCode::invalid_argument, "there is no WAL");
  instance.set_has_garbage(true);
  instance.set_last_base_id(instance.last_base_id() + 1);
  instance.clear_upload();
  instance.mutable_upload()->set_id(instance.last_base_id());
  // The backup's checkpoint comes later, and a standby asks for whole segments.
  instance.mutable_upload()->set_start(instance.wal_end() - instance.wal_end() % instance.origin().segment_bytes());
  return {};
}

Status add_piece(OrderedMap& map, Instance& instance, const Bytes& piece) {
  if (!instance.has_upload()) return fail(ErrorCode::invalid_argument, "no base backup has begun");
  proto::Base& upload = *instance.mutable_upload();
  TRY_STATUS(map.add(piece_key(upload.id(), upload.pieces()), piece));
  upload.set_pieces(upload.pieces() + 1);
  upload.set_bytes(upload.bytes() + piece.size());
  return {};
}

Status end_base(Instance& instance, const proto::Base& ending) {
  if (instance.upload().pieces() == 0 || ending.end() > instance.wal_end())
    return fail(ErrorCode::invalid_argument, "the base backup lacks its pieces or its WAL");
  instance.clear_bases();
  proto::Base& base = *instance.add_bases();
  base = instance.upload();
  base.set_end(ending.end());
  base.set_data_bytes(ending.data_bytes());
  base.set_time_us(ending.time_us());
  instance.clear_upload();
  instance.set_wal_start(base.start());
  instance.set_is_restoring(false);
  instance.set_has_garbage(true);
  return {};
}

Status collect_garbage(OrderedMap& map, Instance& instance) {
  std::vector<OrderedMap::Change> removals;
  size_t bytes = 0;
  const auto remove = [&](BytesView key, BytesView value) {
    removals.push_back({.key = Bytes(key), .value = std::nullopt});
    bytes += value.size();
    return removals.size() < collected_keys_max && bytes < collected_bytes_max;
  };
  TRY_STATUS(map.scan(wal_key(0, 0, 0), key_holding(instance, instance.wal_start()), remove));
  uint64_t first_unused = 0;
  for (const proto::Base& base : instance.bases()) {
    TRY_STATUS(map.scan(piece_key(first_unused, 0), piece_key(base.id(), 0), remove));
    first_unused = base.id() + 1;
  }
  const uint64_t next_used = instance.has_upload() ? instance.upload().id() : UINT64_MAX;
  if (first_unused < next_used) TRY_STATUS(map.scan(piece_key(first_unused, 0), piece_key(next_used, 0), remove));
  instance.set_has_garbage(!removals.empty());
  return map.apply(removals);
}

Status change_instance(OrderedMap& map, Instance& instance, const Command& command) {
  switch (command.kind_case()) {
    case Command::kClaim:
      if (!is_vacant(instance)) return fail(ErrorCode::wrong_epoch, "the instance needs no primary");
      set_primary(instance, command.claim(), 0);
      return {};
    case Command::kVacate:
      set_primary(instance, 0, command.vacate());
      return {};
    case Command::kBeginRestore:
      set_primary(instance, 0, 0);
      drop_data(instance);
      instance.set_is_restoring(true);
      return {};
    case Command::kBegin:
      return begin_data(instance, command.begin());
    case Command::kAppend:
      return append_wal(map, instance, command.append());
    case Command::kBeginBase:
      return begin_base(instance);
    case Command::kBasePiece:
      return add_piece(map, instance, command.base_piece());
    case Command::kEndBase:
      return end_base(instance, command.end_base());
    case Command::kCollect:
      return collect_garbage(map, instance);
    case Command::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a command of an unknown kind");
}

}  // namespace

Result<Instance> read_instance(const OrderedMap& map) {
  TRY(const std::optional<Bytes> stored, map.get(instance_key));
  Instance instance;
  if (stored && !instance.ParseFromString(*stored))
    return fail(ErrorCode::corrupt, "an instance's record is malformed");
  return instance;
}

Result<Instance> apply_command(OrderedMap& map, Instance instance, const Command& command) {
  if (!command.has_collect() && command.epoch() != instance.epoch())
    return fail(ErrorCode::wrong_epoch, "the primary has changed");
  TRY_STATUS(change_instance(map, instance, command));
  TRY_STATUS(map.write(instance_key, instance.SerializeAsString()));
  return instance;
}

uint64_t timeline_end(const Instance& instance, uint32_t timeline) {
  return timeline == latest_timeline(instance) ? instance.wal_end() : instance.switches(static_cast<int>(timeline) - 1);
}

bool is_base_due(const Instance& instance) {
  if (instance.bases().empty()) return true;
  const proto::Base& newest = *instance.bases().rbegin();
  return instance.wal_end() - newest.end() > std::max(base_due_bytes_min, newest.data_bytes());
}

Result<Bytes> read_wal(const OrderedMap& map, const Instance& instance, uint64_t position, size_t bytes_max) {
  const uint32_t timeline = timeline_at(instance, position);
  const uint64_t until = std::min(position + bytes_max, timeline_end(instance, timeline));
  Bytes wal;
  const auto add = [&](BytesView key, BytesView run) {
    const uint64_t start = load_big_endian<uint64_t>(key.end() - sizeof(uint64_t)) - run.size();
    const uint64_t next = position + wal.size();
    if (start > next) return false;  // a gap
    wal += run.substr(next - start, until - next);
    return position + wal.size() < until;
  };
  if (position >= instance.wal_start() && position < until)
    TRY_STATUS(map.scan(key_holding(instance, position), wal_key(instance.generation(), timeline + 1, 0), add));
  if (wal.empty()) return fail(ErrorCode::not_found, "the group has no WAL at position {}", position);
  return wal;
}

Result<bool> is_behind_last_record(const OrderedMap& map, const Instance& instance, uint64_t position) {
  if (!instance.has_origin()) return fail(ErrorCode::not_found, "the group has no WAL");
  // A record begins with its length, which never crosses a page.
  position = behind_page_header(instance, position);
  if (position + sizeof(uint32_t) > instance.wal_end()) return true;
  TRY(const Bytes length, read_wal(map, instance, position, sizeof(uint32_t)));
  for (uint64_t left = ByteReader(length).u32_le(); left > 0 && position <= instance.wal_end();) {
    position = behind_page_header(instance, position);
    const uint64_t on_page = std::min(left, wal_page_bytes - position % wal_page_bytes);
    position += on_page;
    left -= on_page;
  }
  return position > instance.wal_end();
}

Result<Bytes> read_piece(const OrderedMap& map, const proto::Base& base, uint64_t number) {
  TRY(std::optional<Bytes> piece, map.get(piece_key(base.id(), number)));
  if (!piece) return fail(ErrorCode::not_found, "a newer base backup has replaced the one that was being read");
  return std::move(*piece);
}

}  // namespace asterism::databases
