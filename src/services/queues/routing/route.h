// Finds the queues that get a message. Pure.
#pragma once

#include <span>

#include "services/queues/routing/topology.h"

namespace asterism::queues {

/// The ids of queues by their names. 0: whichever queue has the name, if any.
using Targets = std::map<Bytes, uint64_t>;

/// Through bindings between exchanges and through alternate exchanges; each exchange is passed once. None if the
/// exchange does not exist. `headers` may be null. `message`: encoded, for exchanges that hash a property. `delayed`
/// gets the queues that were reached through a delayed exchange.
Targets route(const VirtualHost& host, BytesView exchange, std::span<const Bytes> keys, const FieldTable* headers,
              BytesView message = {}, std::set<Bytes>* delayed = nullptr);

/// Errors: invalid_argument, if a binding of a headers exchange cannot have them.
Status check_header_arguments(const FieldTable& arguments);

}  // namespace asterism::queues
