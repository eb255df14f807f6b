// Terms: the byte strings under which an index lists a row. They sort as their values do, and none is a prefix of
// another. Long values are cut, so different values may have the same term.
#pragma once

#include "services/tables/replica/partition.h"
#include "services/tables/schema/schema.h"

namespace asterism::tables {

inline constexpr size_t max_term_bytes = 256;
/// Stands for all terms of a row that has too many of them. Every lookup considers such rows.
inline constexpr BytesView wildcard_term = "\1";
/// All other terms lie in [terms_begin, terms_end).
inline constexpr BytesView terms_begin = "\2", terms_end = "\3";

/// Whether an index on such a column lists partitions; the others list rows.
constexpr bool lists_partitions(ColumnKind kind) {
  return kind == ColumnKind::partition_key || kind == ColumnKind::static_;
}

struct RowTerm {
  Bytes term;
  int64_t expires_s = INT64_MAX;
};

/// All that it takes to compute the terms of an index. A replica stores it, because it replays its log before it knows
/// the schema.
class TermMaker {
 public:
  /// The index must be one of the table's.
  TermMaker(const Table& table, const Index& index);
  /// Errors: not_found if the table has no column that fits the id.
  static Result<TermMaker> create(const Table& table, IndexId id);

  const IndexId& id() const { return id_; }
  ColumnKind column_kind() const { return kind_; }
  bool lists_partitions() const { return tables::lists_partitions(kind_); }

  /// `map_key` counts for an index on entries only.
  Bytes term_of(BytesView value, BytesView map_key = {}) const;
  /// The terms of a stored value or of one version of it, expired ones included. Errors: corrupt.
  Result<std::vector<RowTerm>> terms_of(const KeyParts& key, BytesView stored, DeletionTime hidden_by = {}) const;

  void encode(ByteWriter& out) const;
  /// Errors: corrupt.
  static Result<TermMaker> decode(ByteReader& in);
  bool operator==(const TermMaker&) const = default;

 private:
  struct Part {
    DataType type;
    bool descending = false;
    bool operator==(const Part&) const = default;
  };

  TermMaker() = default;
  TermMaker(const Table& table, const Column& column, IndexTarget target, TextAnalysis analysis);
  const DataType& column_type() const { return parts_.back().type; }
  BytesView partition_key_part(BytesView partition_key) const;
  std::vector<RowTerm> clustering_terms(BytesView clustering, const Row& row) const;
  std::vector<RowTerm> cell_terms(const Row& row) const;

  IndexId id_;
  ColumnKind kind_ = ColumnKind::regular;
  std::vector<Part> parts_;  // the columns that precede the indexed one in its key, if any, then that one
};

}  // namespace asterism::tables
