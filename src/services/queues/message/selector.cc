#include "services/queues/message/selector.h"

#include <charconv>
#include <cmath>
#include <span>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"

namespace asterism::queues {

namespace {

using Value = Selector::Value;
using Kind = Selector::Node::Kind;

/// What stands for % and _ in a parsed pattern. No UTF-8 has these bytes.
constexpr char any_text = '\xff', any_character = '\xfe';

bool is_identifier_part(char c) {
  return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || is_digit(c) || c == '_' || c == '$' || (c & 0x80) != 0;
}

class SelectorParser {
 public:
  explicit SelectorParser(BytesView text) : text_(text), rest_(text) {}

  Result<std::vector<Selector::Node>> parse() {
    const size_t root = disjunction();
    if (!next().empty()) refuse("an operator");
    check_condition(root);
    TRY_STATUS(status_);
    return std::move(nodes_);
  }

  bool converts_texts = false;

 private:
  struct Operator {
    BytesView sign;
    Kind kind;
  };

  size_t refuse(std::string_view wanted) {
    if (status_)
      status_ = fail(ErrorCode::invalid_argument, "invalid selector: expected {} at character {} of \"{:.200}\"",
                     wanted, text_.size() - rest_.size() + 1, to_utf8(text_));
    rest_ = {};
    return add({});
  }
  size_t add(Selector::Node node) {
    nodes_.push_back(std::move(node));
    return nodes_.size() - 1;
  }
  size_t add(Kind kind, size_t left, size_t right = 0) { return add({.kind = kind, .left = left, .right = right}); }
  size_t check_condition(size_t index) {
    const Selector::Node& node = nodes_[index];
    const bool is_other_literal = node.kind == Kind::literal && !std::holds_alternative<bool>(node.value);
    return is_other_literal || node.kind >= Kind::add ? refuse("a condition") : index;
  }

  BytesView next() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n\f"), rest_.size()));
    return rest_;
  }
  BytesView next_word() {
    const auto is_part = [this](char c) { return is_identifier_part(c) || (has_hyphens_ && c == '-'); };
    return next().substr(0, std::ranges::find_if_not(next(), is_part) - next().begin());
  }
  bool take(BytesView sign) {
    const bool is_next = is_identifier_part(sign[0]) ? folded(next_word()) == sign : next().starts_with(sign);
    if (is_next) rest_.remove_prefix(sign.size());
    return is_next;
  }
  void expect(BytesView sign) {
    if (!take(sign)) refuse(sign);
  }
  std::optional<Kind> take_any(std::span<const Operator> operators) {
    for (const Operator& each : operators)
      if (take(each.sign)) return each.kind;
    return std::nullopt;
  }
  size_t nested(size_t (SelectorParser::*part)()) {
    if (++depth_ > Selector::depth_max) return refuse("less nesting");
    const size_t found = (this->*part)();
    --depth_;
    return found;
  }

  /// Artemis's prefixes hold from where they stand.
  size_t disjunction() {
    for (const auto& [prefix, flag] : {std::pair<BytesView, bool*>("convert_string_expressions:", &converts_texts),
                                       {"hyphenated_props:", &has_hyphens_},
                                       {"convert_string_expressions:", &converts_texts}}) {
      if (!next().starts_with(prefix)) continue;
      rest_.remove_prefix(prefix.size());
      *flag = true;
    }
    size_t left = conjunction();
    while (take("or")) left = join(Kind::logical_or, left, conjunction());
    return left;
  }
  size_t conjunction() {
    size_t left = negation();
    while (take("and")) left = join(Kind::logical_and, left, negation());
    return left;
  }
  size_t join(Kind kind, size_t left, size_t right) { return add(kind, check_condition(left), check_condition(right)); }
  size_t negation() {
    return take("not") ? add(Kind::logical_not, check_condition(nested(&SelectorParser::negation))) : comparison();
  }

