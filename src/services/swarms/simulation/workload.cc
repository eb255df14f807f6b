#include "services/swarms/simulation/workload.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "engine/runtime/timeout.h"
#include "front/http/http_client.h"
#include "front/simulation/workload.h"
#include "services/swarms/peer/maker.h"
#include "services/swarms/peer/session.h"
#include "services/swarms/simulation/simulated_store.h"

namespace asterism::swarms {

namespace {

constexpr uint64_t swarm_stream = 42;
constexpr uint16_t console_port = 7070, first_client_port = 20'000;
constexpr size_t fetches_max = 4;
/// A file whose writer died stays locked for a minute.
constexpr Duration final_patience = 150s;

class SwarmLoad final : public simulation::Workload {
 public:
  SwarmLoad(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, swarm_stream), pieces_(plan.between(4, 12)) {}

  std::string describe() const override { return fmt::format("torrents of {} pieces", pieces_); }
  void start() override {
    add_client(0, seed_and_stop());
    add_client(0, have_fetched());
  }
  Task<void> final_check() override;

 private:
  struct Known {
    std::string name, hash{};
    Bytes content;
    Magnet link{};
    bool is_fetch = false;
    /// `unsure`: a request to add or stop it had no answer.
    enum class State : uint8_t { unsure, served, changed, stopped } state = State::unsure;
  };
  /// Peers of this machine; they live in the frame of the task that uses them.
  using Seeds = std::vector<std::unique_ptr<Session>>;

  sim::Machine& machine() { return cluster_.client_machine(0); }
  std::unique_ptr<Session> new_session();
  Known& new_torrent(bool is_fetch);
  Task<Result<HttpResponse>> post(size_t node, std::string target, std::string type, Bytes body);
  Task<Result<boost::json::object>> order(size_t node, std::string name, boost::json::object body);
  Task<Status> write_file(std::string name, Bytes content);
  Task<Status> seed(Known& known);
  Magnet way_to(const Known& known, size_t node);
  Task<bool> leech(const Known& known, Magnet link, Duration limit);
  Task<void> seed_and_stop();
  Task<void> stop_torrent(Known& known);
  Task<void> offer(Known& known, Seeds& seeds, bool with_liar);
  Task<void> have_fetched();
  Task<void> fetch_again(const Known& known);
  Task<void> check_served(Known& known, Instant deadline);

