#include "front/access/saslprep.h"

#include <gtest/gtest.h>

namespace asterism {

TEST(Saslprep, FollowsTheExamplesOfTheSpecification) {
  EXPECT_EQ(saslprep("I\u00ADX"), "IX");
  EXPECT_EQ(saslprep("USER"), "USER");
  EXPECT_EQ(saslprep("\u00AA"), "a");
  EXPECT_EQ(saslprep("\u2168"), "IX");
}

TEST(Saslprep, ComposesLettersAndMapsSpaces) {
  EXPECT_EQ(saslprep("a\u0308\u00A0b\u200Bc"), "\u00E4 b c");
  EXPECT_EQ(saslprep("\uFDFA").size(), 33u);  // the longest expansion
}

TEST(Saslprep, LeavesWhatItCannotPrepare) {
  for (const char* password : {"", "\u00AD", "\u2168\xE4"}) EXPECT_EQ(saslprep(password), password);
}

}  // namespace asterism
