#include "services/ledgers/evm/rlp.h"

#include <gtest/gtest.h>

namespace asterism::ledgers::rlp {
namespace rlp_test {

Bytes unhex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes));
  return bytes;
}

Bytes encoded(BytesView value) {
  Bytes out;
  write_bytes(out, value);
  return out;
}

TEST(Rlp, EncodesAsTheYellowPaperSays) {
  EXPECT_EQ(encoded("dog"),
            "\x83"
            "dog");
  EXPECT_EQ(encoded(""), "\x80");
  EXPECT_EQ(encoded("\x7f"), "\x7f");
  EXPECT_EQ(encoded("\x80"), "\x81\x80");
  EXPECT_EQ(encoded(Bytes(55, 'a')), "\xb7" + Bytes(55, 'a'));
  EXPECT_EQ(encoded(Bytes(56, 'a')), "\xb8\x38" + Bytes(56, 'a'));
  Bytes numbers, list;
  write_number(numbers, 0);
  write_number(numbers, 1024);
  write_list(list, numbers);
  EXPECT_EQ(list, unhex("c4"
                        "80"
                        "820400"));
}

TEST(Rlp, ReadsWhatItWrote) {
  Bytes inner, items, list;
  write_bytes(inner, Bytes(300, 'x'));
  write_number(items, ~uint256{});
  write_list(items, inner);
  write_bytes(items, "tail");
  write_list(list, items);
  Reader reader(list);
  Reader outer = reader.list();
  EXPECT_EQ(outer.number(), ~uint256{});
  Reader nested = outer.list();
  EXPECT_EQ(nested.bytes(), Bytes(300, 'x'));
  EXPECT_TRUE(nested.at_end());
  EXPECT_EQ(outer.bytes(), "tail");
  EXPECT_TRUE(outer.at_end() && !outer.failed() && reader.at_end());
}

TEST(Rlp, RefusesEverySecondWayToEncode) {
  const auto refuses = [](std::string_view text, auto read) {
    const Bytes bytes = unhex(text);
    Reader reader(bytes);
    read(reader);
    return reader.failed();
  };
  const auto bytes = [](Reader& reader) { reader.bytes(); };
  const auto number = [](Reader& reader) { reader.number(); };
  const auto list = [](Reader& reader) { reader.list(); };
  EXPECT_TRUE(refuses("8101", bytes));                            // a small byte stands for itself
  EXPECT_TRUE(refuses("b801ff", bytes));                          // a short string with a long header
  EXPECT_TRUE(refuses("b90038" + std::string(112, 'a'), bytes));  // a length with a leading zero
  EXPECT_TRUE(refuses("820001", number));                         // a number with a leading zero
  EXPECT_TRUE(refuses("00", number));
  EXPECT_TRUE(refuses("83aabb", bytes));  // the end is missing
  EXPECT_TRUE(refuses("bfffffffffffffffff", bytes));
  EXPECT_TRUE(refuses("c0", bytes));
  EXPECT_TRUE(refuses("80", list));
  EXPECT_TRUE(refuses("", bytes));
}

}  // namespace rlp_test
}  // namespace asterism::ledgers::rlp
