// The messages of PostgreSQL's protocol 3.0, as a server reads and writes them. Pure. Decoders take any bytes, their
// results point into those, and their errors are protocol_violation.
#pragma once

#include <span>

#include "services/streams/types/value.h"

namespace asterism::streams::postgres {

/// Of a message's body, before and after the login.
inline constexpr size_t login_message_bytes_max = 10'000, message_bytes_max = 32 << 20;
/// Of the name of a statement or portal.
inline constexpr size_t object_name_bytes_max = 255;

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
                      copy_data = 'd', copy_done = 'c', copy_in = 'G', copy_out = 'H', data_row = 'D',
                      empty_query = 'I', error = 'E', key_data = 'K', negotiate_version = 'v', no_data = 'n',
                      notice = 'N', parameter_description = 't', parameter_status = 'S', parse_complete = '1',
                      portal_suspended = 's', ready = 'Z', row_description = 'T';
}  // namespace backend

struct Message {
  char type = 0;  // 0 for the packets of the start-up, which have none
  BytesView body;
  size_t size = 0;  // with type and length
};

/// None until the bytes hold a whole message. A wrong length is an error as soon as it is there.
SqlResult<std::optional<Message>> first_message(BytesView bytes, size_t body_bytes_max);
SqlResult<std::optional<Message>> first_start_packet(BytesView bytes);

struct CancelKey {
  uint32_t process_id = 0, secret = 0;
};

struct StartPacket {
  uint32_t code = 0;  // a protocol version, or one of the requests
  std::vector<std::pair<std::string_view, std::string_view>> parameters{};
  CancelKey key{};

  static SqlResult<StartPacket> decode(BytesView body);
};

/// The settings in the start-up parameter `options`: "-c name=value --name=value".
SqlResult<std::vector<std::pair<std::string, std::string>>> decode_options(std::string_view options);

struct SaslStart {
  std::string_view mechanism;
  BytesView response;

  static SqlResult<SaslStart> decode(BytesView body);
};

/// The body of Query and CopyFail.
SqlResult<std::string_view> decode_text(BytesView body);

struct Parse {
  std::string_view statement, text;
  std::vector<uint32_t> parameter_oids{};

  static SqlResult<Parse> decode(BytesView body);
};

struct Bind {
  std::string_view portal{}, statement{};
  std::vector<bool> binary_parameters{};  // one for each value
  std::vector<std::optional<BytesView>> values{};
  std::vector<bool> binary_results{};  // as they were sent: see formats_for()

  static SqlResult<Bind> decode(BytesView body);
};

/// One format for each of `count` items, from none (all text), one for all, or one for each.
SqlResult<std::vector<bool>> formats_for(std::vector<bool> sent, size_t count);

/// The body of Describe and Close.
struct Target {
  bool is_portal = false;
  std::string_view name;

  static SqlResult<Target> decode(BytesView body);
};

struct Execute {
  std::string_view portal{};
  std::optional<uint64_t> rows_max{};

  static SqlResult<Execute> decode(BytesView body);
};

/// Appends one message, whose length it fills in when it is destroyed. The type 0 is left out.
class MessageWriter : public ByteWriter {
 public:
  MessageWriter(Bytes& out, char type);
  MessageWriter(const MessageWriter&) = delete;
  ~MessageWriter();
  /// Up to its first NUL, and a NUL.
  void text(std::string_view value);

 private:
  size_t length_at_;
};

void append_message(Bytes& out, char type, BytesView body = {});

enum class Authentication : uint8_t { ok = 0, sasl = 10, sasl_continue = 11, sasl_final = 12 };
void append_authentication(Bytes& out, Authentication step, BytesView data = {});

enum class Severity : uint8_t { notice, warning, error, fatal };
/// An ErrorResponse or a NoticeResponse.
void append_report(Bytes& out, Severity severity, const SqlError& error);

/// `is_binary` has an entry for each column, or none if all are text.
void append_row_description(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary);
void append_data_row(Bytes& out, const Columns& columns, const std::vector<bool>& is_binary, const Row& row);
void append_parameter_description(Bytes& out, std::span<const uint32_t> oids);
/// `type`: backend::copy_in or backend::copy_out.
void append_copy_response(Bytes& out, char type, bool is_binary, size_t columns);

/// Takes a text and its NUL, or fails the reader.
std::string_view read_text(ByteReader& in);
/// Takes a length and so many bytes; none for the length -1.
std::optional<BytesView> read_value(ByteReader& in);
inline constexpr uint32_t null_length = 0xFFFFFFFF;

}  // namespace asterism::streams::postgres
