#include "services/content/unixfs/content_path.h"

#include "engine/base/ascii.h"

namespace asterism::content {

Result<std::vector<std::string>> split_path(std::string_view path) {
  if (path.size() > path_bytes_max) return fail(ErrorCode::too_large, "a path has at most {} bytes", path_bytes_max);
  std::vector<std::string> segments;
  while (!path.empty()) {
    const std::string_view segment = take_until(path, '/');
    if (segment == ".." && !segments.empty()) segments.pop_back();
    if (!segment.empty() && segment != "." && segment != "..") segments.emplace_back(segment);
  }
  if (segments.size() > path_segments_max)
    return fail(ErrorCode::too_large, "a path has at most {} segments", path_segments_max);
  return segments;
}

std::string join_path(std::string_view directory, std::string_view name) {
  std::string path(directory);
  if (!directory.empty() && !name.empty()) path += '/';
  return path.append(name);
}

Result<ContentPath> ContentPath::parse(std::string_view text) {
  constexpr std::string_view scheme = "ipfs://";
  constexpr std::string_view too_short = "path does not have enough components";
  const auto invalid = [&](std::string_view why) {
    return fail(ErrorCode::invalid_argument, "invalid path {:?}: {}", text, why);
  };
  const bool has_scheme = text.starts_with(scheme);
  const bool has_namespace = text.starts_with('/');
  TRY(std::vector<std::string> segments, split_path(text.substr(has_scheme ? scheme.size() : 0)));
  const size_t cid_index = has_namespace ? 1 : 0;
  if (segments.size() <= cid_index) return invalid(too_short);
  const std::string name_space = has_namespace ? segments.front() : "ipfs";
  if (name_space != "ipfs" && name_space != "ipld") return invalid(fmt::format("unknown namespace: {:?}", name_space));
  Result<Cid> root = Cid::parse(segments[cid_index]);
  if (!root) return invalid(has_namespace || has_scheme ? std::string_view(root.error().message) : too_short);
  segments.erase(segments.begin(), segments.begin() + static_cast<ptrdiff_t>(cid_index) + 1);
  return ContentPath{.root = std::move(*root), .segments = std::move(segments), .is_data_model = name_space == "ipld"};
}

std::string ContentPath::text() const {
  std::string path = (is_data_model ? "/ipld/" : "/ipfs/") + root.text();
  for (const std::string& segment : segments) path.append("/").append(segment);
  return path;
}

}  // namespace asterism::content
