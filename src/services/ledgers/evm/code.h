// Code of a contract, with what is found out about it once.
#pragma once

#include <optional>
#include <vector>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {

/// Immutable; shared by all frames that run it.
class Code {
 public:
  explicit Code(BytesView bytes);

  BytesView bytes() const { return {reinterpret_cast<const char*>(padded_.data()), size_}; }
  uint64_t size() const { return size_; }
  /// The first instruction. Behind the last one stand as many STOPs as the longest PUSH reads.
  const uint8_t* begin() const { return padded_.data(); }
  bool is_jump_destination(uint64_t at) const { return at < size_ && (destinations_[at / 64] >> (at % 64) & 1) != 0; }

  /// EIP-7702: whose code runs where this is only the name of another account (0xef0100 and its address).
  const std::optional<Address>& delegate() const { return delegate_; }

 private:
  uint64_t size_;
  std::vector<uint8_t> padded_;
  std::vector<uint64_t> destinations_;
  std::optional<Address> delegate_;
};

/// EIP-7702.
inline constexpr BytesView delegation_prefix{"\xef\x01\x00", 3};

}  // namespace asterism::ledgers
