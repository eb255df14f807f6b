#include "filesystem/hdfs/semantics.h"

#include <algorithm>

#include "base/utf8.h"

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
    if (there.contains(name) && !allowed.replace)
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
