#include "services/databases/shards/cluster/schema.h"

#include "services/databases/protocol/messages.h"
#include "services/databases/sql_files.h"

namespace asterism::databases::shards {

std::string schema_script(const std::vector<Directory::Entry>& shards, size_t own) {
  constexpr int format_version = 1;
  const proto::Shard& shard = shards[own].shard();
  std::string all = sql::shard_tables;
  all += fmt::format("\nINSERT INTO pg_shards.place VALUES ({}, {}, {}, {});\n", format_version, own, shard.modulus(),
                     shard.remainder());
  all += fmt::format("INSERT INTO pg_shards.version VALUES (0, {});\n", shards.size());
  for (size_t position = 0; own == 0 && position < shards.size(); ++position)
    all += fmt::format("INSERT INTO pg_shards.map VALUES ({}, {}, {}, {});\n", position,
                       in_quotes(shards[position].name(), '\''), shards[position].shard().modulus(),
                       shards[position].shard().remainder());
  for (const char* part : {sql::shard_layout, sql::shard_commits, sql::shard_references, sql::shard_distribution,
                           sql::shard_definitions, sql::split_stages, sql::split_source, sql::split_target})
    all += part;
  if (!shard.is_joining()) all += sql::shard_start;
  return fmt::format(
      "DO $install$ BEGIN IF to_regnamespace('pg_shards') IS NULL THEN EXECUTE {}; END IF; END $install$",
      in_quotes(all, '\''));
}

}  // namespace asterism::databases::shards
