// Resources of services as paths: all of a kind, one by its name, or those whose names have a prefix. Pure.
#pragma once

#include "front/access/permission.h"

namespace asterism {

inline constexpr std::string_view group_resources = "groups", file_resources = "files";
/// In CQL and in `asterism user`, the name that stands for every role.
inline constexpr std::string_view everyone_name = "*";

struct ResourcePattern {
  enum class Match : uint8_t { all, name, prefix };

  std::string kind;  // as in ServiceDescriptor::resources: "topics"
  Match match = Match::all;
  std::string name{};  // any text

  /// From a name as people write it: "app-*" is a prefix, "*" is all, and "app-\*" is the name "app-*".
  static ResourcePattern from_text(std::string_view kind, std::string_view text);
  static ResourcePattern from_path(std::string_view path);

  /// The inverse of from_text().
  std::string text() const;
  /// "topics", "topics/orders", "topics//app-". A name's '/' and '%' are written %2F and %25.
  std::string path() const;
};

/// The path that a check of one named resource asks for.
std::string named_resource(std::string_view kind, std::string_view name);
bool is_prefix_path(std::string_view path);
/// The path of the longest prefix that covers a named resource or a prefix. Those of shorter prefixes are its
/// beginnings. Empty for paths of any other shape.
std::string longest_prefix_path(std::string_view path);

}  // namespace asterism
