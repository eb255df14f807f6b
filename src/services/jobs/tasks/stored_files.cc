#include "services/jobs/tasks/stored_files.h"

#include "engine/base/hash.h"
#include "engine/runtime/io.h"
#include "services/jobs/sh_files.h"
#include "services/jobs/tasks/attempt.h"

namespace asterism::jobs {
namespace {

// Both scripts get the archive as $0, and the limits on bytes and names as $1 and $2. They measure before they write.

std::unexpected<Error> changed_file(const std::string& path) {
  return fail(ErrorCode::invalid_argument, "{} was changed while the job ran", path);
}

}  // namespace

Task<Result<StoredFile>> find_stored_file(FileAccess& files, std::string user, ShippedFile file) {
  const auto top = co_await files.find(user, file.stored);
  if (!top && top.error().code == ErrorCode::not_found)
    co_return fail(ErrorCode::invalid_argument, "there is no file {} in the cluster", file.stored);
  CO_TRY_STATUS(top);
  if (top->directory && file.archive) co_return fail(ErrorCode::invalid_argument, "{} is a directory", file.stored);
  StoredFile found{.entries = {{"", *top}}};
  uint64_t bytes = 0;
  for (size_t i = 0; i < found.entries.size(); ++i) {
    const auto [path, info] = found.entries[i];
    found.version = xxh3(path, found.version);
    if (!info.directory) {
      found.version = hash_combine(hash_combine(found.version, info.id), info.version);
      bytes += info.bytes;
    }
    for (std::optional<std::string> after = ""; info.directory && after && found.entries.size() <= stored_names_max;) {
      CO_TRY(const auto page, co_await files.list(user, file.stored + path, *after));
      for (const auto& [name, child] : page.entries) found.entries.emplace_back(path + "/" + name, child);
      after = page.next;
    }
    if (bytes > stored_bytes_max || found.entries.size() > stored_names_max)
      co_return fail(ErrorCode::too_large, "{} has more than {} GiB or {} files", file.stored, stored_bytes_max >> 30,
                     stored_names_max);
  }
  co_return found;
}

Task<Status> unpack_archive(Programs& programs, ShippedFile file, std::string folder, uint64_t bytes_max,
                            std::string hidden) {
  const bool is_zip = archive_kind(file.stored.empty() ? file.path : file.stored) == ArchiveKind::zip;
  const Spec spec;
  ProgramOptions options =
      program_options(spec, spec.map,
                      {"/bin/sh", "-c", is_zip ? script::unzip : script::untar, std::string(archive_name),
                       std::to_string(bytes_max), std::to_string(stored_names_max)});
  options.directory = std::move(folder);
  options.hidden = std::move(hidden);
  options.offline = true;
  const auto unpacked = co_await run_tool(programs, std::move(options));
  if (unpacked) co_return Status();
  const Error& error = unpacked.error();
  co_return fail(error.code == ErrorCode::internal ? ErrorCode::invalid_argument : error.code,
                 "{} cannot be unpacked: {}", file.path, error.message);
}

Task<Result<std::string>> FileCache::fetch(const proto::Assignment& assignment, const Spec& spec) {
  const proto::Job& job = assignment.job();
  Entry& entry = jobs_[job.id()];
  const auto permit = co_await entry.fetching.acquire();
  if (!entry.folder.empty()) co_return entry.folder;
  // An attempt that fails or is dropped may leave half of a copy, so each has a folder of its own.
  const std::string folder = WorkFolder::path_of(job.id(), assignment.attempt().id()) + "-files";
  const std::string on_machine = context_.disk_path + "/" + folder;
  CO_TRY_STATUS(co_await make_directory(context_.disk, folder));
  for (int index = 0; index < assignment.files().stored_versions_size(); ++index) {
    const ShippedFile& file = spec.files[index];
    if (file.stored.empty()) continue;
    CO_TRY_STATUS(co_await copy(job.user(), file, assignment.files().stored_versions(index),
                                fmt::format("{}/{}", folder, index)));
  }
  CO_TRY_STATUS(co_await run_tool(*context_.programs, Command{"chmod", "-R", "755", on_machine}));
  for (size_t index = 0; index < spec.files.size(); ++index) {
    if (!spec.files[index].archive) continue;
    CO_TRY(const uint64_t free, co_await free_space(context_.disk));
    const uint64_t room = std::min(stored_bytes_max, free - std::min(free, WorkFolder::spared_bytes));
    CO_TRY_STATUS(co_await unpack_archive(*context_.programs, spec.files[index],
                                          fmt::format("{}/{}", on_machine, index), room, hidden_folder(context_)));
  }
  entry.folder = on_machine;
  co_return on_machine;
}

Task<Status> FileCache::copy(const std::string& user, const ShippedFile& file, uint64_t version, std::string to) {
  CO_TRY(const StoredFile found, co_await find_stored_file(*context_.neighbours.files, user, file));
  if (found.version != version) co_return changed_file(file.stored);
  if (file.archive) {
    CO_TRY_STATUS(co_await make_directory(context_.disk, to));
    to += fmt::format("/{}", archive_name);
  }
  for (const auto& [path, info] : found.entries) {
    if (info.directory)
      CO_TRY_STATUS(co_await make_directory(context_.disk, to + path));
    else
      CO_TRY_STATUS(co_await copy_file(user, file.stored + path, info, to + path));
  }
  co_return Status();
}

Task<Status> FileCache::copy_file(const std::string& user, std::string from, FileAccess::Info info, std::string to) {
  CO_TRY(const auto reader, co_await context_.neighbours.files->open(user, from));
  if (reader->info() != info) co_return changed_file(from);
  uint64_t at = 0;
  do {
    CO_TRY(Bytes bytes, co_await reader->read(at, FileAccess::read_bytes_max));
    CO_TRY_STATUS(co_await folder_.append_to(to, at, std::move(bytes)));
    at += FileAccess::read_bytes_max;
  } while (at < info.bytes);
  co_return Status();
}

}  // namespace asterism::jobs
