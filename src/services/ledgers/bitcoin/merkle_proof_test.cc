#include "services/ledgers/bitcoin/merkle_proof.h"

#include <gtest/gtest.h>

namespace asterism::bitcoin::merkle_proof_test {

TEST(MerkleProof, AnySubsetOfABlockIsProvedAndAChangedHashIsNot) {
  std::vector<Hash> ids;
  while (ids.size() < 7) {
    ids.push_back(sha256(std::to_string(ids.size())));
    BlockHeader header;
    header.merkle_root = merkle_root(ids).root;
    for (size_t subset = 1; subset < size_t{1} << ids.size(); ++subset) {
      std::vector<Hash> chosen;
      for (size_t i = 0; i < ids.size(); ++i)
        if ((subset >> i & 1) != 0) chosen.push_back(ids[i]);
      Bytes proof = encode_merkle_proof(header, ids, {chosen.begin(), chosen.end()});
      ASSERT_TRUE(decode_merkle_proof(proof).value().proved == chosen);
      ASSERT_FALSE(decode_merkle_proof(proof.substr(0, proof.size() - 1)));
      proof[header_bytes + 5] ^= 1;
      ASSERT_TRUE(decode_merkle_proof(proof).value().proved.empty());
    }
  }
}

TEST(MerkleProof, FlagsAreInDepthFirstOrderFromTheLowestBit) {
  const std::vector<Hash> ids{sha256("a"), sha256("b"), sha256("c")};
  const Bytes proof = encode_merkle_proof({}, ids, {ids[2]});
  EXPECT_EQ(to_hex(proof.substr(header_bytes, 5)), "0300000002");
  EXPECT_EQ(to_hex(proof.substr(proof.size() - 2)), "010d");
}

}  // namespace asterism::bitcoin::merkle_proof_test
