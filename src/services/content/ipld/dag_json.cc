#include "services/content/ipld/dag_json.h"

#include <charconv>
#include <cmath>

#include "engine/base/json_parser.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"

namespace asterism::content {

namespace {

BytesView view_of(const boost::json::string& text) { return {text.data(), text.size()}; }

/// The value of an object that has only this key.
const boost::json::value* only_member(const boost::json::value& value, const char* key) {
  const boost::json::object* object = value.if_object();
  return object != nullptr && object->size() == 1 ? object->if_contains(key) : nullptr;
}

bool is_marked_number(const boost::json::value& value) {
  return value.is_string() && view_of(value.get_string()).starts_with(JsonParser::number_mark);
}

bool is_json_text(const boost::json::value* value) {
  return value != nullptr && value->is_string() && !is_marked_number(*value);
}

Result<Node> json_float(BytesView digits) {
  double value = 0;
  if (std::from_chars(digits.begin(), digits.end(), value).ec != std::errc())
    return fail(ErrorCode::corrupt, "invalid JSON: a number is out of range");
  return Node::floating(value);
}

Result<Node> json_link(BytesView text) {
  Result<Cid> cid = Cid::parse(text);
  if (!cid) return fail(ErrorCode::corrupt, "invalid dag-json: {}", cid.error().message);
  return Node::link(std::move(*cid));
}

Result<Node> json_bytes(BytesView digits) {
  while (digits.ends_with('=')) digits.remove_suffix(1);
  Result<Bytes> bytes = from_digits(Multibase::base64, digits);
  if (!bytes) return fail(ErrorCode::corrupt, "invalid dag-json: {}", bytes.error().message);
  return Node::bytes(std::move(*bytes));
}

class JsonDecoder {
 public:
  explicit JsonDecoder(bool is_dag) : is_dag_(is_dag) {}

  Result<Node> document(BytesView block) {
    JsonParser parser;
    const boost::json::value* value = parser.parse(block);
    if (value == nullptr) return fail(ErrorCode::corrupt, "invalid JSON: {}", parser.error());
    return convert(*value);
  }

 private:
  Result<Node> convert(const boost::json::value& value) {
    spend_work(1);
    if (++values_ > Node::values_max)
      return fail(ErrorCode::too_large, "JSON has more than {} values", Node::values_max);
    if (value.is_bool()) return Node::boolean(value.get_bool());
    if (value.is_int64()) return Node::integer(value.get_int64());
    if (value.is_uint64()) return Node::unsigned_integer(value.get_uint64());
    if (is_marked_number(value)) return json_float(view_of(value.get_string()).substr(1));
    if (value.is_string()) return Node::string(std::string(view_of(value.get_string())));
    if (value.is_array()) return list(value.get_array());
    if (!value.is_object()) return Node();
    if (const boost::json::value* reserved = is_dag_ ? only_member(value, "/") : nullptr) {
      if (is_json_text(reserved)) return json_link(view_of(reserved->get_string()));
      const boost::json::value* digits = only_member(*reserved, "bytes");
      if (is_json_text(digits)) return json_bytes(view_of(digits->get_string()));
    }
    return map(value.get_object());
  }

  Result<Node> list(const boost::json::array& array) {
    Node::List values;
    values.reserve(array.size());
    for (const boost::json::value& element : array) {
      TRY(Node node, convert(element));
      values.push_back(std::move(node));
    }
    return Node::list(std::move(values));
  }

  Result<Node> map(const boost::json::object& object) {
    Node::Map fields;
    fields.reserve(object.size());
    for (const boost::json::key_value_pair& member : object) {
      TRY(Node node, convert(member.value()));
      fields.push_back({.key = std::string(member.key().data(), member.key().size()), .value = std::move(node)});
    }
    return Node::map(std::move(fields));
  }

  bool is_dag_;
  size_t values_ = 0;
};

/// Kubo's spelling of strings and floats, on which the CIDs depend.
class JsonEncoder {
 public:
  explicit JsonEncoder(bool is_dag) : is_dag_(is_dag) {}

  void write(const Node& node, size_t depth) {
    switch (node.kind()) {
      case Node::Kind::null:
        return append("null");
      case Node::Kind::boolean:
        return append(*node.as_boolean() ? "true" : "false");
      case Node::Kind::integer:
        return append(node.as_unsigned() ? std::to_string(*node.as_unsigned()) : std::to_string(*node.as_integer()));
      case Node::Kind::floating:
        return floating(*node.as_floating());
      case Node::Kind::string:
        return string(*node.as_string());
      case Node::Kind::bytes:
        wrote_reserved_form_ = true;
        return append(R"({"/":{"bytes":")" + to_digits(Multibase::base64, *node.as_bytes()) + R"("}})");
      case Node::Kind::link:
        wrote_reserved_form_ = true;
        return append(R"({"/":")" + node.as_link()->text() + R"("})");
      case Node::Kind::list:
        return list(*node.as_list(), depth);
      case Node::Kind::map:
        return map(*node.as_map(), depth);
    }
  }

  bool wrote_reserved_form() const { return wrote_reserved_form_; }
  Bytes take() { return std::move(out_); }

 private:
  void append(BytesView text) { out_ += text; }

  void new_line(size_t depth) {
    if (is_dag_) return;
    out_ += '\n';
    out_.append(depth, '\t');
  }

  void list(const Node::List& values, size_t depth) {
    out_ += '[';
    for (const Node& element : values) {
      new_line(depth + 1);
      write(element, depth + 1);
      out_ += ',';
    }
    close(']', depth);
  }

