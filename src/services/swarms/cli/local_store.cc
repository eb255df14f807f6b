#include "services/swarms/cli/local_store.h"

#include "engine/runtime/real/file_kind.h"
#include "engine/runtime/real/file_mode.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

/// The disk writes while the rest arrives, instead of all in publish().
constexpr uint64_t write_back_bytes = 8 << 20;

static std::string folder_of_file(const std::string& path) { return path.substr(0, path.rfind('/') + 1); }

static bool is_executable_file(const std::string& path) { return (mode_of_file(path).value_or(0) & 0100) != 0; }

uint64_t LocalStore::identity(const std::string& path, bool is_new) {
  uint64_t& known = identities_[path];
  if (known == 0 || is_new) known = ++last_identity_;
  return known;
}

Task<Result<swarms::Store::Info>> LocalStore::find(std::string path) {
  if (list_entries(place(path))) co_return Info{.directory = true};
  if (leads_to_special_file(place(path))) co_return fail(ErrorCode::invalid_argument, "{} is not a regular file", path);
  CO_TRY(const Descriptor file, open_file(place(path), OpenMode::read));
  CO_TRY(const uint64_t bytes, size_of_file(file.get(), path));
  co_return Info{.bytes = bytes,
                 .identity = identity(path, false),
                 .executable = is_executable_file(place(path)),
                 .is_link = is_linked_file(place(path))};
}

Task<Result<swarms::Store::Entries>> LocalStore::list(std::string path) {
  CO_TRY(const auto entries, list_entries(place(path)));
  Entries all;
  for (const DirectoryEntry& entry : entries) {
    const std::string below = place(path) + "/" + entry.name;
    if (leads_to_special_file(below)) continue;
    const bool executable = is_executable_file(below);
    all.emplace_back(entry.name, Info{.directory = entry.directory, .bytes = entry.size, .executable = executable});
  }
  co_return all;
}

Task<Result<swarms::Store::Read>> LocalStore::read(std::string path, uint64_t offset, size_t size) {
  CO_TRY(const Descriptor file, open_file(place(path), OpenMode::read));
  CO_TRY(Bytes bytes, read_file_at(file.get(), offset, size, path));
  co_return Read{std::move(bytes)};
}

Task<Result<uint64_t>> LocalStore::write(std::string path, uint64_t offset, Bytes bytes) {
  if (is_linked_file(place(path)))
    co_return fail(ErrorCode::already_exists, "{} is a link: remove it, or replace it with a copy", path);
  auto file = open_file(place(path), OpenMode::append);
  const bool is_new = !file && file.error().code == ErrorCode::not_found;
  if (is_new) {
    CO_TRY_STATUS(make_folder(folder_of_file(place(path))));
    file = open_file(place(path), OpenMode::create);
    // File systems without modes, such as FAT, refuse this.
    if (file) (void)change_file_mode(place(path), 0777, 0666 & ~creation_mask());
  }
  if (!file) co_return fail(file.error());
  const uint64_t written = identity(path, is_new);
  unwritten_bytes_ += bytes.size();
  CO_TRY_STATUS(write_where_told(file->get(), path));
  CO_TRY_STATUS(write_all_at(file->get(), offset, pieces_of(std::move(bytes)), path));
  if (unwritten_bytes_ >= write_back_bytes) {
    begin_write_back(file->get());
    unwritten_bytes_ = 0;
  }
  co_return written;
}

Task<Status> LocalStore::publish(std::string from, std::string to, bool executable) {
  if (file_exists(place(to))) co_return fail(ErrorCode::already_exists, "{} has appeared during the fetch", to);
  CO_TRY(const Descriptor file, open_file(place(from), OpenMode::read));
  if (executable) (void)change_file_mode(place(from), 0, 0111 & ~creation_mask());
  CO_TRY_STATUS(sync_data(file.get(), from));
  CO_TRY_STATUS(rename_file(place(from), place(to)));
  co_return sync_folder(folder_of_file(place(to)));
}

Task<Status> LocalStore::remove(std::string path) { co_return unlink_file(place(path)); }

}  // namespace asterism
