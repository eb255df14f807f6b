// The torrents that one node runs: those of the catalog that are complete, and its share of the others.
#pragma once

#include "services/swarms/cluster/tracker.h"
#include "services/swarms/peer/session.h"

namespace asterism::swarms {

class NodeTorrents {
 public:
  NodeTorrents(ServiceContext& context, Catalog& catalog, Tracker& tracker);

  /// `port`: "torrent" or "dht".
  Status listen(std::string_view port, const Address& address);
  void start();
  void stop();
  /// Ends when this node runs what the catalog says now. Errors: those of the catalog.
  Task<Status> catch_up(Instant deadline);
  void report(MetricsPage& page) const;

 private:
  struct Running {
    explicit Running(Executor& executor) : watcher(executor) {}
    uint64_t revision = 0;
    uint32_t restarts = 0;
    bool fetches = false;
    bool is_due = false;  // for a restart
    TaskGroup watcher;
  };

  Task<void> follow();
  bool is_mine(const CatalogEntry& entry) const;
  void stop_outdated();
  Task<Status> run(CatalogEntry entry, Instant deadline);
  Task<void> keep_fetch(CatalogEntry entry, Torrent& torrent);
  Task<void> watch_fetch(CatalogEntry entry, Torrent& torrent, Running& running);
  Task<void> watch_seed(Torrent& torrent, Running& running);
  void wake();
  Bytes status(BytesView id);

  ServiceContext& context_;
  Catalog& catalog_;
  Tracker& tracker_;
  std::optional<Session> session_;
  bool started_ = false, is_due_ = false;
  Semaphore starting_{1};
  WaitQueue due_;
  std::map<Bytes, Running> running_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
