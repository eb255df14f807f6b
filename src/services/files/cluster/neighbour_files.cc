#include "services/files/cluster/neighbour_files.h"

#include "services/files/cluster/lost_files.h"

namespace asterism {
namespace {

constexpr uint16_t neighbour_directory_mode = 0755, neighbour_private_mode = 0700, others_may_read = 04;

FileAccess::Info info_of(const Names::Entry& entry) {
  return {.directory = entry.kind == Names::Kind::directory,
          .bytes = entry.bytes,
          .id = entry.id,
          .version = entry.version,
          .is_private = (entry.mode & others_may_read) == 0};
}

class NeighbourReader final : public FileAccess::Reader {
 public:
  explicit NeighbourReader(std::unique_ptr<FileReader> reader) : reader_(std::move(reader)) {}
  FileAccess::Info info() const override { return info_of(reader_->entry()); }
  std::vector<FileAccess::Block> blocks() const override {
    std::vector<FileAccess::Block> all;
    for (const FileReader::Part& part : reader_->parts()) all.push_back({part.offset, part.bytes, part.nodes});
    return all;
  }
  Task<Result<Bytes>> read(uint64_t offset, size_t size) override { return reader_->read(offset, size); }

 private:
  std::unique_ptr<FileReader> reader_;
};

class NeighbourWriter final : public FileAccess::Writer {
 public:
  explicit NeighbourWriter(std::shared_ptr<FileWriter> writer) : writer_(std::move(writer)) {}
  Task<Status> write(Bytes bytes) override { return writer_->write(std::move(bytes)); }
  Task<Status> close() override { return writer_->close(); }

