#include "services/log/topic_settings.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>
#include <vector>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::log {

namespace {

constexpr std::array policies{"compact", "delete"};
// Behind the first, in the order of kafka::Compression.
constexpr std::array compressions{"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"};
constexpr std::array timestamp_types{"CreateTime", "LogAppendTime"};

constexpr const char* unbounded = "9223372036854775807";
const std::string after_setting = "message.timestamp.after.max.ms";
const std::string difference_setting = "message.timestamp.difference.max.ms";
constexpr const char* level_of_codec = "The level at which a batch is compressed again for compression.type.";
// Why a setting has no effect.
constexpr const char* always_synced =
    "No effect: a record is acknowledged when a majority of the replicas has it on disk.";
constexpr const char* own_files = "No effect: the log manages its files and indexes itself.";
constexpr const char* no_throttle = "No effect: replication is not throttled by topic.";
constexpr const char* no_tiers = "No effect: tiered storage is not supported.";
constexpr const char* one_format = "No effect: records are always in format 2.";

constexpr auto settings = [] {
  using enum SettingType;
  return std::to_array<SettingKind>({
      {"cleanup.policy", "delete", list, "delete: old records go; compact: the last record of each key stays.", 0, 0,
       policies, "log.cleanup.policy"},
      {"compression.gzip.level", "-1", number, level_of_codec, -1, 9},
      {"compression.lz4.level", "9", number, level_of_codec, 1, 17},
      {"compression.type", "producer", text, "The codec in which batches are stored; producer: as they are sent.", 0, 0,
       compressions, "compression.type"},
      {"compression.zstd.level", "3", number, level_of_codec, -131072, 22},
      {"delete.retention.ms", "86400000", long_number, "How long a tombstone stays after its first compaction."},
      {"file.delete.delay.ms", "60000", long_number, own_files},
      {"flush.messages", unbounded, long_number, always_synced, 1},
      {"flush.ms", unbounded, long_number, always_synced},
      {"follower.replication.throttled.replicas", "", list, no_throttle},
      {"index.interval.bytes", "4096", number, own_files, 0, INT32_MAX},
      {"leader.replication.throttled.replicas", "", list, no_throttle},
      {"local.retention.bytes", "-2", long_number, no_tiers, -2},
      {"local.retention.ms", "-2", long_number, no_tiers, -2},
      {"max.compaction.lag.ms", unbounded, long_number, "A record that is older starts a compaction.", 1},
      {"max.message.bytes",
       "1048588",
       number,
       "The largest batch of records; never more than 60 MiB.",
       0,
       INT32_MAX,
       {},
       "message.max.bytes"},
      {"message.downconversion.enable", "true", boolean, one_format},
      {"message.format.version", "3.0-IV1", text, one_format},
      {"message.timestamp.after.max.ms", "3600000", long_number,
       "Records whose CreateTime is further in the future are refused."},
      {"message.timestamp.before.max.ms", unbounded, long_number,
       "Records whose CreateTime is further in the past are refused."},
      {"message.timestamp.difference.max.ms", unbounded, long_number,
       "Records whose CreateTime is further from now are refused."},
      {"message.timestamp.type", "CreateTime", text, "Whether records carry the producer's time or that of the broker.",
       0, 0, timestamp_types, "log.message.timestamp.type"},
      {"min.cleanable.dirty.ratio", "0.5", fraction,
       "The share of bytes that are not compacted at which a compaction starts."},
      {"min.compaction.lag.ms", "0", long_number, "Younger records are not compacted."},
      {"min.insync.replicas",
       "1",
       number,
       "So many replicas, and a majority at least, have a record before acks=all is answered.",
       1,
       64,
       {},
       "min.insync.replicas"},
      {"preallocate", "false", boolean, own_files},
      {"remote.log.copy.disable", "false", boolean, no_tiers},
      {"remote.log.delete.on.disable", "false", boolean, no_tiers},
      {"remote.storage.enable",
       "false",
       boolean,
       "Tiered storage is not supported.",
       0,
       0,
       {},
       "remote.log.storage.system.enable",
       "true"},
      {"retention.bytes",
       "-1",
       long_number,
       "The oldest segments of a partition go beyond this; -1: no bound.",
       -1,
       INT64_MAX,
       {},
       "log.retention.bytes"},
      {"retention.ms",
       "604800000",
       long_number,
       "Segments whose latest record is older go; -1: no bound.",
       -1,
       INT64_MAX,
       {},
       "log.retention.ms"},
      {"segment.bytes", "67108864", number, "When a new segment begins.", 1 << 14, 1 << 30, {}, "log.segment.bytes"},
      {"segment.index.bytes", "10485760", number, own_files, 4, INT32_MAX},
      {"segment.jitter.ms", "0", long_number, own_files},
      {"segment.ms", "604800000", long_number, "After how long a new segment begins.", 1, INT64_MAX, {}, "log.roll.ms"},
      {"unclean.leader.election.enable",
       "false",
       boolean,
       "Only a replica with all acknowledged records leads.",
       0,
       0,
       {},
       "unclean.leader.election.enable",
       "true"},
  });
}();

constexpr std::string_view setting_name(const SettingKind& kind) { return kind.name; }
static_assert(std::ranges::is_sorted(settings, {}, setting_name));

template <class Number>
bool is_between(std::string_view text, Number least, Number most) {
  const auto parsed = parse_as<Number>(text);
  return parsed && *parsed >= least && *parsed <= most;
}

/// What the setting may be, where this value, or item of a list, is none of that.
std::optional<std::string> expected_instead(const SettingKind& kind, std::string_view value) {
  switch (kind.type) {
    case SettingType::boolean:
      if (folded(value) == "true" || folded(value) == "false") return std::nullopt;
      return "true or false";
    case SettingType::fraction:
      if (is_between(value, 0.0, 1.0)) return std::nullopt;
      return "a number from 0 to 1";
    case SettingType::number:
    case SettingType::long_number:
      if (is_between(value, kind.least, kind.most)) return std::nullopt;
      return fmt::format("a number from {} to {}", kind.least, kind.most);
    default:
      if (kind.words.empty() || std::ranges::find(kind.words, value) != kind.words.end()) return std::nullopt;
      return fmt::format("{}", fmt::join(kind.words, " or "));
  }
}

/// Of a checked value.
int64_t to_number(std::string_view text) {
  int64_t value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

}  // namespace

std::string SettingKind::value_in(const SettingValues& values) const {
  const auto it = values.find(name);
  return it == values.end() ? otherwise : it->second;
}

std::span<const SettingKind> topic_settings() { return settings; }

const SettingKind* find_setting(std::string_view name) {
  const auto it = std::ranges::lower_bound(settings, name, {}, setting_name);
  return it == settings.end() || it->name != name ? nullptr : &*it;
}

Status check_setting(std::string_view name, std::string_view value) {
  const SettingKind* kind = find_setting(name);
  if (kind == nullptr) return fail(ErrorCode::invalid_argument, "Unknown topic config name: {}", name);
  if (value.size() > setting_bytes_max)
    return fail(ErrorCode::invalid_argument, "Invalid value for configuration {}: it has more than {} bytes", name,
                setting_bytes_max);
  std::vector<std::string_view> items;
  if (kind->type == SettingType::list) items = list_items(value, ",", " ");
  if (kind->type != SettingType::list) items.push_back(value);
  for (const std::string_view item : items) {
    if (kind->unsupported != nullptr && folded(item) == kind->unsupported)
      return fail(ErrorCode::invalid_argument, "The configuration {}={} is not supported", name, item);
    if (const auto expected = expected_instead(*kind, item))
      return fail(ErrorCode::invalid_argument, "Invalid value {} for configuration {}: it may be {}", value, name,
                  *expected);
  }
  return {};
}

std::string change_list(std::string_view list, std::string_view items, bool add) {
  std::vector<std::string_view> changed = list_items(list, ",", " ");
  for (const std::string_view item : list_items(items, ",", " ")) {
    std::erase(changed, item);
    if (add) changed.push_back(item);
  }
  return fmt::format("{}", fmt::join(changed, ","));
}

/// Called for each batch that is produced, so the defaults are read once.
TopicSettings TopicSettings::of(const SettingValues& values) {
  static constexpr auto take = [](TopicSettings& into, std::string_view name, std::string_view value) {
    if (name == "retention.ms") into.retention_ms = to_number(value);
    if (name == "retention.bytes") into.retention_bytes = to_number(value);
    if (name == "segment.ms") into.segment_ms = to_number(value);
    if (name == "segment.bytes") into.segment_bytes = static_cast<uint32_t>(to_number(value));
    if (name == "max.message.bytes") into.max_message_bytes = static_cast<uint32_t>(to_number(value));
    if (name == "message.timestamp.type") into.log_append_time = value == "LogAppendTime";
    if (name == "cleanup.policy") {
      into.deletes = value.contains("delete");
      into.compacts = value.contains("compact");
    }
    if (name == "delete.retention.ms") into.tombstone_retention_ms = to_number(value);
    if (name == "min.compaction.lag.ms") into.min_compaction_lag_ms = to_number(value);
    if (name == "max.compaction.lag.ms") into.max_compaction_lag_ms = to_number(value);
    if (name == "min.cleanable.dirty.ratio")
      std::from_chars(value.data(), value.data() + value.size(), into.dirty_ratio);
    if (name == "compression.type" && value != compressions.front())
      into.compression =
          static_cast<kafka::Compression>(std::ranges::find(compressions, value) - compressions.begin() - 1);
    if (name == "compression.gzip.level") into.levels.gzip = static_cast<int>(to_number(value));
    if (name == "compression.lz4.level") into.levels.lz4 = static_cast<int>(to_number(value));
    if (name == "compression.zstd.level") into.levels.zstd = static_cast<int>(to_number(value));
    if (name == "message.timestamp.before.max.ms") into.before_max_ms = to_number(value);
    if (name == after_setting) into.after_max_ms = to_number(value);
  };
  static const TopicSettings defaults = [] {
    TopicSettings all;
    for (const SettingKind& kind : settings) take(all, kind.name, kind.otherwise);
    return all;
  }();
  TopicSettings result = defaults;
  for (const auto& [name, value] : values) take(result, name, value);
  if (const auto both = values.find(difference_setting); both != values.end()) {
    const int64_t most = to_number(both->second);
    result.before_max_ms = std::min(result.before_max_ms, most);
    result.after_max_ms = values.contains(after_setting) ? std::min(result.after_max_ms, most) : most;
  }
  return result;
}

bool TopicSettings::allows_times(int64_t earliest_ms, int64_t latest_ms, int64_t now_ms) const {
  if (log_append_time) return true;
  return (before_max_ms == INT64_MAX || earliest_ms >= now_ms - before_max_ms) &&
         (latest_ms <= now_ms || latest_ms - now_ms <= after_max_ms);
}

}  // namespace asterism::log
