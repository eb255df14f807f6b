#include "services/streams/cli/sql_text.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace asterism {
namespace {

TEST(SqlText, AlignsNumbersRightAndEscapesControlCharacters) {
  const boost::json::value result = boost::json::parse(R"({"tag": "INSERT 0 2", "truncated": false,
      "columns": [{"name": "item", "type": "text"}, {"name": "n", "type": "bigint"}],
      "rows": [["\u001b", "5"], [null, "100"]]})");
  EXPECT_EQ(sql_result_text(result.as_object(), false),
            " item |   n\n------+-----\n \\x1b |   5\n      | 100\n(2 rows)\nINSERT 0 2");
}

TEST(SqlText, PointsAtTheCharacterOfAnError) {
  boost::json::object error{{"state", "42601"}, {"message", "bad"}, {"hint", "Mend it."}, {"position", 12}};
  const SqlPiece piece{.text = "SELECT\n'é' x\n;", .line = 4};
  EXPECT_EQ(sql_report_text("ERROR", error, piece),
            "ERROR:  bad (42601)\nLINE 5: 'é' x\n            ^\nHINT:  Mend it.");
  error["position"] = 1000;
  EXPECT_TRUE(sql_report_text("ERROR", error, piece).contains("LINE 6: ;\n         ^"));
}

}  // namespace
}  // namespace asterism
