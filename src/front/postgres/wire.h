// The frames of PostgreSQL's protocol 3.0, and the messages of its start-up. Pure. Decoders take any bytes, their
// results point into those, and their errors are invalid_argument.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::postgres_wire {

/// Of a message's body before the login.
inline constexpr size_t login_message_bytes_max = 10'000;
inline constexpr size_t length_bytes = 4;
inline constexpr uint32_t null_length = 0xFFFFFFFF;

inline constexpr uint32_t protocol_3_0 = 3 << 16;
inline constexpr uint32_t cancel_request_code = 80877102, tls_request_code = 80877103, gss_request_code = 80877104;

/// The first byte of each message.
namespace frontend {
inline constexpr char bind = 'B', close = 'C', copy_data = 'd', copy_done = 'c', copy_fail = 'f', describe = 'D',
                      execute = 'E', flush = 'H', function_call = 'F', parse = 'P', password = 'p', query = 'Q',
                      sync = 'S', terminate = 'X';
}  // namespace frontend
namespace backend {
inline constexpr char authentication = 'R', bind_complete = '2', close_complete = '3', command_complete = 'C',
                      copy_both = 'W', copy_data = 'd', copy_done = 'c', copy_in = 'G', copy_out = 'H', data_row = 'D',
                      empty_query = 'I', error = 'E', key_data = 'K', negotiate_version = 'v', no_data = 'n',
                      notice = 'N', parameter_description = 't', parameter_status = 'S', parse_complete = '1',
                      portal_suspended = 's', ready = 'Z', row_description = 'T';
}  // namespace backend

struct Message {
  char type = 0;  // 0 for the packets of the start-up, which have none
  BytesView body;
  size_t size = 0;  // with type and length
};

/// None until the bytes hold a whole message. A wrong length is an error as soon as it is there. `type_bytes`: 0 or 1.
inline Result<std::optional<Message>> first_frame(BytesView bytes, size_t type_bytes, size_t body_bytes_max) {
  if (bytes.size() < type_bytes + length_bytes) return std::nullopt;
  const size_t length = load_big_endian<uint32_t>(bytes.data() + type_bytes);
  if (length < length_bytes || length - length_bytes > body_bytes_max)
    return fail(ErrorCode::invalid_argument, "invalid message length {}: the limit is {} bytes", length,
                body_bytes_max);
  if (bytes.size() < type_bytes + length) return std::nullopt;
  return Message{.type = type_bytes > 0 ? bytes[0] : '\0',
                 .body = bytes.substr(type_bytes + length_bytes, length - length_bytes),
                 .size = type_bytes + length};
}

/// Takes a text and its NUL, or fails the reader.
inline std::string_view read_text(ByteReader& in) {
  const std::string_view text = in.raw(in.rest().find('\0'));
  in.u8();
  return text;
}

/// Takes a length and so many bytes; none for the length -1.
inline std::optional<BytesView> read_value(ByteReader& in) {
  const uint32_t length = in.u32_be();
  if (length == null_length) return std::nullopt;
  return in.raw(length);
}

struct CancelKey {
  uint32_t process_id = 0, secret = 0;
};

struct StartPacket {
  uint32_t code = 0;  // a protocol version, or one of the requests
  std::vector<std::pair<std::string_view, std::string_view>> parameters{};
  CancelKey key{};

  static Result<StartPacket> decode(BytesView body);
};

struct SaslStart {
  std::string_view mechanism;
  BytesView response;

  static Result<SaslStart> decode(BytesView body);
};

/// Appends one message, whose length it fills in when it is destroyed. The type 0 is left out.
class MessageWriter : public ByteWriter {
 public:
  MessageWriter(Bytes& out, char type) : ByteWriter(out), length_at_(out.size() + (type != 0 ? 1 : 0)) {
    if (type != 0) u8(type);
    u32_be(0);
  }
  MessageWriter(const MessageWriter&) = delete;
  ~MessageWriter() { store_big_endian(buffer().data() + length_at_, static_cast<uint32_t>(size() - length_at_)); }

  /// Up to its first NUL, and a NUL.
  void text(std::string_view value) {
    raw(value.substr(0, value.find('\0')));
    u8(0);
  }

 private:
  size_t length_at_;
};

inline void append_message(Bytes& out, char type, BytesView body = {}) { MessageWriter(out, type).raw(body); }

enum class Authentication : uint8_t { ok = 0, md5 = 5, sasl = 10, sasl_continue = 11, sasl_final = 12 };
void append_authentication(Bytes& out, Authentication step, BytesView data = {});

Bytes encode_start(const StartPacket& packet);
/// An ErrorResponse that ends the connection. `state`: a SQLSTATE.
Bytes encode_fatal(std::string_view state, std::string_view text);

}  // namespace asterism::postgres_wire
