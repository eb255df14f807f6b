// WITH options of tables.
#include <algorithm>
#include <span>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "services/tables/cql/plan/plan_schema.h"
#include "services/tables/cql/plan/tuning_options.h"
#include "services/tables/language/parser.h"

namespace asterism::cql {

namespace {

constexpr int32_t ttl_most_s = 20 * 365 * 24 * 3600;
constexpr double bloom_filter_least = 6.71e-5;

/// Gives the value as it is kept and shown. Errors: syntax_error for its form, config_error for what it says.
using Reader = Answer<std::string> (*)(std::string_view name, const Term& value);

Answer<std::string> flag(std::string_view name, const Term& value) {
  TRY(const bool set, flag_property(name, value));
  return set ? "true" : "false";
}

template <int32_t least, int32_t most = INT32_MAX>
Answer<std::string> whole(std::string_view name, const Term& value) {
  TRY(const int32_t number, int_property(name, value));
  if (number < least) return bad_config("{} must be greater than or equal to {} (got {})", name, least, number);
  if (number > most) return bad_config("{} must be less than or equal to {} (got {})", name, most, number);
  return std::to_string(number);
}

Answer<std::string> chance(std::string_view name, const Term& value) {
  TRY(const double number, number_property(name, value));
  if (number >= 0 && number <= 1) return value.text;
  return bad_config("{} must be larger than or equal to 0 and smaller than or equal to 1.0 (got {})", name, value.text);
}

Answer<std::string> bloom_filter(std::string_view name, const Term& value) {
  TRY(const double number, number_property(name, value));
  if (number > bloom_filter_least && number <= 1) return value.text;
  return bad_config("{} must be larger than {} and less than or equal to 1.0 (got {})", name, bloom_filter_least,
                    value.text);
}

Answer<std::string> retry(std::string_view name, const Term& value) {
  TRY(std::string policy, text_property(name, value));
  if (is_retry_policy(policy)) return policy;
  return bad_config(
      "Invalid value {} for option '{}': NONE, ALWAYS, a percentile between 0 and 100 such as 99p, a time such as 50ms "
      "and MIN or MAX of both are allowed",
      policy, name);
}

Answer<std::string> one_of(std::string_view name, const Term& value, std::span<const std::string_view> words) {
  TRY(const std::string given, text_property(name, value));
  for (std::string_view word : words)
    if (equals_folded(given, word)) return std::string(word);
  return bad_config("Invalid value {} for option '{}': {} are allowed", given, name, fmt::join(words, ", "));
}

Answer<std::string> read_repair(std::string_view name, const Term& value) {
  static constexpr std::string_view words[] = {"NONE", "BLOCKING"};
  return one_of(name, value, words);
}

Answer<std::string> memtable(std::string_view name, const Term& value) {
  static constexpr std::string_view words[] = {"default", "skiplist", "trie"};
  return one_of(name, value, words);
}

std::string print_map(const StringMap& map) {
  std::string text;
  for (const auto& [key, value] : map) {
    text += (text.empty() ? "" : ", ") + quote_string(key) + ": " + quote_string(value);
  }
  return "{" + text + "}";
}

Answer<std::string> map(std::string_view name, const Term& value) {
  TRY(const StringMap given, map_property(name, value));
  return print_map(given);
}

template <Answer<StringMap> (*checked)(StringMap given)>
Answer<std::string> tuning(std::string_view name, const Term& value) {
  TRY(StringMap given, map_property(name, value));
  TRY(const StringMap complete, checked(std::move(given)));
  return print_map(complete);
}

struct KnownOption {
  std::string_view name;
  Reader read;
  const char* otherwise;  // what a table has that does not say; maps as CQL literals
};

// Everything that Cassandra 4.1 and 5 know, and what programs for older ones say. Those that only tune its own files
// are kept and shown, without effect.
constexpr KnownOption known_options[] = {
    {"additional_write_policy", retry, "99p"},
    {"allow_auto_snapshot", flag, nullptr},
    {"bloom_filter_fp_chance", bloom_filter, "0.01"},
    {"caching", tuning<caching_option>, "{'keys': 'ALL', 'rows_per_partition': 'NONE'}"},
    {"cdc", flag, nullptr},
    {"comment", text_property, ""},
    {"compaction", tuning<compaction_option>,
     "{'class': 'org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy', 'max_threshold': '32', "
     "'min_threshold': '4'}"},
    {"compression", tuning<compression_option>,
     "{'chunk_length_in_kb': '16', 'class': 'org.apache.cassandra.io.compress.LZ4Compressor'}"},
    {"crc_check_chance", chance, "1.0"},
    {"dclocal_read_repair_chance", chance, nullptr},
    {"default_time_to_live", whole<0, ttl_most_s>, "0"},
    {"extensions", map, "{}"},
    {"gc_grace_seconds", whole<0>, "864000"},
    {"incremental_backups", flag, nullptr},
    {"max_index_interval", whole<1>, "2048"},
    {"memtable", memtable, nullptr},
    {"memtable_flush_period_in_ms", whole<0>, "0"},
    {"min_index_interval", whole<1>, "128"},
    {"nodesync", map, nullptr},
    {"read_repair", read_repair, "BLOCKING"},
    {"read_repair_chance", chance, nullptr},
    {"speculative_retry", retry, "99p"},
};

}  // namespace

Answer<StringMap> table_options(const Options& options, const tables::Table* altered) {
  StringMap values;
  for (const KnownOption& option : known_options) {
    if (altered == nullptr && option.otherwise != nullptr) values[std::string(option.name)] = option.otherwise;
  }
  for (const auto& [name, term] : options) {
    if (name == table_id_option && altered == nullptr) continue;
    if (name == table_id_option) return bad_config("Cannot alter table id.");
    const KnownOption* found = std::ranges::find(known_options, name, &KnownOption::name);
    if (found == std::end(known_options)) return bad_syntax("Unknown property '{}'", name);
    TRY(values[name], found->read(name, term));
  }
  if (values.contains("cdc")) values[std::string(tables::cdc_feed_option)] = values.at("cdc");
  // Only what this statement says: what an earlier release stored stays.
  const auto interval = [&](const char* name, int64_t otherwise) {
    const auto said = values.find(name);
    if (said != values.end()) return parse_as<int64_t>(said->second).value_or(otherwise);
    return altered != nullptr ? altered->number_option(name, otherwise) : otherwise;
  };
  const bool says_interval = values.contains("min_index_interval") || values.contains("max_index_interval");
  const int64_t least = interval("min_index_interval", 128), most = interval("max_index_interval", 2048);
  if (says_interval && most < least) {
    return bad_config("max_index_interval must be greater than or equal to min_index_interval ({}) (got {})", least,
                      most);
  }
  return values;
}

}  // namespace asterism::cql
