#include "engine/storage/marks.h"

#include <algorithm>

#include "engine/runtime/io.h"

namespace asterism {

Task<Status> set_mark(Disk& disk, std::string name) {
  CO_TRY(const bool already, co_await has_mark(disk, name));
  if (already) co_return Status{};
  CO_TRY(auto file, co_await open(disk, name, OpenMode::create));
  CO_TRY_STATUS(co_await sync(*file));
  co_return co_await sync_directory(disk, "");
}

Task<Status> clear_mark(Disk& disk, std::string name) {
  CO_TRY_STATUS(co_await remove(disk, name));
  co_return co_await sync_directory(disk, "");
}

Task<Result<bool>> has_mark(Disk& disk, std::string name) {
  CO_TRY(const auto entries, co_await list(disk, ""));
  co_return std::ranges::any_of(entries, [&](const auto& entry) { return entry.name == name; });
}

}  // namespace asterism
