#include "services/jobs/tasks/work_folder.h"

#include <charconv>

#include "engine/runtime/io.h"
#include "services/jobs/records/runs.h"
#include "services/jobs/tasks/methods.h"
#include "services/jobs/tasks/stream.h"

namespace asterism::jobs {

static constexpr size_t open_files_max = 256;
/// A small write leaves only this many times its own size of the disk.
static constexpr uint64_t spared_factor = 1024;

/// The Disk port removes no trees. These commands follow no symbolic link that an archive has brought.
static constexpr const char* remove_tree_script = R"(rm -rf "$0" || { chmod -R u+rwX "$0" && rm -rf "$0"; })";

static uint64_t job_of_file(std::string_view name) {
  uint64_t job = 0;
  std::from_chars(name.begin(), name.end(), job);
  return job;
}

WorkFolder::WorkFolder(ServiceContext& context, std::function<void()> added)
    : context_(context), added_(std::move(added)) {
  context.member.rpc.handle(method::push, [this](RpcRequest request) { return serve_push(std::move(request)); });
  context.member.rpc.handle(method::fetch, [this](RpcRequest request) { return serve_fetch(std::move(request)); });
}

std::string WorkFolder::path_of(uint64_t job, uint64_t attempt) {
  return fmt::format("{}/{}-{:016x}", folder, job, attempt);
}

Task<Status> WorkFolder::append_to(std::string path, uint64_t offset, Buffer bytes) {
  Disk& disk = context_.disk;
  CO_TRY(const uint64_t free, co_await free_space(disk));
  if (free < std::min(spared_bytes, spared_factor * bytes.size()))
    co_return fail(ErrorCode::no_space, "the disk of {} is almost full",
                   context_.member.cluster.name_of(context_.self));
  if (offset == 0) CO_TRY_STATUS(co_await make_directory(disk, std::string(folder)));
  CO_TRY(const auto file, co_await open(disk, path, offset == 0 ? OpenMode::create : OpenMode::append));
  if (offset == 0) added_();
  if (file->size() != offset) co_return fail(ErrorCode::corrupt, "{} has lost bytes", path);
  co_return co_await append(*file, std::move(bytes));
}

Task<Result<Bytes>> WorkFolder::serve_push(RpcRequest request) {
  const Buffer payload = std::move(request.payload);
  ByteReader in(payload);
  const uint64_t job = in.varint(), attempt = in.varint(), offset = in.varint();
  if (in.failed()) co_return fail(ErrorCode::invalid_argument, "malformed map output");
  CO_TRY_STATUS(co_await append_to(path_of(job, attempt), offset, payload.slice(in.rest())));
  reading_.erase(path_of(job, attempt));
  co_return Bytes();
}

Task<Result<Bytes>> WorkFolder::serve_fetch(RpcRequest request) {
  ByteReader in(request.payload);
  const uint64_t job = in.varint(), attempt = in.varint(), offset = in.varint(), size = in.varint();
  if (in.failed() || size > frame_bytes_max) co_return fail(ErrorCode::invalid_argument, "malformed request");
  const std::string path = path_of(job, attempt);
  std::shared_ptr<File> file = reading_.contains(path) ? reading_[path] : nullptr;
  if (!file) {
    CO_TRY(file, co_await open(context_.disk, path, OpenMode::read));
    if (reading_.size() >= open_files_max) reading_.erase(reading_.begin());
    reading_[path] = file;
  }
  co_return co_await read_at(*file, offset, size);
}

Task<Result<std::set<uint64_t>>> WorkFolder::jobs() {
  const auto entries = co_await list(context_.disk, std::string(folder));
  std::set<uint64_t> found;
  if (!entries && entries.error().code == ErrorCode::not_found) co_return found;
  CO_TRY_STATUS(entries);
  for (const DirectoryEntry& entry : *entries) found.insert(job_of_file(entry.name));
  found.erase(0);
  co_return found;
}

Task<Status> WorkFolder::remove_jobs(std::set<uint64_t> ended) {
  CO_TRY(const auto entries, co_await list(context_.disk, std::string(folder)));
  for (const DirectoryEntry& entry : entries) {
    if (!ended.contains(job_of_file(entry.name))) continue;
    const std::string path = fmt::format("{}/{}", folder, entry.name);
    if (entry.directory && context_.programs != nullptr)
      CO_TRY_STATUS(co_await run_tool(*context_.programs,
                                      Command{"/bin/sh", "-c", remove_tree_script, context_.disk_path + "/" + path}));
    else
      CO_TRY_STATUS(co_await remove(context_.disk, path));
    reading_.erase(path);
  }
  co_return Status();
}

}  // namespace asterism::jobs
