#include "services/keys/store/draft.h"

#include "engine/base/work.h"

namespace asterism::keys {

namespace {

constexpr uint64_t read_work = 30, write_work = 30, scanned_work = 3;
constexpr size_t changes_at_once = 256;

}  // namespace

Result<std::optional<Bytes>> Draft::get(BytesView key) {
  const bool is_changed = staged_.find(key) != nullptr;
  TRY(std::optional<Bytes> value, staged_.get(key));
  TRY_STATUS(budget.spend(is_changed ? 0 : read_work));
  TRY_STATUS(budget.spend_on_bytes(value ? value->size() : 0));
  return value;
}

Status Draft::scan(BytesView from, BytesView to, const OrderedMap::Visit& visit) {
  Status spent = budget.spend(read_work);
  const auto show = [&](BytesView key, BytesView value) {
    spent = budget.spend(scanned_work + value.size() / 128);
    return spent && visit(key, value);
  };
  const auto pass = [&] { return (spent = budget.spend(scanned_work)).has_value(); };
  TRY_STATUS(staged_.scan(from, to, show, pass));
  return spent;
}

Status Draft::put(Bytes key, std::optional<Bytes> value) {
  const size_t key_bytes = key.size(), bytes = value ? value->size() : 0;
  const StagedMap::Staged staged = staged_.stage(std::move(key));
  const size_t bytes_before = staged.value ? staged.value->size() : 0;
  staged.value = std::move(value);
  TRY_STATUS(budget.spend(staged.is_new ? write_work : bytes / 128));
  if (staged.is_new) return budget.hold(key_bytes + bytes);
  return bytes > bytes_before ? budget.hold(bytes - bytes_before) : Status();
}

Result<int64_t> Draft::growth(BytesView from, BytesView to) const {
  int64_t bytes = 0;
  for (const auto& [key, value] : staged_.changes()) {
    if (key < from || key >= to) continue;
    TRY(const std::optional<Bytes> before, map_.get(key));
    if (before) bytes -= std::ssize(key) + std::ssize(*before);
    if (value) bytes += std::ssize(key) + std::ssize(*value);
    spend_work(read_work);
  }
  return bytes;
}

Status Draft::apply_to(OrderedMap& map) {
  while (has_changes()) {
    OrderedMap::Change change = staged_.take_first_change();
    TRY_STATUS(map.write(change.key, std::move(change.value)));
  }
  return {};
}

void Draft::drop_changes() {
  while (has_changes()) spend_work(staged_.take_changes(changes_at_once).size());
}

}  // namespace asterism::keys
