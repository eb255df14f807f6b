// The parts of tables on one member, put together.
#pragma once

#include "engine/base/metrics.h"
#include "engine/cluster/member.h"
#include "front/service/service.h"
#include "services/tables/coordinator/anti_entropy.h"
#include "services/tables/coordinator/coordinator.h"
#include "services/tables/coordinator/mover.h"
#include "services/tables/index/keeper.h"
#include "services/tables/index/search_service.h"
#include "services/tables/replica/table_backup.h"
#include "services/tables/view/keeper.h"

namespace asterism::tables {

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

}  // namespace asterism::tables
