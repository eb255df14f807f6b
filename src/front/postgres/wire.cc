#include "front/postgres/wire.h"

#include "engine/base/utf8.h"

namespace asterism::postgres_wire {

template <class Decoded>
static Result<Decoded> if_whole(const ByteReader& in, std::string_view what, Decoded decoded) {
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "invalid {} message", what);
  return decoded;
}

Result<StartPacket> StartPacket::decode(BytesView body) {
  ByteReader in(body);
  StartPacket packet{.code = in.u32_be()};
  if (packet.code == cancel_request_code) packet.key = {.process_id = in.u32_be(), .secret = in.u32_be()};
  if (packet.code == cancel_request_code || packet.code == tls_request_code || packet.code == gss_request_code)
    return if_whole(in, "request", std::move(packet));
  // Another major version has another layout, and is refused by its code.
  if (packet.code >> 16 != protocol_3_0 >> 16) return packet;
  for (std::string_view name = read_text(in); !name.empty(); name = read_text(in))
    packet.parameters.emplace_back(name, read_text(in));
  if (!is_utf8(body.substr(sizeof packet.code))) in.fail();
  return if_whole(in, "start-up", std::move(packet));
}

Result<SaslStart> SaslStart::decode(BytesView body) {
  ByteReader in(body);
  const SaslStart start{.mechanism = read_text(in), .response = read_value(in).value_or("")};
  return if_whole(in, "SASL", start);
}

void append_authentication(Bytes& out, Authentication step, BytesView data) {
  MessageWriter message(out, backend::authentication);
  message.u32_be(static_cast<uint32_t>(step));
  message.raw(data);
}

Bytes encode_start(const StartPacket& packet) {
  Bytes bytes;
  {
    MessageWriter message(bytes, 0);
    message.u32_be(packet.code);
    if (packet.code == cancel_request_code) {
      message.u32_be(packet.key.process_id);
      message.u32_be(packet.key.secret);
    }
    for (const auto& [name, value] : packet.parameters) {
      message.text(name);
      message.text(value);
    }
    if (packet.code >> 16 == protocol_3_0 >> 16) message.u8(0);
  }
  return bytes;
}

Bytes encode_fatal(std::string_view state, std::string_view text) {
  Bytes bytes;
  append_message(bytes, backend::error, fmt::format("SFATAL{0}VFATAL{0}C{1}{0}M{2}{0}{0}", '\0', state, to_utf8(text)));
  return bytes;
}

}  // namespace asterism::postgres_wire
