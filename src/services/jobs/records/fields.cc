#include "services/jobs/records/fields.h"

namespace asterism::jobs {

constexpr BytesView escaped_characters = "\t\n\r\\", escape_letters = "tnr\\";

void append_escaped_field(BytesView value, Bytes& line) {
  for (size_t i = 0; i < value.size(); ++i) {
    const size_t which = escaped_characters.find(value[i]);
    const bool precedes_escape =
        i + 1 < value.size() && (escape_letters.contains(value[i + 1]) || escaped_characters.contains(value[i + 1]));
    if (which == BytesView::npos || (value[i] == '\\' && !precedes_escape)) {
      line += value[i];
      continue;
    }
    line += '\\';
    line += escape_letters[which];
  }
}

Bytes unescape_field(BytesView field) {
  Bytes value;
  for (size_t i = 0; i < field.size(); ++i) {
    const bool is_escape = field[i] == '\\' && i + 1 < field.size() && escape_letters.contains(field[i + 1]);
    value += is_escape ? escaped_characters[escape_letters.find(field[++i])] : field[i];
  }
  return value;
}

}  // namespace asterism::jobs
