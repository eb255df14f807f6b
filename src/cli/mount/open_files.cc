#include "cli/mount/open_files.h"

#include <algorithm>

#include "cli/output.h"

namespace asterism {

namespace {

/// As many as the head of a request has room for.
constexpr size_t ranges_at_once = 500;
/// Nodes forget removed files that are unused for a day.
constexpr Duration touch_every = 1h;

}  // namespace

OpenFiles::OpenFiles(RealCore& core, NodeFiles& nodes) : core_(core), nodes_(nodes), tasks_(core.executor()) {
  tasks_.spawn(keep_up());
}

OpenFiles::FilePtr OpenFiles::find(uint64_t id) const {
  const auto found = files_.find(id);
  return found == files_.end() ? nullptr : found->second;
}

void OpenFiles::open(uint64_t id) {
  FilePtr& file = files_[id];
  if (file == nullptr) file = std::make_shared<File>(id);
  ++file->handles;
}

Task<void> OpenFiles::close(uint64_t id) {
  const FilePtr file = find(id);
  if (file == nullptr || --file->handles > 0) co_return;
  if (file->removed) {
    files_.erase(id);
    (void)co_await nodes_.call({.method = HttpMethod::delete_, .operation = "DELETE", .path = path_by_id(id)});
    co_return;
  }
  const Status sent = co_await send(file);
  if (file->handles > 0) co_return;  // it was opened again
  if (!sent)
    print_error(fmt::format("{} bytes of file {} are lost: {}", file->pending.bytes(), id, sent.error().message));
  files_.erase(id);
}

void OpenFiles::set_removed(uint64_t id) {
  if (const FilePtr file = find(id)) file->removed = true;
}

bool OpenFiles::is_removed(uint64_t id) const {
  const FilePtr file = find(id);
  return file != nullptr && file->removed;
}

void OpenFiles::complete(Names::Entry& entry) {
  const FilePtr file = find(entry.id);
  if (file == nullptr) return;
  file->bytes = entry.bytes;
  if (file->pending.empty() && file->sending.empty()) return;
  entry.bytes = std::max({entry.bytes, file->pending.end(), file->sending.end()});
  entry.modified = entry.changed = file->written;
}

// Writing.

Task<Status> OpenFiles::write(uint64_t id, uint64_t offset, BytesView bytes) {
  const FilePtr file = find(id);
  if (file == nullptr) co_return fail(ErrorCode::closed, "the file is not open");
  if (offset + bytes.size() > Names::file_bytes_max)
    co_return fail(ErrorCode::too_large, "a file has at most {} bytes", Names::file_bytes_max);
  file->pending.write(offset, bytes);
  file->written = core_.clock().wall_now();
  if (file->pending.bytes() < pending_bytes_max) co_return Status();
  co_return co_await send(file);
}

Task<Status> OpenFiles::edit(File& file, std::optional<uint64_t> length) {
  NodeFiles::Call call{.method = HttpMethod::post, .operation = "EDIT", .path = path_by_id(file.id)};
  std::string ranges;
  for (const auto& [offset, bytes] : file.sending.ranges()) {
    ranges += fmt::format("{}{}-{}", ranges.empty() ? "" : ",", offset, bytes.size());
    call.body += bytes;
  }
  call.parameters = {{"ranges", std::move(ranges)}};
  if (length) call.parameters.emplace_back("length", std::to_string(*length));
  CO_TRY(const Names::Entry entry, co_await nodes_.entry(std::move(call)));
  file.bytes = entry.bytes;
  co_return Status();
}

Task<Status> OpenFiles::send(FilePtr file) {
  const auto turn = co_await file->turn.acquire();
  while (!file->pending.empty()) {
    file->sending = file->pending.take(ranges_at_once, pending_bytes_max);
    const Status edited = co_await edit(*file, std::nullopt);
    if (!edited) {
      file->pending.write_below(std::exchange(file->sending, {}));
      co_return edited;
    }
    file->sending.clear();
  }
  co_return Status();
}

Task<Status> OpenFiles::flush(uint64_t id) {
  const FilePtr file = find(id);
  // Waits for writes in flight, too.
  if (file == nullptr || (file->pending.empty() && file->sending.empty())) co_return Status();
  co_return co_await send(file);
}

Task<Status> OpenFiles::flush_all() {
  Status first;
  for (const auto& [id, file] : std::map(files_)) {
    const Status done = co_await flush(id);
    if (!done && first) first = done;
  }
  co_return first;
}

Task<Status> OpenFiles::resize(uint64_t id, uint64_t bytes) {
  if (bytes > Names::file_bytes_max)
    co_return fail(ErrorCode::too_large, "a file has at most {} bytes", Names::file_bytes_max);
  FilePtr file = find(id);
  if (file == nullptr) file = std::make_shared<File>(id);
  CO_TRY_STATUS(co_await send(file));
  const auto turn = co_await file->turn.acquire();
  co_return co_await edit(*file, bytes);
}

Task<void> OpenFiles::keep_up() {
  Instant touched = core_.clock().now();
  while (true) {
    co_await sleep_for(pending_for);
    (void)co_await flush_all();  // errors are reported by close or fsync
    if (core_.clock().now() - touched < touch_every) continue;
    touched = core_.clock().now();
    const auto now = std::to_string(core_.clock().wall_now().us);
    for (const auto& [id, file] : std::map(files_))
      if (file->removed)
        (void)co_await nodes_.call({.method = HttpMethod::put,
                                    .operation = "SETTIMES",
                                    .path = path_by_id(id),
                                    .parameters = {{"accesstimeus", now}}});
  }
}

// Reading.

Task<Result<Bytes>> OpenFiles::read(uint64_t id, uint64_t offset, size_t size) {
  const FilePtr file = find(id);
  if (file == nullptr) co_return fail(ErrorCode::closed, "the file is not open");
  if (auto found = file->pending.read(offset, size)) co_return std::move(*found);
  const uint64_t end = std::max(file->pending.end(), file->sending.end());
  if (file->pending.touches(offset, size) || file->sending.touches(offset, size) ||
      (offset + size > file->bytes && end > file->bytes))
    CO_TRY_STATUS(co_await send(file));
  auto bytes =
      co_await nodes_.call({.operation = "OPEN",
                            .path = path_by_id(id),
                            .parameters = {{"offset", std::to_string(offset)}, {"length", std::to_string(size)}}});
  if (bytes) file->bytes = std::max(file->bytes, offset + bytes->size());
  if (bytes || bytes.error().code != ErrorCode::io) co_return bytes;
  // Nothing is there behind the end, which is an error to Hadoop's clients.
  CO_TRY(const Names::Entry entry, co_await nodes_.find(path_by_id(id)));
  if (offset >= entry.bytes) co_return Bytes();
  co_return bytes;
}

}  // namespace asterism
