// A page of a Tree. It stays in its stored form: a change moves the bytes behind it, and encodes one entry. Pure.
#pragma once

#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::keys {

/// Views of its bytes are good until it is changed or moved. Views that it is given must not be its own.
class Page {
 public:
  struct Entry {
    BytesView key{};     // in an inner page: no key of the child is lower; unused in its first entry
    BytesView value{};   // in a leaf, if `page` is 0
    uint64_t page = 0;   // the child, or the record of a long value
    uint64_t count = 1;  // of the entries below
  };

  explicit Page(bool is_leaf = true) : bytes_(1, static_cast<char>(is_leaf)) {}
  /// Errors: corrupt.
  static Result<Page> decode(Bytes bytes);

  const Bytes& bytes() const { return bytes_; }
  bool is_leaf() const { return bytes_[0] == 1; }
  size_t size() const { return starts_.size(); }
  /// The sum of its entries' counts.
  uint64_t count() const { return count_; }
  /// Of its keys and values.
  size_t content_bytes() const { return content_bytes_; }

  Entry at(size_t index) const;
  BytesView key(size_t index) const;
  /// Of a leaf: the number of lower keys.
  size_t place_of(BytesView key) const;
  /// Of an inner page: the entry below which the key lies.
  size_t child_for(BytesView key) const;
  struct Child {
    size_t index = 0;
    uint64_t entries_before = 0;
  };
  /// The same for a rank; the last one for count().
  Child child_with_rank(uint64_t rank) const;
  /// The sum of the counts before this entry.
  uint64_t entries_before(size_t index) const;

  void insert(size_t index, const Entry& entry);
  /// The key stays, whatever the entry says.
  void replace(size_t index, const Entry& entry);
  void erase(size_t index, size_t count);
  /// Moves the entries from this one on to a new page.
  Page split(size_t index);

 private:
  size_t start_of(size_t index) const { return index < size() ? starts_[index] : bytes_.size(); }
  size_t tail_bytes(const Entry& entry) const;
  void write_tail(char* at, const Entry& entry) const;
  char* resize_part(size_t start, size_t old_bytes, size_t new_bytes, size_t next_index);

  Bytes bytes_;
  std::vector<uint32_t> starts_;  // of the entries
  uint64_t count_ = 0;
  size_t content_bytes_ = 0;
};

}  // namespace asterism::keys
