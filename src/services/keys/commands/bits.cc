// The commands that take a string as bits, of which the first is the highest of the first byte.
#include <bit>

#include "engine/base/ascii.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::bits {

namespace {

__extension__ using Wide = __int128;

/// With `width`, "#3" is the offset of the fourth field.
Result<uint64_t> to_offset(BytesView argument, unsigned width = 0) {
  const bool counts_fields = width > 0 && argument.starts_with('#');
  const Wide offset =
      Wide{resp::parse_integer(argument.substr(counts_fields)).value_or(-1)} * (counts_fields ? width : 1);
  if (offset < 0 || offset / 8 >= string_bytes_max) return refuse("ERR bit offset is not an integer or out of range");
  return static_cast<uint64_t>(offset);
}

uint8_t mask_of(uint64_t offset) { return static_cast<uint8_t>(0x80 >> offset % 8); }

/// The bytes that hold some bits of a string, with zeros behind its end.
class Field {
 public:
  static Result<Field> read(Key& key, uint64_t offset, unsigned width) {
    const uint64_t size = (offset % 8 + width + 7) / 8;
    TRY(Bytes bytes, key.read(offset / 8, size));
    bytes.resize(size);
    return Field(offset, width, std::move(bytes));
  }

  uint64_t get() const {
    uint64_t value = 0;
    for (uint64_t bit = offset_ % 8; bit < offset_ % 8 + width_; ++bit)
      value = value << 1 | ((bytes_[bit / 8] & mask_of(bit)) != 0);
    return value;
  }

  /// Whether the string has changed.
  Result<bool> write(Key& key, uint64_t value) const {
    Bytes bytes = bytes_;
    for (uint64_t bit = offset_ % 8 + width_; bit-- > offset_ % 8; value >>= 1)
      bytes[bit / 8] = static_cast<char>((bytes[bit / 8] & ~mask_of(bit)) | ((value & 1) != 0 ? mask_of(bit) : 0));
    if (bytes == bytes_ && offset_ / 8 + bytes.size() <= key.length()) return false;
    TRY_STATUS(key.write(offset_ / 8, bytes));
    return true;
  }

 private:
  Field(uint64_t offset, unsigned width, Bytes bytes) : offset_(offset), width_(width), bytes_(std::move(bytes)) {}

