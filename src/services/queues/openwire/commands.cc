#include "services/queues/openwire/commands.h"

#include <algorithm>

#include "services/queues/errors.h"

namespace asterism::queues::openwire {

namespace {

constexpr BytesView wire_magic = "ActiveMQ", inactivity_property = "MaxInactivityDuration";
constexpr size_t wire_properties_bytes_max = 16 << 10;

/// Of a nested object.
Type read_type(Reader& in) { return in.flag() ? static_cast<Type>(in.u8()) : Type::null; }

void write_type(Writer& out, Type type) {
  out.flag(type != Type::null);
  if (type != Type::null) out.u8(static_cast<uint8_t>(type));
}

/// Reads the fields of one command in the order of the wire. It stops after the last one that a broker needs.
class CommandReader {
 public:
  explicit CommandReader(const Frame& frame) : in_(frame.bytes), is_cut_(frame.is_cut) {}

  Result<Command> read() {
    const auto type = static_cast<Type>(in_.u8());
    if (type != Type::wire_format_info) {
      command_.id = in_.i32();
      command_.wants_response = in_.flag();
    }
    command_.body = body(type);
    if (is_cut_)
      command_.support = fail(ErrorCode::too_large, "a frame has at most {} MiB", Frame::bytes_max >> 20);
    else if (in_.failed())
      return fail(ErrorCode::corrupt, "a command of the type {} is malformed", static_cast<int>(type));
    return std::move(command_);
  }

 private:
  decltype(Command::body) body(Type type) {
    if (type >= Type::message && type <= Type::blob_message) return message(type);
    switch (type) {
      case Type::wire_format_info:
        return wire_format_info();
      case Type::connection_info:
        return connection_info();
      case Type::session_info:
      case Type::connection_control:
      case Type::response:
        return NoEffect();
      case Type::keep_alive_info:
        return KeepAliveInfo();
      case Type::shutdown_info:
        return ShutdownInfo();
      case Type::consumer_info:
        return consumer_info();
      case Type::producer_info:
        return producer_info();
      case Type::transaction_info:
        return transaction_info();
      case Type::destination_info:
        Id::read(in_);  // the connection
        return DestinationInfo{.destination = destination(), .removes = in_.flag()};
      case Type::remove_subscription_info:
        Id::read(in_);  // the connection
        return RemoveSubscriptionInfo{.name = in_.text().value_or("")};
      case Type::remove_info:
        return RemoveInfo{.id = Id::read(in_), .last_delivered = in_.i64()};
      case Type::consumer_control:
        destination();
        in_.flag();  // close
        return ConsumerControl{.consumer = Id::read(in_), .prefetch = in_.i32()};
      case Type::message_pull:
        return message_pull();
      case Type::message_ack:
        return message_ack();
      case Type::broker_info:
        refuse("a network of brokers");
        return {};
      default:
        refuse(fmt::format("the command of the type {}", static_cast<int>(type)));
        return {};
    }
  }

  void refuse(std::string_view what) { command_.support = fail(ErrorCode::unsupported, "{} is not supported", what); }

  JmsDestination destination() {
    const Type type = read_type(in_);
    if (type == Type::null) return {};
    if (type < Type::queue || type > Type::temporary_topic) in_.fail();
    return {.type = type, .name = in_.text().value_or("")};
  }

  std::optional<int64_t> transaction() {
    const Type type = read_type(in_);
    if (type == Type::local_transaction_id) {
      const int64_t value = in_.i64();
      Id::read(in_);  // the connection
      return value;
    }
    if (type == Type::xa_transaction_id) {
      in_.i32();    // the format
      in_.bytes();  // the global id
      in_.bytes();  // the branch
      refuse("an XA transaction");
    } else if (type != Type::null) {
      in_.fail();
    }
    return std::nullopt;
  }

