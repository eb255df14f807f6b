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

Result<std::vector<OrderedMap::Change>> read_pair_list(BytesView list) {
  std::vector<OrderedMap::Change> pairs;
  for (ByteReader in(list); !in.at_end();) {
    const BytesView previous = pairs.empty() ? BytesView() : BytesView(pairs.back().key);
    const uint64_t shared = in.varint();
    const BytesView rest = in.sized();
    const uint64_t value_mark = in.varint();
    const BytesView value = in.raw(value_mark == 0 ? 0 : value_mark - 1);
    if (in.failed() || shared > previous.size()) return fail(ErrorCode::corrupt, "a list of pairs is malformed");
    OrderedMap::Change pair;
    pair.key.reserve(shared + rest.size());
    pair.key.append(previous.substr(0, shared)).append(rest);
    if (value_mark != 0) pair.value = value;
    pairs.push_back(std::move(pair));
  }
  return pairs;
}

}  // namespace asterism::streams
