#include <boost/json.hpp>
#include <cmath>

#include "services/databases/server/scripts.h"
#include "services/databases/server/servers.h"
#include "services/databases/service/routes.h"
#include "services/databases/shards/routing/load_advice.h"

namespace asterism::databases {

namespace {

namespace json = boost::json;

constexpr Duration load_ask_limit = 1s;

Status check_sharded_name(const Directory& directory, const std::string& name) {
  constexpr size_t name_bytes_max = 27;
  TRY_STATUS(check_database_name(directory, name));
  const bool is_plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == name.npos;
  if (name != common_name && name.size() <= name_bytes_max && is_plain) return {};
  return fail(ErrorCode::invalid_argument,
              "the name of a database with shards has up to {} small letters, digits and underscores, and is not {}",
              name_bytes_max, common_name);
}

Task<void> measure_shard(RouteParts parts, const Directory::Entry& shard, uint64_t& bytes) {
  const std::string text = fmt::format("SELECT pg_database_size({})", in_quotes(shard.shard().database(), '\''));
  const Result<Bytes> size =
      co_await ask_primary(parts.context.member, parts.groups.instance(shard.number()), text, load_ask_limit);
  bytes = parse_unsigned(size.value_or("")).value_or(0);
}

/// As far as the nodes and the primaries answer at once.
Task<std::vector<shards::ShardLoad>> measure_shards(RouteParts parts, std::vector<Directory::Entry> listed) {
  Member& member = parts.context.member;
  std::erase_if(listed, [](const Directory::Entry& each) { return each.shard().is_joining(); });
  std::vector<shards::ShardLoad> loads;
  for (const Directory::Entry& shard : listed) loads.push_back({.instance = shard.name()});
  if (listed.empty()) co_return loads;
  TaskGroup measuring(parts.context.executor);
  for (size_t i = 0; i < listed.size(); ++i) measuring.spawn(measure_shard(parts, listed[i], loads[i].bytes));
  std::vector<proto::ShardLoads> of_nodes;
  for (const Result<Bytes>& answer : co_await member.rpc.call_all(member.nodes_up(), method::shard_loads,
                                                                  listed[0].shard().database(), load_ask_limit))
    of_nodes.push_back(parse_message<proto::ShardLoads>(answer.value_or("")).value_or(proto::ShardLoads()));
  co_await measuring.join();
  shards::add_up_loads(of_nodes, loads);
  co_return loads;
}

/// Views follow a split.
Task<Status> check_no_readers_of_log(RouteParts parts, InstanceGroup& group, std::string_view why) {
  constexpr const char* text =
      "SELECT min(slot_name::text) FROM pg_replication_slots WHERE database IS NOT NULL "
      "AND slot_name !~ '^(asterism_views|view)_[0-9a-f]{16}$'";
  CO_TRY(const Bytes slot, co_await ask_primary(parts.context.member, group, text, route_limit));
  if (slot.empty()) co_return Status();
  co_return fail(ErrorCode::invalid_argument, "the reader of the replication slot {} {}: drop it first", slot, why);
}

Task<Result<json::object>> serve_split(RouteParts parts, JsonCall& call) {
  CO_TRY(const Groups::DirectoryView directory, co_await parts.groups.fetch_directory(route_limit));
  const std::string database = call.text("database");
  const std::vector<Directory::Entry> listed = shards_of(*directory, database);
  if (listed.empty())
    co_return fail(ErrorCode::not_found, "there is no database {0} with shards: asterism db shard {0} gives it one",
                   database);
  auto source = std::ranges::find(listed, call.text("shard"), &Directory::Entry::name);
  if (!call.body.contains("shard")) {
    const std::vector<shards::ShardLoad> loads = co_await measure_shards(parts, listed);
    if (!loads.empty()) source = listed.begin() + static_cast<ptrdiff_t>(shards::busiest_of(loads));
  }
  if (source == listed.end())
    co_return fail(ErrorCode::not_found, "{} has no shard {}: see asterism db status", database, call.text("shard"));
  InstanceGroup& group = parts.groups.instance(source->number());
  CO_TRY_STATUS(co_await check_no_readers_of_log(parts, group, "would take the moved rows for deleted"));
  CO_TRY_STATUS(co_await check_no_subscription(parts, group, database));
  CO_TRY(const Instance instance, co_await group.fetch(route_limit));
  CO_TRY(const uint32_t number, co_await parts.groups.find_free_number(directory, route_limit));
  Change change;
  change.set_step(Change::CREATE);
  change.set_splits(true);
  change.set_name(database);
  change.set_source(source->number());
  change.set_target(number);
  change.set_major_version(major_version_of(instance));
  co_return co_await begin_change(parts, change);
}

Task<Result<json::object>> serve_convert(RouteParts parts, JsonCall& call) {
  constexpr const char* others =
      "SELECT min(datname::text) FROM pg_database WHERE datname NOT IN ('template0', 'template1', 'postgres', "
      "current_database()) AND (datname <> {} OR encoding <> pg_char_to_encoding('UTF8'))";
  const std::string name = call.text("database");
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  CO_TRY_STATUS(check_sharded_name(*chosen.directory, name));
  CO_TRY(const Bytes other, co_await ask_primary(parts.context.member, *chosen.group,
                                                 fmt::format(others, in_quotes(name, '\'')), route_limit));
  if (other == name) co_return fail(ErrorCode::invalid_argument, "a database with shards has the encoding UTF8");
  if (chosen.group->number == main_number || !other.empty())
    co_return fail(ErrorCode::invalid_argument,
                   "a shard needs an instance of its own: run asterism db instance create {1}, and asterism db move "
                   "{0} {1} --follow",
                   name, shard_name(name, 0));
  CO_TRY_STATUS(co_await check_no_readers_of_log(parts, *chosen.group, "would miss the other shards"));
  CO_TRY_STATUS(co_await check_no_subscription(parts, *chosen.group, name));
  constexpr const char* half_used =
      "SELECT min(format('%I.%I', schemaname, sequencename)) FROM pg_sequences WHERE increment_by > 0 AND NOT cycle "
      "AND max_value >= 32767 AND last_value >= least(max_value, 2::bigint << 61) / 2";
  CO_TRY(const Bytes sequence, co_await ask_primary(parts.context.member, *chosen.group, half_used, route_limit, name));
  if (!sequence.empty())
    co_return fail(ErrorCode::invalid_argument,
                   "the sequence {} has used half of its range, and other shards need the rest: change it and its "
                   "column to bigint",
                   sequence);
  Change change;
  change.set_step(Change::CONVERT);
  change.set_name(name);
  change.set_target(chosen.group->number);
  co_return co_await begin_change(parts, change);
}

}  // namespace

Task<Result<json::object>> create_shards(RouteParts parts, const JsonCall& call, Groups::DirectoryView directory,
                                         std::string owner) {
  const std::string name = call.text("database");
  const uint64_t count = call.number("shards");
  CO_TRY_STATUS(check_sharded_name(*directory, name));
  if (count < shards_min || count > shards_max || call.body.contains("instance"))
    co_return fail(ErrorCode::invalid_argument, "a database has {} to {} shards, each on a new instance", shards_min,
                   shards_max);
  CO_TRY(const std::optional<uint32_t> other,
         co_await find_database(parts.context.member, parts.groups, directory, name, route_limit));
  if (other) co_return fail(ErrorCode::already_exists, "the database {} exists", name);
  Change change;
  change.set_step(Change::CREATE);
  change.set_name(name);
  change.set_owner(owner);
  for (uint32_t least = 0; std::cmp_less(change.shards_size(), count);) {
    CO_TRY(const uint32_t number, co_await parts.groups.find_free_number(directory, route_limit, least));
    change.add_shards(number);
    least = number + 1;
  }
  change.set_target(change.shards(0));
  co_return co_await begin_change(parts, change);
}

Task<json::array> describe_sharded(RouteParts parts, Groups::DirectoryView directory, bool shows_keys) {
  std::set<std::string> names;
  for (const Directory::Entry& instance : directory->instances())
    if (instance.has_shard() && !instance.is_unfinished()) names.insert(instance.shard().database());
  json::array databases;
  for (const std::string& name : names) {
    const std::vector<Directory::Entry> listed = shards_of(*directory, name);
    const std::vector<shards::ShardLoad> loads = co_await measure_shards(parts, listed);
    json::array rows;
    for (size_t i = 0; i < loads.size(); ++i) {
      json::object row{{"instance", loads[i].instance},
                       {"modulus", listed[i].shard().modulus()},
                       {"remainder", listed[i].shard().remainder()},
                       {"statements_per_s", std::llround(loads[i].statements_per_s)}};
      if (loads[i].bytes > 0) row["bytes"] = loads[i].bytes;
      if (loads[i].hot_share > 0) row["hot_key_percent"] = std::llround(100 * loads[i].hot_share);
      if (loads[i].hot_share > 0 && shows_keys) row["hot_key"] = loads[i].hot_key;
      rows.push_back(std::move(row));
    }
    const std::string advice = is_splitting(*directory, name) ? "" : shards::advice_for(name, loads);
    databases.push_back(json::object{{"name", name}, {"shards", std::move(rows)}, {"advice", advice}});
  }
  co_return databases;
}

std::vector<ServiceRoute> shard_routes(RouteParts parts) {
  using enum JsonMember::Type;
  const auto route = [&](JsonRoute declared, Task<Result<json::object>> (*serve)(RouteParts, JsonCall&)) {
    declared.superuser = true;
    return JsonRouter(parts.context.http_guard).route(std::move(declared), [=](JsonCall& call) {
      return serve(parts, call);
    });
  };
  const JsonMember database{"database", text};
  // These run code of the database as PostgreSQL's superuser.
  return {route({.path = "/databases/split",
                 .members = {database, {"shard", text}},
                 .proven = true,
                 .act = {.words = "SPLIT SHARD", .subjects = {"database", "shard"}}},
                serve_split),
          route({.path = "/databases/shard",
                 .members = {database},
                 .proven = true,
                 .act = {.words = "SHARD DATABASE", .subjects = {"database"}}},
                serve_convert)};
}

}  // namespace asterism::databases
