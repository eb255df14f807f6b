// What the consumers of one connection share.
#pragma once

#include <deque>

#include "services/queues/broker/client_link.h"
#include "services/queues/broker/destinations.h"
#include "services/queues/openwire/commands.h"

namespace asterism::queues::openwire {

/// A client refuses to send to another connection's temporary destination until an advisory message has named it. So
/// such a message precedes each delivery whose JMSReplyTo is new to the client.
class Advisories {
 public:
  /// The client is told to forget the least recently named ones beyond this.
  static constexpr size_t named_max = 1000;

  /// Whether this is the consumer that every client opens for these messages.
  static bool are_wanted_by(const ConsumerInfo& info);
  void subscribe(const ConsumerInfo& info) { consumer_ = info.id; }
  /// Appends the frames, if any are needed.
  void announce(const JmsDestination& reply_to, Bytes& out);

 private:
  void append(DestinationInfo news, Bytes& out) const;

  std::optional<Id> consumer_;
  std::deque<JmsDestination> named_;  // the latest first
};

struct Link : ClientLink {
  using ClientLink::ClientLink;

  /// Errors: invalid_argument; those of Destinations::resolve.
  Task<Result<Destination>> resolve(const JmsDestination& named, Permission permission, FieldTable arguments = {});

  Bytes client_id;
  Destinations destinations{broker, session, true};
  Advisories advisories;
  /// Numbers the messages that the client gets, as their broker_sequence.
  int64_t last_dispatch = 0;
  /// The client has taken a message for a duplicate by its key, so redelivered messages get new keys.
  bool suppresses_redeliveries = false;
};

}  // namespace asterism::queues::openwire
