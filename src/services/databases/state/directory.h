// The replicated directory: the instances, where each database's name leads, and the change in progress. Pure.
// See docs/internals/databases.md.
#pragma once

#include <optional>

#include "engine/base/result.h"
#include "services/databases/state/databases.pb.h"

namespace asterism::databases {

using proto::Change;
using proto::Directory;
using proto::DirectoryCommand;

inline constexpr uint32_t instances_max = 32, main_number = 0;
inline constexpr const char* main_name = "main";
/// Databases whose names lead to another instance than `main`.
inline constexpr int placements_max = 4096;

inline constexpr uint32_t shards_min = 1, shards_max = instances_max - 1;

/// Errors, which change nothing: invalid_argument, already_exists, not_found, too_large; wrong_epoch if the command was
/// made for an earlier state.
Result<Directory> apply_command(Directory directory, const DirectoryCommand& command);

/// With `main` as the first.
std::vector<Directory::Entry> all_instances(const Directory& directory);
/// An empty name is `main`. Errors: not_found.
Result<uint32_t> instance_named(const Directory& directory, std::string_view name);
/// Empty if there is no such instance.
std::string name_of_instance(const Directory& directory, uint32_t number);
uint32_t place_of(const Directory& directory, std::string_view database);
/// Whether logins to the database wait, because it moves or becomes a shard.
bool is_paused(const Directory& directory, std::string_view database);
/// Also while a move follows it, and its sessions go on.
bool is_moving(const Directory& directory, std::string_view database);
/// The instances of a sharded database, by their positions; the last may be joining. None for another database.
std::vector<Directory::Entry> shards_of(const Directory& directory, std::string_view database);
/// False while they are created, and where a restore or a rescue has left only some.
bool are_whole(const std::vector<Directory::Entry>& shards);
bool is_splitting(const Directory& directory, std::string_view database);
/// The sharded database that the instance holds a part of; else empty.
std::string sharded_database_on(const Directory& directory, uint32_t number);
/// "shop_1" for the position 0.
std::string shard_name(std::string_view database, size_t position);
/// The instances that the change creates or drops, or else its target.
std::vector<uint32_t> targets_of(const Change& change);
/// The instance whose primary does the step. None: the directory's leader does it.
std::optional<uint32_t> acting_instance(const Change& change);

}  // namespace asterism::databases
