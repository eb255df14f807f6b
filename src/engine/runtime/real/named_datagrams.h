// UDP to servers that have names.
#pragma once

#include "engine/ports/datagrams.h"
#include "engine/runtime/real/core.h"

namespace asterism {

/// `datagrams`, but that send() also takes a name, which the system looks up in the socket's family. A datagram to an
/// unknown name is lost. Both arguments must outlive the result and its sockets.
std::unique_ptr<Datagrams> make_named_datagrams(RealCore& core, Datagrams& datagrams);

}  // namespace asterism
