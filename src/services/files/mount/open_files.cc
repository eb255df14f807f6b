#include "services/files/mount/open_files.h"

#include <algorithm>

#include "front/command/output.h"

namespace asterism {

namespace {

/// As many as the head of a request has room for.
constexpr size_t ranges_at_once = 500;
/// Nodes forget removed files that are unused for a day.
constexpr Duration touch_every = 1h;
/// Nodes end a hold after a minute.
constexpr Duration renew_holds_every = 20s;

/// Whether a change that failed so may have taken effect, or may still. Nodes remember other errors by the request.
bool is_undecided(const Error& error) {
  return error.code == ErrorCode::unavailable || error.code == ErrorCode::io ||
         (error.code == ErrorCode::no_space && !Names::is_over_quota(error));
}

}  // namespace

OpenFiles::OpenFiles(RealCore& core, NodeFiles& nodes) : core_(core), nodes_(nodes), tasks_(core.executor()) {
  tasks_.spawn(keep_up());
  tasks_.spawn(renew_holds());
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
  file->reads = false;
  release(*file);
  if (file->removed) {
    files_.erase(id);
    (void)co_await nodes_.call({.method = HttpMethod::delete_, .operation = "DELETE", .path = path_by_id(id)});
    co_return;
  }
  const Status sent = co_await send(file);
  if (file->handles > 0) co_return;  // it was opened again
  if (!sent) {
    lost_bytes_ += file->dirty_bytes();
    print_error(fmt::format("{} of file {} could not be stored: {}", plural(file->dirty_bytes(), "byte"), id,
                            sent.error().message));
  }
  files_.erase(id);
}

Task<Status> OpenFiles::hold(uint64_t id) {
  const FilePtr file = find(id);
  if (file == nullptr) co_return Status();
  file->reads = true;
  if (file->hold == 0) file->hold = nodes_.new_number();
  const uint64_t number = file->hold;
  auto entry = co_await nodes_.entry({.method = HttpMethod::put,
                                      .operation = "HOLD",
                                      .path = path_by_id(id),
                                      .parameters = {{"hold", std::to_string(number)}}});
  if (!entry && entry.error().code == ErrorCode::not_found) co_return fail(entry.error());
  if (entry && file->hold == number) file->held = std::move(*entry);
  co_return Status();
}

std::optional<Names::Entry> OpenFiles::held_entry(uint64_t id) const {
  const FilePtr file = find(id);
  return file == nullptr ? std::nullopt : file->held;
}

void OpenFiles::release(File& file) {
  file.held.reset();
  if (file.hold == 0) return;
  tasks_.spawn([](NodeFiles& nodes, uint64_t number) -> Task<void> {
    (void)co_await nodes.call({.method = HttpMethod::put,
                               .operation = "RELEASE",
                               .path = "/",
                               .parameters = {{"hold", std::to_string(number)}}});
  }(nodes_, std::exchange(file.hold, 0)));
}

Task<void> OpenFiles::renew_holds() {
  while (true) {
    co_await sleep_for(renew_holds_every);
    for (const auto& [id, file] : std::map(files_))
      if (file->reads) (void)co_await hold(id);
  }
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
  if (!file->is_dirty()) return;
  entry.bytes = std::max({entry.bytes, file->pending.end(), file->sending.end()});
  entry.modified = entry.changed = file->written;
}

// Writing.

Task<Status> OpenFiles::write(uint64_t id, uint64_t offset, BytesView bytes, bool append) {
  const FilePtr file = find(id);
  if (file == nullptr) co_return fail(ErrorCode::closed, "the file is not open");
  if (offset + bytes.size() > Names::file_bytes_max)
    co_return fail(ErrorCode::too_large, "a file has at most {} bytes", Names::file_bytes_max);
  while (file->is_dirty() && (file->appends != append || file->pending.bytes() + bytes.size() > pending_bytes_max))
    CO_TRY_STATUS(co_await send(file));
  file->appends = append;
  file->pending.write(append && !file->pending.empty() ? file->pending.end() : offset, bytes);
  file->written = core_.clock().wall_now();
  co_return Status();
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
  if (file.appends && !file.sending.empty()) call.parameters.emplace_back("append", "true");
  if (file.request == 0) file.request = nodes_.new_number();
  call.request = file.request;
  const auto entry = co_await nodes_.entry(std::move(call));
  if (entry || length || !is_undecided(entry.error())) file.request = 0;
  if (!entry) co_return fail(entry.error());
  file.bytes = entry->bytes;
  release(file);  // what is held lacks this change
  co_return Status();
}

Task<Status> OpenFiles::send(FilePtr file) {
  const auto turn = co_await file->turn.acquire();
  co_return co_await send_in_turn(*file);
}

Task<Status> OpenFiles::send_in_turn(File& file) {
  while (file.is_dirty()) {
    if (file.sending.empty()) file.sending = file.pending.take(ranges_at_once, pending_bytes_max);
    CO_TRY_STATUS(co_await edit(file, std::nullopt));
    file.sending.clear();
  }
  co_return Status();
}

Task<Status> OpenFiles::flush(uint64_t id) {
  const FilePtr file = find(id);
  // Waits for writes in flight, too.
  if (file == nullptr || !file->is_dirty()) co_return Status();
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

Status OpenFiles::check_nothing_lost() const {
  uint64_t bytes = lost_bytes_;
  for (const auto& [id, file] : files_) bytes += file->removed ? 0 : file->dirty_bytes();
  if (bytes == 0) return {};
  return fail(ErrorCode::io, "{} that programs wrote into the folder {} not stored", plural(bytes, "byte"),
              bytes == 1 ? "was" : "were");
}

Task<Status> OpenFiles::resize(uint64_t id, uint64_t bytes) {
  if (bytes > Names::file_bytes_max)
    co_return fail(ErrorCode::too_large, "a file has at most {} bytes", Names::file_bytes_max);
  FilePtr file = find(id);
  if (file == nullptr) file = std::make_shared<File>(id);
  const auto turn = co_await file->turn.acquire();
  CO_TRY_STATUS(co_await send_in_turn(*file));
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
  if (file->appends && file->is_dirty()) CO_TRY_STATUS(co_await send(file));
  if (auto found = file->pending.read(offset, size)) co_return std::move(*found);
  const uint64_t end = std::max(file->pending.end(), file->sending.end());
  if (file->pending.touches(offset, size) || file->sending.touches(offset, size) ||
      (offset + size > file->bytes && end > file->bytes))
    CO_TRY_STATUS(co_await send(file));
  NodeFiles::Call call{.operation = "OPEN",
                       .path = path_by_id(id),
                       .parameters = {{"offset", std::to_string(offset)}, {"length", std::to_string(size)}}};
  auto bytes = co_await nodes_.call(call);
  if (!bytes && bytes.error().code == ErrorCode::not_found && file->held) {
    if (offset >= file->held->bytes) co_return Bytes();
    call.parameters.emplace_back("hold", std::to_string(file->hold));
    co_return co_await nodes_.call(std::move(call));
  }
  if (bytes) file->bytes = std::max(file->bytes, offset + bytes->size());
  if (bytes || bytes.error().code != ErrorCode::io) co_return bytes;
  // Nothing is there behind the end, which is an error to Hadoop's clients.
  CO_TRY(const Names::Entry entry, co_await nodes_.find(path_by_id(id)));
  if (offset >= entry.bytes) co_return Bytes();
  co_return bytes;
}

}  // namespace asterism
