#include "services/keys/resp/glob.h"

#include <algorithm>
#include <utility>

#include "engine/base/work.h"

namespace asterism::keys::resp {

namespace {

constexpr size_t steps_per_work = 32, steps_counted_at_once = 4096;

/// `pattern` begins behind a [, and then behind its ] or at the end.
bool take_class(BytesView& pattern, char letter) {
  const bool is_negated = pattern.starts_with('^');
  pattern.remove_prefix(is_negated);
  bool found = false;
  while (!pattern.empty() && pattern[0] != ']') {
    if (pattern[0] == '\\' && pattern.size() >= 2) {
      found |= pattern[1] == letter;
      pattern.remove_prefix(2);
    } else if (pattern.size() >= 3 && pattern[1] == '-') {
      const auto [low, high] = std::minmax({static_cast<uint8_t>(pattern[0]), static_cast<uint8_t>(pattern[2])});
      found |= low <= static_cast<uint8_t>(letter) && static_cast<uint8_t>(letter) <= high;
      pattern.remove_prefix(3);
    } else {
      found |= pattern[0] == letter;
      pattern.remove_prefix(1);
    }
  }
  pattern.remove_prefix(!pattern.empty());
  return found != is_negated;
}

/// Removes the pattern's first element, which is no star, and says whether it fits the letter.
bool take_element(BytesView& pattern, char letter) {
  char first = pattern[0];
  pattern.remove_prefix(1);
  if (first == '?') return true;
  if (first == '[') return take_class(pattern, letter);
  if (first == '\\' && !pattern.empty()) {
    first = pattern[0];
    pattern.remove_prefix(1);
  }
  return first == letter;
}

}  // namespace

bool matches(BytesView pattern, BytesView text) {
  // After a mismatch the last star takes one more letter. Earlier stars never need to.
  bool has_star = false;
  BytesView pattern_after_star, text_after_star;
  size_t steps = 0;  // that are not counted yet
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      has_star = true;
      pattern.remove_prefix(1);
      pattern_after_star = pattern;
      text_after_star = text;
    } else if (!pattern.empty() && take_element(pattern, text[0])) {
      text.remove_prefix(1);
    } else if (has_star) {
      steps += pattern_after_star.size() - pattern.size();
      if (steps >= steps_counted_at_once && !spend_work(std::exchange(steps, 0) / steps_per_work)) return false;
      text_after_star.remove_prefix(1);
      pattern = pattern_after_star;
      text = text_after_star;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == BytesView::npos;
}

}  // namespace asterism::keys::resp
