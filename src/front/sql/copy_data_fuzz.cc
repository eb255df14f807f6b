// The reader of COPY takes any bytes, and finds the same records wherever they are cut.
#include <vector>

#include "engine/base/assert.h"
#include "front/sql/copy_data.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::postgres_sql;
  if (size == 0) return 0;
  const CopyDialect dialect{.kind = static_cast<CopyDialect::Kind>(data[0] % 3), .escape = data[0] < 128 ? '"' : '\\'};
  const BytesView bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const auto records_in_pieces = [&](size_t step) {
    CopyReader reader(dialect);
    std::vector<Bytes> records;
    for (size_t at = 0; at < bytes.size(); at += step) {
      reader.add(bytes.substr(at, step));
      if (at + step >= bytes.size()) reader.end_input();
      while (const std::optional<CopyRecord> record = reader.next()) records.emplace_back(record->bytes);
    }
    return records;
  };
  ASSERT(records_in_pieces(1) == records_in_pieces(size));
  return 0;
}
