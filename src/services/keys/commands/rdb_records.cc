#include "services/keys/commands/rdb_records.h"

#include "services/keys/commands/functions.h"
#include "services/keys/commands/rdb_value.h"
#include "services/keys/rdb/rdb_output.h"

namespace asterism::keys {

Status RdbRecords::write_some(size_t bytes_wanted, Bytes& out) {
  if (std::exchange(lacks_functions_, false)) {
    Keyspace all(map_, head_, now_ms_);
    TRY_STATUS(write_rdb_functions(all, out));
    if (head_.databases[functions_database].keys > 0) version = rdb::full_version;
  }
  while (!is_done() && out.size() < bytes_wanted) {
    if (!listed_.empty()) {
      TRY_STATUS(write_first(bytes_wanted, out));
    } else if (unlisted_from_ && only_names) {
      unlisted_from_.reset();
      if (head_.databases[database_].keys > 0) listed_.assign(only_names->begin(), only_names->end());
    } else if (unlisted_from_) {
      TRY_STATUS(list_some());
    } else {
      ++database_;
      unlisted_from_ = 0;
    }
  }
  return {};
}

Status RdbRecords::list_some() {
  constexpr size_t listed_at_once = 128;
  Keyspace all(map_, head_, now_ms_);
  size_t seen = 0;
  uint64_t last_order = 0;
  TRY_STATUS(all.scan(database_, *std::exchange(unlisted_from_, std::nullopt), [&](const Keyspace::Listed& key) {
    // Keys of equal order are listed together.
    if (++seen > listed_at_once && key.order != last_order) {
      unlisted_from_ = key.order;
      return false;
    }
    last_order = key.order;
    if (!key.has_expired) listed_.emplace_back(key.name);
    return true;
  }));
  all.draft.budget.report_work();
  return {};
}

Status RdbRecords::write_first(size_t bytes_wanted, Bytes& bytes) {
  Keyspace all(map_, head_, now_ms_);
  TRY(Key key, all.open(database_, listed_.front()));
  if (!key.exists() && only_names) {
    listed_.pop_front();
    all.draft.budget.report_work();
    return {};
  }
  if (!key.exists()) return fail(ErrorCode::corrupt, "a key that was listed is missing");
  rdb::Output out(bytes);
  if (std::exchange(selected_, database_) != database_) {
    out.u8(rdb::record::select);
    out.length(database_);
  }
  if (!written_) {
    written_ = 0;
    if (key.expiry_ms != 0) out.u8(rdb::record::expiry_ms);
    if (key.expiry_ms != 0) out.u64_le(key.expiry_ms);
    out.u8(rdb_type_of(key));
    out.string(key.name());
    version = std::max(version, rdb_version_of(key));
    has_json |= key.type == Type::json;
  }
  TRY(const bool is_whole, write_rdb_value(std::move(key), *written_, bytes_wanted, bytes));
  if (!all.draft.budget.report_work()) return fail(ErrorCode::closed, "the snapshot is not wanted any more");
  if (!is_whole) return {};
  ++keys;
  written_.reset();
  listed_.pop_front();
  return {};
}

}  // namespace asterism::keys
