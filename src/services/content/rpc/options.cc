#include "services/content/rpc/options.h"

#include <cmath>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::content::rpc {

namespace {

// The command `ipfs` sends the options that concern only itself too, and kubo-rpc-client those of its own calls.
constexpr OptionSyntax global_syntax{
    .flags = "offline,local,L upgrade-cidv0-in-output",
    .texts = "cid-base encoding,enc user",
    .durations = "timeout",
    .ignored = "stream-channels api api-auth repo-dir config-file config,c debug,D stream headers preload"};

/// The first name of the option that has this name; empty if the list has none.
std::string_view option_named(std::string_view list, std::string_view name) {
  size_t option = 0;
  for (size_t begin = 0; begin < list.size();) {
    const size_t end = std::min(list.find_first_of(" ,", begin), list.size());
    if (list.substr(begin, end - begin) == name) return list.substr(option, list.find_first_of(" ,", option) - option);
    begin = end + 1;
    if (list.substr(end).starts_with(' ')) option = begin;
  }
  return "";
}

std::optional<int64_t> parse_flag(std::string_view text) {
  const std::string word = folded(text);
  if (word.empty() || word == "true" || word == "t" || word == "1") return 1;
  if (word == "false" || word == "f" || word == "0") return 0;
  return std::nullopt;
}

/// A leading zero makes it octal, as in Go. Modes are sent so.
std::optional<int64_t> parse_number(std::string_view text) {
  return parse_as<int64_t>(text, text.starts_with('0') ? 8 : 10);
}

std::optional<Duration> time_unit_named(std::string_view name) {
  if (name == "ns") return 1ns;
  if (name == "us" || name == "\xC2\xB5s") return 1us;
  if (name == "ms") return 1ms;
  if (name == "s") return 1s;
  if (name == "m") return 1min;
  if (name == "h") return 1h;
  return std::nullopt;
}

}  // namespace

std::optional<Duration> parse_duration(std::string_view text) {
  constexpr std::string_view digits = "0123456789.";
  constexpr double nanoseconds_max = 290 * 365 * 86'400e9;
  if (text == "0") return 0s;
  double nanoseconds = 0;
  do {
    const std::string_view amount = text.substr(0, text.find_first_not_of(digits));
    text.remove_prefix(amount.size());
    const std::string_view unit_name = text.substr(0, text.find_first_of(digits));
    text.remove_prefix(unit_name.size());
    const auto count = parse_as<double>(amount);
    const std::optional<Duration> unit = time_unit_named(unit_name);
    if (!count || !unit) return std::nullopt;
    nanoseconds += *count * static_cast<double>(unit->count());
  } while (!text.empty());
  if (nanoseconds >= nanoseconds_max) return std::nullopt;
  return Duration(std::llround(nanoseconds));
}

Result<Options> Options::parse(const Query& query, std::initializer_list<OptionSyntax> syntaxes) {
  Options options;
  for (const auto& [name, value] : query) {
    bool is_taken = name == "arg";
    for (const OptionSyntax& syntax : syntaxes) {
      if (is_taken) break;
      TRY(is_taken, options.take(syntax, name, value));
    }
    if (is_taken) continue;
    TRY(is_taken, options.take(global_syntax, name, value));
    if (!is_taken) return fail(ErrorCode::invalid_argument, "unknown option {:?}", name);
  }
  if (const std::string encoding = options.text("encoding", "json"); folded(encoding) != "json")
    return fail(ErrorCode::unsupported, "the encoding {:?} is not supported: use json", encoding);
  return options;
}

Result<bool> Options::take(const OptionSyntax& syntax, std::string_view name, const std::string& value) {
  if (!option_named(syntax.ignored, name).empty()) return true;
  std::string_view first = option_named(syntax.unsupported, name);
  if (!first.empty() && parse_flag(value) == 0) return true;
  if (!first.empty()) return fail(ErrorCode::unsupported, "the option {:?} is not supported", first);

  std::optional<int64_t> number = 0;
  std::string_view type;
  if (first = option_named(syntax.flags, name); !first.empty()) {
    number = parse_flag(value);
    type = "bool";
  } else if (first = option_named(syntax.numbers, name); !first.empty()) {
    number = parse_number(value);
    type = "int";
  } else if (first = option_named(syntax.durations, name); !first.empty()) {
    number = parse_duration(value).transform(&Duration::count);
    type = "duration";
  } else if (first = option_named(syntax.texts, name); first.empty()) {
    return false;
  }
  if (!number)
    return fail(ErrorCode::invalid_argument, "could not convert value {:?} to type {:?} (for option \"-{}\")", value,
                type, name);
  if (!values_.emplace(first, Value{.number = *number, .text = value}).second)
    return fail(ErrorCode::invalid_argument, "expected key {} to have only a single value", first);
  return true;
}

int64_t Options::number(std::string_view name, int64_t standard) const {
  const auto found = values_.find(name);
  return found == values_.end() ? standard : found->second.number;
}

std::string Options::text(std::string_view name, std::string_view standard) const {
  const auto found = values_.find(name);
  return found == values_.end() || found->second.text.empty() ? std::string(standard) : found->second.text;
}

}  // namespace asterism::content::rpc
