// The groups of BLS12-381 and the pairing between them.
#pragma once

#include <optional>

#include "services/ledgers/evm/elliptic_curve.h"

namespace asterism::ledgers::bls12_381 {

struct Prime {
  static constexpr Limbs<6> modulus = {0xb9feffffffffaaab, 0x1eabfffeb153ffff, 0x6730d2a0f6b0f624,
                                       0x64774b84f38512bf, 0x4b1ba7b6434bacd7, 0x1a0111ea397fe69a};
  static constexpr uint64_t xi = 1;
};
using Fp = PrimeField<Prime>;
using Fp2 = ledgers::Fp2<Fp>;
using Fp12 = ledgers::Fp12<Fp>;

/// y^2 = x^3 + 4, and its twist y^2 = x^3 + 4 (1 + u).
using G1 = AffinePoint<Fp>;
using G2 = AffinePoint<Fp2>;
const Fp& b_of(const G1&);
const Fp2& b_of(const G2&);

/// The parameter of the family of curves, without its sign: it is negative.
inline constexpr uint64_t curve_parameter = 0xd201000000010000;
inline constexpr uint256 group_order{0x73eda753299d7d48, 0x3339d80809a1d805, 0x53bda402fffe5bfe, 0xffffffff00000001};

const G1& g1_generator();
const G2& g2_generator();

/// Whether a point of the curve is in the group of that order.
bool in_group(const G1& point);
bool in_group(const G2& point);

/// The map (x, y) -> (x^p, y^p), seen on the twist.
G2 frobenius(const G2& point);

/// Whether the product of the pairings is one. The points must be in their groups.
bool pairings_cancel(const std::vector<std::pair<G1, G2>>& points);

/// Nothing where there is no root.
std::optional<Fp> square_root(const Fp& value);
std::optional<Fp2> square_root(const Fp2& value);

/// From 48 bytes, the most significant first; nothing where the number is not below the modulus.
std::optional<Fp> parse_coordinate(BytesView bytes);
/// From 96 hexadecimal digits that are known to be right.
Fp constant(std::string_view digits);

}  // namespace asterism::ledgers::bls12_381
