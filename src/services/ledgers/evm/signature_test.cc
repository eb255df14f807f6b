#include "services/ledgers/evm/signature.h"

#include <gtest/gtest.h>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace signature_test {

TEST(Signature, TheSignerIsRecovered) {
  const Hash key = keccak256("key"), digest = keccak256("message");
  const Address address = address_of_key(key).value();
  Signature signature = sign(digest, key).value();
  EXPECT_EQ(recover_signer(digest, signature), address);
  EXPECT_LE(signature.s, secp256k1_order >> 1);
  signature.odd_y = !signature.odd_y;
  EXPECT_NE(recover_signer(digest, signature), address);
}

TEST(Signature, TheKeyOneHasAKnownAddress) {
  EXPECT_EQ(to_hex(address_of_key(to_hash(1)).value().view()), "7e5f4552091a69125d5dfcb7b8c2659029395bdf");
}

TEST(Signature, NumbersOutsideTheGroupAreNoSignatureAndNoKey) {
  const Hash digest = keccak256("message");
  EXPECT_FALSE(recover_signer(digest, {0, 1, false}));
  EXPECT_FALSE(recover_signer(digest, {1, 0, false}));
  EXPECT_FALSE(recover_signer(digest, {secp256k1_order, 1, false}));
  EXPECT_FALSE(address_of_key(Hash{}));
  EXPECT_FALSE(sign(digest, to_hash(secp256k1_order)));
}

}  // namespace signature_test
}  // namespace asterism::ledgers
