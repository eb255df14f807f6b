#include "services/streams/types/formats.h"

#include <gtest/gtest.h>

#include "services/streams/types/jsonb.h"
#include "services/streams/types/test_values.h"

namespace asterism::streams {
namespace {

struct TextCase {
  Type type;
  std::string_view input;
  std::string_view outcome;  // what PostgreSQL 15 prints, or its error's code
};

std::string printed(Type type, const SqlResult<Value>& value) {
  return value ? shown_as(type, *value).substr(1) : value.error().state;
}

void expect_texts(std::initializer_list<TextCase> cases) {
  for (const TextCase& each : cases)
    EXPECT_EQ(printed(each.type, parse_text(each.type, each.input)), each.outcome) << each.input;
}

TEST(Formats, BooleansAndNumbers) {
  expect_texts({
      {Type::boolean, " YES", "t"},
      {Type::boolean, "of", "f"},
      {Type::boolean, "o", "22P02"},
      {Type::int2, "32768", "22003"},
      {Type::int4, " +5", "5"},
      {Type::int4, "+-5", "22P02"},
      {Type::int4, "1.0", "22P02"},
      {Type::int8, "-9223372036854775808", "-9223372036854775808"},
      {Type::float8, "1e15", "1e+15"},
      {Type::float8, "123456789012345.6", "123456789012345.6"},
      {Type::float8, ".0001", "0.0001"},
      {Type::float8, ".00001", "1e-05"},
      {Type::float8, "-inf", "-Infinity"},
      {Type::float8, "1e-999", "22003"},
      {Type::float4, "1000000", "1e+06"},
      {Type::float4, "0.1", "0.1"},
      {Type::float4, "1e39", "22003"},
      {Type::numeric, "00012.3400", "12.3400"},
      {Type::numeric, "1.50e1", "15.0"},
      {Type::numeric, "-.0", "0.0"},
      {Type::numeric, "1e", "22P02"},
      {Type::numeric, "nan", "NaN"},
  });
}

TEST(Formats, DatesAndTimestamps) {
  expect_texts({
      {Type::date, "2020-02-29", "2020-02-29"},
      {Type::date, "2021-02-29", "22008"},
      {Type::date, "20200105", "2020-01-05"},
      {Type::date, "1/8/99", "1999-01-08"},
      {Type::date, "08-Jan-1999", "1999-01-08"},
      {Type::date, "0044-03-15 BC", "0044-03-15 BC"},
      {Type::date, "0000-01-01", "22008"},
      {Type::date, "5874898-01-01", "22008"},
      {Type::date, "epoch", "1970-01-01"},
      {Type::timestamp, "2020-1-5 1:2:3+05", "2020-01-05 01:02:03"},
      {Type::timestamp, "January 8, 1999 4:05 PM", "1999-01-08 16:05:00"},
      {Type::timestamp, "2020-01-05 24:00", "2020-01-06 00:00:00"},
      {Type::timestamp, "2020-01-05 24:00:01", "22008"},
      {Type::timestamp, "1999-12-31 23:59:59.9999996", "2000-01-01 00:00:00"},
      {Type::timestamp, "294277-01-01", "22008"},
      {Type::timestamp, "2020-01-05 x", "22007"},
      {Type::timestamp, "-infinity", "-infinity"},
      {Type::timestamptz, "2020-01-05T10:20:30.120Z", "2020-01-05 10:20:30.12+00"},
      {Type::timestamptz, "2020-01-05 10:20 -0830", "2020-01-05 18:50:00+00"},
      {Type::timestamptz, "2020-01-05 10:00 UTC+2", "2020-01-05 12:00:00+00"},
      {Type::timestamptz, "Fri, 08 Jan 1999 04:05:06 GMT", "1999-01-08 04:05:06+00"},
      {Type::timestamptz, "2020-01-05 10:20+16", "22009"},
  });
}

TEST(Formats, Intervals) {
  expect_texts({
      {Type::interval, "@ 1 day 2 hours ago", "-1 days -02:00:00"},
      {Type::interval, "1h30m", "01:30:00"},
      {Type::interval, "1.5 years", "1 year 6 mons"},
      {Type::interval, "1.75 months", "1 mon 22 days 12:00:00"},
      {Type::interval, "-1-2 3 4:05:06", "-1 years -2 mons +3 days 04:05:06"},
      {Type::interval, "1:2.5", "00:01:02.5"},
      {Type::interval, "90", "00:01:30"},
      {Type::interval, "P1Y2M3DT4H5M6.5S", "1 year 2 mons 3 days 04:05:06.5"},
      {Type::interval, "P1H", "22007"},
      {Type::interval, "1 day 1 day", "22007"},
      {Type::interval, "1:60", "22015"},
      {Type::interval, "2147483648 days", "22015"},
      {Type::interval, "0", "00:00:00"},
  });
}

TEST(Formats, JsonBytesAndUuids) {
  expect_texts({
      {Type::jsonb, R"({"bb":1e2,"c":1,"a":[ ],"c":-0.0})", R"({"a": [], "c": 0.0, "bb": 100})"},
      {Type::jsonb, R"("\u00e9\ud83d\ude00\/\u0001")", R"("é😀/\u0001")"},
      {Type::jsonb, "[1,]", "22P02"},
      {Type::jsonb, "01", "22P02"},
      {Type::jsonb, R"("\u0000")", "22P05"},
      {Type::jsonb, R"("\ud800")", "22P02"},
      {Type::bytea, R"(\x 0A ff)", R"(\x0aff)"},
      {Type::bytea, R"(a\\\001)", R"(\x615c01)"},
      {Type::bytea, R"(\xf)", "22023"},
      {Type::bytea, R"(\9)", "22P02"},
      {Type::uuid, "{A0EEBC999C0B4EF8BB6D6BB9BD380A11}", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"},
      {Type::uuid, "a0", "22P02"},
  });
}

TEST(Formats, WhatIsNotSupportedSaysSo) {
  EXPECT_EQ(parse_text(Type::timestamptz, "2020-01-05 10:00 Europe/Paris").error().message,
            "time zone \"Europe/Paris\" is not supported");
  EXPECT_EQ(parse_text(Type::timestamp, "now").error().state, sqlstate::feature_not_supported);
  EXPECT_EQ(parse_text(Type::numeric, "Infinity").error().state, sqlstate::feature_not_supported);
}

TEST(Formats, InputIsBoundedAndMessagesAreText) {
  const auto nested = [](size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); };
  EXPECT_TRUE(parse_text(Type::jsonb, nested(jsonb_depth_max)));
  EXPECT_EQ(parse_text(Type::jsonb, nested(100'000)).error().state, sqlstate::program_limit_exceeded);
  EXPECT_EQ(parse_text(Type::text, std::string(value_bytes_max + 1, 'a')).error().state,
            sqlstate::program_limit_exceeded);
  EXPECT_EQ(parse_text(Type::text, "a\xc3(").error().message, "invalid byte sequence for encoding \"UTF8\": 0xc3 0x28");
  EXPECT_TRUE(check_text(parse_text(Type::int4, std::string_view("\xff\0a", 3)).error().message));
}

TEST(Formats, ValuesAreFittedToLimits) {
  const auto fitted = [](Type type, TypeLimit limit, bool is_explicit, std::string_view text) {
    return printed(type, fit(type, limit, is_explicit, *parse_text(type, text)));
  };
  EXPECT_EQ(fitted(Type::text, {.length = 2}, false, "éé  "), "éé");
  EXPECT_EQ(fitted(Type::text, {.length = 2}, false, "abc"), sqlstate::string_data_right_truncation);
  EXPECT_EQ(fitted(Type::text, {.length = 2}, true, "abc"), "ab");
  EXPECT_EQ(fitted(Type::numeric, {.length = 4, .scale = 2}, false, "-1.005"), "-1.01");
  EXPECT_EQ(fitted(Type::numeric, {.length = 4, .scale = 2}, false, "99.995"), sqlstate::numeric_value_out_of_range);
  EXPECT_EQ(fitted(Type::numeric, {.length = 2, .scale = -2}, false, "1250"), "1300");
  EXPECT_EQ(fitted(Type::timestamp, {.length = 1}, false, "2020-01-01 00:00:00.25"), "2020-01-01 00:00:00.3");
}

TEST(Formats, BinaryNumericsHaveDigitsInBaseTenThousand) {
  Bytes bytes;
  append_binary(Type::numeric, *parse_text(Type::numeric, "-12345.60"), bytes);
  EXPECT_EQ(to_hex(bytes), "0003000140000002000109291770");
  EXPECT_EQ(parse_binary(Type::numeric, bytes.substr(1)).error().state, sqlstate::invalid_binary_representation);
  EXPECT_EQ(parse_binary(Type::int4, "abc").error().state, sqlstate::invalid_binary_representation);
}

TEST(Formats, BothFormatsAreReadBackExactly) {
  RandomValues random(3);
  for (int i = 0; i < 20'000; ++i) {
    const Type type = random.type();
    const Value value = random.value(type);
    const std::string text = printed(type, value);
    ASSERT_EQ(printed(type, parse_text(type, text)), text);
    Bytes bytes;
    append_binary(type, value, bytes);
    ASSERT_EQ(printed(type, parse_binary(type, bytes)), text);
  }
}

}  // namespace
}  // namespace asterism::streams
