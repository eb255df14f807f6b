#include "services/tables/language/text_analysis.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <span>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"

namespace asterism::tables {

namespace {

/// Sorting the marks of one character takes quadratic time. This is the limit of Unicode's stream-safe format.
constexpr size_t marks_in_a_row_max = 30;

/// Letters and punctuation that Unicode does not decompose.
constexpr std::pair<char32_t, std::string_view> ascii_equivalents[] = {
    {U'Æ', "AE"}, {U'æ', "ae"}, {U'Ð', "D"},  {U'ð', "d"},  {U'Đ', "D"},  {U'đ', "d"},  {U'Ħ', "H"}, {U'ħ', "h"},
    {U'ı', "i"},  {U'ĸ', "q"},  {U'Ł', "L"},  {U'ł', "l"},  {U'Ŀ', "L"},  {U'ŀ', "l"},  {U'Ŋ', "N"}, {U'ŋ', "n"},
    {U'Ø', "O"},  {U'ø', "o"},  {U'Œ', "OE"}, {U'œ', "oe"}, {U'ẞ', "SS"}, {U'ß', "ss"}, {U'Ŧ', "T"}, {U'ŧ', "t"},
    {U'Þ', "TH"}, {U'þ', "th"}, {U'‘', "'"},  {U'’', "'"},  {U'‚', "'"},  {U'‹', "'"},  {U'›', "'"}, {U'“', "\""},
    {U'”', "\""}, {U'„', "\""}, {U'«', "\""}, {U'»', "\""}, {U'‐', "-"},  {U'‒', "-"},  {U'–', "-"}, {U'—', "-"}};

const uint8_t* unsigned_data(BytesView text) { return reinterpret_cast<const uint8_t*>(text.data()); }

Bytes lower_case(BytesView text) {
  Bytes lower;
  lower.reserve(text.size());
  while (!text.empty()) {
    const auto [point, bytes] = take_code_point(text);
    if (bytes.size() == 1) {
      lower.push_back(to_lower(bytes.front()));
      continue;
    }
    append_code_point(lower, point == U'ς' ? U'σ' : utf8proc_tolower(point));
  }
  return lower;
}

bool is_mark(int32_t point) {
  const utf8proc_category_t category = utf8proc_category(point);
  return category == UTF8PROC_CATEGORY_MN || category == UTF8PROC_CATEGORY_MC || category == UTF8PROC_CATEGORY_ME;
}

/// Removes and returns the text before the first mark that is beyond the limit.
BytesView take_stream_safe(BytesView& text) {
  const BytesView whole = text;
  for (size_t marks = 0; !text.empty() && marks < marks_in_a_row_max;)
    marks = is_mark(take_code_point(text).value) ? marks + 1 : 0;
  return whole.substr(0, whole.size() - text.size());
}

Bytes composed(BytesView text) {
  constexpr auto form_c = static_cast<utf8proc_option_t>(UTF8PROC_STABLE | UTF8PROC_COMPOSE);
  Bytes out;
  while (!text.empty()) {
    const BytesView piece = take_stream_safe(text);
    uint8_t* mapped = nullptr;
    const utf8proc_ssize_t size = utf8proc_map(unsigned_data(piece), std::ssize(piece), &mapped, form_c);
    const std::unique_ptr<uint8_t, decltype(&std::free)> owner(mapped, &std::free);
    out += size < 0 ? piece : BytesView(reinterpret_cast<const char*>(mapped), static_cast<size_t>(size));
  }
  return out;
}

/// Empty if the character has none.
Bytes ascii_equivalent(int32_t point) {
  constexpr auto base_letters =
      static_cast<utf8proc_option_t>(UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_STRIPMARK);
  const auto listed = [](int32_t of) {
    const auto* found =
        std::ranges::find(ascii_equivalents, static_cast<char32_t>(of), &std::pair<char32_t, std::string_view>::first);
    return found == std::end(ascii_equivalents) ? std::string_view() : found->second;
  };
  if (!listed(point).empty()) return Bytes(listed(point));
  std::array<int32_t, 8> parts{};
  const utf8proc_ssize_t count = utf8proc_decompose_char(point, parts.data(), parts.size(), base_letters, nullptr);
  if (count < 0 || count > std::ssize(parts)) return {};
  Bytes ascii;
  for (const int32_t part : std::span(parts).first(static_cast<size_t>(count))) {
    if (part >= 0x80 && listed(part).empty()) return {};
    ascii += part < 0x80 ? Bytes(1, static_cast<char>(part)) : Bytes(listed(part));
  }
  return ascii;
}

Bytes folded_to_ascii(BytesView text) {
  Bytes out;
  while (!text.empty()) {
    const auto [point, bytes] = take_code_point(text);
    const Bytes ascii = bytes.size() == 1 ? Bytes() : ascii_equivalent(point);
    out += ascii.empty() ? bytes : BytesView(ascii);
  }
  return out;
}

}  // namespace

Bytes TextAnalysis::apply(BytesView text) const {
  Bytes result = ignores_case ? lower_case(text) : Bytes(text);
  if (normalizes) result = composed(result);
  if (folds_to_ascii) result = folded_to_ascii(result);
  return result;
}

}  // namespace asterism::tables
