#include "services/tables/cql/plan/tuning_options.h"

#include <cmath>
#include <limits>
#include <ranges>
#include <span>

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "engine/base/parse_as.h"

namespace asterism::cql {

namespace {

struct SubOption {
  enum class Form : uint8_t { flag, whole, number, size, choice, scaling };
  std::string_view name;
  Form form = Form::flag;
  double least = 0;
  std::string_view choices{};  // with | between them
};
using Form = SubOption::Form;

constexpr SubOption of_every_strategy[] = {
    {"enabled"},
    {"log_all"},
    {"only_purge_repaired_tombstones"},
    {"provide_overlapping_tombstones", Form::choice, 0, "NONE|ROW|CELL"},
    {"tombstone_compaction_interval", Form::whole},
    {"tombstone_threshold", Form::number},
    {"unchecked_tombstone_compaction"},
};
// Of all strategies but the unified one, which go back to the size-tiered one.
constexpr SubOption of_tiers[] = {
    {"bucket_high", Form::number},        {"bucket_low", Form::number},      {"max_threshold", Form::whole, 2},
    {"min_sstable_size", Form::whole, 0}, {"min_threshold", Form::whole, 2},
};
constexpr SubOption of_levels[] = {
    {"fanout_size", Form::whole, 1},
    {"single_sstable_uplevel"},
    {"sstable_size_in_mb", Form::whole, 1},
};
constexpr SubOption of_windows[] = {
    {"compaction_window_size", Form::whole, 1},
    {"compaction_window_unit", Form::choice, 0, "MINUTES|HOURS|DAYS"},
    {"expired_sstable_check_frequency_seconds", Form::whole},
    {"timestamp_resolution", Form::choice, 0, "NANOSECONDS|MICROSECONDS|MILLISECONDS|SECONDS|MINUTES|HOURS|DAYS"},
    {"unsafe_aggressive_sstable_expiration"},
};
constexpr SubOption of_unified[] = {
    {"base_shard_count", Form::whole, 1},  {"expired_sstable_check_frequency_seconds", Form::whole, 1},
    {"flush_size_override", Form::size},   {"max_sstables_to_compact", Form::whole},
    {"min_sstable_size", Form::size},      {"overlap_inclusion_method", Form::choice, 0, "NONE|SINGLE|TRANSITIVE"},
    {"scaling_parameters", Form::scaling}, {"sstable_growth", Form::number},
    {"target_sstable_size", Form::size},   {"unsafe_aggressive_sstable_expiration"},
};

struct Strategy {
  std::string_view name;
  std::span<const SubOption> own;
  bool has_tiers = true;

