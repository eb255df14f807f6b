#include "services/content/store/layout.h"

#include "engine/base/assert.h"

namespace asterism::content {

Bytes key_of(KeyKind kind, uint64_t number, BytesView rest) {
  Bytes key = key_of(kind);
  ByteWriter(key).u64_be(number);
  return key.append(rest);
}

Cid node_of(const Cid& cid) {
  const bool is_leaf = cid.codec == codec::json || cid.codec == codec::cbor || cid.codec == codec::libp2p_key;
  return {.version = 1, .codec = is_leaf ? codec::raw : cid.codec, .hash = cid.hash};
}

Result<bool> read_record(const OrderedMap& map, BytesView key, google::protobuf::MessageLite& record) {
  TRY(const std::optional<Bytes> stored, map.get(key));
  if (stored) TRY_STATUS(parse_into(*stored, record));
  return stored.has_value();
}

Result<Pairs> first_pairs(const OrderedMap& map, BytesView prefix, size_t max) {
  Pairs pairs;
  TRY_STATUS(map.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
    pairs.emplace_back(key.substr(prefix.size()), value);
    return pairs.size() < max;
  }));
  return pairs;
}

}  // namespace asterism::content
