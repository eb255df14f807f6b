// Addresses and hashes of Ethereum.
#pragma once

#include <array>
#include <compare>
#include <cstring>

#include "engine/base/bytes.h"
#include "services/ledgers/uint256.h"

namespace asterism::ledgers {

/// A fixed number of bytes that are no number.
template <size_t length>
struct FixedBytes {
  std::array<uint8_t, length> bytes{};

  constexpr auto operator<=>(const FixedBytes&) const = default;
  constexpr explicit operator bool() const { return *this != FixedBytes{}; }
  BytesView view() const { return {reinterpret_cast<const char*>(bytes.data()), length}; }
};

using Address = FixedBytes<20>;
using Hash = FixedBytes<32>;

/// From exactly as many bytes as it has.
template <class T>
T from_bytes(BytesView bytes) {
  T value;
  std::memcpy(value.bytes.data(), bytes.data(), value.bytes.size());
  return value;
}

inline uint256 to_uint256(const Hash& hash) { return load_uint256(hash.bytes.data()); }
inline Hash to_hash(const uint256& value) {
  Hash hash;
  store_uint256(hash.bytes.data(), value);
  return hash;
}
/// An address is the last 20 bytes of the machine's word.
inline Address to_address(const uint256& value) {
  const Hash word = to_hash(value);
  return from_bytes<Address>(word.view().substr(12));
}
inline uint256 to_uint256(const Address& address) { return to_uint256(address.view()); }

/// For hash tables.
struct AddressHash {
  size_t operator()(const Address& address) const noexcept {
    const auto* bytes = reinterpret_cast<const char*>(address.bytes.data());
    return Uint256Hash{}({0, load_little_endian<uint32_t>(bytes + 16), load_little_endian<uint64_t>(bytes + 8),
                          load_little_endian<uint64_t>(bytes)});
  }
};

}  // namespace asterism::ledgers