 private:
  std::shared_ptr<FileWriter> writer_;
};

}  // namespace

NeighbourFiles::NeighbourFiles(ServiceContext& context, ClusterFiles& files, HttpStreamHandler s3)
    : context_(context), files_(files), s3_(std::move(s3)) {
  context.neighbours.files = this;
}

Task<Status> NeighbourFiles::check_stretch() { return check_nothing_is_coded(files_); }

Task<Status> NeighbourFiles::make_buckets_directory() {
  constexpr uint16_t mode_for_all_users = 01777;
  return files_.make_directory(FileUser::named("root"), "/buckets", mode_for_all_users, true);
}

Result<FileUser> NeighbourFiles::file_user(const std::string& name) const {
  TRY(const std::optional<Principal> role, acting_role(context_.access, context_.logins != nullptr, name));
  return role ? FileUser::of(*role) : FileUser::named(name.empty() ? "root" : name);
}

Task<Result<FileAccess::Info>> NeighbourFiles::find(std::string user, std::string path) {
  CO_TRY(FileUser acting, file_user(user));
  CO_TRY(const Names::Entry entry, co_await files_.find(std::move(acting), std::move(path)));
  co_return info_of(entry);
}

Task<Result<FileAccess::Page>> NeighbourFiles::list(std::string user, std::string path, std::string after) {
  CO_TRY(FileUser acting, file_user(user));
  CO_TRY(const Names::Page listed,
         co_await files_.list(std::move(acting), std::move(path), std::move(after), Names::page_entries_max));
  Page page;
  for (const auto& [name, entry] : listed.entries)
    if (entry.kind == Names::Kind::directory || entry.kind == Names::Kind::file)
      page.entries.emplace_back(name, info_of(entry));
  if (listed.more && !listed.entries.empty()) page.next = listed.entries.back().first;
  co_return page;
}

Task<Result<std::unique_ptr<FileAccess::Reader>>> NeighbourFiles::open(std::string user, std::string path) {
  CO_TRY(FileUser acting, file_user(user));
  CO_TRY(auto reader, co_await files_.open(std::move(acting), std::move(path)));
  co_return std::make_unique<NeighbourReader>(std::move(reader));
}

Task<Result<std::unique_ptr<FileAccess::Writer>>> NeighbourFiles::create(std::string user, std::string path,
                                                                         Creation creation) {
  CO_TRY(FileUser acting, file_user(user));
  acting.fence = {creation.fence.writer, creation.fence.epoch};
  const Files::Creation how{.copies = creation.copies, .parents = true, .replace = creation.replace};
  CO_TRY(auto writer, co_await files_.create(std::move(acting), std::move(path), how));
  co_return std::make_unique<NeighbourWriter>(std::move(writer));
}

Task<Result<FileAccess::Info>> NeighbourFiles::write_at(std::string user, std::string path, uint64_t offset,
                                                        Bytes bytes) {
  if (bytes.empty()) co_return co_await find(std::move(user), std::move(path));
  CO_TRY(FileUser acting, file_user(user));
  Files::Edit edit{.ranges = {{offset, bytes.size()}}, .length = {}};
  const auto next = [&bytes]() -> Task<Result<Bytes>> { co_return std::exchange(bytes, {}); };
  CO_TRY(const Names::Entry entry, co_await files_.edit(std::move(acting), std::move(path), std::move(edit), next));
  co_return info_of(entry);
}

Task<Result<FileAccess::Info>> NeighbourFiles::clone(std::string user, std::string path, std::string to) {
  static_assert(services_path == Names::services_path);
  CO_TRY(FileUser acting, file_user(user));
  CO_TRY(const Names::Entry entry, co_await files_.clone(std::move(acting), std::move(path), std::move(to)));
  co_return info_of(entry);
}

Task<Status> NeighbourFiles::make_directory(std::string user, std::string path) {
  CO_TRY(FileUser acting, file_user(user));
  co_return co_await files_.make_directory(std::move(acting), std::move(path), neighbour_directory_mode, true);
}

Task<Status> NeighbourFiles::make_private_directory(std::string user, std::string path) {
  CO_TRY(FileUser acting, file_user(user));
  co_return co_await files_.make_directory(std::move(acting), std::move(path), neighbour_private_mode, true);
}

Task<Status> NeighbourFiles::rename(std::string user, std::string from, std::string to, bool replace) {
  CO_TRY(FileUser acting, file_user(user));
  co_return co_await files_.rename(std::move(acting), std::move(from), std::move(to), replace);
}

Task<Status> NeighbourFiles::replace_file(std::string user, std::string from, std::string to) {
  constexpr uint16_t writing = 2, setting_ids = 06000;
  CO_TRY(const FileUser acting, file_user(user));
  CO_TRY(const Names::Entry old, co_await files_.find(acting, to));
  if (old.owner != acting.name) CO_TRY_STATUS(co_await files_.check_access(acting, to, writing));
  CO_TRY(const Names::Entry fresh, co_await files_.find(acting, from));
  if (fresh.kind != Names::Kind::file || fresh.owner != acting.name)
    co_return fail(ErrorCode::unauthorized, "{} is no file of {}", from, acting.name);
  // As after a write, only an administrator's content keeps the bits that set ids.
  const auto mode = static_cast<uint16_t>(acting.administrator ? old.mode : old.mode & ~setting_ids);
  const FileUser root = FileUser::named("root");
  const std::string by_id = Names::path_by_id(fresh.id);
  if (old.kind == Names::Kind::file && mode != fresh.mode) CO_TRY_STATUS(co_await files_.set_mode(root, by_id, mode));
  if (old.kind == Names::Kind::file && (old.owner != fresh.owner || old.group != fresh.group))
    CO_TRY_STATUS(co_await files_.set_owner(root, by_id, old.owner, old.group));
  co_return co_await files_.rename(acting, std::move(from), std::move(to), true);
}

Task<Status> NeighbourFiles::remove(std::string user, std::string path, Fence fence) {
  CO_TRY(FileUser acting, file_user(user));
  acting.fence = {fence.writer, fence.epoch};
  co_return co_await files_.remove(std::move(acting), std::move(path), true);
}

}  // namespace asterism
