#include "services/queues/aws/filter_policy.h"

#include <boost/json.hpp>
#include <charconv>

#include "engine/base/ascii.h"
#include "front/http/url.h"

namespace asterism::queues::aws {

namespace {

namespace json = boost::json;

constexpr size_t policy_keys_max = 5, policy_combinations_max = 150, subject_depth_max = 100;

template <class... Args>
std::unexpected<Error> bad_policy(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

Result<bool> matches_cidr(BytesView range, const json::value& value) {
  if (std::ranges::count(range, '/') != 1) return bad_policy("Malformed CIDR, one '/' required");
  const BytesView host = range.substr(0, range.find('/')), digits = range.substr(host.size() + 1);
  size_t bits = 0;
  if (const auto [end, error] = std::from_chars(digits.begin(), digits.end(), bits);
      error != std::errc() || end != digits.end())
    return bad_policy("Malformed CIDR, mask bits must be an integer");
  const Bytes network = ip_address_bytes(host);
  if (network.empty() || bits > network.size() * 8) return bad_policy("Nonstandard IP address: {}", host);
  const Bytes address = value.is_string() ? ip_address_bytes(value.get_string()) : Bytes();
  if (address.size() != network.size()) return false;
  for (size_t bit = 0; bit < bits; ++bit)
    if (((address[bit / 8] ^ network[bit / 8]) & 0x80 >> bit % 8) != 0) return false;
  return true;
}

Result<bool> matches_range(const json::value& terms, const json::value& value) {
  const json::array none;
  const json::array& list = terms.is_array() ? terms.get_array() : none;
  if (list.empty()) return bad_policy("Invalid member in numeric match: ]");
  bool holds = value.is_number();
  const double number = holds ? value.to_number<double>() : 0;
  for (size_t i = 0; i < list.size(); i += 2) {
    if (i == 2 && !list[0].get_string().starts_with('>')) return bad_policy("Too many elements in numeric expression");
    if (i == 4) return bad_policy("Too many terms in numeric range expression");
    if (!list[i].is_string())
      return bad_policy("{}: {}", i == 0 ? "Invalid member in numeric match" : "Bad value in numeric range",
                        json::serialize(list[i]));
    const BytesView sign = list[i].get_string();
    const bool is_below = sign == "<" || sign == "<=", is_above = sign == ">" || sign == ">=";
    if (i == 2 && !is_below) return bad_policy("Bad numeric range operator: {}", sign);
    if (!is_below && !is_above && sign != "=") return bad_policy("Unrecognized numeric range operator: {}", sign);
    if (i + 1 == list.size() || !list[i + 1].is_number())
      return bad_policy("Value of {} must be numeric", sign == "=" ? "equals" : sign);
    const double bound = list[i + 1].to_number<double>();
    if (i == 2 && bound <= list[1].to_number<double>()) return bad_policy("Bottom must be less than top");
    holds = holds &&
            ((is_below && number < bound) || (is_above && number > bound) || (sign.ends_with('=') && number == bound));
  }
  return holds;
}

bool matches_wildcard(BytesView pattern, BytesView text) {
  for (bool is_first = true;; is_first = false) {
    const size_t star = pattern.find('*');
    if (star == BytesView::npos) return is_first ? text == pattern : text.ends_with(pattern);
    const size_t at = text.find(pattern.substr(0, star));
    if (at == BytesView::npos || (is_first && at != 0)) return false;
    text.remove_prefix(at + star);
    pattern.remove_prefix(star + 1);
  }
}

bool are_equal(const json::value& a, const json::value& b) {
  return a.is_number() && b.is_number() ? a.to_number<double>() == b.to_number<double>() : a == b;
}

Result<bool> matches_condition(const json::value& condition, const json::value* value);

Result<bool> matches_anything_but(const json::value& excluded, const json::value& value) {
  if (excluded.is_array())
    return std::ranges::none_of(excluded.get_array(), [&](const json::value& each) { return are_equal(each, value); });
  if (!excluded.is_object()) return !are_equal(excluded, value);
  for (const auto& [name, operand] : excluded.get_object())
    if (name != "prefix" && name != "suffix" && name != "wildcard")
      return bad_policy("Unsupported anything-but pattern: {}", BytesView(name));
  TRY(const bool is_excluded, matches_condition(excluded, &value));
  return !is_excluded;
}

/// One item of a policy's list, for one value. Null: the subject lacks the key. It fails for a malformed condition
/// whatever the value is.
Result<bool> matches_condition(const json::value& condition, const json::value* value) {
  if (condition.is_array()) return bad_policy("Match value must be String, number, true, false, or null");
  if (!condition.is_object()) return value != nullptr && are_equal(condition, *value);
  if (condition.get_object().size() != 1) return bad_policy("Only one key allowed in match expression");
  const auto& [name, operand] = *condition.get_object().begin();
  if (name == "exists") {
    if (!operand.is_bool()) return bad_policy("exists match pattern must be either true or false.");
    return operand.get_bool() == (value != nullptr);
  }
  const json::value missing;
  const json::value& given = value != nullptr ? *value : missing;
  if (name == "numeric") return matches_range(operand, given);
  if (name == "anything-but") {
    TRY(const bool differs, matches_anything_but(operand, given));
    return value != nullptr && differs;
  }
  if (name != "prefix" && name != "suffix" && name != "equals-ignore-case" && name != "wildcard" && name != "cidr")
    return bad_policy("Unrecognized match type {}", BytesView(name));
  if (!operand.is_string())
    return bad_policy("{} match pattern must be a string", name == "cidr" ? "prefix" : BytesView(name));
  const BytesView wanted = operand.get_string();
  if (name == "cidr") return matches_cidr(wanted, given);
  if (!given.is_string()) return false;
  const BytesView text = given.get_string();
  if (name == "wildcard") return matches_wildcard(wanted, text);
  return name == "prefix"   ? text.starts_with(wanted)
         : name == "suffix" ? text.ends_with(wanted)
                            : folded(text) == folded(wanted);
}

/// Otherwise "$or" is the name of a key.
bool is_alternative(const json::key_value_pair& member) {
  if (member.key() != "$or" || !member.value().is_array() || member.value().get_array().size() < 2) return false;
  return std::ranges::all_of(member.value().get_array(), [](const json::value& each) {
    return each.is_object() && !matches_condition(each, nullptr);
  });
}

struct Complexity {
  size_t keys = 0;
  double combinations = 1;
};

Result<Complexity> complexity_of(const json::object& policy, bool may_nest, size_t depth) {
  Complexity all;
  for (const json::key_value_pair& member : policy) {
    const json::value& rule = member.value();
    Complexity its{.keys = 1, .combinations = 0};
    if (is_alternative(member)) {
      for (const json::value& each : rule.get_array()) {
        TRY(const Complexity branch, complexity_of(each.get_object(), may_nest, depth));
        its = {.keys = std::max(its.keys, branch.keys), .combinations = its.combinations + branch.combinations};
      }
    } else if (rule.is_object()) {
      TRY(its, complexity_of(rule.get_object(), may_nest, depth + 1));
      if (!may_nest)
        return fail(ErrorCode::unsupported,
                    "Filter policy scope MessageAttributes does not support nested filter policy");
    } else if (!rule.is_array()) {
      return bad_policy("\"{}\" must be an object or an array", BytesView(member.key()));
    } else {
      if (rule.get_array().empty()) return bad_policy("Empty arrays are not allowed");
      for (const json::value& each : rule.get_array()) TRY_STATUS(matches_condition(each, nullptr));
      its.combinations = static_cast<double>(rule.get_array().size() * depth);
    }
    all = {.keys = all.keys + its.keys, .combinations = all.combinations * its.combinations};
  }
  return all;
}

/// A list matches if one of its items does.
bool matches_rule(const json::value& rule, const json::value* value) {
  if (value != nullptr && value->is_array()) {
    const json::array& items = value->get_array();
    if (items.empty()) return matches_rule(rule, nullptr);
    return std::ranges::any_of(items, [&](const json::value& each) { return matches_rule(rule, &each); });
  }
  const bool is_object = value != nullptr && value->is_object();
  if (rule.is_object())
    return is_object ? matches_filter_policy(rule.get_object(), value->get_object())
                     : matches_filter_policy(rule.get_object(), {});
  return rule.is_array() && std::ranges::any_of(rule.get_array(), [&](const json::value& each) {
           return matches_condition(each, is_object ? nullptr : value) == true;
         });
}

/// Objects of one name are merged.
void add_nested(json::object& to, BytesView name, json::value value) {
  constexpr int dots_max = 16;
  json::object* parent = &to;
  for (int dots = 0; dots < dots_max && name.contains('.'); ++dots) {
    json::value& child = (*parent)[name.substr(0, name.find('.'))];
    parent = child.is_object() ? &child.get_object() : &child.emplace_object();
    name.remove_prefix(name.find('.') + 1);
  }
  json::value& place = (*parent)[name];
  if (!place.is_object() || !value.is_object()) return place.swap(value);
  for (auto& [key, member] : value.get_object()) add_nested(place.get_object(), key, std::move(member));
}

/// The code unit of the escape \uXXXX at that position; 0 if there is none.
uint16_t escaped_unit_at(BytesView text, size_t at) {
  if (text.size() < at + 6 || text.substr(at, 2) != "\\u") return 0;
  const BytesView digits = text.substr(at + 2, 4);
  uint16_t unit = 0;
  return std::from_chars(digits.begin(), digits.end(), unit, 16).ptr == digits.end() ? unit : 0;
}

/// JSON allows half a pair, which JavaScript writes for a text that is cut within an emoji. Boost.JSON refuses it.
Bytes without_lone_surrogates(Bytes text) {
  constexpr uint16_t half_mask = 0xfc00, first_half = 0xd800, second_half = 0xdc00;
  for (size_t at = text.find('\\'); at != Bytes::npos; at = text.find('\\', at + 2)) {
    const uint16_t half = escaped_unit_at(text, at) & half_mask;
    const bool is_pair = half == first_half && (escaped_unit_at(text, at + 6) & half_mask) == second_half;
    if (is_pair) {
      at += 6;
    } else if (half == first_half || half == second_half) {
      text.replace(at + 2, 4, "fffd");
    }
  }
  return text;
}

}  // namespace

Result<json::value> parse_filter_subject(BytesView text) {
  json::parse_options options;
  options.max_depth = subject_depth_max;
  boost::system::error_code error;
  json::value parsed = json::parse(without_lone_surrogates(Bytes(text)), error, {}, options);
  if (error == json::error::too_deep)
    return fail(ErrorCode::too_large, "a filter policy reads JSON of at most {} levels", subject_depth_max);
  if (error == json::error::exponent_overflow)
    return fail(ErrorCode::too_large, "a filter policy reads no number whose exponent has more than 31 bits");
  return parsed;
}

json::value with_dots_nested(const json::value& value) {
  if (value.is_array()) {
    json::array items;
    for (const json::value& each : value.get_array()) items.push_back(with_dots_nested(each));
    return items;
  }
  if (!value.is_object()) return value;
  json::object nested;
  for (const auto& [name, member] : value.get_object()) add_nested(nested, name, with_dots_nested(member));
  return nested;
}

Status check_filter_policy(const json::object& policy, bool may_nest) {
  TRY(const Complexity complexity, complexity_of(policy, may_nest, 1));
  if (complexity.keys > policy_keys_max) return bad_policy("Filter policy can not have more than 5 keys");
  if (complexity.combinations > policy_combinations_max) return bad_policy("Filter policy is too complex");
  return {};
}

bool matches_filter_policy(const json::object& policy, const json::object& subject) {
  return std::ranges::all_of(policy, [&](const json::key_value_pair& member) {
    if (!is_alternative(member)) return matches_rule(member.value(), subject.if_contains(member.key()));
    return std::ranges::any_of(member.value().get_array(), [&](const json::value& each) {
      return matches_filter_policy(each.get_object(), subject);
    });
  });
}

}  // namespace asterism::queues::aws
