// The hashes of torrents: SHA-1 for v1, and Merkle trees of SHA-256 for v2 (BEP 52). Pure.
#pragma once

#include <vector>

#include "engine/base/digest.h"

namespace asterism::swarms {

inline constexpr size_t sha1_bytes = 20, sha256_bytes = 32;
/// The unit of requests, of metadata, and of a Merkle tree's leaves.
inline constexpr uint32_t block_bytes = 16 << 10;

/// The root over the blocks of `data`, with leaves of zeros up to `blocks`, which is a power of two.
Bytes merkle_root(BytesView data, size_t blocks);
/// All layers from a file's hashes of pieces up to its root, each padded to a power of two.
std::vector<Bytes> merkle_layers(Bytes piece_layer, uint32_t piece_bytes);

}  // namespace asterism::swarms
