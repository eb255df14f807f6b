// What can be set for a topic, by the names that Kafka's users know. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "base/result.h"

namespace asterism::messaging {

enum class SettingType : uint8_t { boolean = 1, text = 2, number = 3, long_number = 5, list = 7 };

struct SettingKind {
  const char* name;
  const char* otherwise;  // the default
  SettingType type;
  const char* meaning;
  int64_t least = 0, most = 0;           // of numbers
  std::span<const char* const> words{};  // of others: the allowed values
};
std::span<const SettingKind> topic_settings();
const SettingKind* find_setting(std::string_view name);
/// Errors: invalid_argument, which says what is allowed.
Status check_setting(std::string_view name, std::string_view value);

using SettingValues = std::map<std::string, std::string>;

/// The same, ready for use. -1: no bound.
struct TopicSettings {
  int64_t retention_ms = 0, retention_bytes = 0, segment_ms = 0;
  uint32_t segment_bytes = 0;
  uint32_t max_message_bytes = 0;
  bool log_append_time = false;

  /// Values that were checked; the others have their defaults.
  static TopicSettings of(const SettingValues& values);
};

}  // namespace asterism::messaging
