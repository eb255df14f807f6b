#include "services/ledgers/bitcoin/address.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace address_test {

Bytes hex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes));
  return bytes;
}

/// The key 1, whose public key and hashes are well known.
Hash one() {
  Hash key;
  key.bytes.back() = 1;
  return key;
}

TEST(BitcoinAddress, FormsOfAKnownKey) {
  const Bytes key = *compressed_public_key(one());
  EXPECT_EQ(address_of(pay_to_key_hash(hash160(key))), "mrCDrCybB6J1vRfbwM5hemdJz73FwDBC8r");
  EXPECT_EQ(address_of(pay_to_witness(0, hash160(key).view())), "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080");
  EXPECT_EQ(format_private_key(one()), "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA");
  EXPECT_EQ(parse_private_key("cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA").value(), one());
}

TEST(BitcoinAddress, LeadsBackToItsScript) {
  const Bytes program(32, '\x5a');
  for (const Bytes& script :
       {pay_to_key_hash({}), pay_to_script_hash({}), pay_to_witness(0, program.substr(12)), pay_to_witness(0, program),
        pay_to_witness(1, program), pay_to_witness(16, program.substr(30))}) {
    const auto address = address_of(script);
    ASSERT_TRUE(address) << to_hex(script);
    EXPECT_EQ(script_of(*address).value(), script) << *address;
    std::string wrong = *address;
    wrong[wrong.size() - 3] = wrong[wrong.size() - 3] == 'q' ? 'p' : 'q';
    EXPECT_FALSE(script_of(wrong)) << wrong;
  }
  EXPECT_FALSE(address_of(pay_to_key(*compressed_public_key(one()))));
}

TEST(BitcoinAddress, OthersAreRefused) {
  for (const std::string_view text :
       {"", "1", "bcrt1", "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "1BgGZ9tcN4rm9KBzDn7KprQz87SZ26SAMH",
        "BCRT1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"}) {
    EXPECT_FALSE(script_of(text)) << text;
  }
  EXPECT_TRUE(script_of("BCRT1QW508D6QEJXTDG4Y5R3ZARVARY0C5XW7KYGT080"));
  EXPECT_FALSE(parse_private_key("mrCDrCybB6J1vRfbwM5hemdJz73FwDBC8r"));
}

TEST(BitcoinOutputForm, KnowsTheUsualOnes) {
  const std::string key = to_hex(*compressed_public_key(one()));
  const OutputForm multisig = parse_output(hex("5121" + key + "21" + key + "52ae"));
  EXPECT_EQ(multisig.type, OutputType::multisig);
  EXPECT_EQ(multisig.signatures, 1);
  EXPECT_EQ(multisig.data.size(), 2);
  EXPECT_EQ(parse_output(hex("5121" + key + "51")).type, OutputType::nonstandard);
  EXPECT_EQ(parse_output(hex("21" + key + "ac")).type, OutputType::pubkey);
  EXPECT_EQ(parse_output(hex("6a0568656c6c6f")).type, OutputType::nulldata);
  EXPECT_EQ(parse_output(hex("6a05")).type, OutputType::nonstandard);
  EXPECT_EQ(parse_output("").type, OutputType::nonstandard);
}

}  // namespace address_test
}  // namespace asterism::bitcoin
