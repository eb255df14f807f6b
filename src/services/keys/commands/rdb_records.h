// Writes all keys of a group as the records of an RDB file, in pieces. Pure.
#pragma once

#include <deque>

#include "services/keys/rdb/rdb_format.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys {

class RdbRecords {
 public:
  /// The map must outlive it, and not change. Keys that have expired at this time are left out.
  RdbRecords(const OrderedMap& map, Head head, uint64_t now_ms, bool with_functions)
      : map_(map), head_(std::move(head)), now_ms_(now_ms), lacks_functions_(with_functions) {}

  /// Appends until `out` has so many bytes, or all is written. Errors: corrupt, io, closed; too_large, for a stream
  /// whose groups have millions of pending entries.
  Status write_some(size_t bytes_wanted, Bytes& out);
  bool is_done() const { return database_ == databases; }

  /// Set before the first call: only the keys with these names are written, of all databases.
  std::optional<std::vector<Bytes>> only_names;

  // Of what was written so far.

  uint64_t keys = 0;
  /// The oldest that holds it.
  uint16_t version = rdb::plain_version;
  bool has_json = false;

 private:
  Status list_some();
  Status write_first(size_t bytes_wanted, Bytes& out);

  const OrderedMap& map_;
  const Head head_;
  const uint64_t now_ms_;
  bool lacks_functions_;
  uint32_t database_ = 0;
  std::optional<uint32_t> selected_;
  std::optional<uint64_t> unlisted_from_ = 0;  // an order. None: all of the database are listed
  std::deque<Bytes> listed_;
  std::optional<uint64_t> written_;  // of the first listed key: see write_rdb_value()
};

}  // namespace asterism::keys
