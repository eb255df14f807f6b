#include "services/content/repository/cluster_tree.h"

#include "services/content/unixfs/content_path.h"
#include "services/content/unixfs/directory_importer.h"
#include "services/content/unixfs/file_stream.h"
#include "services/content/unixfs/listing.h"
#include "services/content/unixfs/resolve.h"
#include "services/content/unixfs/tree_importer.h"

namespace asterism::content {

namespace {

/// A smaller file lies in its entry, so that a clone would copy it too.
constexpr uint64_t copied_bytes_max = 64 << 10;
/// An export writes into a directory whose name is this and its session.
constexpr std::string_view staging_prefix = ".checkout-";

/// None if it is another name.
std::optional<uint64_t> session_of_staging(std::string_view name) {
  Bytes id;
  if (!name.starts_with(staging_prefix) || !from_hex(name.substr(staging_prefix.size(), 16), id) ||
      id.size() != sizeof(uint64_t))
    return std::nullopt;
  return ByteReader(id).u64_be();
}

/// Those of other users may stay.
Task<Status> remove_left_stagings(Store& store, std::string user, std::string directory) {
  const auto page = co_await store.files().list(user, directory.empty() ? "/" : directory, std::string(staging_prefix));
  if (!page) co_return Status();  // the export may create the directory, or need no right to read it
  for (const auto& [name, info] : page->entries) {
    const std::optional<uint64_t> id = session_of_staging(name);
    if (!id || !info.directory) continue;
    proto::Session session;
    CO_TRY_STATUS(co_await store.read(key_of(KeyKind::session, *id), session));
    if (store.context().clock.wall_now().us - session.renewed_us() > ContentState::session_lease / 1us)
      (void)co_await store.files().remove(user, directory + "/" + name);
  }
  co_return Status();
}

class ClusterTreeImport {
 public:
  ClusterTreeImport(RequestBlocks& blocks, std::string user, TreeImport order, TreeProgress& progress)
      : blocks_(blocks),
        files_(blocks.repository().store.files()),
        user_(std::move(user)),
        order_(std::move(order)),
        progress_(progress) {}

  Task<Result<Imported>> run() {
    CO_TRY_STATUS(order_.options.check());
    CO_TRY(const FileAccess::Info top, co_await files_.find(user_, order_.path));
    if (top.directory) co_return co_await import_directory_at(order_.path);
    CO_TRY(const auto stamps, co_await blocks_.writer().use_stamps(std::vector{stamp_of(top)}));
    co_return co_await import_file_at(order_.path, top, stamps.at(0));
  }

 private:
  ImportTarget target() {
    return {.sink = blocks_, .compute = blocks_.repository().context.compute, .options = order_.options};
  }

  proto::Stamp stamp_of(const FileAccess::Info& file) const {
    const ImportOptions& options = order_.options;
    proto::Stamp stamp;
    ByteWriter out(*stamp.mutable_file());
    for (const uint64_t part : {file.id, uint64_t{options.cid_version}, uint64_t{options.raw_leaves}, options.hash,
                                options.chunk_bytes, options.file_links_max, options.inline_limit.value_or(UINT64_MAX)})
      out.varint(part);
    stamp.set_version(file.version);
    stamp.set_bytes(file.bytes);
    return stamp;
  }

