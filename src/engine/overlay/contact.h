// Keys of a Kademlia network, and the nodes that have them. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <compare>

#include "engine/base/bytes.h"

namespace asterism::overlay {

/// Up to 256 bits. A shorter key is padded with zeros, which changes no order of distances.
struct Key {
  static constexpr size_t bytes_max = 32;
  std::array<uint64_t, 4> words{};

  static Key of(BytesView bytes) {
    char padded[bytes_max] = {};
    bytes.copy(padded, bytes_max);
    Key key;
    for (size_t i = 0; i < 4; ++i) key.words[i] = load_big_endian<uint64_t>(padded + i * 8);
    return key;
  }
  Bytes bytes(size_t size) const {
    Bytes out;
    for (const uint64_t word : words) ByteWriter(out).u64_be(word);
    out.resize(size);
    return out;
  }
  /// The distance.
  Key operator^(const Key& other) const {
    return {
        {words[0] ^ other.words[0], words[1] ^ other.words[1], words[2] ^ other.words[2], words[3] ^ other.words[3]}};
  }
  /// The length of the common prefix.
  size_t shared_bits(const Key& other) const {
    for (size_t i = 0; i < 4; ++i)
      if (const uint64_t differ = words[i] ^ other.words[i]) return i * 64 + std::countl_zero(differ);
    return bytes_max * 8;
  }
  auto operator<=>(const Key&) const = default;
};

/// Where a node is reached, in the terms of the wire format. Longer bytes are cut.
class Locator {
 public:
  Locator() = default;
  explicit Locator(BytesView bytes) : size_(static_cast<uint8_t>(bytes.copy(bytes_.data(), bytes_.size()))) {}
  BytesView bytes() const { return {bytes_.data(), size_}; }
  bool operator==(const Locator& other) const { return bytes() == other.bytes(); }

 private:
  std::array<char, 23> bytes_{};
  uint8_t size_ = 0;
};

struct Contact {
  Key key;
  Locator at;
};

/// Kademlia's k, unless a network has another: the contacts in a bucket, and the nodes that a look-up finds.
inline constexpr size_t bucket_size = 8;

}  // namespace asterism::overlay
