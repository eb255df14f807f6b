// The names that a torrent gives its files, made safe to use in a folder (BEP 52). Pure.
#pragma once

#include <string>
#include <vector>

namespace asterism::swarms {

inline constexpr size_t file_name_bytes_max = 255;

/// One part of a path: UTF-8 without slashes and control characters, not too long, and neither "." nor "..".
bool is_safe_name(std::string_view name);
/// Returns a safe name, which is `name` if that is safe. A name that is not UTF-8 is read as Latin-1.
std::string harmless_name(std::string_view name);
/// Puts a number into the last name of each path that repeats an earlier path or is the directory of another.
void separate_paths(std::vector<std::string>& paths);

}  // namespace asterism::swarms
