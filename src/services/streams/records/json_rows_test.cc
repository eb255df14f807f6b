#include "services/streams/records/json_rows.h"

#include <gtest/gtest.h>

#include "services/streams/records/written_fields.h"
#include "services/streams/types/test_values.h"

namespace asterism::streams {
namespace {

Columns event_columns() {
  return {{.name = "n", .type = Type::int4},
          {.name = "price", .type = Type::numeric},
          {.name = "datetime", .type = Type::timestamp},
          {.name = "note"},
          {.name = "code", .limit = TypeLimit{.length = 2}},
          {.name = "extra", .type = Type::jsonb}};
}

/// The columns that are not null, or the error's message.
std::string described(const Columns& columns, const SqlResult<Row>& row) {
  if (!row) return row.error().message;
  std::string text;
  for (size_t i = 0; i < columns.size(); ++i)
    if (!is_null((*row)[i])) text += (text.empty() ? "" : " ") + columns[i].name + shown_as(columns[i].type, (*row)[i]);
  return text;
}

TEST(JsonRowReader, ConvertsMembersAndAgreesOnBadRecords) {
  const struct {
    std::string_view record, outcome;
  } cases[] = {
      {"\xef\xbb\xbf {} \n", ""},
      {R"({"other":{"n":[1,"\u0000"]},"n":5,"note":null})", "n=5"},
      {R"({"n":"5","price":-12345678901234567890.10})", "n=5 price=-12345678901234567890.10"},
      {R"({"n":5.0,"dateTime":1700000000123})", "n=5 datetime=2023-11-14 22:13:20.123"},
      {R"({"n":1,"N":2,"NOTE":"a","note":"b","price":1,"price":null})", "n=1 note=b"},
      {R"({"\u006e":-1e2,"note":"a\n\u00e9","code":"éé"})", "n=-100 note=a\né code=éé"},
      {R"({"note":[1,{"b":",","a":[]}],"extra":{"k":[true,null]}})",
       R"(note=[1, {"a": [], "b": ","}] extra={"k": [true, null]})"},
      {R"({"note":1.50,"extra":"a"})", R"(note=1.50 extra="a")"},
      {R"({"n":5.5})", R"(column "n": invalid input syntax for type integer: "5.5")"},
      {R"({"n":3000000000})", R"(column "n": value "3000000000" is out of range for type integer)"},
      {R"({"n":[1]})", R"(column "n": a JSON array does not fit type integer)"},
      {R"({"price":true})", R"(column "price": a JSON boolean does not fit type numeric)"},
      {R"({"datetime":1700000000123456789})",
       R"(column "datetime": 1700000000123456789 milliseconds are outside the years 1 to 9999; )"
       "give the table a time_unit, such as 'microseconds'"},
      {R"({"code":"abc"})", R"(column "code": value too long for type character varying(2))"},
      {R"({"note":"\u0000"})", R"(column "note": invalid byte sequence for encoding "UTF8": 0x00)"},
      {"[{}]", "the record is not a JSON object"},
      {"5", "the record is not a JSON object"},
      {R"({"extra":[1,"a\n)", "invalid JSON: incomplete JSON behind byte 16"},
      {"{\"note\":\"\xff\"}", "invalid JSON: syntax error behind byte 9"},
      {"{}{}", "invalid JSON: extra data behind byte 2"},
      {"", "invalid JSON: incomplete JSON behind byte 0"},
      {R"({"extra":[2]})", "extra=[2]"},
  };
  const Columns columns = event_columns();
  JsonRowReader full(columns, std::vector(columns.size(), true));
  JsonRowReader sparing(columns, std::vector(columns.size(), false));
  for (const auto& each : cases) {
    const auto row = full.read(each.record);
    EXPECT_EQ(described(columns, row), each.outcome) << each.record;
    EXPECT_EQ(sparing.read(each.record).has_value(), row.has_value()) << each.record;
  }
}

TEST(JsonRowReader, AColumnThatIsNotNeededMustStillBePresent) {
  JsonRowReader reader({{.name = "id", .not_null = true}}, {false});
  EXPECT_TRUE(reader.read(R"({"id":"a"})"));
  EXPECT_EQ(reader.read(R"({"id":null})").error().state, sqlstate::not_null_violation);
  EXPECT_EQ(reader.read("{}").error().state, sqlstate::not_null_violation);
  EXPECT_FALSE(reader.read(R"({"id":"a","other":)" + std::string(100'000, '[')));
}

TEST(JsonRowReader, ReadsBackWhatIsWritten) {
  RandomValues random(5);
  Columns columns;
  for (int i = 0; i < 100; ++i) columns.push_back({.name = "c\"" + std::to_string(i), .type = random.type()});
  JsonRowReader reader(columns, std::vector(columns.size(), true));
  for (int i = 0; i < 200; ++i) {
    Row row;
    for (const Column& column : columns) row.push_back(random.value_or_null(column.type));
    std::string record;
    append_json_object(columns, row, record);
    ASSERT_EQ(described(columns, reader.read(record)), described(columns, row));
  }
}

TEST(TextFields, AreParsedAndChecked) {
  const Columns columns{{.name = "n", .type = Type::int4, .not_null = true},
                        {.name = "price", .type = Type::numeric, .limit = TypeLimit{.length = 4, .scale = 2}}};
  const auto read = [&](std::initializer_list<std::optional<std::string_view>> fields) {
    return described(columns,
                     read_written_fields(columns, {.times = {TimeCount::unstated, TimeCount::unstated}}, fields));
  };
  EXPECT_EQ(read({"1", "2.5"}), "n=1 price=2.50");
  EXPECT_EQ(read({"1", std::nullopt}), "n=1");
  EXPECT_EQ(read({"1", "100"}), "column \"price\": numeric field overflow");
  EXPECT_EQ(read({std::nullopt, "1"}), "null value in column \"n\" violates not-null constraint");
}

}  // namespace
}  // namespace asterism::streams
