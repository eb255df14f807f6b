// The lines in which the blocked clients of all nodes wait. A place holds no element: it only makes later clients leave
// one, and they overtake a client that does not come for it. Pure.
#pragma once

#include "services/keys/commands/call.h"

namespace asterism::keys::waiters {

/// Gives the client a place at the end of the line of each key, and returns its ticket.
Result<uint64_t> join(Keyspace& keys, uint32_t database, const Block& block);
/// Does nothing for a ticket that has no place.
Status leave(Keyspace& keys, uint64_t ticket);
/// Whether the command may take from this key, which has enough for so many clients. If not, it must block.
Result<bool> has_turn(Call& call, BytesView name, BytesView line, uint64_t enough_for);

}  // namespace asterism::keys::waiters
