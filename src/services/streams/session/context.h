// What all sessions of a node share.
#pragma once

#include "engine/ports/compute.h"
#include "engine/ports/random.h"
#include "engine/runtime/channel.h"
#include "engine/storage/scratch_folder.h"
#include "front/access/audit.h"
#include "front/clients/memory_share.h"
#include "services/streams/database/database.h"
#include "services/streams/session/limits.h"
#include "services/streams/session/transaction_gate.h"

namespace asterism::streams::session {

/// It must outlive its sessions. Used by one core.
struct Context {
  Database& database;
  Executor& executor;
  Compute& compute;
  Random& random;
  /// What a query holds before it spills.
  uint64_t query_bytes = 0;
  std::shared_ptr<ScratchFolder> scratch;
  /// What a query's files must leave free of the disk now.
  std::function<uint64_t()> disk_bytes_of_others = [] { return uint64_t{0}; };
  Audit audit{};
  MemoryShare memory{held_bytes_max};
  TransactionGate large_transactions{executor};
  /// Shared, because a computation keeps its query's turn, and may outlive the context.
  std::shared_ptr<Semaphore> large_queries = std::make_shared<Semaphore>(large_queries_max);
  std::shared_ptr<Semaphore> scans = std::make_shared<Semaphore>(scans_max);
  std::shared_ptr<Semaphore> threads = std::make_shared<Semaphore>(statement_threads_max);
  /// For what may outlive the context, and must then start no computation.
  std::shared_ptr<Compute*> compute_while_open = std::make_shared<Compute*>(&compute);
};

inline std::unexpected<SqlError> node_lacks_memory() {
  return sql_error(sqlstate::out_of_memory, "the sessions of this node hold more than {} bytes", held_bytes_max);
}

/// Sets what a holder counts against Context::memory. Errors: out_of_memory.
inline SqlStatus hold(MemoryShare::Hold& holder, uint64_t bytes) {
  const bool grows = bytes > holder.bytes();
  holder.set(bytes);
  if (grows && bytes > unchecked_bytes_max && holder.share_is_at_limit()) return node_lacks_memory();
  return {};
}

/// Runs pure work on another thread, once one of Context::threads is free. The work owns all that it touches: see
/// run_computation(). Destroying the task stops the work's WorkMeter.
Task<SqlStatus> compute(Context& context, std::move_only_function<SqlStatus()> work);
/// Runs pure work on the core. Yields none if the work was stopped at core_work_max.
Task<std::optional<SqlStatus>> try_on_core(std::move_only_function<SqlStatus()> work);
/// Drops the reference on another thread, because freeing millions of objects would hold the core. The data must be
/// pure, as that of a computation.
void release_off_core(Context& context, std::shared_ptr<const void> data);

}  // namespace asterism::streams::session
