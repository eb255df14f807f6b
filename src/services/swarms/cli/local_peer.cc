#include "services/swarms/cli/local_peer.h"

#include "engine/ports/loopback.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/machine.h"
#include "engine/runtime/real/named_datagrams.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/timeout.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/command/server.h"
#include "services/swarms/cli/fetch_report.h"
#include "services/swarms/cli/local_store.h"
#include "services/swarms/peer/session.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/wire/endpoint.h"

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
    return !swarms::is_this_machine(swarms::address_of_url(url).value_or(Address()).host);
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

/// The wildcard address if the link or the DHT leads to other machines, so that their peers can fetch from this one.
std::string host_for_fetch(const swarms::Magnet& link, std::vector<Address> sources) {
  for (const std::string& url : link.trackers)
    if (const auto tracker = swarms::address_of_url(url)) sources.push_back(*tracker);
  sources.insert(sources.end(), link.peers.begin(), link.peers.end());
  std::erase_if(sources, [](const Address& source) { return swarms::is_this_machine(source.host); });
  if (sources.empty()) return "127.0.0.1";
  return std::ranges::all_of(sources, [](const Address& source) { return source.host.contains(':'); }) ? "::"
                                                                                                       : "0.0.0.0";
}

/// Errors: invalid_argument if nothing could ever tell of a peer.
Status check_has_sources(const TorrentArguments& arguments, const swarms::Magnet& link) {
  if (!link.trackers.empty() || !link.peers.empty() || !link.web_seeds.empty()) return {};
  if (!arguments.dht_bootstrap.empty() || !arguments.listen.empty() || arguments.keep_seeding) return {};
  TRY(const std::vector<Address> dht_nodes, cluster_dht_nodes(arguments.data));
  if (!dht_nodes.empty()) return {};
  return fail(ErrorCode::invalid_argument, "the torrent names no tracker: add --dht-bootstrap or --peer");
}

class LocalPeer {
 public:
  explicit LocalPeer(const TorrentArguments& arguments) : arguments_(arguments), bar_(!arguments.json) {
    core_.on_signals({SIGINT, SIGTERM}, [this](int) { interrupted_ = true; });
  }

  Result<swarms::Made> make(swarms::Store& store) {
    swarms::MakeProgress progress;
    TaskGroup showing(core_.executor());
    showing.spawn(show_hashing_of(progress));
    auto made = run_task(core_, swarms::make_torrent(store, core_.compute(), arguments_.make, progress), &interrupted_);
    bar_.clear();
    return made ? std::move(*made) : fail(ErrorCode::closed, "interrupted");
  }

