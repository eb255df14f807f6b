#include "services/ledgers/evm/bls12_381.h"

#include "engine/base/digest.h"
#include "services/ledgers/evm/bls12_381_map.h"

namespace asterism::ledgers::bls12_381 {
namespace {

constexpr size_t coordinate_bytes = 64, padding_bytes = 16, scalar_bytes = 32;

/// By how much more points make each cheaper, in thousandths (EIP-2537).
using Discounts = std::array<uint16_t, 128>;
constexpr Discounts g1_discounts = {
    1000, 949, 848, 797, 764, 750, 738, 728, 719, 712, 705, 698, 692, 687, 682, 677, 673, 669, 665, 661, 658, 654,
    651,  648, 645, 642, 640, 637, 635, 632, 630, 627, 625, 623, 621, 619, 617, 615, 613, 611, 609, 608, 606, 604,
    603,  601, 599, 598, 596, 595, 593, 592, 591, 589, 588, 586, 585, 584, 582, 581, 580, 579, 577, 576, 575, 574,
    573,  572, 570, 569, 568, 567, 566, 565, 564, 563, 562, 561, 560, 559, 558, 557, 556, 555, 554, 553, 552, 551,
    550,  549, 548, 547, 547, 546, 545, 544, 543, 542, 541, 540, 540, 539, 538, 537, 536, 536, 535, 534, 533, 532,
    532,  531, 530, 529, 528, 528, 527, 526, 525, 525, 524, 523, 522, 522, 521, 520, 520, 519};
constexpr Discounts g2_discounts = {
    1000, 1000, 923, 884, 855, 832, 812, 796, 782, 770, 759, 749, 740, 732, 724, 717, 711, 704, 699, 693, 688, 683,
    679,  674,  670, 666, 663, 659, 655, 652, 649, 646, 643, 640, 637, 634, 632, 629, 627, 624, 622, 620, 618, 615,
    613,  611,  609, 607, 606, 604, 602, 600, 598, 597, 595, 593, 592, 590, 589, 587, 586, 584, 583, 582, 580, 579,
    578,  576,  575, 574, 573, 571, 570, 569, 568, 567, 566, 565, 563, 562, 561, 560, 559, 558, 557, 556, 555, 554,
    553,  552,  552, 551, 550, 549, 548, 547, 546, 545, 545, 544, 543, 542, 541, 541, 540, 539, 538, 537, 537, 536,
    535,  535,  534, 533, 532, 532, 531, 530, 530, 529, 528, 528, 527, 526, 526, 525, 524, 524};

int64_t sum_gas(size_t count, int64_t gas, const Discounts& discounts) {
  if (count == 0) return 0;
  return static_cast<int64_t>(count) * gas * discounts[std::min(count, discounts.size()) - 1] / 1000;
}

/// Reads an input whose size has been checked. What is malformed makes failed() true.
class Reader {
 public:
  explicit Reader(BytesView input) : input_(input) {}

  void read(Fp& element) {
    const BytesView padding = take(padding_bytes);
    const auto parsed = parse_coordinate(take(coordinate_bytes - padding_bytes));
    failed_ |= !parsed || padding.find_first_not_of('\0') != BytesView::npos;
    element = parsed.value_or(Fp{});
  }
  void read(Fp2& element) {
    read(element.re);
    read(element.im);
  }
  template <class Field>
  AffinePoint<Field> point() {
    AffinePoint<Field> point;
    read(point.x);
    read(point.y);
    failed_ |= !point.is_on_curve(b_of(point));
    return point;
  }
  template <class Field>
  AffinePoint<Field> group_point() {
    const AffinePoint<Field> read = point<Field>();
    failed_ = failed_ || !in_group(read);
    return read;
  }
  Limbs<4> scalar() { return load_uint256(take(scalar_bytes).data()).limbs; }

  bool at_end() const { return input_.empty(); }
  bool failed() const { return failed_; }

 private:
  BytesView take(size_t size) {
    const BytesView taken = input_.substr(0, size);
    input_.remove_prefix(size);
    return taken;
  }

