// HyperLogLog. A counter is a string in Redis's encoding, so that it moves between both: "HYLL", the encoding, three
// unused bytes, a cached count, and 16,384 registers. They have 6 bits each, or are run-length encoded while sparse.
#include <cmath>

#include "services/keys/commands/table.h"

namespace asterism::keys::hyperloglog {

namespace {

constexpr unsigned index_bits = 14, register_bits = 6, register_max = 63;
constexpr size_t register_count = 1 << index_bits, header_bytes = 16, encoding_at = 4, cache_at = 8;
constexpr size_t dense_bytes = header_bytes + register_count * register_bits / 8, sparse_bytes_max = 3000;
constexpr unsigned sparse_value_max = 32, short_zeros_max = 64, value_run_max = 4;
constexpr uint64_t cache_is_stale = uint64_t{1} << 63, pass_work = 200;

/// MurmurHash64A with Redis's seed.
uint64_t hash_of(BytesView element) {
  constexpr uint64_t factor = 0xc6a4a7935bd1e995, seed = 0xadc83b19;
  constexpr unsigned shift = 47;
  uint64_t hash = seed ^ (element.size() * factor);
  for (; element.size() >= sizeof(uint64_t); element.remove_prefix(sizeof(uint64_t))) {
    const uint64_t word = load_little_endian<uint64_t>(element.data()) * factor;
    hash = (hash ^ ((word ^ (word >> shift)) * factor)) * factor;
  }
  if (!element.empty()) {
    char tail[sizeof(uint64_t)] = {};
    element.copy(tail, element.size());
    hash = (hash ^ load_little_endian<uint64_t>(tail)) * factor;
  }
  hash = (hash ^ (hash >> shift)) * factor;
  return hash ^ (hash >> shift);
}

// The corrections of Ertl's estimator ("New cardinality estimation algorithms for HyperLogLog sketches", 2017).

double sigma(double x) {
  if (x == 1) return INFINITY;
  double sum = x;
  for (double weight = 1, before = -1; sum != before; weight += weight) {
    x *= x;
    before = sum;
    sum += x * weight;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  for (double weight = 0.5, before = -1; sum != before; weight *= 0.5) {
    x = std::sqrt(x);
    before = sum;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

class Counter {
 public:
  /// Adds the elements of a key, which may be missing. Returns its count, if it has cached one.
  Result<std::optional<uint64_t>> merge(Call& call, Key& key) {
    if (!key.exists()) return std::nullopt;
    TRY(const Bytes text, key.read(0, 2 * register_count + header_bytes + 1));
    const bool has_header = text.size() >= header_bytes && text.starts_with("HYLL");
    if (!has_header || (text[encoding_at] == 0 ? text.size() != dense_bytes : text[encoding_at] != 1))
      return refuse("WRONGTYPE Key is not a valid HyperLogLog string value.");
    TRY_STATUS(call.budget().spend(pass_work));
    const BytesView body = BytesView(text).substr(header_bytes);
    if (text[encoding_at] == 0)
      merge_dense(body);
    else if (!merge_sparse(body))
      return refuse("INVALIDOBJ Corrupted HLL object detected");
    const auto cached = load_little_endian<uint64_t>(text.data() + cache_at);
    return (cached & cache_is_stale) == 0 ? std::optional(cached) : std::nullopt;
  }

  /// Whether a register has changed.
  bool add(BytesView element) {
    const uint64_t hash = hash_of(element);
    const int zeros = std::countr_zero(hash >> index_bits | uint64_t{1} << (64 - index_bits));
    return raise(hash % register_count, static_cast<unsigned>(zeros) + 1);
  }

  uint64_t count() const {
    constexpr double size = register_count, alpha = 0.721347520444481703680;
    constexpr size_t longest = 64 - index_bits + 1;
    std::array<uint32_t, register_max + 1> with_value{};
    for (const uint8_t value : registers_) ++with_value[value];
    double sum = size * tau((size - with_value[longest]) / size);
    for (size_t value = longest - 1; value >= 1; --value) sum = (sum + with_value[value]) * 0.5;
    sum += size * sigma(with_value[0] / size);
    return static_cast<uint64_t>(std::round(std::min(alpha * size * size / sum, 0x1p62)));
  }

  Status save_in(Call& call, Key& key) const {
    TRY_STATUS(call.budget().spend(pass_work));
    const std::optional<Bytes> runs = is_dense_ ? std::nullopt : sparse();
    Bytes text = "HYLL";
    ByteWriter(text).u32_le(runs.has_value());
    ByteWriter(text).u64_le(cache_is_stale);
    TRY_STATUS(key.assign(text + (runs ? *runs : dense())));
    return key.save();
  }

 private:
  bool raise(size_t index, unsigned value) {
    const bool is_higher = value > registers_[index];
    registers_[index] = std::max(registers_[index], static_cast<uint8_t>(value));
    return is_higher;
  }

  /// Four registers share three bytes.
  void merge_dense(BytesView body) {
    is_dense_ = true;
    for (size_t index = 0; index < register_count; index += 4, body.remove_prefix(3)) {
      const uint32_t bits = load_little_endian<uint16_t>(body.data()) | uint32_t{static_cast<uint8_t>(body[2])} << 16;
      for (size_t i = 0; i < 4; ++i) raise(index + i, bits >> i * register_bits & register_max);
    }
  }

  Bytes dense() const {
    Bytes body(dense_bytes - header_bytes, '\0');
    for (size_t index = 0, at = 0; index < register_count; index += 4) {
      uint32_t bits = 0;
      for (size_t i = 0; i < 4; ++i) bits |= uint32_t{registers_[index + i]} << i * register_bits;
      for (size_t i = 0; i < 3; ++i) body[at++] = static_cast<char>(bits >> 8 * i);
    }
    return body;
  }

  // A run is 00nnnnnn or 01nnnnnn nnnnnnnn for n + 1 zeros, or 1vvvvvnn for n + 1 times the value v + 1.

  bool merge_sparse(BytesView body) {
    ByteReader in(body);
    size_t index = 0;
    while (!in.at_end() && !in.failed()) {
      const unsigned first = in.u8();
      const size_t length = 1 + (first < 0x40 ? first : first < 0x80 ? (first & 0x3f) << 8 | in.u8() : first & 3);
      if (index + length > register_count) return false;
      for (size_t i = 0; first >= 0x80 && i < length; ++i) raise(index + i, (first >> 2 & 0x1f) + 1);
      index += length;
    }
    return index == register_count && !in.failed();
  }

  /// None where it would be too long, or cannot hold a value.
  std::optional<Bytes> sparse() const {
    Bytes body;
    ByteWriter out(body);
    for (size_t index = 0, end = 0; index < register_count; index = end) {
      const unsigned value = registers_[index];
      const size_t limit = value == 0 ? register_count : std::min(register_count, index + value_run_max);
      while (end < limit && registers_[end] == value) ++end;
      const size_t more = end - index - 1;
      if (value != 0)
        out.u8(static_cast<uint8_t>(0x80 | (value - 1) << 2 | more));
      else if (more < short_zeros_max)
        out.u8(static_cast<uint8_t>(more));
      else
        out.u16_be(static_cast<uint16_t>(0x4000 | more));
      if (value > sparse_value_max || header_bytes + body.size() > sparse_bytes_max) return std::nullopt;
    }
    return body;
  }

  std::vector<uint8_t> registers_ = std::vector<uint8_t>(register_count);
  bool is_dense_ = false;
};

Status pfadd(Call& call) {
  TRY(Key key, call.key(Type::string));
  Counter counter;
  TRY_STATUS(counter.merge(call, key));
  bool has_changed = !key.exists();
  for (const BytesView element : call.rest()) {
    TRY_STATUS(call.budget().spend_on_bytes(element.size()));
    has_changed |= counter.add(element);
  }
  if (has_changed) TRY_STATUS(counter.save_in(call, key));
  return call.answer(has_changed);
}

Status pfcount(Call& call) {
  Counter counter;
  for (const BytesView name : call.rest()) {
    TRY(Key key, call.open(name, Type::string));
    TRY(const std::optional<uint64_t> cached, counter.merge(call, key));
    if (cached && call.arguments.size() == 2) return call.answer_count(*cached);
  }
  return call.answer_count(counter.count());
}

Status pfmerge(Call& call) {
  Counter counter;
  for (const BytesView name : call.rest()) {
    TRY(Key key, call.open(name, Type::string));
    TRY_STATUS(counter.merge(call, key));
  }
  TRY(Key target, call.open(call.arguments[1], Type::string));
  TRY_STATUS(counter.save_in(call, target));
  return call.ok();
}

}  // namespace

constexpr Command table[] = {
    {"pfadd", -2, flag::adds | flag::added, one_key, pfadd},
    {"pfcount", -2, flag::reads | flag::added, all_keys, pfcount},
    {"pfmerge", -2, flag::adds | flag::added, all_keys, pfmerge},
};

}  // namespace asterism::keys::hyperloglog

asterism::keys::Commands asterism::keys::hyperloglog_commands() { return hyperloglog::table; }
