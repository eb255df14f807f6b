#include "services/log/registry/uri.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <vector>

namespace asterism::log::registry {

namespace {

/// Each part has its punctuation, and is empty if it is absent.
struct UriParts {
  std::string_view scheme{}, authority{}, path{}, query{};
};

UriParts split_uri(std::string_view text) {
  const auto take = [&](size_t size) {
    const std::string_view part = text.substr(0, size);
    text.remove_prefix(part.size());
    return part;
  };
  text = text.substr(0, text.find('#'));
  UriParts parts;
  if (const size_t end = text.find_first_of(":/?"); end != text.npos && text[end] == ':') parts.scheme = take(end + 1);
  if (text.starts_with("//")) parts.authority = take(text.find_first_of("/?", 2));
  parts.path = take(text.find('?'));
  parts.query = text;
  return parts;
}

std::string without_dot_segments(std::string_view path) {
  const size_t root_segments = path.starts_with('/') ? 1 : 0;
  std::vector<std::string_view> kept;
  bool ends_with_dots = false;
  for (const auto part : std::views::split(path, '/')) {
    const std::string_view segment(part);
    ends_with_dots = segment == "." || segment == "..";
    if (segment == ".." && kept.size() > root_segments) kept.pop_back();
    if (!ends_with_dots) kept.push_back(segment);
  }
  if (ends_with_dots) kept.emplace_back("");
  return fmt::to_string(fmt::join(kept, "/"));
}

}  // namespace

std::string resolve_uri(std::string_view base_text, std::string_view reference) {
  const UriParts base = split_uri(base_text);
  UriParts target = split_uri(reference);
  std::string path(target.path);
  if (target.scheme.empty() && target.authority.empty()) {
    target.authority = base.authority;
    if (path.empty()) {
      path = base.path;
      if (target.query.empty()) target.query = base.query;
    } else if (!path.starts_with('/')) {
      const bool is_at_root = base.path.empty() && !base.authority.empty();
      path.insert(0, is_at_root ? "/" : base.path.substr(0, base.path.rfind('/') + 1));
    }
  }
  if (target.scheme.empty()) target.scheme = base.scheme;
  return fmt::format("{}{}{}{}", target.scheme, target.authority, without_dot_segments(path), target.query);
}

}  // namespace asterism::log::registry
