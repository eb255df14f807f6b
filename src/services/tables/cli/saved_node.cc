#include "services/tables/cli/saved_node.h"

#include "services/tables/replica/partition.h"

namespace asterism {

namespace {

class StoreRows final : public SavedRows {
 public:
  explicit StoreRows(KeyValueStore::Iterator at) : at_(std::move(at)) { at_.seek_first(); }
  bool valid() const override { return at_.valid(); }
  BytesView key() const override { return at_.key(); }
  BytesView value() const override { return at_.value(); }
  void next() override { at_.next(); }
  Status status() const override { return at_.status(); }

 private:
  KeyValueStore::Iterator at_;
};

}  // namespace

std::unique_ptr<SavedRows> rows_in_store(const KeyValueStore& store, uint32_t table) {
  const auto begin = [](uint32_t number) { return tables::token_key(number, INT64_MIN).substr(0, sizeof number); };
  return std::make_unique<StoreRows>(
      store.iterate({.lower = begin(table), .upper = begin(table + 1), .fill_cache = false}));
}

}  // namespace asterism
