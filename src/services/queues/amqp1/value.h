// The types of AMQP 1.0 (part 1 of the standard), and its frames (2.3). Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues::amqp1 {

// clang-format off
/// The descriptors that the server knows.
enum class Type : uint64_t {
  none = 0, unknown = 1,
  open = 0x10, begin, attach, flow, transfer, disposition, detach, end, close, error = 0x1d,
  received = 0x23, accepted, rejected, released, modified, source, target,
  coordinator = 0x30, declare, discharge, declared, transactional_state,
  sasl_mechanisms = 0x40, sasl_init, sasl_outcome = 0x44,
  header = 0x70, delivery_annotations, message_annotations, properties, application_properties, data, amqp_sequence,
  amqp_value, footer,
  no_local_filter = 0x468c'0000'0003, selector_filter
};
// clang-format on

class Items;

/// Refers to its encoding, of which only the outermost level is checked. An accessor of another type yields nothing.
struct Value {
  static constexpr uint8_t null_code = 0x40;
  /// The content is another value with a descriptor.
  static constexpr uint8_t described_code = 0;

  Type type = Type::none;
  uint8_t code = null_code;  // the constructor
  BytesView content{};       // without constructor and size
  BytesView encoded{"\x40"};

  /// A malformed one fails the reader.
  static Value read(ByteReader& in);

  bool is_null() const { return code == null_code; }
  std::optional<bool> flag() const;
  /// Also of a timestamp. An unsigned one of 64 bits keeps its bits.
  std::optional<int64_t> integer() const;
  std::optional<uint32_t> count() const;
  /// Of a string, a symbol or a binary.
  std::optional<BytesView> bytes() const;
  bool is_string() const { return (code & 0xef) == 0xa1; }
  bool is_binary() const { return (code & 0xef) == 0xa0; }
  bool is_list() const { return (code & 0xef) == 0xc0 || code == 0x45; }
  bool is_map() const { return (code & 0xef) == 0xc1; }
  bool is_uuid() const { return code == 0x98; }
  /// Of a list or an array; keys and values in turn of a map. Those behind a malformed one, or behind the first 8,192,
  /// are left out.
  Items items() const;
  /// Whether it is that symbol, or an array with it.
  bool has_symbol(BytesView name) const;
};

class Items : public std::vector<Value> {
 public:
  /// Null behind the last.
  Value operator[](size_t index) const { return index < size() ? at(index) : Value(); }
  /// Each as it came.
  std::vector<Bytes> encodings() const;
};

/// Encoded values.
namespace make {
inline Bytes null() { return Bytes(1, Value::null_code); }
Bytes flag(bool value);
Bytes ubyte(uint8_t value);
Bytes ushort(uint16_t value);
Bytes uint(uint32_t value);
Bytes ulong(uint64_t value);
/// `content` has the width that the code prescribes.
Bytes fixed(uint8_t code, BytesView content);
Bytes timestamp(int64_t ms);
Bytes string(BytesView text);
Bytes symbol(BytesView text);
Bytes binary(BytesView bytes);
Bytes symbols(std::initializer_list<BytesView> names);
Bytes described(Type type, BytesView value);
Bytes list(Type type, const std::vector<Bytes>& fields);
/// Keys and values in turn.
Bytes map(const std::vector<Bytes>& items);
}  // namespace make

inline constexpr BytesView protocol_header("AMQP\0\1\0\0", 8), sasl_header("AMQP\3\1\0\0", 8);

struct Frame {
  static constexpr size_t header_bytes = 8, bytes_least = 512, bytes_max = 1 << 20;

  uint16_t channel = 0;
  Value performative{};  // null in a heartbeat
  BytesView payload{};
  size_t size = 0;

  /// From the front. None: it is not whole yet. Errors: corrupt.
  static Result<std::optional<Frame>> decode(BytesView bytes);
  static void append(Bytes& out, uint16_t channel, BytesView performative, BytesView payload = {},
                     bool is_sasl = false);
};

}  // namespace asterism::queues::amqp1
