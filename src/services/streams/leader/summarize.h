// Summarizes a partition, usually one of this node, for a flow that any node may lead.
#pragma once

#include "services/streams/flow/flows.h"

namespace asterism::streams {

/// Reads records from the request's first offset on, for about a second at most. Stores nothing, so a request may be
/// retried or lost. After any error the flow's leader reads these records itself, and handles the cause.
Task<Result<proto::Summary>> summarize_partition(Flows& flows, uint64_t catalog_version,
                                                 proto::Request::Summarize request);

}  // namespace asterism::streams
