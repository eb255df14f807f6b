// Changes of an ordered map that are not made yet, and the map as it would be after them. Pure.
#pragma once

#include <vector>

#include "engine/storage/ordered_map.h"

namespace asterism {

class StagedMap : public OrderedMap {
 public:
  /// No value: the key is removed.
  using Changes = std::map<Bytes, std::optional<Bytes>, std::less<>>;

  /// The base must outlive it, and have no other writer while changes are staged.
  explicit StagedMap(const OrderedMap& base) : base_(base) {}
  StagedMap(const StagedMap&) = delete;

  Result<std::optional<Bytes>> get(BytesView key) const override {
    const std::optional<Bytes>* staged = find(key);
    return staged != nullptr ? *staged : base_.get(key);
  }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    return scan(from, to, visit, [] { return true; });
  }
  Status apply(std::span<const Change> changes) override {
    for (const Change& change : changes) stage(change.key).value = change.value;
    return {};
  }

  /// Null where the key has no change.
  const std::optional<Bytes>* find(BytesView key) const {
    const auto staged = lower_bound(key);
    return staged != changes_.end() && staged->first == key ? &staged->second : nullptr;
  }
  /// Also calls `pass` for each key of the base that has a change. Both say whether to go on.
  Status scan(BytesView from, BytesView to, const auto& visit, const auto& pass) const {
    auto staged = lower_bound(from);
    bool goes_on = true;
    const auto visit_staged_before = [&](BytesView key) {
      for (; goes_on && staged != changes_.end() && staged->first < key; ++staged)
        if (staged->second) goes_on = visit(staged->first, *staged->second);
    };
    TRY_STATUS(base_.scan(from, to, [&](BytesView key, BytesView value) {
      visit_staged_before(key);
      const bool is_replaced = staged != changes_.end() && staged->first == key;
      if (goes_on) goes_on = is_replaced ? pass() : visit(key, value);
      return goes_on;
    }));
    visit_staged_before(to);
    return {};
  }

  struct Staged {
    std::optional<Bytes>& value;  // a new change removes the key until this is set
    bool is_new = false;
  };
  Staged stage(Bytes key) {
    const size_t before = changes_.size();
    const auto place = lower_bound(key);
    const auto staged = changes_.try_emplace(place, std::move(key));
    return {.value = staged->second, .is_new = changes_.size() > before};
  }

  const Changes& changes() const { return changes_; }
  /// The first ones in the order of their keys, with room for one more. They are not staged afterwards.
  std::vector<Change> take_changes(size_t most = SIZE_MAX) {
    const size_t count = std::min(most, changes_.size());
    std::vector<Change> all;
    all.reserve(count + 1);
    while (all.size() < count) all.push_back(take_first_change());
    return all;
  }
  /// There must be one.
  Change take_first_change() {
    auto change = changes_.extract(changes_.begin());
    latest_ = changes_.end();
    return {.key = std::move(change.key()), .value = std::move(change.mapped())};
  }
  void drop_changes() {
    changes_.clear();
    latest_ = changes_.end();
  }

 private:
  Changes::iterator lower_bound(BytesView key) const {
    const bool is_not_behind = latest_ == changes_.end() || key <= latest_->first;
    if (is_not_behind && (latest_ == changes_.begin() || std::prev(latest_)->first < key)) return latest_;
    return latest_ = changes_.lower_bound(key);
  }

  const OrderedMap& base_;
  mutable Changes changes_;
  mutable Changes::iterator latest_ = changes_.end();  // of lower_bound(): keys often come in order, or twice
};

}  // namespace asterism
