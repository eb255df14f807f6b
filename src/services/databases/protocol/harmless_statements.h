// Recognizes, by their first word, statements that add no data: those that free space or control a session. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace asterism::databases {

/// The harmless statements at the beginning of a text.
struct HarmlessStatements {
  uint32_t count = 0;
  size_t bytes = 0;  // including the last statement's semicolon
  bool are_all = false;
};

/// `text` is whole if it has a NUL. A statement whose end depends on the session's settings does not count as harmless.
HarmlessStatements find_harmless_statements(std::string_view text);

}  // namespace asterism::databases
