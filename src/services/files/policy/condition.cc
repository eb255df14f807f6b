#include "services/files/policy/condition.h"

#include <algorithm>
#include <cmath>

#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"
#include "front/http/http_message.h"
#include "services/files/policy/pattern.h"

namespace asterism::policy {

namespace {

// No UTF-8 has these bytes.
constexpr char any_mark = '\xff', one_mark = '\xfe', user_mark = '\xfd';

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// An IPv4 address that is mapped into IPv6 becomes itself.
std::optional<std::string> parse_address(std::string_view text) {
  constexpr std::string_view mapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  std::optional<std::string> address = parse_inet(text);
  if (address && address->starts_with(mapped)) address->erase(0, mapped.size());
  return address;
}

bool have_same_bits(std::string_view one, std::string_view other, size_t bits) {
  if (one.size() != other.size() || one.substr(0, bits / 8) != other.substr(0, bits / 8)) return false;
  return bits % 8 == 0 || static_cast<uint8_t>(one[bits / 8] ^ other[bits / 8]) >> (8 - bits % 8) == 0;
}

}  // namespace

Result<Text> Text::parse(std::string_view text, bool has_wildcards, bool has_variables) {
  Text parsed;
  while (!text.empty()) {
    const size_t end = has_variables && text.starts_with("${") ? text.find('}') : text.npos;
    if (end == text.npos) {
      const char next = text.front();
      parsed.pattern_ += has_wildcards && next == '*' ? any_mark : has_wildcards && next == '?' ? one_mark : next;
      text.remove_prefix(1);
      continue;
    }
    const std::string name = folded(text.substr(2, end - 2));
    if (name == "aws:username" || name == "aws:userid")
      parsed.pattern_ += user_mark;
    else if (name == "*" || name == "?" || name == "$")
      parsed.pattern_ += name;
    else
      return fail(ErrorCode::unsupported, "The variable {} in a policy", text.substr(0, end + 1));
    text.remove_prefix(end + 1);
  }
  return parsed;
}

bool Text::matches(std::string_view text, std::string_view user) const {
  constexpr Wildcards marks{.any = any_mark, .one = one_mark};
  if (!pattern_.contains(user_mark)) return matches_pattern(pattern_, text, marks);
  if (user.empty() || user.contains(any_mark) || user.contains(one_mark)) return false;
  std::string pattern;
  for (const char& each : pattern_) pattern += each == user_mark ? user : std::string_view(&each, 1);
  return matches_pattern(pattern, text, marks);
}

bool Text::is_fixed() const {
  return !pattern_.contains(any_mark) && !pattern_.contains(one_mark) && !pattern_.contains(user_mark);
}

Result<Condition> Condition::parse(std::string_view name, std::string_view key, const std::vector<std::string>& values,
                                   bool has_variables) {
  Condition condition;
  const size_t slash = std::min(key.find('/'), key.size());
  condition.key_ = folded(key.substr(0, slash)).append(key.substr(slash));
  condition.definition_ = find_condition_key(condition.key_);
  if (condition.definition_ == nullptr && condition.key_.starts_with("aws:"))
    return fail(ErrorCode::unsupported, "The condition key {} in a policy", key);
  if (condition.definition_ == nullptr)
    return fail(ErrorCode::invalid_argument, "Policy has an invalid or unsupported condition key: {}", key);
  TRY_STATUS(condition.set_operator(name));
  if (values.empty()) return fail(ErrorCode::invalid_argument, "The condition on {} has no value", key);
  for (const std::string& value : values) TRY_STATUS(condition.add_value(value, has_variables));
  return condition;
}

Status Condition::set_operator(std::string_view name) {
  struct Operator {
    std::string_view name;
    Type type;
    bool is_negated = false;
  };
  constexpr Operator of_texts[] = {{"StringEquals", Type::text},
                                   {"StringNotEquals", Type::text, true},
                                   {"StringEqualsIgnoreCase", Type::folded_text},
                                   {"StringNotEqualsIgnoreCase", Type::folded_text, true},
                                   {"StringLike", Type::pattern},
                                   {"StringNotLike", Type::pattern, true},
                                   {"Bool", Type::flag},
                                   {"IpAddress", Type::address},
                                   {"NotIpAddress", Type::address, true},
                                   {"Null", Type::absence}};
  constexpr std::pair<std::string_view, Order> orders[] = {
      {"Equals", {false, true, false}},      {"NotEquals", {false, true, false}},
      {"LessThan", {true, false, false}},    {"LessThanEquals", {true, true, false}},
      {"GreaterThan", {false, false, true}}, {"GreaterThanEquals", {false, true, true}}};
  constexpr std::string_view if_exists = "IfExists";
  const auto unknown = fail(ErrorCode::invalid_argument, "Invalid Condition type: {}", name);
  if (take_prefix(name, "ForAnyValue:")) set_ = Set::any;
  if (set_ == Set::single && take_prefix(name, "ForAllValues:")) set_ = Set::all;
  const bool is_optional = name.ends_with(if_exists);
  if (is_optional) name.remove_suffix(if_exists.size());

  if (const auto found = std::ranges::find(of_texts, name, &Operator::name); found != std::end(of_texts)) {
    type_ = found->type;
    is_negated_ = found->is_negated;
  } else {
    type_ = name.starts_with("Date") ? Type::date : Type::number;
    if (!take_prefix(name, type_ == Type::date ? "Date" : "Numeric")) return unknown;
    const auto order = std::ranges::find(orders, name, [](const auto& each) { return each.first; });
    if (order == std::end(orders)) return unknown;
    order_ = order->second;
    is_negated_ = name == "NotEquals";
  }
  holds_if_absent_ = is_optional || set_ == Set::all || (is_negated_ && set_ == Set::single);
  return {};
}

/// The source of a copy is compared without a first slash and without percent-encoding. A policy may spell it with
/// both, as the header does. Decoding must not turn a character of a key into a wildcard or a variable.
static std::vector<std::string> spellings_of_source(std::string_view value) {
  const auto count_special = [](std::string_view text) {
    return std::ranges::count_if(text, [](char c) { return c == '*' || c == '?' || c == '$'; });
  };
  take_prefix(value, "/");
  const Result<std::string> decoded = percent_decode(value, false);
  if (!decoded || *decoded == value || count_special(*decoded) != count_special(value)) return {std::string(value)};
  return {std::string(value), *decoded};
}

Status Condition::add_value(const std::string& value, bool has_variables) {
  const auto invalid = fail(ErrorCode::invalid_argument, "The condition on {} has the invalid value {}", key_, value);
  if (type_ == Type::number || type_ == Type::date) {
    const std::optional<double> number = number_of(value);
    if (!number) return invalid;
    numbers_.push_back(*number);
  } else if (type_ == Type::address) {
    const size_t slash = value.find('/');
    const std::optional<std::string> address = parse_address(std::string_view(value).substr(0, slash));
    if (!address) return invalid;
    const auto bits = slash == value.npos ? 8 * address->size() : parse_as<size_t>(value.substr(slash + 1));
    if (!bits || *bits > 8 * address->size()) return invalid;
    networks_.push_back({.address = *address, .bits = *bits});
  } else {
    const bool is_folded = type_ == Type::folded_text || type_ == Type::flag || type_ == Type::absence;
    if (type_ == Type::absence && folded(value) != "true" && folded(value) != "false") return invalid;
    std::string wanted = is_folded ? folded(value) : value;
    for (const std::string& spelling :
         key_ == "s3:x-amz-copy-source" ? spellings_of_source(wanted) : std::vector{wanted}) {
      TRY(Text text, Text::parse(spelling, type_ == Type::pattern, has_variables));
      texts_.push_back(std::move(text));
    }
  }
  return {};
}

/// A date is a number of seconds, or becomes one.
std::optional<double> Condition::number_of(std::string_view value) const {
  const std::optional<double> number = parse_as<double>(value);
  if (number || type_ != Type::date) return number;
  const std::optional<int64_t> ms = parse_timestamp(value);
  return ms ? std::optional(static_cast<double>(*ms) / 1000) : std::nullopt;
}

bool Condition::fits(std::string_view value, std::string_view user) const {
  if (type_ == Type::number || type_ == Type::date) {
    const std::optional<double> number = number_of(value);
    const auto is_in_order = [&](double limit) {
      return *number < limit ? order_.less : *number > limit ? order_.greater : order_.equal;
    };
    return number && !std::isnan(*number) && std::ranges::any_of(numbers_, is_in_order);
  }
  if (type_ == Type::address) {
    const std::optional<std::string> address = parse_address(value);
    const auto contains = [&](const Network& each) { return have_same_bits(*address, each.address, each.bits); };
    return address && std::ranges::any_of(networks_, contains);
  }
  if (type_ == Type::folded_text || type_ == Type::flag)
    return std::ranges::any_of(texts_, [&](const Text& each) { return each.matches(folded(value), folded(user)); });
  return std::ranges::any_of(texts_, [&](const Text& each) { return each.matches(value, user); });
}

std::optional<bool> Condition::holds(const Values& values, std::string_view user) const {
  if (!values) return std::nullopt;
  if (type_ == Type::absence) return fits(values->empty() ? "true" : "false", user);
  if (values->empty()) return holds_if_absent_;
  if (std::ranges::any_of(*values, [](const std::string& each) { return each.size() > value_bytes_max; }))
    return std::nullopt;
  const auto satisfies = [&](const std::string& value) { return fits(value, user) != is_negated_; };
  const bool needs_all = set_ == Set::all || (set_ == Set::single && is_negated_);
  return needs_all ? std::ranges::all_of(*values, satisfies) : std::ranges::any_of(*values, satisfies);
}

Status Condition::check_types() const {
  using Key = ConditionKey::Type;
  const Key key = definition_->type;
  if (key_ == definition_->name && key_.ends_with('/'))
    return fail(ErrorCode::invalid_argument, "The condition key {} names no tag", key_);
  const auto is_flag = [](const Text& each) { return each.matches("true", "") || each.matches("false", ""); };
  if ((type_ == Type::flag || key == Key::flag) && !std::ranges::all_of(texts_, is_flag))
    return fail(ErrorCode::invalid_argument, "The condition on {} has a value other than true and false", key_);
  if (key == Key::address && std::ranges::any_of(texts_, [](const Text& each) { return each.contains("/"); }))
    return fail(ErrorCode::invalid_argument, "A network in {} needs the operator IpAddress or NotIpAddress", key_);
  // A text, such as the value of a tag, may hold a flag, a number or a date.
  bool is_comparable = true;
  if (type_ == Type::address) is_comparable = key == Key::address;
  if (type_ == Type::flag) is_comparable = key == Key::flag || key == Key::text;
  if (type_ == Type::number) is_comparable = key == Key::number || key == Key::text;
  if (type_ == Type::date) is_comparable = key == Key::date || key == Key::number || key == Key::text;
  if (is_comparable) return {};
  return fail(ErrorCode::invalid_argument, "The operator of the condition on {} does not fit that key's type", key_);
}

bool Condition::limits_requesters() const {
  constexpr size_t ipv4_bytes = 4, ipv4_bits_min = 8, ipv6_bits_min = 32;
  const bool is_of_address = key_ == "aws:sourceip";
  if ((!is_of_address && key_ != "aws:userid") || is_negated_ || holds_if_absent_) return false;
  if (type_ == Type::address)
    return is_of_address && std::ranges::all_of(networks_, [](const Network& each) {
             return each.bits >= (each.address.size() == ipv4_bytes ? ipv4_bits_min : ipv6_bits_min);
           });
  const bool compares_texts = type_ == Type::text || type_ == Type::pattern || type_ == Type::folded_text;
  return compares_texts && std::ranges::all_of(texts_, &Text::is_fixed) && !fits(anonymous_user_id, "");
}

}  // namespace asterism::policy
