// Makes new instances the shards of a database.
#pragma once

#include "services/databases/server/overseer.h"

namespace asterism::databases::shards {

/// An instance has this setting if it is a shard. Its value is the database.
inline constexpr std::string_view shard_setting = "asterism.shard_of";

/// Returns a shard's settings, for an instance whose servers have not started yet.
proto::Command::Settings shard_settings(const std::string& database);
/// Creates the database on the serving instances, and spreads their primaries over the nodes. It may be repeated.
Task<Status> set_up_shards(const ServiceContext& context, Groups& groups, Overseer& overseer,
                           std::vector<Directory::Entry> shards, std::string owner);
/// Gives the target of the directory's split a primary on a node with few other primaries. The target must be serving.
Task<Status> set_up_joining_shard(const ServiceContext& context, Groups& groups, Overseer& overseer,
                                  Directory directory);
/// Turns an instance into a shard, for the directory's change CONVERT. Ends all sessions of the instance. Errors:
/// wrong_epoch if the call must be retried.
Task<Status> convert_to_shard(const ServiceContext& context, Groups& groups, Overseer& overseer, Directory directory);

}  // namespace asterism::databases::shards
