#include "front/service/backup_stream.h"

#include "engine/base/buffer.h"
#include "engine/base/hash.h"

namespace asterism {

void append_backup_record(Bytes& out, std::string_view item, BytesView value) {
  ByteWriter writer(out);
  writer.sized(item);
  writer.sized(value);
}

void BackupDecoder::feed(Bytes bytes) {
  bytes_.erase(0, std::exchange(decoded_, 0));
  if (bytes_.empty())
    bytes_ = std::move(bytes);
  else
    bytes_ += bytes;
}

Result<std::optional<BackupRecordView>> BackupDecoder::next() {
  const BytesView rest = BytesView(bytes_).substr(decoded_);
  ByteReader in(rest);
  const BytesView item = in.sized();
  const BytesView value = in.sized();
  if (!in.failed()) {
    decoded_ += rest.size() - in.remaining();
    return BackupRecordView{.item = item, .value = value};
  }
  if (rest.size() > backup_record_bytes_max + 2 * varint_bytes_max)
    return fail(ErrorCode::corrupt, "a record of the backup has more than {} MiB", backup_record_bytes_max >> 20);
  return std::nullopt;
}

Status BackupDecoder::finish() const {
  if (decoded_ < bytes_.size()) return fail(ErrorCode::corrupt, "a part of the backup ends within a record");
  return {};
}

void BackupChunker::add(std::string_view item, BytesView value) {
  const size_t begin = open_.size();
  append_backup_record(open_, item, value);
  const BytesView record = BytesView(open_).substr(begin);
  // Each byte of the record has one chance in bytes_usual to end the chunk.
  const bool ends = open_.size() >= bytes_min && xxh3(record) % bytes_usual < record.size();
  size_t taken = 0;
  for (; open_.size() - taken > bytes_max; taken += bytes_max) ended_.emplace_back(open_, taken, bytes_max);
  open_.erase(0, taken);
  if (ends) cut();
}

void BackupChunker::cut() {
  if (open_.empty()) return;
  // The copy has no spare room, and the open chunk keeps its mapped pages.
  ended_.push_back(pooled_room(open_.size()));
  ended_.back() += open_;
  open_.clear();
}

std::optional<Bytes> BackupChunker::take() {
  if (ended_.empty()) return std::nullopt;
  Bytes chunk = std::move(ended_.front());
  ended_.pop_front();
  return chunk;
}

Bytes BackupPair::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.sized(key);
  out.raw(value);
  return bytes;
}

Result<BackupPair> BackupPair::decode(BytesView bytes) {
  ByteReader in(bytes);
  const BytesView key = in.sized();
  if (in.failed()) return fail(ErrorCode::corrupt, "a key in the backup is malformed");
  return BackupPair{.key = key, .value = in.rest()};
}

}  // namespace asterism
