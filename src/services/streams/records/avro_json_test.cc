#include "services/streams/records/avro_json.h"

#include <gmock/gmock.h>

#include "services/streams/types/jsonb.h"

namespace asterism::streams {
namespace avro_json_test {

using testing::HasSubstr;

SqlResult<AvroSchema> types_of(std::string schema) {
  std::ranges::replace(schema, '\'', '"');
  return parse_avro_schema(std::vector{schema});
}

/// Or the error's message.
std::string read(const std::string& schema, std::string_view hex) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(hex, bytes));
  const auto types = types_of(schema);
  const auto json = types ? json_of_avro(*types, bytes, 0) : std::unexpected(types.error());
  return json ? *json : json.error().message;
}

std::string write(const std::string& schema, std::string_view json) {
  const auto bytes = avro_of_json(*types_of(schema), *parse_jsonb(json));
  return bytes ? to_hex(*bytes) : bytes.error().message;
}

const std::string decimal = "{'type':'bytes','logicalType':'decimal','precision':25,'scale':2}",
                  list = "{'type':'record','name':'L','fields':[{'name':'next','type':['null','L']}]}";

TEST(AvroJson, EachTypeGoesBothWays) {
  const std::tuple<std::string, const char*, const char*> cases[] = {
      {"'long'", "7f", "-64"},
      {"'float'", "cdcccc3d", "0.1"},
      {"'double'", "000000000000f07f", R"("Infinity")"},
      {"'string'", "06666f6f", R"("foo")"},
      {"'bytes'", "0400ff", R"("\\x00ff")"},
      {"['string','int']", "020a", "5"},
      {"[{'type':'record','name':'P','fields':[{'name':'a','type':'int'},{'name':'b','type':'int'}]},{'type':'map','"
       "values':['int','string']}]",
       "020402610002026202027800", R"({"a":1,"b":"x"})"},
      {"{'type':'array','items':'long'}", "00", "[]"},
      {"{'type':'enum','name':'E','symbols':['A','B']}", "02", R"("B")"},
      {"{'type':'array','items':'long'}", "04063600", "[3,27]"},
      {"{'type':'map','values':'boolean'}", "0202610100", R"({"a":true})"},
      {list, "0200", R"({"next":{"next":null}})"},
      {decimal, "04ff7f", "-1.29"},
      {decimal, "040080", "1.28"},
      {decimal, "0200", "0.00"},
      {decimal, "12010000000000000000", "184467440737095516.16"},
      {"{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':5}", "fffffe", "-2"},
      {"{'type':'int','logicalType':'date'}", "01", R"("1969-12-31")"},
      {"{'type':'int','logicalType':'time-millis'}", "d00f", R"("00:00:01")"},
      {"{'type':'long','connect.name':'io.debezium.time.MicroTimestamp'}", "80897a", R"("1970-01-01T00:00:01+00:00")"}};
  for (const auto& [schema, hex, json] : cases) {
    EXPECT_EQ(read(schema, hex), json);
    EXPECT_EQ(write(schema, json), hex);
  }
  EXPECT_EQ(read("{'type':'array','items':'long'}", "0304063600"), "[3,27]") << "a block with its size";
}

TEST(AvroJson, HarmfulValuesAndSchemasAreRejected) {
  EXPECT_THAT(read("'string'", "01"), HasSubstr("outside its range"));
  EXPECT_THAT(read("'string'", "feffffffffffffff7f"), HasSubstr("ends early"));
  EXPECT_THAT(read("['null']", "02"), HasSubstr("outside its range"));
  EXPECT_THAT(read("'int'", "0000"), HasSubstr("behind its end"));
  EXPECT_THAT(read("{'type':'array','items':'null'}", "feffffff0f00"), HasSubstr("bytes as JSON"));
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "02";
  EXPECT_THAT(read(list, deep + "00"), HasSubstr("nested too deeply"));
  EXPECT_THAT(read("{'type':'record','name':'L','fields':[{'name':'self','type':'L'}]}", ""),
              HasSubstr("nested too deeply"));
  EXPECT_THAT(read("['null',{'type':'fixed','name':'F','size':2000000000}]", "02"), HasSubstr("ends early"));
  EXPECT_THAT(write("{'type':'fixed','name':'F','size':2000000000,'logicalType':'decimal'}", "1"),
              HasSubstr("too complex"));
  EXPECT_THAT(write("{'type':'record','name':'L','fields':[{'name':'self','type':'L','default':{}}]}", "{}"),
              HasSubstr("too complex"));
  EXPECT_THAT(read("{'type':'enum','name':'E','symbols':[]}", "00"), HasSubstr("outside its range"));
  std::string doubling = "{'type':'record','name':'R0','fields':[{'name':'a','type':'null'}]}";
  for (int i = 1; i < 40; ++i)
    doubling =
        fmt::format("{{'type':'record','name':'R{}','fields':[{{'name':'a','type':{}}},{{'name':'b','type':'R{}'}}]}}",
                    i, doubling, i - 1);
  EXPECT_THAT(read(doubling, ""), HasSubstr("bytes as JSON"));
}

TEST(AvroJson, FieldsHaveAliasesAndDefaults) {
  const std::string schema =
      "{'type':'record','name':'R','fields':[{'name':'userId','aliases':['id'],'type':'int'},"
      "{'name':'raw','type':'bytes','default':'\\u00ff'}]}";
  EXPECT_EQ(read(schema, "0200"), R"({"id":1,"userId":1,"raw":"\\x"})");
  EXPECT_EQ(write(schema, R"({"userid": 1, "raw": null, "other": null})"), "0202ff");
  EXPECT_THAT(write(schema, R"({"userid": 1, "other": 2})"), HasSubstr("no field \"other\""));
  EXPECT_THAT(write(schema, R"({"userid": 3000000000})"), HasSubstr("field \"userId\": 3000000000 does not fit"));
  EXPECT_THAT(write(decimal, "0.001"), HasSubstr("does not fit"));
}

}  // namespace avro_json_test
}  // namespace asterism::streams