  /// The recursion is bounded by the depth of the cluster's paths.
  Task<Result<Imported>> import_directory_at(std::string path) {
    std::vector<UnixfsEntry> entries;
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(FileAccess::Page page, co_await files_.list(user_, path, *after));
      after = page.next;
      std::erase_if(page.entries, [&](const auto& each) {
        return each.first.starts_with('.') && (!order_.with_hidden || session_of_staging(each.first));
      });
      std::vector<proto::Stamp> queries;
      for (const auto& [name, info] : page.entries) queries.push_back(stamp_of(info));
      CO_TRY(const auto stamps, co_await blocks_.writer().use_stamps(std::move(queries)));
      for (size_t place = 0; place < page.entries.size(); ++place) {
        const auto& [name, info] = page.entries[place];
        const std::string below = (path == "/" ? "" : path) + "/" + name;
        if (info.is_private && !order_.with_private)
          co_return fail(ErrorCode::invalid_argument,
                         "the mode of {} keeps others from reading it, and this would publish it: move it away, change "
                         "its mode, or give --private",
                         below);
        Task<Result<Imported>> importing =
            info.directory ? import_directory_at(below) : import_file_at(below, info, stamps.at(place));
        CO_TRY(Imported entry, co_await std::move(importing));
        entries.push_back({.name = name, .cid = std::move(entry.cid), .tsize = entry.tsize});
      }
      if (entries.size() > TreeImporter::entries_max)
        co_return fail(ErrorCode::too_large, "{} has more than {} entries", path, TreeImporter::entries_max);
    }
    co_return co_await import_directory(target(), std::move(entries));
  }

  Task<Result<Imported>> import_file_at(std::string path, FileAccess::Info listed, proto::Stamp known) {
    ++progress_.files;
    if (known.cid().empty() && listed.bytes > copied_bytes_max) {
      CO_TRY(const BlockWriter::Clone clone, co_await blocks_.writer().begin_clone(user_, std::move(path)));
      Result<Imported> imported = co_await import_content(*clone.reader, clone.source);
      blocks_.writer().end_clone();
      co_return imported;
    }
    // Opening also checks the right to read a file that is known.
    CO_TRY(const std::unique_ptr<FileAccess::Reader> reader, co_await files_.open(user_, std::move(path)));
    if (known.cid().empty() || reader->info() != listed) co_return co_await import_content(*reader, reader->info());
    ++progress_.unchanged_files;
    progress_.unchanged_bytes += listed.bytes;
    progress_.bytes += listed.bytes;
    CO_TRY(Cid cid, Cid::decode(known.cid()));
    co_return Imported{.cid = std::move(cid), .tsize = known.dag_bytes()};
  }

  Task<Result<Imported>> import_content(FileAccess::Reader& reader, FileAccess::Info file) {
    FileImporter importer(target());
    while (importer.size() < file.bytes) {
      CO_TRY(const Bytes bytes, co_await reader.read(importer.size(), FileAccess::read_bytes_max));
      if (bytes.empty()) co_return fail(ErrorCode::corrupt, "a file is shorter than its entry says");
      CO_TRY_STATUS(co_await importer.write(bytes));
      progress_.bytes += bytes.size();
    }
    CO_TRY(Imported imported, co_await importer.finish());
    proto::Stamp stamp = stamp_of(file);
    stamp.set_cid(imported.cid.bytes());
    stamp.set_dag_bytes(imported.tsize);
    blocks_.writer().add_stamp(std::move(stamp));
    co_return imported;
  }

  RequestBlocks& blocks_;
  FileAccess& files_;
  const std::string user_;
  const TreeImport order_;
  TreeProgress& progress_;
};

class ClusterTreeExport {
 public:
  struct Order {
    std::string user, path;
    std::optional<FileAccess::Info> present;  // what is at the path
    std::string staging;                      // a directory that does not exist yet; empty: nothing is written
    TrackedHidden tracked;
  };

  ClusterTreeExport(RequestBlocks& blocks, Order order, TreeProgress& progress)
      : blocks_(blocks), files_(blocks.repository().store.files()), order_(std::move(order)), progress_(progress) {}

  /// Writes only below the staging directory.
  Task<Status> stage(Cid root) {
    for (TreeWalk walk(blocks_, std::move(root));;) {
      CO_TRY(std::optional<TreeItem> item, co_await walk.next());
      if (!item) break;
      if (item->node.kind == UnixfsNode::Kind::symlink)
        co_return fail(ErrorCode::unsupported, "'{}' is a symbolic link: use `asterism ipfs get` for this tree",
                       item->path);
      CO_TRY_STATUS(co_await stage_item(std::move(*item)));
      CO_TRY_STATUS(check_size());
    }
    while (!open_.empty()) CO_TRY_STATUS(co_await close_directory());
    co_return Status();
  }

