// What can be set for a topic, by the names that Kafka's users know. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "engine/base/result.h"
#include "services/log/records/record_batch.h"

namespace asterism::log {

/// The numbers are those of Kafka's protocol.
enum class SettingType : uint8_t { boolean = 1, text = 2, number = 3, long_number = 5, fraction = 6, list = 7 };

using SettingValues = std::map<std::string, std::string>;

struct SettingKind {
  const char* name;
  const char* otherwise;  // the default
  SettingType type;
  const char* meaning;
  int64_t least = 0, most = INT64_MAX;   // of numbers
  std::span<const char* const> words{};  // of texts and of the items of lists: the allowed values; empty: any
  const char* broker_name = nullptr;     // of the default, among a broker's settings
  const char* unsupported = nullptr;     // a value that Kafka takes and this log cannot honour

  bool has_effect() const { return !std::string_view(meaning).starts_with("No effect"); }
  std::string value_in(const SettingValues& values) const;
};
inline constexpr size_t setting_bytes_max = 1024;
inline const std::string min_insync_setting = "min.insync.replicas";

/// By name.
std::span<const SettingKind> topic_settings();
const SettingKind* find_setting(std::string_view name);
/// Errors: invalid_argument, which says what is allowed.
Status check_setting(std::string_view name, std::string_view value);
/// A list with the items of another one added or removed.
std::string change_list(std::string_view list, std::string_view items, bool add);

/// The settings that have an effect, ready for use. -1: no bound.
struct TopicSettings {
  int64_t retention_ms = 0, retention_bytes = 0, segment_ms = 0;
  uint32_t segment_bytes = 0;
  uint32_t max_message_bytes = 0;
  bool log_append_time = false;
  int64_t before_max_ms = INT64_MAX, after_max_ms = INT64_MAX;
  bool deletes = false, compacts = false;
  int64_t tombstone_retention_ms = 0, min_compaction_lag_ms = 0, max_compaction_lag_ms = 0;
  double dirty_ratio = 0;
  std::optional<kafka::Compression> compression;  // none: the producer's
  kafka::CompressionLevels levels;

  /// Values that were checked; the others have their defaults.
  static TopicSettings of(const SettingValues& values);
  /// Whether a producer may send records with timestamps in this range now.
  bool allows_times(int64_t earliest_ms, int64_t latest_ms, int64_t now_ms) const;
};

}  // namespace asterism::log
