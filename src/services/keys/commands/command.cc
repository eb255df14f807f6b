#include "services/keys/commands/command.h"

#include "engine/base/ascii.h"
#include "services/keys/resp/number.h"

namespace asterism::keys {

Status Command::check_arity(Arguments arguments) const {
  const auto given = static_cast<int>(arguments.size());
  if (arity < 0 ? given < -arity : given != arity) return wrong_arity(name);
  return {};
}

std::vector<BytesView> Command::keys_in(Arguments arguments) const {
  std::vector<BytesView> found;
  const auto size = static_cast<int64_t>(arguments.size());
  const auto add = [&](int64_t first, int64_t last, int64_t step) {
    for (int64_t at = first; at <= std::min(last, size - 1); at += step)
      found.push_back(arguments[static_cast<size_t>(at)]);
  };
  if (keys.step > 0) add(keys.first, keys.last < 0 ? size + keys.last : keys.last, keys.step);
  if (keys.counted_at > 0) {
    const int64_t count = resp::parse_integer(arguments[static_cast<size_t>(keys.counted_at)]).value_or(0);
    add(keys.counted_at + 1, keys.counted_at + std::min(count, size), 1);
  }
  if (keys.behind.empty()) return found;
  // XREADGROUP's group and consumer may have any names.
  const int64_t start = is_word(arguments[1], "group") && keys.step == 0 ? 4 : keys.first + 1;
  const auto is = [&](int64_t at, std::string_view word) { return is_word(arguments[static_cast<size_t>(at)], word); };
  if (keys.behind == "streams") {
    int64_t at = start;
    while (at < size && !is(at, "streams")) ++at;
    add(at + 1, at + (size - at - 1) / 2, 1);
    return found;
  }
  // The last STORE counts, and SORT's patterns may be any words.
  int64_t target = size;
  for (int64_t at = -arity; at + 1 < size; ++at) {
    const bool stores = is(at, keys.behind) || (name != "sort" && is(at, "storedist"));
    if (stores) target = at + 1;
    if (stores || is(at, "by") || is(at, "get")) ++at;
  }
  add(target, target, 1);
  return found;
}

std::unexpected<Error> syntax_error() { return refuse("ERR syntax error"); }

std::unexpected<Error> wrong_arity(std::string_view command) {
  return refuse("ERR wrong number of arguments for '{}' command", command);
}

std::unexpected<Error> unknown_subcommand(Arguments arguments) {
  return refuse("ERR unknown subcommand or wrong number of arguments for '{}' of '{}'",
                arguments[std::min<size_t>(1, arguments.size() - 1)].substr(0, 128), folded(arguments[0]));
}

bool is_word(BytesView argument, std::string_view word) { return std::ranges::equal(argument, word, {}, to_lower); }

}  // namespace asterism::keys