  Task<Result<Exported>> apply() {
    Exported done{.kept = std::move(kept_)};
    for (const Change& change : changes_) {
      CO_TRY_STATUS(co_await apply_change(change));
      if (change.staged.empty()) done.removed.push_back(change.target);
    }
    co_return done;
  }

  /// The reverse of what apply() would do.
  std::vector<ClusterChange> changes_of_target() const {
    std::vector<ClusterChange> changes;
    for (const Change& change : changes_) {
      using enum TreeChange::Kind;
      changes.push_back({.path = change.target,
                         .kind = change.staged.empty() ? added
                                 : change.is_present   ? changed
                                                       : removed});
    }
    std::ranges::sort(changes, {}, &ClusterChange::path);
    return changes;
  }

 private:
  struct OpenDirectory {
    std::string path;      // within the tree
    std::string staged{};  // empty: the target has the directory already
    /// The target's entries that the tree has not named so far.
    std::map<std::string, FileAccess::Info> unmatched{};
  };
  struct Change {
    std::string target;
    std::string staged{};  // empty: the target is removed
    bool is_present = true;
    bool is_file_for_file = false;
  };

  std::string target_of(const std::string& path) const {
    return path.empty() ? order_.path : join_path(order_.path, path);
  }

  Status check_size() const {
    if (changes_.size() + kept_.size() + unmatched_entries_ <= TreeImporter::entries_max) return {};
    return fail(ErrorCode::too_large, "{} differs in more than {} entries: check out to a new path", order_.path,
                TreeImporter::entries_max);
  }

  Task<Status> stage_item(TreeItem item) {
    std::optional<FileAccess::Info> present = order_.present;
    if (!item.path.empty()) {
      const size_t slash = item.path.rfind('/');
      const std::string parent = slash == std::string::npos ? "" : item.path.substr(0, slash);
      const std::string name = item.path.substr(slash + 1);
      while (open_.back().path != parent) CO_TRY_STATUS(co_await close_directory());
      if (!open_.back().staged.empty()) co_return co_await write(std::move(item), join_path(open_.back().staged, name));
      const auto entry = open_.back().unmatched.extract(name);
      present = entry ? std::optional(entry.mapped()) : std::nullopt;
      if (entry) --unmatched_entries_;
    }
    const bool is_directory = item.node.kind == UnixfsNode::Kind::directory;
    const bool is_of_same_kind = present && present->directory == is_directory;
    if (is_of_same_kind && is_directory) co_return co_await open_directory(item.path);
    if (is_of_same_kind && present->bytes == item.node.size) {
      CO_TRY(const bool is_unchanged, co_await has_content(target_of(item.path), item.node));
      if (is_unchanged) {
        count_unchanged(item.node.size);
        co_return Status();
      }
    }
    if (present && present->directory) {
      CO_TRY(const bool goes_whole, co_await plan_emptying(item.path));
      if (!goes_whole)
        co_return fail(ErrorCode::already_exists,
                       "a file would replace the directory of {}, which the latest version lacks: "
                       "move it away, or give --hidden",
                       kept_.back());
    }
    const std::string staged = join_path(order_.staging, std::to_string(changes_.size()));
    changes_.push_back({.target = target_of(item.path),
                        .staged = staged,
                        .is_present = present.has_value(),
                        .is_file_for_file = is_of_same_kind});
    co_return co_await write(std::move(item), staged);
  }

  void count_unchanged(uint64_t bytes) {
    ++progress_.files;
    ++progress_.unchanged_files;
    progress_.bytes += bytes;
    progress_.unchanged_bytes += bytes;
  }

  Task<Status> open_directory(std::string path) {
    open_.push_back({.path = path});
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(const FileAccess::Page page, co_await files_.list(order_.user, target_of(path), *after));
      after = page.next;
      open_.back().unmatched.insert(page.entries.begin(), page.entries.end());
      unmatched_entries_ += page.entries.size();
      CO_TRY_STATUS(check_size());
    }
    co_return Status();
  }

