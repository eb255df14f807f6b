// The frames and methods of AMQP 0-9-1 with RabbitMQ's extensions, for both ends of a connection. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues::amqp {

inline constexpr BytesView protocol_header{"AMQP\0\0\x09\x01", 8};
/// With its 8 bytes of overhead.
inline constexpr uint32_t frame_bytes_least = 4096, frame_bytes_max = 128 << 10;

enum class FrameType : uint8_t { method = 1, header = 2, body = 3, heartbeat = 8 };

struct Frame {
  static constexpr size_t overhead = 8;

  FrameType type = FrameType::heartbeat;
  uint16_t channel = 0;
  BytesView payload{};

  /// The frame at the front of the bytes; none if it is not whole yet. Errors: corrupt, too_large.
  static Result<std::optional<Frame>> decode(BytesView bytes, size_t bytes_max);
  size_t size() const { return overhead + payload.size(); }
  void append_to(Bytes& out) const;
  /// What stands before and behind the payload.
  void append_head(Bytes& out) const;
  static void append_end(Bytes& out);
};

/// The class in the upper 16 bits, the method in the lower.
enum class MethodId : uint32_t {
  none = 0,
  connection_start = 10 << 16 | 10,
  connection_start_ok = 10 << 16 | 11,
  connection_tune = 10 << 16 | 30,
  connection_tune_ok = 10 << 16 | 31,
  connection_open = 10 << 16 | 40,
  connection_open_ok = 10 << 16 | 41,
  connection_close = 10 << 16 | 50,
  connection_close_ok = 10 << 16 | 51,
  connection_blocked = 10 << 16 | 60,
  connection_unblocked = 10 << 16 | 61,
  connection_update_secret = 10 << 16 | 70,
  connection_update_secret_ok = 10 << 16 | 71,
  channel_open = 20 << 16 | 10,
  channel_open_ok = 20 << 16 | 11,
  channel_flow = 20 << 16 | 20,
  channel_flow_ok = 20 << 16 | 21,
  channel_close = 20 << 16 | 40,
  channel_close_ok = 20 << 16 | 41,
  access_request = 30 << 16 | 10,
  access_request_ok = 30 << 16 | 11,
  exchange_declare = 40 << 16 | 10,
  exchange_declare_ok = 40 << 16 | 11,
  exchange_delete = 40 << 16 | 20,
  exchange_delete_ok = 40 << 16 | 21,
  exchange_bind = 40 << 16 | 30,
  exchange_bind_ok = 40 << 16 | 31,
  exchange_unbind = 40 << 16 | 40,
  exchange_unbind_ok = 40 << 16 | 51,
  queue_declare = 50 << 16 | 10,
  queue_declare_ok = 50 << 16 | 11,
  queue_bind = 50 << 16 | 20,
  queue_bind_ok = 50 << 16 | 21,
  queue_purge = 50 << 16 | 30,
  queue_purge_ok = 50 << 16 | 31,
  queue_delete = 50 << 16 | 40,
  queue_delete_ok = 50 << 16 | 41,
  queue_unbind = 50 << 16 | 50,
  queue_unbind_ok = 50 << 16 | 51,
  basic_qos = 60 << 16 | 10,
  basic_qos_ok = 60 << 16 | 11,
  basic_consume = 60 << 16 | 20,
  basic_consume_ok = 60 << 16 | 21,
  basic_cancel = 60 << 16 | 30,
  basic_cancel_ok = 60 << 16 | 31,
  basic_publish = 60 << 16 | 40,
  basic_return = 60 << 16 | 50,
  basic_deliver = 60 << 16 | 60,
  basic_get = 60 << 16 | 70,
  basic_get_ok = 60 << 16 | 71,
  basic_get_empty = 60 << 16 | 72,
  basic_ack = 60 << 16 | 80,
  basic_reject = 60 << 16 | 90,
  basic_recover_async = 60 << 16 | 100,
  basic_recover = 60 << 16 | 110,
  basic_recover_ok = 60 << 16 | 111,
  basic_nack = 60 << 16 | 120,
  confirm_select = 85 << 16 | 10,
  confirm_select_ok = 85 << 16 | 11,
  tx_select = 90 << 16 | 10,
  tx_select_ok = 90 << 16 | 11,
  tx_commit = 90 << 16 | 20,
  tx_commit_ok = 90 << 16 | 21,
  tx_rollback = 90 << 16 | 30,
  tx_rollback_ok = 90 << 16 | 31,
};

/// Any method, with the fields that wire.cc lists for it. Views refer to the frame; tables stay encoded.
struct Method {
  MethodId id = MethodId::none;
  BytesView queue{}, exchange{}, destination{}, routing_key{}, type{}, consumer_tag{}, table{};
  BytesView vhost{}, mechanism{}, response{}, locale{}, reply_text{};
  uint64_t delivery_tag = 0, message_count = 0, consumer_count = 0, prefetch_size = 0, prefetch_count = 0;
  uint64_t reply_code = 0, failed_method = 0, version = 0, channel_max = 0, frame_max = 0, heartbeat = 0;
  bool passive = false, durable = false, exclusive = false, auto_delete = false, internal = false;
  bool if_unused = false, if_empty = false, no_ack = false, mandatory = false, immediate = false;
  bool redelivered = false, multiple = false, requeue = false, global = false, active = false, no_wait = false;

  /// Errors: corrupt; unsupported for an unknown method.
  static Result<Method> decode(BytesView payload);
  /// As a frame. A short string is cut after 255 bytes.
  void append_to(Bytes& out, uint16_t channel) const;
};

struct ContentHeader {
  uint64_t body_bytes = 0;
  BytesView properties{};

  /// Errors: corrupt.
  static Result<ContentHeader> decode(BytesView payload);
};

void append_content_header(Bytes& out, uint16_t channel, const ContentHeader& header);
/// The header frame and the body frames.
void append_content(Bytes& out, uint16_t channel, BytesView properties, BytesView body, size_t frame_max);

}  // namespace asterism::queues::amqp