  uint64_t offset_;
  unsigned width_;
  Bytes bytes_;
};

Status getbit(Call& call) {
  TRY(const uint64_t offset, to_offset(call.arguments[2]));
  TRY(Key key, call.key(Type::string));
  TRY(const Field field, Field::read(key, offset, 1));
  return call.answer_count(field.get());
}

Status setbit(Call& call) {
  TRY(const uint64_t offset, to_offset(call.arguments[2]));
  const BytesView bit = call.arguments[3];
  if (bit != "0" && bit != "1") return refuse("ERR bit is not an integer or out of range");
  TRY(Key key, call.key(Type::string));
  TRY(const Field field, Field::read(key, offset, 1));
  TRY(const bool has_changed, field.write(key, bit == "1"));
  if (has_changed) TRY_STATUS(key.save());
  return call.answer_count(field.get());
}

/// The bits that "[first [last [BYTE|BIT]]]" means.
Result<Ranks> take_range(Call& call, uint64_t length) {
  TRY(const int64_t first, call.left() > 0 ? call.integer() : 0);
  TRY(const int64_t last, call.left() > 0 ? call.integer() : -1);
  const uint64_t unit = call.option("bit") ? 1 : 8;
  if (unit == 8) call.option("byte");
  TRY_STATUS(call.end());
  const Ranks range = Ranks::within_string(first, last, length * 8 / unit);
  return Ranks{range.from * unit, range.to * unit};
}

/// Visits the bytes of a range of bits, each with its index and the mask of its bits within the range.
template <class Visit>
Status visit_bytes(Call& call, Key& key, Ranks range, const Visit& visit) {
  if (range.size() == 0) return {};
  const uint64_t first = range.from / 8, last = (range.to - 1) / 8;
  for (uint64_t index = first; index <= last;) {
    TRY(const Bytes piece, key.read(index, std::min(last + 1 - index, Key::chunk_bytes - index % Key::chunk_bytes)));
    TRY_STATUS(call.budget().spend(piece.size() / 64));
    for (const char byte : piece) {
      uint8_t mask = index == first ? 0xff >> range.from % 8 : 0xff;
      if (index == last) mask &= 0xff80 >> (range.to - 1) % 8;
      if (!visit(index++, static_cast<uint8_t>(byte), mask)) return {};
    }
  }
  return {};
}

Status bitcount(Call& call) {
  TRY(Key key, call.key(Type::string));
  if (!key.exists()) return call.answer(0);
  if (call.left() == 1) return syntax_error();
  TRY(const Ranks range, take_range(call, key.length()));
  int64_t ones = 0;
  TRY_STATUS(visit_bytes(call, key, range, [&](uint64_t, uint8_t byte, uint8_t mask) {
    ones += std::popcount<uint8_t>(byte & mask);
    return true;
  }));
  return call.answer(ones);
}

Status bitpos(Call& call) {
  const BytesView name = call.next();
  TRY(const int64_t bit, call.integer());
  if (bit != 0 && bit != 1) return refuse("ERR The bit argument must be 1 or 0.");
  TRY(Key key, call.open(name, Type::string));
  if (!key.exists()) return call.answer(-bit);
  const bool has_end = call.left() >= 2;
  TRY(const Ranks range, take_range(call, key.length()));
  // Zeros follow the string.
  int64_t found = bit == 0 && !has_end && range.size() > 0 ? static_cast<int64_t>(range.to) : -1;
  TRY_STATUS(visit_bytes(call, key, range, [&](uint64_t index, uint8_t byte, uint8_t mask) {
    const uint8_t hits = (bit == 1 ? byte : ~byte) & mask;
    if (hits != 0) found = static_cast<int64_t>(index * 8) + std::countl_zero(hits);
    return hits == 0;
  }));
  return call.answer(found);
}

Status bitop(Call& call) {
  const std::string operation = folded(call.next());
  if (operation != "and" && operation != "or" && operation != "xor" && operation != "not") return syntax_error();
  const BytesView target_name = call.next();
  if (operation == "not" && call.left() > 1) return refuse("ERR BITOP NOT must be called with a single source key.");
  std::optional<Bytes> result;
  for (const BytesView name : call.rest()) {
    TRY(Key source, call.open(name, Type::string));
    TRY(Bytes bytes, source.read());
    if (operation == "not") std::ranges::transform(bytes, bytes.begin(), std::bit_not<char>());
    if (!result) {
      result = std::move(bytes);
      continue;
    }
    const size_t length = std::max(result->size(), bytes.size());
    TRY_STATUS(call.budget().spend_on_bytes(length));
    result->resize(length);
    bytes.resize(length);
    if (operation == "and") std::ranges::transform(*result, bytes, result->begin(), std::bit_and<char>());
    if (operation == "or") std::ranges::transform(*result, bytes, result->begin(), std::bit_or<char>());
    if (operation == "xor") std::ranges::transform(*result, bytes, result->begin(), std::bit_xor<char>());
  }
  TRY(Key target, call.open(target_name));
  TRY_STATUS(target.reset(Type::string));
  TRY_STATUS(target.write(0, *result));
  TRY_STATUS(result->empty() ? target.remove() : target.save());
  return call.answer_count(result->size());
}

/// One GET, SET or INCRBY of BITFIELD.
struct FieldStep {
  enum class Kind : uint8_t { get, set, add };
  enum class Overflow : uint8_t { wrap, saturate, fail };

  Kind kind = Kind::get;
  Overflow overflow = Overflow::wrap;
  bool is_signed = false;
  unsigned width = 0;
  uint64_t offset = 0;
  int64_t operand = 0;

