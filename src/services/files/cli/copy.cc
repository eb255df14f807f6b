#include "services/files/cli/copy.h"

#include <filesystem>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"

namespace asterism {

namespace {

constexpr size_t copy_bytes = 256 << 10;
constexpr uint64_t tail_bytes = 1024;
constexpr Duration follow_every = 1s;
constexpr Duration show_every = 100ms, silent_first = 1s;
/// Behind the name of a file that is not whole yet, as Hadoop's commands have it.
constexpr const char* unfinished = "._COPYING_";

/// Shown only for copies that take a while.
class CopyProgress {
 public:
  CopyProgress(std::string name, uint64_t total)
      : bar_(true), name_(std::move(name)), total_(total), begun_(clock_.now()), next_(begun_ + silent_first) {}
  void add(size_t bytes) {
    done_ += bytes;
    const Instant now = clock_.now();
    if (now < next_) return;
    next_ = now + show_every;
    const double seconds = std::chrono::duration<double>(now - begun_).count();
    const double fraction = total_ == 0 ? -1 : static_cast<double>(done_) / static_cast<double>(total_);
    bar_.show(fraction, fmt::format("{}  {}  {}/s", printable(name_), byte_words(done_),
                                    byte_words(static_cast<uint64_t>(static_cast<double>(done_) / seconds))));
  }
  uint64_t done() const { return done_; }

 private:
  RealClock clock_;
  ProgressBar bar_;
  std::string name_;
  uint64_t total_, done_ = 0;
  Instant begun_, next_;
};

void tell(const CopyOptions& options, const std::string& from, const std::string& to, uint64_t bytes) {
  if (options.json)
    print_line(JsonLine().text("from", from).text("to", to).number("bytes", static_cast<int64_t>(bytes)).str());
}

Task<Status> put_directory(RemoteFiles& files, std::string local, std::string remote, CopyOptions options) {
  CO_TRY(const auto entries, list_entries(local));
  CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "MKDIRS", remote));
  for (const DirectoryEntry& entry : entries)
    CO_TRY_STATUS(co_await put_file(files, local + "/" + entry.name, remote + "/" + entry.name, options));
  co_return Status();
}

/// A file of this machine, or standard input.
struct LocalSource {
  Descriptor opened;
  uint64_t bytes = 0;

  static Result<LocalSource> open(const std::string& path) {
    LocalSource source;
    if (path == "-") return source;
    if (std::error_code ignored; std::filesystem::is_directory(path, ignored))
      return fail(ErrorCode::invalid_argument, "{} is a directory", path);
    TRY(source.opened, open_file(path, OpenMode::read));
    TRY(source.bytes, size_of_file(source.opened.get(), path));
    return source;
  }
  Task<Result<Bytes>> next() const { co_return read_descriptor(std::max(opened.get(), 0), copy_bytes); }
};

Task<Result<Bytes>> counted(Task<Result<Bytes>> next, CopyProgress& progress) {
  CO_TRY(Bytes bytes, co_await std::move(next));
  progress.add(bytes.size());
  co_return bytes;
}

/// The file gets its name when it is whole.
Task<Status> write_whole(RemoteFiles& files, std::string remote, RemoteFiles::Source source, bool replace) {
  if (!replace && co_await files.find(remote))
    co_return fail(ErrorCode::already_exists, "{} is there already: -f replaces it", remote);
  const std::string copying = remote + unfinished;
  Status copied = co_await files.write(copying, std::move(source));
  if (copied) {
    const auto renamed =
        co_await files.call(HttpMethod::put, "RENAME", copying,
                            {{"destination", remote}, {"renameoptions", replace ? "OVERWRITE" : "NONE"}});
    if (renamed) co_return Status();
    copied = fail(renamed.error());
  }
  (void)co_await files.remove(copying, false);
  co_return fail(copied.error().code, "{}: {}", remote, copied.error().message);
}

Task<Status> copy_attributes(RemoteFiles& files, const RemoteFile& from, std::string to) {
  const auto text = [&](const char* name) { return exact_text_member(from.status, name); };
  const auto time = [&](const char* name) { return std::to_string(integer_member(from.status, name)); };
  CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "SETTIMES", to,
                                          {{"modificationtimeus", time("modificationTimeUs")},
                                           {"accesstimeus", time("accessTimeUs")}}));
  CO_TRY(std::ignore,
         co_await files.call(HttpMethod::put, "SETOWNER", to, {{"owner", text("owner")}, {"group", text("group")}}));
  CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "SETPERMISSION", to, {{"permission", text("permission")}}));
  co_return Status();
}

}  // namespace

