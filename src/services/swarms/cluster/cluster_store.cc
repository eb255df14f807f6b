#include "services/swarms/cluster/cluster_store.h"

#include "engine/base/hash.h"
#include "services/swarms/peer/torrent.h"

namespace asterism::swarms {

constexpr size_t open_files_max = 4;

static Store::Info store_info(const FileAccess::Info& info) {
  return {info.directory, info.bytes, info.id, hash_combine(hash_combine(info.id, info.version), info.bytes) | 1};
}

Task<Result<Store::Info>> ClusterStore::find(std::string path) {
  CO_TRY(const FileAccess::Info info, co_await files_.find(user_, absolute(path)));
  const auto is_outdated = [&](const Opened& each) { return each.path == path && each.reader->info() != info; };
  std::erase_if(opened_, is_outdated);
  co_return store_info(info);
}

Task<Result<Store::Entries>> ClusterStore::list(std::string path) {
  Entries all;
  for (std::optional<std::string> after = ""; after;) {
    CO_TRY(FileAccess::Page page, co_await files_.list(user_, absolute(path), *after));
    for (auto& [name, info] : page.entries) all.emplace_back(std::move(name), store_info(info));
    if (all.size() > Metainfo::files_max) co_return fail(ErrorCode::too_large, "a torrent holds at most 20,000 files");
    after = std::move(page.next);
  }
  co_return all;
}

Task<Result<std::shared_ptr<FileAccess::Reader>>> ClusterStore::open(std::string path) {
  std::erase_if(opened_, [&](const Opened& each) { return clock_.now() - each.at > reopen_after; });
  if (const auto found = std::ranges::find(opened_, path, &Opened::path); found != opened_.end())
    co_return found->reader;
  const uint64_t writes_before = writes_;
  CO_TRY(const std::shared_ptr<FileAccess::Reader> reader, co_await files_.open(user_, absolute(path)));
  // A reader is a snapshot: one that was opened beside a write may lack its piece.
  if (writes_ != writes_before) co_return reader;
  if (opened_.size() == open_files_max) opened_.pop_front();
  opened_.push_back({std::move(path), reader, clock_.now()});
  co_return reader;
}

Task<Result<Store::Read>> ClusterStore::read(std::string path, uint64_t offset, size_t size) {
  CO_TRY(const auto reader, co_await open(path));
  Read all{{}, store_info(reader->info()).stamp};
  while (all.bytes.size() < size && offset + all.bytes.size() < reader->info().bytes) {
    const size_t wanted = std::min(size - all.bytes.size(), FileAccess::read_bytes_max);
    auto more = co_await reader->read(offset + all.bytes.size(), wanted);
    if (!more || more->empty()) {
      opened_.clear();
      co_return fail(ErrorCode::unavailable, "{} cannot be read: {}", path, more ? "it is cut" : more.error().message);
    }
    if (all.bytes.empty())
      all.bytes = std::move(*more);
    else
      all.bytes += *more;
  }
  co_return all;
}

Task<Status> ClusterStore::create(std::string path) {
  CO_TRY(const auto writer, co_await files_.create(user_, absolute(path), {}));
  co_return co_await writer->close();
}

Task<Result<uint64_t>> ClusterStore::write(std::string path, uint64_t offset, Bytes bytes) {
  auto written = co_await files_.write_at(user_, absolute(path), offset, bytes);
  if (!written && written.error().code == ErrorCode::not_found) {
    if (const Status created = co_await create(path); created)
      written = co_await files_.write_at(user_, absolute(path), offset, std::move(bytes));
    else
      written = fail(created.error());
  }
  forget_readers();
  if (written) co_return written->id;
  // Another node has the file open for its creation, or had when it died.
  if (written.error().code == ErrorCode::already_exists) written.error().code = ErrorCode::unavailable;
  co_return fail(written.error());
}

Task<Result<std::vector<uint64_t>>> ClusterStore::stamps(const Metainfo& metainfo, std::vector<std::string> only) {
  CO_TRY(const std::vector<bool> selected, select_files(metainfo, only));
  std::vector<uint64_t> all(selected.size());
  for (size_t i = 0; i < all.size(); ++i) {
    if (!selected[i]) continue;
    const auto found = co_await find(metainfo.files[i].path);
    if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
    if (found) all[i] = found->stamp;
  }
  co_return all;
}

Task<Status> ClusterStore::publish(std::string from, std::string to, bool) {
  const Status renamed = co_await files_.rename(user_, absolute(from), absolute(to), false);
  forget_readers();
  co_return renamed;
}

Task<Status> ClusterStore::remove(std::string path) {
  const Status removed = co_await files_.remove(user_, absolute(path));
  forget_readers();
  co_return removed;
}

void ClusterStore::forget_readers() {
  ++writes_;
  opened_.clear();
}

}  // namespace asterism::swarms
