#include "services/streams/records/json_rows.h"

#include <boost/json/basic_parser_impl.hpp>
#include <cmath>
#include <map>

#include "engine/base/assert.h"
#include "engine/base/base64.h"
#include "services/streams/records/fields.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

namespace json = boost::json;

/// How a member's name matches a column's. Within a record, a worse match does not replace a better one.
enum class Match : uint8_t { none, folded, exact };

struct Target {
  size_t column = 0;
  Match match = Match::none;
};

/// Finds the column of a member. Records mostly list the same members in the same order, so it first tries the name
/// that was last seen at that position.
class MemberIndex {
 public:
  explicit MemberIndex(const Columns& columns) {
    for (size_t i = 0; i < columns.size(); ++i) {
      exact_.emplace(columns[i].name, i);
      folded_.emplace(folded(columns[i].name), i);
    }
  }

  Target find(std::string_view name, size_t position) {
    if (position < recent_.size() && recent_[position].name == name) return recent_[position].target;
    return remember(name, position);
  }

 private:
  static constexpr size_t recent_positions_max = columns_max;
  static constexpr size_t recent_name_bytes_max = 128;

  struct Recent {
    std::string name;
    Target target;
  };

  Target remember(std::string_view name, size_t position) {
    const Target target = look_up(name);
    if (position >= recent_positions_max || name.size() > recent_name_bytes_max) return target;
    if (position >= recent_.size()) recent_.resize(position + 1, {.name = "", .target = look_up("")});
    recent_[position].name = name;
    recent_[position].target = target;
    return target;
  }

  Target look_up(std::string_view name) const {
    if (const auto found = exact_.find(name); found != exact_.end()) return {found->second, Match::exact};
    if (const auto found = folded_.find(folded(name)); found != folded_.end()) return {found->second, Match::folded};
    return {};
  }

  std::map<std::string, size_t, std::less<>> exact_, folded_;
  std::vector<Recent> recent_;
};

std::unexpected<SqlError> kind_mismatch(std::string_view kind, Type type) {
  return sql_error(sqlstate::invalid_text_representation, "a JSON {} does not fit type {}", kind, name_of(type));
}

bool takes_any_json(Type type) { return type == Type::jsonb || type == Type::text; }

bool takes_count(Type type, TimeCount count) { return is_timestamp(type) || (type == Type::date && is_stated(count)); }

SqlResult<Value> value_of_number(Type type, TimeCount count, std::string_view text) {
  if (is_float(type) || type == Type::numeric || takes_any_json(type)) return parse_text(type, text);
  if (!is_integer(type) && !takes_count(type, count)) return kind_mismatch("number", type);
  TRY(const Numeric number, Numeric::parse(text));
  if (!is_integer(type)) return time_of_count(type, count, number);
  if (number.trimmed().scale() > 0) return invalid_input(type, text);
  return parse_text(type, number.rounded(0).to_string());
}

SqlResult<Value> value_of_string(Type type, bool has_base64, std::string_view text) {
  if (type == Type::bytea && has_base64 && !text.empty() && !text.starts_with("\\x")) {
    Bytes bytes;
    if (!from_base64(text, bytes, text.size())) return invalid_input(type, text);
    return bytes;
  }
  if (type != Type::jsonb) return parse_text(type, text);
  std::string quoted;
  append_json_string(text, quoted);
  return parse_text(type, quoted);
}

/// `item` is the valid JSON of an array's element, without white space.
SqlResult<Value> value_of_item(Type type, TimeCount count, bool has_base64, std::string_view item) {
  const JsonKind kind = json_kind_of(item);
  if (kind == JsonKind::null) return Value();
  if (kind == JsonKind::number) return value_of_number(type, count, item);
  if (kind == JsonKind::boolean && type == Type::boolean) return item == "true";
  TRY(std::string canonical, parse_jsonb(item));
  if (kind == JsonKind::string) return value_of_string(type, has_base64, json_string_value(canonical));
  if (takes_any_json(type)) return canonical;
  return kind_mismatch(kind == JsonKind::boolean ? "boolean" : kind == JsonKind::array ? "array" : "object", type);
}

/// Builds a row from the parser's events. Boost.JSON prescribes the names of its handlers, which return false to stop.
class RowBuilder {
 public:
  static constexpr size_t max_object_size = SIZE_MAX, max_array_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX, max_string_size = SIZE_MAX;
  using Code = json::error_code;
  using Text = json::string_view;

  RowBuilder(Columns columns, const std::vector<bool>& needed, size_t further_columns, JsonForms forms)
      : columns_(std::move(columns)),
        width_(columns_.size() + further_columns),
        forms_(std::move(forms)),
        index_(columns_) {
    forms_.times.resize(columns_.size(), TimeCount::unstated);
    ASSERT(needed.size() == columns_.size());
    for (const bool is_needed : needed) slots_.push_back({.is_needed = is_needed});
  }

  void begin_record() {
    row_ = Row(width_);
    for (Slot& slot : slots_) slot = {.is_needed = slot.is_needed};
    depth_ = 0;
    position_ = 0;
    column_ = nullptr;
    parts_.clear();
    nested_.clear();
    error_.reset();
  }

