#include "front/command/json_reader.h"

#include <gtest/gtest.h>

#include <vector>

namespace asterism {
namespace json_reader_test {

/// "line:text" of each record; "!" in front of those that are bad.
std::vector<std::string> read(const std::string& text, size_t piece = SIZE_MAX) {
  JsonReader reader(is_json_lines(text));
  std::vector<std::string> records;
  std::string window;
  size_t at = 0;
  for (bool last = false; !last;) {
    const size_t size = std::min(piece, text.size() - at);
    window.append(text, at, size);
    at += size;
    last = at == text.size();
    while (true) {
      const auto found = reader.take(window, last);
      if (found != JsonReader::Found::nothing)
        records.push_back((found == JsonReader::Found::bad ? "!" : "") + std::to_string(reader.line()) + ":" +
                          std::string(reader.text()));
      window.erase(0, reader.consumed());
      if (found == JsonReader::Found::nothing) break;
    }
  }
  EXPECT_TRUE(window.empty());
  return records;
}

using Records = std::vector<std::string>;

TEST(JsonReader, LinesAndElements) {
  for (size_t piece : {size_t{1}, size_t{3}, SIZE_MAX}) {
    EXPECT_EQ(read("{\"a\":1}\n\n{\"a\":\"}\"}\nno\n{", piece),
              (Records{"1:{\"a\":1}", "3:{\"a\":\"}\"}", "4:no", "5:{"}));
    EXPECT_EQ(read("[{\"a\":\"]\\\"\"},\n {\"a\":[{}]}\n]\n", piece),
              (Records{"1:{\"a\":\"]\\\"\"}", "2:{\"a\":[{}]}"}));
    EXPECT_EQ(read("{\n \"a\": 1\n}\n{\n \"a\": 2\n}", piece), (Records{"1:{\n \"a\": 1\n}", "4:{\n \"a\": 2\n}"}));
    EXPECT_EQ(read("{\"a\":1}\r{\"a\":2}\r", piece), (Records{"1:{\"a\":1}", "1:{\"a\":2}"})) << "old line ends";
    EXPECT_EQ(read("[{\"a\":1},{\"a\"", piece), (Records{"1:{\"a\":1}", "!1:{\"a\""})) << "cut off";
    EXPECT_EQ(read("[{\"a\":1},\n", piece), (Records{"1:{\"a\":1}", "!2:"})) << "cut off between elements";
  }
}

TEST(JsonReader, ABadFirstLineIsOneLine) {
  EXPECT_TRUE(is_json_lines("{\"a\":1\n{\"a\":2}\n"));
  EXPECT_TRUE(is_json_lines("{\"a\":1}\r\n{\"a\":2}\r\n"));
  EXPECT_TRUE(is_json_lines("{\"a\":1} x\n"));
  EXPECT_TRUE(is_json_lines("{\"a\":"));
  EXPECT_FALSE(is_json_lines("{\"a\":1},\n{\"a\":2}"));
  EXPECT_FALSE(is_json_lines(" ["));
}

TEST(JsonReader, RecordsAreBounded) {
  const std::string text = "[\"" + std::string(JsonReader::record_bytes_max + 1, 'x');
  EXPECT_EQ(JsonReader(true).take(text, false), JsonReader::Found::bad);
  EXPECT_EQ(JsonReader(false).take(text, false), JsonReader::Found::bad);
}

}  // namespace json_reader_test
}  // namespace asterism
