#include "services/keys/json/document.h"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_stack.hpp>
#include <charconv>

namespace asterism::keys::documents {

namespace {

/// The handler of Boost's parser, which prescribes the names. Boost's own rounds doubles wrongly, and has no budget.
struct Builder {
  static constexpr size_t max_object_size = boost::json::object::max_size();
  static constexpr size_t max_array_size = boost::json::array::max_size();
  static constexpr size_t max_key_size = boost::json::string::max_size();
  static constexpr size_t max_string_size = boost::json::string::max_size();
  using Code = boost::json::error_code;
  using Text = boost::json::string_view;

  explicit Builder(Budget& of) : budget(of) { stack.reset(); }

  bool on_document_begin(Code&) { return true; }
  bool on_document_end(Code&) { return true; }
  bool on_comment_part(Text, Code&) { return true; }
  bool on_comment(Text, Code&) { return true; }
  bool on_object_begin(Code&) { return true; }
  bool on_array_begin(Code&) { return true; }
  bool on_object_end(size_t size, Code& code) { return stack.push_object(size), hold(0, code); }
  bool on_array_end(size_t size, Code& code) { return stack.push_array(size), hold(0, code); }
  bool on_key_part(Text part, size_t, Code&) { return stack.push_chars(part), true; }
  bool on_key(Text part, size_t size, Code& code) { return stack.push_key(part), hold(size, code); }
  bool on_string_part(Text part, size_t, Code&) { return stack.push_chars(part), true; }
  bool on_string(Text part, size_t size, Code& code) { return stack.push_string(part), hold(size, code); }
  bool on_bool(bool value, Code& code) { return stack.push_bool(value), hold(0, code); }
  bool on_null(Code& code) { return stack.push_null(), hold(0, code); }
  bool on_number_part(Text part, Code&) { return digits.append(part.data(), part.size()), true; }
  bool on_int64(int64_t, Text part, Code& code) { return on_number(part, code); }
  bool on_uint64(uint64_t, Text part, Code& code) { return on_number(part, code); }
  bool on_double(double, Text part, Code& code) { return on_number(part, code); }

  bool on_number(Text part, Code& code) {
    digits.append(part.data(), part.size());
    const bool is_pushed = push_as<int64_t>() || push_as<uint64_t>() || push_as<double>();
    digits.clear();
    if (is_pushed) return hold(0, code);
    code = boost::json::error::exponent_overflow;
    return false;
  }

  template <class Number>
  bool push_as() {
    Number number = 0;
    const char* const end = digits.data() + digits.size();
    const std::from_chars_result read = std::from_chars(digits.data(), end, number);
    if (read.ec != std::errc() || read.ptr != end) return false;
    if constexpr (std::is_same_v<Number, int64_t>) stack.push_int64(number);
    if constexpr (std::is_same_v<Number, uint64_t>) stack.push_uint64(number);
    if constexpr (std::is_same_v<Number, double>) stack.push_double(number);
    return true;
  }

  bool hold(size_t bytes, Code& code) {
    held = budget.hold(bytes);
    if (!held) code = boost::json::error::exception;
    return held.has_value();
  }

