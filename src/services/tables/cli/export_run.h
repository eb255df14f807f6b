// asterism export: the rows of a table as CSV or JSON lines.
#pragma once

#include "engine/base/ascii.h"
#include "engine/base/csv.h"
#include "front/command/json_reader.h"
#include "services/tables/cli/cql_access.h"

namespace asterism {

struct ExportOptions {
  CqlAccessOptions access;
  std::string table, file, format, columns, delimiter = ",", escape = "\"", null_text, consistency = "LOCAL_QUORUM";
  bool header = false, json = false, spreadsheet = false;
  uint32_t concurrency = 8;

  bool to_stdout() const { return file == "-"; }
  bool jsonl() const {
    return format.empty() ? is_json_lines_name(file) || folded(file).ends_with(".json") : format == "jsonl";
  }
  CsvDialect dialect() const { return {delimiter[0], false, escape[0]}; }
};

/// Prints the outcome, and returns the exit code.
int run_export(ExportOptions& options);

}  // namespace asterism
