#include "services/jobs/records/fields.h"

#include <gtest/gtest.h>

namespace asterism::jobs {
namespace fields_test {

TEST(Fields, BackslashesStayWhereTheyAreNoEscape) {
  Bytes line;
  append_escaped_field("C:\\data\\new\tx\\", line);
  EXPECT_EQ(line, R"(C:\data\\new\tx\)");
}

TEST(Fields, EveryShortValueComesBack) {
  constexpr BytesView letters = "\\\t\n\rtnx";
  std::vector<Bytes> values{""};
  for (size_t i = 0; values[i].size() < 5; ++i)
    for (const char letter : letters) values.push_back(values[i] + letter);
  for (const Bytes& value : values) {
    Bytes line;
    append_escaped_field(value, line);
    ASSERT_EQ(line.find_first_of("\t\n\r"), Bytes::npos);
    ASSERT_EQ(unescape_field(line), value);
  }
}

}  // namespace fields_test
}  // namespace asterism::jobs