  /// `fetched`: the link of a fetch that shares its pieces; else null.
  Status open(const swarms::Magnet* fetched = nullptr) {
    TRY(tls_, outside_tls(core_, *network_));
    raise_descriptor_limit();
    session_.emplace(swarms::PeerPorts{.executor = core_.executor(),
                                       .random = core_.random(),
                                       .network = *network_,
                                       .datagrams = *datagrams_,
                                       .compute = core_.compute(),
                                       .tls = tls_.get(),
                                       .knows_names = true});
    auto seeds = swarms::parse_addresses(arguments_.dht_bootstrap);
    if (!seeds) return fail(ErrorCode::invalid_argument, "--dht-bootstrap {}", seeds.error().message);
    if (seeds->empty()) {
      TRY(*seeds, cluster_dht_nodes(arguments_.data));
    }
    TRY(address_, listen(fetched != nullptr ? host_for_fetch(*fetched, *seeds) : "127.0.0.1"));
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
  Status run(swarms::TorrentOptions options, bool seeds, const std::function<Status(swarms::Torrent&)>& completed) {
    options.upload_rate = arguments_.upload_rate.value_or(0);
    swarms::Torrent& torrent = session_->add(std::move(options));
    FetchReport report(bar_, core_.executor().now());
    TaskGroup showing(core_.executor());
    showing.spawn(show_progress_of(torrent, report));
    Status done = run_task(core_, completion_in_time(torrent), &interrupted_)
                      .value_or(fail(ErrorCode::closed, "interrupted: the same command goes on from here"));
    if (!done && done.error().code == ErrorCode::timeout)
      done = fail(report.timed_out(arguments_.time_limit(), "the same command goes on from here"));
    bar_.clear();
    if (done) done = completed(torrent);
    if (done && seeds) done = run_task(core_, torrent.failure(), &interrupted_).value_or(Status());
    showing.cancel();
    bar_.clear();
    run_task(core_, leave());
    return done;
  }

 private:
  Task<Status> completion_in_time(swarms::Torrent& torrent) {
    co_return co_await with_timeout(arguments_.time_limit(), torrent.completion());
  }
  Result<Address> listen(std::string usual_host) {
    auto address =
        arguments_.listen.empty() ? Address{std::move(usual_host), 0} : swarms::parse_host_and_port(arguments_.listen);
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
  Task<void> show_hashing_of(const swarms::MakeProgress& progress) {
    while (bar_.shown()) {
      co_await sleep_for(show_every);
      show_hashing(bar_, progress);
    }
  }
  Task<void> show_progress_of(swarms::Torrent& torrent, FetchReport& report) {
    while (true) {
      co_await sleep_for(show_every);
      const swarms::TorrentStatus now = torrent.status();
      if (torrent.is_complete()) {
        for (const std::string& problem : now.source_problems) report.tell_once(problem);
        bar_.show(1, fmt::format("seeding: {} sent, {}/s, {}; Ctrl-C ends it", byte_words(now.uploaded.bytes),
                                 byte_words(now.uploaded.per_second), plural(now.peers.size(), "peer")));
        continue;
      }
      report.show({{"state", now.state},
                   {"bytes", static_cast<int64_t>(now.bytes)},
                   {"done", static_cast<int64_t>(now.done)},
                   {"download_rate", static_cast<int64_t>(now.downloaded.per_second)},
                   {"connections", static_cast<int64_t>(now.peers.size())},
                   {"problem", now.problem}},
                  core_.executor().now());
    }
  }

  const TorrentArguments& arguments_;
  ProgressBar bar_;
  Address address_;
  bool interrupted_ = false;
  RealCore core_;
  const std::unique_ptr<Network> network_ = make_named_network(core_);
  const std::unique_ptr<Datagrams> datagrams_ = make_named_datagrams(core_, core_.datagrams());
  std::unique_ptr<Network> tls_;
  std::optional<swarms::Session> session_;
};

}  // namespace

Status make_local_torrent(TorrentArguments arguments, bool seeds) {
  TRY(std::string path, absolute_path(arguments.subject));
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  arguments.make.name = path.substr(path.rfind('/') + 1);
  if (arguments.make.trackers.empty() && !arguments.no_tracker) {
    TRY(arguments.make.trackers, cluster_trackers(arguments.data));
  }
  const std::string folder = path.substr(0, path.rfind('/'));
  LocalStore hashed(folder);
  LocalPeer peer(arguments);
  if (seeds) TRY_STATUS(peer.open());
  TRY(swarms::Made made, peer.make(hashed));
  if (!seeds) return announce_torrent(arguments, made.metainfo);
  const auto metainfo = std::make_shared<const swarms::Metainfo>(made.metainfo);
  TRY(made.metainfo.link.peers, peers_for_link(arguments, peer.address()));
  const auto store = std::make_shared<LocalStore>(folder + made.subfolder);
  return peer.run({.link = metainfo->link, .metainfo = metainfo, .store = store, .complete = true}, true,
                  [&](swarms::Torrent&) { return announce_torrent(arguments, made.metainfo); });
}

Status show_linked_torrent(const TorrentArguments& arguments, swarms::Magnet link) {
  TRY_STATUS(check_has_sources(arguments, link));
  LocalPeer peer(arguments);
  TRY_STATUS(peer.open());
  return peer.run({.link = std::move(link), .wants_metainfo_only = true}, false,
                  [&](swarms::Torrent& torrent) { return print_torrent(arguments, *torrent.metainfo()); });
}

Status get_local_torrent(const TorrentArguments& arguments, swarms::Magnet link,
                         std::shared_ptr<const swarms::Metainfo> metainfo) {
  const std::string folder = arguments.folder.empty() ? "." : arguments.folder, hash = to_hex(link.id());
  TRY_STATUS(check_has_sources(arguments, link));
  LocalPeer peer(arguments);
  TRY_STATUS(peer.open(&link));
  return peer.run({.link = std::move(link),
                   .metainfo = std::move(metainfo),
                   .store = std::make_shared<LocalStore>(folder),
                   .only = arguments.only,
                   .download_rate = arguments.download_rate.value_or(0),
                   .keeps_borders = arguments.keep_seeding,
                   .repairs = arguments.repair},
                  arguments.keep_seeding, [&](swarms::Torrent& torrent) {
                    const swarms::TorrentStatus status = torrent.status();
                    for (const std::string& note : status.notes) print_error(printable(note));
                    print_fetched(arguments, hash, folder + "/" + status.name, status.bytes);
                    return Status();
                  });
}

}  // namespace asterism
