#include "services/swarms/wire/file_names.h"

#include <algorithm>
#include <set>

#include "engine/base/assert.h"
#include "engine/base/utf8.h"

namespace asterism::swarms {

constexpr size_t extension_bytes_max = 16;

static bool is_unsafe_letter(unsigned char letter) { return letter < ' ' || letter == 0x7f || letter == '/'; }

/// Inserts `mark` before the extension, and cuts the stem so that the name is not too long.
static std::string fit_name(std::string_view name, std::string_view mark) {
  const size_t dot = name.rfind('.');
  const bool has_extension = dot != std::string_view::npos && dot > 0 && name.size() - dot <= extension_bytes_max;
  const std::string_view stem = has_extension ? name.substr(0, dot) : name;
  const std::string ending = std::string(mark).append(name.substr(stem.size()));
  return std::string(cut_utf8(stem, file_name_bytes_max - ending.size())) + ending;
}

bool is_safe_name(std::string_view name) {
  return !name.empty() && name.size() <= file_name_bytes_max && name != "." && name != ".." && is_utf8(name) &&
         std::ranges::none_of(name, is_unsafe_letter);
}

std::string harmless_name(std::string_view name) {
  if (name.empty() || name == ".") return "_";
  if (name == "..") return "__";
  std::string text = is_utf8(name) ? std::string(name) : from_latin1(name);
  std::ranges::replace_if(text, is_unsafe_letter, '_');
  text = fit_name(text, "");
  ASSERT(is_safe_name(text));
  return text;
}

void separate_paths(std::vector<std::string>& paths) {
  const std::set<std::string> given(paths.begin(), paths.end());
  const auto is_directory = [&](const std::string& path) {
    const auto below = given.lower_bound(path + "/");
    return below != given.end() && below->starts_with(path + "/");
  };
  std::set<std::string> used;
  size_t number = 0;  // one count for all paths, so that the tries grow no faster than the paths
  for (std::string& path : paths) {
    if (!is_directory(path) && used.insert(path).second) continue;
    const std::string directory = path.substr(0, path.rfind('/') + 1);
    const std::string name = path.substr(directory.size());
    do {
      path = directory + fit_name(name, "." + std::to_string(++number));
    } while (given.contains(path) || is_directory(path) || !used.insert(path).second);
  }
}

}  // namespace asterism::swarms
