// Properties of random terms: their external format, the limits of the decoder, and their order.
#include "services/applications/erlang/external.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <set>

#include "engine/runtime/sim/seeded_random.h"

namespace asterism::applications::external_test {

using Kind = Term::Kind;
constexpr size_t kind_count = static_cast<size_t>(Kind::opaque) + 1;

/// Many values come from small sets, so that terms are often equal or differ in one field.
class Generator {
 public:
  explicit Generator(uint64_t seed) : random_(seed) {}

  /// `depth`: the levels of containers that it may have.
  Term term(int depth) {
    switch (static_cast<Kind>(random_.below(kind_count))) {
      case Kind::integer:
        return Term::integer(static_cast<int64_t>(number()));
      case Kind::real:
        return real();
      case Kind::atom:
        return Term::atom(name());
      case Kind::binary:
        return Term::binary(bytes(length()));
      case Kind::pid:
        return Term::pid(name(), static_cast<uint32_t>(number()), number());
      case Kind::reference:
        return Term::reference(name(), static_cast<uint32_t>(number()), bytes(4 * random_.below(6)));
      case Kind::opaque:
        return opaque();
      case Kind::list:
        return Term::list(items(depth));
      case Kind::tuple:
        return Term::tuple(items(depth));
      case Kind::improper_list:
        return improper_list(depth);
      case Kind::map:
        return map(depth);
    }
    return {};
  }

 private:
  /// Integers change their encoding at powers of two.
  uint64_t number() {
    if (random_.chance(0.4)) return random_.below(2);
    if (random_.chance(0.2)) return random_.next();
    const uint64_t near_power = (uint64_t{1} << random_.below(64)) + random_.between(-1, 1);
    return random_.chance(0.5) ? near_power : 0 - near_power;
  }

  /// A length of 256 is the first that needs more than one byte.
  size_t length() { return random_.chance(0.02) ? random_.between(254, 257) : random_.below(4); }

  Bytes bytes(size_t size) {
    const uint64_t values = random_.chance(0.5) ? 2 : 256;
    Bytes made;
    while (made.size() < size) made += static_cast<char>(random_.below(values));
    return made;
  }

  std::string name() {
    constexpr std::string_view letters[] = {"a", "é", "€", "𝄞"};
    const std::string_view letter = letters[random_.below(std::size(letters))];
    std::string made;
    for (size_t left = std::min(length(), Term::atom_bytes_max); left > 0; --left) made += letter;
    return made;
  }

  Term real() {
    const auto value = std::bit_cast<double>(number());
    return Term::real(std::isfinite(value) ? value : -0.0);
  }

  std::vector<Term> items(int depth) {
    std::vector<Term> made(depth > 0 ? length() : 0);
    for (Term& item : made) item = term(made.size() > 3 ? 0 : depth - 1);
    return made;
  }

  Term improper_list(int depth) {
    std::vector<Term> made = items(depth);
    if (made.empty()) return {};
    Term tail;
    while (tail.is(Kind::list) || tail.is(Kind::improper_list)) tail = term(depth - 1);
    made.push_back(tail);
    return Term::improper_list(std::move(made));
  }

  Term map(int depth) {
    std::vector<std::pair<Term, Term>> entries;
    for (const Term& key : items(depth)) entries.emplace_back(key, term(depth - 1));
    return Term::map(std::move(entries));
  }

  /// The tags are those of the chapter "External Term Format".
  Term opaque() {
    Bytes encoded;
    ByteWriter out(encoded);
    const size_t size = length();
    const Bytes atom = encode_term(Term::atom(name())).substr(1);
    switch (random_.below(6)) {
      case 0: {  // SMALL_BIG_EXT or LARGE_BIG_EXT, beyond 64 bits with a sign
        const size_t digits = 8 + size;
        out.u8(digits <= UINT8_MAX ? 110 : 111);
        digits <= UINT8_MAX ? out.u8(digits) : out.u32_be(digits);
        out.u8(random_.below(2));
        out.raw(bytes(digits - 1) + "\x81");
        break;
      }
      case 1:  // BIT_BINARY_EXT
        out.u8(77);
        out.u32_be(size + 1);
        out.u8(random_.between(1, 7));
        out.raw(bytes(size + 1));
        break;
      case 2:  // NEW_FUN_EXT, whose size counts its own four bytes
        out.u8(112);
        out.u32_be(size + 4);
        out.raw(bytes(size));
        break;
      case 3:  // EXPORT_EXT: module, function, arity
        out.u8(113);
        out.raw(atom + atom + "a\2");
        break;
      case 4:  // NEW_PORT_EXT
        out.u8(89);
        out.raw(atom + bytes(8));
        break;
      default:  // V4_PORT_EXT
        out.u8(120);
        out.raw(atom + bytes(12));
    }
    return Term::opaque(std::move(encoded));
  }

