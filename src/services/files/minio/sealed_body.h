// The bodies of MinIO's requests of administration, which are encrypted with the sender's secret. Pure.
//
// A body is a salt of 32 bytes, a byte that names the algorithms, a nonce of 8 bytes, and chunks of 16 KiB with a tag
// each.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::minio {

/// Only bodies of one chunk are accepted.
inline constexpr size_t sealed_body_bytes_max = 16 << 10;

/// Decrypts the body, which takes a tenth of a second and 64 MiB. Errors: invalid_argument; overloaded; internal.
Result<Bytes> open_sealed_body(BytesView body, BytesView secret);

}  // namespace asterism::minio
