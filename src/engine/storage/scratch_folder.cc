#include "engine/storage/scratch_folder.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <charconv>

namespace asterism {

static Status scratch_status(const rocksdb::Status& status) {
  if (status.ok()) return {};
  return fail(status.IsNoSpace() ? ErrorCode::no_space : ErrorCode::io, "a temporary file: {}", status.ToString());
}

static Result<uint64_t> free_bytes_at(rocksdb::Env& env, const std::string& path) {
  uint64_t bytes = 0;
  TRY_STATUS(scratch_status(env.GetFileSystem()->GetFreeSpace(path, {}, &bytes, nullptr)));
  return bytes;
}

ScratchFolder::ScratchFolder(Disk& disk, const std::string& path, uint64_t bytes_max)
    : disk_(disk), env_(*disk.rocksdb_env()), path_(disk.rocksdb_path(path)), bytes_max_(bytes_max) {
  // Most often there is no folder.
  if (!env_.GetChildren(path_, &leftovers_).ok()) leftovers_.clear();
  for (const std::string& name : leftovers_) {
    uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    next_number_ = std::max<uint64_t>(next_number_, number + 1);
  }
}

void ScratchFolder::remove_leftovers() const {
  for (const std::string& name : leftovers_) (void)env_.DeleteFile(path_ + "/" + name);
}

void ScratchFolder::keep_free(uint64_t bytes) {
  free_bytes_min_ = bytes;
  disk_.free_space([&env = env_, root = disk_.rocksdb_path(""), reserved = reserved_bytes_](Result<uint64_t> usable) {
    const Result<uint64_t> all = free_bytes_at(env, root);
    if (usable && all) *reserved = *all - std::min(*all, *usable);
  });
}

Status ScratchFolder::claim(uint64_t bytes) {
  TRY(const uint64_t free_bytes, free_bytes_at(env_, path_));
  if (free_bytes < *reserved_bytes_ + free_bytes_min_ + bytes)
    return fail(ErrorCode::no_space, "the disk has no room for temporary files: {} MiB of it must stay free",
                free_bytes_min_ >> 20);
  if (bytes_.fetch_add(bytes) + bytes > bytes_max_) {
    bytes_ -= bytes;
    return fail(ErrorCode::overloaded, "the temporary files of this node have reached their limit of {} MiB",
                bytes_max_ >> 20);
  }
  written_bytes_ += bytes;
  return {};
}

struct ScratchFile::Handles {
  std::unique_ptr<rocksdb::FSWritableFile> writer;
  std::unique_ptr<rocksdb::FSRandomAccessFile> reader;
};

Result<std::unique_ptr<ScratchFile>> ScratchFolder::create() {
  rocksdb::FileOptions options;
  options.use_mmap_writes = false;
  TRY_STATUS(scratch_status(env_.CreateDirIfMissing(path_)));
  std::unique_ptr<ScratchFile> file(new ScratchFile(*this, fmt::format("{}/{}", path_, next_number_++)));
  rocksdb::FileSystem& files = *env_.GetFileSystem();
  TRY_STATUS(scratch_status(files.NewWritableFile(file->path_, options, &file->handles_->writer, nullptr)));
  TRY_STATUS(scratch_status(files.NewRandomAccessFile(file->path_, options, &file->handles_->reader, nullptr)));
  return file;
}

ScratchFile::ScratchFile(ScratchFolder& folder, std::string path)
    : folder_(folder), path_(std::move(path)), handles_(std::make_unique<Handles>()) {}

ScratchFile::~ScratchFile() {
  *handles_ = {};
  // A file that stays is a leftover at the next start.
  (void)folder_.env_.DeleteFile(path_);
  folder_.bytes_ -= claimed_bytes_;
}

Status ScratchFile::append(BytesView bytes) {
  TRY_STATUS(folder_.claim(bytes.size()));
  claimed_bytes_ += bytes.size();
  return scratch_status(handles_->writer->Append({bytes.data(), bytes.size()}, {}, nullptr));
}

Status ScratchFile::read(uint64_t offset, size_t size, Bytes& out) const {
  out.resize(size);
  rocksdb::Slice found;
  TRY_STATUS(scratch_status(handles_->reader->Read(offset, size, {}, &found, out.data(), nullptr)));
  if (found.size() != size || found.data() != out.data()) return fail(ErrorCode::io, "{} has lost bytes", path_);
  return {};
}

}  // namespace asterism