  Budget& budget;
  Status held;
  boost::json::value_stack stack;
  std::string digits;  // of the present number
};

std::unexpected<Error> too_deep() {
  return fail(ErrorCode::invalid_argument, "ERR a JSON document has at most {} levels", depth_max);
}

/// The shortest text that gives the same double, and no integer: "1.0", "1e21", "1.5e-7".
std::string format_double(double number) {
  const std::string text = fmt::to_string(number);
  const size_t letter = text.find('e');
  if (letter == text.npos) return text.contains('.') ? text : text + ".0";
  const size_t first_digit = text.find_first_not_of("+-0", letter + 1);
  return text.substr(0, letter + (text[letter + 1] == '-' ? 2 : 1)) + text.substr(first_digit);
}

}  // namespace

Result<Value> parse(BytesView text, Budget& budget) {
  constexpr size_t bytes_per_work = 32;
  TRY_STATUS(budget.spend(1 + text.size() / bytes_per_work));
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::basic_parser<Builder> parser(options, budget);
  boost::json::error_code code;
  const size_t used = parser.write_some(false, text.data(), text.size(), code);
  TRY_STATUS(parser.handler().held);
  // Boost's texts may differ between replicas.
  if (code == boost::json::error::too_deep) return too_deep();
  if (code || used < text.size())
    return fail(ErrorCode::invalid_argument, "ERR the value is not valid JSON, or has a number that no double holds");
  return parser.handler().stack.release();
}

size_t child_count(const Value& value) {
  if (value.is_array()) return value.get_array().size();
  return value.is_object() ? value.get_object().size() : 0;
}

Status check_depth(const Value& value, size_t depth) {
  if (!value.is_structured()) return {};
  if (depth >= depth_max) return too_deep();
  if (value.is_array())
    for (const Value& element : value.get_array()) TRY_STATUS(check_depth(element, depth + 1));
  if (value.is_object())
    for (const auto& member : value.get_object()) TRY_STATUS(check_depth(member.value(), depth + 1));
  return {};
}

BytesView type_of(const Value& value) {
  if (value.is_object()) return "object";
  if (value.is_array()) return "array";
  if (value.is_string()) return "string";
  if (value.is_number()) return value.is_double() ? "number" : "integer";
  return value.is_bool() ? "boolean" : "null";
}

Result<bool> are_equal(const Value& one, const Value& other, Budget& budget) {
  TRY_STATUS(budget.spend_on_bytes(one.is_string() ? one.get_string().size() : 0));
  if (one.kind() != other.kind()) return false;
  if (one.is_array()) {
    const boost::json::array &ours = one.get_array(), &theirs = other.get_array();
    if (ours.size() != theirs.size()) return false;
    for (size_t i = 0; i < ours.size(); ++i) {
      TRY(const bool is_equal, are_equal(ours[i], theirs[i], budget));
      if (!is_equal) return false;
    }
    return true;
  }
  if (!one.is_object()) return one == other;
  if (one.get_object().size() != other.get_object().size()) return false;
  for (const auto& [name, ours] : one.get_object()) {
    TRY_STATUS(budget.spend_on_bytes(name.size()));
    const Value* const theirs = other.get_object().if_contains(name);
    TRY(const bool is_equal, theirs != nullptr ? are_equal(ours, *theirs, budget) : false);
    if (!is_equal) return false;
  }
  return true;
}

Status Writer::append(BytesView piece) {
  constexpr size_t held_at_once = 4096;
  text += piece;
  if (text.size() < held_bytes_ + held_at_once) return budget_.spend_on_bytes(piece.size());
  return budget_.hold(text.size() - std::exchange(held_bytes_, text.size()));
}

Status Writer::break_line() {
  if (!spacing_.newline.empty()) TRY_STATUS(append(spacing_.newline));
  for (size_t level = 0; level < depth_ && !spacing_.indent.empty(); ++level) TRY_STATUS(append(spacing_.indent));
  return {};
}

void Writer::open(char bracket) {
  text += bracket;
  ++depth_;
  has_member_ = false;
}

Status Writer::next(std::optional<BytesView> name) {
  if (std::exchange(has_member_, true)) text += ',';
  TRY_STATUS(break_line());
  if (!name) return {};
  return append(boost::json::serialize(boost::json::string_view(*name)).append(":").append(spacing_.space));
}

Status Writer::close(char bracket) {
  --depth_;
  if (std::exchange(has_member_, true)) TRY_STATUS(break_line());
  return append({&bracket, 1});
}

Status Writer::write(const Value& value) {
  if (value.is_array()) {
    open('[');
    for (const Value& element : value.get_array()) {
      TRY_STATUS(next());
      TRY_STATUS(write(element));
    }
    return close(']');
  }
  if (value.is_object()) {
    open('{');
    for (const auto& [name, member] : value.get_object()) {
      TRY_STATUS(next(name));
      TRY_STATUS(write(member));
    }
    return close('}');
  }
  return append(value.is_double() ? format_double(value.get_double()) : boost::json::serialize(value));
}

Result<Bytes> text_of(const Value& value, Budget& budget) {
  Writer writer(budget);
  TRY_STATUS(writer.write(value));
  return std::move(writer.text);
}

}  // namespace asterism::keys::documents
