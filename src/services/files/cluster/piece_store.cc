#include "services/files/cluster/piece_store.h"

#include <algorithm>

#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/runtime/io.h"

namespace asterism {

namespace {

constexpr uint32_t format_version = 1;
constexpr BytesView magic = "asterism piece\r\n";
/// The disk writes while the rest of a piece arrives, instead of all in finish().
constexpr uint64_t write_back_bytes = 2 << 20;
constexpr size_t checksum_bytes = sizeof(uint32_t);
// The trailer: magic, u32 version, u64 bytes of the piece, u32 CRC-32C of the checksums and of the trailer before it.
constexpr size_t trailer_bytes = magic.size() + sizeof(uint32_t) + sizeof(uint64_t) + sizeof(uint32_t);

std::string folder_of(uint64_t piece) { return fmt::format("{}/{:x}", files_folder, piece / PieceStore::folder_ids); }
std::string path_of(uint64_t piece) { return fmt::format("{}/{:x}", folder_of(piece), piece); }

uint64_t chunks_of(uint64_t bytes) { return (bytes + PieceStore::chunk_bytes - 1) / PieceStore::chunk_bytes; }

std::unexpected<Error> damaged(uint64_t piece) {
  return fail(ErrorCode::corrupt, "the copy of piece {} on this node is damaged", piece);
}

}  // namespace

Task<Status> PieceStore::begin(uint64_t piece) {
  if (open_.size() >= open_max) co_return fail(ErrorCode::overloaded, "{} pieces are being written here", open_max);
  const auto made = open_[piece] = std::make_shared<Open>();
  made->busy = true;
  const uint64_t folder = piece / folder_ids;
  Status status;
  if (!folders_.contains(folder)) {
    status = co_await make_directory(disk_, folder_of(piece));
    if (status && folders_.empty()) status = co_await sync_directory(disk_, "");
    if (status) status = co_await sync_directory(disk_, files_folder);
    if (status) folders_.insert(folder);
  }
  if (status) {
    auto file = co_await asterism::open(disk_, path_of(piece), OpenMode::create);
    // Either a crash left a part of it, or this write is late, and the piece came from another node meanwhile.
    if (!file && file.error().code == ErrorCode::already_exists && !co_await load(piece)) {
      (void)co_await asterism::remove(disk_, path_of(piece));
      file = co_await asterism::open(disk_, path_of(piece), OpenMode::create);
    }
    if (file)
      made->file = std::move(*file);
    else
      status = fail(std::move(file.error()));
  }
  made->busy = false;
  if (!status) open_.erase(piece);
  co_return status;
}

Task<Status> PieceStore::write(uint64_t piece, uint64_t offset, Buffers bytes) {
  if (!open_.contains(piece)) {
    if (offset != 0) co_return fail(ErrorCode::invalid_argument, "piece {} is not being written here", piece);
    CO_TRY_STATUS(co_await begin(piece));
  }
  const auto open = open_[piece];
  if (open->busy || offset != open->bytes)
    co_return fail(ErrorCode::invalid_argument, "piece {} goes on at byte {}, not {}", piece, open->bytes, offset);
  const size_t size = asterism::size_of(bytes);
  if (offset + size > piece_bytes_max)
    co_return fail(ErrorCode::too_large, "a piece has at most {} bytes", piece_bytes_max);
  open->idle_turns = 0;
  if (size == 0) co_return Status();

  for (BytesView left : bytes) {
    while (!left.empty()) {
      const size_t begun = open->bytes % chunk_bytes;
      const BytesView part = left.substr(0, chunk_bytes - begun);
      open->last_checksum = crc32c(part, begun == 0 ? 0 : open->last_checksum);
      open->bytes += part.size();
      if (open->bytes % chunk_bytes == 0) ByteWriter(open->checksums).u32_be(open->last_checksum);
      left.remove_prefix(part.size());
    }
  }
  open->busy = true;
  const Status written = co_await append(*open->file, std::move(bytes));
  open->busy = false;
  if (written && offset / write_back_bytes != open->bytes / write_back_bytes) open->file->write_back();
  if (!written) co_await abandon(piece);
  co_return written;
}

Task<Status> PieceStore::finish(uint64_t piece) {
  const auto found = open_.find(piece);
  if (found == open_.end() || found->second->busy)
    co_return fail(ErrorCode::not_found, "piece {} is not being written here", piece);
  const auto open = found->second;
  open->busy = true;
  Bytes end = std::move(open->checksums);
  ByteWriter out(end);
  if (open->bytes % chunk_bytes != 0) out.u32_be(open->last_checksum);
  out.raw(magic);
  out.u32_be(format_version);
  out.u64_be(open->bytes);
  out.u32_be(crc32c(end));
  Status status = co_await append_synced(*open->file, std::move(end));
  if (status) status = co_await sync_directory(disk_, folder_of(piece));
  if (!status) {
    co_await abandon(piece);
    co_return status;
  }
  if (open_.erase(piece) == 0) co_return fail(ErrorCode::closed, "piece {} was given up while it was finished", piece);
  co_return Status();
}

Task<Status> PieceStore::make_durable(uint64_t piece) {
  CO_TRY_STATUS(co_await open(piece));
  CO_TRY(const auto file, co_await asterism::open(disk_, path_of(piece), OpenMode::append));
  CO_TRY_STATUS(co_await sync(*file));
  co_return co_await sync_directory(disk_, folder_of(piece));
}

Task<void> PieceStore::abandon(uint64_t piece) {
  open_.erase(piece);
  (void)co_await asterism::remove(disk_, path_of(piece));
}

Task<void> PieceStore::abandon_idle() {
  std::vector<uint64_t> idle;
  // A call that was cancelled has left its piece busy, but has let go of it.
  for (const auto& [piece, open] : open_)
    if (open.use_count() == 1 && ++open->idle_turns > idle_turns_max) idle.push_back(piece);
  for (const uint64_t piece : idle) co_await abandon(piece);
}

Task<Result<std::shared_ptr<PieceStore::Readable>>> PieceStore::open(uint64_t piece) {
  if (const auto known = readable_.find(piece); known != readable_.end()) {
    recent_.splice(recent_.begin(), recent_, std::ranges::find(recent_, piece));
    co_return known->second;
  }
  if (open_.contains(piece)) co_return fail(ErrorCode::not_found, "piece {} is still being written", piece);
  CO_TRY(auto loaded, co_await load(piece));
  if (readable_.emplace(piece, loaded).second) recent_.push_front(piece);
  if (recent_.size() > readable_max) {
    readable_.erase(recent_.back());
    recent_.pop_back();
  }
  co_return loaded;
}

Task<Result<std::shared_ptr<PieceStore::Readable>>> PieceStore::load(uint64_t piece) {
  auto loaded = std::make_shared<Readable>();
  CO_TRY(loaded->file, co_await asterism::open(disk_, path_of(piece), OpenMode::read));
  File& file = *loaded->file;
  if (file.size() < trailer_bytes) co_return damaged(piece);
  CO_TRY(const Bytes trailer, co_await read_at(file, file.size() - trailer_bytes, trailer_bytes));
  ByteReader in(trailer);
  const bool known = in.raw(magic.size()) == magic && in.u32_be() == format_version;
  loaded->bytes = in.u64_be();
  const uint32_t checksum = in.u32_be();
  if (!known || in.failed() || loaded->bytes > piece_bytes_max) co_return damaged(piece);
  const uint64_t checksums = chunks_of(loaded->bytes) * checksum_bytes;
  if (file.size() != loaded->bytes + checksums + trailer_bytes) co_return damaged(piece);
  CO_TRY(loaded->checksums, co_await read_at(file, loaded->bytes, checksums));
  const BytesView before_checksum = BytesView(trailer).substr(0, trailer_bytes - sizeof(uint32_t));
  if (crc32c(before_checksum, crc32c(loaded->checksums)) != checksum) co_return damaged(piece);
  co_return loaded;
}

Task<Result<Bytes>> PieceStore::read(uint64_t piece, uint64_t offset, size_t size) {
  CO_TRY(const auto loaded, co_await open(piece));
  if (offset >= loaded->bytes) co_return Bytes();
  const uint64_t end = std::min(loaded->bytes, offset + size);
  const uint64_t begin = offset - offset % chunk_bytes;
  const uint64_t checked_end = std::min(loaded->bytes, chunks_of(end) * chunk_bytes);
  CO_TRY(Bytes bytes, co_await read_at(*loaded->file, begin, checked_end - begin));
  if (bytes.size() != checked_end - begin) co_return damaged(piece);
  const char* checksum = loaded->checksums.data() + begin / chunk_bytes * checksum_bytes;
  for (BytesView left = bytes; !left.empty(); checksum += checksum_bytes) {
    const BytesView chunk = left.substr(0, chunk_bytes);
    if (crc32c(chunk) != load_big_endian<uint32_t>(checksum)) co_return damaged(piece);
    left.remove_prefix(chunk.size());
  }
  bytes.resize(end - begin);
  bytes.erase(0, offset - begin);
  co_return bytes;
}

Task<Result<uint64_t>> PieceStore::size_of(uint64_t piece) {
  CO_TRY(const auto loaded, co_await open(piece));
  co_return loaded->bytes;
}

Task<Result<uint64_t>> PieceStore::digest(uint64_t piece) {
  CO_TRY(const auto loaded, co_await open(piece));
  co_return loaded->bytes << 32 | crc32c(loaded->checksums);
}

void PieceStore::forget(uint64_t piece) {
  if (readable_.erase(piece) > 0) std::erase(recent_, piece);
}

Task<Status> PieceStore::remove(uint64_t piece) {
  forget(piece);
  co_return co_await asterism::remove(disk_, path_of(piece));
}

std::string PieceStore::aside_path(uint64_t piece) { return path_of(piece) + ".damaged"; }

Task<Status> PieceStore::set_aside(uint64_t piece) {
  forget(piece);
  co_return co_await rename(disk_, path_of(piece), aside_path(piece));
}

Task<Result<std::vector<uint64_t>>> PieceStore::folders() {
  std::vector<uint64_t> found;
  const auto entries = co_await asterism::list(disk_, files_folder);
  if (!entries && entries.error().code == ErrorCode::not_found) co_return found;
  if (!entries) co_return fail(entries.error());
  for (const DirectoryEntry& entry : *entries)
    if (const auto number = parse_as<uint64_t>(entry.name, 16); number && entry.directory) found.push_back(*number);
  std::ranges::sort(found);
  co_return found;
}

Task<Result<std::vector<PieceStore::Stored>>> PieceStore::list(uint64_t folder) {
  CO_TRY(const auto entries, co_await asterism::list(disk_, folder_of(folder * folder_ids)));
  std::vector<Stored> found;
  for (const DirectoryEntry& entry : entries)
    if (const auto piece = parse_as<uint64_t>(entry.name, 16); piece && !entry.directory)
      found.push_back({*piece, entry.size});
  std::ranges::sort(found, {}, &Stored::piece);
  co_return found;
}

}  // namespace asterism
