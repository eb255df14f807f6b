#include "content/repository/cluster_tree.h"

#include "content/unixfs/content_path.h"
#include "content/unixfs/directory_importer.h"
#include "content/unixfs/file_stream.h"
#include "content/unixfs/listing.h"
#include "content/unixfs/tree_importer.h"

namespace asterism::content {

namespace {

/// A smaller file lies in its entry, so that a clone would copy it too.
constexpr uint64_t copied_bytes_max = 64 << 10;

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
      std::erase_if(page.entries, [&](const auto& each) { return each.first.starts_with('.') && !order_.with_hidden; });
      std::vector<proto::Stamp> queries;
      for (const auto& [name, info] : page.entries) queries.push_back(stamp_of(info));
      CO_TRY(const auto stamps, co_await blocks_.writer().use_stamps(std::move(queries)));
      for (size_t place = 0; place < page.entries.size(); ++place) {
        const auto& [name, info] = page.entries[place];
        const std::string below = (path == "/" ? "" : path) + "/" + name;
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

Task<Status> write_file(RequestBlocks& blocks, std::string user, TreeItem item, TreeProgress& progress) {
  CO_TRY(const auto writer, co_await blocks.repository().store.files().create(std::move(user), item.path, {}));
  FileStream stream(blocks, std::move(item.node));
  while (true) {
    CO_TRY(Bytes bytes, co_await stream.next());
    if (bytes.empty()) break;
    progress.bytes += bytes.size();
    CO_TRY_STATUS(co_await writer->write(std::move(bytes)));
  }
  ++progress.files;
  co_return co_await writer->close();
}

Task<Status> write_tree(RequestBlocks& blocks, std::string user, Cid root, std::string path, TreeProgress& progress) {
  TreeWalk walk(blocks, std::move(root));
  while (true) {
    CO_TRY(std::optional<TreeItem> item, co_await walk.next());
    if (!item) co_return Status();
    if (item->node.kind == UnixfsNode::Kind::symlink)
      co_return fail(ErrorCode::unsupported, "'{}' is a symbolic link: use `asterism ipfs get` for this tree",
                     item->path);
    item->path = item->path.empty() ? path : join_path(path, item->path);
    if (item->node.kind == UnixfsNode::Kind::directory) {
      CO_TRY_STATUS(co_await blocks.repository().store.files().make_directory(user, item->path));
    } else {
      CO_TRY_STATUS(co_await write_file(blocks, user, std::move(*item), progress));
    }
  }
}

}  // namespace

Task<Result<Imported>> import_cluster_tree(RequestBlocks& blocks, Caller caller, TreeImport order,
                                           TreeProgress& progress) {
  ClusterTreeImport import(blocks, caller.file_user(), std::move(order), progress);
  co_return co_await import.run();
}

Task<Status> export_cluster_tree(RequestBlocks& blocks, Caller caller, Cid root, std::string path, bool replaces,
                                 TreeProgress& progress) {
  FileAccess& files = blocks.repository().store.files();
  const std::string user = caller.file_user();
  const Result<FileAccess::Info> present = co_await files.find(user, path);
  if (!present && present.error().code != ErrorCode::not_found) co_return fail(present.error());
  if (present && !replaces) co_return fail(ErrorCode::already_exists, "{} exists already: --force replaces it", path);
  if (path == "/") co_return fail(ErrorCode::invalid_argument, "/ cannot be replaced");
  const std::string beside =
      fmt::format("{}/.checkout-{:016x}", path.substr(0, path.rfind('/')), blocks.repository().context.random.next());
  const std::string written = beside + "-new", replaced = beside + "-old";
  Status done = co_await write_tree(blocks, user, std::move(root), written, progress);
  if (done && present) done = co_await files.rename(user, path, replaced, false);
  if (!done) {
    (void)co_await files.remove(user, written);
    co_return done;
  }
  CO_TRY_STATUS(co_await files.rename(user, written, path, false));
  if (present) CO_TRY_STATUS(co_await files.remove(user, replaced));
  co_return Status();
}

}  // namespace asterism::content
