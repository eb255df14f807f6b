#include "services/keys/script/shebang.h"

#include <algorithm>
#include <ranges>

namespace asterism::keys::script {

namespace {

/// Empty at the end of the line.
BytesView take_shebang_word(BytesView& line) {
  constexpr BytesView spaces = " \t\r";
  line.remove_prefix(std::min(line.find_first_not_of(spaces), line.size()));
  const BytesView word = line.substr(0, line.find_first_of(spaces));
  line.remove_prefix(word.size());
  return word;
}

Status read_shebang_flags(BytesView list, Flags& flags) {
  static constexpr BytesView without_effect[] = {"allow-stale", "no-cluster", "allow-cross-slot-keys"};
  for (const auto part : std::views::split(list, ',')) {
    const BytesView flag(part.begin(), part.end());
    if (flag == "no-writes")
      flags.no_writes = true;
    else if (flag == "allow-oom")
      flags.allow_oom = true;
    else if (std::ranges::count(without_effect, flag) == 0)
      return fail(ErrorCode::invalid_argument, "ERR Unexpected flag in script shebang: {}", flag);
  }
  return {};
}

}  // namespace

Result<Flags> take_shebang(BytesView& source) {
  Flags flags;
  if (!source.starts_with("#!")) return flags;
  const size_t end = source.find('\n');
  if (end == BytesView::npos) return fail(ErrorCode::invalid_argument, "ERR Invalid script shebang");
  BytesView line = source.substr(0, end);
  source.remove_prefix(end);
  flags.is_declared = true;

  const BytesView engine = take_shebang_word(line);
  if (engine != "#!lua")
    return fail(ErrorCode::invalid_argument, "ERR Unexpected engine in script shebang: {}", engine);
  constexpr BytesView prefix = "flags=";
  for (BytesView option = take_shebang_word(line); !option.empty(); option = take_shebang_word(line)) {
    if (!option.starts_with(prefix))
      return fail(ErrorCode::invalid_argument, "ERR Unknown lua shebang option: {}", option);
    TRY_STATUS(read_shebang_flags(option.substr(prefix.size()), flags));
  }
  return flags;
}

}  // namespace asterism::keys::script
