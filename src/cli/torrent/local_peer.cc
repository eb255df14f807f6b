#include "cli/torrent/local_peer.h"

#include "cli/node_tls.h"
#include "cli/output.h"
#include "cli/run_task.h"
#include "cli/server.h"
#include "cli/torrent/local_store.h"
#include "ports/loopback.h"
#include "runtime/real/files.h"
#include "runtime/real/machine.h"
#include "runtime/real/named_network.h"
#include "runtime/real/process.h"
#include "swarm/peer/session.h"
#include "swarm/peer/tracker_client.h"
#include "swarm/wire/endpoint.h"

namespace asterism {

namespace {

constexpr int free_port_tries = 50;
constexpr uint16_t first_free_port = 49'152;

constexpr size_t link_peers_max = 8;

/// The nodes that serve the port; none without a cluster. Errors: those of nodes_to_ask() for a server.
Result<std::vector<NodeConfig>> nodes_with_port(const std::string& data, std::string_view port) {
  auto nodes = nodes_to_ask(data);
  if (!nodes) return is_server_chosen() ? nodes : std::vector<NodeConfig>();
  std::erase_if(*nodes, [&](const NodeConfig& node) { return node.service_address(port).port == 0; });
  return nodes;
}

Result<std::vector<Address>> cluster_dht_nodes(const std::string& data) {
  TRY(const std::vector<NodeConfig> nodes, nodes_with_port(data, "dht"));
  std::vector<Address> addresses;
  for (const NodeConfig& node : nodes) addresses.push_back(node.service_address("dht"));
  return addresses;
}

Result<std::vector<std::string>> cluster_trackers(const std::string& data) {
  TRY(const std::vector<NodeConfig> nodes, nodes_with_port(data, "tracker"));
  std::vector<std::string> urls;
  for (const NodeConfig& node : nodes) {
    Address address = node.service_address("tracker");
    const Address advertised = node.advertised("tracker");
    if (!advertised.host.empty()) address.host = advertised.host;
    if (advertised.port != 0) address.port = advertised.port;
    urls.push_back(fmt::format("http://{}/announce", address.to_string()));
  }
  return urls;
}

/// The peers that the link of a seed at `listening` must name, because no tracker or DHT tells other machines of it.
Result<std::vector<Address>> peers_for_link(const TorrentArguments& arguments, const Address& listening) {
  std::vector<Address> peers;
  const auto is_beyond_loopback = [](const std::string& url) {
    const std::string host = swarm::address_of_url(url).value_or(Address()).host;
    return !is_loopback(host) && host != "localhost";
  };
  const bool is_announced = arguments.no_tracker || !arguments.dht_bootstrap.empty() ||
                            std::ranges::any_of(arguments.make.trackers, is_beyond_loopback);
  if (is_announced || is_loopback(listening.host)) return peers;
  const bool is_wildcard = listening.host == "0.0.0.0" || listening.host == "::";
  for (const std::string& host : is_wildcard ? interface_addresses() : std::vector{listening.host})
    if (peers.size() < link_peers_max) peers.push_back({host, listening.port});
  if (peers.empty())
    return fail(ErrorCode::invalid_argument, "this machine has no IPv4 address for the link: name one in --listen");
  print_error(
      "no tracker is reachable from other machines, so the link names this machine as a peer. Clients that ignore "
      "peers in links, such as aria2, need --tracker URL");
  return peers;
}

class LocalPeer {
 public:
  explicit LocalPeer(const TorrentArguments& arguments) : arguments_(arguments), bar_(!arguments.json) {
    core_.on_signals({SIGINT, SIGTERM}, [this](int) { interrupted_ = true; });
  }

  Result<swarm::Made> make(swarm::Store& store) {
    swarm::MakeProgress progress;
    TaskGroup showing(core_.executor());
    showing.spawn(show_hashing_of(progress));
    auto made = run_task(core_, swarm::make_torrent(store, core_.compute(), arguments_.make, progress), &interrupted_);
    bar_.clear();
    return made ? std::move(*made) : fail(ErrorCode::closed, "interrupted");
  }

  Status open() {
    TRY(tls_, outside_tls(core_, *network_));
    raise_descriptor_limit();
    session_.emplace(
        swarm::PeerPorts{core_.executor(), core_.random(), *network_, core_.datagrams(), core_.compute(), tls_.get()});
    TRY(address_, listen());
    auto seeds = swarm::parse_addresses(arguments_.dht_bootstrap);
    if (!seeds) return fail(ErrorCode::invalid_argument, "--dht-bootstrap {}", seeds.error().message);
    if (seeds->empty()) {
      TRY(*seeds, cluster_dht_nodes(arguments_.data));
    }
    if (seeds->empty()) return {};
    // A peer on loopback asks a DHT beyond it, but is not announced there and answers no queries.
    const bool hidden = is_loopback(address_.host) && !is_loopback(seeds->front().host);
    const std::string any = seeds->front().host.contains(':') ? "::" : "0.0.0.0";
    return session_->join_dht({hidden ? any : address_.host, 0},
                              {.seeds = [all = *seeds] { return all; }, .read_only = hidden});
  }

  /// Where it listens, after open().
  const Address& address() const { return address_; }

