#include "services/content/unixfs/import_options.h"

#include <charconv>

#include "services/content/unixfs/hamt.h"

namespace asterism::content {

Result<ImportOptions> ImportOptions::of_profile(std::string_view name) {
  if (name == "unixfs-v0-2015") return ImportOptions();
  if (name == "unixfs-v1-2025")
    return ImportOptions{.cid_version = 1,
                         .raw_leaves = true,
                         .chunk_bytes = 1 << 20,
                         .file_links_max = 1024,
                         .hamt_estimation = Estimation::block};
  return fail(ErrorCode::invalid_argument, "{:?} is no profile: use unixfs-v0-2015 or unixfs-v1-2025", name);
}

Status ImportOptions::set_chunker(std::string_view chunker) {
  constexpr std::string_view fixed = "size-";
  if (chunker.empty() || chunker == "default") {
    chunk_bytes = ImportOptions().chunk_bytes;
    return {};
  }
  if (chunker.starts_with("rabin") || chunker == "buzhash")
    return fail(ErrorCode::unsupported, "the chunker {:?} is not supported: use size-N", chunker);
  if (chunker.starts_with(fixed)) {
    const auto [end, error] = std::from_chars(chunker.begin() + fixed.size(), chunker.end(), chunk_bytes);
    if (error == std::errc() && end == chunker.end()) return {};
  }
  return fail(ErrorCode::invalid_argument, "unrecognized chunker option: {:?}", chunker);
}

Status ImportOptions::check() const {
  constexpr ErrorCode invalid = ErrorCode::invalid_argument;
  if (cid_version > 1) return fail(invalid, "unknown CID version: {}", cid_version);
  if (hash != hash_function::sha2_256) {
    if (cid_version == 0) return fail(invalid, "CIDv0 only supports sha2-256");
    TRY_STATUS(Multihash::of(hash, ""));
  }
  if (chunk_bytes == 0) return fail(invalid, "chunker size must be greater than 0");
  if (chunk_bytes > chunk_bytes_max)
    return fail(invalid, "chunker parameters may not exceed the maximum chunk size of {}", chunk_bytes_max);
  if (file_links_max < 2 || file_links_max > file_links_limit)
    return fail(invalid, "max-file-links must be from 2 to {}", file_links_limit);
  if (!is_hamt_fanout(hamt_fanout)) return fail(invalid, "HAMT fanout must be a power of 2 from 8 to 1024");
  if (inline_limit > Multihash::digest_bytes_max)
    return fail(invalid, "inline-limit {} exceeds maximum allowed size of {} bytes", *inline_limit,
                Multihash::digest_bytes_max);
  return {};
}

Result<Cid> ImportOptions::cid_of(uint64_t codec, BytesView block) const {
  if (block.size() > block_bytes_max)
    return fail(ErrorCode::too_large, "a block would have {} bytes, and the limit is {}", block.size(),
                block_bytes_max);
  const bool is_inline = inline_limit && block.size() <= *inline_limit;
  TRY(Multihash digest, Multihash::of(is_inline ? hash_function::identity : hash, block));
  const bool is_v0 = cid_version == 0 && codec == codec::dag_pb && !is_inline;
  return Cid{.version = static_cast<uint8_t>(is_v0 ? 0 : 1), .codec = codec, .hash = std::move(digest)};
}

}  // namespace asterism::content
