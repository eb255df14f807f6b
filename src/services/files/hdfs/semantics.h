// What Hadoop's clients expect of names, renames, removals and copies, whichever protocol they speak.
#pragma once

#include <expected>

#include "services/files/files.h"
#include "services/files/hdfs/errors.h"

namespace asterism::hdfs {

inline constexpr uint32_t replication_unless_told = 3;
/// The only storage policy: all copies lie on disks.
inline constexpr std::string_view storage_policy = "HOT";
inline constexpr uint32_t storage_policy_id = 7;

/// Hadoop's own client cannot represent a name with a colon, and fails at any listing that has one. For it a colon is
/// "(colon)", and "(colon)" and "(colon_)" in a name get one more underscore. Each function undoes the other.
std::string hide_colons(std::string_view path);
std::string show_colons(std::string_view path);

/// 0 for a directory.
uint32_t replication_of(const Names::Entry& entry);
uint64_t block_size_of(const Names::Entry& entry);
uint8_t copies_of(uint32_t replication);

/// Whether nothing has the path, also because it leads through a file.
bool is_missing(const Error& error);
/// For calls that make a name.
std::unexpected<RemoteException> not_made(const Error& error);
std::unexpected<RemoteException> no_acls();

/// False where nothing was done, for what is no error to these clients.
using Done = std::expected<bool, RemoteException>;

/// For a call that needs a file. It has the words of HDFS for a missing file and for a directory, which programs match.
Error file_error(Error error, std::string_view path);
/// Files::open with file_error().
Task<Result<std::unique_ptr<FileReader>>> open_to_read(Files& files, FileUser user, std::string path,
                                                       Files::Range part = {0, 0});
/// Files::space with the replicas of small files, which lie with their names. No total of these is stored, so they are
/// counted among the first small_names_max names, for at most a second.
Task<Files::Space> space_with_small_files(Files& files);
inline constexpr size_t small_names_max = 10'000;

/// Hadoop's second rename, for which a name cannot replace itself. For `keep` see Names::rename.
Task<std::expected<void, RemoteException>> rename_exactly(Files& files, FileUser user, std::string from, std::string to,
                                                          bool overwrite, bool keep = false);
/// Into a directory that is there, as Hadoop's first rename does.
Task<Done> rename_into(Files& files, FileUser user, std::string from, std::string to);
Task<Done> remove(Files& files, FileUser user, std::string path, bool recursive);
Task<Done> set_replication(Files& files, FileUser user, std::string path, uint32_t replication);
/// Changes nothing: it checks that the policy is the only one, and that the user may set it.
Task<Status> set_storage_policy(Files& files, FileUser user, std::string path, std::string policy);

struct AttributeFlags {
  bool create = true, replace = true;
};
Task<Status> set_attribute(Files& files, FileUser user, std::string path, std::string name, Bytes value,
                           AttributeFlags allowed);

}  // namespace asterism::hdfs
