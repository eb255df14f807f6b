#include "services/streams/functions/characters.h"

#include <utf8proc.h>

#include <cstring>

#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

int32_t upper_of(int32_t code_point) {
  constexpr int32_t sharp_s = 0xdf;  // Unicode gives it no single capital, though utf8proc does
  return code_point == sharp_s ? code_point : utf8proc_toupper(code_point);
}

bool is_letter_or_digit(int32_t code_point) {
  const utf8proc_category_t category = utf8proc_category(code_point);
  return (category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_LO) || category == UTF8PROC_CATEGORY_ND;
}

bool is_all_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
}

std::string mapped(std::string_view text, int32_t (*map)(int32_t)) {
  std::string result;
  while (!text.empty()) append_code_point(result, map(take_code_point(text).value));
  return result;
}

}  // namespace

std::string_view take_character(std::string_view& text) {
  size_t size = 1;
  while (size < text.size() && is_continuation(text[size])) ++size;
  const std::string_view character = text.substr(0, size);
  text.remove_prefix(size);
  return character;
}

std::string lower_case(std::string_view text) {
  return is_all_ascii(text) ? folded(text) : mapped(text, utf8proc_tolower);
}

std::string upper_case(std::string_view text) {
  return is_all_ascii(text) ? in_capitals(text) : mapped(text, upper_of);
}

std::string title_case(std::string_view text) {
  std::string result;
  for (bool is_in_word = false; !text.empty();) {
    const int32_t code_point = take_code_point(text).value;
    append_code_point(result, is_in_word ? utf8proc_tolower(code_point) : upper_of(code_point));
    is_in_word = is_letter_or_digit(code_point);
  }
  return result;
}

size_t find_bytes(std::string_view text, std::string_view wanted, size_t from) {
  const void* found = memmem(text.data() + from, text.size() - from, wanted.data(), wanted.size());
  return found != nullptr ? static_cast<const char*>(found) - text.data() : std::string_view::npos;
}

}  // namespace asterism::streams
