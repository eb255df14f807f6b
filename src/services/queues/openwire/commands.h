// The commands of OpenWire 12, with the fields that a broker needs. Pure.
#pragma once

#include <variant>

#include "engine/base/time.h"
#include "services/queues/openwire/wire.h"

namespace asterism::queues::openwire {

inline constexpr int32_t protocol_version = 12;
/// What the server proposes. The shorter of each side's times counts.
inline constexpr Duration inactivity_max = 30s, first_keep_alive_delay = 10s;

/// The types of messages are stored in envelopes.
enum class Type : uint8_t {
  null = 0,
  wire_format_info = 1,
  broker_info = 2,
  connection_info = 3,
  session_info = 4,
  consumer_info = 5,
  producer_info = 6,
  transaction_info = 7,
  destination_info = 8,
  remove_subscription_info = 9,
  keep_alive_info = 10,
  shutdown_info = 11,
  remove_info = 12,
  connection_error = 16,
  consumer_control = 17,
  connection_control = 18,
  producer_ack = 19,
  message_pull = 20,
  message_dispatch = 21,
  message_ack = 22,
  message = 23,
  bytes_message = 24,
  map_message = 25,
  object_message = 26,
  stream_message = 27,
  text_message = 28,
  blob_message = 29,
  response = 30,
  exception_response = 31,
  queue = 100,
  topic = 101,
  temporary_queue = 102,
  temporary_topic = 103,
  message_id = 110,
  local_transaction_id = 111,
  xa_transaction_id = 112,
  connection_id = 120,
  session_id = 121,
  consumer_id = 122,
  producer_id = 123,
  broker_id = 124,
};

/// Of a connection, a session, a consumer or a producer.
struct Id {
  Type type = Type::null;
  Bytes connection{};  // at most 255 bytes
  int64_t session = 0, value = 0;

  /// Whether it is that id, or belongs to that session or connection.
  bool is_within(const Id& other) const;
  auto operator<=>(const Id&) const = default;
  static Id read(Reader& in);
  void write(Writer& out) const;
};

/// Clients tell messages apart by this.
struct MessageKey {
  Id producer{};
  int64_t sequence = 0;

  auto operator<=>(const MessageKey&) const = default;
};

struct MessageId {
  MessageKey key{};
  std::optional<Bytes> text{};  // JMSMessageID, unless that follows from the key
  int64_t broker_sequence = 0;
};

struct JmsDestination {
  Type type = Type::null;
  Bytes name{};

  bool is_topic() const { return type == Type::topic || type == Type::temporary_topic; }
  bool is_temporary() const { return type == Type::temporary_queue || type == Type::temporary_topic; }
  auto operator<=>(const JmsDestination&) const = default;
};

struct WireFormatInfo {
  int32_t version = 0;
  Duration inactivity{0};  // at most inactivity_max; 0: no keep-alive
};

struct ConnectionInfo {
  Bytes client_id{}, user{}, password{};
  bool has_failover = false;
  bool is_reconnect = false;  // the client replays its state next
};

/// SessionInfo; and the ConnectionControl and the responses that a client sends when it reconnects.
struct NoEffect {};
struct KeepAliveInfo {};
struct ShutdownInfo {};

struct ConsumerInfo {
  Id id{};
  JmsDestination destination{};
  int32_t prefetch = 0;
  Bytes selector{};
  std::optional<Bytes> subscription{};  // its name, if it is durable
  bool is_browser = false, no_local = false, is_exclusive = false;
  uint8_t priority = 0;
};

struct ProducerInfo {
  Id id{};
  JmsDestination destination{};  // null: each message names one
  bool has_window = false;       // it waits for a ProducerAck after messages that have no response
};

struct TransactionInfo {
  enum class Step : uint8_t { begin = 0, commit = 2, rollback = 4 };

  std::optional<int64_t> id{};
  Step step = Step::begin;
};

struct DestinationInfo {
  JmsDestination destination{};
  bool removes = false;
};

struct RemoveSubscriptionInfo {
  Bytes name{};
};

struct RemoveInfo {
  static constexpr int64_t unknown_delivery = -2;

  Id id{};
  /// The broker_sequence of the last message that the application has seen.
  int64_t last_delivered = unknown_delivery;
};

struct ConsumerControl {
  Id consumer{};
  int32_t prefetch = 0;
};

struct MessagePull {
  Id consumer{};
  int64_t timeout_ms = 0;  // 0: none; negative: the client does not wait
};

struct MessageAck {
  enum class Kind : uint8_t {
    delivered = 0,  // the application has the messages, so they leave the prefetch
    poison = 1,
    standard = 2,
    redelivered = 3,  // the client gives the messages to its application again
    individual = 4,
    expired = 6,
  };

  Id consumer{};
  std::optional<int64_t> transaction{};
  Kind kind = Kind::standard;
  std::optional<MessageKey> first{}, last{};
  int32_t count = 0;
  Bytes poison_cause{};
};

struct JmsMessage {
  Type type = Type::message;
  MessageId id{};
  JmsDestination destination{}, original_destination{}, reply_to{};
  std::optional<int64_t> transaction{};
  std::optional<Bytes> group{}, correlation_id{}, jms_type{}, user_id{};
  int32_t group_sequence = 0;
  bool is_persistent = false, is_compressed = false;
  uint8_t priority = 0;
  int64_t timestamp_ms = 0, expiration_ms = 0;  // 0: none
  // Both refer to bytes that the message's maker keeps.
  std::optional<BytesView> content{}, properties{};
  std::optional<DestinationInfo> advisory{};  // only written

  /// What the message takes of its producer's window.
  int32_t window_bytes() const;
};

/// From a client.
struct Command {
  int32_t id = 0;
  bool wants_response = false;
  /// An error if the command must be refused: unsupported, too_large. The body may then be incomplete, or a monostate.
  Status support{};
  std::variant<std::monostate, WireFormatInfo, ConnectionInfo, NoEffect, KeepAliveInfo, ShutdownInfo, ConsumerInfo,
               ProducerInfo, TransactionInfo, DestinationInfo, RemoveSubscriptionInfo, RemoveInfo, ConsumerControl,
               MessagePull, MessageAck, JmsMessage>
      body{};

  /// A message refers to the frame's bytes. Errors: corrupt.
  static Result<Command> decode(const Frame& frame);
};

struct JavaException {
  BytesView class_name{};
  Bytes message{};

  /// The class follows from the error's code.
  static JavaException of(const Error& error);
};

struct MessageDispatch {
  const Id& consumer;
  const JmsDestination& destination;
  const JmsMessage* message = nullptr;  // null: the end of a browser, or of a pull
  int32_t redeliveries = 0;
};

// Each of these appends a frame.

/// It turns off the tight encoding, the cache and stack traces.
void append_wire_format(Bytes& out);
void append_broker_info(Bytes& out, BytesView name);
void append_keep_alive(Bytes& out);
void append_response(Bytes& out, int32_t command, const std::optional<JavaException>& exception = {});
void append_connection_error(Bytes& out, const JavaException& exception);
void append_producer_ack(Bytes& out, const Id& producer, int32_t bytes);
void append_dispatch(Bytes& out, const MessageDispatch& dispatch);
/// Leaves out the bytes of the message's content, and returns where in `out` they belong.
size_t append_dispatch_around_content(Bytes& out, const MessageDispatch& dispatch);

}  // namespace asterism::queues::openwire
