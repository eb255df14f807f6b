#include "services/tables/replica/partition.h"

#include <algorithm>
#include <set>

#include "engine/base/assert.h"

namespace asterism::tables {

constexpr uint64_t token_sign_bit = uint64_t{1} << 63;

Bytes table_prefix(uint32_t table) { return big_endian_of<uint32_t>(table); }

Bytes token_key(uint32_t table, int64_t token) {
  Bytes key = table_prefix(table);
  ByteWriter(key).u64_be(static_cast<uint64_t>(token) ^ token_sign_bit);
  return key;
}

int64_t token_in_key(BytesView key) {
  return static_cast<int64_t>(load_big_endian<uint64_t>(key.data() + 4) ^ token_sign_bit);
}

Bytes partition_prefix(uint32_t table, int64_t token, BytesView partition_key) {
  Bytes key;
  key.reserve(14 + partition_key.size() + 32);
  append_partition_prefix(table, token, partition_key, key);
  return key;
}

void append_partition_prefix(uint32_t table, int64_t token, BytesView partition_key, Bytes& out) {
  ASSERT(partition_key.size() <= 65535);
  char header[14];  // in one piece, because every write and every read makes one
  store_big_endian(header, table);
  store_big_endian(header + 4, static_cast<uint64_t>(token) ^ token_sign_bit);
  store_big_endian(header + 12, static_cast<uint16_t>(partition_key.size()));
  out.append(header, sizeof header);
  out.append(partition_key);
}

Result<KeyParts> split_key(BytesView key) {
  ByteReader in(key);
  KeyParts parts;
  parts.table = in.u32_be();
  parts.token = static_cast<int64_t>(in.u64_be() ^ token_sign_bit);
  parts.partition_key = in.raw(in.u16_be());
  parts.prefix = key.substr(0, key.size() - in.remaining());
  const uint8_t place = in.u8();
  if (in.failed() || place > 2) return fail(ErrorCode::corrupt, "a stored key is malformed");
  parts.place = static_cast<Place>(place);
  parts.clustering = in.rest();
  return parts;
}

Bytes make_partition_key(std::span<const BytesView> values) {
  if (values.size() == 1) return Bytes(values[0]);
  Bytes key;
  ByteWriter out(key);
  for (BytesView value : values) {
    out.u16_be(static_cast<uint16_t>(value.size()));
    out.raw(value);
    out.u8(0);
  }
  return key;
}

Result<std::vector<BytesView>> split_partition_key(BytesView key, size_t columns) {
  std::vector<BytesView> values;
  if (columns == 1) {
    values.push_back(key);
    return values;
  }
  ByteReader in(key);
  for (size_t i = 0; i < columns; ++i) {
    values.push_back(in.raw(in.u16_be()));
    in.u8();
  }
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "a partition key is malformed");
  return values;
}

DeletionTime PartitionHead::deletion_of(std::optional<BytesView> clustering) const {
  if (!clustering) return deletion;
  auto after =
      std::ranges::upper_bound(ranges, *clustering, {}, [](const auto& range) { return BytesView(range.from); });
  if (after == ranges.begin()) return deletion;
  const RangeDeletion& range = *std::prev(after);
  if (!range.to.empty() && *clustering >= range.to) return deletion;
  return std::max(deletion, range.deletion);
}

void PartitionHead::add(std::vector<RangeDeletion> more) {
  if (more.empty()) return;
  more.insert(more.end(), std::make_move_iterator(ranges.begin()), std::make_move_iterator(ranges.end()));
  ranges.clear();
  // Sweep over the bounds: between two neighbouring bounds the strongest deletion that covers them holds.
  struct Bound {
    const Bytes* at;  // null: the end of everything
    bool starts;
    const DeletionTime* deletion;
  };
  std::vector<Bound> bounds;
  for (const auto& range : more) {
    if (!range.to.empty() && range.from >= range.to) continue;
    bounds.push_back({&range.from, true, &range.deletion});
    bounds.push_back({range.to.empty() ? nullptr : &range.to, false, &range.deletion});
  }
  std::ranges::sort(bounds, [](const Bound& a, const Bound& b) {
    if (a.at == nullptr || b.at == nullptr) return a.at != nullptr && b.at == nullptr;
    return *a.at < *b.at;
  });
  std::multiset<DeletionTime> active;
  for (size_t i = 0; i < bounds.size();) {
    const Bytes* at = bounds[i].at;
    for (; i < bounds.size() && (bounds[i].at == at || (at && bounds[i].at && *bounds[i].at == *at)); ++i) {
      if (bounds[i].starts) {
        active.insert(*bounds[i].deletion);
      } else {
        active.erase(active.find(*bounds[i].deletion));
      }
    }
    if (at == nullptr) break;
    const bool continues = !ranges.empty() && ranges.back().to.empty();
    if (continues && !active.empty() && ranges.back().deletion == *active.rbegin()) continue;
    if (continues) ranges.back().to = *at;
    if (!active.empty()) ranges.push_back({*at, {}, *active.rbegin()});
  }
}

void encode_head(const PartitionHead& head, Bytes& bytes) {
  ByteWriter out(bytes);
  auto put = [&](const DeletionTime& deletion) {
    out.u64_le(static_cast<uint64_t>(deletion.timestamp_us));
    out.u64_le(static_cast<uint64_t>(deletion.local_s));
  };
  put(head.deletion);
  out.varint(head.ranges.size());
  for (const auto& range : head.ranges) {
    out.sized(range.from);
    out.sized(range.to);
    put(range.deletion);
  }
}

Result<PartitionHead> decode_head(BytesView bytes) {
  ByteReader in(bytes);
  auto get = [&] {
    DeletionTime deletion;
    deletion.timestamp_us = static_cast<int64_t>(in.u64_le());
    deletion.local_s = static_cast<int64_t>(in.u64_le());
    return deletion;
  };
  PartitionHead head;
  head.deletion = get();
  const uint64_t count = in.varint();
  if (count > in.remaining()) in.fail();
  for (uint64_t i = 0; i < count && !in.failed(); ++i) {
    RangeDeletion range;
    range.from = Bytes(in.sized());
    range.to = Bytes(in.sized());
    range.deletion = get();
    head.ranges.push_back(std::move(range));
  }
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "a stored partition head is malformed");
  return head;
}

/// In one sweep, since a head has a version for each deletion that was written.
static Status merge_heads(const std::vector<BytesView>& versions, Bytes& out) {
  PartitionHead merged;
  std::vector<RangeDeletion> ranges;
  for (BytesView version : versions) {
    TRY(PartitionHead head, decode_head(version));
    merged.deletion = std::max(merged.deletion, head.deletion);
    std::ranges::move(head.ranges, std::back_inserter(ranges));
  }
  merged.add(std::move(ranges));
  encode_head(merged, out);
  return {};
}

bool version_supersedes(BytesView key, BytesView older, BytesView newer) {
  const auto parts = split_key(key);
  return parts && parts->place != Place::head && row_supersedes(older, newer);
}

Status merge_versions(BytesView key, const std::vector<BytesView>& versions, Bytes& out) {
  TRY(const KeyParts parts, split_key(key));
  if (parts.place == Place::head) return merge_heads(versions, out);
  if (std::ranges::any_of(versions, [](BytesView version) { return version.size() >= large_row_bytes; }))
    return merge_encoded_rows(versions, out);
  Row merged, next;
  for (BytesView version : versions) {
    TRY_STATUS(decode_row(version, next));
    merged = merge_rows(merged, next);
  }
  encode_row(merged, out);
  return {};
}

}  // namespace asterism::tables
