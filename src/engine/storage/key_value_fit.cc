// Keeps a store's files in proportion to its live data (docs/internals/store.md#the-disk-of-a-cache).
#include <algorithm>

#include "engine/runtime/io.h"
#include "engine/storage/rocksdb_adapters.h"

namespace asterism {

namespace {

/// About what a flush writes under load.
constexpr uint64_t usual_flush_bytes = 5 << 20;

/// For each of the levels 0 and 1. Most dead values wait for a tombstone or a newer value that lies there.
uint64_t upper_level_bytes(uint64_t live_bytes) { return live_bytes / 5; }

/// Blob files do not count for the size of a level, so level 0 is also measured in files.
uint64_t upper_level_files(uint64_t live_bytes) {
  return std::max<uint64_t>(upper_level_bytes(live_bytes) / usual_flush_bytes, 2);
}

/// No size exceeds that of `usual`.
std::unordered_map<std::string, std::string> fitted_options(const rocksdb::Options& usual, uint64_t live_bytes) {
  const bool is_fitted = live_bytes != 0;
  const auto lesser = [&](uint64_t unfitted, uint64_t fitted) {
    return std::to_string(is_fitted ? std::min(unfitted, fitted) : unfitted);
  };
  const uint64_t level_bytes = upper_level_bytes(live_bytes);
  const auto usual_files = static_cast<uint64_t>(usual.level0_file_num_compaction_trigger);
  constexpr uint64_t usual_files_per_compaction = 25;
  return {{"level0_file_num_compaction_trigger", lesser(usual_files, upper_level_files(live_bytes))},
          {"max_bytes_for_level_base", lesser(usual.max_bytes_for_level_base, level_bytes)},
          // A compaction keeps its inputs until all outputs are written.
          {"target_file_size_base", lesser(usual.target_file_size_base, level_bytes / 4)},
          {"max_compaction_bytes", lesser(usual_files_per_compaction * usual.target_file_size_base, 2 * level_bytes)},
          {"enable_blob_garbage_collection", is_fitted ? "true" : "false"}};
}

}  // namespace

Task<Status> KeyValueStore::fit_to(uint64_t live_bytes) {
  if (live_bytes == engine_->fitted_bytes || !engine_->options.background_compaction) co_return Status();
  CO_TRY_STATUS(co_await run_blocking(disk_, [engine = engine_, live_bytes] {
    const auto options = fitted_options(engine->rocksdb_options, live_bytes);
    return to_status(engine->database->SetOptions(options), engine->options.path);
  }));
  engine_->fitted_bytes = live_bytes;
  co_return Status();
}

bool KeyValueStore::compaction_lags() const {
  const uint64_t live_bytes = engine_->fitted_bytes;
  if (live_bytes == 0) return false;
  rocksdb::ColumnFamilyMetaData all;
  engine_->database->GetColumnFamilyMetaData(&all);
  if (all.levels[0].files.size() >= 2 * upper_level_files(live_bytes)) return true;
  return all.levels[0].size + all.levels[1].size > 2 * upper_level_bytes(live_bytes);
}

}  // namespace asterism
