#include "stream/functions/function.h"

#include <gtest/gtest.h>

#include "stream/functions/registry.h"
#include "stream/functions/test_calls.h"
#include "stream/types/test_values.h"

namespace asterism::stream {
namespace {

struct CallCase {
  std::string_view name;
  std::initializer_list<std::string_view> arguments;
  std::string_view outcome;  // that of PostgreSQL 15
};

void expect_outcomes(std::initializer_list<CallCase> cases) {
  for (const CallCase& each : cases)
    EXPECT_EQ(outcome_of(each.name, {each.arguments.begin(), each.arguments.end()}), each.outcome) << each.name;
}

TEST(Functions, OverloadsAreResolved) {
  expect_outcomes({
      {"+", {"int2:1", "int8:2"}, "int8:3"},
      {"+", {"int4:1", "numeric:1.50"}, "numeric:2.50"},
      {"+", {"numeric:1", "float4:1.5"}, "float8:2.5"},
      {"+", {"int4:1", ":2"}, "int4:3"},
      {"+", {":1", ":2"}, "42725 operator is not unique: unknown + unknown"},
      {"+", {"int4:1", "text:2"}, "42883 operator does not exist: integer + text"},
      {"+", {"date:2020-01-01", ":1"}, "42725 operator is not unique: date + unknown"},
      {"=", {":a", ":a"}, "bool:t"},
      {"=", {"int4:16777217", "float4:16777216"}, "bool:f"},
      {"<", {"date:2020-01-01", "timestamptz:2020-01-01 01:00"}, "bool:t"},
      {"round", {"int4:5"}, "float8:5"},
      {"round", {"float8:1.5", "int4:1"}, "42883 function round(double precision, integer) does not exist"},
      {"||", {"bool:t", ":x"}, "text:truex"},
      {"||", {"int4:1", "int4:2"}, "42883 operator does not exist: integer || integer"},
      {"date", {"timestamp:2020-01-01 10:00"}, "date:2020-01-01"},
      {"greatest", {"int4:1", "numeric:0.5", "int8"}, "numeric:1"},
      {"least", {"int4:1", "text:a"}, "42804 LEAST types integer and text cannot be matched"},
  });
}

TEST(Functions, Casts) {
  expect_outcomes({
      {"::int4", {"float8:2.5"}, "int4:2"},
      {"::int4", {"numeric:2.5"}, "int4:3"},
      {"::int2", {"int4:40000"}, "22003 smallint out of range"},
      {"::int8", {"float8:9.3e18"}, "22003 bigint out of range"},
      {"::int4", {"numeric:NaN"}, "0A000 cannot convert NaN to integer"},
      {"::numeric", {"float4:0.1"}, "numeric:0.1"},
      {"::float4", {"float8:1e300"}, "22003 value out of range: overflow"},
      {"::text", {"bool:t"}, "text:true"},
      {"::bool", {"int8:1"}, "42846 cannot cast type bigint to boolean"},
      {"::int4", {"jsonb:1.5"}, "int4:2"},
      {"::int4", {R"(jsonb:"1")"}, "22023 cannot cast jsonb string to type integer"},
      {"::date", {"timestamp:1999-12-31 23:00"}, "date:1999-12-31"},
  });
}

TEST(Functions, Numbers) {
  expect_outcomes({
      {"+", {"int4:2147483647", "int4:1"}, "22003 integer out of range"},
      {"/", {"int4:-7", "int4:2"}, "int4:-3"},
      {"/", {"int8:-9223372036854775808", "int8:-1"}, "22003 bigint out of range"},
      {"%", {"int8:-9223372036854775808", "int8:-1"}, "int8:0"},
      {"/", {"float8:1", "float8:0"}, "22012 division by zero"},
      {"*", {"float8:1e-300", "float8:1e-300"}, "22003 value out of range: underflow"},
      {"<<", {"int4:3", "int4:31"}, "int4:-2147483648"},
      {"%", {"numeric:-7.5", "numeric:2"}, "numeric:-1.5"},
      {"^", {"int4:2", "int4:10"}, "float8:1024"},
      {"^", {"numeric:1.05", "int4:-12"}, "numeric:0.5568374181775595"},
      {"^", {"numeric:2", "numeric:0.5"}, "numeric:1.4142135623730950"},
      {"^", {"numeric:-1", "numeric:100001"}, "numeric:-1.0000000000000000"},
      {"^", {"float8:0", "float8:-1"}, "2201F zero raised to a negative power is undefined"},
      {"exp", {"numeric:10"}, "numeric:22026.465794806717"},
      {"ln", {"numeric:1.000001"}, "numeric:0.0000009999995000003333"},
      {"ln", {"float8:0"}, "2201E cannot take logarithm of zero"},
      {"log", {"numeric:2", "numeric:1024"}, "numeric:10.0000000000000000"},
      {"round", {"numeric:-2.345", "int4:2"}, "numeric:-2.35"},
      {"trunc", {"numeric:1299", "int4:-2"}, "numeric:1200"},
      {"floor", {"numeric:-0.1"}, "numeric:-1"},
      {"width_bucket", {"numeric:5.35", "numeric:10", "numeric:0", "int4:5"}, "int4:3"},
  });
}

TEST(Functions, Texts) {
  expect_outcomes({
      {"length", {":héllo"}, "int4:5"},
      {"upper", {":éß"}, "text:Éß"},
      {"initcap", {":o'b 1X éa"}, "text:O'B 1x Éa"},
      {"substr", {":héllo", "int4:0", "int4:3"}, "text:hé"},
      {"substr", {":a", "int4:1", "int4:-1"}, "22011 negative substring length not allowed"},
      {"right", {":héllo", "int4:-2"}, "text:llo"},
      {"strpos", {":héllo", ":l"}, "int4:3"},
      {"btrim", {":éxaé", ":xé"}, "text:a"},
      {"lpad", {":a", "int4:4", ":éx"}, "text:éxéa"},
      {"split_part", {":a,b,,c", ":,", "int4:-3"}, "text:b"},
      {"replace", {":aaa", ":aa", ":b"}, "text:ba"},
      {"translate", {":héllo", ":élo", ":eL"}, "text:heLL"},
      {"reverse", {":aéb"}, "text:béa"},
      {"concat_ws", {":-", "bool:t", "text", "numeric:1.0"}, "text:t-1.0"},
      {"format", {":%s %I %L", "int4:1", ":A b", ":it's"}, R"(text:1 "A b" 'it''s')"},
      {"md5", {":a"}, "text:0cc175b9c0f1b6a831c399e269772661"},
      {"encode", {"bytea:abcd", ":base64"}, "text:YWJjZA=="},
      {"decode", {":YQ==", ":base64"}, R"(bytea:\x61)"},
      {"chr", {"int4:233"}, "text:é"},
      {"to_hex", {"int4:-1"}, "text:ffffffff"},
      {"~~", {":héllo", ":h_l%o"}, "bool:t"},
      {"~~", {":a%", R"(:a\%)"}, "bool:t"},
      {"~~", {":ab", R"(:a\)"}, "22025 LIKE pattern must not end with escape character"},
      {"!~~*", {":É", ":é"}, "bool:f"},
      {"like_escape", {R"(:a#%\)", ":#"}, R"(text:a\%\\)"},
      {"~*", {":Abc", ":^a.C$"}, "bool:t"},
      {"substring", {":id=42;", R"(:=(\d+))"}, "text:42"},
      {"substring", {":aa", ":a|aa"}, "text:aa"},
      {"regexp_replace", {":aéb", ":x*", ":-", ":g"}, "text:-a-é-b-"},
      {"regexp_replace", {":ab ab", R"(:\y(a)(b))", R"(:\2\1\&)"}, "text:baab ab"},
  });
}

TEST(Functions, Times) {
  expect_outcomes({
      {"+", {"timestamp:2020-01-31 10:11:12.5", "interval:1 mon 1 day"}, "timestamp:2020-03-01 10:11:12.5"},
      {"-", {"date:2020-03-01", "date:2020-02-01"}, "int4:29"},
      {"-", {"timestamp:2020-01-31 10:11:12.5", "timestamp:2020-02-02"}, "interval:-1 days -13:48:47.5"},
      {"+", {"timestamp:294276-12-31", "interval:1 day"}, "22008 timestamp out of range"},
      {"*", {"interval:1 mon 1 day", "float8:1.5"}, "interval:1 mon 16 days 12:00:00"},
      {"/", {"interval:1 mon", "int4:7"}, "interval:4 days 06:51:25.6896"},
      {"=", {"interval:1 mon", "interval:720 hours"}, "bool:t"},
      {"age", {"timestamp:2021-03-01", "timestamp:2020-01-31 10:11:12.5"}, "interval:1 year 1 mon 13:48:47.5"},
      {"justify_interval", {"interval:1 mon -1 hour"}, "interval:29 days 23:00:00"},
      {"date_trunc", {":week", "timestamp:2020-01-31 10:11:12.5"}, "timestamp:2020-01-27 00:00:00"},
      {"date_trunc", {":century", "date:2000-06-01"}, "timestamptz:1901-01-01 00:00:00+00"},
      {"date_trunc", {":foo", "interval:1 day"}, R"(22023 unit "foo" not recognized for type interval)"},
      {"date_bin", {":15 min", "timestamp:2020-01-31 10:11:12.5", ":2030-01-01"}, "timestamp:2020-01-31 10:00:00"},
      {"date_bin", {":0", "timestamp:2020-01-31 10:11:12.5", ":2030-01-01"}, "22008 stride must be greater than zero"},
      {"extract", {":epoch", "timestamp:2020-01-31 10:11:12.5"}, "numeric:1580465472.500000"},
      {"extract", {":epoch", "interval:13 mons"}, "numeric:34149600.000000"},
      {"extract", {":week", "date:2021-01-03"}, "numeric:53"},
      {"extract", {":hour", "date:2021-01-03"}, R"(0A000 unit "hour" not supported for type date)"},
      {"date_part", {":second", "timestamp:2020-01-31 10:11:12.5"}, "float8:12.5"},
      {"timezone", {":+02", "timestamp:2020-01-31 10:11:12.5"}, "timestamptz:2020-01-31 12:11:12.5+00"},
      {"to_timestamp", {"float8:1700000000.25"}, "timestamptz:2023-11-14 22:13:20.25+00"},
      {"make_date", {"int4:2021", "int4:2", "int4:29"}, "22008 date field value out of range: 2021-02-29"},
      {"to_char",
       {"timestamp:2020-01-31 10:11:12.5", R"(:YYYY-MM-DD"T"HH24:MI:SS.MS)"},
       "text:2020-01-31T10:11:12.500"},
      {"to_char",
       {"timestamp:2020-01-31 10:11:12.5", ":Day FMMonth DDth, hh12 am"},
       "text:Friday    January 31st, 10 am"},
  });
}

TEST(Functions, Json) {
  expect_outcomes({
      {"->", {R"(jsonb:{"a":{"b":[1,"x",null]}})", ":a"}, R"(jsonb:{"b": [1, "x", null]})"},
      {"->>", {R"(jsonb:[1,"x"])", "int4:-1"}, "text:x"},
      {"#>>", {R"(jsonb:{"a":{"b":[1,"x",null]}})", R"(:{a,"b",2})"}, "text"},
      {"#>", {R"(jsonb:{"a":{"b":[1,"x",null]}})", ":{a,b,2}"}, "jsonb:null"},
      {"jsonb_extract_path_text", {R"(jsonb:{"a":{"b":[1,"x",null]}})", ":a", ":b", ":1"}, "text:x"},
      {"?", {R"(jsonb:{"a":{"b":[1,"x",null]}})", ":b"}, "bool:f"},
      {"@>", {R"(jsonb:{"a":{"b":[1,"x",null]}})", R"(:{"a":{"b":[1.0]}})"}, "bool:t"},
      {"@>", {"jsonb:[[1]]", ":[1]"}, "bool:f"},
      {"||", {R"(jsonb:{"b":1,"a":1})", R"(:{"b":2})"}, R"(jsonb:{"a": 1, "b": 2})"},
      {"jsonb_array_length", {"jsonb:1"}, "22023 cannot get array length of a scalar"},
      {"to_jsonb", {"timestamptz:2020-01-01"}, R"(jsonb:"2020-01-01T00:00:00+00:00")"},
      {"jsonb_build_object", {":b", "float8:1e3", "int4:1", "text"}, R"(jsonb:{"1": null, "b": 1000})"},
  });
}

TEST(Functions, ResultsAndWorkAreBounded) {
  const auto state_of = [](std::string_view name, const std::vector<std::string>& arguments) {
    return outcome_of(name, arguments).substr(0, 5);
  };
  const std::string many = ":" + std::string(100'000, 'a');
  EXPECT_EQ(state_of("repeat", {":ab", "int4:2147483647"}), sqlstate::program_limit_exceeded);
  EXPECT_EQ(state_of("lpad", {":a", "int4:2147483647"}), sqlstate::program_limit_exceeded);
  EXPECT_EQ(state_of("replace", {many, ":a", many}), sqlstate::program_limit_exceeded);
  EXPECT_EQ(state_of("regexp_replace", {many, ":a", many, ":g"}), sqlstate::program_limit_exceeded);
  EXPECT_EQ(state_of("^", {"numeric:9", "numeric:1e900"}), sqlstate::numeric_value_out_of_range);
  EXPECT_EQ(outcome_of("~~", {many, ":%a%a%a%a%a%a%a%a%a%a%b"}), "bool:f");
  EXPECT_EQ(outcome_of("~", {many, ":^(a*)*b"}), "bool:f");
}

TEST(Functions, CommonTypesAreTheWidest) {
  const auto common = [](std::initializer_list<Type> types) { return common_type(types, "UNION"); };
  EXPECT_EQ(common({Type::unknown, Type::unknown}), Type::text);
  EXPECT_EQ(common({Type::int8, Type::unknown, Type::numeric, Type::int2}), Type::numeric);
  EXPECT_EQ(common({Type::timestamptz, Type::date}), Type::timestamptz);
  EXPECT_EQ(common({Type::int4, Type::text}).error().message, "UNION types integer and text cannot be matched");
}

/// With the variadic ones up to seven arguments, and the casts.
std::vector<const Function*> all_functions() {
  std::vector<const Function*> all;
  for (const std::string_view name : Registry::get().names())
    for (size_t count = 0; count <= 7; ++count)
      for (const Function* function : Registry::get().overloads(name, count)) all.push_back(function);
  for (const Type from : known_types)
    for (const Type to : known_types)
      if (const Function* cast = find_cast(from, to, CastContext::explicit_cast)) all.push_back(cast);
  return all;
}

TEST(Functions, EachIsFoundByItsSignature) {
  for (const Function* function : all_functions()) EXPECT_EQ(function_with(function->signature()), function);
  for (const std::string_view wrong : {"", ")(", "+(int4,int4)int8", "cast(uuid)int4", "concat(text)text"})
    EXPECT_EQ(function_with(wrong), nullptr) << wrong;
}

TEST(Functions, RandomArgumentsYieldAnErrorOrAValidValue) {
  RandomValues random(4);
  for (const Function* function : all_functions()) {
    for (int i = 0; i < 20; ++i) {
      std::vector<Expression> arguments;
      for (const Type parameter : function->parameters) {
        const Type type = parameter == Type::unknown ? random.type() : parameter;
        arguments.push_back({.type = type, .value = random.value_or_null(type)});
      }
      const auto result = evaluate(call_of(function, arguments), {});
      ASSERT_TRUE(result || function->may_fail) << function->signature();
      if (!result || is_null(*result)) continue;
      const std::string text = shown_as(function->result, *result);
      const auto parsed = parse_text(function->result, text.substr(1));
      ASSERT_TRUE(parsed && shown_as(function->result, *parsed) == text) << function->signature() << text;
    }
  }
}

}  // namespace
}  // namespace asterism::stream
