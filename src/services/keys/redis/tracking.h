// CLIENT TRACKING for the clients of one node. While it has any, the node gets the names of all changed keys, and tells
// those clients that have read them.
#pragma once

#include "services/keys/redis/redirects.h"
#include "services/keys/redis/subscribers.h"

namespace asterism::keys {

class Client;

struct TrackingOptions {
  enum class Reads : uint8_t { all, opt_in, opt_out, broadcast };

  Reads reads = Reads::all;
  std::set<Bytes> prefixes{};  // of a broadcast; the empty one stands for all keys
  uint64_t redirect = 0;       // the client that gets the invalidations; 0: itself
  bool is_noloop = false;
  /// CLIENT CACHING has turned the default around, for the next command or transaction.
  bool has_opted = false;
};

/// Used by one core. The arguments must outlive it.
class Tracking final : Subscriber {
 public:
  /// Of the names that clients have read. Beyond it some are invalidated early.
  static constexpr size_t names_bytes_max = 16 << 20;

  Tracking(const ServiceContext& context, Subscribers& subscribers, const std::map<uint64_t, Client*>& clients);

  /// The client has options. Changes that are committed after this call reach it. Errors: those of Subscribers::add().
  Task<Status> start(Client& client);
  void stop(Client& client);
  /// Before the calls are sent. Their client's invalidations wait for send_held(), since one that overtook the reply
  /// would leave a stale value in its cache.
  void note_reads(Client& client, const Calls& calls);
  void send_held(Client& client);

  /// Until all cores of this machine have told their clients of the write that had this version; for a second at most.
  Task<void> await_delivery(uint64_t version);

  size_t clients() const { return clients_.size(); }

  Redirects redirects;

 private:
  struct Tracked {
    Client* client;
    std::optional<Bytes> held{};
  };

  /// Until this core has sent the invalidations of that write.
  Task<void> await_sent(uint64_t version);
  void deliver(const proto::Message& message, std::optional<BytesView>) override;
  void lose() override;
  void remember(BytesView name, uint64_t client);
  void invalidate(BytesView name, uint64_t quiet_writer = 0);
  void tell_broken(Tracked& tracked);
  void note_broken(uint64_t target);
  /// No names: all keys.
  void tell(Tracked& tracked, std::span<const BytesView> names);

  Member& member_;
  Subscribers& subscribers_;
  const std::map<uint64_t, Client*>& all_clients_;
  std::map<uint64_t, Tracked> clients_;
  std::map<Bytes, std::set<uint64_t>, std::less<>> readers_;
  size_t bytes_ = 0;
};

}  // namespace asterism::keys
