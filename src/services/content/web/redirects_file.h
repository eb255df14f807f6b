// The file _redirects of a site, whose rules apply to paths that the site lacks. Pure.
#pragma once

#include "services/content/web/target.h"

namespace asterism::content::web {

inline constexpr size_t redirects_bytes_max = 64 << 10;

struct RedirectRule {
  std::vector<std::string> from{};  // segments: literal ones, ":name", and "*" at the end
  std::string to{};                 // a path or a URL, encoded
  int status = 301;

  /// Otherwise the content of `to` is served with the status.
  bool is_redirect() const { return status / 100 == 3; }
};

/// Errors: corrupt, with the number of the line; also beyond `redirects_bytes_max`.
Result<std::vector<RedirectRule>> parse_redirects(std::string_view text);

/// The first rule that matches, with the placeholders in `to` replaced; none if no rule does.
/// Errors: corrupt if that makes `to` longer than a path may be.
Result<std::optional<RedirectRule>> match_redirects(const std::vector<RedirectRule>& rules, const Target& target);

/// Adds the request's parameters to a URL. They replace the URL's own of the same name.
std::string merge_query(std::string_view url, const HttpHeaders& parameters);

}  // namespace asterism::content::web
