// Proposes a command to the metadata log that does no harm twice, such as the creation of a group.
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

/// Proposes again if the leader changes before the outcome is known. Errors: those of MetadataService::propose.
inline Task<Status> propose_idempotent(Member& member, std::string section, Bytes command, Instant deadline) {
  for (;; co_await sleep_for(10ms)) {
    const Result<Bytes> outcome = co_await member.metadata.propose(section, command, deadline);
    if (outcome) co_return Status{};
    if (outcome.error().code != ErrorCode::closed || member.ports.executor.now() >= deadline)
      co_return fail(outcome.error());
  }
}

}  // namespace asterism
