// Writes parts of a plan as DuckDB's SQL, where its result is exactly that of our operators. Pure.
//
// The SQL has no text of a user's: columns are numbered, and constants are printed from their values, texts in
// hexadecimal. DuckDB may fail where our operators do not, so after any error the caller runs those instead.
#pragma once

#include "services/streams/dataflow/plan.h"
#include "services/streams/parquet/duck_types.h"

namespace asterism::streams::parquet {

struct Term {
  std::string sql;
  DuckType type;
  /// It overflows for some rows. DuckDB must then compute it for the same rows as we would, so it is in no condition.
  bool may_fail = false;
};
/// By column. None where DuckDB's value is not ours.
using Terms = std::vector<std::optional<Term>>;

bool can_raise_error(const Expression& expression);

/// None for null, and for a value that DuckDB lacks or compares otherwise.
std::optional<Term> constant_term(Type type, const Value& value);

struct Translation {
  /// A row for which one of these does not hold yields nothing in the plan, and no error.
  std::vector<std::string> conditions{};
  /// Empty, unless the conditions and this aggregate are the whole plan. It has the keys, and then the calls.
  std::vector<Term> groups{};
  size_t keys = 0;
  /// Empty, unless the conditions and these outputs are the whole plan.
  std::vector<Term> outputs{};
  /// If one of these holds for any row, the translation is wrong.
  std::vector<std::string> exceptions{};
  /// The conditions call has_key_bit(key, N) for the Nth of these constants of the plan.
  std::vector<BytesView> key_bits{};
};

/// The plan is an Input::at_files, whose scan yields `scanned`.
Translation translate(const Plan& plan, Terms scanned);

}  // namespace asterism::streams::parquet
