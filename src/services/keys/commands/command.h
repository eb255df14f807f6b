// What is known of a command before it runs: its arity, its kind and where its keys are. Pure.
#pragma once

#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::keys {

class Call;

/// With the command's name first.
using Arguments = std::span<const BytesView>;

namespace flag {
inline constexpr uint32_t reads = 1, writes = 2;
/// It may need more room, and is refused while the disk is nearly full.
inline constexpr uint32_t grows = 4;
inline constexpr uint32_t blocks = 8, no_script = 16;
/// It changes channels or scripts, so it goes through the log although it is no write.
inline constexpr uint32_t logged = 32;
/// It is recorded in the audit log: see Caller::acts.
inline constexpr uint32_t audited = 64;
/// It is unknown to the oldest entries: see replay::find_command().
inline constexpr uint32_t added = 128;
/// It reads a key without counting as a use of it.
inline constexpr uint32_t peeks = 256;
inline constexpr uint32_t adds = writes | grows;
}  // namespace flag

/// Which arguments are keys.
struct KeyPlaces {
  /// As COMMAND tells them. A negative `last` counts from the end.
  int first = 0, last = 0, step = 0;
  /// The argument that says how many keys follow it.
  int counted_at = 0;
  /// More keys follow this word: the first half of the rest after STREAMS, else one.
  BytesView behind{};
};
inline constexpr KeyPlaces no_key{}, one_key{1, 1, 1}, two_keys{1, 2, 1}, all_keys{1, -1, 1};

struct Command {
  std::string_view name;  // in lower case
  /// The number of arguments with the name; if negative, the least.
  int arity = 0;
  uint32_t flags = 0;
  KeyPlaces keys{};
  /// Null for a command of the connection. An error invalid_argument has the text of an error reply, and comes before
  /// any change. Any other error undoes the whole command, script or transaction.
  Status (*run)(Call& call) = nullptr;

  bool has(uint32_t any_of) const { return (flags & any_of) != 0; }
  /// Errors: invalid_argument.
  Status check_arity(Arguments arguments) const;
  /// The arity must be right.
  std::vector<BytesView> keys_in(Arguments arguments) const;
};

/// An error reply. The text begins with its code.
template <class... Args>
std::unexpected<Error> refuse(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}
std::unexpected<Error> syntax_error();
std::unexpected<Error> wrong_arity(std::string_view command);
std::unexpected<Error> unknown_subcommand(Arguments arguments);

/// Compares an argument with a word in lower case.
bool is_word(BytesView argument, std::string_view word);

}  // namespace asterism::keys
