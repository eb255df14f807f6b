#include "engine/storage/frozen_map.h"

#include "engine/base/work.h"

namespace asterism {

constexpr uint64_t deleted_keys_at_once = 256, deleted_key_work = 2;

FrozenMap::FrozenMap(const KeyValueStore& store, Bytes prefix, Bytes end)
    : prefix_(std::move(prefix)),
      at_(store.iterate({.lower = prefix_, .upper = std::move(end), .skips_max = deleted_keys_at_once})) {}

Status FrozenMap::status() const { return at_.paused_at() ? Status() : at_.status(); }

/// Lets the iterator go on where it has paused.
Status FrozenMap::pass_deleted(BytesView end) const {
  while (!at_.valid()) {
    const std::optional<Bytes> paused_at = at_.paused_at();
    if (!paused_at) break;
    if (!spend_work(deleted_keys_at_once * deleted_key_work)) return fail(ErrorCode::closed, "the read was stopped");
    at_.limit(end);
    at_.seek(*paused_at);
    ++moves_;
  }
  return {};
}

Result<std::optional<Bytes>> FrozenMap::get(BytesView key) const {
  Bytes end = prefix_;
  end.append(key).push_back('\0');
  at_.limit(end);
  at_.seek(BytesView(end).substr(0, end.size() - 1));
  ++moves_;
  TRY_STATUS(pass_deleted(end));
  if (!at_.valid()) return std::nullopt;
  return Bytes(at_.value());
}

Status FrozenMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (from >= to) return {};
  const Bytes end = Bytes(prefix_).append(to);
  Bytes key = Bytes(prefix_).append(from), value;
  at_.limit(end);
  at_.seek(key);
  ++moves_;
  while (true) {
    if (!at_.valid()) TRY_STATUS(pass_deleted(end));
    if (!at_.valid()) return {};
    key = at_.key();
    value = at_.value();
    const uint64_t own_move = moves_;
    if (!visit(BytesView(key).substr(prefix_.size()), value)) return {};
    if (moves_ == own_move) {
      at_.next();
      continue;
    }
    // `visit` has read other keys.
    at_.limit(end);
    at_.seek(key + '\0');
    ++moves_;
  }
}

Status FrozenMap::apply(std::span<const Change>) { return fail(ErrorCode::unsupported, "the map is frozen"); }

}  // namespace asterism
