#include "services/streams/flow/overlay.h"

#include "services/streams/flow/pair_list.h"

namespace asterism::streams {

/// It also stands for the time that a replica needs to apply a pair.
static constexpr size_t pair_overhead_bytes = 100;

Status Overlay::apply(std::span<const Change> changes) {
  for (const Change& change : changes) TRY_STATUS(put(change.key, change.value));
  return {};
}

Status Overlay::put(Bytes key, std::optional<Bytes> value) {
  const size_t value_bytes = value ? value->size() : 0;
  if (key.size() + value_bytes > pair_bytes_max)
    return fail(ErrorCode::too_large, "a row in a view's state has more than {} MiB", pair_bytes_max >> 20);
  const size_t key_bytes = key.size();
  const Staged staged = stage(std::move(key));
  if (staged.is_new) bytes_ += pair_overhead_bytes + key_bytes;
  bytes_ = bytes_ + value_bytes - (staged.value ? staged.value->size() : 0);
  staged.value = std::move(value);
  if (bytes_ > bytes_max) return fail(ErrorCode::too_large, "one step changes more than {} MiB", bytes_max >> 20);
  return {};
}

Status Overlay::merge(Overlay&& upper) {
  for (Change& change : upper.take_changes()) TRY_STATUS(put(std::move(change.key), std::move(change.value)));
  return {};
}

std::vector<Bytes> Overlay::parts(size_t part_bytes) const {
  std::vector<Bytes> lists;
  PairListWriter writer;
  writer.reserve(std::min(bytes_, part_bytes));
  size_t pairs = 0;
  for (const auto& [key, value] : changes()) {
    writer.add(key, value);
    ++pairs;
    if (writer.unpacked_bytes() + pairs * pair_overhead_bytes < part_bytes) continue;
    lists.push_back(writer.take());
    pairs = 0;
  }
  if (writer.unpacked_bytes() > 0) lists.push_back(writer.take());
  return lists;
}

}  // namespace asterism::streams