  /// `syntax` is the parser's verdict, after so many bytes.
  SqlResult<Row> end_record(const Code& syntax, size_t used) {
    if (error_) return std::unexpected(*std::move(error_));
    if (syntax)
      return sql_error(sqlstate::invalid_text_representation, "invalid JSON: {} behind byte {}", syntax.message(),
                       used);
    for (size_t i = 0; i < columns_.size(); ++i)
      if (columns_[i].not_null && !slots_[i].has_value) return null_in_column(columns_[i]);
    return std::move(row_);
  }

  bool on_object_begin(Code& code) { return depth_++ == 0 || open("{", "object") || stop(code); }
  bool on_object_end(size_t, Code& code) { return --depth_ == 0 || close('}') || stop(code); }
  bool on_array_begin(Code& code) { return (depth_++ == 0 ? reject_record() : open("[", "array")) || stop(code); }
  bool on_array_end(size_t, Code& code) { return --depth_ == 0 || close(']') || stop(code); }

  bool on_key_part(Text part, size_t, Code&) { return keep_part(part); }
  bool on_key(Text last, size_t, Code&) {
    take_key(joined(last));
    parts_.clear();
    return true;
  }

  bool on_string_part(Text part, size_t, Code&) { return column_ == nullptr || keep_part(part); }
  bool on_string(Text last, size_t, Code& code) {
    const bool is_taken = take_string(joined(last));
    parts_.clear();
    return is_taken || stop(code);
  }

  bool on_int64(int64_t value, Text text, Code& code) { return take_integer(value, text) || stop(code); }
  bool on_uint64(uint64_t, Text text, Code& code) { return take_number(text) || stop(code); }
  bool on_double(double, Text text, Code& code) { return take_number(text) || stop(code); }
  bool on_bool(bool value, Code& code) { return take_boolean(value) || stop(code); }
  bool on_null(Code& code) { return take_null() || stop(code); }

  /// The parser gets whole records, so a number comes in parts only where the record is cut off.
  static bool on_number_part(Text, Code&) { return true; }
  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }

 private:
  struct Slot {
    bool is_needed = false;
    bool has_value = false;  // also where the value is not built
    Match match = Match::none;
  };

  static bool stop(Code& code) {
    code = json::error::syntax;
    return false;
  }

  bool keep_part(std::string_view part) {
    parts_ += part;
    return true;
  }

  std::string_view joined(std::string_view last) {
    if (parts_.empty()) return last;
    return parts_ += last;
  }

  bool is_column_value() const { return column_ != nullptr && depth_ == 1; }
  size_t place() const { return column_ - columns_.data(); }

  void take_key(std::string_view name) {
    if (depth_ > 1) {
      if (column_ == nullptr) return;
      append_json_string(name, nested_);
      nested_ += ':';
      return;
    }
    const Target target = index_.find(name, position_++);
    column_ = nullptr;
    if (target.match == Match::none || target.match < slots_[target.column].match) return;
    slots_[target.column].match = target.match;
    column_ = &columns_[target.column];
  }

  bool take_string(std::string_view text) {
    if (column_ == nullptr) return take_other({});
    if (depth_ > 1) {
      append_json_string(text, nested_);
      return take_other({});
    }
    // The parser has checked the encoding. A text within the limit in bytes is within it in characters.
    const size_t bytes_max = column_->limit ? column_->limit->length : value_bytes_max;
    const bool is_plain = column_->type == Type::text && text.size() <= std::min(bytes_max, value_bytes_max);
    if (!is_plain || text.contains('\0')) return store(value_of_string(column_->type, forms_.has_base64, text));
    if (slots_[place()].is_needed)
      row_[place()].emplace<std::string>(text);
    else
      row_[place()] = Null{};
    slots_[place()].has_value = true;
    return true;
  }

  bool take_integer(int64_t value, std::string_view text) {
    if (!is_column_value()) return take_other(text);
    const TimeCount count = forms_.times[place()];
    if (takes_count(column_->type, count)) return store(time_of_count(column_->type, count, Numeric(value)));
    if (!is_integer(column_->type) || !is_in_range(column_->type, value)) return take_number(text);
    row_[place()] = value;
    slots_[place()].has_value = true;
    return true;
  }

  bool take_number(std::string_view text) {
    return is_column_value() ? store(value_of_number(column_->type, forms_.times[place()], text)) : take_other(text);
  }

  bool take_boolean(bool value) {
    const std::string_view text = value ? "true" : "false";
    if (!is_column_value()) return take_other(text);
    if (column_->type == Type::boolean) return store(value);
    return store(takes_any_json(column_->type) ? parse_text(column_->type, text)
                                               : kind_mismatch("boolean", column_->type));
  }

  bool take_null() {
    if (!is_column_value()) return take_other("null");
    row_[place()] = Null{};
    slots_[place()].has_value = false;
    return true;
  }

  /// For a scalar that is the whole record, belongs to an unknown member, or is nested in a column's value.
  bool take_other(std::string_view text) {
    if (depth_ == 0) return reject_record();
    if (column_ == nullptr) return true;
    nested_ += text;
    if (depth_ == 2 && is_array(column_->type)) return take_element();
    nested_ += ',';
    return true;
  }

  bool take_element() {
    SqlResult<Value> element =
        value_of_item(element_of(column_->type), forms_.times[place()], forms_.has_base64, nested_);
    nested_.clear();
    if (!element) return store(std::move(element));
    SqlStatus added = elements_.add(std::move(*element));
    return added || store(std::unexpected(std::move(added).error()));
  }

  bool open(std::string_view bracket, std::string_view kind) {
    if (column_ == nullptr) return true;
    const bool is_in_array = is_array(column_->type) && depth_ > 2;
    if (is_array(column_->type) && !is_in_array && bracket == "[") {
      elements_ = {};
      return true;
    }
    if (!takes_any_json(column_->type) && !is_in_array) return store(kind_mismatch(kind, column_->type));
    nested_ += bracket;
    return true;
  }

  bool close(char bracket) {
    if (column_ == nullptr) return true;
    if (depth_ == 1 && is_array(column_->type)) return store(elements_.finish());
    if (nested_.ends_with(',')) nested_.pop_back();
    nested_ += bracket;
    if (depth_ > 1) return take_other({});
    const bool is_stored = store(parse_text(Type::jsonb, nested_));
    nested_.clear();
    return is_stored;
  }

  bool store(SqlResult<Value> value) {
    if (!value || column_->limit) value = fit_to_column(*column_, std::move(value));
    if (!value) {
      error_ = std::move(value).error();
      return false;
    }
    row_[place()] = *std::move(value);
    slots_[place()].has_value = true;
    return true;
  }

  bool reject_record() {
    error_.emplace(sqlstate::invalid_text_representation, "the record is not a JSON object");
    return false;
  }

  Columns columns_;
  size_t width_;  // of a row
  JsonForms forms_;
  MemberIndex index_;
  std::vector<Slot> slots_;
  Row row_;
  size_t depth_ = 0;                // 1 among the members of the record
  size_t position_ = 0;             // how many of those have begun
  const Column* column_ = nullptr;  // of the current member; null if the member is ignored
  std::string parts_;               // the beginning of a key or string that has escapes
  std::string nested_;              // the current member's array or object so far, with a comma after each item
  ArrayBuilder elements_;           // of an array column, for which nested_ has only the current element
  std::optional<SqlError> error_;
};

