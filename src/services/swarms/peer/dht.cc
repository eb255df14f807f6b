#include "services/swarms/peer/dht.h"

#include "engine/ports/loopback.h"
#include "engine/runtime/datagrams.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr size_t dht_values_max = 40;
constexpr Duration dht_token_period = 5min, read_seeds_every = 5s;

Dht::Dht(const PeerPorts& ports, std::unique_ptr<DatagramSocket> socket, Options options)
    : ports_(ports),
      socket_(std::move(socket)),
      options_(std::move(options)),
      v6_(socket_->local_address().host.contains(':')),
      core_(overlay::Key::of(random_bytes(ports.random, sha1_bytes)), ports.random),
      tokens_(random_bytes(ports.random, sha1_bytes), dht_token_period),
      timer_(ports.executor),
      tasks_(ports.executor) {
  tasks_.spawn(serve_datagrams(*socket_, [this](const Datagram& datagram) { take_datagram(datagram); }));
}

void Dht::join() {
  const Instant now = ports_.executor.now();
  if (seeds_ && now - seeds_read_at_ < read_seeds_every) return;
  seeds_read_at_ = now;
  std::vector<Address> seeds = options_.seeds();
  if (seeds_ == seeds) return;
  std::vector<overlay::Locator> locators;
  for (const Address& seed : seeds) locators.emplace_back(compact(seed));
  seeds_ = std::move(seeds);
  core_.join(std::move(locators), now);
}

Task<std::vector<Address>> Dht::search(Bytes swarm, uint16_t port) {
  const auto turn = co_await searching_.acquire();
  join();
  OneShot<std::vector<overlay::Contact>> found;
  const auto state = std::make_shared<Search>(Search{.swarm = swarm, .done = found.sender()});
  for (const Bytes& peer : stored_peers(swarm)) expand_all(peer, peer.size(), state->peers);
  searches_[core_.find(overlay::Key::of(swarm), ports_.executor.now())] = state;
  flush();
  const auto nearest = co_await found.receive();
  for (size_t i = 0; nearest && port != 0 && i < nearest->size(); ++i) {
    const BytesView node = (*nearest)[i].at.bytes();
    if (const Bytes& token = state->tokens[Bytes(node)]; !token.empty())
      send(node, {.transaction = "an", .method = "announce_peer", .target = swarm, .token = token, .port = port});
  }
  co_return std::move(state->peers);
}

void Dht::take_datagram(const Datagram& datagram) {
  auto message = Krpc::decode(datagram.bytes, v6_);
  if (!message || message->kind == Krpc::Kind::error) return;
  const Instant now = ports_.executor.now();
  const overlay::Contact sender{overlay::Key::of(message->sender), overlay::Locator(compact(datagram.from))};
  if (message->kind == Krpc::Kind::response) {
    take_response(std::move(*message), datagram.from, sender);
  } else if (!options_.read_only && answers_.take(now, answers_per_second, answers_per_second)) {
    send(sender.at.bytes(), answer(*message, datagram.from));
    join();
    if (!message->read_only) core_.queried_by(sender, now);
  }
  flush();
}

void Dht::take_response(Krpc response, const Address& from, const overlay::Contact& sender) {
  if (response.transaction.size() != 4) return;
  const auto usable = [&](BytesView endpoint) {
    const auto address = expand(endpoint);
    return address && (is_loopback(from.host) || !is_loopback(address->host));
  };
  std::erase_if(response.nodes, [&](const overlay::Contact& node) { return !usable(node.at.bytes()); });
  const auto query = load_big_endian<uint32_t>(response.transaction.data());
  const auto search = searches_.find(core_.answered(query, sender, response.nodes, ports_.executor.now()).value_or(0));
  if (search == searches_.end()) return;
  search->second->tokens[Bytes(sender.at.bytes())] = response.token;
  for (const Bytes& peer : response.values)
    if (search->second->peers.size() < found_peers_max && usable(peer))
      expand_all(peer, peer.size(), search->second->peers);
}

std::vector<Bytes> Dht::stored_peers(BytesView swarm) {
  std::vector<Bytes> all = options_.own_peers ? options_.own_peers(swarm) : std::vector<Bytes>();
  const Announced stored = peers_.answer(swarm, {}, dht_values_max, ports_.random, ports_.executor.now());
  const Bytes& packed = v6_ ? stored.peers6 : stored.peers;
  const size_t size = v6_ ? endpoint_v6_bytes : endpoint_v4_bytes;
  for (size_t at = 0; at < packed.size(); at += size) all.push_back(packed.substr(at, size));
  all.resize(std::min(all.size(), dht_values_max));
  return all;
}

Krpc Dht::answer(const Krpc& query, const Address& from) {
  const auto refusal = [&](uint16_t code, const char* why) {
    return Krpc{.kind = Krpc::Kind::error, .transaction = query.transaction, .method = why, .error = code};
  };
  const Instant now = ports_.executor.now();
  Krpc response{.kind = Krpc::Kind::response, .transaction = query.transaction, .seen_at = compact(from)};
  if (query.method == "ping") return response;
  if (query.method != "find_node" && query.method != "get_peers" && query.method != "announce_peer")
    return refusal(Krpc::unknown_method, "Method Unknown");
  if (query.target.empty()) return refusal(Krpc::protocol_error, "the target is missing");
  if (query.method == "announce_peer") {
    const uint16_t port = query.implied_port ? from.port : query.port;
    if (port == 0 || query.token.size() != 8 || !tokens_.is_valid(ByteReader(query.token).u64_be(), from.host, now))
      return refusal(Krpc::protocol_error, "the token or the port is not valid");
    if (!peers_.put(query.target, {compact({from.host, port}), now + peers_kept}, false, now))
      return refusal(Krpc::server_error, "this node stores no more peers");
    return response;
  }
  response.target = query.target;
  response.nodes = core_.table().nearest(overlay::Key::of(query.target), overlay::bucket_size);
  if (query.method == "get_peers") {
    ByteWriter(response.token).u64_be(tokens_.issue(from.host, now));
    response.values = stored_peers(query.target);
  }
  return response;
}

void Dht::send(BytesView endpoint, Krpc message) {
  message.sender = core_.key().bytes(sha1_bytes);
  message.read_only = options_.read_only;
  if (const auto to = expand(endpoint)) (void)socket_->send(*to, message.encode(v6_));
}

void Dht::flush() {
  overlay::Kademlia::Output output = core_.output();
  for (const overlay::Kademlia::Query& query : output.queries) {
    const char* method = query.lookup == 0 ? "ping" : searches_.contains(query.lookup) ? "get_peers" : "find_node";
    Krpc message{.method = method, .target = query.target.bytes(sha1_bytes)};
    ByteWriter(message.transaction).u32_be(query.id);
    send(query.to.bytes(), std::move(message));
  }
  for (overlay::Kademlia::Found& found : output.found)
    if (const auto search = searches_.extract(found.lookup)) search.mapped()->done.send(std::move(found.nearest));
  if (core_.next_tick() == Instant::never()) return;
  timer_.arm(core_.next_tick(), [this] {
    core_.tick(ports_.executor.now());
    flush();
  });
}

}  // namespace asterism::swarms
