#include "services/ledgers/evm/bls12_381_map.h"

namespace asterism::ledgers::bls12_381 {
namespace {

/// A curve y^2 = x^3 + a x + b that the simplified map reaches, and the isogeny from there to the curve that is wanted.
template <class Field>
struct Isogeny {
  Field a, b;
  Field z;                    // no square
  std::vector<Field> kernel;  // the x of its points, one for each pair of opposite ones
  Field scale;                // from what J. Vélu's formulas give to the curve
};

const Isogeny<Fp>& isogeny_to(const Fp&) {
  static const Isogeny<Fp> isogeny{
      .a = constant("00144698a3b8e9433d693a02c96d4982b0ea985383ee66a8d8e8981aefd881ac98936f8da0e0f97f5cf428082d584c1d"),
      .b = constant("12e2908d11688030018b12e8753eee3b2016c1f0f24f4070a0b9c14fcef35ef55a23215a316ceaa5d1cc48e98e172be0"),
      .z = Fp::from(11),
      .kernel =
          {constant("010ef325dd1e98bdf0d97a4c6b7f968ed7f31f2fbff088acb39d5319cfc261ea18773405f325612742f0c5d90634bcf4"),
           constant("0d7f2d0d03ae035321eed4c1479d13251abf0e9a96479623eb5380b575e319851fb5e5a8b43b9c1a46880f54bf2b2f7c"),
           constant("105249b4cac630ce5aa18e6c1189a18c82019b4e12e491fbac012c259ca3a67f638560b8bb416af02a4724385ed0fc8e"),
           constant("140d41735b10ce710727cd9356905701a2b866b803baa468948b7f423ddcc560c9a8f1cd5f8ed4297c37464fb8bfe4a7"),
           constant(
               "1665a9c648e78314490a94f654d9b1039ab85847223bfaed9aa54f0f07736d122d1ceca1ac0e9123e753fde16e97c3d7")},
      .scale = Fp::from(11).inverse()};
  return isogeny;
}

const Isogeny<Fp2>& isogeny_to(const Fp2&) {
  static const Isogeny<Fp2> isogeny{.a = {{}, Fp::from(240)},
                                    .b = {Fp::from(1012), Fp::from(1012)},
                                    .z = {-Fp::from(2), -Fp::one()},
                                    .kernel = {{-Fp::from(6), Fp::from(6)}},
                                    .scale = {-Fp::from(3).inverse(), {}}};
  return isogeny;
}

/// Section 4.1.
bool sign_of(const Fp& element) { return (element.value()[0] & 1) != 0; }
bool sign_of(const Fp2& element) { return element.re.is_zero() ? sign_of(element.im) : sign_of(element.re); }

/// Section 6.6.2.
template <class Field>
AffinePoint<Field> map_simply(const Field& element, const Isogeny<Field>& isogeny) {
  const auto curve = [&](const Field& x) { return (square(x) + isogeny.a) * x + isogeny.b; };
  const Field zu2 = isogeny.z * square(element), denominator = square(zu2) + zu2;
  const Field numerator = denominator.is_zero() ? Field::one() : -(denominator + Field::one());
  Field x = isogeny.b * numerator * (isogeny.a * (denominator.is_zero() ? isogeny.z : denominator)).inverse();
  auto y = square_root(curve(x));
  if (!y) {
    x = x * zu2;
    y = square_root(curve(x));
  }
  return {x, sign_of(*y) == sign_of(element) ? *y : -*y};
}

/// x goes to X = x + sum of (v / (x - q) + w / (x - q)^2) over the kernel, and y to y times the derivative of that.
template <class Field>
AffinePoint<Field> apply(const Isogeny<Field>& isogeny, const AffinePoint<Field>& point) {
  Field x = point.x, derivative = Field::one();
  for (const Field& q : isogeny.kernel) {
    if (point.x == q) return {};
    const Field q2 = square(q), inverse = (point.x - q).inverse();
    const Field half_v = q2 + q2 + q2 + isogeny.a, v = half_v + half_v;
    const Field twice_y2 = (q2 + isogeny.a) * q + isogeny.b + (q2 + isogeny.a) * q + isogeny.b, w = twice_y2 + twice_y2;
    const Field w_part = w * inverse;
    x = x + (v + w_part) * inverse;
    derivative = derivative - (v + w_part + w_part) * square(inverse);
  }
  const Field scale2 = square(isogeny.scale);
  return {x * scale2, point.y * derivative * scale2 * isogeny.scale};
}

/// Into the group: times 1 - x, where x is the curve's parameter.
G1 clear_cofactor(const G1& point) { return (Point<Fp>(point) * Limbs<1>{curve_parameter + 1}).affine(); }

/// Times (x^2 - x - 1) + (x - 1) psi + 2 psi^2, where psi is the Frobenius map (appendix G.3).
G2 clear_cofactor(const G2& point) {
  const auto times_x = [](const G2& p) { return -(Point<Fp2>(p) * Limbs<1>{curve_parameter}).affine(); };
  const auto sum = [](const G2& a, const G2& b) { return (Point<Fp2>(a) + Point<Fp2>(b)).affine(); };
  const G2 xp = times_x(point), psi = frobenius(point);
  const G2 with_x = times_x(sum(xp, psi));   // x^2 + x psi
  const G2 rest = sum(xp, sum(point, psi));  // x + 1 + psi
  return sum(sum(with_x, -rest), frobenius(frobenius(sum(point, point))));
}

template <class Field>
AffinePoint<Field> map(const Field& element) {
  const Isogeny<Field>& isogeny = isogeny_to(element);
  return clear_cofactor(apply(isogeny, map_simply(element, isogeny)));
}

}  // namespace

G1 map_to_curve(const Fp& element) { return map(element); }
G2 map_to_curve(const Fp2& element) { return map(element); }

}  // namespace asterism::ledgers::bls12_381
