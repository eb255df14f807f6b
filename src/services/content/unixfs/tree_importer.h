// Builds the directories of `ipfs add -r` from the paths of an upload.
#pragma once

#include <map>
#include <memory>

#include "services/content/ipld/piece_stream.h"
#include "services/content/unixfs/file_importer.h"

namespace asterism::content {

struct TreeOptions {
  bool wraps = false;  // --wrap-with-directory
  /// --empty-dirs. If false, a directory without entries is left out, unless it is a root.
  bool keeps_empty_directories = true;
  FileAttributes wrapper_attributes{};
};

/// The caller imports files and symlinks, and names them here. Paths come in any order, and directories that were never
/// announced are created; so no directory is finished before the last path. Paths are cleaned as by split_path().
///
/// Each top-level name is a root of its own, and may be repeated, unless the tree is wrapped.
/// Errors of the add functions: already_exists; invalid_argument for a path below a file; too_large.
class TreeImporter {
 public:
  static constexpr size_t entries_max = 1'000'000, names_bytes_max = 128 << 20;

  explicit TreeImporter(ImportTarget target, TreeOptions options = {});
  ~TreeImporter();

  /// An empty path adds nothing.
  Status add_directory(std::string_view path, FileAttributes attributes = {});
  /// A file or a symlink. With an empty path, its CID is its name.
  Status add_file(std::string_view path, Imported file);

  /// After the last path: finishes one directory, children first, and yields it with its path as the name; none at the
  /// end. The wrapper is the last, and has the name "". Errors: those of import_directory().
  Task<Result<std::optional<UnixfsEntry>>> next_directory();
  /// What `add` pins: the wrapper, or else the top-level entries. Complete after the end of next_directory().
  const std::vector<UnixfsEntry>& roots() const { return roots_; }

 private:
  struct Folder;
  struct Item {
    Imported file{};
    std::unique_ptr<Folder> folder{};  // unless it is a file
  };
  struct Folder {
    std::multimap<std::string, Item> items;  // only roots share names
    FileAttributes attributes;
    bool is_announced = false;
  };
  /// A directory whose items are being turned into entries.
  struct Closing {
    std::string name{}, path{};
    std::unique_ptr<Folder> folder{};
    std::vector<UnixfsEntry> entries{};
  };

  static Item* latest_item(Folder& folder, const std::string& name);
  bool holds_roots(const Folder& folder) const { return !options_.wraps && &folder == top_.get(); }
  Result<Item*> insert(Folder& parent, const std::string& name);
  Result<Folder*> parent_of(const std::vector<std::string>& segments);
  void close_first_item();

  ImportTarget target_;
  TreeOptions options_;
  std::unique_ptr<Folder> top_;  // until next_directory()
  size_t entries_ = 0, names_bytes_ = 0;
  std::vector<Closing> closing_;  // from the top down
  std::vector<UnixfsEntry> roots_;
  TurnMeter turns_;
};

}  // namespace asterism::content
