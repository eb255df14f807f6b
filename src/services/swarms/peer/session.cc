#include "services/swarms/peer/session.h"

#include "engine/runtime/timeout.h"
#include "services/swarms/peer/tracker_client.h"

namespace asterism::swarms {

constexpr Duration farewell_limit = 2s;
constexpr size_t farewells_max = 256;

Session::Session(const PeerPorts& ports)
    : context_{.ports = ports},
      accepted_(ports.executor, ports.network, handshakes_max),
      utp_greetings_(ports.executor),
      farewells_(ports.executor) {
  context_.peer_id = "-AS0100-" + to_hex(random_bytes(ports.random, 6));
}

Status Session::listen(const Address& address, bool is_forwarded) {
  TRY(auto socket, context_.ports.datagrams.bind(address));
  TRY_STATUS(
      accepted_.listen(address, [this](std::unique_ptr<Stream> stream) { return greet(std::move(stream), false); }));
  utp_ = std::make_unique<UtpSocket>(context_.ports, std::move(socket), [this](std::unique_ptr<Stream> stream) {
    if (utp_greetings_.size() < handshakes_max) utp_greetings_.spawn(greet(std::move(stream), true));
  });
  context_.utp = utp_.get();
  context_.listens_at = address;
  context_.is_forwarded = is_forwarded;
  return {};
}

Status Session::join_dht(const Address& address, Dht::Options options) {
  TRY(auto socket, context_.ports.datagrams.bind(address));
  dht_ = std::make_unique<Dht>(context_.ports, std::move(socket), std::move(options));
  context_.dht = dht_.get();
  return {};
}

Task<void> Session::greet(std::unique_ptr<Stream> stream, bool utp) {
  auto link = std::make_unique<Link>(std::move(stream), utp);
  const auto served = [this] {
    std::vector<Link::Swarms> all;
    for (const auto& [id, torrent] : torrents_) all.push_back(torrent->swarms());
    return all;
  };
  if (!co_await with_timeout(Torrent::handshake_limit, link->accept(served, context_.peer_id, context_.ports.random)))
    co_return;
  for (const auto& [id, torrent] : torrents_)
    if (std::ranges::count(torrent->swarms(), link->theirs.swarm) > 0) co_return torrent->adopt(std::move(link));
}

Torrent& Session::add(TorrentOptions options) {
  std::unique_ptr<Torrent>& place = torrents_[options.link.id()];
  place = std::make_unique<Torrent>(context_, std::move(options));
  return *place;
}

Task<void> Session::say_farewell(std::string url, Announce announce) {
  (void)co_await with_timeout(farewell_limit, announce_to(context_, std::move(url), std::move(announce)));
}

void Session::remove(const Bytes& id) {
  const auto removed = torrents_.extract(id);
  if (!removed) return;
  for (auto& [url, announce] : removed.mapped()->farewells())
    if (farewells_.size() < farewells_max) farewells_.spawn(say_farewell(std::move(url), std::move(announce)));
}

Task<void> Session::leave() {
  const Instant deadline = context_.now() + farewell_limit;
  for (const auto& [id, torrent] : torrents_) (void)co_await with_deadline(deadline, torrent->completion_announced());
  while (!torrents_.empty()) remove(Bytes(torrents_.begin()->first));
  co_await farewells_.join();
}

Torrent* Session::find(const Bytes& id) const {
  const auto found = torrents_.find(id);
  return found == torrents_.end() ? nullptr : found->second.get();
}

}  // namespace asterism::swarms
