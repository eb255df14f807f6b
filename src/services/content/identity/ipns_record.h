// IPNS records: a signed statement that a name leads to a path. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/content/identity/peer_id.h"

namespace asterism::content {

struct IpnsRecord {
  static constexpr size_t bytes_max = 10 << 10;

  std::string value;  // "/ipfs/…" or "/ipns/…"
  uint64_t sequence = 0;
  WallTime valid_until{};
  Duration ttl{};

  bool operator==(const IpnsRecord&) const = default;
};

/// With the signatures of both versions, as Kubo writes it.
Bytes sign_record(const PrivateKey& key, const IpnsRecord& record);
/// Checks nothing but the form. Errors: invalid_argument.
Result<IpnsRecord> decode_record(BytesView bytes);
/// Only the signature of version 2 counts. Errors: invalid_argument, which says what is wrong, also that it has
/// expired.
Result<IpnsRecord> verify_record(const PeerId& name, BytesView bytes, WallTime now);

/// In UTC, such as "2026-01-02T03:04:05.000006Z", without zeros at the end of the fraction.
std::string to_rfc3339(WallTime time);
/// With any offset. Errors: invalid_argument.
Result<WallTime> from_rfc3339(std::string_view text);

}  // namespace asterism::content
