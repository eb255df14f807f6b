#include "services/applications/erlang/external.h"

#include <cmath>

#include "engine/base/utf8.h"
#include "services/applications/erlang/external_tag.h"

namespace asterism::applications {

namespace {

constexpr size_t reference_words_max = 5, utf8_atom_bytes_max = 4 * Term::atom_bytes_max;

void write_atom(std::string_view name, ByteWriter& out) {
  out.u8(name.size() <= UINT8_MAX ? small_atom_utf8_ext : atom_utf8_ext);
  name.size() <= UINT8_MAX ? out.u8(name.size()) : out.u16_be(name.size());
  out.raw(name);
}

void write_integer(int64_t value, ByteWriter& out) {
  if (value >= 0 && value <= UINT8_MAX) {
    out.u8(small_integer_ext);
    return out.u8(value);
  }
  if (value >= INT32_MIN && value <= INT32_MAX) {
    out.u8(integer_ext);
    return out.u32_be(value);
  }
  uint64_t rest = value < 0 ? 0 - static_cast<uint64_t>(value) : value;
  out.u8(small_big_ext);
  out.u8((std::bit_width(rest) + 7) / 8);
  out.u8(value < 0);
  for (; rest != 0; rest >>= 8) out.u8(rest);
}

/// Leaves the term incomplete once `bytes` exceeds `bytes_max`.
void write_term(const Term& term, Bytes& bytes, size_t bytes_max) {
  using enum Term::Kind;
  ByteWriter out(bytes);
  const size_t size = term.items().size();
  const auto head = [&](ExternalTag tag, size_t count) {
    out.u8(tag);
    out.u32_be(count);
  };
  switch (term.kind()) {
    case integer:
      return write_integer(term.number(), out);
    case atom:
      return write_atom(term.text(), out);
    case opaque:
      return out.raw(term.text());
    case real:
      out.u8(new_float_ext);
      return out.u64_be(std::bit_cast<uint64_t>(term.real_number()));
    case binary:
      head(binary_ext, term.text().size());
      return out.raw(term.text());
    case pid:
      out.u8(new_pid_ext);
      write_atom(term.text(), out);
      out.u32_be(term.number());
      out.u32_be(static_cast<uint64_t>(term.number()) >> 32);
      return out.u32_be(term.creation());
    case reference:
      out.u8(newer_reference_ext);
      out.u16_be(term[0].text().size() / 4);
      write_atom(term.text(), out);
      out.u32_be(term.creation());
      return out.raw(term[0].text());
    case tuple:
      out.u8(size <= UINT8_MAX ? small_tuple_ext : large_tuple_ext);
      size <= UINT8_MAX ? out.u8(size) : out.u32_be(size);
      break;
    case map:
      head(map_ext, size / 2);
      break;
    case improper_list:
      head(list_ext, size - 1);
      break;
    case list:
      if (size > 0) head(list_ext, size);
      break;
  }
  for (const Term& item : term.items()) {
    if (bytes.size() > bytes_max) return;
    write_term(item, bytes, bytes_max);
  }
  if (term.is(list)) out.u8(nil_ext);
}

/// After an error the reader has failed, and terms are empty.
class TermDecoder {
 public:
  TermDecoder(ByteReader& in, TermLimits limits) : in_(in), left_(limits) {}
  bool too_large() const { return too_large_; }

  Term next() {
    if (left_.depth == 0) return exceed();
    --left_.depth;
    Term term = read();
    ++left_.depth;
    const size_t content = term.weight() > Term::own_weight ? Term::content_weight + term.text().size() : 0;
    return spend(Term::own_weight + content) ? term : Term();
  }

 private:
  Term malformed() {
    in_.fail();
    return {};
  }
  Term exceed() {
    too_large_ = too_large_ || !in_.failed();
    return malformed();
  }
  bool spend(size_t weight) {
    if (weight > left_.weight) exceed();
    left_.weight -= std::min(weight, left_.weight);
    return !in_.failed();
  }

  Term read() {
    const BytesView begin = in_.rest();
    const auto as_it_is = [&] { return Term::opaque(Bytes(begin.substr(0, begin.size() - in_.remaining()))); };
    switch (const uint8_t tag = in_.u8()) {
      case small_integer_ext:
        return Term::integer(in_.u8());
      case integer_ext:
        return Term::integer(static_cast<int32_t>(in_.u32_be()));
      case new_float_ext: {
        const auto value = std::bit_cast<double>(in_.u64_be());
        return std::isfinite(value) ? Term::real(value) : malformed();
      }
      case small_big_ext:
      case large_big_ext: {
        const auto value = big_integer(tag == small_big_ext ? in_.u8() : in_.u32_be());
        return value ? Term::integer(*value) : as_it_is();
      }
      case binary_ext:
        return Term::binary(Bytes(in_.raw(in_.u32_be())));
      case nil_ext:
        return {};
      case string_ext:
        return characters(in_.raw(in_.u16_be()));
      case list_ext:
        return list();
      case small_tuple_ext:
        return Term::tuple(items(in_.u8()));
      case large_tuple_ext:
        return Term::tuple(items(in_.u32_be()));
      case map_ext:
        return map();
      case new_pid_ext:
        return pid();
      case newer_reference_ext:
        return reference();
      case bit_binary_ext:
        in_.raw(uint64_t{in_.u32_be()} + 1);
        return as_it_is();
      case new_fun_ext:
        in_.raw(uint64_t{in_.u32_be()} - 4);
        return as_it_is();
      case export_ext:
        items(3);
        return as_it_is();
      case new_port_ext:
      case v4_port_ext:
        name(in_.u8());
        in_.raw(tag == new_port_ext ? 8 : 12);
        return as_it_is();
      default:
        return Term::atom(name(tag));
    }
  }

