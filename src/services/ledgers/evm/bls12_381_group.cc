#include "services/ledgers/evm/bls12_381_group.h"

#include "engine/base/assert.h"

namespace asterism::ledgers::bls12_381 {
namespace {

/// Times the absolute value of the parameter.
template <class Field>
Point<Field> times_parameter(const Point<Field>& point) {
  return point * Limbs<1>{curve_parameter};
}

/// To the power of the parameter, which is negative.
Fp12 to_parameter(const Fp12& f) { return power_cyclotomic(f, curve_parameter).conjugate(); }

/// A line constant - slope p.x w^2 + p.y w^3, which is the line times w^3: the last exponentiation removes that factor.
void multiply_line(Fp12& f, const G1& p, const Fp2& slope, const Fp2& constant_term) {
  const Fp2 w2 = -(slope * p.x);
  const auto times_w3 = [&](const Fp6<Fp>& a) { return times_v(a * p.y); };
  f = {multiply_sparse(f.c0, constant_term, w2) + times_v(times_w3(f.c1)),
       multiply_sparse(f.c1, constant_term, w2) + times_w3(f.c0)};
}

/// Whether a value to the power (p^12 - 1) / order is one. The hard part is tripled, which changes nothing about that
/// (D. Hayashida and others: Efficient final exponentiation via cyclotomic structure for pairings over families of
/// elliptic curves): 3 (p^4 - p^2 + 1) / order = (x - 1)^2 (x + p) (x^2 + p^2 - 1) + 3.
bool is_one_finally(const Fp12& value) {
  Fp12 f = value.conjugate() * value.inverse();
  f = f.frobenius().frobenius() * f;
  Fp12 a = to_parameter(f) * f.conjugate();
  a = to_parameter(a) * a.conjugate();
  a = to_parameter(a) * a.frobenius();
  a = to_parameter(to_parameter(a)) * a.frobenius().frobenius() * a.conjugate();
  return a * square_cyclotomic(f) * f == Fp12::one();
}

}  // namespace

std::optional<Fp> parse_coordinate(BytesView bytes) {
  Limbs<6> number;
  for (size_t i = 0; i < 6; ++i) number[5 - i] = load_big_endian<uint64_t>(bytes.data() + 8 * i);
  return less(number, Fp::modulus) ? std::optional(Fp::from(number)) : std::nullopt;
}

Fp constant(std::string_view digits) {
  Bytes bytes;
  ASSERT(from_hex(digits, bytes));
  return parse_coordinate(bytes).value();
}

const Fp& b_of(const G1&) {
  static const Fp b = Fp::from(4);
  return b;
}
const Fp2& b_of(const G2&) {
  static const Fp2 b{Fp::from(4), Fp::from(4)};
  return b;
}

const G1& g1_generator() {
  static const G1 generator{
      constant("17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb"),
      constant("08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1")};
  return generator;
}
const G2& g2_generator() {
  static const G2 generator{
      {constant("024aa2b2f08f0a91260805272dc51051c6e47ad4fa403b02b4510b647ae3d1770bac0326a805bbefd48056c8c121bdb8"),
       constant("13e02b6052719f607dacd3a088274f65596bd0d09920b61ab5da61bbdc7f5049334cf11213945d57e5ac7d055d042b7e")},
      {constant("0ce5d527727d6e118cc9cdc6da2e351aadfd9baa8cbdd3a76d429a695160d12c923ac9cc3baca289e193548608b82801"),
       constant("0606c4a02ea734cc32acd2b02bc28b99cb3e287e85a763af267492ab572e99ab3f370d275cec1da1aaa9075ff05f79be")}};
  return generator;
}

/// (x, y) -> (beta x, y) with a cube root of unity solves X^2 + X + 1 = 0. So a point that it takes to -x^2 times
/// itself is one that x^4 - x^2 + 1, the order of the group, takes to infinity.
bool in_group(const G1& point) {
  static const Fp beta = power(Fp::from(2), divide_small(Fp::modulus, 3), Fp::one());  // 2^((p - 1) / 3)
  return times_parameter(times_parameter(Point<Fp>(point))).affine() == G1{point.x * beta, -point.y};
}

/// M. Scott: A note on group membership tests for G1, G2 and GT on BLS pairing-friendly curves, section 4.
bool in_group(const G2& point) { return times_parameter(Point<Fp2>(point)).affine() == -frobenius(point); }

G2 frobenius(const G2& point) {
  static const Fp2 x_factor = frobenius_factor<Fp>(2).inverse(), y_factor = frobenius_factor<Fp>(3).inverse();
  return {point.x.conjugate() * x_factor, point.y.conjugate() * y_factor};
}

bool pairings_cancel(const std::vector<std::pair<G1, G2>>& points) {
  std::vector<Pair<Fp>> pairs;
  for (const auto& [p, q] : points) {
    if (!p.is_infinity() && !q.is_infinity()) pairs.push_back({p, q});
  }
  // The parameter's sign would conjugate the product, which is one or not all the same.
  return pairs.empty() || is_one_finally(miller_loop(pairs, Limbs<1>{curve_parameter}, multiply_line));
}

std::optional<Fp> square_root(const Fp& value) {
  // The modulus is 3 modulo 4: value^((p + 1) / 4).
  static constexpr Limbs<6> exponent = [] {
    Limbs<6> quarter = divide_small(Fp::modulus, 4);
    quarter[0] += 1;
    return quarter;
  }();
  const Fp root = power(value, exponent, Fp::one());
  return square(root) == value ? std::optional(root) : std::nullopt;
}

std::optional<Fp2> square_root(const Fp2& value) {
  if (value.im.is_zero()) {
    if (const auto root = square_root(value.re)) return Fp2{*root, {}};
    return Fp2{{}, square_root(-value.re).value()};
  }
  // With a + b u = (c + d u)^2: c^2 = (a +- |a + b u|) / 2 and d = b / 2c.
  const auto norm_root = square_root(square(value.re) + square(value.im));
  if (!norm_root) return std::nullopt;
  static const Fp half = Fp::from(2).inverse();
  auto re = square_root((value.re + *norm_root) * half);
  if (!re) re = square_root((value.re - *norm_root) * half);
  return re ? std::optional(Fp2{*re, value.im * half * re->inverse()}) : std::nullopt;
}

}  // namespace asterism::ledgers::bls12_381