  std::optional<MessageId> message_id() {
    const Type type = read_type(in_);
    if (type == Type::null) return std::nullopt;
    if (type != Type::message_id) in_.fail();
    MessageId id{.text = in_.text()};
    id.key.producer = Id::read(in_);
    id.key.sequence = in_.i64();
    id.broker_sequence = in_.i64();
    return id;
  }

  void skip_broker_path() {
    for (int left = in_.flag() ? in_.u16_be() : 0; left > 0 && !in_.failed(); --left) Id::read(in_);
  }

  WireFormatInfo wire_format_info() {
    if (in_.raw(wire_magic.size()) != wire_magic) in_.fail();
    WireFormatInfo info{.version = in_.i32()};
    const std::optional<BytesView> encoded = in_.bytes();
    if (!encoded) return info;
    const Result<FieldTable> properties = decode_map(encoded->substr(0, wire_properties_bytes_max));
    if (!properties) in_.fail();
    if (const Field* ms = properties ? properties->find(inactivity_property) : nullptr)
      info.inactivity = std::clamp<int64_t>(ms->integer().value_or(0), 0, inactivity_max / 1ms) * 1ms;
    return info;
  }

  ConnectionInfo connection_info() {
    ConnectionInfo info;
    Id::read(in_);
    info.client_id = in_.text().value_or("");
    info.password = in_.text().value_or("");
    info.user = in_.text().value_or("");
    skip_broker_path();
    in_.raw(3);  // brokerMasterConnector, manageable, clientMaster
    info.has_failover = in_.flag();
    info.is_reconnect = in_.flag();
    return info;
  }

  ConsumerInfo consumer_info() {
    ConsumerInfo info{.id = Id::read(in_)};
    if (info.id.type != Type::consumer_id) in_.fail();
    info.is_browser = in_.flag();
    info.destination = destination();
    info.prefetch = in_.i32();
    in_.i32();   // maximumPendingMessageLimit
    in_.flag();  // dispatchAsync
    info.selector = in_.text().value_or("");
    in_.text();  // the client id
    info.subscription = in_.text();
    info.no_local = in_.flag();
    info.is_exclusive = in_.flag();
    in_.flag();  // retroactive, which also has no effect in ActiveMQ's default configuration
    info.priority = in_.u8();
    return info;
  }

  ProducerInfo producer_info() {
    ProducerInfo info{.id = Id::read(in_), .destination = destination()};
    skip_broker_path();
    in_.flag();  // dispatchAsync
    info.has_window = in_.i32() > 0;
    return info;
  }

  TransactionInfo transaction_info() {
    using enum TransactionInfo::Step;
    Id::read(in_);  // the connection
    const TransactionInfo info{.id = transaction(), .step = static_cast<TransactionInfo::Step>(in_.u8())};
    if (!info.id || (info.step != begin && info.step != commit && info.step != rollback)) refuse("an XA transaction");
    return info;
  }

  MessagePull message_pull() {
    MessagePull pull{.consumer = Id::read(in_)};
    destination();
    pull.timeout_ms = in_.i64();
    return pull;
  }

  MessageAck message_ack() {
    using enum MessageAck::Kind;
    MessageAck ack;
    destination();
    ack.transaction = transaction();
    ack.consumer = Id::read(in_);
    ack.kind = static_cast<MessageAck::Kind>(in_.u8());
    if (ack.kind > individual && ack.kind != expired) refuse("this type of acknowledgement");
    if (const auto id = message_id()) ack.first = id->key;
    if (const auto id = message_id()) ack.last = id->key;
    ack.count = in_.i32();
    if (in_.flag()) {
      const Bytes class_name = in_.text().value_or("");
      ack.poison_cause = class_name + ": " + in_.text().value_or("");
    }
    return ack;
  }

