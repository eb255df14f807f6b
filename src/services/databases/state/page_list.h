// Which pages of tables and indexes a base backup has, and which of another server's it lacks. Pure.
// See docs/internals/databases.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::databases {

/// A file below `base/` or `global/`.
struct DataFile {
  std::string path{};
  uint32_t database = 0;  // the database's OID; 0: the file is shared
  uint32_t filenode = 0;  // 0: the file belongs to no relation, but the database needs it
  auto operator<=>(const DataFile&) const = default;
};

/// Reads the tar of pg_basebackup, and keeps one bit for each page.
class PageList {
 public:
  /// A page is listed if it is whole and initialized, and its log sequence number is within these bounds, inclusive.
  PageList(uint64_t least_position, uint64_t most_position)
      : least_position_(least_position), most_position_(most_position) {}

  /// Reads the next bytes of the tar, which may be split anywhere. Errors: corrupt.
  Status scan(BytesView tar);
  /// Where the replay of this backup begins. Errors: corrupt if the tar has not ended, or has no label.
  Result<uint64_t> start() const;

  /// Returns, for each file that lacks any, how many of `other`'s pages this list lacks. A database without a folder
  /// here may be a later copy of old pages, and counts only if it is `expected`.
  std::map<DataFile, uint64_t> lacking(const PageList& other, std::set<uint32_t> expected) const;

 private:
  size_t wanted_bytes() const;
  Status take_header(BytesView header);
  void take_content(BytesView content);
  bool is_listed(BytesView page) const;

  const uint64_t least_position_, most_position_;
  std::map<DataFile, std::vector<bool>> files_;
  std::optional<uint64_t> start_;
  bool has_ended_ = false;

  std::string path_;                    // of the file that is being read
  std::vector<bool>* pages_ = nullptr;  // that file's entry in files_, if it is a relation's
  uint64_t content_left_ = 0;           // the unread bytes of that file
  Bytes unfinished_;                    // the beginning of a header or a page
};

}  // namespace asterism::databases
