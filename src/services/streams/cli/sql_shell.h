// Runs statements and backslash commands, and prints what they yield.
#pragma once

#include "engine/runtime/real/core.h"
#include "services/streams/cli/sql_options.h"
#include "services/streams/cli/sql_script.h"

namespace asterism {

/// The statements of a first view, for help texts.
inline constexpr const char* sql_first_view =
    "  CREATE TABLE clicks (page text) WITH (topic = 'clicks');\n"
    "  CREATE MATERIALIZED VIEW visits AS SELECT page, count(*) FROM clicks GROUP BY page;\n"
    "  SELECT * FROM visits;";

/// Its methods that return a bool print their errors, and return whether they have succeeded.
class SqlShell {
 public:
  /// The arguments must outlive it.
  SqlShell(const SqlOptions& options, RealCore& core, SqlClient& client)
      : options_(options), core_(core), client_(client) {}

  bool run(const SqlPiece& piece);
  bool follow(std::string_view target);
  bool list_views();
  Result<boost::json::array> relations();

  /// From now on Ctrl-C ends what runs, and not the process.
  void catch_interrupts();
  bool was_interrupted() const { return was_interrupted_; }
  bool has_quit() const { return has_quit_; }

 private:
  bool run_statements(const SqlPiece& piece);
  bool run_backslash_command(std::string_view line);
  bool describe(std::string_view name);
  bool print_answer(const Result<SqlAnswer>& answer, const SqlPiece& piece) const;

  const SqlOptions& options_;
  RealCore& core_;
  SqlClient& client_;
  bool catches_interrupts_ = false, was_interrupted_ = false, has_quit_ = false;
};

/// Reads statements at a prompt until \q or Ctrl-D. Errors: those of the first request, and of LineEditor::open().
Status run_sql_prompt(SqlShell& shell);

}  // namespace asterism
