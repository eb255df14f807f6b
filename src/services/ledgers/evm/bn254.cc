#include "services/ledgers/evm/bn254.h"

#include <optional>

#include "services/ledgers/evm/elliptic_curve.h"

namespace asterism::ledgers::bn254 {
namespace {

struct Prime {
  static constexpr Limbs<4> modulus = {0x3c208c16d87cfd47, 0x97816a916871ca8d, 0xb85045b68181585d, 0x30644e72e131a029};
  static constexpr uint64_t xi = 9;
};
using Fp = PrimeField<Prime>;
using Fp2 = ledgers::Fp2<Fp>;
using Fp12 = ledgers::Fp12<Fp>;

/// The parameter of the family of curves: field and group order are polynomials in it.
constexpr uint64_t curve_parameter = 4965661367192848881;

/// Reads the input as if zeros followed it.
class Reader {
 public:
  explicit Reader(BytesView input) : input_(input) {}

  Limbs<4> number() {
    char word[32] = {};
    const BytesView present = input_.substr(0, 32);
    present.copy(word, present.size());
    input_.remove_prefix(present.size());
    return load_uint256(word).limbs;
  }
  std::optional<Fp> coordinate() {
    const Limbs<4> value = number();
    return less(value, Fp::modulus) ? std::optional(Fp::from(value)) : std::nullopt;
  }
  std::optional<AffinePoint<Fp>> point() {
    const auto x = coordinate(), y = coordinate();
    if (!x || !y) return std::nullopt;
    const AffinePoint<Fp> point{*x, *y};
    return point.is_on_curve(Fp::from(3)) ? std::optional(point) : std::nullopt;
  }
  /// Not yet known to be in the group.
  std::optional<AffinePoint<Fp2>> twist_point() {
    const auto x_im = coordinate(), x_re = coordinate(), y_im = coordinate(), y_re = coordinate();
    if (!x_im || !x_re || !y_im || !y_re) return std::nullopt;
    const AffinePoint<Fp2> point{{*x_re, *x_im}, {*y_re, *y_im}};
    static const Fp2 b = Fp2{Fp::from(Prime::xi), Fp::one()}.inverse() * Fp::from(3);  // the curve's twist
    return point.is_on_curve(b) ? std::optional(point) : std::nullopt;
  }

 private:
  BytesView input_;
};

void write(const AffinePoint<Fp>& point, Bytes& output) {
  for (const Fp& coordinate : {point.x, point.y}) {
    uint256 number;
    number.limbs = coordinate.value();
    output.append(to_hash(number).view());
  }
}

/// The map (x, y) -> (x^p, y^p), seen on the twist.
AffinePoint<Fp2> frobenius(const AffinePoint<Fp2>& point) {
  return {point.x.conjugate() * frobenius_factor<Fp>(2), point.y.conjugate() * frobenius_factor<Fp>(3)};
}

/// On the twist the Frobenius map solves X^2 - t X + p = 0 (t = 6 x^2 + 1 being the trace). So a point that it only
/// multiplies by t - 1 is one that 1 - t + p, the order of the group, takes to infinity.
bool in_group(const AffinePoint<Fp2>& point) {
  const uint256 trace_minus_one = uint256{curve_parameter} * curve_parameter * 6;
  return (Point<Fp2>(point) * trace_minus_one.limbs).affine() == frobenius(point);
}

/// A line p.y - slope p.x w + constant w^3.
void multiply_line(Fp12& f, const AffinePoint<Fp>& p, const Fp2& slope, const Fp2& constant) {
  const Fp2 w1 = -(slope * p.x);
  f = {f.c0 * p.y + times_v(multiply_sparse(f.c1, w1, constant)), f.c1 * p.y + multiply_sparse(f.c0, w1, constant)};
}

/// The optimal ate pairing without its last exponentiation, multiplied over all pairs (F. Vercauteren: Optimal
/// pairings, section IV).
Fp12 multiply_pairings(std::vector<Pair<Fp>>& pairs) {
  Fp12 f = miller_loop(pairs, (uint256{curve_parameter} * 6 + 2).limbs, multiply_line);
  std::vector<AffinePoint<Fp2>> points;
  for (const Pair<Fp>& pair : pairs) points.push_back(frobenius(pair.q));
  add_lines(pairs, &points, f, multiply_line);
  for (AffinePoint<Fp2>& point : points) point = -frobenius(point);
  add_lines(pairs, &points, f, multiply_line);
  return f;
}

Fp12 to_parameter(const Fp12& f) { return power_cyclotomic(f, curve_parameter); }

/// To the power (p^12 - 1) / order. (M. Scott and others: On the final exponentiation for calculating pairings on
/// ordinary elliptic curves, section 5.)
Fp12 final_exponentiation(const Fp12& value) {
  Fp12 f = value.conjugate() * value.inverse();
  f = f.frobenius().frobenius() * f;
  const Fp12 fx = to_parameter(f), fx2 = to_parameter(fx), fx3 = to_parameter(fx2);
  const Fp12 f_p = f.frobenius(), f_p2 = f_p.frobenius(), fx2_p = fx2.frobenius();
  const Fp12 y0 = f_p * f_p2 * f_p2.frobenius(), y1 = f.conjugate(), y2 = fx2_p.frobenius();
  const Fp12 y3 = fx.frobenius().conjugate(), y4 = (fx * fx2_p).conjugate(), y5 = fx2.conjugate();
  const Fp12 y6 = (fx3 * fx3.frobenius()).conjugate();
  // y0 y1^2 y2^6 y3^12 y4^18 y5^30 y6^36
  const Fp12 a = square(y6) * y4 * y5;
  const Fp12 b = a * y2;
  const Fp12 c = square(square(y3 * y5 * a) * b);
  return square(c * y1) * (c * y0);
}

}  // namespace

bool add(BytesView input, Revision, Bytes& output) {
  Reader reader(input);
  const auto a = reader.point(), b = reader.point();
  if (!a || !b) return false;
  write((Point<Fp>(*a) + Point<Fp>(*b)).affine(), output);
  return true;
}

bool multiply(BytesView input, Revision, Bytes& output) {
  Reader reader(input);
  const auto point = reader.point();
  if (!point) return false;
  write((Point<Fp>(*point) * reader.number()).affine(), output);
  return true;
}

bool check_pairings(BytesView input, Revision, Bytes& output) {
  if (input.size() % pair_bytes != 0) return false;
  std::vector<Pair<Fp>> pairs;
  for (; !input.empty(); input.remove_prefix(pair_bytes)) {
    Reader reader(input);
    const auto p = reader.point();
    const auto q = reader.twist_point();
    if (!p || !q || (!q->is_infinity() && !in_group(*q))) return false;
    if (!p->is_infinity() && !q->is_infinity()) pairs.push_back({*p, *q});
  }
  const bool is_one = pairs.empty() || final_exponentiation(multiply_pairings(pairs)) == Fp12::one();
  output.append(31, 0).push_back(is_one ? 1 : 0);
  return true;
}

}  // namespace asterism::ledgers::bn254
