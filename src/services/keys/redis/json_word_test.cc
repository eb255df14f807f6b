#include "services/keys/redis/json_word.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace asterism::keys {

TEST(JsonWord, AnyBytesComeBackAndStayWithinTheirBound) {
  for (int byte = 0; byte < 256; ++byte) {
    for (const size_t size : {0, 1, 2, 3, 100}) {
      const Bytes word(size, static_cast<char>(byte));
      const std::string text = boost::json::serialize(to_json_word(word));
      ASSERT_EQ(from_json_word(boost::json::parse(text)), word);
      ASSERT_LE(text.size() + 1, json_word_bytes_max(size)) << text;
    }
  }
}

TEST(JsonWord, TextStaysReadableAndOtherFormsAreRejected) {
  EXPECT_EQ(to_json_word("grüß\n"), "grüß\n");
  for (const char* text : {"1", "null", "[]", "{}", R"({"base64": 1})", R"({"base64": "?"})"})
    EXPECT_FALSE(from_json_word(boost::json::parse(text))) << text;
}

}  // namespace asterism::keys
