#include "services/swarms/cluster/node_torrents.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "engine/base/retry.h"
#include "engine/base/utf8.h"
#include "engine/runtime/compute.h"
#include "engine/runtime/timeout.h"
#include "services/swarms/cluster/cluster_store.h"
#include "services/swarms/cluster/web_seed.h"
#include "services/swarms/defects.h"
#include "services/swarms/settings.h"

namespace asterism::swarms {

/// Changes are announced by RPC; polling only makes up for a lost one.
constexpr Duration poll_every = 5s, poll_empty_every = 60s, catalog_limit = 5s, catalog_retry = 500ms;
constexpr Duration restart_fetch_after = 3s, first_look_after = 1s, keep_every_max = 60s, verify_every_max = 10s;
constexpr size_t kept_peers_max = 32;
constexpr uint32_t fetch_restarts_max = 3;

NodeTorrents::NodeTorrents(ServiceContext& context, Catalog& catalog, Tracker& tracker)
    : context_(context), catalog_(catalog), tracker_(tracker), tasks_(context.executor) {
  // The settings of other services bring the outside networks too.
  const bool by_names = context.outside != nullptr && context.settings.is_set(torrent_hosts);
  session_.emplace(PeerPorts{context.executor, context.random, by_names ? *context.outside : context.plain_clients,
                             context.datagrams, context.compute, by_names ? context.outside_tls : nullptr, context.log,
                             context.defects, context.memory_bytes, by_names});
  context.member.rpc.handle(method::catch_up, [this](RpcRequest) -> Task<Result<Bytes>> {
    const Instant deadline = context_.executor.now() + catalog_limit;
    // The sender may have created the group a moment ago.
    CO_TRY_STATUS(co_await catalog_.group().create(deadline));
    CO_TRY_STATUS(co_await catch_up(deadline));
    co_return Bytes();
  });
  context.member.rpc.handle(method::status,
                            [this](RpcRequest request) { return finished(Result<Bytes>(status(request.payload))); });
  tracker.set_web_seed([this](HttpExchange& exchange) { return serve_web_seed(*session_, exchange); });
  context.member.liveness.on_change([this](NodeId, bool) { wake(); });
}

void NodeTorrents::wake() {
  is_due_ = true;
  due_.wake_all();
}

Status NodeTorrents::listen(std::string_view port, const Address& address) {
  if (port == "torrent") {
    const auto self = context_.member.cluster.nodes().find(context_.self);
    const bool is_known = self != context_.member.cluster.nodes().end();
    return session_->listen(address, !is_known || !is_this_machine(self->second.client_address("torrent").host));
  }
  const auto seeds = [this] {
    auto all = parse_addresses(context_.settings.text(dht_bootstrap)).value_or(std::vector<Address>());
    for (const NodeInfo* node : catalog_.nodes_with("dht"))
      if (node->id != context_.self) all.push_back({node->host, node->port("dht")});
    return all;
  };
  const auto own_peers = [this](BytesView swarm) {
    const CatalogEntry* entry = catalog_.torrent_of(swarm);
    const Torrent* torrent = entry != nullptr ? session_->find(entry->id) : nullptr;
    const bool is_public = torrent != nullptr && torrent->metainfo() && !torrent->is_private();
    return is_public ? catalog_.endpoints_of(swarm) : std::vector<Bytes>();
  };
  return session_->join_dht(address, {seeds, own_peers});
}

void NodeTorrents::start() {
  started_ = true;
  tasks_.spawn(follow());
}

void NodeTorrents::stop() {
  started_ = false;
  tasks_.cancel();
  running_.clear();
  session_.reset();
}

Task<void> NodeTorrents::follow() {
  while (!catalog_.group().id()) co_await context_.member.news.wait();
  while (true) {
    is_due_ = false;
    const Status done = co_await catch_up(context_.executor.now() + catalog_limit);
    const Duration wait = !done ? catalog_retry : catalog_.view().torrents.empty() ? poll_empty_every : poll_every;
    if (!is_due_) (void)co_await with_timeout(wait, woken(due_));
  }
}

bool NodeTorrents::is_mine(const CatalogEntry& entry) const {
  return std::ranges::count(catalog_.nodes_of(entry), context_.self) > 0;
}

void NodeTorrents::stop_outdated() {
  for (auto each = running_.begin(); each != running_.end();) {
    const Bytes id = each->first;
    const auto entry = catalog_.view().torrents.find(id);
    const bool listed = entry != catalog_.view().torrents.end();
    if (listed && entry->second.revision == each->second.revision && is_mine(entry->second)) {
      // Another node has completed the fetch.
      each->second.is_due |= entry->second.complete && each->second.fetches && !session_->find(id)->is_complete();
      ++each;
      continue;
    }
    each = running_.erase(each);
    if (listed || !context_.defects.has(defect::serve_stopped_torrents)) session_->remove(id);
  }
}

Task<Status> NodeTorrents::catch_up(Instant deadline) {
  CO_TRY_STATUS(co_await catalog_.refresh(deadline));
  if (!started_) co_return Status();
  stop_outdated();
  const auto turn = co_await starting_.acquire();
  std::vector<CatalogEntry> due;
  for (const auto& [id, entry] : catalog_.view().torrents)
    if (const auto found = running_.find(id); (found == running_.end() || found->second.is_due) && is_mine(entry))
      due.push_back(entry);
  Status all;
  for (CatalogEntry& entry : due)
    if (Status begun = co_await run(std::move(entry), deadline); !begun) all = std::move(begun);
  co_return all;
}

Task<Status> NodeTorrents::run(CatalogEntry entry, Instant deadline) {
  TorrentOptions options{.complete = entry.complete,
                         .only = entry.only,
                         .upload_rate = entry.upload_rate,
                         .download_rate = entry.download_rate,
                         .repairs = entry.repairs && !entry.complete};
  CO_TRY(options.link, catalog_.link_of(entry));
  for (const Bytes& peer : entry.peers) expand_all(peer, std::max(peer.size(), endpoint_v4_bytes), options.link.peers);
  if (entry.metainfo_bytes > 0) {
    CO_TRY(StoredTorrent stored, co_await catalog_.read_torrent(entry.id, deadline));
    auto parse = [file = std::move(stored.metainfo)] { return parse_metainfo(file); };
    CO_TRY(Metainfo metainfo, co_await run_computation(context_.compute, 100us, std::move(parse)));
    options.metainfo = std::make_shared<const Metainfo>(std::move(metainfo));
    options.stamps = std::move(stored.stamps);
  }
  const CatalogEntry* latest = catalog_.torrent_of(entry.id);
  if (!started_ || latest == nullptr || latest->revision != entry.revision) co_return Status();
  options.store = std::make_shared<ClusterStore>(*context_.neighbours.files, context_.clock, entry.owner, entry.folder);
  // The cluster's tracker knows the nodes from the catalog, and is asked without a connection.
  if (std::erase_if(options.link.trackers, [this](const auto& url) { return catalog_.is_own_tracker(url); }) > 0)
    options.more_peers = [this, id = entry.id] { return tracker_.peers_of(id); };
  Running& running = running_.try_emplace(entry.id, context_.executor).first->second;
  running.watcher.cancel();
  running.revision = entry.revision;
  running.fetches = !entry.complete;
  running.is_due = false;
  Torrent& torrent = session_->add(std::move(options));
  if (running.fetches) {
    running.watcher.spawn(keep_fetch(entry, torrent));
    running.watcher.spawn(watch_fetch(std::move(entry), torrent, running));
  } else {
    running.watcher.spawn(watch_seed(torrent, running));
  }
  co_return Status();
}

/// Stores the metainfo and the peers of a fetch, which a restart would forget.
Task<void> NodeTorrents::keep_fetch(CatalogEntry entry, Torrent& torrent) {
  bool has_metainfo = entry.metainfo_bytes > 0;
  Backoff pauses(first_look_after, keep_every_max);
  Instant peers_due_at;
  while (!torrent.is_complete() && !torrent.has_failed()) {
    co_await sleep_for(first_look_after);
    command::KeepFetch keep{.id = entry.id, .revision = entry.revision};
    for (const Peer* peer : torrent.peers())
      if (peer->listens_at() && keep.peers.size() < kept_peers_max) keep.peers.push_back(compact(*peer->listens_at()));
    const auto is_new = [&](const Bytes& peer) { return std::ranges::count(entry.peers, peer) == 0; };
    const bool has_new_peers = context_.executor.now() >= peers_due_at && std::ranges::any_of(keep.peers, is_new);
    const bool has_new_metainfo = !has_metainfo && torrent.metainfo();
    if (!has_new_peers && !has_new_metainfo) continue;
    if (has_new_metainfo) keep.stored = StoredTorrent{.metainfo = torrent.metainfo()->encode()}.encode();
    const auto kept = co_await catalog_.group().propose(encode_command(keep), context_.executor.now() + catalog_limit);
    // The fetch has ended, or the catalog is full, which watch_fetch() reports.
    if (!kept && !may_pass(kept.error())) co_return;
    if (!kept) continue;
    has_metainfo |= has_new_metainfo;
    entry.peers = std::move(keep.peers);
    // Each change makes all nodes read the catalog again, and a large swarm always has new peers.
    peers_due_at = context_.executor.now() + pauses.next();
  }
}

/// Restarts a seed that has failed, once its files are right again.
Task<void> NodeTorrents::watch_seed(Torrent& torrent, Running& running) {
  (void)co_await torrent.failure();
  for (Backoff pauses(first_look_after, verify_every_max);;) {
    co_await sleep_for(pauses.next());
    if (co_await torrent.verify_files()) break;
  }
  running.is_due = true;
  wake();
}

Task<void> NodeTorrents::watch_fetch(CatalogEntry entry, Torrent& torrent, Running& running) {
  if (!co_await torrent.completion()) {
    // A node that fetched the same torrent for a moment may have been in the way.
    if (++running.restarts > fetch_restarts_max) co_return;
    co_await sleep_for(restart_fetch_after);
    running.is_due = true;
  } else {
    const std::shared_ptr<const Metainfo> metainfo = torrent.metainfo();
    ClusterStore store(*context_.neighbours.files, context_.clock, entry.owner, entry.folder);
    StoredTorrent stored{.metainfo = metainfo->encode()};
    // Without the stamps a repeated request hashes the files again.
    if (auto stamps = co_await store.stamps(*metainfo, entry.only)) stored.fetched_stamps = std::move(*stamps);
    const Bytes command =
        encode_command(command::CompleteTorrent{.id = entry.id, .revision = entry.revision, .stored = stored.encode()});
    while (true) {
      const auto noted = co_await catalog_.group().propose(command, context_.executor.now() + catalog_limit);
      if (noted || noted.error().code == ErrorCode::not_found) break;
      if (!may_pass(noted.error())) co_return torrent.report(noted.error());
      co_await sleep_for(catalog_retry);
    }
    for (const NodeId node : catalog_.nodes_up_with("torrent"))
      if (node != context_.self) context_.member.rpc.send(node, method::catch_up, "");
    running.watcher.spawn(watch_seed(torrent, running));
  }
  wake();
}

/// By hash. With an id: of that torrent only, and with its peers.
Bytes NodeTorrents::status(BytesView id) {
  boost::json::object all;
  for (const auto& [each, running] : running_) {
    if (!id.empty() && each != id) continue;
    const TorrentStatus shown = session_->find(each)->status();
    boost::json::array peers;
    for (size_t i = 0; !id.empty() && i < shown.peers.size(); ++i) {
      const TorrentStatus::PeerRow& peer = shown.peers[i];
      peers.push_back({{"node", context_.member.cluster.name_of(context_.self)},
                       {"address", peer.address},
                       {"client", peer.client},
                       {"encrypted", peer.encrypted},
                       {"transport", peer.utp ? "utp" : "tcp"},
                       {"pieces", peer.pieces},
                       {"upload_rate", peer.upload_rate},
                       {"download_rate", peer.download_rate}});
    }
    all[to_hex(each)] = {{"name", shown.name},
                         {"state", shown.state},
                         {"problem", to_utf8(shown.problem)},
                         {"notes", boost::json::array(shown.notes.begin(), shown.notes.end())},
                         {"bytes", shown.bytes},
                         {"done", shown.done},
                         {"pieces", shown.pieces},
                         {"map", shown.map},
                         {"uploaded", shown.uploaded.bytes},
                         {"downloaded", shown.downloaded.bytes},
                         {"upload_rate", shown.uploaded.per_second},
                         {"download_rate", shown.downloaded.per_second},
                         {"connections", shown.peers.size()},
                         {"peers", std::move(peers)}};
  }
  return boost::json::serialize(all);
}

void NodeTorrents::report(MetricsPage& page) const {
  if (!session_) return;
  const PeerContext& peers = session_->context();
  page.gauge("asterism_torrent_running", "Torrents that this node seeds or fetches.",
             static_cast<double>(running_.size()));
  page.gauge("asterism_torrent_connections", "Connections to peers.", static_cast<double>(peers.connections));
  page.counter("asterism_torrent_sent_bytes_total", "Bytes of pieces sent to peers.", peers.counters.uploaded);
  page.counter("asterism_torrent_received_bytes_total", "Bytes of pieces received.", peers.counters.downloaded);
  page.counter("asterism_torrent_wrong_pieces_total", "Pieces with a wrong hash.", peers.counters.wrong_pieces);
  page.counter("asterism_torrent_dropped_peers_total", "Peers dropped for breaking a rule or for silence.",
               peers.counters.dropped_peers);
  page.gauge("asterism_dht_contacts", "Nodes in the DHT's routing table.",
             peers.dht != nullptr ? static_cast<double>(peers.dht->contacts()) : 0);
}

}  // namespace asterism::swarms
