// What the files need of flat buckets, so that every protocol can read them.
#pragma once

#include <charconv>

#include "services/files/files.h"
#include "services/files/names_steps.pb.h"

namespace asterism {

class FlatFiles {
 public:
  /// The ids of files and directories in flat buckets begin here, far above those of the namespace.
  static constexpr uint64_t first_id = uint64_t{1} << 62;

  struct ById {
    uint64_t id = 0;
    std::string_view below{};  // empty, or from a slash on
  };
  /// Splits a path into an id and the rest. Returns none unless the path begins like a result of Names::path_by_id.
  static std::optional<ById> split_by_id(std::string_view path) {
    constexpr std::string_view inodes = "/.reserved/.inodes/";
    if (!path.starts_with(inodes)) return std::nullopt;
    ById split;
    const char* end = std::from_chars(path.data() + inodes.size(), path.data() + path.size(), split.id).ptr;
    split.below = path.substr(static_cast<size_t>(end - path.data()));
    return split.below.empty() || split.below.starts_with('/') ? std::optional(split) : std::nullopt;
  }
  static bool has_flat_id(std::string_view path) { return split_by_id(path).value_or(ById()).id >= first_id; }

  /// Answers as the namespace does, for a path in a flat bucket or for the listing of the bucket's directory.
  virtual Task<Result<files::proto::Answer>> ask(FileUser user, files::proto::Question question) = 0;

 protected:
  ~FlatFiles() = default;
};

}  // namespace asterism
