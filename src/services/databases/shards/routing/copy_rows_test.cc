#include "services/databases/shards/routing/copy_rows.h"

#include <gmock/gmock.h>

namespace asterism::databases::shards {

namespace {

const ShardMap three_shards{
    .shards = {{.modulus = 3, .remainder = 0}, {.modulus = 3, .remainder = 1}, {.modulus = 3, .remainder = 2}}};

struct CopiedRow {
  std::string key;
  Bytes line;
};

/// Each row must reach its key's shard whole and in order, wherever the data is cut.
void expect_divided(const CopyFormat& format, BytesView header, const std::vector<CopiedRow>& rows) {
  Bytes data(header);
  std::vector<Bytes> expected(three_shards.size(), Bytes(header));
  for (const CopiedRow& row : rows) {
    data += row.line;
    expected[three_shards.shard_of(hash_of_text(format.key_kind, row.key))] += row.line;
  }
  for (size_t step = 1; step <= data.size(); ++step) {
    CopyRows copy(format, three_shards);
    for (size_t at = 0; at < data.size(); at += step) ASSERT_TRUE(copy.add(BytesView(data).substr(at, step)));
    copy.finish();
    ASSERT_EQ(copy.parts, expected) << "in pieces of " << step;
  }
}

}  // namespace

TEST(CopyRows, TextRowsGoByTheirUnescapedKeys) {
  expect_divided({{}, 1, KeyKind::text}, "",
                 {{"ada", "1\tada\n"},
                  {"a\tb", "x\\\ty\ta\\tb\n"},
                  {"grace", "two\\\nlines\tgrace\tmore\n"},
                  {"back\\", "\\N\tback\\\\\n"},
                  {"linus", "3\tlinus"}});
}

TEST(CopyRows, QuotedLineEndsAndDelimitersOfCsvEndNothing) {
  const CopyFormat csv{
      {.kind = CopyFormat::Kind::csv, .delimiter = ',', .null = "", .has_header = true}, 1, KeyKind::text};
  expect_divided(csv, "note,name\r\n",
                 {{"ada", "\"a,\r\nb\",ada\r\n"},
                  {"o\"neil", "x,\"o\"\"neil\"\r\n"},
                  {"grace", "\"\",grace\r\n"},
                  {"a,b", ",\"a,b\"\r\n"}});
}

TEST(CopyRows, ARowWithoutAnEndIsRefusedAtItsLimit) {
  CopyRows copy({}, three_shards);
  EXPECT_TRUE(copy.add(Bytes(CopyRows::row_bytes_max, '1')));
  EXPECT_FALSE(copy.add("1"));
}

TEST(KeyHash, TextsAndBinaryValuesOfEveryWidthAgree) {
  using namespace std::string_literals;
  const std::optional<KeyHash> minus_two = hash_of_text(KeyKind::integer, "-2");
  ASSERT_TRUE(minus_two);
  for (const size_t width : {2, 4, 8})
    EXPECT_EQ(hash_of_binary(KeyKind::integer, Bytes(width - 1, '\xFF') + '\xFE'), minus_two) << width;
  EXPECT_NE(hash_of_text(KeyKind::integer, "2"), minus_two);
  EXPECT_EQ(hash_of_text(KeyKind::integer, "2x"), std::nullopt);
  EXPECT_EQ(hash_of_binary(KeyKind::integer, "\0\0\2"s), std::nullopt);
  EXPECT_THAT(hash_of_text(KeyKind::uuid, "61616161-6161-6161-6161-616161616161"),
              testing::Optional(*hash_of_binary(KeyKind::uuid, Bytes(16, 'a'))));
}

}  // namespace asterism::databases::shards
