#include "services/queues/aws/filter_policy.h"

#include <boost/json.hpp>
#include <cmath>
#include <cstring>
#include <map>
#include <variant>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"
#include "front/http/url.h"

namespace asterism::queues::aws {

namespace {

namespace json = boost::json;

constexpr size_t policy_keys_max = 5, policy_combinations_max = 150, subject_depth_max = 100;
constexpr size_t searched_bytes_per_work = 64;

template <class... Args>
std::unexpected<Error> bad_policy(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

/// A form of strings in which a condition asks for a prefix or for equality.
enum class TextForm : uint8_t { plain, reversed, folded, address_bits };

/// The address's family, then a character for each bit. Empty if the text is no address.
Bytes address_bits_of(BytesView text) {
  const Bytes address = ip_address_bytes(text);
  if (address.empty()) return {};
  Bytes bits(1 + address.size() * 8, address.size() == 4 ? '4' : '6');
  for (size_t bit = 0; bit < address.size() * 8; ++bit)
    bits[1 + bit] = (address[bit / 8] & 0x80 >> bit % 8) ? '1' : '0';
  return bits;
}

Bytes in_text_form(TextForm form, BytesView text) {
  if (form == TextForm::reversed) return {text.rbegin(), text.rend()};
  if (form == TextForm::address_bits) return address_bits_of(text);
  return form == TextForm::folded ? folded(text) : Bytes(text);
}

template <class Item>
void sort_distinct(std::vector<Item>& items) {
  std::ranges::sort(items, {}, counting(std::identity()));
  items.erase(std::ranges::unique(items).begin(), items.end());
}

struct SubjectValues;
/// Sorted by key.
using SubjectObject = std::vector<SubjectValues>;
SubjectObject index_object(const json::object& object);

/// The value of one key, or all items of its list and of the lists in that.
struct SubjectValues {
  static constexpr uint8_t null_bit = 1, false_bit = 2, true_bit = 4;

  Bytes key{};
  std::vector<double> numbers{};  // sorted and distinct
  std::vector<Bytes> strings{};   // sorted and distinct
  uint8_t literals = 0;
  bool has_gap = false;  // the key is absent, or a list is empty
  std::vector<SubjectObject> objects{};
  mutable std::map<TextForm, std::vector<Bytes>> other_forms{};  // of `strings`, each from its first use on

  void add(const json::value& value) {
    spend_work(1);
    if (value.is_number()) return numbers.push_back(value.to_number<double>());
    if (value.is_string()) return strings.push_back(Bytes(BytesView(value.get_string())));
    if (value.is_object()) return objects.push_back(index_object(value.get_object()));
    if (value.is_array()) {
      has_gap |= value.get_array().empty();
      for (const json::value& item : value.get_array()) add(item);
      return;
    }
    literals |= value.is_null() ? null_bit : value.get_bool() ? true_bit : false_bit;
  }
  void sort() {
    sort_distinct(numbers);
    sort_distinct(strings);
  }

  bool has_scalars() const { return !numbers.empty() || !strings.empty() || literals != 0; }
  /// Sorted.
  const std::vector<Bytes>& strings_in(TextForm form) const {
    if (form == TextForm::plain || strings.empty()) return strings;
    const auto [known, is_new] = other_forms.try_emplace(form);
    if (!is_new) return known->second;
    for (const Bytes& text : strings) known->second.push_back(in_text_form(form, text));
    sort_distinct(known->second);
    return known->second;
  }
};

SubjectObject index_object(const json::object& object) {
  std::vector<const json::key_value_pair*> sorted;
  for (const json::key_value_pair& member : object) sorted.push_back(&member);
  std::ranges::sort(sorted, {}, [](const json::key_value_pair* member) { return BytesView(member->key()); });
  SubjectObject members;
  members.reserve(sorted.size());
  for (const json::key_value_pair* member : sorted) {
    SubjectValues& values = members.emplace_back();
    values.key = BytesView(member->key());
    values.add(member->value());
    values.sort();
  }
  return members;
}

// The conditions of a policy. holds_for() tells whether one of the values fulfils the condition.

struct ExistsCondition {
  bool is_wanted = false;

  bool holds_for(const SubjectValues& values) const {
    return is_wanted ? values.has_scalars() : values.has_gap || !values.objects.empty();
  }
};

/// null, false or true.
struct LiteralCondition {
  uint8_t bit = 0;

  bool holds_for(const SubjectValues& values) const { return (values.literals & bit) != 0; }
};

struct NumberCondition {
  double low = -HUGE_VAL, high = HUGE_VAL;
  bool includes_low = true, includes_high = true;

  bool holds_for(const SubjectValues& values) const {
    const auto is_too_low = [this](double number) { return !(number > low || (includes_low && number == low)); };
    const auto first = std::ranges::partition_point(values.numbers, is_too_low);
    return first != values.numbers.end() && (*first < high || (includes_high && *first == high));
  }
};

/// A string, `prefix`, `suffix`, `equals-ignore-case` or `cidr`.
struct TextCondition {
  TextForm form = TextForm::plain;
  Bytes wanted{};  // in that form
  bool is_prefix = false;

  bool fits(BytesView text) const { return is_prefix ? text.starts_with(wanted) : text == wanted; }
  bool holds_for(const SubjectValues& values) const {
    const std::vector<Bytes>& strings = values.strings_in(form);
    const auto first = std::ranges::lower_bound(strings, wanted);
    return first != strings.end() && fits(*first);
  }
  bool fits_all_strings(const SubjectValues& values) const {
    const std::vector<Bytes>& strings = values.strings_in(form);
    return strings.empty() || (fits(strings.front()) && fits(strings.back()));
  }
};

/// A pattern with at least one star.
struct WildcardCondition {
  Bytes start{}, end{};
  std::vector<Bytes> middle{};  // between the stars; none is empty

  bool fits(BytesView text) const {
    spend_work(1 + text.size() / searched_bytes_per_work);
    if (!text.starts_with(start)) return false;
    text.remove_prefix(start.size());
    if (!text.ends_with(end)) return false;
    text.remove_suffix(end.size());
    for (const Bytes& part : middle) {
      // Unlike find(), memmem does not take the product of both lengths.
      const auto* found = static_cast<const char*>(memmem(text.data(), text.size(), part.data(), part.size()));
      if (found == nullptr) return false;
      text.remove_prefix(static_cast<size_t>(found - text.data()) + part.size());
    }
    return true;
  }
  bool holds_for(const SubjectValues& values) const {
    return std::ranges::any_of(values.strings, [this](BytesView text) { return fits(text); });
  }
  bool fits_all_strings(const SubjectValues& values) const {
    return std::ranges::all_of(values.strings, [this](BytesView text) { return fits(text); });
  }
};

struct AnythingButValues {
  SubjectValues excluded{};

  bool holds_for(const SubjectValues& values) const {
    const auto is_other_number = [this](double number) { return !NumberCondition{number, number}.holds_for(excluded); };
    const auto is_other_string = [this](const Bytes& text) {
      return !std::ranges::binary_search(excluded.strings, text);
    };
    return (values.literals & ~excluded.literals) != 0 || std::ranges::any_of(values.numbers, is_other_number) ||
           std::ranges::any_of(values.strings, is_other_string);
  }
};

template <class Pattern>
struct AnythingButPattern {
  Pattern excluded{};

  bool holds_for(const SubjectValues& values) const {
    return values.literals != 0 || !values.numbers.empty() || !excluded.fits_all_strings(values);
  }
};

using FilterCondition =
    std::variant<ExistsCondition, LiteralCondition, NumberCondition, TextCondition, WildcardCondition,
                 AnythingButValues, AnythingButPattern<TextCondition>, AnythingButPattern<WildcardCondition>>;

Result<FilterCondition> parse_cidr(BytesView range) {
  if (std::ranges::count(range, '/') != 1) return bad_policy("Malformed CIDR, one '/' required");
  const BytesView host = range.substr(0, range.find('/')), digits = range.substr(host.size() + 1);
  const auto bits = parse_as<size_t>(digits);
  if (!bits) return bad_policy("Malformed CIDR, mask bits must be an integer");
  const Bytes network = address_bits_of(host);
  if (*bits >= network.size()) return bad_policy("Nonstandard IP address: {}", host);
  return TextCondition{.form = TextForm::address_bits, .wanted = network.substr(0, 1 + *bits), .is_prefix = true};
}

Result<FilterCondition> parse_numeric(const json::value& terms) {
  const json::array none;
  const json::array& list = terms.is_array() ? terms.get_array() : none;
  if (list.empty()) return bad_policy("Invalid member in numeric match: ]");
  NumberCondition range;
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
    if (i == 2 && bound <= range.low) return bad_policy("Bottom must be less than top");
    if (!is_below) {
      range.low = bound;
      range.includes_low = sign.ends_with('=');
    }
    if (!is_above) {
      range.high = bound;
      range.includes_high = sign.ends_with('=');
    }
  }
  return range;
}

FilterCondition parse_wildcard(BytesView pattern) {
  const size_t first = pattern.find('*'), last = pattern.rfind('*');
  if (first == BytesView::npos) return TextCondition{.wanted = Bytes(pattern)};
  WildcardCondition wildcard{.start = Bytes(pattern.substr(0, first)), .end = Bytes(pattern.substr(last + 1))};
  for (size_t star = first; star != last;) {
    const size_t next = pattern.find('*', star + 1);
    if (next > star + 1) wildcard.middle.emplace_back(pattern.substr(star + 1, next - star - 1));
    star = next;
  }
  return wildcard;
}

FilterCondition parse_scalar(const json::value& scalar) {
  SubjectValues value;
  value.add(scalar);
  if (scalar.is_number()) return NumberCondition{.low = value.numbers[0], .high = value.numbers[0]};
  if (scalar.is_string()) return TextCondition{.wanted = std::move(value.strings[0])};
  return LiteralCondition{value.literals};
}

Result<FilterCondition> parse_condition(const json::value& condition);

Result<FilterCondition> parse_anything_but(const json::value& operand) {
  if (operand.is_object()) {
    for (const auto& [name, pattern] : operand.get_object())
      if (name != "prefix" && name != "suffix" && name != "wildcard")
        return bad_policy("Unsupported anything-but pattern: {}", BytesView(name));
    TRY(const FilterCondition pattern, parse_condition(operand));
    if (const auto* text = std::get_if<TextCondition>(&pattern)) return AnythingButPattern<TextCondition>{*text};
    return AnythingButPattern<WildcardCondition>{std::get<WildcardCondition>(pattern)};
  }
  AnythingButValues condition;
  if (operand.is_array()) {
    for (const json::value& each : operand.get_array())
      if (each.is_primitive()) condition.excluded.add(each);
  } else {
    condition.excluded.add(operand);
  }
  condition.excluded.sort();
  return condition;
}

/// One item of a policy's list.
Result<FilterCondition> parse_condition(const json::value& condition) {
  if (condition.is_array()) return bad_policy("Match value must be String, number, true, false, or null");
  if (!condition.is_object()) return parse_scalar(condition);
  if (condition.get_object().size() != 1) return bad_policy("Only one key allowed in match expression");
  const auto& [name, operand] = *condition.get_object().begin();
  if (name == "exists") {
    if (!operand.is_bool()) return bad_policy("exists match pattern must be either true or false.");
    return ExistsCondition{operand.get_bool()};
  }
  if (name == "numeric") return parse_numeric(operand);
  if (name == "anything-but") return parse_anything_but(operand);
  if (name != "prefix" && name != "suffix" && name != "equals-ignore-case" && name != "wildcard" && name != "cidr")
    return bad_policy("Unrecognized match type {}", BytesView(name));
  if (!operand.is_string())
    return bad_policy("{} match pattern must be a string", name == "cidr" ? "prefix" : BytesView(name));
  const BytesView wanted = operand.get_string();
  if (name == "cidr") return parse_cidr(wanted);
  if (name == "wildcard") return parse_wildcard(wanted);
  const TextForm form = name == "prefix" ? TextForm::plain : name == "suffix" ? TextForm::reversed : TextForm::folded;
  return TextCondition{.form = form, .wanted = in_text_form(form, wanted), .is_prefix = form != TextForm::folded};
}

/// Otherwise "$or" is the name of a key.
bool is_alternative(const json::key_value_pair& member) {
  if (member.key() != "$or" || !member.value().is_array() || member.value().get_array().size() < 2) return false;
  return std::ranges::all_of(member.value().get_array(),
                             [](const json::value& each) { return each.is_object() && !parse_condition(each); });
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
      for (const json::value& each : rule.get_array()) TRY_STATUS(parse_condition(each));
      its.combinations = static_cast<double>(rule.get_array().size() * depth);
    }
    all = {.keys = all.keys + its.keys, .combinations = all.combinations * its.combinations};
  }
  return all;
}

