#include "services/streams/session/settings.h"

#include <algorithm>
#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "services/streams/session/limits.h"
#include "services/streams/types/zone.h"

namespace asterism::streams::session {

namespace {

constexpr sqlstate::Code cant_change_runtime_param = "55P02";

struct SettingRule {
  enum class Kind : uint8_t {
    fixed,
    any,
    boolean,
    duration,
    choice,    // one of `accepted`
    synonyms,  // `accepted` lists the spellings of the one value that is supported
    isolation,
    time_zone,  // `accepted` lists the spellings of UTC
  };
  std::string_view name, initial;
  Kind kind = Kind::fixed;
  std::string_view accepted{};  // in lower case and without spaces, each between bars
  bool is_reported = false;
};

using enum SettingRule::Kind;
constexpr std::string_view switched_on = "|on|true|yes|1|";
constexpr SettingRule setting_rules[] = {
    {"application_name", "", any, "", true},
    {"asterism.transactional_ddl", "on", boolean},
    {"bytea_output", "hex", synonyms, "|hex|"},
    {"client_encoding", "UTF8", synonyms, "|utf8|utf-8|'utf-8'|unicode|sql_ascii|", true},
    {"client_min_messages", "notice", choice, "|debug5|debug4|debug3|debug2|debug1|debug|log|notice|warning|error|"},
    {"DateStyle", "ISO, MDY", synonyms, "|iso|iso,mdy|mdy|iso,us|", true},
    {"default_table_access_method", "heap", synonyms, "|heap|"},
    {"default_transaction_isolation", "read committed", isolation},
    {"default_transaction_read_only", "off", boolean, "", true},
    {"extra_float_digits", "1", choice, "|1|2|3|"},
    {"idle_in_transaction_session_timeout", "0", duration},
    {"in_hot_standby", "off", fixed, "", true},
    {"integer_datetimes", "on", fixed, "", true},
    {"IntervalStyle", "postgres", synonyms, "|postgres|", true},
    {"is_superuser", "off", fixed, "", true},
    {"jit", "off", boolean},
    {"lc_collate", "C"},
    {"lc_ctype", "C.UTF-8"},
    {"lock_timeout", "0", duration},
    {"max_identifier_length", "63"},
    {"max_index_keys", "32"},
    {"search_path", "\"$user\", public", any},
    {"server_encoding", "UTF8", fixed, "", true},
    {"server_version", "15.0", fixed, "", true},
    {"server_version_num", "150000"},
    {"session_authorization", "", fixed, "", true},
    {"standard_conforming_strings", "on", synonyms, switched_on, true},
    {"statement_timeout", "0", duration},
    {"synchronous_commit", "on", choice, "|on|off|local|remote_write|remote_apply|"},
    {"TimeZone", "UTC", time_zone, "|utc|etc/utc|gmt|etc/gmt|uct|zulu|z|0|+00|+00:00|", true},
    {"transaction_isolation", "read committed", isolation},
    {"transaction_read_only", "off", boolean},
    {"work_mem", "256MB", any},
};

const SettingRule* rule_named(std::string_view name) {
  for (const SettingRule& rule : setting_rules)
    if (equals_folded(rule.name, name)) return &rule;
  return nullptr;
}

std::unexpected<SqlError> unknown_setting(std::string_view name) {
  return sql_error(sqlstate::undefined_object, "unrecognized configuration parameter \"{}\"", name);
}

struct TimeUnit {
  std::string_view name;
  int64_t ms;
};
constexpr TimeUnit time_units[] = {{"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1000}, {"ms", 1}};

std::optional<int64_t> parse_milliseconds(std::string_view text) {
  int32_t count = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), count);
  if (error != std::errc() || count < 0) return std::nullopt;
  if (end == text.end()) return count;
  for (const TimeUnit& unit : time_units)
    if (unit.name == std::string_view(end, text.end()) && count * unit.ms <= INT32_MAX) return count * unit.ms;
  return std::nullopt;
}

std::string format_milliseconds(int64_t ms) {
  for (const TimeUnit& unit : time_units)
    if (ms > 0 && ms % unit.ms == 0) return fmt::format("{}{}", ms / unit.ms, unit.name);
  return "0";
}

/// The value as SHOW prints it.
SqlResult<std::string> checked_value(const SettingRule& rule, const std::string& value) {
  std::string word = folded(value);
  std::erase(word, ' ');
  const auto is_among = [&](std::string_view list) { return !word.contains('|') && list.contains("|" + word + "|"); };
  if (rule.kind == any) return value;
  if (rule.kind == choice && is_among(rule.accepted)) return word;
  if (rule.kind == boolean && is_among(switched_on)) return "on";
  if (rule.kind == boolean && is_among("|off|false|no|0|")) return "off";
  if (rule.kind == duration) {
    if (const auto ms = parse_milliseconds(word)) return format_milliseconds(*ms);
  }
  if (rule.kind == isolation && is_among("|readcommitted|readuncommitted|")) return "read committed";
  if (rule.kind == isolation && word == "repeatableread") return "repeatable read";
  if (rule.kind == isolation)
    return sql_error(sqlstate::feature_not_supported, R"(the isolation level "{}" is not supported)", value);
  if (rule.kind == time_zone) {
    if (is_among(rule.accepted)) return std::string(rule.initial);
    if (std::optional<std::string> name = zone_setting_of(value)) return std::move(*name);
  }
  if (rule.kind != synonyms)
    return sql_error(sqlstate::invalid_parameter_value, R"(invalid value for parameter "{}": "{}")", rule.name, value);
  if (is_among(rule.accepted)) return std::string(rule.initial);
  return sql_error(sqlstate::feature_not_supported, R"({} "{}" is not supported: it is always "{}")", rule.name, value,
                   rule.initial);
}

void assign(std::shared_ptr<const SettingValues>& values, const std::string& name, const std::string& value) {
  const auto found = values->find(name);
  if (found != values->end() && found->second == value) return;
  auto changed = std::make_shared<SettingValues>(*values);
  (*changed)[name] = value;
  values = std::move(changed);
}

}  // namespace

std::vector<std::string_view> reported_settings() {
  std::vector<std::string_view> names;
  for (const SettingRule& rule : setting_rules)
    if (rule.is_reported) names.push_back(rule.name);
  return names;
}

std::string setting_title(std::string_view name) {
  const SettingRule* rule = rule_named(name);
  return std::string(rule != nullptr ? rule->name : name);
}

Settings::Settings(const std::string& user, bool is_superuser) {
  SettingValues values;
  for (const SettingRule& rule : setting_rules) values[folded(rule.name)] = rule.initial;
  values["session_authorization"] = user;
  values["is_superuser"] = is_superuser ? "on" : "off";
  initial_ = std::make_shared<const SettingValues>(std::move(values));
  lasting_ = initial_;
  current_ = initial_;
}

SqlStatus Settings::start_with(std::string_view name, std::string_view value) {
  TRY_STATUS(set(name, std::string(value), false));
  initial_ = lasting_;
  return {};
}

SqlStatus Settings::set(std::string_view name, const std::optional<std::string>& value, bool is_local) {
  const std::string key = folded(name);
  const SettingRule* rule = rule_named(key);
  // A name with a dot is the application's own.
  if (rule == nullptr && !key.contains('.')) return unknown_setting(cut_utf8(name, setting_bytes_max));
  if (rule != nullptr && rule->kind == fixed)
    return sql_error(cant_change_runtime_param, "parameter \"{}\" cannot be changed", rule->name);
  if (key.size() > setting_bytes_max || (value && value->size() > setting_bytes_max))
    return sql_error(sqlstate::program_limit_exceeded, "a setting has at most {} bytes", setting_bytes_max);
  if (current_->size() >= settings_max && !current_->contains(key))
    return sql_error(sqlstate::program_limit_exceeded, "a session has at most {} settings", settings_max);

  std::string text = value.value_or(initial_->contains(key) ? initial_->at(key) : "");
  if (rule != nullptr) {
    TRY(text, checked_value(*rule, text));
  }
  assign(current_, key, text);
  if (!is_local && !key.starts_with("transaction_")) assign(lasting_, key, text);
  return {};
}

void Settings::reset_all() {
  const std::shared_ptr<const SettingValues> before = current_;
  lasting_ = initial_;
  current_ = initial_;
  for (const char* kept : {"transaction_read_only", "transaction_isolation"}) assign(current_, kept, before->at(kept));
}

SqlResult<std::string> Settings::show(std::string_view name) const {
  const auto found = current_->find(folded(name));
  if (found == current_->end()) return unknown_setting(name);
  return found->second;
}

void Settings::begin_transaction() {
  static const std::string isolation_name = "transaction_isolation";
  assign(current_, isolation_name, current_->find("default_transaction_isolation")->second);
  if (current_->find("default_transaction_read_only")->second == "on") assign(current_, "transaction_read_only", "on");
}

Duration Settings::statement_timeout() const {
  return parse_milliseconds(current_->find("statement_timeout")->second).value_or(0) * 1ms;
}

bool Settings::shows(const SqlError& notice) const {
  const std::string& least = current_->at("client_min_messages");
  return least != "error" && (least != "warning" || notice.state != sqlstate::notice);
}

}  // namespace asterism::streams::session
