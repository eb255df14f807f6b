#include "services/ledgers/bitcoin/script.h"

#include <gtest/gtest.h>

namespace asterism::bitcoin {
namespace script_test {

Bytes unhex(std::string_view digits) {
  Bytes bytes;
  from_hex(digits, bytes);
  return bytes;
}

TEST(BitcoinScript, NumbersAreLittleEndianWithASignBit) {
  const std::pair<int64_t, std::string_view> known[] = {
      {0, ""}, {1, "01"}, {-1, "81"}, {127, "7f"}, {128, "8000"}, {-255, "ff80"}, {0x7fffffff, "ffffff7f"}};
  for (const auto& [number, digits] : known) {
    EXPECT_EQ(to_hex(format_number(number)), digits);
    EXPECT_EQ(parse_number(unhex(digits), true), number);
  }
  for (const std::string_view longer : {"00", "80", "0100", "0180"}) {
    EXPECT_TRUE(parse_number(unhex(longer), false)) << longer;
    EXPECT_FALSE(parse_number(unhex(longer), true)) << longer;
  }
  EXPECT_FALSE(parse_number(unhex("0000008000"), false));
  EXPECT_EQ(parse_number(unhex("0000008000"), true, 5), 0x80000000);
}

TEST(BitcoinScript, NegativeZeroIsFalse) {
  for (const std::string_view digits : {"", "00", "80", "0080"}) EXPECT_FALSE(is_true(unhex(digits))) << digits;
  for (const std::string_view digits : {"01", "8000", "0081"}) EXPECT_TRUE(is_true(unhex(digits))) << digits;
}

TEST(BitcoinScript, PushesTakeTheFormOfTheirSize) {
  for (const auto& [size, opcode] :
       {std::pair{75, 75}, {76, op_pushdata1}, {256, op_pushdata2}, {65536, op_pushdata4}}) {
    Bytes script;
    write_push(script, Bytes(size, 'a'));
    ByteReader reader(script);
    const auto push = read_instruction(reader);
    ASSERT_TRUE(push);
    EXPECT_EQ(push->opcode, opcode);
    EXPECT_EQ(push->data.size(), size);
    EXPECT_TRUE(is_minimal_push(*push));
    EXPECT_TRUE(reader.at_end());
  }
  EXPECT_FALSE(is_minimal_push({.opcode = 1, .data = "\x10"}));  // OP_16 does
  EXPECT_FALSE(is_minimal_push({.opcode = op_pushdata1, .data = "a"}));
}

TEST(BitcoinScript, APushBeyondTheEndFails) {
  const Bytes script = unhex("5102aa");
  ByteReader reader(script);
  EXPECT_EQ(read_instruction(reader)->opcode, op_1);
  EXPECT_FALSE(read_instruction(reader));
  EXPECT_TRUE(reader.failed());
  EXPECT_FALSE(has_only_pushes(script));
}

TEST(BitcoinScript, OnlyWholeInstructionsAreRemoved) {
  // A push of aa; a push of 01aa, whose bytes look like one; and once more.
  Bytes script = unhex("01aa0201aa01aa");
  EXPECT_EQ(remove_pushes(script, "\xaa"), 2);
  EXPECT_EQ(to_hex(script), "0201aa");
  EXPECT_EQ(to_hex(without_code_separators(unhex("ab5101abab"))), "5101ab");
}

TEST(BitcoinScript, WitnessProgramsHaveAVersionAndTwoToFortyBytes) {
  const Bytes script = unhex("5102abcd");
  const auto program = parse_witness_program(script);
  ASSERT_TRUE(program);
  EXPECT_EQ(program->version, 1);
  EXPECT_EQ(to_hex(program->program), "abcd");
  EXPECT_EQ(parse_witness_program("\x60\x28" + Bytes(40, 'a'))->version, 16);
  EXPECT_FALSE(parse_witness_program("\x60\x29" + Bytes(41, 'a')));
  for (const std::string_view other : {"5101ab", "5103abcd", "6102abcd", "4f02abcd"}) {
    EXPECT_FALSE(parse_witness_program(unhex(other))) << other;
  }
}

TEST(BitcoinScript, OpcodesHaveTheirNames) {
  EXPECT_EQ(opcode_name(0xac), "OP_CHECKSIG");
  EXPECT_EQ(opcode_name(0x6e), "OP_2DUP");
  EXPECT_EQ(opcode_name(0x05), "");
}

}  // namespace script_test
}  // namespace asterism::bitcoin
