#include "services/queues/amqp1/value.h"

#include <algorithm>

namespace asterism::queues::amqp1 {

namespace {

constexpr size_t items_max = 8192;

// clang-format off
constexpr std::pair<BytesView, Type> type_names[] = {
    {"amqp:open:list", Type::open}, {"amqp:begin:list", Type::begin}, {"amqp:attach:list", Type::attach},
    {"amqp:flow:list", Type::flow}, {"amqp:transfer:list", Type::transfer}, {"amqp:detach:list", Type::detach},
    {"amqp:disposition:list", Type::disposition}, {"amqp:end:list", Type::end}, {"amqp:close:list", Type::close},
    {"amqp:error:list", Type::error}, {"amqp:received:list", Type::received}, {"amqp:accepted:list", Type::accepted},
    {"amqp:rejected:list", Type::rejected}, {"amqp:released:list", Type::released},
    {"amqp:modified:list", Type::modified}, {"amqp:source:list", Type::source}, {"amqp:target:list", Type::target},
    {"amqp:coordinator:list", Type::coordinator}, {"amqp:declare:list", Type::declare},
    {"amqp:discharge:list", Type::discharge}, {"amqp:transactional-state:list", Type::transactional_state},
    {"amqp:sasl-init:list", Type::sasl_init}, {"amqp:header:list", Type::header},
    {"amqp:delivery-annotations:map", Type::delivery_annotations}, {"amqp:footer:map", Type::footer},
    {"amqp:message-annotations:map", Type::message_annotations}, {"amqp:properties:list", Type::properties},
    {"amqp:application-properties:map", Type::application_properties}, {"amqp:data:binary", Type::data},
    {"amqp:amqp-sequence:list", Type::amqp_sequence}, {"amqp:amqp-value:*", Type::amqp_value},
    {"apache.org:no-local-filter:list", Type::no_local_filter},
    {"apache.org:selector-filter:string", Type::selector_filter}};
// clang-format on

/// The upper half of a constructor tells the width.
BytesView read_content(ByteReader& in, uint8_t code) {
  const int category = code >> 4;
  if (category < 4) in.fail();
  if (category <= 4) return {};
  if (category <= 9) return in.raw(1 << (category - 5));
  return in.raw(category % 2 == 0 ? in.u8() : in.u32_be());
}

Value read_descriptor(ByteReader& in) {
  const uint8_t code = in.u8();
  const Value descriptor{.code = code, .content = read_content(in, code)};
  return in.failed() ? Value() : descriptor;
}

Type type_described_by(const Value& descriptor) {
  if (const auto number = descriptor.integer()) return std::max(static_cast<Type>(*number), Type::unknown);
  for (const auto& [name, type] : type_names)
    if (name == descriptor.bytes()) return type;
  return Type::unknown;
}

Bytes sized(uint8_t short_code, BytesView content) {
  Bytes bytes;
  bytes.reserve(content.size() + 5);
  ByteWriter out(bytes);
  const bool is_short = content.size() <= UINT8_MAX;
  out.u8(is_short ? short_code : short_code + 0x10);
  is_short ? out.u8(static_cast<uint8_t>(content.size())) : out.u32_be(static_cast<uint32_t>(content.size()));
  out.raw(content);
  return bytes;
}

void append_compound(Bytes& bytes, uint8_t short_code, const std::vector<Bytes>& items) {
  size_t size = 0;
  for (const Bytes& each : items) size += each.size();
  bytes.reserve(bytes.size() + size + 9);
  ByteWriter out(bytes);
  if (size < UINT8_MAX) {
    for (const size_t byte : {size_t{short_code}, size + 1, items.size()}) out.u8(static_cast<uint8_t>(byte));
  } else {
    out.u8(short_code + 0x10);
    for (const size_t word : {size + 4, items.size()}) out.u32_be(static_cast<uint32_t>(word));
  }
  for (const Bytes& each : items) out.raw(each);
}

template <class Int>
Bytes with_code(uint8_t code, Int value) {
  Bytes bytes(1 + sizeof value, static_cast<char>(code));
  store_big_endian(bytes.data() + 1, value);
  return bytes;
}

}  // namespace

Value Value::read(ByteReader& in) {
  const BytesView begin = in.rest();
  Value value{.code = in.u8()};
  if (value.code == described_code) {
    value.type = type_described_by(read_descriptor(in));
    value.code = in.u8();
  }
  const BytesView inner = in.rest();
  uint8_t code = value.code;
  for (; code == described_code && !in.failed(); code = in.u8()) read_descriptor(in);
  value.content = read_content(in, code);
  if (in.failed()) return {};
  if (value.code == described_code) value.content = {inner.data() - 1, in.rest().data()};
  value.encoded = begin.substr(0, begin.size() - in.remaining());
  return value;
}

std::optional<bool> Value::flag() const {
  if (code == 0x41 || code == 0x42) return code == 0x41;
  return code == 0x56 ? std::optional(content[0] != 0) : std::nullopt;
}

std::optional<int64_t> Value::integer() const {
  constexpr BytesView unsigned_codes = "\x43\x44\x50\x52\x53\x60\x70\x80",
                      signed_codes = "\x51\x54\x55\x61\x71\x81\x83";
  const bool is_signed = signed_codes.contains(static_cast<char>(code));
  if (!is_signed && !unsigned_codes.contains(static_cast<char>(code))) return std::nullopt;
  uint64_t bits = is_signed && (content[0] & 0x80) != 0 ? UINT64_MAX : 0;
  for (const char byte : content) bits = bits << 8 | static_cast<uint8_t>(byte);
  return static_cast<int64_t>(bits);
}

std::optional<uint32_t> Value::count() const {
  const std::optional<int64_t> number = integer();
  return number && std::in_range<uint32_t>(*number) ? std::optional(static_cast<uint32_t>(*number)) : std::nullopt;
}

std::optional<BytesView> Value::bytes() const { return (code & 0xe0) == 0xa0 ? std::optional(content) : std::nullopt; }

Items Value::items() const {
  Items all;
  if (code < 0xc0) return all;
  ByteReader in(content);
  const size_t count = std::min<size_t>((code & 0x10) != 0 ? in.u32_be() : in.u8(), items_max);
  const bool is_array = code >= 0xe0;
  const uint8_t item_code = is_array ? in.u8() : 0;
  all.reserve(std::min(count, in.remaining()));
  while (all.size() < count && !in.at_end()) {
    const Value item = is_array ? Value{.code = item_code, .content = read_content(in, item_code)} : read(in);
    if (!in.failed()) all.push_back(item);
  }
  return all;
}

bool Value::has_symbol(BytesView name) const {
  return bytes() == name || std::ranges::any_of(items(), [&](const Value& each) { return each.bytes() == name; });
}

std::vector<Bytes> Items::encodings() const {
  std::vector<Bytes> all;
  for (const Value& each : *this) all.emplace_back(each.encoded);
  return all;
}

Bytes make::flag(bool value) { return Bytes(1, value ? '\x41' : '\x42'); }
Bytes make::ubyte(uint8_t value) { return with_code(0x50, value); }
Bytes make::ushort(uint16_t value) { return with_code(0x60, value); }
Bytes make::uint(uint32_t value) {
  return value <= UINT8_MAX ? with_code(0x52, static_cast<uint8_t>(value)) : with_code(0x70, value);
}
Bytes make::ulong(uint64_t value) {
  return value <= UINT8_MAX ? with_code(0x53, static_cast<uint8_t>(value)) : with_code(0x80, value);
}
Bytes make::fixed(uint8_t code, BytesView content) { return Bytes(1, static_cast<char>(code)).append(content); }
Bytes make::timestamp(int64_t ms) { return with_code(0x83, ms); }
Bytes make::string(BytesView text) { return sized(0xa1, text); }
Bytes make::symbol(BytesView text) { return sized(0xa3, text); }
Bytes make::binary(BytesView bytes) { return sized(0xa0, bytes); }

Bytes make::symbols(std::initializer_list<BytesView> names) {
  Bytes content{static_cast<char>(names.size()), '\xa3'};
  for (const BytesView name : names) content += symbol(name).substr(1);
  return sized(0xe0, content);
}

Bytes make::described(Type type, BytesView value) { return ('\0' + ulong(static_cast<uint64_t>(type))).append(value); }

Bytes make::list(Type type, const std::vector<Bytes>& fields) {
  Bytes bytes = described(type, "");
  append_compound(bytes, 0xc0, fields);
  return bytes;
}

Bytes make::map(const std::vector<Bytes>& items) {
  Bytes bytes;
  append_compound(bytes, 0xc1, items);
  return bytes;
}

Result<std::optional<Frame>> Frame::decode(BytesView bytes) {
  if (bytes.size() < header_bytes) return std::nullopt;
  ByteReader head(bytes);
  const size_t size = head.u32_be(), offset = head.u8() * size_t{4};
  head.u8();
  Frame frame{.channel = head.u16_be(), .size = size};
  if (size > bytes_max || offset < header_bytes || offset > size)
    return fail(ErrorCode::corrupt, "a frame has a malformed header, or more than {} bytes", bytes_max);
  if (bytes.size() < size) return std::nullopt;
  ByteReader body(bytes.substr(offset, size - offset));
  if (body.at_end()) return frame;
  frame.performative = Value::read(body);
  frame.payload = body.rest();
  if (frame.performative.type == Type::none) return fail(ErrorCode::corrupt, "a frame has a malformed performative");
  return frame;
}

void Frame::append(Bytes& out, uint16_t channel, BytesView performative, BytesView payload, bool is_sasl) {
  ByteWriter writer(out);
  writer.u32_be(static_cast<uint32_t>(header_bytes + performative.size() + payload.size()));
  writer.u8(header_bytes / 4);
  writer.u8(is_sasl ? 1 : 0);
  writer.u16_be(channel);
  writer.raw(performative);
  writer.raw(payload);
}

}  // namespace asterism::queues::amqp1
