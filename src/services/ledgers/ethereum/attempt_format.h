// The format in which an Attempt passes through the consensus group, which carries only Result<Bytes>.
//
// An Unknown is the error not_found whose message is "unknown of the other chain: " followed by the Unknown's record
// (record.h). Other outcomes and errors pass unchanged. Released nodes send this format and replicas store it as the
// outcome of commands, so it must not change.
#pragma once

#include "services/ledgers/ethereum/forked_state.h"

namespace asterism::ledgers {

Result<Bytes> encode_attempt(Result<Attempt> attempt);
Result<Attempt> decode_attempt(Result<Bytes> outcome);

}  // namespace asterism::ledgers
