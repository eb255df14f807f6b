// How a file of CSV is written, found in its first records beside the table's columns. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/tables/cli/row_encoder.h"

namespace asterism {

struct CsvForm {
  CsvDialect dialect;
  std::vector<std::string> names;  // of the fields, as the header or --columns has them; empty: those of the table
  uint64_t names_line = 0;         // of the header; 0: there is none
  size_t begin = 0;                // of the first row, in the text
  uint64_t line = 1;               // likewise
  std::vector<std::string> notes;  // detected settings, each with the option that sets it
};

/// The settings given by options.
struct CsvFormAsked {
  CsvDialect dialect;
  bool delimiter_said = false, escape_said = false;
  std::optional<bool> header;
  std::vector<std::string> columns;
  RowEncoderOptions rows;
};

/// Of a text that begins with `sample`, or is that with `whole`. Nothing: the sample holds no whole record. Errors:
/// invalid_argument where there are two readings, or the header is no record.
Result<std::optional<CsvForm>> find_csv_form(BytesView sample, bool whole, const TableInfo& table,
                                             const CsvFormAsked& asked);

}  // namespace asterism