  BytesView input_;
  bool failed_ = false;
};

void write(const Fp& element, Bytes& output) {
  output.append(padding_bytes, 0);
  ByteWriter writer(output);
  const Limbs<6> number = element.value();
  for (size_t i = number.size(); i-- > 0;) writer.u64_be(number[i]);
}
void write(const Fp2& element, Bytes& output) {
  write(element.re, output);
  write(element.im, output);
}
template <class Field>
void write(const AffinePoint<Field>& point, Bytes& output) {
  write(point.x, output);
  write(point.y, output);
}

template <class Field>
constexpr size_t point_bytes = 2 * coordinate_bytes * (std::is_same_v<Field, Fp> ? 1 : 2);

template <class Field>
bool add(BytesView input, Bytes& output) {
  if (input.size() != 2 * point_bytes<Field>) return false;
  Reader reader(input);
  const auto a = reader.point<Field>(), b = reader.point<Field>();
  if (reader.failed()) return false;
  write((Point<Field>(a) + Point<Field>(b)).affine(), output);
  return true;
}

template <class Field>
bool sum_products(BytesView input, Bytes& output) {
  if (input.empty() || input.size() % (point_bytes<Field> + scalar_bytes) != 0) return false;
  std::vector<Point<Field>> points;
  std::vector<Limbs<4>> scalars;
  for (Reader reader(input); !reader.at_end();) {
    points.emplace_back(reader.group_point<Field>());
    scalars.push_back(reader.scalar());
    if (reader.failed()) return false;
  }
  write(sum_of_products(points, scalars).affine(), output);
  return true;
}

template <class Field>
bool map_element(BytesView input, Bytes& output) {
  if (input.size() != point_bytes<Field> / 2) return false;
  Reader reader(input);
  Field element;
  reader.read(element);
  if (reader.failed()) return false;
  write(map_to_curve(element), output);
  return true;
}

constexpr size_t compressed_bytes = 48;

/// The 48 bytes of a point's x, whose three highest bits say that it is compressed, whether it is the point at
/// infinity, and which y is meant: the larger one or the smaller.
std::optional<G1> decompress(BytesView bytes) {
  Bytes x_bytes(bytes);
  const auto flags = static_cast<uint8_t>(bytes[0]);
  x_bytes[0] = static_cast<char>(flags & 0x1f);
  const bool infinity = (flags & 0x40) != 0, larger = (flags & 0x20) != 0;
  if ((flags & 0x80) == 0) return std::nullopt;
  if (infinity) {
    const bool clean = !larger && x_bytes.find_first_not_of('\0') == Bytes::npos;
    return clean ? std::optional(G1{}) : std::nullopt;
  }
  const auto x = parse_coordinate(x_bytes);
  const auto y = x ? square_root(square(*x) * *x + Fp::from(4)) : std::nullopt;
  if (!y) return std::nullopt;
  const G1 point{*x, less(y->value(), (-*y).value()) == larger ? -*y : *y};
  return in_group(point) ? std::optional(point) : std::nullopt;
}

/// The secret of the ceremony for EIP-4844, times the generator of G2.
const G2& setup_point() {
  static const G2 point = [] {
    const Fp2 x{
        constant("185cbfee53492714734429b7b38608e23926c911cceceac9a36851477ba4c60b087041de621000edc98edada20c1def2"),
        constant("15bfd7dd8cdeb128843bc287230af38926187075cbfbefa81009a2ce615ac53d2914e5870cb452d2afaaab24f3499f72")};
    const Fp2 y = square_root(square(x) * x + b_of(G2{})).value();
    // Compressed it has the flag of the larger y, by the coefficient of u.
    return G2{x, less(y.im.value(), (-y.im).value()) ? -y : y};
  }();
  return point;
}

bool names_commitment(BytesView versioned_hash, BytesView commitment) {
  Bytes hash = asterism::sha256(commitment);
  hash[0] = 1;
  return versioned_hash == hash;
}

}  // namespace

int64_t sum_products_g1_gas(BytesView input, Revision) {
  return sum_gas(input.size() / (point_bytes<Fp> + scalar_bytes), 12000, g1_discounts);
}
int64_t sum_products_g2_gas(BytesView input, Revision) {
  return sum_gas(input.size() / (point_bytes<Fp2> + scalar_bytes), 22500, g2_discounts);
}
int64_t pairings_gas(BytesView input, Revision) {
  return 37700 + 32600 * static_cast<int64_t>(input.size() / (point_bytes<Fp> + point_bytes<Fp2>));
}

bool add_g1(BytesView input, Revision, Bytes& output) { return add<Fp>(input, output); }
bool add_g2(BytesView input, Revision, Bytes& output) { return add<Fp2>(input, output); }
bool sum_products_g1(BytesView input, Revision, Bytes& output) { return sum_products<Fp>(input, output); }
bool sum_products_g2(BytesView input, Revision, Bytes& output) { return sum_products<Fp2>(input, output); }
bool map_to_g1(BytesView input, Revision, Bytes& output) { return map_element<Fp>(input, output); }
bool map_to_g2(BytesView input, Revision, Bytes& output) { return map_element<Fp2>(input, output); }

bool check_pairings(BytesView input, Revision, Bytes& output) {
  if (input.empty() || input.size() % (point_bytes<Fp> + point_bytes<Fp2>) != 0) return false;
  std::vector<std::pair<G1, G2>> points;
  for (Reader reader(input); !reader.at_end();) {
    const G1 p = reader.group_point<Fp>();
    points.emplace_back(p, reader.group_point<Fp2>());
    if (reader.failed()) return false;
  }
  output.append(31, 0).push_back(pairings_cancel(points) ? 1 : 0);
  return true;
}

bool evaluate_point(BytesView input, Revision, Bytes& output) {
  if (input.size() != 192) return false;
  const uint256 place = load_uint256(input.data() + 32), value = load_uint256(input.data() + 64);
  const BytesView commitment_bytes = input.substr(96, compressed_bytes);
  if (place >= group_order || value >= group_order || !names_commitment(input.substr(0, 32), commitment_bytes)) {
    return false;
  }
  const auto commitment = decompress(commitment_bytes), proof = decompress(input.substr(144));
  if (!commitment || !proof) return false;
  // (secret - place) proof = commitment - value, brought to e(commitment - value + place proof, G2) = e(proof, secret
  // G2).
  const Point<Fp> left =
      Point<Fp>(*commitment) + Point<Fp>(-g1_generator()) * value.limbs + Point<Fp>(*proof) * place.limbs;
  if (!pairings_cancel({{left.affine(), g2_generator()}, {-*proof, setup_point()}})) return false;
  constexpr uint64_t elements_per_blob = 4096;
  output.append(to_hash(elements_per_blob).view()).append(to_hash(group_order).view());
  return true;
}

}  // namespace asterism::ledgers::bls12_381
