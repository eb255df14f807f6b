// Notifications for subscribers by ZMQ.
#pragma once

#include "front/clients/connections.h"
#include "services/ledgers/bitcoin/node.h"
#include "services/ledgers/bitcoin/notifications.h"

namespace asterism::bitcoin {

/// Nothing is counted or told before the first subscriber came. Used by one core.
class Publisher {
 public:
  static constexpr size_t subscribers_max = 32;
  /// What waits for one subscriber; it loses what comes beyond that.
  static constexpr size_t waiting_max = 10'000, waiting_bytes_max = 8 << 20;

  /// What is passed outlives it, and the node makes no steps after it.
  Publisher(BitcoinNode& node, Executor& executor, Network& network, Log log);
  Publisher(const Publisher&) = delete;

  /// Each port serves all topics; some clients insist on two addresses.
  enum class Port : uint8_t { general, transactions };
  /// Errors: those of Network::listen.
  Status listen(const Address& address, Port port = Port::general);
  void stop();
  /// The one address that is announced for the topic.
  const std::optional<Address>& address_of(std::string_view topic) const {
    return transactions_ && (topic.ends_with("tx") || !general_) ? transactions_ : general_;
  }

 private:
  struct Subscription;

  Task<void> serve(std::unique_ptr<Stream> stream);
  Task<void> write_waiting(Subscription& subscription);
  Task<void> tell_pool_changes();
  void publish(std::string_view topic, BytesView body, uint32_t number);

  BitcoinNode& node_;
  Executor& executor_;
  Log log_;
  std::optional<Notifications> notifications_;
  WaitQueue pool_changed_;
  std::set<Subscription*> subscriptions_;
  std::optional<Address> general_, transactions_;
  TaskGroup tasks_;
  Connections connections_;
};

}  // namespace asterism::bitcoin
