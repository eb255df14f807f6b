// Slows the primary's writers to the rate of the group, since each commit waits for all WAL before it.
#pragma once

#include "services/databases/server/wal_receiver.h"

namespace asterism::databases {

/// Runs until the server ends. Throttling costs nothing while the group keeps up.
Task<Status> throttle_writers(Postmaster& server, const WalReceiver& wal);

}  // namespace asterism::databases
