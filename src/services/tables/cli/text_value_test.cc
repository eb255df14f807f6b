#include "services/tables/cli/text_value.h"

#include <gtest/gtest.h>

#include "services/tables/language/literal.h"

namespace asterism {
namespace text_value_test {

using tables::DataType;
using Dates = ValueForms::Dates;

/// The value as CQL has it, or "!" and the error.
std::string read(const char* type, std::string_view text, ValueForms forms = {}) {
  const auto value = read_value(*DataType::parse(type), text, forms);
  return value ? to_text(*DataType::parse(type), *value) : "!" + value.error().message;
}

bool names(const std::string& error, const char* option) {
  return error.starts_with('!') && error.find(option) != std::string::npos;
}

TEST(TextValue, NumbersWithOneReading) {
  EXPECT_EQ(read("decimal", "123456789012345678.90"), "123456789012345678.90");
  EXPECT_EQ(read("decimal", " 12.50 "), "12.50");
  EXPECT_EQ(read("decimal", "1.234"), "1.234") << "a point is CQL's";
  EXPECT_EQ(read("int", "5.0"), "5");
  EXPECT_EQ(read("int", "x"), "!Unable to make int from 'x'");
  EXPECT_EQ(read("int", "three"), "!Unable to make int from 'three'");
  EXPECT_EQ(read("boolean", "Yes"), "true");
  EXPECT_EQ(read("boolean", "0"), "false");
  EXPECT_EQ(read("time", "14:05"), "'14:05:00.000000000'");
}

TEST(TextValue, BlobsAreHexOrBase64) {
  const ValueForms base64{.blobs = ValueForms::Blobs::base64};
  EXPECT_EQ(read("blob", "cafe"), "0xcafe");
  EXPECT_EQ(read("blob", "cafe", base64), "0x71a7de");
  EXPECT_EQ(read("blob", "AP8=", base64), "0x00ff");
  EXPECT_TRUE(names(read("blob", "AP8="), "--blobs base64"));
  EXPECT_TRUE(names(read("blob", "AP8", base64), "no base64"));
  EXPECT_FALSE(names(read("blob", "0xZZ"), "base64"));
}

TEST(TextValue, NumbersWithTwoReadingsNameTheOption) {
  EXPECT_TRUE(names(read("decimal", "12,50"), "is 12.50 with --decimal ,"));
  EXPECT_TRUE(names(read("decimal", "1,234"), "may be 1.234 or 1234"));
  EXPECT_TRUE(names(read("double", "1.234,5"), "is 1234.5 with --decimal ,"));
  EXPECT_TRUE(names(read("double", "1,234.5"), "is 1234.5 with --decimal ."));
  EXPECT_TRUE(names(read("int", "1.000"), "--decimal"));
  EXPECT_TRUE(names(read("bigint", "1.23457E+12"), "lost digits"));
  const ValueForms comma{.decimal = ','}, point{.decimal = '.'};
  EXPECT_EQ(read("decimal", "-1.234.567,80", comma), "-1234567.80");
  EXPECT_EQ(read("decimal",
                 "1\xE2\x80\xAF"
                 "234,5",
                 comma),
            "1234.5");
  EXPECT_EQ(read("int", "1.000", comma), "1000");
  EXPECT_EQ(read("decimal", "1,234.50", point), "1234.50");
  EXPECT_TRUE(names(read("decimal", "12.50", comma), "','")) << "no group of thousands has two digits";
}

TEST(TextValue, DatesWithOneReading) {
  for (const char* text :
       {"2026-03-01", "2026/03/01", "2026.3.1", "20260301", "2026-03-01 00:00:00", "2026-03-01T00:00:00Z"})
    EXPECT_EQ(read("date", text), "'2026-03-01'") << text;
  EXPECT_EQ(read("timestamp", "2026/03/01 14:05"), "'2026-03-01T14:05:00.000Z'");
  EXPECT_EQ(read("timestamp", "1772323200000"), "'2026-03-01T00:00:00.000Z'");
  EXPECT_TRUE(names(read("date", "2026-03-01 14:05:00"), "time of day"));
  EXPECT_TRUE(names(read("date", "2026-02-30"), "2026-02-30"));
}

TEST(TextValue, DatesWithTwoReadingsNameTheOption) {
  EXPECT_TRUE(names(read("date", "03/04/2026"), "may be 2026-04-03 or 2026-03-04"));
  EXPECT_TRUE(names(read("date", "13.04.2026"), "--dates dmy"));
  EXPECT_TRUE(names(read("date", "04/13/2026"), "--dates mdy"));
  EXPECT_TRUE(names(read("date", "13/04/26"), "four digits"));
  EXPECT_TRUE(names(read("date", "46082"), "is 2026-03-01 as spreadsheets"));
  EXPECT_TRUE(names(read("timestamp", "46082.5"), "--dates serial"));
  EXPECT_TRUE(names(read("timestamp", "1772323200"), "--dates unix"));
  EXPECT_TRUE(names(read("date", "7"), "no date"));
  EXPECT_EQ(read("date", "31/12/2026", {.dates = Dates::dmy}), "'2026-12-31'");
  EXPECT_EQ(read("timestamp", "12/31/2026 10:00", {.dates = Dates::mdy}), "'2026-12-31T10:00:00.000Z'");
  EXPECT_EQ(read("date", "46082", {.dates = Dates::serial}), "'2026-03-01'");
  EXPECT_EQ(read("timestamp", "46082.5", {.dates = Dates::serial}), "'2026-03-01T12:00:00.000Z'");
  EXPECT_EQ(read("timestamp", "1772323200", {.dates = Dates::unix}), "'2026-03-01T00:00:00.000Z'");
  EXPECT_EQ(read("timestamp", "46082", {.dates = Dates::iso}), "'1970-01-01T00:00:46.082Z'");
}

TEST(TextValue, NamesTheEncodingOfWhatIsNoUtf8) {
  EXPECT_TRUE(names(read("text", "\xC5sa Lindstr\xF6m"), "0xC5 is no UTF-8: the file is most likely windows-1252"));
  EXPECT_TRUE(names(read("text", "\xC4\xEC\xE8\xF2\xF0\xE8\xE9"), "--encoding windows-1251"));
  EXPECT_TRUE(names(read("text", "Lindstr\x94m"), "ibm850"));
  EXPECT_TRUE(names(read("list<text>", "['\xE9']"), "--encoding"));
  EXPECT_TRUE(names(read("ascii", "é"), "ASCII"));
}

}  // namespace text_value_test
}  // namespace asterism
