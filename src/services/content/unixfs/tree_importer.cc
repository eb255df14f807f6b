#include "services/content/unixfs/tree_importer.h"

#include "services/content/unixfs/content_path.h"
#include "services/content/unixfs/directory_importer.h"

namespace asterism::content {

namespace {

std::unexpected<Error> repeated_path(std::string_view path) {
  return fail(ErrorCode::already_exists, "directory already has entry by that name: {:?}", path);
}

}  // namespace

TreeImporter::TreeImporter(ImportTarget target, TreeOptions options)
    : target_(target), options_(options), top_(std::make_unique<Folder>()) {
  top_->attributes = options.wrapper_attributes;
}

TreeImporter::~TreeImporter() = default;

Status TreeImporter::add_directory(std::string_view path, FileAttributes attributes) {
  TRY(const std::vector<std::string> segments, split_path(path));
  if (segments.empty()) return {};
  TRY(Folder* const parent, parent_of(segments));
  Item* item = latest_item(*parent, segments.back());
  const bool is_next_root = item != nullptr && holds_roots(*parent) && (!item->folder || item->folder->is_announced);
  if (item == nullptr || is_next_root) {
    TRY(item, insert(*parent, segments.back()));
    item->folder = std::make_unique<Folder>();
  }
  if (!item->folder) return repeated_path(path);
  item->folder->attributes = attributes;
  item->folder->is_announced = true;
  return {};
}

Status TreeImporter::add_file(std::string_view path, Imported file) {
  TRY(std::vector<std::string> segments, split_path(path));
  if (segments.empty()) segments.push_back(file.cid.text());
  TRY(Folder* const parent, parent_of(segments));
  if (!holds_roots(*parent) && latest_item(*parent, segments.back()) != nullptr) return repeated_path(path);
  TRY(Item* const item, insert(*parent, segments.back()));
  item->file = std::move(file);
  return {};
}

TreeImporter::Item* TreeImporter::latest_item(Folder& folder, const std::string& name) {
  auto found = folder.items.upper_bound(name);
  if (found == folder.items.begin()) return nullptr;
  --found;
  return found->first == name ? &found->second : nullptr;
}

Result<TreeImporter::Item*> TreeImporter::insert(Folder& parent, const std::string& name) {
  if (entries_ == entries_max || name.size() > names_bytes_max - names_bytes_)
    return fail(ErrorCode::too_large, "one upload has at most {} entries and {} bytes of names: add the tree in parts",
                entries_max, names_bytes_max);
  ++entries_;
  names_bytes_ += name.size();
  return &parent.items.emplace(name, Item())->second;
}

Result<TreeImporter::Folder*> TreeImporter::parent_of(const std::vector<std::string>& segments) {
  ASSERT(top_ != nullptr);
  Folder* folder = top_.get();
  for (size_t i = 0; i + 1 < segments.size(); ++i) {
    Item* item = latest_item(*folder, segments[i]);
    if (item == nullptr) {
      TRY(item, insert(*folder, segments[i]));
      item->folder = std::make_unique<Folder>();
    }
    if (!item->folder) return fail(ErrorCode::invalid_argument, "{:?} is not a directory", segments[i]);
    folder = item->folder.get();
  }
  return folder;
}

Task<Result<std::optional<UnixfsEntry>>> TreeImporter::next_directory() {
  if (top_) closing_.push_back({.folder = std::move(top_)});
  if (closing_.empty()) co_return std::nullopt;
  while (!closing_.back().folder->items.empty()) {
    close_first_item();
    if (turns_.is_due(0)) co_await long_turn();
  }
  Closing done = std::move(closing_.back());
  closing_.pop_back();
  if (closing_.empty() && !options_.wraps) {
    roots_ = std::move(done.entries);
    co_return std::nullopt;
  }
  CO_TRY(const Imported root, co_await import_directory(target_, std::move(done.entries), done.folder->attributes));
  std::vector<UnixfsEntry>& siblings = closing_.empty() ? roots_ : closing_.back().entries;
  siblings.push_back({.name = std::move(done.name), .cid = root.cid, .tsize = root.tsize});
  co_return UnixfsEntry{.name = std::move(done.path), .cid = root.cid, .tsize = root.tsize};
}

void TreeImporter::close_first_item() {
  Closing& parent = closing_.back();
  auto taken = parent.folder->items.extract(parent.folder->items.begin());
  Item& item = taken.mapped();
  if (!item.folder) {
    parent.entries.push_back(
        {.name = std::move(taken.key()), .cid = std::move(item.file.cid), .tsize = item.file.tsize});
    return;
  }
  const bool is_root = closing_.size() == 1 && !options_.wraps;
  if (item.folder->items.empty() && !options_.keeps_empty_directories && !is_root) return;
  std::string path = join_path(parent.path, taken.key());
  closing_.push_back({.name = std::move(taken.key()), .path = std::move(path), .folder = std::move(item.folder)});
}

}  // namespace asterism::content
