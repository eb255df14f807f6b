#include "services/ledgers/evm/precompile.h"

#include <gtest/gtest.h>

#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/evm/signature.h"

namespace asterism::ledgers {
namespace precompile_test {

Bytes word_of(const uint256& value) { return Bytes(to_hash(value).view()); }

Bytes unhex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes));
  return bytes;
}

/// The answer, or nothing where the input is refused.
std::optional<Bytes> call(uint64_t address, BytesView input, Revision revision = Revision::osaka) {
  const Precompile* contract = find_precompile(to_address(address), revision);
  EXPECT_NE(contract, nullptr);
  Bytes output;
  return contract->run(input, revision, output) ? std::optional(output) : std::nullopt;
}

int64_t gas(uint64_t address, BytesView input, Revision revision) {
  return find_precompile(to_address(address), revision)->gas(input, revision);
}

TEST(Precompile, EachExistsSinceItsRevision) {
  EXPECT_EQ(find_precompile(to_address(0), Revision::osaka), nullptr);
  EXPECT_EQ(find_precompile(to_address(5), Revision::spurious_dragon), nullptr);
  EXPECT_NE(find_precompile(to_address(5), Revision::byzantium), nullptr);
  EXPECT_EQ(find_precompile(to_address(0x100), Revision::prague), nullptr);
  EXPECT_NE(find_precompile(to_address(0x100), Revision::osaka), nullptr);
  EXPECT_EQ(find_precompile(to_address(uint256{1} << 100 | 1), Revision::osaka), nullptr);
}

TEST(Precompile, Hashes) {
  EXPECT_EQ(call(2, "abc"), unhex("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"));
  EXPECT_EQ(call(3, "abc"), unhex("0000000000000000000000008eb208f7e05d987a9b044a8e98c6b087f15a0bfc"));
  EXPECT_EQ(call(4, "abc"), "abc");
  EXPECT_EQ(gas(2, Bytes(33, 'a'), Revision::osaka), 60 + 2 * 12);
}

TEST(Precompile, EcrecoverAnswersNothingWhereNobodySigned) {
  const Hash key = keccak256("key"), digest = keccak256("message");
  const Signature signature = sign(digest, key).value();
  const auto input = [&](uint64_t v) {
    return Bytes(digest.view()) + word_of(v) + word_of(signature.r) + word_of(signature.s);
  };
  EXPECT_EQ(call(1, input(signature.odd_y ? 28 : 27)), word_of(to_uint256(address_of_key(key).value())));
  EXPECT_EQ(call(1, input(29)), "");
  EXPECT_EQ(call(1, ""), "");
}

TEST(Precompile, PowersModuloANumber) {
  const auto input = [](const Bytes& base, const Bytes& exponent, const Bytes& modulus) {
    return word_of(base.size()) + word_of(exponent.size()) + word_of(modulus.size()) + base + exponent + modulus;
  };
  EXPECT_EQ(call(5, input("\x03", "\x05", "\x64")), "\x2b");  // 243 mod 100
  EXPECT_EQ(call(5, input("\x03", "", unhex("000064"))), unhex("000001"));
  EXPECT_EQ(call(5, input("\x03", "\x05", Bytes(4, 0))), Bytes(4, 0));
  EXPECT_EQ(call(5, ""), "");
  // Fermat: a^(p - 1) = 1 modulo the prime 2^255 - 19.
  const uint256 prime = (uint256{1} << 255) - 19;
  EXPECT_EQ(call(5, input(word_of(12345), word_of(prime - 1), word_of(prime))), word_of(1));
  EXPECT_EQ(gas(5, input(word_of(12345), word_of(prime - 1), word_of(prime)), Revision::byzantium), 1024 * 254 / 20);
  EXPECT_EQ(gas(5, input(word_of(12345), word_of(prime - 1), word_of(prime)), Revision::berlin), 16 * 254 / 3);
  EXPECT_EQ(gas(5, input(word_of(12345), word_of(prime - 1), word_of(prime)), Revision::osaka), 16 * 254);
  const Bytes long_number(1025, 1);
  EXPECT_TRUE(call(5, input(long_number, "\x01", "\x07"), Revision::prague));
  EXPECT_FALSE(call(5, input(long_number, "\x01", "\x07"), Revision::osaka));
}

