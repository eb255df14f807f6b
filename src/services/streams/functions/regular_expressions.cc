// The operators and functions of regular expressions, on RE2.
#include <re2/re2.h>

#include "services/streams/functions/characters.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

constexpr size_t cached_patterns_max = 32;  // for each thread
constexpr size_t pattern_bytes_max = 16 << 10;
constexpr int64_t compiled_pattern_bytes_max = 1 << 20;
/// A search takes at worst the text's length times the size of the compiled pattern in steps, and a global replacement
/// may scan the rest of the text for each match.
constexpr uint64_t search_steps_max = uint64_t{1} << 30;
constexpr int groups_max = 10;  // the whole match, and \1 to \9

struct PatternFlags {
  bool ignores_case = false;
  bool is_multiline = false;
  bool is_global = false;
  bool operator==(const PatternFlags&) const = default;
};

SqlResult<PatternFlags> parse_flags(std::string_view letters) {
  PatternFlags flags;
  while (!letters.empty()) {
    const std::string_view letter = take_character(letters);
    if (letter == "i" || letter == "c")
      flags.ignores_case = letter == "i";
    else if (letter == "n" || letter == "m" || letter == "s")
      flags.is_multiline = letter != "s";
    else if (letter == "g")
      flags.is_global = true;
    else
      return sql_error(sqlstate::invalid_parameter_value, "invalid regular expression option: \"{}\"", letter);
  }
  return flags;
}

/// With RE2's spellings of PostgreSQL's word boundaries, end of text and backspace.
std::string in_re2_syntax(std::string_view pattern, PatternFlags flags) {
  constexpr std::string_view theirs = "ymMYZ", ours = "bbbBz";
  std::string result = flags.is_multiline ? "(?m)" : "";
  for (size_t i = 0; i < pattern.size(); ++i) {
    result += pattern[i];
    if (pattern[i] != '\\' || i + 1 == pattern.size()) continue;
    const char letter = pattern[++i];
    if (letter == 'b')
      result += "x08";
    else
      result += theirs.contains(letter) ? ours[theirs.find(letter)] : letter;
  }
  return result;
}

bool has_lazy_quantifier(std::string_view pattern) {
  for (size_t i = 0; i + 1 < pattern.size(); i += pattern[i] == '\\' ? 2 : 1)
    if (pattern[i + 1] == '?' && std::string_view("*+?}").contains(pattern[i])) return true;
  return false;
}

/// The patterns that a thread compiled last.
class PatternCache {
 public:
  /// The result is valid until the next call.
  SqlResult<const RE2*> compiled(std::string_view pattern, PatternFlags flags) {
    for (const Entry& entry : entries_)
      if (entry.program && entry.flags == flags && entry.pattern == pattern) return entry.program.get();
    if (pattern.size() > pattern_bytes_max)
      return sql_error(sqlstate::invalid_regular_expression, "regular expression is longer than {} bytes",
                       pattern_bytes_max);
    RE2::Options options;
    options.set_log_errors(false);
    options.set_max_mem(compiled_pattern_bytes_max);
    options.set_case_sensitive(!flags.ignores_case);
    options.set_dot_nl(!flags.is_multiline);
    options.set_longest_match(!has_lazy_quantifier(pattern));  // as POSIX demands
    auto program = std::make_unique<RE2>(in_re2_syntax(pattern, flags), options);
    if (!program->ok())
      return sql_error(sqlstate::invalid_regular_expression, "invalid regular expression: {}",
                       excerpt_of(program->error()));
    Entry& entry = entries_[compiled_count_++ % entries_.size()];
    entry = {.pattern = std::string(pattern), .flags = flags, .program = std::move(program)};
    return entry.program.get();
  }

 private:
  struct Entry {
    std::string pattern;
    PatternFlags flags;
    std::unique_ptr<RE2> program;
  };

  std::array<Entry, cached_patterns_max> entries_;
  size_t compiled_count_ = 0;
};

std::unexpected<SqlError> too_many_search_steps() {
  return sql_error(sqlstate::program_limit_exceeded, "the text is too long for this regular expression");
}

/// For the text and the pattern that are the first two arguments.
SqlResult<const RE2*> program_for(Arguments in, PatternFlags flags) {
  // Also for a cached pattern: the count must not depend on what the thread has run before.
  TRY_STATUS(charge_work(long_call_work));
  thread_local std::unique_ptr<PatternCache> cache;
  if (!cache) cache = std::make_unique<PatternCache>();
  TRY(const RE2* program, cache->compiled(in.text(1), flags));
  if (in.text(0).size() * program->ProgramSize() > search_steps_max) return too_many_search_steps();
  return program;
}

using Groups = std::array<re2::StringPiece, groups_max>;

/// Sets the first `count` groups. One that takes no part in the match has no data.
bool search_from(const RE2& program, std::string_view text, size_t start, Groups& groups, int count) {
  return program.Match({text.data(), text.size()}, start, text.size(), RE2::UNANCHORED, groups.data(), count);
}

