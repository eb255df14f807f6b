#include "services/swarms/cluster/tracker.h"

#include <ranges>

#include "engine/ports/loopback.h"
#include "engine/runtime/datagrams.h"
#include "services/swarms/cluster/web_seed.h"
#include "services/swarms/peer/context.h"
#include "services/swarms/settings.h"
#include "services/swarms/wire/bencode.h"

namespace asterism::swarms {

constexpr Duration share_after = 10ms, load_limit = 1s, count_limit = 5s, connection_id_period = 2min;
constexpr size_t loaded_from_max = 3, changes_in_a_turn = 2000, tracker_connections_max = 1024;
/// So that an answer over IPv6 is not fragmented.
constexpr uint32_t udp_v6_peers_max = 64;
constexpr uint8_t seed_flag = 1, completed_flag = 2;

/// A peer that expires now has stopped.
static void append_change(Bytes& changes, BytesView swarm, const PeerTable::Entry& entry, bool completed, Instant now) {
  ByteWriter out(changes);
  out.raw(swarm);
  out.sized(entry.endpoint);
  out.u8((entry.seed ? seed_flag : 0) | (completed ? completed_flag : 0));
  out.varint(std::max<int64_t>(0, (entry.expires - now) / 1s));
}

/// The key in "/KEY/announce?x", and the word behind it.
static std::pair<std::string, std::string> split_tracker_path(std::string_view path) {
  path = path.substr(0, path.find('?'));
  if (path.starts_with('/')) path.remove_prefix(1);
  const size_t slash = path.find('/');
  if (slash == std::string_view::npos) return {"", std::string(path)};
  return {std::string(path.substr(0, slash)), std::string(path.substr(slash + 1))};
}

/// The value of `passkey` in the path of an announce over UDP; empty if there is none.
static std::string passkey_in(std::string_view path) {
  constexpr std::string_view name = "passkey=";
  for (const auto range : std::views::split(path.substr(path.find('?') + 1), '&'))
    if (const std::string_view part(range.begin(), range.end()); part.starts_with(name))
      return std::string(part.substr(name.size()));
  return "";
}

Tracker::Tracker(ServiceContext& context, Catalog& catalog)
    : context_(context),
      catalog_(catalog),
      access_(context.settings.text(tracker_access)),
      interval_(context.settings.number(tracker_interval).value_or(0)),
      connections_(random_bytes(context.random, sha1_bytes), connection_id_period),
      sharing_(context.executor),
      tasks_(context.executor) {
  context.member.rpc.handle(method::announces, [this](RpcRequest request) -> Task<Result<Bytes>> {
    co_await take_changes(std::move(request.payload));
    co_return Bytes();
  });
  context.member.rpc.handle(method::all_peers, [this](RpcRequest) -> Task<Result<Bytes>> {
    Bytes all;
    const Instant now = context_.executor.now();
    peers_.visit([&](BytesView swarm, const PeerTable::Entry& entry) {
      if (entry.expires > now + 1s) append_change(all, swarm, entry, false, now);
    });
    co_return all;
  });
}

Status Tracker::listen(const Address& address) {
  TRY(auto listener, context_.plain_clients.listen(address));
  TRY(socket_, context_.datagrams.bind(address));
  HttpRouter router;
  router.set_stream("/", [this](HttpExchange& exchange) -> Task<Status> {
    const HttpRequest& request = exchange.request();
    if (request.header("Origin") != nullptr || request.header("Sec-Fetch-Site") != nullptr)
      co_return co_await exchange.respond(
          HttpResponse::text(403, "this is a BitTorrent tracker, which serves no browsers\n"));
    const bool reads = request.method == HttpMethod::get || request.method == HttpMethod::head;
    if (reads && request.path.starts_with(web_seed_prefix) && access_ != "members")
      co_return co_await web_seed_(exchange);
    co_return co_await exchange.respond(co_await answer_http(request));
  });
  HttpServerOptions options;
  options.connections_max = tracker_connections_max;
  options.stream_silence_limit = options.head_limit;
  options.traffic = &context_.traffic;
  http_.emplace(context_.executor, std::move(listener), std::move(router), context_.log, options);
  tasks_.spawn(serve_datagrams(*socket_, [this](Datagram datagram) { return take_datagram(std::move(datagram)); }));
  return {};
}

void Tracker::stop() {
  http_.reset();
  tasks_.cancel();
  socket_.reset();
  sharing_.cancel();
}

Task<void> Tracker::load_once() {
  if (!std::exchange(loading_, true)) {
    tasks_.spawn([](Tracker& self) -> Task<void> {
      std::vector<NodeId> others = self.catalog_.nodes_up_with("tracker");
      std::erase(others, self.context_.self);
      others.resize(std::min(others.size(), loaded_from_max));
      auto answers = co_await self.context_.member.rpc.call_all(others, method::all_peers, "", load_limit);
      for (Result<Bytes>& answer : answers)
        if (answer) co_await self.take_changes(std::move(*answer));
      self.loaded_.set();
    }(*this));
  }
  co_await loaded_.wait();
}

void Tracker::share(BytesView swarm, const PeerTable::Entry& entry, bool completed) {
  if (context_.member.cluster.nodes().size() == 1) return;
  append_change(unshared_, swarm, entry, completed, context_.executor.now());
  if (sharing_.armed()) return;
  sharing_.arm(context_.executor.now() + share_after, [this] {
    for (const NodeId node : catalog_.nodes_up_with("tracker"))
      if (node != context_.self) context_.member.rpc.send(node, method::announces, unshared_, RpcPriority::bulk);
    unshared_.clear();
  });
}

Task<void> Tracker::take_changes(Bytes changes) {
  ByteReader in(changes);
  for (size_t count = 1; !in.at_end(); ++count) {
    const BytesView swarm = in.raw(sha1_bytes);
    const Bytes endpoint(in.sized());
    const uint8_t flags = in.u8();
    const std::chrono::seconds kept(static_cast<uint16_t>(in.varint()));
    const Instant now = context_.executor.now();
    if (in.failed()) break;
    if (kept == 0s)
      peers_.remove(swarm, endpoint);
    else
      peers_.put(swarm, {endpoint, now + kept, (flags & seed_flag) != 0}, (flags & completed_flag) != 0, now);
    if (count % changes_in_a_turn == 0) co_await yield_now();
  }
}

Result<std::string> Tracker::admit(std::string_view key, BytesView swarm) const {
  if (access_ != "members" && !key.empty()) return fail(ErrorCode::unauthorized, "this tracker has no members");
  if (access_ == "open") return "";
  if (!catalog_.is_known()) return fail(ErrorCode::unavailable, "the tracker is starting: try again");
  const std::string* member = catalog_.member_with(key);
  if (access_ == "members" && member == nullptr)
    return fail(ErrorCode::unauthorized, "the announce address has no key of a member");
  if (catalog_.torrent_of(swarm) == nullptr && !catalog_.view().allowed.contains(Bytes(swarm)))
    return fail(ErrorCode::unauthorized, "this torrent is not allowed on the tracker");
  return member != nullptr ? *member : "";
}

Announced Tracker::look_up(BytesView swarm, BytesView asker, size_t wanted) {
  const std::vector<Bytes> nodes = catalog_.endpoints_of(swarm);
  const CatalogEntry* own = catalog_.torrent_of(swarm);
  // Nodes that have only some of the files are no seeds.
  const bool complete = own != nullptr && own->complete && own->only.empty();
  const size_t told = std::min(nodes.size(), (wanted + 1) / 2);
  Announced answer = peers_.answer(swarm, asker, wanted - told, context_.random, context_.executor.now());
  (complete ? answer.counts.seeds : answer.counts.leechers) += nodes.size();
  const size_t first = told < nodes.size() ? context_.random.below(nodes.size()) : 0;
  for (size_t i = 0; i < told; ++i) {
    const Bytes& node = nodes[(first + i) % nodes.size()];
    (node.size() == endpoint_v4_bytes ? answer.peers : answer.peers6) += node;
  }
  answer.interval_s = static_cast<uint32_t>(interval_.count());
  return answer;
}

Result<Announced> Tracker::announce(const Announce& request, const std::string& host) {
  // A peer cannot name another host than its own, but all connections on loopback come from one address.
  const bool renamed = is_loopback(host) && is_loopback(request.ip) && !compact({request.ip, 1}).empty();
  const bool stops = request.event == Announce::Event::stopped;
  const Instant now = context_.executor.now();
  const PeerTable::Entry entry{compact({renamed ? request.ip : host, request.port}),
                               stops ? now : now + interval_ * 5 / 2, request.left == 0};
  const bool completed = request.event == Announce::Event::completed && !peers_.is_seed(request.swarm, entry.endpoint);
  ++announces_;
  if (request.port > Announce::no_port && !entry.endpoint.empty()) {
    if (stops)
      peers_.remove(request.swarm, entry.endpoint);
    else if (!peers_.put(request.swarm, entry, completed, now))
      return fail(ErrorCode::overloaded, "the tracker has too many peers");
    share(request.swarm, entry, completed);
  }
  return look_up(request.swarm, entry.endpoint, stops ? 0 : request.wanted);
}

Task<Result<Announced>> Tracker::admit_and_announce(std::string key, Announce request, std::string host) {
  CO_TRY(const std::string member, admit(key, request.swarm));
  // A client that resumes counts from 0 again under the same peer id, and the catalog must see that 0.
  const bool counts = request.uploaded != 0 || request.downloaded != 0 || request.event == Announce::Event::started;
  if (!member.empty() && counts) {
    const CatalogEntry* own = catalog_.torrent_of(request.swarm);
    const command::Account account{
        .member = member,
        .torrent = own != nullptr ? own->id : request.swarm,
        .totals = {.peer_id = request.peer_id, .uploaded = request.uploaded, .downloaded = request.downloaded},
        .continues = request.event != Announce::Event::started};
    CO_TRY_STATUS(co_await catalog_.group().propose(encode_command(account), context_.executor.now() + count_limit));
  }
  co_return announce(request, host);
}

std::vector<Address> Tracker::peers_of(BytesView swarm) {
  if (!loading_) tasks_.spawn(load_once());
  const Announced found = peers_.answer(swarm, {}, Announce::wanted_usually, context_.random, context_.executor.now());
  std::vector<Address> all;
  expand_all(found.peers, endpoint_v4_bytes, all);
  expand_all(found.peers6, endpoint_v6_bytes, all);
  return all;
}

Result<Bytes> Tracker::scrape_http(std::string_view key, const HttpRequest& request) {
  std::set<Bytes> swarms;
  for (const auto& [name, value] : request.query) {
    if (name != "info_hash") continue;
    if (value.size() != sha1_bytes) return fail(ErrorCode::invalid_argument, "the parameter info_hash is malformed");
    swarms.insert(value);
  }
  if (swarms.empty() || swarms.size() > scraped_max)
    return fail(ErrorCode::invalid_argument, "a scrape names 1 to {} torrents", scraped_max);
  Bencoder out;
  out.dictionary().text("files").dictionary();
  for (const Bytes& swarm : swarms) {
    TRY_STATUS(admit(key, swarm));
    const SwarmCounts counts = look_up(swarm, {}, 0).counts;
    out.text(swarm).dictionary().number("complete", counts.seeds).number("downloaded", counts.completed);
    out.number("incomplete", counts.leechers).end();
  }
  return out.end().end().take();
}

Task<HttpResponse> Tracker::answer_http(HttpRequest request) {
  auto [key, action] = split_tracker_path(request.path);
  if (const std::string* passkey = request.parameter("passkey"); passkey != nullptr && access_ == "members")
    key = *passkey;
  if (request.method != HttpMethod::get || (action != "announce" && action != "scrape"))
    co_return HttpResponse::text(404, "this is a BitTorrent tracker: GET /announce or /scrape\n");
  co_await load_once();
  Result<Bytes> body;
  if (action == "scrape") {
    body = scrape_http(key, request);
  } else if (const auto asked = parse_announce(request); !asked) {
    body = fail(asked.error());
  } else {
    const auto answer = co_await admit_and_announce(key, *asked, request.from.host);
    body = answer ? Result<Bytes>(encode_announced(*answer, asked->compact)) : fail(answer.error());
  }
  refusals_ += !body;
  context_.traffic.errors += !body;  // the protocol sends a refusal with status 200
  co_return HttpResponse::text(200, body ? std::move(*body) : encode_tracker_failure(body.error().message));
}

Task<void> Tracker::take_datagram(Datagram datagram) {
  auto request = UdpRequest::decode(datagram.bytes);
  if (!request) co_return;
  if (!loaded_.is_set()) co_await load_once();
  answer_udp(std::move(*request), datagram.from);
}

void Tracker::answer_udp(UdpRequest request, const Address& from) {
  const Instant now = context_.executor.now();
  Bytes response = udp_response(request.action, request.transaction);
  ByteWriter out(response);
  if (request.action == UdpAction::connect) {
    if (request.connection != UdpRequest::protocol_id) return;
    out.u64_be(connections_.issue(from.host, now));
  } else if (!connections_.is_valid(request.connection, from.host, now)) {
    // No longer than the request, whose sender may be forged.
    response = udp_response(UdpAction::error, request.transaction) + "expired";
    ++refusals_;
    ++context_.traffic.errors;
  } else if (request.action == UdpAction::announce) {
    if (tasks_.size() < counted_at_once_max) tasks_.spawn(announce_udp(std::move(request), from));
    return;
  } else {
    for (const Bytes& swarm : request.scraped) {
      // A scrape over UDP carries no key.
      const SwarmCounts counts = admit("", swarm) ? look_up(swarm, {}, 0).counts : SwarmCounts();
      for (const uint32_t count : {counts.seeds, counts.completed, counts.leechers}) out.u32_be(count);
    }
  }
  context_.traffic.count(context_.executor.now() - now, false);
  (void)socket_->send(from, response);
}

Task<void> Tracker::announce_udp(UdpRequest request, Address from) {
  const Instant begun = context_.executor.now();
  const bool v6 = from.host.contains(':');
  if (v6) request.announce.wanted = std::min(request.announce.wanted, udp_v6_peers_max);
  std::string key = split_tracker_path(request.path).first;
  if (key.empty() && access_ == "members") key = passkey_in(request.path);
  const auto answer = co_await admit_and_announce(std::move(key), std::move(request.announce), from.host);
  refusals_ += !answer;
  context_.traffic.count(context_.executor.now() - begun, !answer);
  (void)socket_->send(from, answer ? encode_udp_announced(request.transaction, *answer, v6)
                                   : udp_response(UdpAction::error, request.transaction) + answer.error().message);
}

void Tracker::report(MetricsPage& page) const {
  page.gauge("asterism_tracker_peers", "Peers that the tracker knows.", static_cast<double>(peers_.size()));
  page.counter("asterism_tracker_announces_total", "Announces that this node has taken.", announces_);
  page.counter("asterism_tracker_refusals_total", "Requests that the tracker has refused.", refusals_);
}

}  // namespace asterism::swarms
