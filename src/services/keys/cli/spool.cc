#include "services/keys/cli/spool.h"

#include "engine/runtime/real/process.h"

namespace asterism {

Result<Spool> Spool::create(Random& random) {
  const std::string folder = environment("TMPDIR").value_or("/tmp");
  const std::string path = fmt::format("{}/asterism-import-{:x}", folder, random.next());
  TRY(Descriptor file, open_file(path, OpenMode::create));
  TRY_STATUS(unlink_file(path));
  return Spool(std::move(file), fmt::format("a temporary file in {} (TMPDIR names another folder)", folder));
}

Status Spool::append(Bytes bytes) {
  const size_t size = bytes.size();
  TRY_STATUS(write_all(file_.get(), {Buffer(std::move(bytes))}, words_));
  size_ += size;
  return {};
}

Result<Bytes> Spool::take(uint64_t bytes_max) {
  if (taken_ == size_) return Bytes();
  TRY(Bytes bytes, read_file_at(file_.get(), taken_, std::min(bytes_max, size_ - taken_), words_));
  taken_ += bytes.size();
  if (taken_ < size_) return bytes;
  taken_ = size_ = 0;
  TRY_STATUS(truncate_file(file_.get(), 0, words_));
  return bytes;
}

}  // namespace asterism