SqlResult<Value> match_operator(const Function& self, Arguments in) {
  TRY(PatternFlags flags, parse_flags(in.size() > 2 ? in.text(2) : ""));
  flags.ignores_case |= self.name.ends_with('*');
  TRY(const RE2* program, program_for(in, flags));
  Groups groups;
  return search_from(*program, in.text(0), 0, groups, 0) != self.name.starts_with('!');
}

/// The first group of the first match, or that match if the pattern has no group.
SqlResult<Value> matched_substring(const Function&, Arguments in) {
  TRY(const RE2* program, program_for(in, {}));
  const int wanted = std::min(program->NumberOfCapturingGroups(), 1);
  Groups groups;
  if (!search_from(*program, in.text(0), 0, groups, wanted + 1) || groups[wanted].data() == nullptr) return Value{};
  return parse_text(Type::text, {groups[wanted].data(), groups[wanted].size()});  // \C can cut a character
}

SqlStatus append_replacement(std::string_view replacement, const Groups& groups, std::string& out) {
  Scanner in(replacement);
  while (true) {
    out += in.take_bytes(in.rest().find('\\'));
    TRY_STATUS(check_value_size(out.size()));
    if (!in.take('\\')) return {};
    const char letter = in.peek();
    if (letter == '&' || (letter >= '1' && letter <= '9')) {
      const re2::StringPiece group = groups[letter == '&' ? 0 : letter - '0'];
      out += std::string_view(group.data(), group.size());
      in.take_bytes(1);
    } else {
      in.take('\\');
      out += '\\';
    }
  }
}

SqlResult<Value> replace_matches(const Function&, Arguments in) {
  TRY(const PatternFlags flags, parse_flags(in.size() > 3 ? in.text(3) : ""));
  TRY(const RE2* program, program_for(in, flags));
  const std::string_view text = in.text(0);
  const std::string_view replacement = in.text(2);
  const int count = replacement.contains('\\') ? std::min(program->NumberOfCapturingGroups() + 1, groups_max) : 1;
  std::string result;
  Groups groups;
  size_t copied = 0;
  uint64_t steps = 0;
  for (size_t start = 0; start <= text.size() && search_from(*program, text, start, groups, count);) {
    steps += text.size() - start + replacement.size();
    if (steps > search_steps_max) return too_many_search_steps();
    TRY_STATUS(charge_work(row_work));
    const size_t found = groups[0].data() - text.data();
    result += text.substr(copied, found - copied);
    TRY_STATUS(append_replacement(replacement, groups, result));
    copied = found + groups[0].size();
    if (!flags.is_global) break;
    start = copied + (groups[0].empty() ? 1 : 0);
    while (start < text.size() && is_continuation(text[start])) ++start;
  }
  result += text.substr(copied);
  TRY_STATUS(check_text(result));  // RE2's \C and \B can match within a character
  return checked_text(std::move(result));
}

/// For a function whose argument at that place, if it has one, is flags other than "g".
SqlResult<const RE2*> program_without_global(const Function& self, Arguments in, size_t flags_place = 2) {
  TRY(const PatternFlags flags, parse_flags(in.size() > flags_place ? in.text(flags_place) : ""));
  if (flags.is_global)
    return sql_error(sqlstate::invalid_parameter_value, "{}() does not support the \"global\" option", self.name);
  return program_for(in, flags);
}

/// The groups of the first match, or that match if the pattern has no group.
SqlResult<Value> matched_groups(const Function& self, Arguments in) {
  TRY(const RE2* program, program_without_global(self, in));
  const std::string_view text = in.text(0);
  std::vector<re2::StringPiece> groups(program->NumberOfCapturingGroups() + 1);
  const auto count = static_cast<int>(groups.size());
  if (!program->Match({text.data(), text.size()}, 0, text.size(), RE2::UNANCHORED, groups.data(), count))
    return Value{};
  ArrayBuilder texts;
  for (const re2::StringPiece group : std::span(groups).subspan(count > 1 ? 1 : 0)) {
    TRY(Value value,
        group.data() == nullptr ? SqlResult<Value>() : parse_text(Type::text, {group.data(), group.size()}));
    TRY_STATUS(texts.add(std::move(value)));
  }
  return texts.finish();
}

/// An empty match splits nothing at either end of the text, or directly after another match.
SqlResult<Value> split_at_matches(const Function& self, Arguments in) {
  TRY(const RE2* program, program_without_global(self, in));
  const std::string_view text = in.text(0);
  ArrayBuilder parts;
  const auto add_part = [&](std::string_view part) -> SqlStatus {
    TRY_STATUS(check_text(part));  // RE2's \C and \B can match within a character
    return parts.add(std::string(part));
  };
  Groups groups;
  size_t part_start = 0;
  uint64_t steps = 0;
  for (size_t start = 0; start <= text.size() && search_from(*program, text, start, groups, 1);) {
    steps += text.size() - start;
    if (steps > search_steps_max) return too_many_search_steps();
    const size_t found = groups[0].data() - text.data();
    const size_t end = found + groups[0].size();
    if (found < text.size() && end > part_start) {
      TRY_STATUS(add_part(text.substr(part_start, found - part_start)));
      part_start = end;
    }
    start = end + (groups[0].empty() ? 1 : 0);
    while (start < text.size() && is_continuation(text[start])) ++start;
  }
  TRY_STATUS(add_part(text.substr(part_start)));
  return parts.finish();
}

