// Runs a text in a session of its own, for callers that want the whole result at once.
#pragma once

#include "services/streams/session/session.h"

namespace asterism::streams::session {

/// Of the texts of all rows and notices in an Outcome.
inline constexpr size_t outcome_bytes_max = 16 << 20;

struct StatementResult {
  Columns columns{};                                            // empty if the statement yields no rows
  std::vector<std::vector<std::optional<std::string>>> rows{};  // in PostgreSQL's text format
  std::string tag{};                                            // "INSERT 0 3"
  bool is_truncated = false;                                    // rows were left out
};

struct Outcome {
  /// Of the statements that succeeded, in order.
  std::vector<StatementResult> results{};
  std::vector<SqlError> notices{};
  /// It ended the text, and rolled back the changes of rows since the last COMMIT.
  std::optional<SqlError> error{};
};

/// Keeps at most `rows_max` rows of each statement. A text's only query, and any feed, is stopped when it has more, and
/// that ends the text. COPY is refused, and a transaction block that stays open is an error. `timeout` is each
/// statement's statement_timeout, or 0; a feed that it ends keeps its rows.
Task<Outcome> run_text(Context& context, Identity identity, std::string text, size_t rows_max, Duration timeout = 0s);

}  // namespace asterism::streams::session
