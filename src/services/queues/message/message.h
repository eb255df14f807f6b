// A message as queues store it, whichever protocol it came by. Its properties are those of AMQP 0-9-1. Pure.
#pragma once

#include "services/queues/message/field_table.h"

namespace asterism::queues {

/// A text has at most 255 bytes.
struct Properties {
  std::optional<Bytes> content_type{}, content_encoding{};
  std::optional<FieldTable> headers{};
  std::optional<uint64_t> delivery_mode{}, priority{};
  std::optional<Bytes> correlation_id{}, reply_to{}, expiration{}, message_id{};
  std::optional<uint64_t> timestamp{};
  std::optional<Bytes> type{}, user_id{}, app_id{}, cluster_id{};

  /// One property, in the order of the encoding. The headers have neither member.
  struct Slot {
    std::string_view name;
    std::optional<Bytes> Properties::* text = nullptr;
    std::optional<uint64_t> Properties::* number = nullptr;
  };
  static const Slot slots[14];

  /// `bytes`: the flags and the list of a content header. Errors: corrupt.
  static Result<Properties> decode(BytesView bytes);
  Bytes encode() const;

  /// Errors: invalid_argument if the expiration is no number of milliseconds.
  Result<std::optional<uint64_t>> ttl_ms() const;
  /// From timestamp_header, or else from `timestamp`.
  std::optional<int64_t> timestamp_ms() const;
  /// From the timestamp and the time to live.
  std::optional<int64_t> expiry_ms() const;
  /// The key, and those of the headers CC and BCC, if they are arrays. Errors: too_large.
  Result<std::vector<Bytes>> routing_keys(BytesView key) const;
  /// For RabbitMQ's clients. Errors: invalid_argument if such a header is no array.
  Status check_copies() const;
};

inline constexpr uint64_t persistent_mode = 2, transient_mode = 1;
/// In JMS and AMQP 1.0.
inline constexpr uint8_t default_priority = 4;
/// `timestamp` has only seconds.
inline constexpr BytesView timestamp_header = "timestamp_in_ms";
/// For a correlation id and a type that are too long for their properties; the sequence number within a group.
inline constexpr BytesView long_correlation_header = "x-correlation-id", long_type_header = "x-type",
                           group_sequence_header = "JMSXGroupSeq";
/// In AMQP 1.0 and STOMP, as Artemis calls it.
inline constexpr BytesView deduplication_header = "_AMQ_DUPL_ID";
/// The client id of a topic's publisher, by which a subscription with no-local knows the messages of its own client.
inline constexpr BytesView origin_header = "x-origin";

/// Ten years, as in RabbitMQ.
inline constexpr uint64_t ttl_ms_max = 315'360'000'000;

/// Refers to bytes that its maker keeps.
struct Message {
  BytesView exchange{}, routing_key{};
  BytesView properties{};  // encoded
  BytesView body{};
  uint8_t priority = 0;
  std::optional<uint64_t> ttl_ms{};
  bool was_delivered = false;  // perhaps, before it came into its queue: it is from a backup

  /// The messages of a group are delivered in order, and to one consumer at a time.
  BytesView group{};
  /// A queue takes one message with this id within deduplication_time.
  BytesView deduplication_id{};
  /// It is not ready before. None: the queue's delay counts.
  std::optional<int64_t> due_us{};
  uint64_t earlier_deliveries = 0;  // by the queue whose dead letter it is
  /// What only its own protocol can express. It begins with one of the letters below.
  BytesView envelope{};
  static constexpr char amqp_1_envelope = 'A', sqs_envelope = 'S', openwire_envelope = 'O';

  /// It counts as arriving when it is due, so its time to live begins then.
  bool arrives_when_due = false;

  /// Of a large body, which travels and lies apart: `body` is empty then. The id names its pieces in the message's
  /// group.
  uint64_t large_body_bytes = 0, large_body_id = 0;

  bool is_large() const { return large_body_bytes > 0; }
  uint64_t body_bytes() const { return is_large() ? large_body_bytes : body.size(); }
  /// For a message that goes from one queue to another, which must neither drop it as a duplicate nor delay it anew.
  void prepare_move();
  /// Errors: corrupt.
  static Result<Message> decode(BytesView bytes);
  Bytes encode() const;
};

/// What a delayed exchange does with the header x-delay: returns its milliseconds, and negates it. None unless it is a
/// number from 1 to 2^32 - 1, or the text of one.
std::optional<int64_t> take_delay_ms(Properties& properties);

/// Why a message has left its queue without an acknowledgement.
struct Death {
  BytesView queue{};
  std::string_view reason{};  // rejected, expired, maxlen or delivery_limit
  uint64_t time_s = 0;
  bool replaces_routing_keys = false;
};

/// Notes it in the headers x-death, x-first-death-… and x-last-death-…, and removes the expiration.
void note_death(const Message& message, const Death& death, Properties& properties);
/// Whether the message has died in that queue, and no consumer has rejected it since: it would circle for ever.
bool would_circle(const Properties& properties, BytesView queue);

}  // namespace asterism::queues
