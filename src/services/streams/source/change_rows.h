// The rows of a table WITH (changes = true), one for each change of a database's table. Pure.
#pragma once

#include "front/feeds/change_log.h"
#include "services/streams/source/feed_decoder.h"

namespace asterism::streams {

/// Adds the hidden columns of such a table. Errors: duplicate_column.
SqlStatus add_change_columns(Relation& table);
/// Whether the hidden column _before or _unchanged is needed. These two describe all declared columns.
bool needs_whole_changes(const Relation& table, const std::vector<bool>& needed);

class ChangeDecoder {
 public:
  /// The arguments are those of FeedDecoder's constructor.
  ChangeDecoder(const Entry& source, const std::vector<bool>& needed, const std::vector<std::string>& columns);

  /// Returns the change's row, or an error as a row of error_columns().
  std::expected<Row, Row> decode(const LoggedTransaction& transaction, const LoggedChange& change);

 private:
  SqlResult<std::string> object_of(const LoggedRow& row) const;
  std::string names_of(const std::vector<size_t>& places) const;
  void set(FeedRow& row, std::string_view column, std::string text) const;

  FeedDecoder decoder_;
  std::map<std::string, size_t, std::less<>> places_;  // the index of each column's value in a row, by column name
  Columns declared_;                                   // the declared columns; empty unless needs_whole_changes()
};

}  // namespace asterism::streams