  size_t comparison() {
    static constexpr Operator operators[] = {
        {"=", Kind::equal},          {"<>", Kind::unequal},          {"!=", Kind::unequal},
        {"<=", Kind::less_or_equal}, {">=", Kind::greater_or_equal}, {"<", Kind::less},
        {">", Kind::greater}};
    const size_t left = sum();
    if (const auto kind = take_any(operators)) return add(*kind, left, sum());
    const bool asks_null = take("is");
    const bool is_negated = take("not");
    size_t found = left;
    if (asks_null) {
      expect("null");
      found = add(Kind::is_null, left);
    } else if (take("between")) {
      const size_t above = add(Kind::greater_or_equal, left, sum());
      expect("and");
      found = add(Kind::logical_and, above, add(Kind::less_or_equal, left, sum()));
    } else if (take("in")) {
      found = membership(left);
    } else if (take("like")) {
      found = add({.kind = Kind::like, .left = left, .value = pattern()});
    } else if (is_negated) {
      refuse("BETWEEN, IN or LIKE");
    }
    return is_negated ? add(Kind::logical_not, found) : found;
  }
  size_t membership(size_t of) {
    expect("(");
    size_t found = add(Kind::equal, of, signed_value());
    while (take(",")) found = add(Kind::logical_or, found, add(Kind::equal, of, signed_value()));
    expect(")");
    return found;
  }
  Bytes pattern() {
    const Bytes written = quoted('\'');
    const Bytes escape = take("escape") ? quoted('\'') : Bytes(1, any_text);
    if (escape.size() != 1) refuse("one character to escape with");
    if (written.size() > Selector::pattern_bytes_max) refuse("a pattern of at most 255 bytes");
    Bytes parsed;
    for (size_t i = 0; i < written.size(); ++i) {
      const bool is_escaped = written[i] == escape[0] && i + 1 < written.size();
      const char c = written[is_escaped ? ++i : i];
      parsed += is_escaped ? c : c == '%' ? any_text : c == '_' ? any_character : c;
    }
    return parsed;
  }

  size_t sum() {
    static constexpr Operator operators[] = {{"+", Kind::add}, {"-", Kind::subtract}};
    size_t left = product();
    while (const auto kind = take_any(operators)) left = add(*kind, left, product());
    return left;
  }
  size_t product() {
    static constexpr Operator operators[] = {{"*", Kind::multiply}, {"/", Kind::divide}, {"%", Kind::remainder}};
    size_t left = signed_value();
    while (const auto kind = take_any(operators)) left = add(*kind, left, signed_value());
    return left;
  }
  size_t signed_value() {
    const bool is_negative = take("-");
    if (!is_negative && !take("+")) return value();
    const size_t zero = add({.value = int64_t{0}});
    return add(is_negative ? Kind::subtract : Kind::add, zero, nested(&SelectorParser::signed_value));
  }
  size_t value() {
    if (take("(")) {
      const size_t inner = nested(&SelectorParser::disjunction);
      expect(")");
      return inner;
    }
    if (next().starts_with('\'')) return add({.value = quoted('\'')});
    if (next().starts_with('"')) return add({.kind = Kind::identifier, .value = quoted('"')});
    if (!next().empty() && (is_digit(rest_[0]) || rest_[0] == '.')) return number();
    if (take("true")) return add({.value = true});
    if (take("false")) return add({.value = false});
    static constexpr BytesView reserved[] = {"", "null", "not", "and", "or", "between", "like", "in", "is", "escape"};
    const BytesView name = next_word();
    if (std::ranges::count(reserved, folded(name)) > 0) return refuse("a value");
    rest_.remove_prefix(name.size());
    return add({.kind = Kind::identifier, .value = Bytes(name)});
  }
  /// As Java writes them.
  size_t number() {
    const bool is_hex = folded(rest_.substr(0, 2)) == "0x";
    const char* begin = rest_.data() + (is_hex ? 2 : 0);
    int64_t whole = 0;
    double real = 0;
    const auto as_whole = std::from_chars(begin, rest_.end(), whole, is_hex ? 16 : rest_[0] == '0' ? 8 : 10);
    const auto as_real = std::from_chars(begin, rest_.end(), real);
    const bool is_whole = as_whole.ec == std::errc() && (is_hex || as_whole.ptr == as_real.ptr);
    if (!is_whole && as_real.ec != std::errc()) return refuse("a number");
    rest_.remove_prefix((is_whole ? as_whole.ptr : as_real.ptr) - rest_.data());
    if (!rest_.empty() && BytesView("lLfFdD").contains(rest_[0]) && next_word().size() == 1) rest_.remove_prefix(1);
    return add({.value = is_whole ? Value(whole) : Value(real)});
  }
  /// The quote is doubled within.
  Bytes quoted(char quote) {
    Bytes text;
    if (!next().starts_with(quote)) refuse("a string");
    while (rest_.starts_with(quote)) {
      const size_t end = rest_.find(quote, 1);
      if (end == BytesView::npos) {
        refuse("the end of the string");
        break;
      }
      text += rest_.substr(1, end - 1);
      rest_.remove_prefix(end + 1);
      if (rest_.starts_with(quote)) text += quote;
    }
    return text;
  }

