#include "services/queues/amqp/wire.h"

#include <algorithm>
#include <array>
#include <span>

#include "engine/base/assert.h"

namespace asterism::queues::amqp {

namespace {

constexpr uint8_t frame_end = 0xce;
constexpr uint16_t basic_class = 60;

/// One field of a method. A field without a member is reserved, or of no meaning here.
struct Slot {
  enum class Kind : uint8_t { end, number, text, bit };
  Kind kind = Kind::end;
  uint8_t bytes = 0;  // of a number, or of a text's length
  uint64_t Method::* number = nullptr;
  BytesView Method::* text = nullptr;
  bool Method::* bit = nullptr;
};

constexpr Slot number(uint8_t bytes, uint64_t Method::* member = nullptr) {
  return {.kind = Slot::Kind::number, .bytes = bytes, .number = member};
}
constexpr Slot text(BytesView Method::* member = nullptr) {
  return {.kind = Slot::Kind::text, .bytes = 1, .text = member};
}
constexpr Slot long_text(BytesView Method::* member = nullptr) {
  return {.kind = Slot::Kind::text, .bytes = 4, .text = member};
}
constexpr Slot bit(bool Method::* member = nullptr) { return {.kind = Slot::Kind::bit, .bit = member}; }

struct Layout {
  MethodId id;
  std::array<Slot, 9> slots{};
};

namespace slot {
constexpr Slot ticket = number(2), table = long_text(&Method::table), no_wait = bit(&Method::no_wait);
constexpr Slot queue = text(&Method::queue), exchange = text(&Method::exchange);
constexpr Slot destination = text(&Method::destination), routing_key = text(&Method::routing_key);
constexpr Slot consumer_tag = text(&Method::consumer_tag), delivery_tag = number(8, &Method::delivery_tag);
constexpr Slot reply_code = number(2, &Method::reply_code), reply_text = text(&Method::reply_text);
constexpr Slot failed_method = number(4, &Method::failed_method), message_count = number(4, &Method::message_count);
constexpr Slot channel_max = number(2, &Method::channel_max), frame_max = number(4, &Method::frame_max);
constexpr Slot heartbeat = number(2, &Method::heartbeat);
constexpr Slot passive = bit(&Method::passive), durable = bit(&Method::durable), exclusive = bit(&Method::exclusive);
constexpr Slot auto_delete = bit(&Method::auto_delete), if_unused = bit(&Method::if_unused);
constexpr Slot no_ack = bit(&Method::no_ack), redelivered = bit(&Method::redelivered);
constexpr Slot multiple = bit(&Method::multiple), requeue = bit(&Method::requeue);

using enum MethodId;

constexpr Layout layouts[] = {
    {connection_start, {number(2, &Method::version), table, long_text(&Method::mechanism), long_text(&Method::locale)}},
    {connection_start_ok, {table, text(&Method::mechanism), long_text(&Method::response), text(&Method::locale)}},
    {connection_tune, {channel_max, frame_max, heartbeat}},
    {connection_tune_ok, {channel_max, frame_max, heartbeat}},
    {connection_open, {text(&Method::vhost), text(), bit()}},
    {connection_open_ok, {text()}},
    {connection_close, {reply_code, reply_text, failed_method}},
    {connection_close_ok},
    {connection_blocked, {reply_text}},
    {connection_unblocked},
    {connection_update_secret, {long_text(), text()}},
    {connection_update_secret_ok},
    {channel_open, {text()}},
    {channel_open_ok, {long_text()}},
    {channel_flow, {bit(&Method::active)}},
    {channel_flow_ok, {bit(&Method::active)}},
    {channel_close, {reply_code, reply_text, failed_method}},
    {channel_close_ok},
    {access_request, {text(), bit()}},
    {access_request_ok, {ticket}},
    {exchange_declare,
     {ticket, exchange, text(&Method::type), passive, durable, auto_delete, bit(&Method::internal), no_wait, table}},
    {exchange_declare_ok},
    {exchange_delete, {ticket, exchange, if_unused, no_wait}},
    {exchange_delete_ok},
    {exchange_bind, {ticket, destination, exchange, routing_key, no_wait, table}},
    {exchange_bind_ok},
    {exchange_unbind, {ticket, destination, exchange, routing_key, no_wait, table}},
    {exchange_unbind_ok},
    {queue_declare, {ticket, queue, passive, durable, exclusive, auto_delete, no_wait, table}},
    {queue_declare_ok, {queue, message_count, number(4, &Method::consumer_count)}},
    {queue_bind, {ticket, queue, exchange, routing_key, no_wait, table}},
    {queue_bind_ok},
    {queue_purge, {ticket, queue, no_wait}},
    {queue_purge_ok, {message_count}},
    {queue_delete, {ticket, queue, if_unused, bit(&Method::if_empty), no_wait}},
    {queue_delete_ok, {message_count}},
    {queue_unbind, {ticket, queue, exchange, routing_key, table}},
    {queue_unbind_ok},
    {basic_qos, {number(4, &Method::prefetch_size), number(2, &Method::prefetch_count), bit(&Method::global)}},
    {basic_qos_ok},
    {basic_consume, {ticket, queue, consumer_tag, bit(), no_ack, exclusive, no_wait, table}},
    {basic_consume_ok, {consumer_tag}},
    {basic_cancel, {consumer_tag, no_wait}},
    {basic_cancel_ok, {consumer_tag}},
    {basic_publish, {ticket, exchange, routing_key, bit(&Method::mandatory), bit(&Method::immediate)}},
    {basic_return, {reply_code, reply_text, exchange, routing_key}},
    {basic_deliver, {consumer_tag, delivery_tag, redelivered, exchange, routing_key}},
    {basic_get, {ticket, queue, no_ack}},
    {basic_get_ok, {delivery_tag, redelivered, exchange, routing_key, message_count}},
    {basic_get_empty, {text()}},
    {basic_ack, {delivery_tag, multiple}},
    {basic_reject, {delivery_tag, requeue}},
    {basic_recover_async, {requeue}},
    {basic_recover, {requeue}},
    {basic_recover_ok},
    {basic_nack, {delivery_tag, multiple, requeue}},
    {confirm_select, {no_wait}},
    {confirm_select_ok},
    {tx_select},
    {tx_select_ok},
    {tx_commit},
    {tx_commit_ok},
    {tx_rollback},
    {tx_rollback_ok},
};
static_assert(std::ranges::is_sorted(layouts, {}, &Layout::id));
}  // namespace slot

/// Null for an unknown method.
const Layout* layout_of(MethodId id) {
  const Layout* found = std::ranges::lower_bound(slot::layouts, id, {}, &Layout::id);
  return found != std::end(slot::layouts) && found->id == id ? found : nullptr;
}

uint64_t read_number(ByteReader& in, uint8_t bytes) {
  uint64_t value = 0;
  for (const char byte : in.raw(bytes)) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

/// A number that does not fit becomes the largest that does.
void write_number(ByteWriter& out, uint64_t value, uint8_t bytes) {
  value = std::min(value, UINT64_MAX >> (64 - 8 * bytes));
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) out.u8(static_cast<uint8_t>(value >> shift));
}

/// Returns where the payload begins.
size_t begin_frame(Bytes& out, FrameType type, uint16_t channel) {
  ByteWriter writer(out);
  writer.u8(static_cast<uint8_t>(type));
  writer.u16_be(channel);
  writer.u32_be(0);
  return out.size();
}

void end_frame(Bytes& out, size_t payload) {
  store_big_endian(&out[payload - sizeof(uint32_t)], static_cast<uint32_t>(out.size() - payload));
  ByteWriter(out).u8(frame_end);
}

}  // namespace

Result<std::optional<Frame>> Frame::decode(BytesView bytes, size_t bytes_max) {
  if (bytes.size() < overhead) return std::nullopt;
  ByteReader in(bytes);
  Frame frame{.type = FrameType{in.u8()}, .channel = in.u16_be()};
  if (frame.type != FrameType::heartbeat && (frame.type < FrameType::method || frame.type > FrameType::body))
    return fail(ErrorCode::corrupt, "a frame has the unknown type {}", static_cast<int>(frame.type));
  const size_t size = in.u32_be();
  // RabbitMQ tolerates clients that do not count the overhead.
  if (size > bytes_max) return fail(ErrorCode::too_large, "a frame has {} bytes, and {} is the most", size, bytes_max);
  if (in.remaining() <= size) return std::nullopt;
  frame.payload = in.raw(size);
  if (in.u8() != frame_end) return fail(ErrorCode::corrupt, "a frame lacks its end marker");
  return frame;
}

void Frame::append_head(Bytes& out) const {
  const size_t begin = begin_frame(out, type, channel);
  store_big_endian(&out[begin - sizeof(uint32_t)], static_cast<uint32_t>(payload.size()));
}

void Frame::append_end(Bytes& out) { ByteWriter(out).u8(frame_end); }

void Frame::append_to(Bytes& out) const {
  append_head(out);
  out += payload;
  append_end(out);
}

Result<Method> Method::decode(BytesView payload) {
  ByteReader in(payload);
  const uint32_t id = in.u32_be();
  const Layout* layout = layout_of(MethodId{id});
  if (layout == nullptr && !in.failed())
    return fail(ErrorCode::unsupported, "class {} has no method {}", id >> 16, id & 0xffff);
  Method method{.id = MethodId{id}};
  uint8_t bits = 0;
  bool follows_bit = false;
  for (const Slot& each : layout != nullptr ? std::span(layout->slots) : std::span<const Slot>()) {
    if (each.kind == Slot::Kind::end) break;
    if (each.kind == Slot::Kind::bit) {
      bits = follows_bit ? bits >> 1 : in.u8();
      if (each.bit != nullptr) method.*each.bit = (bits & 1) != 0;
    } else if (const uint64_t value = read_number(in, each.bytes); each.kind == Slot::Kind::text) {
      const BytesView content = in.raw(value);
      if (each.text != nullptr) method.*each.text = content;
    } else if (each.number != nullptr) {
      method.*each.number = value;
    }
    follows_bit = each.kind == Slot::Kind::bit;
  }
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "method {}.{} is malformed", id >> 16, id & 0xffff);
  return method;
}

