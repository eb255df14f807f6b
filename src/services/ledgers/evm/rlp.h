// Recursive Length Prefix, the encoding of everything that Ethereum hashes or sends (yellow paper, appendix B).
#pragma once

#include "services/ledgers/types.h"

namespace asterism::ledgers::rlp {

// Each appends one item.
void write_bytes(Bytes& out, BytesView value);
/// Numbers have no leading zeros; zero is empty.
void write_number(Bytes& out, const uint256& value);
/// `items`: already encoded.
void write_list(Bytes& out, BytesView items);

/// Reads the items of a list, or those that stand one after the other in a view. Whatever is not encoded in the one way
/// that is allowed is malformed: then reads give zeros and empty views, and failed() is true for good.
class Reader {
 public:
  explicit Reader(BytesView items) : rest_(items) {}

  BytesView bytes();
  /// Of exactly this many bytes.
  template <class T>
  T fixed() {
    const BytesView value = bytes();
    if (value.size() != T{}.bytes.size()) {
      fail();
      return {};
    }
    return from_bytes<T>(value);
  }
  /// Without leading zeros.
  uint256 number();
  /// As number(), below 2^64.
  uint64_t small_number();
  Reader list();
  bool next_is_list() const { return !rest_.empty() && static_cast<uint8_t>(rest_[0]) >= 0xc0; }

  BytesView rest() const { return rest_; }
  bool at_end() const { return rest_.empty(); }
  bool failed() const { return failed_; }
  void fail() {
    failed_ = true;
    rest_ = {};
  }

 private:
  /// The content of the next item, which begins at `base` (0x80 for bytes, 0xc0 for lists).
  BytesView content(uint8_t base);

  BytesView rest_;
  bool failed_ = false;
};

}  // namespace asterism::ledgers::rlp