struct FilterRule;
/// All of its rules must match.
using ParsedPolicy = std::vector<FilterRule>;

/// A member of a policy. It has conditions, a nested policy or alternatives; without any, it matches nothing.
struct FilterRule {
  Bytes key;
  std::vector<FilterCondition> conditions{};
  ParsedPolicy nested{};
  std::vector<ParsedPolicy> alternatives{};
  bool matches_absence = false;  // of the key
};

bool matches_parsed_policy(const ParsedPolicy& policy, const SubjectObject& subject);

bool matches_values(const FilterRule& rule, const SubjectValues& values) {
  if (!rule.nested.empty()) {
    if (rule.matches_absence && (values.has_gap || values.has_scalars())) return true;
    return std::ranges::any_of(values.objects,
                               [&](const SubjectObject& each) { return matches_parsed_policy(rule.nested, each); });
  }
  return std::ranges::any_of(rule.conditions, [&](const FilterCondition& condition) {
    spend_work(1);
    return std::visit([&](const auto& known) { return known.holds_for(values); }, condition);
  });
}

bool matches_parsed_policy(const ParsedPolicy& policy, const SubjectObject& subject) {
  return std::ranges::all_of(policy, [&](const FilterRule& rule) {
    spend_work(1);
    if (!rule.alternatives.empty())
      return std::ranges::any_of(rule.alternatives,
                                 [&](const ParsedPolicy& each) { return matches_parsed_policy(each, subject); });
    const auto found = std::ranges::lower_bound(subject, rule.key, {}, &SubjectValues::key);
    return found != subject.end() && found->key == rule.key ? matches_values(rule, *found) : rule.matches_absence;
  });
}