  JmsMessage message(Type type) {
    if (type == Type::blob_message) refuse("a blob message");
    JmsMessage message{.type = type};
    Id::read(in_);  // the producer, which the id names too
    message.destination = destination();
    message.transaction = transaction();
    destination();  // the original one
    message.id = message_id().value_or(MessageId());
    if (message.id.key.producer.type != Type::producer_id) in_.fail();
    transaction();  // the original one
    message.group = in_.text();
    message.group_sequence = in_.i32();
    message.correlation_id = in_.text();
    message.is_persistent = in_.flag();
    message.expiration_ms = in_.i64();
    message.priority = in_.u8();
    message.reply_to = destination();
    message.timestamp_ms = in_.i64();
    message.jms_type = in_.text();
    message.content = in_.bytes();
    message.properties = in_.bytes();
    if (read_type(in_) != Type::null) {
      refuse("an advisory message");
      return message;
    }
    Id::read(in_);  // the target consumer
    message.is_compressed = in_.flag();
    return message;
  }

  Reader in_;
  const bool is_cut_;
  Command command_;
};

/// Appends a frame, whose size it fills in at its own end.
class FrameWriter : public Writer {
 public:
  FrameWriter(Bytes& out, Type type) : Writer(out), start_(out.size()) {
    u32_be(0);
    u8(static_cast<uint8_t>(type));
    if (type != Type::wire_format_info) command_header();
  }
  FrameWriter(const FrameWriter&) = delete;
  ~FrameWriter() {
    store_big_endian(buffer().data() + start_, static_cast<uint32_t>(size() + left_out_ - start_ - sizeof(uint32_t)));
  }

  void destination(const JmsDestination& value) {
    write_type(*this, value.type);
    if (value.type != Type::null) text(value.name);
  }

  void exception(const JavaException& value) {
    flag(true);
    text(value.class_name);
    text(value.message);
  }

  /// Returns where the content ends.
  size_t message(const JmsMessage& value, bool with_content) {
    write_type(*this, value.type);
    command_header();
    value.id.key.producer.write(*this);
    destination(value.destination);
    null();  // the transaction
    destination(value.original_destination);
    message_id(value.id);
    null();  // the original transaction
    text(value.group);
    i32(value.group_sequence);
    text(value.correlation_id);
    flag(value.is_persistent);
    i64(value.expiration_ms);
    u8(value.priority);
    destination(value.reply_to);
    i64(value.timestamp_ms);
    text(value.jms_type);
    if (with_content) {
      bytes(value.content);
    } else {
      left_out_ = value.content->size();
      flag(true);
      u32_be(static_cast<uint32_t>(left_out_));
    }
    const size_t content_end = size();
    bytes(value.properties);
    advisory(value.advisory);
    null();  // the target consumer
    flag(value.is_compressed);
    i32(0);  // redeliveries, which clients take from the dispatch
    null();  // the broker path
    i64(0);  // the arrival
    text(value.user_id);
    flag(false);  // received by a bridge
    flag(false);  // droppable
    null();       // the cluster
    i64(0);       // brokerInTime
    i64(0);       // brokerOutTime
    flag(false);  // JMSXGroupFirstForConsumer
    return content_end;
  }

  /// As message().
  size_t dispatch(const MessageDispatch& value, bool with_content) {
    value.consumer.write(*this);
    destination(value.destination);
    if (value.message == nullptr) null();
    const size_t content_end = value.message != nullptr ? message(*value.message, with_content) : size();
    i32(value.redeliveries);
    return content_end;
  }

 private:
  void command_header() {
    i32(0);       // the id
    flag(false);  // wants a response
  }

  void message_id(const MessageId& id) {
    write_type(*this, Type::message_id);
    text(id.text);
    id.key.producer.write(*this);
    i64(id.key.sequence);
    i64(id.broker_sequence);
  }

  void advisory(const std::optional<DestinationInfo>& info) {
    if (!info) return null();
    write_type(*this, Type::destination_info);
    command_header();
    null();  // the connection
    destination(info->destination);
    flag(info->removes);
    i64(0);  // the timeout
    null();  // the broker path
  }