  Wide highest() const { return (Wide{1} << (width - is_signed)) - 1; }
  Wide lowest() const { return is_signed ? -highest() - 1 : 0; }
  /// The number that the lowest bits of this one stand for.
  Wide wrapped(Wide number) const { return ((number - lowest()) & ((Wide{1} << width) - 1)) + lowest(); }
  /// None: it overflows, and fails.
  std::optional<Wide> new_value(Wide before) const {
    const Wide given = is_signed ? Wide{operand} : Wide{static_cast<uint64_t>(operand)};
    const Wide wanted = kind == Kind::add ? before + operand : given;
    if (overflow == Overflow::saturate) return std::clamp(wanted, lowest(), highest());
    if (overflow == Overflow::fail && wrapped(wanted) != wanted) return std::nullopt;
    return wrapped(wanted);
  }
};

Result<std::vector<FieldStep>> take_steps(Call& call) {
  using enum FieldStep::Kind;
  using Overflow = FieldStep::Overflow;
  std::vector<FieldStep> steps;
  FieldStep step;
  while (call.left() > 0) {
    if (call.option("overflow")) {
      TRY(const BytesView mode, call.value());
      if (!is_word(mode, "wrap") && !is_word(mode, "sat") && !is_word(mode, "fail"))
        return refuse("ERR Invalid OVERFLOW type specified");
      step.overflow = is_word(mode, "wrap")  ? Overflow::wrap
                      : is_word(mode, "sat") ? Overflow::saturate
                                             : Overflow::fail;
      continue;
    }
    const BytesView verb = call.next();
    step.kind = is_word(verb, "set") ? set : is_word(verb, "incrby") ? add : get;
    if (step.kind == get ? !is_word(verb, "get") || call.left() < 2 : call.left() < 3) return syntax_error();
    const std::string type = folded(call.next());
    step.is_signed = type.starts_with('i');
    const int64_t width = step.is_signed || type.starts_with('u') ? resp::parse_integer(type.substr(1)).value_or(0) : 0;
    if (width < 1 || width > 63 + step.is_signed)
      return refuse("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
    step.width = static_cast<unsigned>(width);
    TRY(step.offset, to_offset(call.next(), step.width));
    TRY(step.operand, step.kind == get ? 0 : call.integer());
    if (step.kind != get && !call.command.has(flag::writes))
      return refuse("ERR BITFIELD_RO only supports the GET subcommand");
    steps.push_back(step);
  }
  return steps;
}

Status bitfield(Call& call) {
  const BytesView name = call.next();
  TRY(const std::vector<FieldStep> steps, take_steps(call));
  TRY(Key key, call.open(name, Type::string));
  bool has_changed = false;
  call.reply.array(steps.size());
  for (const FieldStep& step : steps) {
    TRY(const Field field, Field::read(key, step.offset, step.width));
    const Wide before = step.wrapped(field.get());
    if (step.kind == FieldStep::Kind::get) {
      call.reply.integer(static_cast<int64_t>(before));
      continue;
    }
    const std::optional<Wide> after = step.new_value(before);
    TRY(const bool differs, field.write(key, static_cast<uint64_t>(after.value_or(before))));
    has_changed |= differs;
    if (after)
      call.reply.integer(static_cast<int64_t>(step.kind == FieldStep::Kind::set ? before : *after));
    else
      call.reply.null();
  }
  return has_changed ? key.save() : Status();
}

}  // namespace

constexpr Command table[] = {
    {"getbit", 3, flag::reads, one_key, getbit},         {"setbit", 4, flag::adds, one_key, setbit},
    {"bitcount", -2, flag::reads, one_key, bitcount},    {"bitpos", -3, flag::reads, one_key, bitpos},
    {"bitop", -4, flag::adds, {2, -1, 1}, bitop},        {"bitfield", -2, flag::adds, one_key, bitfield},
    {"bitfield_ro", -2, flag::reads, one_key, bitfield},
};

}  // namespace asterism::keys::bits

asterism::keys::Commands asterism::keys::bit_commands() { return bits::table; }
