#include "services/streams/source/record_decoder.h"

#include "services/streams/catalog/record_sources.h"
#include "services/streams/flow/test_flow.h"
#include "services/streams/source/file_layout.h"

namespace asterism::streams {
namespace record_decoder_test {

std::shared_ptr<const Entry> table_of(std::string_view sql) {
  TestSchema catalog;
  catalog.define(sql);
  return catalog.schema->entries.begin()->second;
}

/// The table as the first release with streams stored it.
std::shared_ptr<const Entry> without_formats(const Entry& table) {
  proto::Definition stored = table.definition;
  stored.mutable_source()->clear_reads_formats();
  stored.mutable_source()->clear_finds_delimiter();
  if (const auto place = hidden_place(*table.relation, headers_column))
    stored.mutable_columns()->DeleteSubrange(static_cast<int>(*place), 1);
  return *Entry::read(stored);
}

TEST(RecordDecoder, AStoredTableWithoutFormatsKeepsItsColumnsAndChecksTimes) {
  const RecordPage page{.records = {{.value = R"({"at": 1700000000000000})", .offset = 6},
                                    {.value = R"({"at": 1700000000000})", .offset = 7}}};
  const auto created = table_of("CREATE TABLE t (at timestamp) WITH (topic = 't')");
  EXPECT_TRUE(created->definition.source().reads_formats());
  EXPECT_TRUE(hidden_place(*created->relation, headers_column));
  for (const auto& table : {created, without_formats(*created)}) {
    const RecordDecoder::Decoded decoded = RecordDecoder(*table, {}).decode(page, page.records);
    EXPECT_EQ(decoded.errors.size(), 1);
    ASSERT_EQ(decoded.rows.size(), 1);
    EXPECT_EQ(decoded.rows[0].row[*hidden_place(*table->relation, "_offset")], Value(int64_t{7}));
  }
}

TEST(RecordDecoder, AStoredTableWithoutFormatsKeepsItsDelimiterAndReadsWrittenNumbers) {
  const auto table = without_formats(*table_of("CREATE TABLE t (name text, n int) WITH (file = '/f.csv')"));
  EXPECT_FALSE(FileLayout::find(*table, "name;n\n", true));
  const BytesView text = "n,name\n\"1,250\",a\n";
  const FileLayout layout = **FileLayout::find(*table, text, true);
  RecordPage page;
  layout.split(*table, text.substr(layout.begin), true, page);
  const RecordDecoder::Decoded decoded = RecordDecoder(*table, {}).decode(page, page.records);
  ASSERT_EQ(decoded.rows.size(), 1);
  EXPECT_EQ(decoded.rows[0].row, (Row{"a", int64_t{1250}}));
}

TEST(FileLayout, ATotalWaitsUntilItIsKnownToBeLast) {
  const auto table = table_of("CREATE TABLE t (name text, n int) WITH (file = '/f.csv')");
  const FileLayout layout = **FileLayout::find(*table, "name,n\n", true);
  RecordPage middle, last;
  layout.split(*table, "a,1\nTotal,1\n\n", false, middle);
  EXPECT_EQ(middle.records.size(), 1);
  EXPECT_EQ(middle.next, 4);
  layout.split(*table, "a,1\nTotal,1\n\n", true, last);
  EXPECT_EQ(last.total, 4);
}

}  // namespace record_decoder_test
}  // namespace asterism::streams
