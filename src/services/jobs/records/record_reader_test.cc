#include "services/jobs/records/record_reader.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include "services/jobs/records/lines.h"

namespace asterism::jobs {
namespace record_reader_test {

using testing::HasSubstr;
using testing::StartsWith;

/// "LINE:KEYS " for each record, and then the error. The text arrives in pieces of `piece` bytes.
std::string keys_of(const std::string& options, BytesView text, RecordReader::Origin origin = {}, size_t piece = 1000) {
  const auto spec =
      std::make_shared<Spec>(parse_spec(split_words(options + " -input i -output o").value(), "ann").value());
  origin.starts_with_header = spec->header;
  RecordReader reader(spec, origin);
  LineCutter cutter(spec->is_csv());
  std::string seen;
  for (bool last = false; !last; text.remove_prefix(std::min(piece, text.size()))) {
    last = text.size() <= piece;
    reader.feed(cutter.cut(Bytes(text.substr(0, piece)), last).value(), last);
    while (true) {
      const auto record = reader.next();
      if (!record) return fmt::format("{}{}! {}", seen, reader.line(), record.error().message);
      if (*record == nullptr) break;
      seen += fmt::format("{}:{} ", reader.line(), fmt::join((*record)->keys, "|"));
    }
  }
  return seen;
}

TEST(RecordReader, RecordsDoNotDependOnThePieces) {
  for (const size_t piece : {1, 2, 3, 5, 100})
    EXPECT_EQ(keys_of("count -separator , -key b", "a,b\r\n1,\"x\r\n,y\"\r\n\r\n , \n2,\"\"\"\"\r3,z", {}, piece),
              "2:x\r\n,y 6:\" 7:z ");
}

TEST(RecordReader, AnOpenQuoteAtACutIsNeverSkipped) {
  EXPECT_THAT(keys_of("count -separator , -skip-bad-lines", "a\n\"b\nc\n", {.cut = true}),
              StartsWith("1:a 2! a line break within quotes"));
  EXPECT_THAT(keys_of("count -separator ,", "a\n\"b\nc\n"), StartsWith("1:a 2! the quote that opens here"));
  EXPECT_EQ(keys_of("count -separator , -skip-bad-lines", "a\n\"b\nc\n"), "1:a 3:c ");
}

TEST(RecordReader, NumbersCountInTheFirstFilesHeader) {
  const RecordReader::Origin origin{.first_names = {"city", "price"}};
  EXPECT_EQ(keys_of("count -header -key 1", "Price\t City\n3\tBern\n", origin), "2:Bern ");
  EXPECT_EQ(keys_of("count -header -key 1", "town\tprice\nBern\t3\n", origin), "2:Bern ");
  EXPECT_THAT(keys_of("count -header -key 1", "price\ttown\n3\tBern\n", origin), HasSubstr("column 1 is \"city\""));
  EXPECT_THAT(keys_of("sort -key city", "price\tcity\n3\tBern\n", origin), HasSubstr("in another order"));
}

TEST(RecordReader, ALineOfBlanksIsNoRecordOfJson) {
  EXPECT_EQ(keys_of("count -format json -key a", "{\"a\":1}\n \t \n{\"a\":2}\n"), "1:1 3:2 ");
}

TEST(RecordReader, ErrorsNameTheCause) {
  EXPECT_THAT(keys_of("sum", "a\tb\n"), HasSubstr("-header"));
  EXPECT_THAT(keys_of("sum", "a\tb\n", {.continues = true}), testing::Not(HasSubstr("-header")));
  EXPECT_THAT(keys_of("count -separator , -key a", "a,b\n1,2,\n1,2,3\n"), StartsWith("2:1 3! \"1,2,3\" has 3 fields"));
  EXPECT_THAT(keys_of("count -separator ,", "a;b\n"), HasSubstr("-separator ';' divides it"));
  EXPECT_THAT(keys_of("count -key a", "a,b\n"), HasSubstr("-separator ',' divides it"));
  EXPECT_THAT(keys_of("count -key c", "a\tb\n"), HasSubstr("no column c among \"a, b\""));
  EXPECT_THAT(keys_of("count -key a", "a\ta\n"), HasSubstr("more than one column a"));
  EXPECT_THAT(keys_of("count -format json -key a", "{\"a\":1}\n{\"b\":1}\n"), StartsWith("1:1 2! "));
  EXPECT_EQ(keys_of("count -format json -key a -skip-bad-lines", "[\n[]\n{\"a\":[]}\n{\"a\":1.50}\n"), "4:1.50 ");
}

}  // namespace record_reader_test
}  // namespace asterism::jobs
