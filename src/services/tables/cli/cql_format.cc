#include "services/tables/cli/cql_format.h"

#include "front/command/printable.h"
#include "services/tables/language/literal.h"

namespace asterism {
namespace {

using tables::DataType;
using tables::TypeKind;

/// "2024-02-29 12:34:56.789" and `ending` from "2024-02-29T12:34:56.789Z"; other texts, which are numbers, as they are.
std::string cqlsh_timestamp(BytesView value, const char* ending) {
  std::string text = to_display(TypeKind::timestamp, value);
  if (!text.ends_with('Z')) return text;
  text.pop_back();
  if (const size_t t = text.rfind('T'); t != std::string::npos) text[t] = ' ';
  return text + ending;
}

std::string shown_scalar(const DataType& type, BytesView value) {
  if (type.kind() == TypeKind::boolean && !value.empty()) return value[0] == 0 ? "False" : "True";
  return type.kind() == TypeKind::timestamp ? cqlsh_timestamp(value, "000+0000") : to_display(type, value);
}

std::string shown_element(const DataType& type, BytesView value) {
  if (type.kind() == TypeKind::boolean && !value.empty()) return shown_scalar(type, value);
  return type.kind() == TypeKind::timestamp ? "'" + shown_scalar(type, value) + "'" : to_text(type, value);
}

std::string csv_element(const DataType& type, BytesView value) {
  return type.kind() == TypeKind::timestamp ? "'" + csv_value(type, value) + "'" : to_text(type, value);
}

}  // namespace

std::string format_value(const DataType& type, BytesView value) {
  if (!validate(type, value)) return to_display(type, value);
  return printable(type.arguments().empty() ? shown_scalar(type, value)
                                            : print_literal(type, value, shown_element, tables::NullFields::shown));
}

std::string csv_value(const DataType& type, BytesView value) {
  if (type.kind() == TypeKind::timestamp) return cqlsh_timestamp(value, "+0000");
  if (type.arguments().empty() || !validate(type, value)) return to_display(type, value);
  return print_literal(type, value, csv_element, tables::NullFields::shown);
}

}  // namespace asterism
