// The parts of tables on one member, put together.
#pragma once

#include "base/metrics.h"
#include "cluster/member.h"
#include "datastore/anti_entropy.h"
#include "datastore/coordinator.h"
#include "datastore/index/keeper.h"
#include "datastore/index/search_service.h"
#include "datastore/mover.h"
#include "datastore/table_backup.h"
#include "datastore/view/keeper.h"
#include "gateway/service.h"

namespace asterism::datastore {

/// Made between Member::open() and Member::start(); registers the schema and the RPC handlers of tables.
struct TableParts {
  /// Ids and defects come from the member.
  struct Options {
    CoordinatorOptions coordinator{};
    PurgerOptions purger{};
    AntiEntropyOptions repair{};
  };

  /// Both must outlive it.
  TableParts(Member& member, Replica& replica, Options options);
  /// Copies from the other replicas what this one had lost by `lost_by`. Errors: as AntiEntropy::rebuild().
  Task<Status> rebuild(Instant lost_by, Instant deadline);
  void report(MetricsPage& page);
  Holdings holdings() const;

  Replica& replica;
  Schema schema;
  ReplicaService service;
  Hints hints;
  PaxosAcceptor acceptor;
  CounterLeader counter_leader;
  Coordinator coordinator;
  Purger purger;
  AntiEntropy anti_entropy;
  Mover mover;
  TableBackup backup;
  SearchService searches;
  IndexKeeper index_keeper;
  ViewWriter view_writer;
  ViewKeeper view_keeper;
};

}  // namespace asterism::datastore