ParsedPolicy parse_filter_policy(const json::object& policy) {
  ParsedPolicy rules;
  for (const json::key_value_pair& member : policy) {
    FilterRule rule{.key = Bytes(member.key())};
    if (is_alternative(member)) {
      for (const json::value& each : member.value().get_array())
        rule.alternatives.push_back(parse_filter_policy(each.get_object()));
    } else if (member.value().is_object()) {
      rule.nested = parse_filter_policy(member.value().get_object());
      // An empty policy matches everything, and the limits of a policy do not count it.
      if (rule.nested.empty()) continue;
      rule.matches_absence = matches_parsed_policy(rule.nested, {});
    } else if (member.value().is_array()) {
      for (const json::value& each : member.value().get_array())
        if (auto condition = parse_condition(each)) rule.conditions.push_back(std::move(*condition));
      rule.matches_absence = matches_values(rule, {.has_gap = true});
    }
    rules.push_back(std::move(rule));
  }
  return rules;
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
  return parse_as<uint16_t>(text.substr(at + 2, 4), 16).value_or(0);
}

/// JSON allows half a pair, which JavaScript writes for a text that is cut within an emoji. Boost.JSON refuses it.
Bytes without_lone_surrogates(Bytes text) {
  for (size_t at = text.find('\\'); at != Bytes::npos; at = text.find('\\', at + 2)) {
    const uint16_t unit = escaped_unit_at(text, at);
    if (is_high_surrogate(unit) && is_low_surrogate(escaped_unit_at(text, at + 6))) {
      at += 6;
    } else if (is_high_surrogate(unit) || is_low_surrogate(unit)) {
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
  spend_work(1);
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

struct FilterSubject::Index {
  SubjectObject members;
};

FilterSubject::FilterSubject(const json::object& subject) : index_(std::make_shared<Index>(index_object(subject))) {}

bool FilterSubject::matches(const json::object& policy) const {
  return matches_parsed_policy(parse_filter_policy(policy), index_->members);
}

}  // namespace asterism::queues::aws
