// Turns an INSERT … SELECT into a cursor, and the cursor's rows into an INSERT … VALUES for each shard. Pure.
#pragma once

#include "services/databases/shards/routing/insert_rows.h"

namespace asterism::databases::shards {

class InsertSelection {
 public:
  static constexpr std::string_view fetch = "FETCH 500 FROM \"asterism rows\"", close = "CLOSE \"asterism rows\"";

  /// Returns none if the INSERT has another form. `text`: the statement's text, with the mirrors in its query if it
  /// `gathers`. The result refers to the table.
  static std::optional<InsertSelection> of(const Statement& statement, std::string_view text, const Table& table,
                                           bool gathers);

  bool gathers() const { return gathers_; }
  /// `given`: the number of the client's parameters.
  Piece query(size_t given) const { return with_own_parameters(0, query_, given); }
  /// Returns the DECLARE of the cursor. `width`: the number of columns of query(). Fails with SQL errors.
  Result<Piece> cursor(size_t width, size_t given) const;
  /// Returns an INSERT for each shard that gets rows. `rows`: as the cursor returns them.
  std::vector<Piece> divide(const std::vector<std::vector<std::optional<std::string>>>& rows, size_t width,
                            size_t given, const ShardMap& map) const;

 private:
  std::vector<std::string> selected_columns(size_t width) const;

  const Table* table_ = nullptr;
  std::string target_, query_, tail_;
  std::vector<std::string> columns_;  // the columns that the statement lists
  bool overrides_ = false, gathers_ = false;
};

}  // namespace asterism::databases::shards
