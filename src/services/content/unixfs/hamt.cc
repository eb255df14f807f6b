#include "services/content/unixfs/hamt.h"

#include <charconv>

#include "engine/base/assert.h"

namespace asterism::content {

namespace {

uint64_t murmur_finish(uint64_t half) {
  half = (half ^ half >> 33) * 0xff51afd7ed558ccd;
  half = (half ^ half >> 33) * 0xc4ceb9fe1a85ec53;
  return half ^ half >> 33;
}

size_t label_digits(uint64_t fanout) { return static_cast<size_t>(std::countr_zero(fanout) + 3) / 4; }

std::optional<uint64_t> bucket_of_label(std::string_view name, uint64_t fanout) {
  const std::string_view label = name.substr(0, label_digits(fanout));
  uint64_t bucket = 0;
  const char* end = std::from_chars(label.begin(), label.end(), bucket, 16).ptr;
  const bool is_valid = label.size() == label_digits(fanout) && end == label.end() && bucket < fanout;
  return is_valid ? std::optional(bucket) : std::nullopt;
}

/// Takes the labels off the names, and gives the shards their places.
Status place_shard_links(std::vector<DirectoryLink>& links, uint64_t fanout, ShardPlace place) {
  if (place.is_too_deep_for(fanout)) return fail(ErrorCode::corrupt, "sharded directory too deep");
  uint64_t bucket_min = 0;
  for (DirectoryLink& link : links) {
    const std::optional<uint64_t> bucket = bucket_of_label(link.name, fanout);
    if (!bucket || *bucket < bucket_min)
      return fail(ErrorCode::corrupt, "invalid HAMT: the buckets of a shard are not named in ascending order");
    bucket_min = *bucket + 1;
    link.name.erase(0, label_digits(fanout));
    const ShardPlace below = place.below(*bucket, fanout);
    if (link.name.empty())
      link.place = below;
    else if (!below.contains(hamt_hash(link.name)))
      return fail(ErrorCode::corrupt, "invalid HAMT: an entry is not in the bucket of its name");
  }
  return {};
}

}  // namespace

uint64_t hamt_hash(std::string_view name) {
  constexpr uint64_t c1 = 0x87c37b91114253d5, c2 = 0x4cf5ad432745937f;
  constexpr size_t round_bytes = 16;
  uint64_t low = 0, high = 0;
  for (BytesView rest = name;; rest.remove_prefix(round_bytes)) {
    char padded[round_bytes] = {};
    const bool is_tail = rest.copy(padded, round_bytes) < round_bytes;
    low ^= std::rotl(load_little_endian<uint64_t>(padded) * c1, 31) * c2;
    if (!is_tail) low = (std::rotl(low, 27) + high) * 5 + 0x52dce729;
    high ^= std::rotl(load_little_endian<uint64_t>(padded + 8) * c2, 33) * c1;
    if (is_tail) break;
    high = (std::rotl(high, 31) + low) * 5 + 0x38495ab5;
  }
  low ^= name.size();
  high ^= name.size();
  low += high;
  high += low;
  return murmur_finish(low) + murmur_finish(high);
}

std::string bucket_label(uint64_t bucket, uint64_t fanout) {
  return fmt::format("{:0{}X}", bucket, label_digits(fanout));
}

ShardPlace ShardPlace::below(uint64_t bucket, uint64_t fanout) const {
  ASSERT(bucket < fanout && !is_too_deep_for(fanout));
  return {.prefix = prefix * fanout + bucket, .bits = bits + std::countr_zero(fanout)};
}

Result<std::vector<DirectoryLink>> directory_links(UnixfsNode node, ShardPlace place) {
  if (place.bits > 0 && (!node.fanout || node.links.empty()))
    return fail(ErrorCode::corrupt, "invalid HAMT: {} is no shard, or is empty", node.cid.text());
  std::vector<DirectoryLink> links;
  links.reserve(node.links.size());
  for (PbLink& link : node.links) {
    DirectoryLink& added = links.emplace_back();
    added.name = std::move(link.name).value_or("");
    added.cid = std::move(link.cid);
    added.tsize = link.tsize.value_or(0);
  }
  if (node.fanout) TRY_STATUS(place_shard_links(links, *node.fanout, place));
  return links;
}

}  // namespace asterism::content
