#include "services/ledgers/evm/precompile.h"

#include <algorithm>

#include "engine/base/digest.h"
#include "services/ledgers/evm/blake2.h"
#include "services/ledgers/evm/bls12_381.h"
#include "services/ledgers/evm/bn254.h"
#include "services/ledgers/evm/modexp.h"
#include "services/ledgers/evm/p256.h"
#include "services/ledgers/evm/signature.h"

namespace asterism::ledgers {
namespace {

template <int64_t base, int64_t per_word>
int64_t gas_by_words(BytesView input, Revision) {
  return base + per_word * static_cast<int64_t>((input.size() + 31) / 32);
}

/// EIP-1108 made the operations of alt_bn128 cheaper.
template <int64_t first, int64_t since_istanbul>
int64_t gas_of_curve(BytesView, Revision revision) {
  return revision >= Revision::istanbul ? since_istanbul : first;
}

int64_t gas_of_pairings(BytesView input, Revision revision) {
  const auto pairs = static_cast<int64_t>(input.size() / bn254::pair_bytes);
  return revision >= Revision::istanbul ? 45000 + 34000 * pairs : 100000 + 80000 * pairs;
}

/// Appends the signer's address as a word, or nothing.
bool ecrecover(BytesView input, Revision, Bytes& output) {
  Bytes padded(input.substr(0, 128));
  padded.resize(128);
  const uint256 v = load_uint256(padded.data() + 32);
  if (v != 27 && v != 28) return true;
  const Signature signature{load_uint256(padded.data() + 64), load_uint256(padded.data() + 96), v == 28};
  const auto signer = recover_signer(from_bytes<Hash>(padded), signature);
  if (signer) output.append(12, 0).append(signer->view());
  return true;
}

bool sha256(BytesView input, Revision, Bytes& output) {
  output = digest_of(Digest::sha256, input);
  return true;
}

bool ripemd160(BytesView input, Revision, Bytes& output) {
  output = Bytes(12, '\0') + digest_of(Digest::ripemd160, input);
  return true;
}

bool identity(BytesView input, Revision, Bytes& output) {
  output.append(input);
  return true;
}

struct Entry {
  uint16_t address;
  Revision since;
  Precompile contract;
};

using enum Revision;

constexpr Entry contracts[] = {
    {0x01, frontier, {gas_by_words<3000, 0>, ecrecover}},
    {0x02, frontier, {gas_by_words<60, 12>, sha256}},
    {0x03, frontier, {gas_by_words<600, 120>, ripemd160}},
    {0x04, frontier, {gas_by_words<15, 3>, identity}},
    {0x05, byzantium, {modexp_gas, modexp}},
    {0x06, byzantium, {gas_of_curve<500, 150>, bn254::add}},
    {0x07, byzantium, {gas_of_curve<40000, 6000>, bn254::multiply}},
    {0x08, byzantium, {gas_of_pairings, bn254::check_pairings}},
    {0x09, istanbul, {blake2_gas, blake2_compress}},
    {0x0a, cancun, {gas_by_words<50000, 0>, bls12_381::evaluate_point}},  // EIP-4844
    {0x0b, prague, {gas_by_words<375, 0>, bls12_381::add_g1}},            // EIP-2537
    {0x0c, prague, {bls12_381::sum_products_g1_gas, bls12_381::sum_products_g1}},
    {0x0d, prague, {gas_by_words<600, 0>, bls12_381::add_g2}},
    {0x0e, prague, {bls12_381::sum_products_g2_gas, bls12_381::sum_products_g2}},
    {0x0f, prague, {bls12_381::pairings_gas, bls12_381::check_pairings}},
    {0x10, prague, {gas_by_words<5500, 0>, bls12_381::map_to_g1}},
    {0x11, prague, {gas_by_words<23800, 0>, bls12_381::map_to_g2}},
    {0x100, osaka, {gas_by_words<6900, 0>, p256_verify}},
};

}  // namespace

const Precompile* find_precompile(const Address& address, Revision revision) {
  if (std::any_of(address.bytes.begin(), address.bytes.end() - 2, [](uint8_t byte) { return byte != 0; }))
    return nullptr;
  const int number = address.bytes[18] << 8 | address.bytes[19];
  const auto found = std::ranges::find(contracts, number, &Entry::address);
  return found != std::end(contracts) && found->since <= revision ? &found->contract : nullptr;
}

}  // namespace asterism::ledgers
