// The type jsonb. A value is its canonical text: as PostgreSQL prints it, with the keys of each object unique and
// ordered by length and then by bytes, and with numbers as numeric prints them.
#pragma once

#include "services/streams/types/scan.h"

namespace asterism::streams {

/// Of nested arrays and objects.
inline constexpr size_t jsonb_depth_max = 100;

/// The canonical text of any JSON; of duplicate keys the last one stays. Errors: invalid_text_representation,
/// untranslatable_character (\u0000), numeric_value_out_of_range, program_limit_exceeded, and those of check_text().
SqlResult<std::string> parse_jsonb(std::string_view text);

/// In quotes, with the escapes of the canonical text.
void append_json_string(std::string_view text, std::string& out);
std::string json_string_of(std::string_view text);

// What follows takes canonical text.

enum class JsonKind : uint8_t { null, boolean, number, string, array, object };
JsonKind json_kind_of(std::string_view json);

/// The text that a JSON string stands for.
std::string json_string_value(std::string_view json);

struct JsonItem {
  std::string_view key;  // with its quotes; empty in an array
  std::string_view value;
};

/// Walks over the elements of an array or the members of an object. A scalar has no items.
class JsonItems {
 public:
  explicit JsonItems(std::string_view json);
  std::optional<JsonItem> next();

 private:
  Scanner in_;
  bool has_keys_;
};

}  // namespace asterism::streams
