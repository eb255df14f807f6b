#include "engine/storage/frozen_map.h"

namespace asterism {

Result<std::optional<Bytes>> FrozenMap::get(BytesView key) const {
  Bytes wanted = prefix_;
  wanted.append(key).push_back('\0');
  at_.limit(wanted);
  wanted.pop_back();
  at_.seek(wanted);
  ++moves_;
  if (!at_.valid()) return std::nullopt;
  return Bytes(at_.value());
}

Status FrozenMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (from >= to) return {};
  const Bytes end = Bytes(prefix_).append(to);
  Bytes key = Bytes(prefix_).append(from), value;
  at_.limit(end);
  at_.seek(key);
  for (uint64_t own_move = ++moves_; at_.valid(); at_.next()) {
    key = at_.key();
    value = at_.value();
    if (!visit(BytesView(key).substr(prefix_.size()), value)) break;
    if (moves_ == own_move) continue;
    // `visit` has read other keys.
    at_.limit(end);
    at_.seek(key);
    own_move = ++moves_;
    if (!at_.valid()) break;
  }
  return {};
}

Status FrozenMap::apply(std::span<const Change>) { return fail(ErrorCode::unsupported, "the map is frozen"); }

}  // namespace asterism
