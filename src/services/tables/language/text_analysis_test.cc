#include "services/tables/language/text_analysis.h"

#include <gtest/gtest.h>

namespace asterism::tables {
namespace text_analysis_test {

TEST(TextAnalysis, LowerCaseKnowsMoreThanAscii) {
  const TextAnalysis lower{.ignores_case = true};
  EXPECT_EQ(lower.apply("AbÄäŁłЖΟΔΟΣς€𐐀"), "abääłłжοδοσσ€𐐨");
  EXPECT_EQ(lower.apply("\xff\x80Z\xc3"), "\xff\x80z\xc3");
}

TEST(TextAnalysis, NormalizingComposesAndOrdersMarks) {
  const TextAnalysis normal{.normalizes = true};
  EXPECT_EQ(normal.apply("e\u0301 \u212b q\u0307\u0323"), "\u00e9 \u00c5 q\u0323\u0307");
  EXPECT_EQ(normal.apply(BytesView("a\0b", 3)), BytesView("a\0b", 3));
  EXPECT_EQ(normal.apply("\xff"), "\xff");
}

TEST(TextAnalysis, AMillionMarksOnOneLetterAreNotSortedTogether) {
  Bytes text = "q";
  for (int i = 0; i < 500'000; ++i) text += "\u0307\u0323";
  const Bytes normal = TextAnalysis{.normalizes = true}.apply(text);
  EXPECT_EQ(normal.size(), text.size());
  EXPECT_EQ(normal.substr(1 + 15 * 2, 2), "\u0307");
}

TEST(TextAnalysis, FoldingLeavesWhatHasNoEquivalentInAscii) {
  const TextAnalysis ascii{.folds_to_ascii = true};
  EXPECT_EQ(ascii.apply("Łódź Ærø Straße ﬁn ǽ “x” ②"), "Lodz AEro Strasse fin ae \"x\" 2");
  EXPECT_EQ(ascii.apply("й 東京 e\u0301 \xff"), "й 東京 e\u0301 \xff");
}

}  // namespace text_analysis_test
}  // namespace asterism::tables
