#include "services/files/names_leases.h"

#include "engine/base/assert.h"

namespace asterism {

namespace {

Bytes lease_key(uint64_t file) {
  Bytes key = "w";
  ByteWriter(key).u64_be(file);
  return key;
}

Bytes encode_lease(const FileLeases::Lease& lease) {
  Bytes value;
  ByteWriter out(value);
  out.u64_be(lease.writer);
  out.u64_be(static_cast<uint64_t>(lease.until.us));
  return value;
}

FileLeases::Lease decode_lease(BytesView value) {
  ByteReader in(value);
  FileLeases::Lease lease;
  lease.writer = in.u64_be();
  lease.until.us = static_cast<int64_t>(in.u64_be());
  return lease;
}

}  // namespace

Status FileLeases::load_counts() const {
  std::vector<uint32_t> counts(buckets);
  TRY_STATUS(scan(0, [&](uint64_t file, const Lease&) {
    ++counts[file % buckets];
    return true;
  }));
  counts_ = std::move(counts);
  return {};
}

Result<std::optional<FileLeases::Lease>> FileLeases::find(uint64_t file) const {
  if (counts_.empty()) TRY_STATUS(load_counts());
  if (counts_[file % buckets] == 0) return std::nullopt;
  TRY(const auto stored, map_.get(lease_key(file)));
  if (!stored) return std::nullopt;
  return decode_lease(*stored);
}

Status FileLeases::scan(uint64_t after, const Visit& visit) const {
  return map_.scan(lease_key(after) + '\0', "x", [&](BytesView key, BytesView value) {
    const uint64_t file = ByteReader(key.substr(1)).u64_be();
    return visit(file, decode_lease(value));
  });
}

Status FileLeases::put(uint64_t file, const Lease& lease) {
  ASSERT(file != 0);
  TRY(const auto before, find(file));
  if (before) return map_.write(lease_key(file), encode_lease(lease));
  // An added key that is removed before the next checkpoint leaves no tombstone for scans to pass.
  TRY_STATUS(map_.add(lease_key(file), encode_lease(lease)));
  ++counts_[file % buckets];
  return {};
}

Status FileLeases::remove(uint64_t file) {
  TRY(const auto before, find(file));
  if (!before) return {};
  TRY_STATUS(map_.write(lease_key(file), std::nullopt));
  --counts_[file % buckets];
  return {};
}

}  // namespace asterism