  Task<Status> close_directory() {
    const OpenDirectory closed = std::move(open_.back());
    open_.pop_back();
    unmatched_entries_ -= closed.unmatched.size();
    for (const auto& [name, info] : closed.unmatched) CO_TRY_STATUS(co_await plan_removal(closed.path, name, info));
    co_return Status();
  }

  /// For an entry that the tree lacks. The recursion is bounded by the depth of the cluster's paths.
  Task<Status> plan_removal(std::string directory, std::string name, FileAccess::Info entry) {
    if (session_of_staging(name)) co_return Status();
    const std::string path = join_path(directory, name);
    bool goes_whole = true;
    if (name.starts_with('.')) {
      CO_TRY(goes_whole, co_await is_tracked(path));
      if (!goes_whole) kept_.push_back(target_of(path));
    } else if (entry.directory) {
      CO_TRY(goes_whole, co_await plan_emptying(path));
    }
    if (goes_whole) changes_.push_back({.target = target_of(path)});
    co_return check_size();
  }

  /// Yields whether the directory may go as a whole. If not, it has planned the removal of the entries that may go.
  Task<Result<bool>> plan_emptying(std::string path) {
    // A comparison names a directory that the tree lacks, and not its entries.
    if (order_.tracked.all || order_.staging.empty()) co_return true;
    const size_t changes_before = changes_.size(), kept_before = kept_.size();
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(const FileAccess::Page page, co_await files_.list(order_.user, target_of(path), *after));
      after = page.next;
      for (const auto& [name, info] : page.entries) CO_TRY_STATUS(co_await plan_removal(path, name, info));
    }
    if (kept_.size() > kept_before) co_return false;
    changes_.resize(changes_before);
    co_return true;
  }

  Task<Result<bool>> is_tracked(std::string path) {
    if (order_.tracked.all || !order_.tracked.tree) co_return order_.tracked.all;
    CO_TRY(std::vector<std::string> segments, split_path(path));
    const auto found = co_await resolve_path(blocks_, {.root = *order_.tracked.tree, .segments = std::move(segments)});
    if (!found && !is_missing_link(found.error())) co_return fail(found.error());
    co_return found.has_value();
  }

  Task<Result<bool>> has_content(std::string path, UnixfsNode file) {
    CO_TRY(const std::unique_ptr<FileAccess::Reader> reader, co_await files_.open(order_.user, std::move(path)));
    if (reader->info().bytes != file.size) co_return false;
    FileStream stream(blocks_, std::move(file));
    Bytes piece;
    BytesView uncompared;  // the end of `piece`
    for (uint64_t offset = 0; offset < reader->info().bytes;) {
      CO_TRY(const Bytes present, co_await reader->read(offset, FileAccess::read_bytes_max));
      if (present.empty()) co_return false;
      offset += present.size();
      for (BytesView rest = present; !rest.empty();) {
        if (uncompared.empty()) {
          CO_TRY(piece, co_await stream.next());
          uncompared = piece;
        }
        const size_t size = std::min(rest.size(), uncompared.size());
        if (size == 0 || rest.substr(0, size) != uncompared.substr(0, size)) co_return false;
        rest.remove_prefix(size);
        uncompared.remove_prefix(size);
      }
    }
    co_return true;
  }

  Task<Status> write(TreeItem item, std::string staged) {
    const bool is_directory = item.node.kind == UnixfsNode::Kind::directory;
    if (is_directory) open_.push_back({.path = item.path, .staged = staged});
    if (order_.staging.empty()) co_return Status();
    if (is_directory) co_return co_await files_.make_directory(order_.user, std::move(staged));
    CO_TRY(const auto writer, co_await files_.create(order_.user, std::move(staged), {}));
    FileStream stream(blocks_, std::move(item.node));
    while (true) {
      CO_TRY(Bytes bytes, co_await stream.next());
      if (bytes.empty()) break;
      progress_.bytes += bytes.size();
      CO_TRY_STATUS(co_await writer->write(std::move(bytes)));
    }
    ++progress_.files;
    co_return co_await writer->close();
  }

  Task<Status> apply_change(Change change) {
    const std::string& user = order_.user;
    if (change.staged.empty()) co_return co_await files_.remove(user, change.target);
    if (change.is_file_for_file) co_return co_await files_.replace_file(user, change.staged, change.target);
    const Status moved = co_await files_.rename(user, change.staged, change.target, false);
    // A path that was free at the start belongs to whoever has created it since.
    if (moved || moved.error().code != ErrorCode::already_exists || !order_.present) co_return moved;
    CO_TRY_STATUS(co_await files_.remove(user, change.target));
    co_return co_await files_.rename(user, change.staged, change.target, false);
  }

  RequestBlocks& blocks_;
  FileAccess& files_;
  const Order order_;
  TreeProgress& progress_;
  std::vector<OpenDirectory> open_;  // from the root down to the latest item
  size_t unmatched_entries_ = 0;     // of all in open_
  std::vector<Change> changes_;
  std::vector<std::string> kept_;  // paths of the cluster that are not tracked
};

}  // namespace