  std::string name(uint8_t tag) {
    const bool small = tag == small_atom_ext || tag == small_atom_utf8_ext;
    const bool latin1 = tag == atom_ext || tag == small_atom_ext;
    if (!small && !latin1 && tag != atom_utf8_ext) in_.fail();
    const BytesView bytes = in_.raw(small ? in_.u8() : in_.u16_be());
    if (latin1 ? bytes.size() > Term::atom_bytes_max : bytes.size() > utf8_atom_bytes_max || !is_utf8(bytes))
      in_.fail();
    return latin1 ? from_latin1(bytes) : std::string(bytes);
  }

  std::optional<int64_t> big_integer(size_t bytes) {
    const bool negative = in_.u8() != 0;
    const BytesView digits = in_.raw(bytes);
    if (digits.size() > 8) return std::nullopt;
    uint64_t value = 0;
    for (size_t i = 0; i < digits.size(); ++i) value |= uint64_t{static_cast<uint8_t>(digits[i])} << 8 * i;
    if (value > uint64_t{INT64_MAX} + negative) return std::nullopt;
    return static_cast<int64_t>(negative ? 0 - value : value);
  }

  std::vector<Term> items(uint64_t count) {
    std::vector<Term> all;
    all.reserve(std::min<uint64_t>(count, 8));
    while (all.size() < count && !in_.failed()) all.push_back(next());
    return all;
  }

  Term characters(BytesView bytes) {
    if (!spend(bytes.size() * Term::own_weight)) return {};
    std::vector<Term> all;
    all.reserve(bytes.size());
    for (const uint8_t c : bytes) all.push_back(Term::integer(c));
    return Term::list(std::move(all));
  }

  Term list() {
    std::vector<Term> all = items(in_.u32_be());
    Term tail = next();
    if (all.empty()) return tail;
    if (tail == Term()) return Term::list(std::move(all));
    all.push_back(std::move(tail));
    return Term::improper_list(std::move(all));
  }

  Term map() {
    std::vector<Term> all = items(2 * uint64_t{in_.u32_be()});
    std::vector<std::pair<Term, Term>> entries;
    for (size_t i = 0; i + 1 < all.size(); i += 2) entries.emplace_back(std::move(all[i]), std::move(all[i + 1]));
    return Term::map(std::move(entries));
  }

  Term pid() {
    const std::string node = name(in_.u8());
    const uint64_t id = in_.u32_be(), serial = in_.u32_be();
    return Term::pid(node, in_.u32_be(), serial << 32 | id);
  }

  Term reference() {
    const size_t words = in_.u16_be();
    const std::string node = name(in_.u8());
    const uint32_t creation = in_.u32_be();
    if (words > reference_words_max || !spend(Term::own_weight + Term::content_weight + 4 * words)) return malformed();
    return Term::reference(node, creation, Bytes(in_.raw(4 * words)));
  }

  ByteReader& in_;
  TermLimits left_;
  bool too_large_ = false;
};

}  // namespace

void encode_term(const Term& term, Bytes& out) {
  ByteWriter(out).u8(version_magic);
  write_term(term, out, SIZE_MAX);
}

Bytes encode_term(const Term& term) {
  Bytes out;
  encode_term(term, out);
  return out;
}

std::optional<Bytes> encode_term_within(const Term& term, size_t bytes_max) {
  Bytes out;
  ByteWriter(out).u8(version_magic);
  write_term(term, out, bytes_max);
  if (out.size() > bytes_max) return std::nullopt;
  return out;
}

Result<Term> decode_term(ByteReader& in, TermLimits limits) {
  if (in.u8() != version_magic) in.fail();
  TermDecoder decoder(in, limits);
  Term term = decoder.next();
  if (decoder.too_large())
    return fail(ErrorCode::too_large, "a term is nested deeper than {} or takes more than {} MiB", limits.depth,
                limits.weight >> 20);
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed term");
  return term;
}

Result<Term> decode_term(BytesView bytes, TermLimits limits) {
  ByteReader in(bytes);
  TRY(Term term, decode_term(in, limits));
  if (!in.at_end()) return fail(ErrorCode::corrupt, "bytes follow a term");
  return term;
}

}  // namespace asterism::applications