  void map(const Node::Map& fields, size_t depth) {
    out_ += '{';
    for (const Node::Field* field : ordered_fields(fields, is_dag_ ? KeyOrder::by_bytes : KeyOrder::unchanged)) {
      new_line(depth + 1);
      string(field->key);
      append(is_dag_ ? ":" : ": ");
      write(field->value, depth + 1);
      out_ += ',';
    }
    close('}', depth);
  }

  void close(char bracket, size_t depth) {
    if (out_.back() == ',') {
      out_.pop_back();
      new_line(depth);
    }
    out_ += bracket;
    if (depth == 0) new_line(0);
  }

  void floating(double value) {
    const bool has_exponent = value != 0 && (std::abs(value) < 1e-6 || std::abs(value) >= 1e21);
    char digits[48];
    const auto format = has_exponent ? std::chars_format::scientific : std::chars_format::fixed;
    std::string text(digits, std::to_chars(digits, std::end(digits), value, format).ptr);
    if (const size_t padded = text.find("e-0"); padded != std::string::npos) text.erase(padded + 2, 1);
    append(text);
  }

  void string(BytesView bytes) {
    constexpr BytesView escaped = "\"\\\n\r\t", letters = "\"\\nrt";
    constexpr BytesView line_separator = "\xe2\x80\xa8", paragraph_separator = "\xe2\x80\xa9";
    const Bytes text = to_utf8(bytes);
    out_ += '"';
    for (BytesView rest = text; !rest.empty(); rest.remove_prefix(1)) {
      if (const size_t index = escaped.find(rest.front()); index != BytesView::npos) {
        out_ += {'\\', letters[index]};
      } else if (static_cast<uint8_t>(rest.front()) < ' ') {
        append("\\u00" + to_hex(rest.substr(0, 1)));
      } else if (rest.starts_with(line_separator) || rest.starts_with(paragraph_separator)) {
        append(rest.starts_with(line_separator) ? "\\u2028" : "\\u2029");
        rest.remove_prefix(line_separator.size() - 1);
      } else {
        out_ += rest.front();
      }
    }
    out_ += '"';
  }

  bool is_dag_;
  Bytes out_;
  bool wrote_reserved_form_ = false;
};

/// An integer beyond 64 bits becomes a float. That is how the encoder's own large floats come back.
Status check_is_not_rounded(BytesView digits) {
  if (digits.find_first_of(".eE") != BytesView::npos) return {};
  TRY(const Node number, json_float(digits));
  if (fmt::format("{:.0f}", *number.as_floating()) == digits) return {};
  return fail(ErrorCode::invalid_argument, "the integer {:.100} has more than 64 bits: write it as a string", digits);
}

/// Adds the keys of all its objects to `keys`.
Status check_parsed(const boost::json::value& value, size_t& keys) {
  spend_work(1);
  if (is_marked_number(value)) return check_is_not_rounded(view_of(value.get_string()).substr(1));
  if (value.is_array())
    for (const boost::json::value& element : value.get_array()) TRY_STATUS(check_parsed(element, keys));
  if (!value.is_object()) return {};
  keys += value.get_object().size();
  for (const boost::json::key_value_pair& member : value.get_object()) TRY_STATUS(check_parsed(member.value(), keys));
  return {};
}

/// The value of a map that has only this key, or null.
const Node* only_field(const Node& node, std::string_view key) {
  return node.as_map() != nullptr && node.as_map()->size() == 1 ? node.find(key) : nullptr;
}

bool has_reserved_form(const Node& node) {
  const Node* reserved = only_field(node, "/");
  if (reserved == nullptr) return false;
  const Node* digits = only_field(*reserved, "bytes");
  return (digits != nullptr ? digits : reserved)->as_string() != nullptr;
}

Status check_json_text(std::string_view text) {
  if (is_utf8(text)) return {};
  return fail(ErrorCode::invalid_argument, "JSON cannot hold a string that is no UTF-8: use dag-cbor");
}

}  // namespace

Status check_json_decodes_unchanged(BytesView block) {
  JsonParser parser;
  const boost::json::value* value = parser.parse(block);
  if (value == nullptr) return fail(ErrorCode::corrupt, "invalid JSON: {}", parser.error());
  size_t keys = 0;
  TRY_STATUS(check_parsed(*value, keys));
  if (keys != count_written_keys(block)) return fail(ErrorCode::invalid_argument, "invalid JSON: a key is repeated");
  return {};
}

Status check_json_encodes_unchanged(const Node& node, bool is_dag) {
  spend_work(1);
  if (node.as_string() != nullptr) return check_json_text(*node.as_string());
  if (node.as_list() != nullptr)
    for (const Node& element : *node.as_list()) TRY_STATUS(check_json_encodes_unchanged(element, is_dag));
  if (node.as_map() == nullptr) return {};
  if (is_dag && has_reserved_form(node))
    return fail(ErrorCode::invalid_argument,
                "dag-json would read this map with the one key \"/\" as a link or as bytes: use dag-cbor");
  for (const Node::Field& field : *node.as_map()) {
    TRY_STATUS(check_json_text(field.key));
    TRY_STATUS(check_json_encodes_unchanged(field.value, is_dag));
  }
  return {};
}

Bytes encode_dag_json(const Node& node) {
  JsonEncoder encoder(true);
  encoder.write(node, 0);
  return encoder.take();
}

Result<Bytes> encode_json(const Node& node) {
  JsonEncoder encoder(false);
  encoder.write(node, 0);
  if (encoder.wrote_reserved_form())
    return fail(ErrorCode::invalid_argument, "the codec json has neither links nor bytes: use dag-json");
  return encoder.take();
}

Result<Node> decode_dag_json(BytesView block) { return JsonDecoder(true).document(block); }
Result<Node> decode_json(BytesView block) { return JsonDecoder(false).document(block); }

}  // namespace asterism::content
