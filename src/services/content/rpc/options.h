// The options of a command, from the query of its URL. Pure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"

namespace asterism::content::rpc {

using Query = std::vector<std::pair<std::string, std::string>>;

/// Each field lists options with spaces between them. Other names of an option follow its first with commas.
struct OptionSyntax {
  std::string_view flags{}, numbers{}, texts{}, durations{};
  std::string_view ignored{};      // they cannot change the result, or Kubo ignores them too
  std::string_view unsupported{};  // accepted only as "false"
};

/// Options are read by their first name.
class Options {
 public:
  /// Knows Kubo's global options and those of the syntaxes, and skips `arg`.
  /// Errors: invalid_argument for an unknown, repeated or malformed option; unsupported.
  static Result<Options> parse(const Query& query, std::initializer_list<OptionSyntax> syntaxes);

  bool has(std::string_view name) const { return values_.contains(name); }
  bool flag(std::string_view name, bool standard = false) const { return number(name, standard) != 0; }
  int64_t number(std::string_view name, int64_t standard = 0) const;
  Duration duration(std::string_view name, Duration standard) const { return Duration(number(name, standard.count())); }
  /// An empty value counts as none, as in Kubo.
  std::string text(std::string_view name, std::string_view standard = "") const;

 private:
  struct Value {
    int64_t number = 0;  // also of a flag or a duration
    std::string text{};
  };

  /// False if the syntax lacks the option.
  Result<bool> take(const OptionSyntax& syntax, std::string_view name, const std::string& value);

  std::map<std::string, Value, std::less<>> values_;
};

/// As Go writes it: "1h30m", "1.5s", "0". None if it is malformed, negative, or 290 years or more.
std::optional<Duration> parse_duration(std::string_view text);

}  // namespace asterism::content::rpc
