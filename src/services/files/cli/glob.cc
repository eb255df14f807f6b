#include "services/files/cli/glob.h"

#include <fnmatch.h>

#include <ranges>
#include <set>

#include "services/files/names.h"

namespace asterism {

namespace {

bool has_wildcard(std::string_view text) { return text.find_first_of("*?[{\\") != text.npos; }

/// Where the first innermost pair of braces is. None where there is no pair.
std::optional<std::pair<size_t, size_t>> find_braces(const std::string& pattern) {
  std::optional<size_t> opened;
  for (size_t at = 0; at < pattern.size(); ++at) {
    if (pattern[at] == '\\')
      ++at;
    else if (pattern[at] == '{')
      opened = at;
    else if (pattern[at] == '}' && opened)
      return std::pair(*opened, at);
  }
  return std::nullopt;
}

/// Of an absolute pattern without braces.
Task<Result<std::vector<std::string>>> match_names(RemoteFiles& files, std::string pattern) {
  std::vector<std::string> found{""};
  for (const auto part : std::views::split(pattern, '/')) {
    const std::string name(part.begin(), part.end());
    if (name.empty()) continue;
    for (const std::string& above : std::exchange(found, {})) {
      const auto there = co_await files.find(above + "/" + (has_wildcard(name) ? "" : name));
      if (!there && there.error().code != ErrorCode::not_found) co_return fail(there.error());
      if (there && !has_wildcard(name)) found.push_back(above + "/" + name);
      if (!there || !has_wildcard(name) || !there->is_directory()) continue;
      CO_TRY(const auto inner, co_await files.list(above.empty() ? "/" : above));
      for (const RemoteFile& file : inner)
        if (::fnmatch(name.c_str(), file.name().c_str(), 0) == 0) found.push_back(file.path);
    }
  }
  std::erase(found, "");  // an empty alternative does not name the root
  co_return found;
}

}  // namespace

Result<std::vector<std::string>> expand_braces(const std::string& pattern) {
  if (pattern.size() > Names::path_bytes_max)
    return fail(ErrorCode::too_large, "a path has at most {} bytes", Names::path_bytes_max);
  std::vector<std::string> done, ahead{pattern};
  while (!ahead.empty()) {
    if (done.size() + ahead.size() > glob_alternatives_max)
      return fail(ErrorCode::too_large, "{} has more than {} alternatives", pattern, glob_alternatives_max);
    const std::string next = std::move(ahead.back());
    ahead.pop_back();
    const auto braces = find_braces(next);
    if (!braces) {
      done.push_back(next);
      continue;
    }
    const auto [begin, end] = *braces;
    for (size_t at = begin + 1; at <= end;) {
      const size_t comma = std::min(next.find(',', at), end);
      ahead.push_back(next.substr(0, begin) + next.substr(at, comma - at) + next.substr(end + 1));
      at = comma + 1;
    }
  }
  return done;
}

Task<Result<std::vector<std::string>>> expand_globs(RemoteFiles& files, std::vector<std::string> patterns) {
  std::vector<std::string> paths;
  for (const std::string& given : patterns) {
    CO_TRY(const std::string pattern, files.absolute(given));
    std::set<std::string> matches;
    if (has_wildcard(given) && !co_await files.find(pattern)) {
      CO_TRY(const auto alternatives, expand_braces(pattern));
      for (const std::string& alternative : alternatives) {
        CO_TRY(const auto found, co_await match_names(files, alternative));
        matches.insert(found.begin(), found.end());
      }
    }
    if (matches.empty()) matches.insert(pattern);
    paths.insert(paths.end(), matches.begin(), matches.end());
  }
  co_return paths;
}

}  // namespace asterism
