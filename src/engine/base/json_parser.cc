#include "engine/base/json_parser.h"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/value_stack.hpp>
#include <optional>

#include "engine/base/work.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr size_t room_bytes = 64 << 10;
constexpr size_t depth_max = 32;

/// The parser's handler; Boost.JSON prescribes the names.
struct Builder {
  static constexpr size_t max_object_size = json::object::max_size();
  static constexpr size_t max_array_size = json::array::max_size();
  static constexpr size_t max_key_size = json::string::max_size();
  static constexpr size_t max_string_size = json::string::max_size();
  using Code = json::error_code;

  bool on_document_begin(Code&) { return true; }
  bool on_document_end(Code&) { return true; }
  bool on_object_begin(Code&) { return true; }
  bool on_object_end(size_t size, Code&) { return stack.push_object(size), count(); }
  bool on_array_begin(Code&) { return true; }
  bool on_array_end(size_t size, Code&) { return stack.push_array(size), count(); }
  bool on_key_part(json::string_view part, size_t, Code&) { return stack.push_chars(part), true; }
  bool on_key(json::string_view part, size_t, Code&) { return stack.push_key(part), true; }
  bool on_string_part(json::string_view part, size_t, Code&) { return stack.push_chars(part), true; }
  bool on_string(json::string_view part, size_t, Code&) { return stack.push_string(part), count(); }
  bool on_number_part(json::string_view part, Code&) {
    number.append(part.data(), part.size());
    return true;
  }
  bool on_int64(int64_t value, json::string_view, Code&) {
    number.resize(1);
    return stack.push_int64(value), count();
  }
  bool on_uint64(uint64_t value, json::string_view, Code&) {
    number.resize(1);
    return stack.push_uint64(value), count();
  }
  bool on_double(double, json::string_view part, Code&) {
    number.append(part.data(), part.size());
    stack.push_string(number);
    number.resize(1);
    return count();
  }
  bool on_bool(bool value, Code&) { return stack.push_bool(value), count(); }
  bool on_null(Code&) { return stack.push_null(), count(); }
  bool on_comment_part(json::string_view, Code&) { return true; }
  bool on_comment(json::string_view, Code&) { return true; }

  static bool count() { return spend_work(1), true; }

  json::value_stack stack;
  std::string number{JsonParser::number_mark};  // as far as it is known
};

json::parse_options options() {
  json::parse_options options;
  options.max_depth = depth_max;
  return options;
}

}  // namespace

struct JsonParser::Impl {
  std::unique_ptr<unsigned char[]> room{new unsigned char[room_bytes]};
  json::monotonic_resource memory{room.get(), room_bytes};
  json::basic_parser<Builder> parser{options()};
  std::optional<json::value> value;
  std::string error;
};

JsonParser::JsonParser() : impl_(std::make_unique<Impl>()) {}
JsonParser::~JsonParser() = default;
JsonParser::JsonParser(JsonParser&&) noexcept = default;
JsonParser& JsonParser::operator=(JsonParser&&) noexcept = default;

const std::string& JsonParser::error() const { return impl_->error; }

const json::value* JsonParser::parse(BytesView text) {
  Impl& impl = *impl_;
  auto& parser = impl.parser;
  impl.value.reset();
  parser.reset();
  parser.handler().stack.reset();  // of what an earlier text left there
  parser.handler().number.resize(1);
  impl.memory.release();
  parser.handler().stack.reset(&impl.memory);
  json::error_code bad;
  const size_t used = parser.write_some(false, text.data(), text.size(), bad);
  if (!bad && used < text.size()) bad = json::error::extra_data;
  if (bad) {
    impl.error = bad.message();
    return nullptr;
  }
  return &impl.value.emplace(parser.handler().stack.release());
}

size_t count_written_keys(BytesView text) {
  size_t keys = 0;
  bool is_quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ':' && !is_quoted) ++keys;
    if (text[i] == '"') is_quoted = !is_quoted;
    if (text[i] == '\\') ++i;
  }
  return keys;
}

}  // namespace asterism
