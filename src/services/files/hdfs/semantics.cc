#include "services/files/hdfs/semantics.h"

#include <algorithm>

#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"

namespace asterism::hdfs {

namespace {

constexpr uint32_t replication_max = 15;
constexpr std::string_view colon_word = "(colon";

/// How many underscores the "(colon…)" at the front of the text has. None where the text begins otherwise.
std::optional<size_t> underscores_of_colon(std::string_view text) {
  if (!text.starts_with(colon_word)) return std::nullopt;
  const size_t end = text.find_first_not_of('_', colon_word.size());
  if (end == text.npos || text[end] != ')') return std::nullopt;
  return end - colon_word.size();
}

std::string colon_with(size_t underscores) { return fmt::format("{}{})", colon_word, std::string(underscores, '_')); }

/// Adds to `bytes` as it goes, so that they count if it is cancelled.
Task<Status> count_small_files(Files& files, uint64_t& bytes) {
  std::vector<std::pair<uint64_t, std::string>> pages;  // a directory's id, and the name after which to list it
  const FileUser user = FileUser::named("root");
  CO_TRY(const Names::Entry root, co_await files.find(user, "/"));
  pages.emplace_back(root.id, "");
  for (size_t names = 0; !pages.empty() && names < small_names_max;) {
    const auto [directory, after] = std::move(pages.back());
    pages.pop_back();
    const std::string path = directory == root.id ? "/" : Names::path_by_id(directory);
    const auto page = co_await files.list(user, path, after, Names::page_entries_max);
    // The directory was removed meanwhile.
    if (!page) continue;
    names += page->entries.size();
    if (page->more) pages.emplace_back(directory, page->entries.back().first);
    for (const auto& [name, entry] : page->entries) {
      if (entry.children > 0) pages.emplace_back(entry.id, "");
      if (entry.kind == Names::Kind::file && entry.bytes <= Names::small_bytes_max) bytes += entry.bytes;
    }
  }
  co_return Status();
}

}  // namespace

std::string hide_colons(std::string_view path) {
  std::string hidden;
  for (size_t at = 0; at < path.size(); ++at) {
    if (const auto underscores = underscores_of_colon(path.substr(at))) {
      hidden += colon_with(*underscores + 1);
      at += colon_word.size() + *underscores;
    } else if (path[at] == ':') {
      hidden += colon_with(0);
    } else {
      hidden += path[at];
    }
  }
  return hidden;
}

std::string show_colons(std::string_view path) {
  if (!path.contains(colon_word)) return std::string(path);
  std::string shown;
  for (size_t at = 0; at < path.size(); ++at) {
    if (const auto underscores = underscores_of_colon(path.substr(at))) {
      shown += *underscores == 0 ? ":" : colon_with(*underscores - 1);
      at += colon_word.size() + *underscores;
    } else {
      shown += path[at];
    }
  }
  return shown;
}

uint64_t block_size_of(const Names::Entry& entry) {
  return entry.kind == Names::Kind::directory ? 0 : entry.block_size();
}

uint32_t replication_of(const Names::Entry& entry) {
  if (entry.kind == Names::Kind::directory) return 0;
  return entry.copies != 0 ? entry.copies : replication_unless_told;
}

uint8_t copies_of(uint32_t replication) {
  if (replication == replication_unless_told) return 0;
  return static_cast<uint8_t>(std::clamp(replication, 1u, replication_max));
}

bool is_missing(const Error& error) { return error.code == ErrorCode::not_found || Names::is_below_file(error); }

std::unexpected<RemoteException> not_made(const Error& error) {
  if (!Names::is_below_file(error)) return std::unexpected(RemoteException(error));
  return std::unexpected(RemoteException(std::string(java::parent_not_directory), error.message));
}

std::unexpected<RemoteException> no_acls() {
  return std::unexpected(
      RemoteException(std::string(java::acl), "The ACL operation has been rejected: this file system has no ACLs"));
}

Error file_error(Error error, std::string_view path) {
  if (error.code == ErrorCode::not_found) return {ErrorCode::not_found, fmt::format("File does not exist: {}", path)};
  if (Names::is_directory(error)) return {ErrorCode::not_found, fmt::format("Path is not a file: {}", path)};
  return error;
}

Task<Result<std::unique_ptr<FileReader>>> open_to_read(Files& files, FileUser user, std::string path,
                                                       Files::Range part) {
  auto reader = co_await files.open(std::move(user), path, part);
  if (!reader) co_return fail(file_error(reader.error(), path));
  co_return reader;
}

Task<Files::Space> space_with_small_files(Files& files) {
  const std::map<NodeId, Files::Space> nodes = co_await files.spaces();
  uint64_t small_bytes = 0;
  (void)co_await with_timeout(1s, count_small_files(files, small_bytes));
  Files::Space all{.used_bytes = small_bytes * std::min<uint64_t>(nodes.size(), Names::usual_copies)};
  for (const auto& [node, space] : nodes) {
    all.used_bytes += space.used_bytes;
    all.free_bytes += space.free_bytes;
  }
  co_return all;
}

Task<std::expected<void, RemoteException>> rename_exactly(Files& files, FileUser user, std::string from, std::string to,
                                                          bool overwrite, bool keep) {
  const Status renamed = co_await files.rename(std::move(user), from, to, overwrite && from != to, keep);
  if (renamed) co_return std::expected<void, RemoteException>();
  if (from == to && renamed.error().code == ErrorCode::already_exists)
    co_return not_made(
        {ErrorCode::already_exists, fmt::format("The source {} and destination {} are the same", from, to)});
  co_return not_made(renamed.error());
}

Task<Done> rename_into(Files& files, FileUser user, std::string from, std::string to) {
  const auto target = co_await files.find(user, to);
  if (!target && !is_missing(target.error()) && target.error().code != ErrorCode::unauthorized)
    co_return fail(target.error());
  if (target && target->kind == Names::Kind::directory) to += (to == "/" ? "" : "/") + from.substr(from.rfind('/') + 1);
  const Status renamed = co_await files.rename(std::move(user), from, to, false);
  if (renamed) co_return true;
  const Error& error = renamed.error();
  if (error.code == ErrorCode::already_exists) co_return from == to;
  if (error.code == ErrorCode::not_found) co_return false;
  if (error.code == ErrorCode::invalid_argument && !Names::is_below_file(error)) co_return false;
  co_return not_made(error);
}

Task<Done> remove(Files& files, FileUser user, std::string path, bool recursive) {
  const auto not_empty = [](const std::string& message) {
    return std::unexpected(RemoteException(std::string(java::path_is_not_empty_directory), message));
  };
  if (path == "/") {
    CO_TRY(const Names::Entry root, co_await files.find(std::move(user), path));
    if (root.children > 0 && !recursive) co_return not_empty("/ is not empty");
    co_return false;
  }
  const Status removed = co_await files.remove(std::move(user), std::move(path), recursive);
  if (!removed && removed.error().code == ErrorCode::already_exists) co_return not_empty(removed.error().message);
  if (!removed && !is_missing(removed.error())) co_return fail(removed.error());
  co_return removed.has_value();
}

Task<Status> set_storage_policy(Files& files, FileUser user, std::string path, std::string policy) {
  if (policy != storage_policy)
    co_return fail(ErrorCode::invalid_argument, "Cannot find a block policy with the name {}: there is only {}",
                   to_utf8(policy), storage_policy);
  co_return co_await files.check_access(std::move(user), std::move(path), 2);
}

Task<Status> set_attribute(Files& files, FileUser user, std::string path, std::string name, Bytes value,
                           AttributeFlags allowed) {
  if (!allowed.create || !allowed.replace) {
    CO_TRY(const Names::Attributes there, co_await files.attributes(user, path));
    const bool is_repeated =
        user.attempt == FileUser::Attempt::later && there.contains(name) && there.at(name) == value;
    if (there.contains(name) && !allowed.replace && !is_repeated)
      co_return fail(ErrorCode::io, "XAttr: {} already exists. The REPLACE flag must be specified.", to_utf8(name));
    if (!there.contains(name) && !allowed.create)
      co_return fail(ErrorCode::io, "XAttr: {} does not exist. The CREATE flag must be specified.", to_utf8(name));
  }
  co_return co_await files.set_attribute(std::move(user), std::move(path), std::move(name), std::move(value));
}

Task<Done> set_replication(Files& files, FileUser user, std::string path, uint32_t replication) {
  const auto copies = static_cast<uint8_t>(std::clamp(replication, 1u, replication_max));
  const Status done = co_await files.set_copies(std::move(user), std::move(path), copies);
  if (!done && done.error().code != ErrorCode::invalid_argument) co_return fail(done.error());  // of a directory
  co_return done.has_value();
}

}  // namespace asterism::hdfs
