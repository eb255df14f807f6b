#include "services/ledgers/bitcoin/signature.h"

#include <gtest/gtest.h>

namespace asterism::bitcoin {
namespace signature_test {

const Hash one = ledgers::to_hash(1), three = ledgers::to_hash(3);

// The signature of "Satoshi Nakamoto" by the key one, which tests of RFC 6979 for this curve share.
constexpr std::string_view known_r = "00934b1ea10a4b3c1757e2b0c017d0b6143ce3c9a7e6a4a49860d7a6ab210ee3d8";
constexpr std::string_view known_s = "2442ce9d2b916064108014783e923ec36b49743e2ffa1c4496f01a512aafd9e5";
// The group's order less known_s.
constexpr std::string_view twin_s = "00dbbd3162d46e9f9bef7feb87c16dc13b4f6568a87f4e83f728e2443ba586675c";

Bytes unhex(const std::string& digits) {
  Bytes bytes;
  from_hex(digits, bytes);
  return bytes;
}

Bytes der(std::string_view r, std::string_view s) {
  const auto integer = [](std::string_view digits) {
    return Bytes{2, static_cast<char>(digits.size() / 2)} + unhex(std::string(digits));
  };
  const Bytes body = integer(r) + integer(s);
  return Bytes{0x30, static_cast<char>(body.size())} + body;
}

TEST(BitcoinSignature, EcdsaIsDeterministicAndStrict) {
  const Hash digest = sha256("Satoshi Nakamoto");
  const Bytes key = compressed_public_key(one).value(), signature = sign_ecdsa(one, digest).value();
  EXPECT_EQ(to_hex(signature), to_hex(der(known_r, known_s)));
  EXPECT_TRUE(is_strict_der(signature));
  EXPECT_TRUE(has_low_s(signature));
  EXPECT_TRUE(verify_ecdsa(key, signature, digest));
  EXPECT_FALSE(verify_ecdsa(key, signature, sha256("another")));
  EXPECT_FALSE(sign_ecdsa(Hash{}, digest));
}

TEST(BitcoinSignature, TheTwinIsValidButHigh) {
  const Bytes twin = der(known_r, twin_s);
  EXPECT_TRUE(is_strict_der(twin));
  EXPECT_FALSE(has_low_s(twin));
  EXPECT_TRUE(verify_ecdsa(compressed_public_key(one).value(), twin, sha256("Satoshi Nakamoto")));
}

TEST(BitcoinSignature, EncodingsOfOldBlocksAreValidButNotStrict) {
  const Hash digest = sha256("Satoshi Nakamoto");
  const Bytes key = compressed_public_key(one).value();
  const std::string negative_r(known_r.substr(2)), padded_s = "00" + std::string(known_s);
  Bytes wrong_length = der(known_r, known_s);
  wrong_length[1] = 0;
  for (const Bytes& signature :
       {der(negative_r, known_s), der(known_r, padded_s), wrong_length, der(known_r, known_s) + "junk"}) {
    EXPECT_TRUE(verify_ecdsa(key, signature, digest)) << to_hex(signature);
    EXPECT_FALSE(is_strict_der(signature)) << to_hex(signature);
  }
  EXPECT_FALSE(verify_ecdsa(key, der(known_r, "00"), digest));
  EXPECT_FALSE(verify_ecdsa(key, "", digest));
}

// The first test vector of BIP 340.
TEST(BitcoinSignature, Schnorr) {
  const Hash key = from_bytes<Hash>(compressed_public_key(three)->substr(1));
  EXPECT_EQ(to_hex(key.view()), "f9308a019258c31049344f85f89d5229b531c845836f99b08601f113bce036f9");
  const Bytes signature = sign_schnorr(three, Hash{}).value();
  EXPECT_EQ(to_hex(signature),
            "e907831f80848d1069a5371b402410364bdf1c5f8307b0084c55f1ce2dca8215"
            "25f66a4a85ea8b71e482a74f382d2ce5ebeee8fdb2172f477df4900d310536c0");
  EXPECT_TRUE(verify_schnorr(key, signature, Hash{}));
  EXPECT_FALSE(verify_schnorr(key, signature, one));
  EXPECT_FALSE(verify_schnorr(key, signature.substr(1), Hash{}));
}

// The first test vector of BIP 341's wallets.
TEST(BitcoinSignature, AnOutputKeyFollowsFromTheInternalOne) {
  const Hash internal = from_bytes<Hash>(unhex("d6889cb081036e0faefa3a35157ad71086b123b2b144b649798b494c300a961d"));
  EXPECT_EQ(to_hex(taproot_output_key(internal, std::nullopt)->x.view()),
            "53a1f6e454df1aa2776a2814a721372d6258050de330b3c6d10ee8f4e0dda343");
  EXPECT_NE(taproot_output_key(internal, one)->x, taproot_output_key(internal, std::nullopt)->x);
}

}  // namespace signature_test
}  // namespace asterism::bitcoin
