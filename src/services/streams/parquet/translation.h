// Writes parts of a plan as DuckDB's SQL, where its result is exactly that of our operators. Pure.
//
// The SQL contains no text from a user: columns are numbered, and constants are printed from their values, texts in
// hexadecimal. DuckDB may fail where our operators do not, so after any error the caller runs our operators instead.
#pragma once

#include "services/streams/dataflow/plan.h"
#include "services/streams/parquet/duck_types.h"

namespace asterism::streams::parquet {

struct Term {
  std::string sql;
  DuckType type;
  /// The term can overflow. DuckDB must then compute it for the same rows as we would, so no condition may use it.
  bool may_fail = false;
};
/// One term for each column. None if DuckDB's value would differ from ours.
using Terms = std::vector<std::optional<Term>>;

bool can_raise_error(const Expression& expression);

/// Returns a constant's term. None for null, and for a value that DuckDB cannot represent or compares differently.
std::optional<Term> constant_term(Type type, const Value& value);

struct Translation {
  /// A row that fails one of these conditions yields nothing in the plan, not even an error.
  std::vector<std::string> conditions{};
  /// The aggregate's keys, and then its calls. Empty unless the conditions and this aggregate are the whole plan.
  std::vector<Term> groups{};
  size_t keys = 0;
  /// Empty, unless the conditions and these outputs are the whole plan.
  std::vector<Term> outputs{};
  /// If one of these holds for any row, the translation is wrong.
  std::vector<std::string> exceptions{};
  /// The plan's Bloom filters. The conditions call has_key_bit(key, N) to test the Nth one.
  std::vector<BytesView> key_bits{};
};

/// The plan is an Input::at_files, whose scan yields `scanned`.
Translation translate(const Plan& plan, Terms scanned);

}  // namespace asterism::streams::parquet
