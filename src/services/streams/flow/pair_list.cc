#include "services/streams/flow/pair_list.h"

#include <algorithm>
#include <utility>

namespace asterism::streams {

void PairListWriter::add(BytesView key, std::optional<BytesView> value) {
  const auto shared = static_cast<size_t>(std::ranges::mismatch(key, previous_).in1 - key.begin());
  ByteWriter out(list_);
  out.varint(shared);
  out.sized(key.substr(shared));
  out.varint(value ? value->size() + 1 : 0);
  if (value) out.raw(*value);
  previous_ = key;
  unpacked_bytes_ += key.size() + (value ? value->size() : 0);
}

Bytes PairListWriter::take() { return std::exchange(*this, {}).list_; }

Status PairListReader::next() {
  const uint64_t shared = in_.varint();
  const BytesView rest = in_.sized();
  const uint64_t value_mark = in_.varint();
  value_ = value_mark == 0 ? std::nullopt : std::optional(in_.raw(value_mark - 1));
  if (in_.failed() || shared > key_.size()) return fail(ErrorCode::corrupt, "a list of pairs is malformed");
  key_.resize(shared);
  key_.append(rest);
  return {};
}

Result<std::vector<OrderedMap::Change>> read_pair_list(BytesView list) {
  std::vector<OrderedMap::Change> pairs;
  for (PairListReader in(list); !in.at_end();) {
    TRY_STATUS(in.next());
    pairs.push_back({.key = Bytes(in.key()), .value = std::optional<Bytes>(in.value())});
  }
  return pairs;
}

}  // namespace asterism::streams
