#include "stream/flow/overlay.h"

#include "stream/flow/pair_list.h"

namespace asterism::stream {

Overlay::Pairs::iterator Overlay::lower_bound(BytesView key) const {
  const bool is_not_behind = latest_ == changes_.end() || key <= latest_->first;
  if (is_not_behind && (latest_ == changes_.begin() || std::prev(latest_)->first < key)) return latest_;
  return latest_ = changes_.lower_bound(key);
}

Result<std::optional<Bytes>> Overlay::get(BytesView key) const {
  const auto changed = lower_bound(key);
  return changed != changes_.end() && changed->first == key ? changed->second : base_.get(key);
}

Status Overlay::scan(BytesView from, BytesView to, const Visit& visit) const {
  auto changed = lower_bound(from);
  bool goes_on = true;
  const auto show_changes_before = [&](BytesView key) {
    for (; goes_on && changed != changes_.end() && changed->first < key; ++changed)
      if (changed->second) goes_on = visit(changed->first, *changed->second);
  };
  TRY_STATUS(base_.scan(from, to, [&](BytesView key, BytesView value) {
    show_changes_before(key);
    const bool is_replaced = changed != changes_.end() && changed->first == key;
    if (goes_on && !is_replaced) goes_on = visit(key, value);
    return goes_on;
  }));
  show_changes_before(to);
  return {};
}

Status Overlay::apply(std::span<const Change> changes) {
  for (const Change& change : changes) TRY_STATUS(put(change.key, change.value));
  return {};
}

Status Overlay::put(Bytes key, std::optional<Bytes> value) {
  constexpr size_t pair_overhead_bytes = 100;
  const size_t value_bytes = value ? value->size() : 0;
  if (key.size() + value_bytes > pair_bytes_max)
    return fail(ErrorCode::too_large, "a row in a view's state has more than {} MiB", pair_bytes_max >> 20);
  const size_t pairs_before = changes_.size();
  const auto place = lower_bound(key);
  const auto at = changes_.try_emplace(place, std::move(key));
  if (changes_.size() > pairs_before) bytes_ += pair_overhead_bytes + at->first.size();
  bytes_ = bytes_ + value_bytes - (at->second ? at->second->size() : 0);
  at->second = std::move(value);
  if (bytes_ > bytes_max) return fail(ErrorCode::too_large, "one step changes more than {} MiB", bytes_max >> 20);
  return {};
}

Status Overlay::merge(Overlay&& upper) {
  upper.latest_ = upper.changes_.end();
  while (!upper.changes_.empty()) {
    auto change = upper.changes_.extract(upper.changes_.begin());
    TRY_STATUS(put(std::move(change.key()), std::move(change.mapped())));
  }
  return {};
}

std::vector<Bytes> Overlay::parts(size_t part_bytes) const {
  std::vector<Bytes> lists;
  PairListWriter writer;
  for (const auto& [key, value] : changes_) {
    writer.add(key, value);
    if (writer.unpacked_bytes() >= part_bytes) lists.push_back(writer.take());
  }
  if (writer.unpacked_bytes() > 0) lists.push_back(writer.take());
  return lists;
}

}  // namespace asterism::stream
