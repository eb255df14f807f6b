#include "services/keys/script/matcher.h"

#include <cctype>

#include "engine/base/ascii.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

/// None for a letter that names no class.
std::optional<bool> is_in_named_class(uint8_t byte, char name) {
  const bool is_ascii = byte < 0x80;
  switch (name) {
    case 'a':
      return is_ascii && std::isalpha(byte);
    case 'c':
      return is_ascii && std::iscntrl(byte);
    case 'd':
      return is_ascii && std::isdigit(byte);
    case 'l':
      return is_ascii && std::islower(byte);
    case 'p':
      return is_ascii && std::ispunct(byte);
    case 's':
      return is_ascii && std::isspace(byte);
    case 'u':
      return is_ascii && std::isupper(byte);
    case 'w':
      return is_ascii && std::isalnum(byte);
    case 'x':
      return is_ascii && std::isxdigit(byte);
    case 'z':
      return byte == 0;
    default:
      return std::nullopt;
  }
}

/// `escaped` follows a percent sign. A capital letter names the complement of its class.
bool matches_escaped(char byte, char escaped) {
  const char name = to_lower(escaped);
  const std::optional<bool> is_member = is_in_named_class(static_cast<uint8_t>(byte), name);
  if (!is_member) return byte == escaped;
  return *is_member == (name == escaped);
}

/// `set` has its brackets.
bool matches_set(char byte, BytesView set) {
  charge(set.size() / 2);
  const bool is_complement = set[1] == '^';
  const size_t end = set.size() - 1;
  const auto code = [](char letter) { return static_cast<uint8_t>(letter); };
  for (size_t at = is_complement ? 2 : 1; at < end;) {
    bool is_member = false;
    if (set[at] == '%') {
      is_member = matches_escaped(byte, set[at + 1]);
      at += 2;
    } else if (at + 2 < end && set[at + 1] == '-') {
      is_member = code(set[at]) <= code(byte) && code(byte) <= code(set[at + 2]);
      at += 3;
    } else {
      is_member = set[at] == byte;
      at += 1;
    }
    if (is_member) return !is_complement;
  }
  return is_complement;
}

}  // namespace

std::optional<size_t> Matcher::match_at(size_t start) {
  capture_count_ = 0;
  const End end = match(start, 0);
  if (end) whole_ = subject_.substr(start, *end - start);
  return end;
}

Matcher::End Matcher::match(size_t at, size_t item) {
  charge(2);
  if (++depth_ > depth_max) raise_error(lua_, "pattern too complex");
  const End end = match_items(at, item);
  --depth_;
  return end;
}

Matcher::End Matcher::match_items(size_t at, size_t item) {
  while (item < pattern_.size()) {
    charge(1);
    const char first = pattern_[item];
    if (first == '(') return open_capture(at, item + 1);
    if (first == ')') return close_capture(at, item + 1);
    if (first == '$' && item + 1 == pattern_.size()) return at == subject_.size() ? End(at) : std::nullopt;

    const char escaped = first == '%' ? pattern_at(item + 1) : '\0';
    End next;
    if (escaped == 'b') {
      next = match_balanced(at, item + 2);
      item += 4;
    } else if (escaped == 'f') {
      const size_t set = item + 2;
      if (pattern_at(set) != '[') raise_error(lua_, "missing '[' after '%%f' in pattern");
      item = end_of_class(set);
      if (is_frontier(at, pattern_.substr(set, item - set))) next = at;
    } else if (is_digit(escaped)) {
      next = match_earlier_capture(at, escaped - '1');
      item += 2;
    } else {
      const size_t suffix = end_of_class(item);
      if (BytesView("?*+-").contains(pattern_at(suffix))) return match_repeated(at, item, suffix);
      if (class_matches(at, item, suffix)) next = at + 1;
      item = suffix;
    }
    if (!next) return std::nullopt;
    at = *next;
  }
  return at;
}

Matcher::End Matcher::match_repeated(size_t at, size_t item, size_t suffix) {
  const char kind = pattern_[suffix];
  if (kind == '-') {
    for (;; ++at) {
      if (const End end = match(at, suffix + 1)) return end;
      if (!class_matches(at, item, suffix)) return std::nullopt;
    }
  }
  const size_t least = kind == '+' ? 1 : 0;
  const size_t most = kind == '?' ? 1 : SIZE_MAX;
  size_t count = 0;
  while (count < most && class_matches(at + count, item, suffix)) ++count;
  for (size_t tries = count + 1; tries > least; --tries) {
    if (const End end = match(at + tries - 1, suffix + 1)) return end;
  }
  return std::nullopt;
}

