#include "front/command/json_reader.h"

#include <cstdint>
#include <vector>

#include "engine/base/assert.h"
#include "engine/base/json_parser.h"

/// The records of any bytes are the same however the bytes are cut, and each is JSON or an error.
using namespace asterism;

static std::vector<std::string> records_of(const std::string& text, size_t piece, bool lines) {
  JsonReader reader(lines);
  JsonParser parser;
  std::vector<std::string> records;
  std::string window;
  size_t at = 0;
  for (bool last = false; !last;) {
    const size_t size = std::min(piece, text.size() - at);
    window.append(text, at, size);
    at += size;
    last = at == text.size();
    for (auto found = JsonReader::Found::record; found != JsonReader::Found::nothing;) {
      found = reader.take(window, last);
      ASSERT(reader.consumed() <= window.size());
      if (found != JsonReader::Found::nothing) {
        records.push_back(std::to_string(reader.line()) + ":" + std::string(reader.text()));
        ASSERT(parser.parse(reader.text()) != nullptr || !parser.error().empty());
      }
      window.erase(0, reader.consumed());
    }
  }
  ASSERT(window.empty());
  return records;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const bool lines = (data[0] & 8) != 0;
  (void)is_json_lines(text);
  ASSERT(records_of(text, text.size() + 1, lines) == records_of(text, data[0] % 7 + 1, lines));
  return 0;
}
