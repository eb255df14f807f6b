#include "services/ledgers/bitcoin/zmtp.h"

#include <algorithm>

#include "engine/base/ascii.h"

namespace asterism::bitcoin::zmtp {
namespace {

constexpr uint8_t more_flag = 1, long_flag = 2, command_flag = 4;
constexpr size_t greeting_bytes = 64, mechanism_at = 12, mechanism_bytes = 20;
constexpr uint8_t version_major = 3, version_minor = 1;
constexpr size_t ping_context_bytes_max = 16;

void write_frame(Bytes& out, uint8_t flags, BytesView body) {
  ByteWriter writer(out);
  const bool is_long = body.size() > UINT8_MAX;
  writer.u8(static_cast<uint8_t>(flags | (is_long ? long_flag : 0)));
  if (is_long) writer.u64_be(body.size());
  if (!is_long) writer.u8(static_cast<uint8_t>(body.size()));
  writer.raw(body);
}

void write_short(ByteWriter& out, BytesView text) {
  out.u8(static_cast<uint8_t>(text.size()));
  out.raw(text);
}

void write_command(Bytes& out, std::string_view name, BytesView data) {
  Bytes body;
  ByteWriter writer(body);
  write_short(writer, name);
  writer.raw(data);
  write_frame(out, command_flag, body);
}

Bytes ready_properties() {
  static constexpr std::string_view type = "PUB";
  Bytes properties;
  ByteWriter writer(properties);
  write_short(writer, "Socket-Type");
  writer.u32_be(type.size());
  writer.raw(type);
  return properties;
}

Status check_ready(BytesView properties) {
  ByteReader in(properties);
  BytesView type;
  while (!in.at_end()) {
    const BytesView name = in.raw(in.u8());
    const BytesView value = in.raw(in.u32_be());
    if (equals_folded(name, "Socket-Type")) type = value;
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "its properties cannot be read");
  if (type != "SUB" && type != "XSUB") return fail(ErrorCode::invalid_argument, "only subscribers are served");
  return {};
}

}  // namespace

Bytes greeting() {
  Bytes bytes(greeting_bytes, '\0');
  bytes[0] = '\xff';
  bytes[9] = '\x7f';
  bytes[10] = version_major;
  bytes[11] = version_minor;
  bytes.replace(mechanism_at, 4, "NULL");
  return bytes;
}

Bytes encode_message(std::span<const BytesView> parts) {
  Bytes out;
  for (const BytesView& part : parts) write_frame(out, &part == &parts.back() ? uint8_t{0} : more_flag, part);
  return out;
}

Result<std::optional<Frame>> parse_frame(BytesView received) {
  ByteReader in(received);
  const uint8_t flags = in.u8();
  const uint64_t size = (flags & long_flag) != 0 ? in.u64_be() : in.u8();
  if (in.failed()) return std::nullopt;
  if ((flags & ~(more_flag | long_flag | command_flag)) != 0) return fail(ErrorCode::corrupt, "an unknown frame");
  if (size > received_frame_bytes_max) return fail(ErrorCode::corrupt, "a frame is too long");
  const BytesView body = in.raw(size);
  if (in.failed()) return std::nullopt;
  return Frame{.is_command = (flags & command_flag) != 0,
               .has_more = (flags & more_flag) != 0,
               .body = body,
               .bytes = received.size() - in.remaining()};
}

Status Subscriber::receive(BytesView bytes, Bytes& answer) {
  received_ += bytes;
  BytesView left = received_;
  if (!is_greeted_) {
    if (left.size() < greeting_bytes) return {};
    TRY_STATUS(take_greeting(left.substr(0, greeting_bytes)));
    left.remove_prefix(greeting_bytes);
    is_greeted_ = true;
    write_command(answer, "READY", ready_properties());
  }
  while (true) {
    TRY(const auto frame, parse_frame(left));
    if (!frame) break;
    TRY_STATUS(take(*frame, answer));
    left.remove_prefix(frame->bytes);
  }
  received_.erase(0, received_.size() - left.size());
  return {};
}

Status Subscriber::take_greeting(BytesView greeting) {
  if (greeting[0] != '\xff' || greeting[9] != '\x7f') return fail(ErrorCode::corrupt, "it does not speak ZMTP");
  if (static_cast<uint8_t>(greeting[10]) < version_major) {
    return fail(ErrorCode::invalid_argument, "it speaks ZMTP {}, not {}", static_cast<int>(greeting[10]),
                version_major);
  }
  const BytesView mechanism = greeting.substr(mechanism_at, mechanism_bytes);
  if (mechanism.substr(0, mechanism.find('\0')) != "NULL")
    return fail(ErrorCode::invalid_argument, "only the mechanism NULL is served");
  return {};
}

Status Subscriber::take(const Frame& frame, Bytes& answer) {
  if (frame.is_command) {
    ByteReader in(frame.body);
    const BytesView name = in.raw(in.u8());
    if (in.failed()) return fail(ErrorCode::corrupt, "a command has no name");
    return take_command(name, in.rest(), answer);
  }
  if (!is_ready_) return fail(ErrorCode::corrupt, "a message came before the handshake was over");
  // Up to version 3.0 subscriptions are messages; others mean nothing to a publisher.
  const bool is_whole = !frame.has_more && !is_inside_message_;
  is_inside_message_ = frame.has_more;
  if (!is_whole || frame.body.empty() || static_cast<uint8_t>(frame.body[0]) > 1) return {};
  return subscribe(frame.body.substr(1), frame.body[0] == 1);
}

Status Subscriber::take_command(std::string_view name, BytesView data, Bytes& answer) {
  if (!is_ready_) {
    if (name != "READY") return fail(ErrorCode::corrupt, "it began without READY");
    TRY_STATUS(check_ready(data));
    is_ready_ = true;
    return {};
  }
  if (name == "SUBSCRIBE") return subscribe(data, true);
  if (name == "CANCEL") return subscribe(data, false);
  if (name != "PING") return {};
  ByteReader in(data);
  in.u16_be();  // how long it waits
  if (in.failed() || in.remaining() > ping_context_bytes_max) return fail(ErrorCode::corrupt, "a wrong PING");
  write_command(answer, "PONG", in.rest());
  return {};
}

Status Subscriber::subscribe(BytesView prefix, bool is_wanted) {
  if (!is_wanted) {
    if (const auto found = prefixes_.find(prefix); found != prefixes_.end()) prefixes_.erase(found);
    return {};
  }
  if (prefixes_.size() == subscriptions_max && !prefixes_.contains(prefix))
    return fail(ErrorCode::overloaded, "it has {} subscriptions already", subscriptions_max);
  prefixes_.emplace(prefix);
  return {};
}

bool Subscriber::wants(std::string_view topic) const {
  return std::ranges::any_of(prefixes_, [&](const Bytes& prefix) { return topic.starts_with(prefix); });
}

}  // namespace asterism::bitcoin::zmtp
