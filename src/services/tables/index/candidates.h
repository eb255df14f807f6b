// The first step of a search on a replica: the keys of the rows that may match, in the table's order.
#pragma once

#include "services/tables/replica/index_entries.h"
#include "services/tables/replica/mutation.h"

namespace asterism::tables {

/// What a coordinator asks of one replica.
struct IndexRequest {
  static constexpr uint32_t max_rows = 2048;

  IndexLookup lookup;
  std::vector<Slice> ranges;  // of storage keys: at least one, ascending, disjoint, each with an end
  uint32_t row_limit = 1;     // 1 to max_rows
  int64_t now_s = 0;

  /// Whether one of a row's terms is asked for and has not expired.
  bool matches(std::span<const RowTerm> terms) const;
  void encode(ByteWriter& out) const;
  /// Errors: corrupt.
  static Result<IndexRequest> decode(ByteReader& in);
};

struct Candidates {
  /// Listed keys, each with the term of an entry that led to it. The term is empty if a scan of the rows did.
  std::map<Bytes, Bytes> keys;
  Bytes next;  // all candidates before this key are there; empty: all are
};

/// Finds the first row_limit candidates in a snapshot of the store. The arguments must outlive it.
///
/// The entries of a range of terms are not in the table's order, so all of them must be read to find the first rows. If
/// they are many, a scan of the rows finds these sooner. The finder does both in turns until either is done.
class CandidateFinder {
 public:
  /// Without `use_entries` it only scans.
  CandidateFinder(const KeyValueStore& store, const TermMaker& maker, const IndexRequest& request, bool use_entries);

  /// Works for about a millisecond. True: done. Errors: corrupt, io.
  Result<bool> work_slice();
  /// After at least one slice. If the finder is not done, the result ends where the scan is.
  Candidates take() && { return std::move(entries_done_ ? listed_.found : scanned_.found); }

 private:
  struct FirstKeys {
    Candidates found;
    size_t bytes = 0;

    bool wants(BytesView key) const { return found.next.empty() || key < found.next; }
    void add(BytesView key, BytesView term, size_t limit);
  };

  std::optional<BytesView> first_wanted(BytesView key) const;
  Result<bool> read_entries(KeyValueStore::Iterator& entries);
  Result<bool> scan_rows();

  const KeyValueStore& store_;
  const TermMaker& maker_;
  const IndexRequest& request_;
  const Bytes prefix_;
  std::vector<Slice> ranges_;                     // of listed keys
  std::vector<KeyValueStore::Iterator> entries_;  // those that are not read to their ends
  std::optional<KeyValueStore::Iterator> rows_;
  FirstKeys listed_, scanned_;
  bool entries_done_ = false;
  bool dense_ = false;
};

}  // namespace asterism::tables
