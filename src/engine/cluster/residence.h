// Decides which process is a member: the rules by which a node distinguishes a moved member from a copy of it
// (docs/internals/addresses.md).
#pragma once

#include "engine/cluster/rpc.pb.h"
#include "engine/ports/network.h"
#include "engine/ports/random.h"

namespace asterism {

inline constexpr int earlier_lives_max = 32, former_disks_max = 8, noted_copies_max = 8;

inline Address address_of(const rpc::Residence& residence) {
  return {residence.host(), static_cast<uint16_t>(residence.port())};
}

/// Returns the residence of a process that starts on the disk of `before`, and has found the write-ahead log to end at
/// `log_end`. `before` is empty for a new disk.
rpc::Residence next_residence(const rpc::Residence& before, uint64_t log_end, const Address& address, Random& random);

/// Whether what is `known` of a member proves `claimed` to be a copy: the member has a new disk, or has restarted or
/// written since the copy was taken. Always false at the known address, where only one process can listen.
bool is_outdated(const rpc::Residence& claimed, const rpc::Acquaintance& known);

/// Notes that `claimed` has run at the same time as the member, so that it and its later lives are outdated.
void note_copy(rpc::Acquaintance& known, const rpc::Residence& claimed);

/// Makes `claimed` the member's residence.
void settle(rpc::Acquaintance& known, const rpc::Residence& claimed);

}  // namespace asterism