  const size_t start_;
  size_t left_out_ = 0;
};

}  // namespace

bool Id::is_within(const Id& other) const {
  if (other.type == Type::connection_id) return connection == other.connection;
  if (other.type == Type::session_id) return connection == other.connection && session == other.session;
  return *this == other;
}

Id Id::read(Reader& in) {
  Id id{.type = read_type(in)};
  if (id.type == Type::null) return id;
  id.connection = in.text().value_or("");
  if (id.type < Type::connection_id || id.type > Type::broker_id || id.connection.size() > UINT8_MAX) in.fail();
  if (id.type == Type::producer_id) id.value = in.i64();
  if (id.type >= Type::session_id && id.type <= Type::producer_id) id.session = in.i64();
  if (id.type == Type::consumer_id) id.value = in.i64();
  return id;
}

void Id::write(Writer& out) const {
  write_type(out, type);
  if (type == Type::null) return;
  out.text(connection);
  if (type == Type::producer_id) out.i64(value);
  if (type >= Type::session_id && type <= Type::producer_id) out.i64(session);
  if (type == Type::consumer_id) out.i64(value);
}

int32_t JmsMessage::window_bytes() const {
  constexpr size_t client_overhead = 1024;
  return static_cast<int32_t>(client_overhead + content.value_or("").size() + properties.value_or("").size());
}

Result<Command> Command::decode(const Frame& frame) { return CommandReader(frame).read(); }

/// Clients of Jakarta Messaging replace the package javax.jms themselves.
JavaException JavaException::of(const Error& error) {
  JavaException exception{.class_name = "javax.jms.JMSException", .message = words_for_client(error)};
  if (error.code == ErrorCode::unauthorized) exception.class_name = "java.lang.SecurityException";
  if (error.code == ErrorCode::not_found) exception.class_name = "javax.jms.InvalidDestinationException";
  if (error.code == ErrorCode::too_large) exception.class_name = "javax.jms.ResourceAllocationException";
  return exception;
}

void append_wire_format(Bytes& out) {
  // An option that is not named is off.
  FieldTable properties;
  properties.set("TcpNoDelayEnabled", Field::of_flag(true));
  properties.set(inactivity_property, Field::of_integer(inactivity_max / 1ms));
  properties.set("MaxInactivityDurationInitalDelay", Field::of_integer(first_keep_alive_delay / 1ms));  // sic
  FrameWriter frame(out, Type::wire_format_info);
  frame.raw(wire_magic);
  frame.i32(protocol_version);
  frame.bytes(encode_map(properties));
}

void append_broker_info(Bytes& out, BytesView name) {
  FrameWriter frame(out, Type::broker_info);
  Id{.type = Type::broker_id, .connection = Bytes(name)}.write(frame);
  frame.null();  // the URL
  frame.null();  // the peers
  frame.text(name);
  frame.raw(Bytes(5, '\0'));  // slave, master, fault tolerant, duplex, network connection
  frame.i64(0);               // the connection
  frame.null();               // the URL for blobs
  frame.null();               // the properties of a network
}

void append_keep_alive(Bytes& out) { const FrameWriter frame(out, Type::keep_alive_info); }

void append_response(Bytes& out, int32_t command, const std::optional<JavaException>& exception) {
  FrameWriter frame(out, exception ? Type::exception_response : Type::response);
  frame.i32(command);
  if (exception) frame.exception(*exception);
}

void append_connection_error(Bytes& out, const JavaException& exception) {
  FrameWriter frame(out, Type::connection_error);
  frame.exception(exception);
  frame.null();  // the connection
}

void append_producer_ack(Bytes& out, const Id& producer, int32_t bytes) {
  FrameWriter frame(out, Type::producer_ack);
  producer.write(frame);
  frame.i32(bytes);
}

void append_dispatch(Bytes& out, const MessageDispatch& dispatch) {
  FrameWriter(out, Type::message_dispatch).dispatch(dispatch, /*with_content=*/true);
}

size_t append_dispatch_around_content(Bytes& out, const MessageDispatch& dispatch) {
  return FrameWriter(out, Type::message_dispatch).dispatch(dispatch, /*with_content=*/false);
}

}  // namespace asterism::queues::openwire
