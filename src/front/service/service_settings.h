// Settings that a service declares, and their values on one node. Pure.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "engine/base/result.h"

namespace asterism {

struct ServiceSetting {
  enum class Type : uint8_t { text, number, flag };  // a flag is "true" or "false"

  std::string_view name;  // in node.toml
  Type type = Type::text;
  std::string_view standard{};                  // the default; empty: none
  uint64_t least = 0, most = INT64_MAX;         // of a number
  std::span<const std::string_view> choices{};  // of a text; empty: any
  /// A further check of a text. Its error is shown behind the name.
  Status (*check)(std::string_view text) = nullptr;
  /// A setting without which this one is an error. Its option resets this one.
  const ServiceSetting* needs = nullptr;
  /// While it is set, the service gets ServiceContext::outside.
  bool reaches_outside = false;
  std::string_view option{}, help{};  // of `asterism up`; empty: there is none
};

class ServiceSettings {
 public:
  static constexpr size_t text_bytes_max = 64 << 10;

  /// The value or the default; a number in decimal.
  std::string_view text(const ServiceSetting& setting) const;
  /// None if there is neither a value nor a default.
  std::optional<uint64_t> number(const ServiceSetting& setting) const;
  bool flag(const ServiceSetting& setting) const { return text(setting) == "true"; }
  /// Whether it differs from the default.
  bool is_set(const ServiceSetting& setting) const { return values_.contains(setting.name); }
  /// Takes any value: see check().
  void set(const ServiceSetting& setting, std::string_view value);
  /// Errors: invalid_argument, naming the setting.
  Status check(const ServiceSetting& setting) const;
  bool operator==(const ServiceSettings&) const = default;

 private:
  std::map<std::string_view, std::string> values_;
};

}  // namespace asterism
