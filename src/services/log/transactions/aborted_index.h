// The aborted transactions of one partition. Memory has the latest; the others lie in pages, which are entries of the
// partition's log. Pure.
#pragma once

#include <vector>

#include "engine/group/entry.h"
#include "services/log/records/marker.h"

namespace asterism::log {

class AbortedIndex {
 public:
  static constexpr size_t page_size = 256;

  struct Page {
    group::LogIndex index;
    uint64_t first = 0;  // the lowest offset of its transactions
    /// Their markers lie from `begin` on, and before `end`.
    uint64_t begin = 0, end = 0;
    uint64_t stable = 0;  // no transaction with a later marker begins before this
  };

  /// In the order of the markers.
  void add(int64_t producer, uint64_t first_offset, uint64_t marker_offset);
  /// The transactions whose markers lie before this offset have no records any more.
  void forget_before(uint64_t offset);
  bool empty() const { return latest_.empty() && pages_.empty(); }

  bool fills_page() const { return latest_.size() >= page_size; }
  /// Of all that is in memory. `stable` is the partition's last stable offset.
  void encode_page(uint64_t stable, ByteWriter& out) const;
  /// The page is this entry of the log, and leaves memory. Errors: corrupt.
  Status add_page(group::LogIndex index, BytesView page);

  /// Adds the transactions in memory that overlap the offsets [from, to). Returns the pages that may have more.
  std::vector<Page> find(uint64_t from, uint64_t to, std::vector<kafka::AbortedTransaction>& into) const;
  /// The same in one of those pages. Errors: corrupt.
  static Status find_in(const Page& page, BytesView bytes, uint64_t from, uint64_t to,
                        std::vector<kafka::AbortedTransaction>& into);

  void encode(ByteWriter& out) const;
  /// Errors: corrupt.
  Status decode(ByteReader& in);

 private:
  struct Aborted {
    int64_t producer = 0;
    uint64_t first = 0, marker = 0;
  };
  using List = std::vector<Aborted>;

  static void encode_list(const List& list, ByteWriter& out);
  static Result<List> decode_list(ByteReader& in);
  static void add_overlapping(const List& list, uint64_t from, uint64_t to,
                              std::vector<kafka::AbortedTransaction>& into);

  std::vector<Page> pages_;
  List latest_;
};

}  // namespace asterism::log
