// Cuts a script into the texts of requests, and recognises the statements that need special care. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace asterism {

/// A statement, a whole transaction block, or a line that begins with a backslash.
struct SqlPiece {
  std::string text;
  size_t line = 1;  // of the script, where the text begins
};

class SqlScript {
 public:
  void feed(std::string_view text);
  /// The next whole piece. With `is_last`, nothing more will be fed, so the rest needs no semicolon.
  std::optional<SqlPiece> next(bool is_last);
  /// No statement, block or comment is open.
  bool is_idle() const;
  size_t pending_bytes() const { return text_.size() - taken_; }

 private:
  SqlPiece take(size_t begin, size_t end);

  std::string text_;
  size_t taken_ = 0;
  size_t line_ = 1;  // at `taken_`
};

/// A statement that waits until a view has read its sources.
struct SqlViewWait {
  std::string name;  // as in the catalog
  std::string tag;   // of the statement
};
/// For CREATE MATERIALIZED VIEW and REFRESH MATERIALIZED VIEW.
std::optional<SqlViewWait> view_wait_of(std::string_view statement);

/// Whether the text is one statement that only reads, so that it may be repeated.
bool is_sql_query(std::string_view text);
/// Whether the statement is SET or RESET.
bool is_sql_setting(std::string_view statement);
/// The query for a relation's name or for a query; none for any other text.
std::optional<std::string> followed_query(std::string_view text);

/// The catalog's name for a name in SQL: without its schema, and unquoted or in lower case.
std::string catalog_name(std::string_view text);

}  // namespace asterism