Task<Result<Imported>> import_cluster_tree(RequestBlocks& blocks, Caller caller, TreeImport order,
                                           TreeProgress& progress) {
  ClusterTreeImport import(blocks, caller.file_user(), std::move(order), progress);
  co_return co_await import.run();
}

Task<Result<Exported>> export_cluster_tree(RequestBlocks& blocks, Caller caller, TreeExport wanted,
                                           TreeProgress& progress) {
  const std::string& path = wanted.path;
  FileAccess& files = blocks.repository().store.files();
  const std::string user = caller.file_user();
  const Result<FileAccess::Info> present = co_await files.find(user, path);
  if (!present && present.error().code != ErrorCode::not_found) co_return fail(present.error());
  if (present && !wanted.replaces)
    co_return fail(ErrorCode::already_exists, "{} exists already: --force replaces it", path);
  if (path == "/") co_return fail(ErrorCode::invalid_argument, "/ cannot be replaced");
  const std::string parent = path.substr(0, path.rfind('/'));
  CO_TRY_STATUS(co_await remove_left_stagings(blocks.repository().store, user, parent));
  CO_TRY_STATUS(co_await blocks.writer().touch(wanted.root.hash));  // this opens the session
  const std::string staging = fmt::format("{}/{}{:016x}", parent, staging_prefix, blocks.writer().session());
  ClusterTreeExport::Order order{
      .user = user, .path = path, .present = {}, .staging = staging, .tracked = wanted.tracked};
  if (present) order.present = *present;
  ClusterTreeExport checkout(blocks, std::move(order), progress);
  const Status staged = co_await checkout.stage(wanted.root);
  Result<Exported> done;
  if (staged)
    done = co_await checkout.apply();
  else
    done = fail(staged.error());
  const Status removed = co_await files.remove(user, staging);
  // The staging directory does not exist if nothing was written.
  if (done && !removed && removed.error().code != ErrorCode::not_found) co_return fail(removed.error());
  co_return done;
}

Task<Result<std::vector<ClusterChange>>> compare_cluster_tree(RequestBlocks& blocks, Caller caller, Cid root,
                                                              std::string path, TrackedHidden tracked,
                                                              TreeProgress& progress) {
  CO_TRY(const FileAccess::Info present, co_await blocks.repository().store.files().find(caller.file_user(), path));
  ClusterTreeExport comparison(blocks,
                               {.user = caller.file_user(),
                                .path = std::move(path),
                                .present = present,
                                .staging = "",
                                .tracked = std::move(tracked)},
                               progress);
  CO_TRY_STATUS(co_await comparison.stage(std::move(root)));
  co_return comparison.changes_of_target();
}

}  // namespace asterism::content
