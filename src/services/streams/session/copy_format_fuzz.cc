// The decoder of COPY takes any bytes, and reads back the rows that it has yielded once they are encoded again.
#include "engine/base/assert.h"
#include "services/streams/session/copy_format.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::streams;
  if (size == 0) return 0;
  const Columns columns{{.name = "a"}, {.name = "b", .type = Type::bytea}};
  const statement::CopyIn copy{
      .table = std::make_shared<Relation>(Relation{.name = "t", .columns = columns}),
      .columns = {0, 1},
      .defaults = Row(2),
      .format = {{.kind = static_cast<CopyFormat::Kind>(data[0] % 3), .escape = data[0] < 128 ? '"' : '\\'}}};
  const auto decode = [&](BytesView bytes) {
    session::CopyDecoder decoder(copy);
    decoder.add(session::copy_header(copy.format, columns));
    decoder.add(bytes);
    decoder.end_input();
    std::vector<Row> rows;
    for (auto row = decoder.next(); row && *row; row = decoder.next()) rows.push_back(**row);
    return rows;
  };
  const std::vector<Row> rows = decode(BytesView(reinterpret_cast<const char*>(data) + 1, size - 1));
  Bytes encoded;
  for (const Row& row : rows) session::append_copy_row(copy.format, columns, row, encoded);
  ASSERT(decode(encoded) == rows);
  return 0;
}