  const int64_t pieces_;
  std::deque<Known> known_;
  uint16_t next_port_ = first_client_port;
};

std::unique_ptr<Session> SwarmLoad::new_session() {
  sim::Machine& on = machine();
  auto session =
      std::make_unique<Session>(PeerPorts{on.executor(), on.random(), on.network(), on.datagrams(), on.compute()});
  if (const Status listening = session->listen(on.address(next_port_++)); !listening)
    verdict_.fail(listening.error().message);
  return session;
}

SwarmLoad::Known& SwarmLoad::new_torrent(bool is_fetch) {
  const size_t bytes = pieces_ * block_bytes - random_.below(block_bytes);
  return known_.emplace_back(
      Known{.name = fmt::format("t{}", known_.size()), .content = random_bytes(random_, bytes), .is_fetch = is_fetch});
}

Task<Result<HttpResponse>> SwarmLoad::post(size_t node, std::string target, std::string type, Bytes body) {
  ++operations_;
  return http_call(machine().network(), {.to = {cluster_.address(node, "torrent").host, console_port},
                                         .method = HttpMethod::post,
                                         .target = std::move(target),
                                         .headers = {{"Content-Type", std::move(type)}},
                                         .body = std::move(body),
                                         .limit = 3s});
}

Task<Result<boost::json::object>> SwarmLoad::order(size_t node, std::string name, boost::json::object body) {
  CO_TRY(const HttpResponse response,
         co_await post(node, "/swarms/" + name, "application/json", boost::json::serialize(body)));
  if (response.status != 200) co_return fail(ErrorCode::unavailable, "{}", response.body);
  co_return boost::json::parse(response.body).as_object();
}

Task<Status> SwarmLoad::write_file(std::string name, Bytes content) {
  CO_TRY(const HttpResponse response,
         co_await post(cluster_.some_node(random_), "/files/write?replace=true&path=/" + name,
                       "application/octet-stream", std::move(content)));
  if (response.status != 200 || response.body != "{}") co_return fail(ErrorCode::unavailable, "{}", response.body);
  co_return Status();
}

Task<Status> SwarmLoad::seed(Known& known) {
  const size_t node = cluster_.some_node(random_);
  const char* const formats[] = {"v1", "v2", "hybrid"};
  boost::json::object body{
      {"path", "/" + known.name}, {"seed", true}, {"piece_bytes", block_bytes}, {"format", formats[random_.below(3)]}};
  CO_TRY(const auto begun, co_await order(node, "make", std::move(body)));
  for (int turn = 0; turn < 100; ++turn) {
    co_await sleep_for(30ms);
    CO_TRY(const auto made, co_await order(node, "making", begun));
    if (!made.contains("magnet")) continue;
    CO_TRY(known.link, parse_magnet(made.at("magnet").as_string()));
    known.hash = to_hex(known.link.id());
    known.state = Known::State::served;
    co_return Status();
  }
  co_return fail(ErrorCode::timeout, "the torrent was not made in time");
}

/// A link that names only that node's tracker, over HTTP or UDP, or no tracker, so that its DHT is used.
Magnet SwarmLoad::way_to(const Known& known, size_t node) {
  Magnet link{known.link.hash_v1, known.link.hash_v2};
  if (const uint64_t way = random_.below(3); way < 2)
    link.trackers = {
        fmt::format("{}://{}/announce", way == 0 ? "http" : "udp", cluster_.address(node, "tracker").to_string())};
  return link;
}

/// Whether the whole content came.
Task<bool> SwarmLoad::leech(const Known& known, Magnet link, Duration limit) {
  const std::unique_ptr<Session> session = new_session();
  if (link.trackers.empty() && link.peers.empty()) {
    const Address seed_node = cluster_.address(cluster_.some_node(random_), "dht");
    (void)session->join_dht(machine().address(next_port_++),
                            {.seeds = [=] { return std::vector{seed_node}; }, .read_only = true});
  }
  const auto store = std::make_shared<SimulatedStore>();
  const Status done =
      co_await with_timeout(limit, session->add({.link = std::move(link), .store = store}).completion());
  ++operations_;
  if (session->context().counters.wrong_pieces > 0)
    verdict_.fail(fmt::format("a node sent a wrong piece of torrent {}", known.name));
  if (done && store->files[known.name] != known.content)
    verdict_.fail(fmt::format("torrent {} has another content than its file had", known.name));
  co_await session->leave();
  co_return done.has_value();
}

Task<void> SwarmLoad::stop_torrent(Known& known) {
  const size_t node = cluster_.some_node(random_);
  const bool was_served = std::exchange(known.state, Known::State::unsure) == Known::State::served;
  if (!co_await order(node, "stop", {{"torrent", known.hash}})) co_return;
  known.state = Known::State::stopped;
  Magnet direct{
      .hash_v1 = known.link.hash_v1, .hash_v2 = known.link.hash_v2, .peers = {cluster_.address(node, "torrent")}};
  if (co_await leech(known, std::move(direct), 300ms))
    verdict_.fail(fmt::format("node {} serves torrent {} after it has stopped it", node + 1, known.name));
  // Made again. A request without an answer may still take effect, so nothing is stopped after it.
  if (!was_served || !random_.chance(0.5)) co_return;
  known.state = Known::State::unsure;
  (void)co_await seed(known);
}

Task<void> SwarmLoad::seed_and_stop() {
  for (; goes_on(); co_await sleep_for(200ms)) {
    Known& known = new_torrent(false);
    if (!co_await write_file(known.name, known.content) || !co_await seed(known)) continue;
    if (random_.chance(0.4)) {
      known.state = Known::State::changed;
      Bytes other = known.content;
      other[random_.below(other.size())] ^= 1;
      (void)co_await write_file(known.name, std::move(other));
    }
    co_await leech(known, way_to(known, cluster_.some_node(random_)), 1s);
    if (random_.chance(0.5)) co_await stop_torrent(known);
  }
}

Task<void> SwarmLoad::offer(Known& known, Seeds& seeds, bool with_liar) {
  const std::string tracker =
      fmt::format("http://{}/announce", cluster_.address(cluster_.some_node(random_), "tracker").to_string());
  const auto store = std::make_shared<SimulatedStore>();
  store->stamp = 1;
  store->files[known.name] = known.content;
  MakeProgress progress;
  auto made = co_await make_torrent(*store, machine().compute(),
                                    {.name = known.name, .piece_bytes = block_bytes, .trackers = {tracker}}, progress);
  if (!made) co_return verdict_.fail(made.error().message);
  known.link = made->metainfo.link;
  known.hash = to_hex(known.link.id());
  if (with_liar)
    for (char& byte : store->files[known.name]) byte = static_cast<char>(~byte);
  seeds.push_back(new_session());
  seeds.back()->add({.link = known.link,
                     .metainfo = std::make_shared<const Metainfo>(std::move(made->metainfo)),
                     .store = store,
                     .complete = true,
                     .stamps = made->stamps});
}

Task<void> SwarmLoad::have_fetched() {
  Seeds seeds;
  for (size_t count = 0; goes_on() && count < fetches_max; ++count) {
    Known& known = new_torrent(true);
    // A liar's address is the honest seed's too, and is banned until the node restarts: not in runs with datacenters.
    const bool lies = random_.chance(0.3) && !cluster_.has_datacenters();
    co_await offer(known, seeds, lies);
    // Slowly, so that faults and a second request interrupt it.
    const boost::json::object body{
        {"magnet", known.link.to_string()}, {"into", "/"}, {"download_rate", 2 * block_bytes}};
    for (int turn = 0; turn < 2 && goes_on(); ++turn, co_await sleep_for(1500ms))
      if (co_await order(cluster_.some_node(random_), "get", body)) known.state = Known::State::served;
  }
  while (goes_on()) co_await sleep_for(100ms);
}

/// Repeats the request of a fetch that has ended, while no seed is left outside the cluster.
Task<void> SwarmLoad::fetch_again(const Known& known) {
  const size_t node = cluster_.some_node(random_);
  if (!co_await order(node, "get", {{"magnet", known.link.to_string()}, {"into", "/"}})) co_return;
  const auto shown = co_await order(node, "show", {{"torrent", known.hash}});
  if (!shown && shown.error().message.contains(to_string(ErrorCode::not_found)))
    verdict_.fail(fmt::format("torrent {} has lost its metainfo: {}", known.name, shown.error().message));
}

Task<void> SwarmLoad::check_served(Known& known, Instant deadline) {
  Seeds seeds;
  std::string said;
  for (int turn = 0; machine().executor().now() < deadline && !verdict_.failed(); ++turn, co_await sleep_for(500ms)) {
    const size_t node = cluster_.some_node(random_);
    const auto listed = co_await order(node, "list", {{"torrent", known.hash}});
    said = listed ? boost::json::serialize(*listed) : listed.error().message;
    if (!listed || listed->at("torrents").at(0).at("state") != "seeding") {
      if (known.is_fetch && turn % 20 == 0) co_await offer(known, seeds, false);
      continue;
    }
    seeds.clear();
    if (!co_await leech(known, way_to(known, node), 5s)) continue;
    if (known.is_fetch) co_await fetch_again(known);
    co_return;
  }
  verdict_.fail(fmt::format("torrent {} is not served: {}", known.name, said));
}

Task<void> SwarmLoad::final_check() {
  const Instant deadline = machine().executor().now() + final_patience;
  for (Known& known : known_)
    if (known.state == Known::State::served) co_await check_served(known, deadline);
  auto listed = co_await order(cluster_.some_node(random_), "list", {});
  while (!listed && machine().executor().now() < deadline) {
    co_await sleep_for(500ms);
    listed = co_await order(cluster_.some_node(random_), "list", {});
  }
  if (!listed) co_return verdict_.fail("the torrents cannot be listed: " + listed.error().message);
  const std::string all = boost::json::serialize(*listed);
  for (const Known& known : known_)
    if (known.state != Known::State::unsure && !known.hash.empty() &&
        all.contains(known.hash) == (known.state == Known::State::stopped))
      verdict_.fail(
          fmt::format("torrent {} is {}", known.name, all.contains(known.hash) ? "back after its stop" : "lost"));
}

}  // namespace

std::unique_ptr<simulation::Workload> make_swarm_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan) {
  return std::make_unique<SwarmLoad>(cluster, verdict, plan);
}

}  // namespace asterism::swarms