/// Unlike to_jsonb(), it neither spells out all digits of 1e+300 nor loses the sign of -0.
void append_member_value(Type type, const Value& value, std::string& out) {
  if (const auto* real = std::get_if<double>(&value); real && std::isfinite(*real))
    return append_text(type, value, out);
  if (!is_array(type) || is_null(value)) return append_json(type, value, out);
  out += '[';
  for (const Value& element : elements_of(value)) {
    if (&element != elements_of(value).data()) out += ',';
    append_member_value(element_of(type), element, out);
  }
  out += ']';
}

json::parse_options record_options() {
  json::parse_options options;
  options.max_depth = jsonb_depth_max + 1;
  return options;
}

}  // namespace

struct JsonRowReader::Parser : json::basic_parser<RowBuilder> {
  using basic_parser::basic_parser;
};

JsonRowReader::JsonRowReader(Columns columns, const std::vector<bool>& needed, size_t further_columns, JsonForms forms)
    : parser_(
          std::make_unique<Parser>(record_options(), std::move(columns), needed, further_columns, std::move(forms))) {}
JsonRowReader::JsonRowReader(JsonRowReader&&) noexcept = default;
JsonRowReader& JsonRowReader::operator=(JsonRowReader&&) noexcept = default;
JsonRowReader::~JsonRowReader() = default;

SqlResult<Row> JsonRowReader::read(BytesView json) {
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (json.starts_with(byte_order_mark)) json.remove_prefix(byte_order_mark.size());
  if (json.starts_with('\0') || json.starts_with("\xff\xfe") || json.starts_with("\xfe\xff"))
    return sql_error(sqlstate::invalid_text_representation,
                     "invalid JSON: the record is binary, UTF-16, or has the header of a schema registry, which "
                     "needs format = 'avro' or 'json_schema'");
  parser_->reset();
  parser_->handler().begin_record();
  RowBuilder::Code syntax;
  const size_t used = parser_->write_some(false, json.data(), json.size(), syntax);
  if (!syntax && used < json.size()) syntax = boost::json::error::extra_data;
  return parser_->handler().end_record(syntax, used);
}

void append_json_object(const Columns& columns, const Row& row, std::string& out) {
  ASSERT(row.size() == columns.size());
  out += '{';
  for (size_t i = 0; i < columns.size(); ++i) {
    if (i > 0) out += ',';
    append_json_string(columns[i].name, out);
    out += ':';
    append_member_value(columns[i].type, row[i], out);
  }
  out += '}';
}

}  // namespace asterism::streams
