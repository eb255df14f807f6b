// The tracker of one node, over HTTP and UDP.
#pragma once

#include "engine/ports/datagrams.h"
#include "front/http/http_exchange.h"
#include "services/swarms/cluster/catalog.h"
#include "services/swarms/peer/peer_table.h"
#include "services/swarms/peer/tokens.h"

namespace asterism::swarms {

/// Peers are kept in memory. Each node sends the announces that it takes to the others, and fetches theirs at its first
/// use; a lost one is made up for by the peer's next. The transfers of members are in the catalog before the answer.
class Tracker {
 public:
  static constexpr size_t peers_max = 200'000, counted_at_once_max = 256;

  Tracker(ServiceContext& context, Catalog& catalog);

  Status listen(const Address& address);
  void stop();
  /// Takes the requests below web_seed_prefix, unless the tracker serves members only.
  void set_web_seed(std::function<Task<Status>(HttpExchange&)> serve) { web_seed_ = std::move(serve); }
  /// For this node's own fetches.
  std::vector<Address> peers_of(BytesView swarm);
  void report(MetricsPage& page) const;

 private:
  /// The member's name, or "" where the tracker has no members. Errors: unauthorized, unavailable.
  Result<std::string> admit(std::string_view key, BytesView swarm) const;
  Result<Announced> announce(const Announce& request, const std::string& host);
  Task<Result<Announced>> admit_and_announce(std::string key, Announce request, std::string host);
  Announced look_up(BytesView swarm, BytesView asker, size_t wanted);
  Task<HttpResponse> answer_http(HttpRequest request);
  Result<Bytes> scrape_http(std::string_view key, const HttpRequest& request);
  Task<void> take_datagram(Datagram datagram);
  void answer_udp(UdpRequest request, const Address& from);
  Task<void> announce_udp(UdpRequest request, Address from);

  Task<void> load_once();
  void share(BytesView swarm, const PeerTable::Entry& entry, bool completed);
  Task<void> take_changes(Bytes changes);

  ServiceContext& context_;
  Catalog& catalog_;
  const std::string access_;
  const std::chrono::seconds interval_;
  const AddressTokens connections_;
  std::function<Task<Status>(HttpExchange&)> web_seed_;
  PeerTable peers_{peers_max};
  bool loading_ = false;
  Event loaded_;
  Bytes unshared_;
  Timer sharing_;
  uint64_t announces_ = 0, refusals_ = 0;
  std::unique_ptr<DatagramSocket> socket_;
  std::optional<HttpServer> http_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