TEST(Precompile, Blake2CompressesOneBlock) {
  // BLAKE2b-512 of "abc", whose single block is the final one (RFC 7693, appendix A).
  Bytes state;
  ByteWriter writer(state);
  for (const uint64_t initial : std::initializer_list<uint64_t>{
           0x6a09e667f2bdc948, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1, 0x510e527fade682d1,
           0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179}) {
    writer.u64_le(initial);
  }
  const Bytes input = unhex("0000000c") + state + "abc" + Bytes(125, 0) + "\x03" + Bytes(15, 0) + "\x01";
  EXPECT_EQ(call(9, input), unhex("ba80a53f981c4d0d6a2797b69f12f6e94c212f14685ac4b74b12bb6fdbffa2d1"
                                  "7d87c5392aab792dc252d5de4533cc9518d38aa8dbf1925ab92386edd4009923"));
  EXPECT_EQ(gas(9, input, Revision::istanbul), 12);
  EXPECT_FALSE(call(9, input.substr(1)));
}

constexpr uint256 bn254_modulus{0x30644e72e131a029, 0xb85045b68181585d, 0x97816a916871ca8d, 0x3c208c16d87cfd47};
constexpr uint256 bn254_order{0x30644e72e131a029, 0xb85045b68181585d, 0x2833e84879b97091, 0x43e1f593f0000001};
const Bytes g1 = word_of(1) + word_of(2);
const Bytes g2 = unhex(
    "198e9393920d483a7260bfb731fb5d25f1aa493335a9e71297e485b7aef312c2"
    "1800deef121f1e76426a00665e5c4479674322d4f75edadd46debd5cd992f6ed"
    "090689d0585ff075ec9e99ad690c3395bc4b313370b38ef355acdadcd122975b"
    "12c85ea5db8c6deb4aab71808dcb408fe3d1e7690c43d37b4ce6cc0166fa7daa");

Bytes times(const Bytes& point, const uint256& scalar) { return call(7, point + word_of(scalar)).value(); }

TEST(Precompile, Bn254AddsAndMultiplies) {
  EXPECT_EQ(call(6, g1 + g1), times(g1, 2));
  EXPECT_EQ(call(6, g1 + times(g1, 2)), times(g1, 3));
  EXPECT_EQ(call(6, g1 + times(g1, bn254_order - 1)), Bytes(64, 0));
  EXPECT_EQ(times(g1, bn254_order + 5), times(g1, 5));
  EXPECT_EQ(call(6, g1), g1);
  EXPECT_FALSE(call(6, word_of(1) + word_of(3)));
  EXPECT_FALSE(call(6, word_of(bn254_modulus) + word_of(0)));
}

TEST(Precompile, Bn254PairingsAreBilinear) {
  const Bytes minus_six = times(g1, bn254_order - 6);
  EXPECT_EQ(call(8, ""), word_of(1));
  EXPECT_EQ(call(8, g1 + g2), word_of(0));
  EXPECT_EQ(call(8, times(g1, 2) + g2 + times(g1, 4) + g2 + minus_six + g2), word_of(1));
  EXPECT_EQ(call(8, times(g1, 2) + g2 + times(g1, 5) + g2 + minus_six + g2), word_of(0));
  EXPECT_EQ(call(8, Bytes(64, 0) + g2 + g1 + Bytes(128, 0)), word_of(1));
  EXPECT_FALSE(call(8, g1 + g2 + "x"));
  Bytes off_curve = g2;
  off_curve.back() ^= 1;
  EXPECT_FALSE(call(8, g1 + off_curve));
}

TEST(Precompile, P256VerifiesSignatures) {
  const uint256 order = *parse_uint256("0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551");
  const Bytes x = unhex("6b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296");
  const Bytes y = unhex("4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5");
  // Private key and nonce are 1, so the key and the signature's point are both the generator, and s = e + r.
  const Bytes digest(keccak256("message").view());
  const Bytes s = word_of(add_modulo(load_uint256(digest.data()), load_uint256(x.data()), order));
  EXPECT_EQ(call(0x100, digest + x + s + x + y), word_of(1));
  EXPECT_EQ(call(0x100, word_of(7) + x + s + x + y), "");
  EXPECT_EQ(call(0x100, digest + x + s + x + x), "");
  EXPECT_EQ(call(0x100, digest + x + s + x), "");
}

// The generators of BLS12-381, each coordinate in 64 bytes.
const Bytes bls_x =
    Bytes(16, 0) + unhex(
                       "17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aef"
                       "fb3af00adb22c6bb");
const Bytes bls_g1 = bls_x + Bytes(16, 0) +
                     unhex(
                         "08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2"
                         "888ae40caa232946c5e7e1");
