// Routes cancel requests. A request may arrive at another core of the machine than its session's connection.
#pragma once

#include "front/postgres/wire.h"
#include "services/streams/postgres/shared.h"

namespace asterism::streams::postgres {

/// Registers the handler for other cores. `shared` must outlive the node's calls.
void serve_cancellations(Shared& shared);
/// Cancels the statement of the session with this key, if this machine has it. Returns when the session has been told.
Task<void> cancel_on_machine(Shared& shared, postgres_wire::CancelKey key);

}  // namespace asterism::streams::postgres
