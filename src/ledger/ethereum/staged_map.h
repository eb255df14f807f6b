// Changes to a map that take effect together, or not at all, and can be read before.
#pragma once

#include "storage/ordered_map.h"

namespace asterism::ledger {

class StagedMap final : public OrderedMap {
 public:
  /// The map must outlive it, and have no other writer while changes are staged.
  explicit StagedMap(OrderedMap& map) : map_(map) {}

  Result<std::optional<Bytes>> get(BytesView key) const override {
    const auto staged = changes_.find(key);
    return staged != changes_.end() ? staged->second : map_.get(key);
  }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    auto staged = changes_.lower_bound(from);
    const auto end = changes_.lower_bound(to);
    bool more = true;
    const auto visit_staged = [&] {
      if (staged->second) more = visit(staged->first, *staged->second);
      ++staged;
    };
    TRY_STATUS(map_.scan(from, to, [&](BytesView key, BytesView value) {
      while (more && staged != end && staged->first < key) visit_staged();
      if (!more) return false;
      if (staged != end && staged->first == key) {
        visit_staged();
      } else {
        more = visit(key, value);
      }
      return more;
    }));
    while (more && staged != end) visit_staged();
    return {};
  }
  Status apply(std::span<const Change> changes) override {
    for (const Change& change : changes) changes_.insert_or_assign(change.key, change.value);
    return {};
  }

  /// Everything takes effect.
  Status commit() {
    std::vector<Change> changes;
    changes.reserve(changes_.size());
    for (auto& [key, value] : changes_) changes.push_back({key, std::move(value)});
    changes_.clear();
    return map_.apply(changes);
  }
  /// Nothing of it happened.
  void drop() { changes_.clear(); }

 private:
  OrderedMap& map_;
  std::map<Bytes, std::optional<Bytes>, std::less<>> changes_;
};

}  // namespace asterism::ledger