/// The argument, or `least` if it is left out.
SqlResult<int64_t> search_number(Arguments in, size_t place, std::string_view name, int64_t least) {
  const int64_t number = place < in.size() ? in.integer(place) : least;
  if (number >= least) return number;
  return sql_error(sqlstate::invalid_parameter_value, "invalid value for parameter \"{}\": {}", name, number);
}

/// Searches from the character that the third argument numbers, up to the match with the number `wanted`. Returns how
/// many it has found, and leaves the groups of the last one.
SqlResult<int64_t> count_matches(const Function& self, Arguments in, size_t flags_place, int64_t wanted,
                                 Groups& groups) {
  TRY(const int64_t first, search_number(in, 2, "start", 1));
  TRY(const RE2* program, program_without_global(self, in, flags_place));
  const std::string_view text = in.text(0);
  if (std::cmp_greater(first - 1, count_characters(text))) return 0;
  const int group_count = std::min(program->NumberOfCapturingGroups() + 1, groups_max);
  int64_t count = 0;
  uint64_t steps = 0;
  for (size_t start = first_characters(text, first - 1).size();
       count < wanted && start <= text.size() && search_from(*program, text, start, groups, group_count); ++count) {
    steps += text.size() - start;
    if (steps > search_steps_max) return too_many_search_steps();
    TRY_STATUS(charge_work(row_work));
    start = groups[0].data() - text.data() + std::max<size_t>(groups[0].size(), 1);
    while (start < text.size() && is_continuation(text[start])) ++start;
  }
  // Without groups, the first one stands for the whole match.
  if (group_count == 1) groups[1] = groups[0];
  return count;
}

SqlResult<Value> regexp_count(const Function& self, Arguments in) {
  Groups groups;
  return count_matches(self, in, 3, INT64_MAX, groups);
}

/// regexp_substr(text, pattern, start, n, flags, group) and regexp_instr(text, pattern, start, n, end, flags, group).
SqlResult<Value> nth_match(const Function& self, Arguments in) {
  const bool yields_text = self.result == Type::text;
  const size_t flags_place = yields_text ? 4 : 5;
  TRY(const int64_t wanted, search_number(in, 3, "n", 1));
  TRY(const int64_t wants_end, yields_text ? 0 : search_number(in, 4, "endoption", 0));
  TRY(const int64_t number, search_number(in, flags_place + 1, "subexpr", 0));
  if (wants_end > 1) return sql_error(sqlstate::invalid_parameter_value, "parameter \"endoption\" must be 0 or 1");
  if (number >= groups_max)
    return sql_error(sqlstate::feature_not_supported, "{}() takes the first nine groups", self.name);
  Groups groups;
  TRY(const int64_t count, count_matches(self, in, flags_place, wanted, groups));
  const re2::StringPiece group = groups[number];
  if (count < wanted || group.data() == nullptr) return yields_text ? Value{} : Value(int64_t{0});
  if (yields_text) return parse_text(Type::text, {group.data(), group.size()});
  const size_t place = group.data() - in.text(0).data() + wants_end * group.size();
  return static_cast<int64_t>(count_characters(in.text(0).substr(0, place)) + 1);
}

}  // namespace

void add_regular_expressions(Registry& registry) {
  using enum Type;
  for (const std::string_view name : {"~", "~*", "!~", "!~*", "regexp_like"})
    registry.add(name, {text, text}, boolean, match_operator);
  registry.add("regexp_like", {text, text, text}, boolean, match_operator);
  registry.add("substring", {text, text}, text, matched_substring);
  registry.add("regexp_replace", {text, text, text}, text, replace_matches);
  registry.add("regexp_replace", {text, text, text, text}, text, replace_matches);
  for (const std::string_view name : {"regexp_match", "regexp_split_to_array", "regexp_split_to_table"}) {
    const Function::Body body = name == "regexp_match" ? matched_groups : split_at_matches;
    registry.add(name, {text, text}, array_of(text), body);
    registry.add(name, {text, text, text}, array_of(text), body);
  }
}

void add_regular_searches(Registry& registry) {
  using enum Type;
  const auto add_all_lengths = [&](std::string_view name, std::vector<Type> parameters, Type result,
                                   Function::Body body) {
    for (; parameters.size() >= 2; parameters.pop_back()) registry.add(name, parameters, result, body);
  };
  add_all_lengths("regexp_count", {text, text, int4, text}, int4, regexp_count);
  add_all_lengths("regexp_substr", {text, text, int4, int4, text, int4}, text, nth_match);
  add_all_lengths("regexp_instr", {text, text, int4, int4, int4, text, int4}, int4, nth_match);
}

}  // namespace asterism::streams
