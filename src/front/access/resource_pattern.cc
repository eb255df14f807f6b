#include "front/access/resource_pattern.h"

namespace asterism {
namespace {

/// No name is empty, so no other path has two separators in a row.
constexpr std::string_view prefix_separator = "//";

std::string escape_resource_name(std::string_view name) {
  std::string escaped;
  for (const char c : name) {
    if (c == resource_separator)
      escaped += "%2F";
    else if (c == '%')
      escaped += "%25";
    else
      escaped += c;
  }
  return escaped;
}

std::string unescape_resource_name(std::string_view escaped) {
  std::string name;
  while (!escaped.empty()) {
    const bool is_separator = escaped.starts_with("%2F");
    name += is_separator ? resource_separator : escaped.front();
    escaped.remove_prefix(is_separator || escaped.starts_with("%25") ? 3 : 1);
  }
  return name;
}

}  // namespace

/// As checks name a file: "reports/" is "/reports".
static std::string checked_file_path(std::string_view text) {
  std::string path = "/";
  for (const char letter : text)
    if (letter != '/' || !path.ends_with('/')) path += letter;
  if (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

ResourcePattern ResourcePattern::from_text(std::string_view kind, std::string_view text) {
  if (text == "*") return {std::string(kind)};
  if (text.ends_with("\\*"))
    return {std::string(kind), Match::name, std::string(text.substr(0, text.size() - 2)) + '*'};
  if (text.ends_with('*')) return {std::string(kind), Match::prefix, std::string(text.substr(0, text.size() - 1))};
  return {std::string(kind), Match::name, kind == "files" ? checked_file_path(text) : std::string(text)};
}

ResourcePattern ResourcePattern::from_path(std::string_view path) {
  const size_t end = path.find(resource_separator);
  std::string kind(path.substr(0, end));
  if (end == std::string_view::npos) return {std::move(kind)};
  if (is_prefix_path(path))
    return {std::move(kind), Match::prefix, unescape_resource_name(path.substr(end + prefix_separator.size()))};
  return {std::move(kind), Match::name, unescape_resource_name(path.substr(end + 1))};
}

std::string ResourcePattern::text() const {
  if (match != Match::name) return name + '*';
  return name.ends_with('*') ? name.substr(0, name.size() - 1) + "\\*" : name;
}

std::string ResourcePattern::path() const {
  if (match == Match::all) return kind;
  if (match == Match::name) return named_resource(kind, name);
  return kind + std::string(prefix_separator) + escape_resource_name(name);
}

std::string named_resource(std::string_view kind, std::string_view name) {
  return std::string(kind) + resource_separator + escape_resource_name(name);
}

bool is_prefix_path(std::string_view path) {
  const size_t end = path.find(resource_separator);
  return end != std::string_view::npos && path.substr(end).starts_with(prefix_separator);
}

std::string longest_prefix_path(std::string_view path) {
  if (is_prefix_path(path)) return std::string(path);
  const size_t end = path.find(resource_separator);
  if (end == std::string_view::npos || end != path.rfind(resource_separator)) return {};
  return std::string(path).insert(end, 1, resource_separator);
}

}  // namespace asterism