  std::span<const SubOption> tiers() const {
    return has_tiers ? std::span<const SubOption>(of_tiers) : std::span<const SubOption>();
  }
};
constexpr Strategy strategies[] = {
    {"SizeTieredCompactionStrategy", {}},
    {"LeveledCompactionStrategy", of_levels},
    {"TimeWindowCompactionStrategy", of_windows},
    {"UnifiedCompactionStrategy", of_unified, false},
};

constexpr SubOption of_lz4[] = {{"lz4_compressor_type", Form::choice, 0, "fast|high"},
                                {"lz4_high_compressor_level", Form::whole, 1}};
constexpr SubOption of_zstd[] = {{"compression_level", Form::whole, -131072}};
constexpr Strategy compressors[] = {
    {"LZ4Compressor", of_lz4},   {"SnappyCompressor", {}}, {"DeflateCompressor", {}},
    {"ZstdCompressor", of_zstd}, {"NoopCompressor", {}},
};

constexpr std::string_view compaction_package = "org.apache.cassandra.db.compaction.";
constexpr std::string_view compression_package = "org.apache.cassandra.io.compress.";
constexpr int64_t min_threshold_otherwise = 4, max_threshold_otherwise = 32;

const Strategy* find_class(std::span<const Strategy> known, std::string_view package, const std::string& full) {
  for (const Strategy& each : known)
    if (full.starts_with(package) && full.substr(package.size()) == each.name) return &each;
  return nullptr;
}

std::string strategy_names(std::span<const Strategy> known) {
  return fmt::to_string(fmt::join(std::views::transform(known, &Strategy::name), ", "));
}

/// Takes a number off the front.
std::optional<double> take_number(std::string_view& text) {
  const size_t size = std::min(text.find_first_not_of("0123456789."), text.size());
  const auto number = parse_as<double>(text.substr(0, size));
  text.remove_prefix(size);
  return number;
}

/// "100MiB", "1 GiB", "0B" or bytes.
bool is_size(std::string_view text) {
  if (!take_number(text)) return false;
  if (text.starts_with(' ')) text.remove_prefix(1);
  return text.empty() || text == "B" || text == "KiB" || text == "MiB" || text == "GiB" || text == "TiB";
}

/// "T4", or one for each level: "L10, N, 2".
bool is_scaling(std::string_view text) {
  for (bool more = true; more;) {
    more = text.contains(',');
    const std::string_view item = trim(take_until(text, ','), " ");
    const bool lettered = item.starts_with('T') || item.starts_with('L');
    const auto factor = parse_as<int64_t>(lettered ? item.substr(1) : item);
    if (item != "N" && (!factor || (lettered && *factor < 2))) return false;
  }
  return true;
}

bool allows(const SubOption& option, std::string_view value) {
  switch (option.form) {
    case Form::flag:
      return equals_folded(value, "true") || equals_folded(value, "false");
    case Form::whole: {
      const auto number = parse_as<int64_t>(value);
      return number && static_cast<double>(*number) >= option.least && *number <= INT32_MAX;
    }
    case Form::number: {
      const auto number = parse_as<double>(value);
      return number && *number >= option.least && std::isfinite(*number);
    }
    case Form::size:
      return is_size(value);
    case Form::choice:
      return contains(list_items(option.choices, "|"), value);
    case Form::scaling:
      return is_scaling(value);
  }
  return false;
}

std::string allowed_by(const SubOption& option) {
  switch (option.form) {
    case Form::flag:
      return "'true' and 'false' are allowed";
    case Form::whole:
      return fmt::format("whole numbers from {} on are allowed", option.least);
    case Form::number:
      return fmt::format("numbers from {} on are allowed", option.least);
    case Form::size:
      return "sizes such as '100MiB' are allowed";
    case Form::choice:
      return fmt::format("one of {} is allowed", option.choices);
    case Form::scaling:
      return "N, L and T with a factor from 2 on, and whole numbers are allowed, such as 'T4' or 'L10, T4'";
  }
  return "";
}

/// Errors: config_error where it is known and has another value than it may have. False: it is not known.
Answer<bool> check(std::span<const SubOption> known, std::string_view of, const std::string& name,
                   const std::string& value) {
  for (const SubOption& option : known) {
    if (option.name != name) continue;
    if (allows(option, value)) return true;
    return bad_config("Invalid value '{}' for {} sub-option '{}': {}", value, of, name, allowed_by(option));
  }
  return false;
}

/// The kind of limit that a policy names: p for a percentile, m for milliseconds; 0: it is none.
char kind_of_limit(std::string_view text) {
  const auto number = take_number(text);
  if (!number) return 0;
  if (equals_folded(text, "ms")) return 'm';
  if (!equals_folded(text, "p") && !equals_folded(text, "percentile")) return 0;
  return *number > 0 && *number < 100 ? 'p' : 0;
}

/// Cassandra 4.1 still takes the sub-options of compression by their names of 2.x.
Answer<void> rename_older_options(StringMap& given) {
  given.erase("crc_check_chance");  // an option of the table now
  for (const auto& [older, name] :
       {std::pair{"sstable_compression", "class"}, {"chunk_length_kb", "chunk_length_in_kb"}}) {
    auto found = given.extract(older);
    if (found.empty()) continue;
    if (given.contains(name)) return bad_config("The '{}' option must not be used with '{}'", older, name);
    const bool turns_off = found.key() == "sstable_compression" && found.mapped().empty();
    if (turns_off)
      given.clear();
    else
      given[name] = std::move(found.mapped());
  }
  return {};
}

}  // namespace

Answer<StringMap> compaction_option(StringMap given) {
  auto chosen = given.extract("class");
  if (chosen.empty()) return bad_config("Missing sub-option 'class' for the 'compaction' option");
  const std::string full = class_in(compaction_package, chosen.mapped());
  const Strategy* strategy = find_class(strategies, compaction_package, full);
  if (strategy == nullptr)
    return bad_config("Unable to find compaction strategy class '{}': there are {}", full, strategy_names(strategies));
  for (const auto& [name, value] : given) {
    bool known = false;
    for (std::span<const SubOption> options :
         {std::span<const SubOption>(of_every_strategy), strategy->own, strategy->tiers()}) {
      TRY(const bool among_them, check(options, "compaction", name, value));
      known |= among_them;
    }
    if (!known) return bad_config("Properties specified [{}] are not understood by {}", name, strategy->name);
  }
  const auto number = [&](const char* name, double otherwise) {
    const auto found = given.find(name);
    return found == given.end() ? otherwise : parse_as<double>(found->second).value_or(otherwise);
  };
  if (strategy->has_tiers) {
    if (number("bucket_high", 1.5) <= number("bucket_low", 0.5))
      return bad_config("bucket_high value ({}) is less than or equal to the bucket_low value ({})",
                        number("bucket_high", 1.5), number("bucket_low", 0.5));
    given.try_emplace("min_threshold", std::to_string(min_threshold_otherwise));
    given.try_emplace("max_threshold", std::to_string(max_threshold_otherwise));
    if (number("min_threshold", 0) > number("max_threshold", 0))
      return bad_config("Min compaction threshold (got {}) cannot be greater than max compaction threshold (got {})",
                        given.at("min_threshold"), given.at("max_threshold"));
  }
  given["class"] = full;
  return given;
}

Answer<StringMap> compression_option(StringMap given) {
  TRY_STATUS(rename_older_options(given));
  const bool any = !given.empty();
  const auto enabled = given.extract("enabled");
  if (!any || (!enabled.empty() && !equals_folded(enabled.mapped(), "true"))) {
    if (!given.empty()) return bad_config("If the 'enabled' option is set to false no other options must be specified");
    return StringMap{{"enabled", "false"}};
  }
  auto chosen = given.extract("class");
  if (chosen.empty()) return bad_config("Missing sub-option 'class' for the 'compression' option.");
  const std::string full = class_in(compression_package, chosen.mapped());
  const Strategy* compressor = find_class(compressors, compression_package, full);
  if (compressor == nullptr)
    return bad_config("Could not create Compression for type {}: there are {}", full, strategy_names(compressors));
  const auto chunk = parse_as<int64_t>(given.try_emplace("chunk_length_in_kb", "16").first->second);
  if (!chunk || *chunk < 1 || *chunk > INT32_MAX / 1024 || (*chunk & (*chunk - 1)) != 0)
    return bad_config("chunk_length_in_kb must be a power of 2 (got {})", given.at("chunk_length_in_kb"));
  if (const auto ratio = given.find("min_compress_ratio"); ratio != given.end()) {
    const auto number = parse_as<double>(ratio->second);
    if (!number || !(*number == 0 || *number >= 1))
      return bad_config("min_compress_ratio can either be 0 or greater than or equal to 1 (got {})", ratio->second);
  }
  for (const auto& [name, value] : given) {
    if (name == "chunk_length_in_kb" || name == "min_compress_ratio") continue;
    TRY(const bool known, check(compressor->own, "compression", name, value));
    if (!known) return bad_config("Unknown compression options {}", name);
  }
  given["class"] = full;
  return given;
}

Answer<StringMap> caching_option(StringMap given) {
  const auto keys = given.extract("keys"), rows = given.extract("rows_per_partition");
  if (!given.empty())
    return bad_config("Invalid caching sub-options [{}]: only 'keys' and 'rows_per_partition' are allowed",
                      given.begin()->first);
  StringMap caching{{"keys", "NONE"}, {"rows_per_partition", "NONE"}};
  if (!keys.empty()) {
    if (!equals_folded(keys.mapped(), "all") && !equals_folded(keys.mapped(), "none"))
      return bad_config("Invalid value '{}' for caching sub-option 'keys': only 'ALL' and 'NONE' are allowed",
                        keys.mapped());
    if (equals_folded(keys.mapped(), "all")) caching["keys"] = "ALL";
  }
  if (!rows.empty() && !equals_folded(rows.mapped(), "none")) {
    const auto number = parse_as<int64_t>(rows.mapped());
    const bool all = equals_folded(rows.mapped(), "all");
    if (!all && (!number || *number < 0 || *number > INT32_MAX))
      return bad_config(
          "Invalid value '{}' for caching sub-option 'rows_per_partition': only 'ALL', 'NONE', and integer values are "
          "allowed",
          rows.mapped());
    if (all) caching["rows_per_partition"] = "ALL";
    if (!all && *number > 0) caching["rows_per_partition"] = std::to_string(*number);
  }
  return caching;
}

bool is_retry_policy(std::string_view text) {
  for (const char* word : {"none", "never", "always"})
    if (equals_folded(text, word)) return true;
  const bool joins = text.size() > 5 && text.ends_with(')') &&
                     (equals_folded(text.substr(0, 4), "min(") || equals_folded(text.substr(0, 4), "max("));
  if (!joins) return kind_of_limit(text) != 0;
  // One of each kind.
  const std::string_view both = text.substr(4, text.size() - 5);
  const size_t comma = both.find(',');
  if (comma == std::string_view::npos) return false;
  std::string_view second = both.substr(comma + 1);
  while (second.starts_with(' ')) second.remove_prefix(1);
  const char a = kind_of_limit(both.substr(0, comma)), b = kind_of_limit(second);
  return a != 0 && b != 0 && a != b;
}

}  // namespace asterism::cql
