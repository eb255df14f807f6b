#include "services/streams/postgres/parameters.h"

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "services/streams/postgres/messages.h"
#include "services/streams/session/array_types.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams::postgres {

namespace {

constexpr std::string_view array_blanks = " \t\r\n";

SqlResult<Value> decode_scalar(uint32_t oid, bool is_binary, BytesView bytes) {
  const std::optional<Type> type = type_of_oid(oid);
  ASSERT(type.has_value());
  // The binary formats of json and oid differ from those of the types that stand for them.
  if (!is_binary || oid == session::json_oid) return parse_text(*type, bytes);
  if (oid == session::oid_oid && bytes.size() == sizeof(uint32_t))
    return int64_t{load_big_endian<uint32_t>(bytes.data())};
  return parse_binary(*type, bytes);
}

SqlStatus add_element(Row& elements, uint32_t oid, bool is_binary, std::optional<BytesView> bytes) {
  if (elements.size() == array_elements_max)
    return sql_error(sqlstate::program_limit_exceeded, "an array has at most {} elements", array_elements_max);
  elements.emplace_back();
  if (!bytes) return {};
  TRY(elements.back(), decode_scalar(oid, is_binary, *bytes));
  return {};
}

std::unexpected<SqlError> several_dimensions() {
  return sql_error(sqlstate::feature_not_supported, "an array with several dimensions is not supported");
}

SqlResult<Row> decode_binary_array(uint32_t element_oid, BytesView bytes) {
  ByteReader in(bytes);
  const uint32_t dimensions = in.u32_be();
  in.u32_be();  // whether it has nulls
  if (type_of_oid(in.u32_be()) != type_of_oid(element_oid)) in.fail();
  if (dimensions > 1) return several_dimensions();
  const uint32_t count = dimensions == 1 ? in.u32_be() : 0;
  if (dimensions == 1) in.u32_be();  // the lower bound
  Row elements;
  while (elements.size() < count) {
    const std::optional<BytesView> element = read_value(in);
    if (in.failed()) break;
    TRY_STATUS(add_element(elements, element_oid, true, element));
  }
  if (in.failed() || !in.at_end()) return sql_error(sqlstate::invalid_binary_representation, "malformed binary array");
  return elements;
}

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(array_blanks)));
  return text.substr(0, text.find_last_not_of(array_blanks) + 1);
}

std::unexpected<SqlError> malformed_array() {
  return sql_error(sqlstate::invalid_text_representation, "malformed array literal");
}

/// Takes an element off the list, and leaves the comma behind it. None is NULL.
SqlResult<std::optional<std::string>> take_element(std::string_view& list) {
  list = without_blanks(list);
  if (list.starts_with('{')) return several_dimensions();
  const bool is_quoted = list.starts_with('"');
  std::string element;
  size_t at = is_quoted ? 1 : 0;
  for (; at < list.size() && list[at] != (is_quoted ? '"' : ','); ++at) {
    if (list[at] == '\\' && at + 1 < list.size()) ++at;
    element += list[at];
  }
  if (is_quoted) {
    if (at == list.size()) return malformed_array();
    list = without_blanks(list.substr(at + 1));
    return element;
  }
  const std::string_view written = without_blanks(list.substr(0, at));
  list.remove_prefix(at);
  if (written.empty()) return malformed_array();
  if (folded(written) == "null") return std::nullopt;
  return std::string(without_blanks(element));
}

SqlResult<Row> decode_text_array(uint32_t element_oid, std::string_view text) {
  text = without_blanks(text);
  if (!text.starts_with('{') || !text.ends_with('}')) return malformed_array();
  std::string_view list = without_blanks(text.substr(1, text.size() - 2));
  Row elements;
  if (list.empty()) return elements;
  while (true) {
    TRY(const std::optional<std::string> element, take_element(list));
    TRY_STATUS(add_element(elements, element_oid, false, element));
    if (list.empty()) return elements;
    if (list[0] != ',') return malformed_array();
    list.remove_prefix(1);
  }
}

}  // namespace

SqlResult<Value> decode_parameter(uint32_t oid, bool is_binary, BytesView bytes) {
  const uint32_t element_oid = session::element_oid_of(oid);
  if (element_oid == 0) return decode_scalar(oid, is_binary, bytes);
  TRY(const Row elements, is_binary ? decode_binary_array(element_oid, bytes) : decode_text_array(element_oid, bytes));
  Bytes encoded;
  append_row(elements, encoded);
  return encoded;
}

}  // namespace asterism::streams::postgres