const Bytes bls_g2 = Bytes(16, 0) +
                     unhex(
                         "024aa2b2f08f0a91260805272dc51051c6e47ad4fa403b02b4510b647ae3d1770bac0326a805bbef"
                         "d48056c8c121bdb8") +
                     Bytes(16, 0) +
                     unhex(
                         "13e02b6052719f607dacd3a088274f65596bd0d09920b61ab5da61bbdc7f5049334cf11213945d57"
                         "e5ac7d055d042b7e") +
                     Bytes(16, 0) +
                     unhex(
                         "0ce5d527727d6e118cc9cdc6da2e351aadfd9baa8cbdd3a76d429a695160d12c923ac9cc3baca289"
                         "e193548608b82801") +
                     Bytes(16, 0) +
                     unhex(
                         "0606c4a02ea734cc32acd2b02bc28b99cb3e287e85a763af267492ab572e99ab3f370d275cec1da1"
                         "aaa9075ff05f79be");
constexpr uint256 bls_order{0x73eda753299d7d48, 0x3339d80809a1d805, 0x53bda402fffe5bfe, 0xffffffff00000001};

TEST(Precompile, Bls12SumsOfProductsAgreeWithAdditions) {
  const Bytes twice = call(0x0b, bls_g1 + bls_g1).value(), thrice = call(0x0b, bls_g1 + twice).value();
  EXPECT_EQ(call(0x0c, bls_g1 + word_of(3)), thrice);
  EXPECT_EQ(call(0x0c, bls_g1 + word_of(1) + twice + word_of(bls_order + 1)), thrice);
  EXPECT_EQ(call(0x0c, bls_g1 + word_of(bls_order)), Bytes(128, 0));
  Bytes many;
  for (uint64_t i = 1; i <= 40; ++i) many += bls_g1 + word_of(i * i);
  EXPECT_EQ(call(0x0c, many), call(0x0c, bls_g1 + word_of(40 * 41 * 81 / 6)));
  EXPECT_EQ(call(0x0e, bls_g2 + word_of(2)), call(0x0d, bls_g2 + bls_g2));
  EXPECT_FALSE(call(0x0b, bls_g1));
  EXPECT_FALSE(call(0x0b, bls_x + bls_x + bls_g1));
  EXPECT_FALSE(call(0x0c, ""));
  EXPECT_EQ(gas(0x0c, many, Revision::prague), 40 * 12000 * 611 / 1000);
}

TEST(Precompile, Bls12PairingsAreBilinear) {
  const Bytes minus_six = call(0x0c, bls_g1 + word_of(bls_order - 6)).value();
  const Bytes two = call(0x0c, bls_g1 + word_of(2)).value(), three = call(0x0e, bls_g2 + word_of(3)).value();
  EXPECT_EQ(call(0x0f, two + three + minus_six + bls_g2), word_of(1));
  EXPECT_EQ(call(0x0f, two + bls_g2 + minus_six + bls_g2), word_of(0));
  EXPECT_FALSE(call(0x0f, ""));
}

TEST(Precompile, Bls12MapsElementsIntoTheGroups) {
  for (uint64_t i = 0; i < 5; ++i) {
    const Bytes element = Bytes(32, 0) + word_of(i * 0x123456789abcdef);
    const Bytes g1_point = call(0x10, element).value(), g2_point = call(0x11, element + element).value();
    EXPECT_EQ(call(0x0c, g1_point + word_of(1)), g1_point);  // refuses points outside the group
    EXPECT_EQ(call(0x0e, g2_point + word_of(1)), g2_point);
    EXPECT_NE(g1_point, call(0x10, Bytes(63, 0) + "\x09"));
  }
  EXPECT_FALSE(call(0x10, Bytes(64, '\xff')));
}

TEST(Precompile, ABlobOfEqualElementsHasTheirValueEverywhere) {
  // Its polynomial is the constant 1, whose commitment is the generator and whose proof is the point at infinity.
  Bytes commitment = bls_x.substr(16);
  commitment[0] = static_cast<char>(commitment[0] | 0x80);
  const Bytes proof = "\xc0" + Bytes(47, 0);
  Bytes hash = call(2, commitment).value();
  hash[0] = 1;
  EXPECT_EQ(call(0x0a, hash + word_of(123) + word_of(1) + commitment + proof), word_of(4096) + word_of(bls_order));
  EXPECT_FALSE(call(0x0a, hash + word_of(123) + word_of(2) + commitment + proof));
  EXPECT_FALSE(call(0x0a, hash + word_of(bls_order) + word_of(1) + commitment + proof));
  hash[1] ^= 1;
  EXPECT_FALSE(call(0x0a, hash + word_of(123) + word_of(1) + commitment + proof));
}

}  // namespace precompile_test
}  // namespace asterism::ledgers