  sim::SeededRandom random_;
};

/// Compares by the accessors, so that a fault of operator== hides no fault of the codec.
bool are_same(const Term& a, const Term& b) {
  return a.kind() == b.kind() && a.number() == b.number() && a.creation() == b.creation() && a.text() == b.text() &&
         std::bit_cast<uint64_t>(a.real_number()) == std::bit_cast<uint64_t>(b.real_number()) &&
         std::ranges::equal(a.items(), b.items(), are_same);
}

size_t depth_of(const Term& term) {
  if (term.is(Kind::reference)) return 1;
  size_t deepest = 0;
  for (const Term& item : term.items()) deepest = std::max(deepest, depth_of(item));
  return deepest + 1;
}

bool is_refused(const Result<Term>& decoded, ErrorCode code) { return !decoded && decoded.error().code == code; }

TEST(RandomTerms, SurviveEncodingAndDecoding) {
  std::set<Kind> kinds;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    const Term term = Generator(seed).term(4);
    const auto decoded = decode_term(encode_term(term));
    ASSERT_TRUE(decoded) << "seed " << seed << ": " << decoded.error().message;
    ASSERT_TRUE(are_same(*decoded, term))
        << "seed " << seed << ": " << to_string(term) << " is " << to_string(*decoded);
    kinds.insert(term.kind());
  }
  EXPECT_EQ(kinds.size(), kind_count);
}

TEST(RandomTerms, AreRefusedWhenTruncatedOrFollowedByAByte) {
  constexpr size_t encoded_bytes_max = 600;  // the test's time grows with the square of the size
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const Bytes bytes = encode_term(Generator(seed).term(3));
    if (bytes.size() > encoded_bytes_max) continue;
    for (size_t size = 0; size < bytes.size(); ++size)
      ASSERT_TRUE(is_refused(decode_term(BytesView(bytes).substr(0, size)), ErrorCode::corrupt))
          << "seed " << seed << ": the first " << size << " bytes of " << to_hex(bytes);
    ASSERT_TRUE(is_refused(decode_term(bytes + "j"), ErrorCode::corrupt)) << "seed " << seed;
  }
}

TEST(RandomTerms, AreRefusedJustBeyondTheLimits) {
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const Term term = Generator(seed).term(4);
    const Bytes bytes = encode_term(term);
    const size_t depth = depth_of(term), weight = term.weight();
    ASSERT_TRUE(is_refused(decode_term(bytes, {depth - 1, SIZE_MAX}), ErrorCode::too_large)) << "seed " << seed;
    ASSERT_TRUE(is_refused(decode_term(bytes, {SIZE_MAX, weight - 1}), ErrorCode::too_large)) << "seed " << seed;
    // The decoder also counts terms that it does not keep, such as a list's tail and the parts of an export.
    ASSERT_TRUE(decode_term(bytes, {depth + 1, 4 * weight})) << "seed " << seed;
  }
}

TEST(RandomTerms, HaveAStrictTotalOrder) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Generator generator(seed);
    // An insertion sort is safe with a faulty order. If all pairs agree with one sequence, the order is transitive.
    std::vector<Term> sorted;
    for (int i = 0; i < 200; ++i) {
      const Term term = generator.term(2);
      sorted.insert(std::ranges::find_if(sorted, [&](const Term& other) { return term < other; }), term);
    }
    for (size_t i = 0; i < sorted.size(); ++i) {
      for (size_t j = i; j < sorted.size(); ++j) {
        const Term &a = sorted[i], &b = sorted[j];
        const bool agrees = are_same(a, b) ? a == b && b == a : a < b && b > a;
        ASSERT_TRUE(agrees) << "seed " << seed << ": " << to_string(a) << " and " << to_string(b);
      }
    }
  }
}

}  // namespace asterism::applications::external_test
