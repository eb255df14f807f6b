// Finds the queues that get a message. Pure.
#pragma once

#include <span>

#include "services/queues/routing/topology.h"

namespace asterism::queues {

/// The ids of queues by their names. 0: whichever queue has the name, if any.
using Targets = std::map<Bytes, uint64_t>;

/// Through bindings between exchanges and through alternate exchanges; each exchange is passed once. None if the
/// exchange does not exist. `headers` may be null.
Targets route(const VirtualHost& host, BytesView exchange, std::span<const Bytes> keys, const FieldTable* headers);

/// Errors: invalid_argument, if a binding of a headers exchange cannot have them.
Status check_header_arguments(const FieldTable& arguments);

}  // namespace asterism::queues
