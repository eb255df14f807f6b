#include "services/log/group_settings.h"

#include <algorithm>
#include <optional>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::log {

namespace {

constexpr const char *isolation_words[] = {"read_uncommitted", "read_committed"}, *switch_words[] = {"true", "false"};
constexpr std::string_view reset_setting = "share.auto.offset.reset";

constexpr SettingKind settings_of_groups[] = {
    {"consumer.heartbeat.interval.ms", "2000", SettingType::number, "Between the heartbeats of a member.", 100,
     600'000},
    {"consumer.session.timeout.ms", "45000", SettingType::number, "A member that is silent for longer is removed.",
     6000, 1'800'000},
    {"share.auto.offset.reset", "latest", SettingType::text,
     "Where a share group begins in a partition: latest, earliest or by_duration:PnDTnHnMn.nS."},
    {"share.delivery.count.limit", "5", SettingType::number, "A record is delivered so often at most.", 2, 100},
    {"share.heartbeat.interval.ms", "5000", SettingType::number, "Between the heartbeats of a member.", 100, 600'000},
    {"share.isolation.level", "read_uncommitted", SettingType::text,
     "Whether records of open and aborted transactions are delivered.", 0, 0, isolation_words},
    {"share.partition.max.record.locks", "2000", SettingType::number,
     "Records of a partition that were delivered and are not done.", 100, ShareSettings::pending_most},
    {"share.record.lock.duration.ms", "30000", SettingType::number,
     "A record that is not acknowledged for so long is delivered again.", 1000, 3'600'000},
    {"share.renew.acknowledge.enable", "true", SettingType::boolean, "Whether members may renew their locks.", 0, 0,
     switch_words},
    {"share.session.timeout.ms", "45000", SettingType::number, "A member that is silent for longer is removed.", 6000,
     1'800'000}};

const SettingKind* find_group_setting(std::string_view name) {
  const auto* kind = std::ranges::find(settings_of_groups, name, &SettingKind::name);
  return kind == std::end(settings_of_groups) ? nullptr : kind;
}

/// 0 for what is no number.
int64_t whole_number_in(std::string_view text) { return parse_as<int64_t>(text).value_or(0); }

std::string word_of_group(const SettingValues& values, std::string_view name) {
  return folded(find_group_setting(name)->value_in(values));
}

int64_t number_of_group(const SettingValues& values, std::string_view name) {
  return whole_number_in(find_group_setting(name)->value_in(values));
}

/// Of "by_duration:" and a duration of ISO 8601, in lower case.
std::optional<int64_t> reset_age_ms_in(std::string_view text) {
  constexpr std::string_view prefix = "by_duration:p";
  constexpr double age_ms_max = 1e15;
  constexpr std::pair<char, double> units[] = {{'d', 86'400'000}, {'h', 3'600'000}, {'m', 60'000}, {'s', 1000}};
  if (!text.starts_with(prefix) || text.size() == prefix.size() || text.ends_with('t')) return std::nullopt;
  text.remove_prefix(prefix.size());
  double age_ms = 0;
  for (const auto& [unit, unit_ms] : units) {
    if (unit == 'h' && !text.starts_with('t')) break;
    if (unit == 'h') text.remove_prefix(1);
    const size_t length = text.find_first_not_of("0123456789.");
    if (length == text.npos || text[length] != unit) continue;
    const auto number = parse_as<double>(text.substr(0, length));
    if (!number) return std::nullopt;
    age_ms += *number * unit_ms;
    text.remove_prefix(length + 1);
  }
  return text.empty() && age_ms <= age_ms_max ? std::optional(static_cast<int64_t>(age_ms)) : std::nullopt;
}

Status check_group_setting(const SettingKind& kind, const std::string& value) {
  const std::string word = value.size() <= setting_bytes_max ? folded(value) : "";
  if (kind.name == reset_setting) {
    if (word == "latest" || word == "earliest" || reset_age_ms_in(word)) return {};
    return fail(ErrorCode::invalid_argument, "{} may be latest, earliest or by_duration:PnDTnHnMn.nS", kind.name);
  }
  if (!kind.words.empty()) {
    if (std::ranges::count(kind.words, word) > 0) return {};
    return fail(ErrorCode::invalid_argument, "{} may be {} or {}", kind.name, kind.words[0], kind.words[1]);
  }
  if (const int64_t number = whole_number_in(word); number >= kind.least && number <= kind.most) return {};
  return fail(ErrorCode::invalid_argument, "{} may be a number from {} to {}", kind.name, kind.least, kind.most);
}

}  // namespace

std::span<const SettingKind> group_settings() { return settings_of_groups; }

GroupSettings GroupSettings::of(const SettingValues& values) {
  return {.session = number_of_group(values, "consumer.session.timeout.ms") * 1ms,
          .heartbeat = number_of_group(values, "consumer.heartbeat.interval.ms") * 1ms};
}

ShareSettings ShareSettings::of(const SettingValues& values) {
  const std::string reset = word_of_group(values, reset_setting);
  const std::optional<int64_t> age_ms = reset_age_ms_in(reset);
  const Reset named = reset == "earliest" ? Reset::earliest : Reset::latest;
  return {.members = {.session = number_of_group(values, "share.session.timeout.ms") * 1ms,
                      .heartbeat = number_of_group(values, "share.heartbeat.interval.ms") * 1ms},
          .reset = age_ms ? Reset::by_duration : named,
          .reset_age_ms = age_ms.value_or(0),
          .lock = number_of_group(values, "share.record.lock.duration.ms") * 1ms,
          .deliveries_max = static_cast<int16_t>(number_of_group(values, "share.delivery.count.limit")),
          .pending_max = static_cast<size_t>(number_of_group(values, "share.partition.max.record.locks")),
          .reads_committed = word_of_group(values, "share.isolation.level") == "read_committed",
          .renews = word_of_group(values, "share.renew.acknowledge.enable") == "true"};
}

Status GroupSettings::check(const SettingValues& values) {
  for (const auto& [name, value] : values) {
    const SettingKind* kind = find_group_setting(name);
    if (kind == nullptr) return fail(ErrorCode::invalid_argument, "The group config {:.100} is not supported", name);
    TRY_STATUS(check_group_setting(*kind, value));
  }
  for (const auto& [kind, both] :
       {std::pair("consumer", of(values)), std::pair("share", ShareSettings::of(values).members)})
    if (both.heartbeat >= both.session)
      return fail(ErrorCode::invalid_argument, "{0}.heartbeat.interval.ms must be less than {0}.session.timeout.ms",
                  kind);
  return {};
}

}  // namespace asterism::log
