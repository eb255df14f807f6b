#include <cstdint>

#include "engine/base/assert.h"
#include "engine/base/csv.h"

/// The records of any bytes are the same however the bytes are cut, and what is written of them reads back the same, in
/// each dialect.
using namespace asterism;

static std::vector<std::vector<std::string>> records_of(std::string text, size_t piece, CsvDialect dialect) {
  CsvReader reader(dialect);
  std::vector<std::vector<std::string>> records;
  std::string window;
  size_t at = 0;
  for (bool last = false; !last;) {
    const size_t size = std::min(piece, text.size() - at);
    window.append(text, at, size);
    at += size;
    last = at == text.size();
    while (true) {
      const auto found = reader.take(window.data(), window.size(), last);
      ASSERT(reader.consumed() <= window.size());
      if (found == CsvReader::Found::record) {
        auto& record = records.emplace_back();
        for (const CsvField& field : reader.fields()) record.emplace_back(field.text);
      }
      window.erase(0, reader.consumed());
      if (found == CsvReader::Found::nothing) break;
    }
  }
  return records;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string text(reinterpret_cast<const char*>(data) + 1, size - 1);
  constexpr CsvDialect dialects[] = {{}, {';', false, '\\'}, {'\t', false, '^'}, {'|', true}};
  const CsvDialect dialect = dialects[data[0] >> 3 & 3];
  const auto records = records_of(text, text.size() + 1, dialect);
  ASSERT(records == records_of(text, data[0] % 7 + 1, dialect));
  std::string written;
  for (const auto& record : records) {
    for (size_t i = 0; i < record.size(); ++i) {
      if (i > 0) written += dialect.delimiter;
      append_csv(record[i], dialect, record[i].find_first_not_of(" \t") == std::string::npos, written);
    }
    written += '\n';
  }
  ASSERT(records_of(written, written.size() + 1, dialect) == records);
  (void)records_of(text, text.size() + 1, {',', false, '\\', true});
  (void)records_of(text, text.size() + 1, {.escape = '\\', .in_quotes_only = true});
  return 0;
}
