// LIKE and ILIKE.
#include "services/streams/functions/characters.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// A match takes at most the product of the two lengths in steps, which is too long for the longest values.
constexpr size_t like_steps_max = 200'000'000;
/// Steps are counted in batches, because one takes less time than counting it.
constexpr size_t like_batch_steps = 1024, like_step_work = 4;

/// After a mismatch, only the last % takes one more character: earlier ones could gain nothing by it.
SqlResult<bool> is_like(std::string_view text, std::string_view pattern) {
  struct Retry {
    std::string_view text, pattern;
  };
  std::optional<Retry> retry;
  for (size_t steps = 0; steps < like_steps_max; ++steps) {
    if ((steps + 1) % like_batch_steps == 0) TRY_STATUS(charge_work(like_batch_steps * like_step_work));
    if (pattern.starts_with('%')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      retry = {.text = text, .pattern = pattern};
      continue;
    }
    if (text.empty()) return pattern.empty();
    if (pattern == "\\")
      return sql_error(sqlstate::invalid_escape_sequence, "LIKE pattern must not end with escape character");
    const size_t literal = pattern.starts_with('\\') ? 1 : 0;
    if (pattern.starts_with('_')) {
      take_character(text);
      pattern.remove_prefix(1);
    } else if (!pattern.empty() && pattern[literal] == text[0]) {
      text.remove_prefix(1);
      pattern.remove_prefix(literal + 1);
    } else if (retry) {
      take_character(retry->text);
      text = retry->text;
      pattern = retry->pattern;
    } else {
      return false;
    }
  }
  return sql_error(sqlstate::program_limit_exceeded, "LIKE pattern takes more than {} steps", like_steps_max);
}

SqlResult<Value> like_operator(const Function& self, Arguments in) {
  const bool ignores_case = self.name.ends_with('*');
  TRY(const bool matches,
      ignores_case ? is_like(lower_case(in.text(0)), lower_case(in.text(1))) : is_like(in.text(0), in.text(1)));
  return matches != self.name.starts_with('!');
}

/// Rewrites a pattern with another escape character, or with none, to one with backslashes.
SqlResult<Value> like_escape(const Function&, Arguments in) {
  const std::string_view escape = in.text(1);
  if (count_characters(escape) > 1) return sql_error(sqlstate::invalid_escape_sequence, "invalid escape string");
  std::string result;
  bool is_escaped = false;
  for (std::string_view pattern = in.text(0); !pattern.empty();) {
    const std::string_view character = take_character(pattern);
    const bool escapes = character == escape && !is_escaped;
    if (escapes || (character == "\\" && !is_escaped)) result += '\\';
    if (!escapes) result += character;
    is_escaped = escapes;
  }
  return checked_text(std::move(result));
}

}  // namespace

void add_like(Registry& registry) {
  using enum Type;
  for (const std::string_view name : {"~~", "~~*", "!~~", "!~~*"})
    registry.add(name, {text, text}, boolean, like_operator);
  registry.add("like_escape", {text, text}, text, like_escape);
}

}  // namespace asterism::streams
