// The commands files/*, but for files/stat.
#include "services/content/repository/cluster_tree.h"
#include "services/content/rpc/mutable_files.h"

namespace asterism::content::rpc {
namespace {

constexpr size_t written_bytes_at_once = 4 << 20, listed_entries_max = 200'000;

struct MutablePath {
  std::string path;  // of the cluster
  std::optional<FileAccess::Info> present{};

  bool is_directory() const { return present && present->directory; }
  std::string name() const { return path.substr(path.rfind('/') + 1); }
};

std::unexpected<Error> no_such_file() { return fail(ErrorCode::not_found, "file does not exist"); }

/// No path leaves the root, which is created at its first use.
Task<Result<MutablePath>> find_mutable(Call& call, std::string path) {
  if (!path.starts_with('/')) co_return fail(ErrorCode::invalid_argument, "paths must start with a leading slash");
  CO_TRY(const std::vector<std::string> segments, split_path(path));
  MutablePath found{.path = std::string(mutable_root)};
  for (const std::string& segment : segments) found.path += "/" + segment;
  FileAccess& files = call.store.files();
  if (segments.empty()) CO_TRY_STATUS(co_await files.make_directory(call.caller.file_user(), found.path));
  const Result<FileAccess::Info> info = co_await files.find(call.caller.file_user(), found.path);
  if (!info && info.error().code != ErrorCode::not_found) co_return fail(info.error());
  if (info) found.present = *info;
  co_return found;
}

Task<Result<MutablePath>> find_present(Call& call, std::string path) {
  CO_TRY(MutablePath found, co_await find_mutable(call, std::move(path)));
  if (!found.present) co_return no_such_file();
  co_return found;
}

/// The cluster's files would create a missing one.
Task<Status> check_parent(Call& call, std::string path) {
  CO_TRY_STATUS(co_await find_present(call, path + "/.."));
  co_return Status();
}

/// Whoever learns a CID can read its content, so this needs the right to add.
Task<Result<Cid>> import_mutable(Call& call, std::string path) {
  CO_TRY_STATUS(call.caller.check_pins(Permission::write));
  TreeProgress progress;
  CO_TRY(
      const Imported imported,
      co_await import_cluster_tree(call.blocks, call.caller, {.path = std::move(path), .with_hidden = true}, progress));
  co_return imported.cid;
}

Task<Status> files_mkdir(Call& call) {
  CO_TRY(const MutablePath found, co_await find_mutable(call, call.arguments[0]));
  if (!call.options.flag("parents")) {
    if (found.present) co_return fail(ErrorCode::already_exists, "file already exists");
    CO_TRY_STATUS(co_await check_parent(call, call.arguments[0]));
  }
  co_return co_await call.store.files().make_directory(call.caller.file_user(), found.path);
}

Task<Result<json::object>> describe_mutable(Call& call, std::string path, FileAccess::Info info) {
  json::object entry{{"Name", path.substr(path.rfind('/') + 1)}, {"Type", 0}, {"Size", 0}, {"Hash", ""}};
  if (!call.options.flag("long")) co_return entry;
  CO_TRY(const Cid cid, co_await import_mutable(call, std::move(path)));
  entry["Type"] = info.directory ? 1 : 0;
  entry["Size"] = info.directory ? 0 : info.bytes;
  entry["Hash"] = call.cids.text(cid);
  co_return entry;
}

Task<Status> files_ls(Call& call) {
  CO_TRY(const MutablePath found, co_await find_present(call, call.arguments.empty() ? "/" : call.arguments[0]));
  json::array entries;
  if (!found.is_directory()) {
    CO_TRY(json::object entry, co_await describe_mutable(call, found.path, *found.present));
    entries.push_back(std::move(entry));
  }
  for (std::optional<std::string> after = ""; after && found.is_directory();) {
    CO_TRY(const FileAccess::Page page, co_await call.store.files().list(call.caller.file_user(), found.path, *after));
    for (const auto& [name, info] : page.entries) {
      CO_TRY(json::object entry, co_await describe_mutable(call, found.path + "/" + name, info));
      entries.push_back(std::move(entry));
    }
    if (entries.size() > listed_entries_max)
      co_return fail(ErrorCode::too_large, "more than {} entries: use asterism fs ls {}", listed_entries_max,
                     found.path);
    after = page.next;
  }
  if (call.options.flag("long")) CO_TRY_STATUS(co_await call.finish({}));
  call.reply.add({{"Entries", entries.empty() ? json::value() : json::value(std::move(entries))}});
  co_return Status();
}

/// The options offset and count.
Result<std::pair<uint64_t, uint64_t>> range_of(const Options& options) {
  const int64_t offset = options.number("offset"), count = options.number("count", INT64_MAX);
  if (offset < 0 || count < 0) return fail(ErrorCode::invalid_argument, "offset and count must not be negative");
  return std::pair<uint64_t, uint64_t>(offset, count);
}

Task<Status> files_read(Call& call) {
  CO_TRY(const auto range, range_of(call.options));
  CO_TRY(const MutablePath found, co_await find_present(call, call.arguments[0]));
  if (found.is_directory()) co_return fail(ErrorCode::invalid_argument, "{} was not a file", call.arguments[0]);
  CO_TRY(const auto reader, co_await call.store.files().open(call.caller.file_user(), found.path));
  const uint64_t size = reader->info().bytes, end = std::min(size, range.first + range.second);
  if (range.first > size)
    co_return fail(ErrorCode::invalid_argument, "offset was past end of file ({} > {})", range.first, size);
  call.reply.set_stream("text/plain");
  for (uint64_t offset = range.first; offset < end;) {
    CO_TRY(Bytes bytes, co_await reader->read(offset, std::min<uint64_t>(end - offset, FileAccess::read_bytes_max)));
    if (bytes.empty()) co_return fail(ErrorCode::corrupt, "a file is shorter than its entry says");
    offset += bytes.size();
    CO_TRY_STATUS(co_await call.reply.send_bytes(std::move(bytes)));
  }
  co_return Status();
}

Task<Status> files_write(Call& call) {
  CO_TRY(auto range, range_of(call.options));
  auto& [offset, left] = range;
  CO_TRY(const MutablePath found, co_await find_mutable(call, call.arguments[0]));
  if (found.is_directory()) co_return fail(ErrorCode::invalid_argument, "{} was not a file", call.arguments[0]);
  if (!found.present && !call.options.flag("create")) co_return no_such_file();
  if (!found.present && !call.options.flag("parents")) CO_TRY_STATUS(co_await check_parent(call, call.arguments[0]));
  CO_TRY(const std::optional<Part> part, co_await call.upload.next_part());
  if (!part) co_return fail(ErrorCode::invalid_argument, "expected a file argument");
  FileAccess& files = call.store.files();
  if (!found.present || call.options.flag("truncate")) {
    CO_TRY(const auto writer, co_await files.create(call.caller.file_user(), found.path, {.replace = true}));
    CO_TRY_STATUS(co_await writer->close());
  }
  Bytes unwritten;
  for (bool is_at_end = false; !is_at_end;) {
    CO_TRY(BytesView piece, co_await call.upload.read());
    piece = piece.substr(0, left);
    left -= piece.size();
    unwritten += piece;
    is_at_end = piece.empty();
    if (unwritten.empty() || (!is_at_end && unwritten.size() < written_bytes_at_once)) continue;
    const uint64_t at = std::exchange(offset, offset + unwritten.size());
    CO_TRY_STATUS(co_await files.write_at(call.caller.file_user(), found.path, at, std::exchange(unwritten, {})));
  }
  co_return Status();
}

Task<Status> files_cp(Call& call) {
  const std::string& from = call.arguments[0];
  std::string to = call.arguments[1];
  CO_TRY(const std::vector<std::string> segments, split_path(from));
  if (to.ends_with('/') && !segments.empty()) to += segments.back();
  CO_TRY(const Cid cid, co_await find_file_or_mutable(call, from));
  CO_TRY(const MutablePath target, co_await find_mutable(call, to));
  if (call.options.flag("force") && target.present && !target.is_directory()) {
    TreeProgress progress;
    CO_TRY_STATUS(co_await export_cluster_tree(call.blocks, call.caller,
                                               {.root = cid, .path = target.path, .replaces = true}, progress));
    co_return Status();
  }
  co_return co_await copy_to_mutable(call, cid, std::move(to), call.options.flag("parents"));
}

Task<Status> files_mv(Call& call) {
  CO_TRY(const MutablePath from, co_await find_present(call, call.arguments[0]));
  if (from.path == mutable_root) co_return fail(ErrorCode::invalid_argument, "cannot move root");
  const std::string target = call.arguments[1] + (call.arguments[1].ends_with('/') ? from.name() : "");
  CO_TRY(MutablePath to, co_await find_mutable(call, target));
  if (to.path == from.path) co_return Status();
  if (!to.present) CO_TRY_STATUS(co_await check_parent(call, target));
  const bool replaces = to.present && !to.is_directory();
  if (to.is_directory()) to.path += "/" + from.name();
  co_return co_await call.store.files().rename(call.caller.file_user(), from.path, to.path, replaces);
}

Task<Status> files_rm(Call& call) {
  const bool forces = call.options.flag("force");
  for (const std::string& path : call.arguments) {
    CO_TRY(const MutablePath found, co_await find_mutable(call, path));
    if (found.path == mutable_root) co_return fail(ErrorCode::invalid_argument, "cannot delete root");
    if (!found.present && forces) continue;
    if (!found.present) co_return fail(ErrorCode::not_found, "{}: file does not exist", path);
    if (found.is_directory() && !forces && !call.options.flag("recursive"))
      co_return fail(ErrorCode::invalid_argument, "{}: path is a directory, use -r to remove directories", path);
    CO_TRY_STATUS(co_await call.store.files().remove(call.caller.file_user(), found.path));
  }
  co_return Status();
}

Task<Status> files_flush(Call& call) {
  CO_TRY(const Cid cid, co_await find_file_or_mutable(call, call.arguments.empty() ? "/" : call.arguments[0]));
  call.reply.add({{"Cid", call.cids.text(cid)}});
  co_return Status();
}

}  // namespace

Task<Result<Cid>> find_file_or_mutable(Call& call, std::string path) {
  if (path.starts_with("/ipfs/") || path.starts_with("/ipns/")) co_return co_await call.resolve_file(std::move(path));
  CO_TRY(const MutablePath found, co_await find_present(call, std::move(path)));
  CO_TRY(const Cid cid, co_await import_mutable(call, found.path));
  CO_TRY_STATUS(co_await call.finish({}));
  co_return cid;
}

Task<Status> copy_to_mutable(Call& call, Cid root, std::string path, bool makes_parents) {
  CO_TRY(const MutablePath target, co_await find_mutable(call, path));
  if (target.present)
    co_return fail(ErrorCode::already_exists, "cannot put node in path {}: directory already has entry by that name",
                   path);
  if (!makes_parents) CO_TRY_STATUS(co_await check_parent(call, path));
  TreeProgress progress;
  CO_TRY_STATUS(
      co_await export_cluster_tree(call.blocks, call.caller, {.root = std::move(root), .path = target.path}, progress));
  co_return Status();
}

std::span<const Command> mutable_commands() {
  static constexpr Command commands[] = {
      {.name = "files/mkdir",
       .run = files_mkdir,
       .needs = Permission::write,
       .required = "path",
       .syntax = {.flags = "parents,p", .ignored = "flush,f"}},
      {.name = "files/ls",
       .run = files_ls,
       .needs = Permission::read,
       .arguments_max = 1,
       .syntax = {.flags = "long,l", .ignored = "U flush,f"}},
      {.name = "files/read",
       .run = files_read,
       .needs = Permission::read,
       .required = "path",
       .syntax = {.numbers = "offset,o count,n", .ignored = "flush,f"}},
      {.name = "files/write",
       .run = files_write,
       .needs = Permission::write,
       .required = "path",
       .upload = "data",
       .syntax = {.flags = "create,e parents,p truncate,t",
                  .numbers = "offset,o count,n",
                  .ignored = "flush,f",
                  .unsupported = "raw-leaves"}},
      {.name = "files/cp",
       .run = files_cp,
       .needs = Permission::write,
       .required = "source",
       .arguments_min = 2,
       .syntax = {.flags = "parents,p force", .ignored = "flush,f"}},
      {.name = "files/mv",
       .run = files_mv,
       .needs = Permission::write,
       .required = "source",
       .arguments_min = 2,
       .syntax = {.ignored = "flush,f"}},
      {.name = "files/rm",
       .run = files_rm,
       .needs = Permission::write,
       .required = "path",
       .arguments_max = Command::many,
       .syntax = {.flags = "recursive,r force", .ignored = "flush,f"}},
      {.name = "files/flush",
       .run = files_flush,
       .needs = Permission::write,
       .arguments_max = 1,
       .syntax = {.ignored = "flush,f"}},
  };
  return commands;
}

}  // namespace asterism::content::rpc