  /// `completed` is called once, when the torrent seeds.
  Status run(swarm::TorrentOptions options, bool seeds,
             const std::function<Status(const swarm::TorrentStatus&)>& completed) {
    options.upload_rate = arguments_.upload_rate;
    swarm::Torrent& torrent = session_->add(std::move(options));
    TaskGroup showing(core_.executor());
    showing.spawn(show_progress_of(torrent));
    Status done = run_task(core_, torrent.completion(), &interrupted_)
                      .value_or(fail(ErrorCode::closed, "interrupted: the same command goes on from here"));
    bar_.clear();
    if (done) done = completed(torrent.status());
    if (done && seeds) done = run_task(core_, torrent.failure(), &interrupted_).value_or(Status());
    showing.cancel();
    bar_.clear();
    run_task(core_, leave());
    return done;
  }

 private:
  Result<Address> listen() {
    auto address = swarm::parse_host_and_port(arguments_.listen.empty() ? "127.0.0.1:0" : arguments_.listen);
    if (!address) return fail(ErrorCode::invalid_argument, "--listen takes an address and a port, as in 0.0.0.0:6890");
    Status listening;
    for (int tries = address->port == 0 ? free_port_tries : 1, chosen = address->port; tries > 0; --tries) {
      if (chosen == 0) address->port = static_cast<uint16_t>(core_.random().between(first_free_port, UINT16_MAX));
      listening = session_->listen(*address);
      if (listening) return *address;
    }
    return fail(listening.error());
  }
  Task<bool> leave() {
    co_await session_->leave();
    co_return true;
  }
  Task<void> show_hashing_of(const swarm::MakeProgress& progress) {
    while (bar_.shown()) {
      co_await sleep_for(show_every);
      show_hashing(bar_, progress);
    }
  }
  Task<void> show_progress_of(swarm::Torrent& torrent) {
    while (bar_.shown()) {
      co_await sleep_for(show_every);
      const swarm::TorrentStatus now = torrent.status();
      if (torrent.is_complete())
        bar_.show(1, fmt::format("seeding: {} sent, {}/s, {}; Ctrl-C ends it", byte_words(now.uploaded.bytes),
                                 byte_words(now.uploaded.per_second), plural(now.peers.size(), "peer")));
      else
        show_fetch_progress(bar_, {{"state", now.state},
                                   {"bytes", static_cast<int64_t>(now.bytes)},
                                   {"done", static_cast<int64_t>(now.done)},
                                   {"download_rate", static_cast<int64_t>(now.downloaded.per_second)},
                                   {"connections", static_cast<int64_t>(now.peers.size())},
                                   {"problem", now.problem}});
    }
  }

  const TorrentArguments& arguments_;
  ProgressBar bar_;
  Address address_;
  bool interrupted_ = false;
  RealCore core_;
  const std::unique_ptr<Network> network_ = make_named_network(core_);
  std::unique_ptr<Network> tls_;
  std::optional<swarm::Session> session_;
};

}  // namespace

Status make_local_torrent(TorrentArguments arguments, bool seeds) {
  TRY(std::string path, absolute_path(arguments.subject));
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  arguments.make.name = path.substr(path.rfind('/') + 1);
  if (arguments.make.trackers.empty() && !arguments.no_tracker) {
    TRY(arguments.make.trackers, cluster_trackers(arguments.data));
  }
  const auto store = std::make_shared<LocalStore>(path.substr(0, path.rfind('/')));
  LocalPeer peer(arguments);
  if (seeds) TRY_STATUS(peer.open());
  TRY(swarm::Made made, peer.make(*store));
  if (!seeds) return announce_torrent(arguments, made.metainfo);
  const auto metainfo = std::make_shared<const swarm::Metainfo>(made.metainfo);
  TRY(made.metainfo.link.peers, peers_for_link(arguments, peer.address()));
  return peer.run({.link = metainfo->link, .metainfo = metainfo, .store = store, .complete = true}, true,
                  [&](const swarm::TorrentStatus&) { return announce_torrent(arguments, made.metainfo); });
}

Status get_local_torrent(const TorrentArguments& arguments, swarm::Magnet link,
                         std::shared_ptr<const swarm::Metainfo> metainfo) {
  const std::string folder = arguments.folder.empty() ? "." : arguments.folder, hash = to_hex(link.id());
  if (link.trackers.empty() && link.peers.empty() && link.web_seeds.empty() && arguments.dht_bootstrap.empty() &&
      arguments.listen.empty() && !arguments.keep_seeding) {
    TRY(const std::vector<Address> dht_nodes, cluster_dht_nodes(arguments.data));
    if (dht_nodes.empty())
      return fail(ErrorCode::invalid_argument, "the torrent names no tracker: add --dht-bootstrap or --peer");
  }
  LocalPeer peer(arguments);
  TRY_STATUS(peer.open());
  return peer.run({.link = std::move(link),
                   .metainfo = std::move(metainfo),
                   .store = std::make_shared<LocalStore>(folder),
                   .only = arguments.only,
                   .download_rate = arguments.download_rate},
                  arguments.keep_seeding, [&](const swarm::TorrentStatus& status) {
                    print_fetched(arguments, hash, folder + "/" + status.name, status.bytes);
                    return Status();
                  });
}

}  // namespace asterism
