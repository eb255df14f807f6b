#include "front/access/saslprep.h"

#include <utf8proc.h>

#include <algorithm>
#include <vector>

#include "engine/base/utf8.h"

namespace asterism {
namespace {

struct CodePoints {
  utf8proc_int32_t first = 0, last = first;
};

/// RFC 3454, tables C.1.2 and B.1. U+200B is in both, and PostgreSQL takes it for a space.
constexpr CodePoints other_spaces[] = {{0xA0}, {0x1680}, {0x2000, 0x200B}, {0x202F}, {0x205F}, {0x3000}};
constexpr CodePoints mapped_to_nothing[] = {{0xAD},           {0x34F},  {0x1806},         {0x180B, 0x180D},
                                            {0x200C, 0x200D}, {0x2060}, {0xFE00, 0xFE0F}, {0xFEFF}};

std::string map_for_saslprep(std::string_view text) {
  std::string mapped;
  while (!text.empty()) {
    const auto [point, bytes] = take_code_point(text);
    if (point < 0) return "";  // no UTF-8
    const auto has_point = [point](const CodePoints& range) { return range.first <= point && point <= range.last; };
    if (std::ranges::any_of(other_spaces, has_point))
      mapped += ' ';
    else if (std::ranges::none_of(mapped_to_nothing, has_point))
      mapped += bytes;
  }
  return mapped;
}

}  // namespace

std::string saslprep(std::string_view password) {
  const std::string mapped = map_for_saslprep(password);
  if (mapped.empty()) return std::string(password);
  constexpr auto nfkc = static_cast<utf8proc_option_t>(UTF8PROC_STABLE | UTF8PROC_COMPOSE | UTF8PROC_COMPAT);
  const auto* const bytes = reinterpret_cast<const utf8proc_uint8_t*>(mapped.data());
  const utf8proc_ssize_t count = utf8proc_decompose(bytes, std::ssize(mapped), nullptr, 0, nfkc);
  // utf8proc_reencode() writes UTF-8 and a NUL over the code points.
  std::vector<utf8proc_int32_t> points(static_cast<size_t>(count) + 1);
  utf8proc_decompose(bytes, std::ssize(mapped), points.data(), count, nfkc);
  const utf8proc_ssize_t size = utf8proc_reencode(points.data(), count, nfkc);
  return {reinterpret_cast<const char*>(points.data()), static_cast<size_t>(size)};
}

}  // namespace asterism