Matcher::End Matcher::open_capture(size_t at, size_t item) {
  if (capture_count_ == LUA_MAXCAPTURES) raise_error(lua_, "too many captures");
  const bool is_position = pattern_at(item) == ')';
  captures_[capture_count_++] = {.kind = is_position ? Capture::position : Capture::open, .start = at, .size = 0};
  const End end = match(at, is_position ? item + 1 : item);
  if (!end) --capture_count_;
  return end;
}

Matcher::End Matcher::close_capture(size_t at, size_t item) {
  int index = capture_count_ - 1;
  while (index >= 0 && captures_[index].kind != Capture::open) --index;
  if (index < 0) raise_error(lua_, "invalid pattern capture");
  Capture& capture = captures_[index];
  capture.kind = Capture::closed;
  capture.size = at - capture.start;
  const End end = match(at, item);
  if (!end) capture.kind = Capture::open;
  return end;
}

Matcher::End Matcher::match_balanced(size_t at, size_t item) const {
  if (item + 2 > pattern_.size()) raise_error(lua_, "unbalanced pattern");
  const char opening = pattern_[item];
  const char closing = pattern_[item + 1];
  if (at == subject_.size() || subject_[at] != opening) return std::nullopt;
  size_t unclosed = 1;
  for (++at; at < subject_.size() && unclosed > 0; ++at) {
    charge(1);
    if (subject_[at] == closing)
      --unclosed;
    else if (subject_[at] == opening)
      ++unclosed;
  }
  return unclosed == 0 ? End(at) : std::nullopt;
}

Matcher::End Matcher::match_earlier_capture(size_t at, int index) const {
  if (index < 0 || index >= capture_count_ || captures_[index].kind == Capture::open)
    raise_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  // A position has no text that could occur again.
  if (capture.kind == Capture::position) return std::nullopt;
  charge_bytes(capture.size);
  if (!subject_.substr(at).starts_with(subject_.substr(capture.start, capture.size))) return std::nullopt;
  return at + capture.size;
}

bool Matcher::is_frontier(size_t at, BytesView set) const {
  const char before = at > 0 ? subject_[at - 1] : '\0';
  const char after = at < subject_.size() ? subject_[at] : '\0';
  return !matches_set(before, set) && matches_set(after, set);
}

bool Matcher::class_matches(size_t at, size_t item, size_t item_end) const {
  charge(1);
  if (at == subject_.size()) return false;
  switch (pattern_[item]) {
    case '.':
      return true;
    case '%':
      return matches_escaped(subject_[at], pattern_[item + 1]);
    case '[':
      return matches_set(subject_[at], pattern_.substr(item, item_end - item));
    default:
      return subject_[at] == pattern_[item];
  }
}

size_t Matcher::end_of_class(size_t item) const {
  if (pattern_[item] == '%') {
    if (item + 1 == pattern_.size()) raise_error(lua_, "malformed pattern (ends with '%%')");
    return item + 2;
  }
  if (pattern_[item] != '[') return item + 1;
  size_t at = item + (pattern_at(item + 1) == '^' ? 2 : 1);
  // The first member of a set may be a closing bracket.
  do {
    charge(1);
    if (at >= pattern_.size()) raise_error(lua_, "malformed pattern (missing ']')");
    at += pattern_[at] == '%' ? 2 : 1;
  } while (pattern_at(at) != ']');
  return at + 1;
}

void Matcher::push_capture(int index) const {
  if (index == 0 && capture_count_ == 0) return push_bytes(lua_, whole_);
  if (index >= capture_count_) raise_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  if (capture.kind == Capture::open) raise_error(lua_, "unfinished capture");
  if (capture.kind == Capture::position) return lua_pushnumber(lua_, static_cast<double>(capture.start + 1));
  push_bytes(lua_, subject_.substr(capture.start, capture.size));
}

int Matcher::push_captures() const {
  const int count = std::max(capture_count_, 1);
  luaL_checkstack(lua_, count, "too many captures");
  for (int index = 0; index < count; ++index) push_capture(index);
  return count;
}

}  // namespace asterism::keys::script
