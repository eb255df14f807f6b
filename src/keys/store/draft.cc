#include "keys/store/draft.h"

namespace asterism::keys {

namespace {

constexpr uint64_t read_work = 30, write_work = 30, scanned_work = 3;

}  // namespace

Result<std::optional<Bytes>> Draft::get(BytesView key) {
  const auto changed = changes_.find(key);
  const bool is_changed = changed != changes_.end();
  TRY(std::optional<Bytes> value, is_changed ? changed->second : map_.get(key));
  TRY_STATUS(budget.spend(is_changed ? 0 : read_work));
  TRY_STATUS(budget.spend_on_bytes(value ? value->size() : 0));
  return value;
}

Status Draft::scan(BytesView from, BytesView to, const OrderedMap::Visit& visit) {
  auto changed = changes_.lower_bound(from);
  Status spent = budget.spend(read_work);
  bool goes_on = true;
  const auto show = [&](BytesView key, BytesView value) {
    spent = budget.spend(scanned_work + value.size() / 128);
    goes_on = spent && visit(key, value);
  };
  const auto show_changes_before = [&](BytesView key) {
    for (; goes_on && changed != changes_.end() && changed->first < key; ++changed)
      if (changed->second) show(changed->first, *changed->second);
  };
  TRY_STATUS(map_.scan(from, to, [&](BytesView key, BytesView value) {
    show_changes_before(key);
    const bool is_replaced = changed != changes_.end() && changed->first == key;
    if (goes_on && !is_replaced) show(key, value);
    if (goes_on && is_replaced) goes_on = (spent = budget.spend(scanned_work)).has_value();
    return goes_on;
  }));
  show_changes_before(to);
  return spent;
}

Status Draft::put(Bytes key, std::optional<Bytes> value) {
  const size_t bytes = value ? value->size() : 0;
  const auto [at, is_new] = changes_.try_emplace(std::move(key));
  const size_t bytes_before = at->second ? at->second->size() : 0;
  at->second = std::move(value);
  TRY_STATUS(budget.spend(is_new ? write_work : bytes / 128));
  if (is_new) return budget.hold(at->first.size() + bytes);
  return bytes > bytes_before ? budget.hold(bytes - bytes_before) : Status();
}

std::vector<OrderedMap::Change> Draft::take_changes() {
  std::vector<OrderedMap::Change> all;
  all.reserve(changes_.size() + 1);
  while (!changes_.empty()) {
    auto change = changes_.extract(changes_.begin());
    all.push_back({.key = std::move(change.key()), .value = std::move(change.mapped())});
  }
  return all;
}

Bytes end_of(BytesView prefix) {
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  end.back() = static_cast<char>(static_cast<uint8_t>(end.back()) + 1);
  return end;
}

}  // namespace asterism::keys
