#include "services/ledgers/bitcoin/block.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_transactions.h"

namespace asterism::bitcoin {
namespace block_test {

/// The main chain's first block.
Block genesis() {
  Bytes bytes;
  from_hex(
      "0100000000000000000000000000000000000000000000000000000000000000000000003ba3edfd7a7b12b27ac72c3e67768f617fc81bc3"
      "888a51323a9fb8aa4b1e5e4a29ab5f49ffff001d1dac2b7c0101000000010000000000000000000000000000000000000000000000000000"
      "000000000000ffffffff4d04ffff001d0104455468652054696d65732030332f4a616e2f32303039204368616e63656c6c6f72206f6e2062"
      "72696e6b206f66207365636f6e64206261696c6f757420666f722062616e6b73ffffffff0100f2052a01000000434104678afdb0fe554827"
      "1967f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b8d578a4c702b6bf11d5f"
      "ac00000000",
      bytes);
  return decode_block(bytes).value();
}

/// A block with a witness, to which its coinbase commits.
Block with_commitment() {
  Block block = genesis();
  block.transactions.push_back(first_payment());
  block.transactions[1].inputs[0].witness = {"witness"};
  Transaction& coinbase = block.transactions[0];
  coinbase.inputs[0].witness = {Bytes(32, '\7')};
  Bytes committed(witness_root(block).view());
  committed += coinbase.inputs[0].witness[0];
  Bytes script;
  from_hex("6a24aa21a9ed" + to_hex(hash256(committed).view()), script);
  coinbase.outputs.push_back({.value = 0, .script = script});
  return block;
}

TEST(BitcoinBlock, TheFirstOneHasItsIdAndRoot) {
  const Block block = genesis();
  EXPECT_EQ(id_to_text(block_id(block.header)), "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f");
  EXPECT_EQ(transactions_root(block).root, block.header.merkle_root);
  EXPECT_EQ(decode_header(encode_header(block.header)), block.header);
  EXPECT_EQ(encode_block(block).size(), 285);
  EXPECT_EQ(weight(block), 4 * 285);
  EXPECT_TRUE(has_valid_witness_commitment(block));
}

TEST(BitcoinBlock, DecodesOnlyAsAWhole) {
  const Bytes bytes = encode_block(genesis());
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_block(bytes.substr(0, size)));
  EXPECT_FALSE(decode_block(bytes + '\0'));
}

TEST(BitcoinBlock, ARepeatedTransactionKeepsTheRootAndIsSeen) {
  const Hash a = sha256("a"), b = sha256("b"), c = sha256("c");
  const MerkleRoot plain = merkle_root({a, b, c}), repeated = merkle_root({a, b, c, c});
  EXPECT_EQ(plain.root, repeated.root);
  EXPECT_FALSE(plain.is_ambiguous);
  EXPECT_TRUE(repeated.is_ambiguous);
  EXPECT_EQ(merkle_root({a}).root, a);
}

TEST(BitcoinBlock, TheCoinbaseCommitsToWitnesses) {
  EXPECT_TRUE(has_valid_witness_commitment(with_commitment()));
  Block block = with_commitment();
  block.transactions[1].inputs[0].witness = {"another"};
  EXPECT_FALSE(has_valid_witness_commitment(block));
  block = with_commitment();
  block.transactions[0].inputs[0].witness.clear();
  EXPECT_FALSE(has_valid_witness_commitment(block));
  block = with_commitment();
  block.transactions[0].outputs.pop_back();
  EXPECT_FALSE(has_valid_witness_commitment(block));
}

}  // namespace block_test
}  // namespace asterism::bitcoin
