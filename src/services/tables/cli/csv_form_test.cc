#include "services/tables/cli/csv_form.h"

#include <gtest/gtest.h>

namespace asterism {
namespace csv_form_test {

using tables::DataType;
using Kind = TableColumn::Kind;

const TableInfo orders{"shop",
                       "orders",
                       {{"id", *DataType::parse("int"), Kind::partition, 0},
                        {"customer", *DataType::parse("text"), Kind::plain, -1},
                        {"total", *DataType::parse("decimal"), Kind::plain, -1}}};
const TableInfo words{
    "shop",
    "words",
    {{"k", *DataType::parse("text"), Kind::partition, 0}, {"v", *DataType::parse("text"), Kind::plain, -1}}};

/// "delimiter names from:line", then the rest of the text; or "!" and the error.
std::string form_of(const std::string& text, const TableInfo& table = orders, CsvFormAsked asked = {}) {
  const auto found = find_csv_form(text, true, table, asked);
  if (!found) return "!" + found.error().message;
  const CsvForm& form = **found;
  return fmt::format("{} {} {} {}", form.dialect.delimiter, fmt::join(form.names, "+"), form.line,
                     text.substr(form.begin));
}

CsvFormAsked with_header(bool header) {
  CsvFormAsked asked;
  asked.header = header;
  return asked;
}

TEST(CsvForm, FindsDelimiterAndHeader) {
  EXPECT_EQ(form_of("1,a,2\n"), ",  1 1,a,2\n");
  EXPECT_EQ(form_of("id,customer,total\n1,a,2\n"), ", id+customer+total 2 1,a,2\n");
  EXPECT_EQ(form_of("ID; Customer ;TOTAL\r\n1;a;2,5\r\n"), "; ID+ Customer +TOTAL 2 1;a;2,5\r\n");
  EXPECT_EQ(form_of("1\ta, b\t2\n"), "\t  1 1\ta, b\t2\n");
  EXPECT_EQ(form_of("1|a|2\n"), "|  1 1|a|2\n");
  EXPECT_EQ(form_of("1;a,b;2,5\n"), ";  1 1;a,b;2,5\n") << "by types where both have as many fields";
  EXPECT_EQ(form_of("a;b,c;d\n", words), ",  1 a;b,c;d\n") << "a comma where others read no more";
  EXPECT_EQ(form_of("sep=;\r\nid;total\r\n1;2\r\n"), "; id+total 3 1;2\r\n");
  EXPECT_EQ(form_of("sep=|\n1|a|2\n"), "|  2 1|a|2\n");
}

TEST(CsvForm, FindsTheHeaderBelowATitle) {
  const std::string text = "Report,,\n,,\nid,customer,total\n1,a,2\n";
  EXPECT_EQ(form_of(text), ", id+customer+total 4 1,a,2\n");
  EXPECT_EQ(form_of(text, orders, with_header(true)), ", id+customer+total 4 1,a,2\n");
  EXPECT_EQ(form_of(text, orders, with_header(false)), ",  1 " + text);
  const std::string ambiguous = "Report,\nk,v\na,b\n";
  EXPECT_TRUE(form_of(ambiguous, words).starts_with("!2: ")) << "the title could be a row";
  EXPECT_EQ(form_of(ambiguous, words, with_header(true)), ", k+v 3 a,b\n");
}

TEST(CsvForm, AHeaderThatIsSaidIsTheFirstRecord) {
  EXPECT_EQ(form_of("no,name\n1,a\n", orders, with_header(true)), ", no+name 2 1,a\n");
  CsvFormAsked asked = with_header(true);
  asked.columns = {"id", "customer"};
  EXPECT_EQ(form_of("no,name\n1,a\n", orders, asked), ", id+customer 2 1,a\n");
  EXPECT_EQ(form_of("\"no\n", orders, with_header(true)), "!1:1: the quote that opens here is never closed");
}

TEST(CsvForm, WaitsForAWholeRecord) {
  const auto found = find_csv_form("id,cust", false, orders, {});
  ASSERT_TRUE(found);
  EXPECT_FALSE(found->has_value());
}

TEST(CsvForm, SaysWhatNobodyAskedFor) {
  const auto notes = [](const char* text, CsvFormAsked asked = {}) {
    return fmt::format("{}", fmt::join((*find_csv_form(text, true, orders, asked))->notes, "\n"));
  };
  EXPECT_EQ(notes("1,a,2\n"), "");
  EXPECT_NE(notes("1;a;2\n").find("--delimiter ';'"), std::string::npos);
  EXPECT_NE(notes("1, a, 2\n").find("--delimiter ', '"), std::string::npos);
  EXPECT_EQ(notes("1, a,2\n"), "") << "a blank of one value is its own";
  EXPECT_NE(notes("id,total\n1,2\n").find("--no-header"), std::string::npos);
  EXPECT_NE(notes("\"1\",\"\",\"2\"\n").find("--null"), std::string::npos);
  EXPECT_NE(notes("1,C:\\\\temp,2\n").find("--escape"), std::string::npos);
  EXPECT_EQ(notes("1,\\\\server\\share,2\n"), "") << "a path, not an escape";
}

}  // namespace csv_form_test
}  // namespace asterism