Task<Status> put_file(RemoteFiles& files, std::string local, std::string remote, CopyOptions options) {
  std::error_code ignored;
  if (std::filesystem::is_directory(local, ignored))
    co_return co_await put_directory(files, std::move(local), std::move(remote), options);
  CO_TRY(const LocalSource source, LocalSource::open(local));
  CopyProgress progress(last_name(remote), source.bytes);
  CO_TRY_STATUS(co_await write_whole(files, remote, [&] { return counted(source.next(), progress); }, options.replace));
  tell(options, local, remote, progress.done());
  co_return Status();
}

Task<Status> append_local(RemoteFiles& files, std::string local, std::string remote, CopyOptions options) {
  CO_TRY(const LocalSource source, LocalSource::open(local));
  CopyProgress progress(last_name(remote), source.bytes);
  CO_TRY_STATUS(co_await files.append(remote, [&] { return counted(source.next(), progress); }));
  tell(options, local, remote, progress.done());
  co_return Status();
}

Task<Status> copy_remote(RemoteFiles& files, std::string from, std::string to, CopyOptions options) {
  if (to == from || from == "/" || to.starts_with(from + "/"))
    co_return fail(ErrorCode::invalid_argument, "{} cannot be copied onto itself or into itself", from);
  CO_TRY(const RemoteFile found, co_await files.find(from));
  if (found.is_directory()) {
    CO_TRY(const auto inner, co_await files.list(from));
    CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "MKDIRS", to));
    for (const RemoteFile& each : inner)
      CO_TRY_STATUS(co_await copy_remote(files, each.path, to + "/" + each.name(), options));
  } else {
    CO_TRY(const RemoteFiles::Source source, co_await files.open_source(from));
    CopyProgress progress(found.name(), found.bytes());
    CO_TRY_STATUS(co_await write_whole(files, to, [&] { return counted(source(), progress); }, options.replace));
    tell(options, from, to, progress.done());
  }
  co_return options.preserve ? co_await copy_attributes(files, found, std::move(to)) : Status();
}

Task<Status> get_file(RemoteFiles& files, std::string remote, std::string local, CopyOptions options) {
  if (local == "-") co_return co_await print_file(files, std::move(remote));
  CO_TRY(const RemoteFile found, co_await files.find(remote));
  if (found.is_directory()) {
    CO_TRY_STATUS(make_folder(local));
    CO_TRY(const auto inner, co_await files.list(remote));
    for (const RemoteFile& each : inner)
      CO_TRY_STATUS(co_await get_file(files, each.path, local + "/" + each.name(), options));
    co_return Status();
  }
  std::error_code ignored;
  if (!options.replace && std::filesystem::exists(local, ignored))
    co_return fail(ErrorCode::already_exists, "{} is there already: -f replaces it", local);
  const std::string copying = local + unfinished;
  (void)remove_file(copying);
  CO_TRY(const Descriptor opened, open_file(copying, OpenMode::create));
  CopyProgress progress(found.name(), found.bytes());
  Status copied = co_await files.read(remote, 0, [&](BytesView bytes) {
    progress.add(bytes.size());
    return write_descriptor(opened.get(), bytes);
  });
  if (copied) copied = rename_file(copying, local);
  if (!copied) {
    (void)remove_file(copying);
    co_return copied;
  }
  tell(options, remote, local, progress.done());
  co_return Status();
}

Task<Status> print_file(RemoteFiles& files, std::string path) {
  co_return co_await files.read(std::move(path), 0, [](BytesView bytes) { return write_descriptor(1, bytes); });
}

Task<Status> print_tail(RemoteFiles& files, std::string path, bool follow) {
  CO_TRY(RemoteFile file, co_await files.find(path));
  uint64_t at = file.bytes() - std::min(file.bytes(), tail_bytes);
  while (true) {
    if (file.bytes() < at) at = 0;  // it began anew
    if (file.bytes() > at)
      CO_TRY_STATUS(co_await files.read(path, at, [&](BytesView bytes) {
        at += bytes.size();
        return write_descriptor(1, bytes);
      }));
    if (!follow) co_return Status();
    co_await sleep_for(follow_every);
    CO_TRY(file, co_await files.find(path));
  }
}

}  // namespace asterism
