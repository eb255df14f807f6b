#include "services/keys/redis/pieces.h"

#include "services/keys/store/layout.h"

namespace asterism::keys::pieces {

Status store(OrderedMap& map, uint64_t id, BytesView whole) {
  for (uint64_t index = 0; index < count_for(whole.size()); ++index)
    TRY_STATUS(map.write(layout::piece(id, index), Bytes(whole.substr(index * bytes_each, bytes_each))));
  return {};
}

Result<Bytes> read(const OrderedMap& map, uint64_t id, uint64_t index) {
  TRY(std::optional<Bytes> piece, map.get(layout::piece(id, index)));
  if (!piece) return fail(ErrorCode::not_found, "a large command or reply took too long to pass between the nodes");
  return std::move(*piece);
}

Result<Bytes> join(const OrderedMap& map, uint64_t id, uint64_t count) {
  Bytes whole;
  whole.reserve(count * bytes_each);
  for (uint64_t index = 0; index < count; ++index) {
    TRY(const Bytes piece, read(map, id, index));
    whole += piece;
  }
  return whole;
}

Status remove(OrderedMap& map, uint64_t id, uint64_t count) {
  for (uint64_t index = 0; index < count; ++index) TRY_STATUS(map.write(layout::piece(id, index), std::nullopt));
  return {};
}

}  // namespace asterism::keys::pieces
