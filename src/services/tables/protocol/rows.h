// Result metadata and rows of the CQL native protocol (native_protocol_v5.spec section 4.2.5.2): RowsWriter streams
// cells into the output buffer, Rows and RowCursor read them back without copying.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/assert.h"
#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "services/tables/protocol/frame.h"
#include "services/tables/protocol/wire_type.h"

namespace asterism::cql::wire {

struct ColumnSpec {
  std::string keyspace, table, name;
  WireType type;
  bool operator==(const ColumnSpec&) const = default;
};

/// Where all columns share keyspace and table, these are sent once (Global_tables_spec).
struct ResultMetadata {
  std::vector<ColumnSpec> columns;       // not sent where no_metadata
  uint32_t column_count = 0;             // read only where no_metadata; otherwise columns.size()
  bool no_metadata = false;              // the client asked to skip it and knows the columns
  std::optional<Bytes> paging_state;     // present: there are more pages
  std::optional<Bytes> new_metadata_id;  // v5 Metadata_changed: the columns are not those the client had prepared

  uint32_t width() const { return no_metadata ? column_count : static_cast<uint32_t>(columns.size()); }
  bool operator==(const ResultMetadata&) const = default;
};

/// Metadata as it is sent without a paging state: made once for the answers that describe the same columns.
struct EncodedMetadata {
  Bytes bytes;
  uint32_t width = 0;
  Version since = min_version;  // made for the newest version, it serves those from this one on

  /// Errors: too_large where a name passes 65,535 bytes; unsupported where `version` has no place for a metadata id.
  static Result<EncodedMetadata> create(const ResultMetadata& metadata, Version version);
  /// For a client that knows the columns.
  static EncodedMetadata skipped(uint32_t width);
};

/// What may precede any response's body. v3 has no place for warnings and payload: they are left out there.
struct ResponseExtras {
  std::optional<std::array<uint8_t, 16>> tracing_id;
  std::vector<std::string> warnings;  // each is cut at 65,535 bytes
  std::vector<std::pair<std::string, std::optional<Bytes>>> custom_payload;
  bool empty() const { return !tracing_id && warnings.empty() && custom_payload.empty(); }
  bool operator==(const ResponseExtras&) const = default;
};

/// A page of rows. `cells` is row_count * metadata.width() [bytes] values, one after the other.
struct Rows {
  ResultMetadata metadata;
  uint32_t row_count = 0;
  BytesView cells;
  bool operator==(const Rows&) const = default;
};

/// Walks the cells of a Rows whose body outlives it. A null cell is nullopt.
class RowCursor {
 public:
  explicit RowCursor(const Rows& rows);
  /// Fills `row` with the next row's cells; false behind the last one.
  bool next(std::vector<std::optional<BytesView>>& row);

 private:
  ByteReader in_;
  uint32_t width_;
  uint32_t left_;
};

/// Writes a RESULT envelope of rows straight into `out`. Call cell functions row by row, in column order, then finish.
/// Nothing else may use `out` meanwhile. A writer that is not finished leaves garbage behind what was there.
class RowsWriter {
 public:
  RowsWriter(const EncodedMetadata& metadata, Version version, int16_t stream, Bytes& out);
  /// Errors: as EncodedMetadata::create; `out` is then as before. metadata.paging_state is ignored: see finish.
  static Result<RowsWriter> create(const ResultMetadata& metadata, Version version, int16_t stream, Bytes& out);

  /// A cell longer than 2^31-1 bytes is a broken invariant.
  void cell(BytesView bytes) {
    ASSERT(bytes.size() <= static_cast<size_t>(std::numeric_limits<int32_t>::max()));
    char* to = take(sizeof(int32_t) + bytes.size());
    store_big_endian(to, static_cast<uint32_t>(bytes.size()));
    if (!bytes.empty()) std::memcpy(to + sizeof(int32_t), bytes.data(), bytes.size());
    ++cell_count_;
  }
  void null_cell() {
    store_big_endian(take(sizeof(int32_t)), int32_t{-1});
    ++cell_count_;
  }
  /// Makes room for so many more bytes at once.
  void reserve(size_t bytes) {
    if (out_->size() - end_ < bytes) grow(bytes);
  }
  /// Complete rows so far.
  uint64_t row_count() const { return width_ == 0 ? 0 : cell_count_ / width_; }

  /// Patches the counts and lengths. With `paging_state` the metadata announces more pages. Extras and paging state are
  /// inserted before the rows, which costs one move of them each. The last row must be complete.
  /// Errors: too_large where the body passes body_size_max; `out` is then as before the writer.
  Status finish(std::optional<BytesView> paging_state = std::nullopt, const ResponseExtras& extras = {},
                uint32_t body_size_max = default_body_size_max);

 private:
  char* take(size_t bytes) {
    reserve(bytes);
    return out_->data() + std::exchange(end_, end_ + bytes);
  }
  void grow(size_t bytes);

  Bytes* out_;  // longer than what was written, so that a cell only has to be copied
  Version version_;
  size_t start_;
  size_t end_ = 0;           // of what was written
  size_t flags_offset_ = 0;  // of the metadata
  size_t rows_offset_ = 0;
  uint32_t width_ = 0;
  uint64_t cell_count_ = 0;
};

}  // namespace asterism::cql::wire
