#include "services/swarms/peer/metadata_fetch.h"

#include <algorithm>

namespace asterism::swarms {

constexpr size_t hashes_requested_max = 512;

static size_t layer_hashes(const Metainfo& torrent, const TorrentFile& file) {
  return file.bytes > torrent.piece_bytes ? (file.bytes + torrent.piece_bytes - 1) / torrent.piece_bytes : 0;
}

std::optional<size_t> MetadataFetch::next_block() const {
  return info_.size() < info_bytes_ ? std::optional(info_.size() / block_bytes) : std::nullopt;
}

Status MetadataFetch::take_block(size_t number, BytesView bytes) {
  if (next_block() != number || bytes.size() != std::min<size_t>(block_bytes, info_bytes_ - info_.size()))
    return fail(ErrorCode::corrupt, "the peer sent metadata that was not requested");
  info_ += bytes;
  if (next_block()) return {};
  if ((!link_.hash_v1.empty() && sha1(info_) != link_.hash_v1) ||
      (!link_.hash_v2.empty() && sha256(info_) != link_.hash_v2))
    return fail(ErrorCode::corrupt, "the peer sent the metadata of another torrent");
  TRY(draft_, parse_metainfo("d4:info" + info_ + "e", true));
  return {};
}

std::optional<Bytes> MetadataFetch::next_hash_request() {
  for (; draft_ && draft_->piece_hashes.empty() && file_ < draft_->files.size(); ++file_) {
    const TorrentFile& file = draft_->files[file_];
    const size_t all = layer_hashes(*draft_, file), known = file.layer.size() / sha256_bytes;
    if (known == all) continue;
    hash_request_ = file.root;
    ByteWriter out(hash_request_);
    out.u32_be(std::countr_zero(draft_->piece_bytes / block_bytes));
    out.u32_be(static_cast<uint32_t>(known));
    out.u32_be(static_cast<uint32_t>(std::min(hashes_requested_max, std::bit_ceil(all))));
    out.u32_be(0);  // no proofs: the whole layer is compared with the root
    return hash_request_;
  }
  return std::nullopt;
}

Status MetadataFetch::take_hashes(BytesView payload) {
  if (hash_request_.empty() || !payload.starts_with(hash_request_))
    return fail(ErrorCode::corrupt, "the peer sent hashes that were not requested");
  payload.remove_prefix(hash_request_.size());
  hash_request_.clear();
  TorrentFile& file = draft_->files[file_];
  const size_t size =
      std::min(hashes_requested_max * sha256_bytes, layer_hashes(*draft_, file) * sha256_bytes - file.layer.size());
  if (payload.size() < size) return fail(ErrorCode::corrupt, "the peer sent too few hashes");
  file.layer += payload.substr(0, size);
  return {};
}

Result<Metainfo> MetadataFetch::finish() {
  draft_->link.trackers = link_.trackers;
  draft_->link.web_seeds = link_.web_seeds;
  auto whole = parse_metainfo(draft_->encode());
  if (!whole) return fail(ErrorCode::corrupt, "{}", whole.error().message);
  return whole;
}

}  // namespace asterism::swarms