  const BytesView text_;
  BytesView rest_;
  size_t depth_ = 0;
  bool has_hyphens_ = false;
  Status status_;
  std::vector<Selector::Node> nodes_;
};

Value value_of(const Field* field) {
  if (field == nullptr) return {};
  if (field->flag()) return *field->flag();
  if (field->integer()) return *field->integer();
  if (field->real()) return *field->real();
  return field->text() ? Value(field->content) : Value();
}

Value value_named(const Bytes& name, const Message& message, const Properties& properties) {
  const auto text = [](const std::optional<Bytes>& given) { return given ? Value(*given) : Value(); };
  const auto header = [&](BytesView key) { return properties.headers ? properties.headers->find(key) : nullptr; };
  if (name == "JMSCorrelationID")
    return properties.correlation_id ? text(properties.correlation_id) : value_of(header(long_correlation_header));
  if (name == "JMSMessageID") return text(properties.message_id);
  if (name == "JMSType") return properties.type ? text(properties.type) : value_of(header(long_type_header));
  if (name == "JMSXUserID") return text(properties.user_id);
  if (name == "JMSXGroupID" && !message.group.empty()) return Bytes(message.group);
  if (name == "JMSPriority") return static_cast<int64_t>(properties.priority.value_or(default_priority));
  if (name == "JMSDeliveryMode")
    return Bytes(properties.delivery_mode == persistent_mode ? "PERSISTENT" : "NON_PERSISTENT");
  if (name == "JMSTimestamp") return properties.timestamp_ms().value_or(0);
  if (name == "JMSExpiration") return properties.expiry_ms().value_or(0);
  return value_of(header(name));
}

/// Goes back only to the latest %.
bool like(BytesView text, BytesView pattern) {
  const auto skip_character = [&](size_t at) {
    for (++at; at < text.size() && is_continuation(text[at]);) ++at;
    return at;
  };
  size_t at = 0, next = 0, retry_at = 0, retry_next = BytesView::npos;
  while (at < text.size()) {
    if (next < pattern.size() && pattern[next] == any_text) {
      retry_next = ++next;
      retry_at = at;
    } else if (next < pattern.size() && (pattern[next] == any_character || pattern[next] == text[at])) {
      at = pattern[next++] == any_character ? skip_character(at) : at + 1;
    } else if (retry_next != BytesView::npos) {
      at = retry_at = skip_character(retry_at);
      next = retry_next;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of(any_text, next) == BytesView::npos;
}

std::optional<double> real_of(const Value& value) {
  if (const auto* whole = std::get_if<int64_t>(&value)) return static_cast<double>(*whole);
  if (const auto* real = std::get_if<double>(&value)) return *real;
  return std::nullopt;
}

/// Values of different types are neither equal nor unequal.
bool compare_values(Kind kind, const Value& left, const Value& right) {
  const bool are_alike = left.index() == right.index();
  if (!are_alike && (!real_of(left) || !real_of(right))) return false;
  const std::partial_ordering order = are_alike ? left <=> right : *real_of(left) <=> *real_of(right);
  switch (kind) {
    case Kind::equal:
      return std::is_eq(order);
    case Kind::unequal:
      return std::is_neq(order);
    case Kind::less:
      return std::is_lt(order);
    case Kind::less_or_equal:
      return std::is_lteq(order);
    case Kind::greater:
      return std::is_gt(order);
    default:
      return std::is_gteq(order);
  }
}

/// Integers overflow as in Java.
Value calculate(Kind kind, const Value& left, const Value& right) {
  if (!real_of(left) || !real_of(right)) return {};
  if (std::holds_alternative<double>(left) || std::holds_alternative<double>(right)) {
    const double a = *real_of(left), b = *real_of(right);
    if (kind == Kind::add || kind == Kind::subtract) return kind == Kind::add ? a + b : a - b;
    return kind == Kind::multiply ? a * b : kind == Kind::divide ? a / b : std::fmod(a, b);
  }
  const int64_t a = std::get<int64_t>(left), b = std::get<int64_t>(right);
  const auto bits_a = static_cast<uint64_t>(a), bits_b = static_cast<uint64_t>(b);
  if (kind == Kind::add || kind == Kind::subtract)
    return static_cast<int64_t>(kind == Kind::add ? bits_a + bits_b : bits_a - bits_b);
  if (kind == Kind::multiply) return static_cast<int64_t>(bits_a * bits_b);
  if (b == 0 || (a == INT64_MIN && b == -1)) return {};
  return kind == Kind::divide ? a / b : a % b;
}

/// A text beside a number or a flag becomes one, if it can.
Value converted(const Value& value, const Value& other) {
  const Bytes* text = std::get_if<Bytes>(&value);
  if (text == nullptr || std::holds_alternative<Bytes>(other)) return value;
  if (std::holds_alternative<bool>(other)) return folded(*text) == "true";
  const auto number = parse_as<double>(*text);
  return number ? Value(*number) : value;
}

Value apply_operator(const Selector::Node& node, const Value& left, const Value& right) {
  const Value unknown;
  if (node.kind == Kind::is_null) return left == unknown;
  if (node.kind == Kind::logical_not)
    return std::holds_alternative<bool>(left) ? Value(!std::get<bool>(left)) : unknown;
  if (node.kind == Kind::logical_and || node.kind == Kind::logical_or) {
    const bool decisive = node.kind == Kind::logical_or;
    if (left == Value(decisive) || right == Value(decisive)) return decisive;
    return left == Value(!decisive) && right == left ? left : unknown;
  }
  if (left == unknown) return {};
  if (node.kind == Kind::like)
    return std::holds_alternative<Bytes>(left) && like(std::get<Bytes>(left), std::get<Bytes>(node.value));
  if (right == unknown) return {};
  return node.kind >= Kind::add ? calculate(node.kind, left, right) : compare_values(node.kind, left, right);
}

}  // namespace

Result<Selector> Selector::parse(BytesView text) {
  if (text.size() > bytes_max || !is_utf8(text))
    return fail(ErrorCode::invalid_argument, "a selector is UTF-8 of at most {} bytes", bytes_max);
  Selector selector;
  SelectorParser parser(text);
  TRY(selector.nodes_, parser.parse());
  selector.converts_texts_ = parser.converts_texts;
  return selector;
}

bool Selector::matches(const Message& message) const {
  const Result<Properties> properties = Properties::decode(message.properties);
  if (!properties) return false;
  std::vector<Value> values;
  values.reserve(nodes_.size());
  for (const Node& node : nodes_) {
    if (node.kind == Kind::literal)
      values.push_back(node.value);
    else if (node.kind == Kind::identifier)
      values.push_back(value_named(std::get<Bytes>(node.value), message, *properties));
    else if (converts_texts_ && node.kind >= Kind::equal)
      values.push_back(apply_operator(node, converted(values[node.left], values[node.right]),
                                      converted(values[node.right], values[node.left])));
    else
      values.push_back(apply_operator(node, values[node.left], values[node.right]));
  }
  return values.back() == Value(true);
}

Bytes selector_literal(BytesView text) {
  Bytes literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

}  // namespace asterism::queues