void Method::append_to(Bytes& out, uint16_t channel) const {
  const Layout* layout = layout_of(id);
  ASSERT(layout != nullptr);
  const size_t begin = begin_frame(out, FrameType::method, channel);
  ByteWriter writer(out);
  writer.u32_be(static_cast<uint32_t>(id));
  int bits = 0;
  for (const Slot& each : layout->slots) {
    if (each.kind == Slot::Kind::end) break;
    if (each.kind == Slot::Kind::number)
      write_number(writer, each.number != nullptr ? this->*each.number : 0, each.bytes);
    if (each.kind == Slot::Kind::text) {
      const BytesView content = each.text != nullptr ? this->*each.text : BytesView();
      write_number(writer, content.size(), each.bytes);
      writer.raw(each.bytes == 1 ? content.substr(0, UINT8_MAX) : content);
    }
    if (each.kind == Slot::Kind::bit && bits == 0) writer.u8(0);
    if (each.bit != nullptr && this->*each.bit) out.back() = static_cast<char>(out.back() | 1 << bits);
    bits = each.kind == Slot::Kind::bit ? bits + 1 : 0;
  }
  end_frame(out, begin);
}

Result<ContentHeader> ContentHeader::decode(BytesView payload) {
  ByteReader in(payload);
  const uint16_t of_class = in.u16_be();
  in.u16_be();  // the weight
  const ContentHeader header{.body_bytes = in.u64_be(), .properties = in.rest()};
  if (in.failed() || of_class != basic_class) return fail(ErrorCode::corrupt, "a content header is malformed");
  return header;
}

void append_content_header(Bytes& out, uint16_t channel, const ContentHeader& header) {
  const size_t begin = begin_frame(out, FrameType::header, channel);
  ByteWriter writer(out);
  writer.u16_be(basic_class);
  writer.u16_be(0);
  writer.u64_be(header.body_bytes);
  writer.raw(header.properties);
  end_frame(out, begin);
}

void append_content(Bytes& out, uint16_t channel, BytesView properties, BytesView body, size_t frame_max) {
  ASSERT(frame_max >= frame_bytes_least);
  append_content_header(out, channel, {.body_bytes = body.size(), .properties = properties});
  for (size_t sent = 0; sent < body.size(); sent += frame_max - Frame::overhead)
    Frame{.type = FrameType::body, .channel = channel, .payload = body.substr(sent, frame_max - Frame::overhead)}
        .append_to(out);
}

}  // namespace asterism::queues::amqp
