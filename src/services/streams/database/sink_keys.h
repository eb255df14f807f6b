// Reads the keys that exist in a view's sink, which is a table of a database or hashes in the keys service.
#pragma once

#include "services/streams/database/flow_client.h"

namespace asterism::streams {

/// Whether the view has such a sink, and the sink has a key.
bool has_readable_sink(const proto::Definition& view);

// These functions read as the view's owner. The arguments must outlive the tasks.

/// Whether the sink has any row. Also false if the read fails or takes more than a second.
Task<bool> sink_has_rows(const ServiceContext& context, const proto::Definition& view);
/// Makes the view's flow delete the sink's keys for which the view has no row, and write all the view's rows again.
/// Returns how many keys were left alone, because no row of the view could have them. Errors: feature_not_supported;
/// serialization_failure from Write.Reconciliation, if the view holds output.
Task<SqlResult<uint64_t>> reconcile_sink(const ServiceContext& context, FlowClient& client, const Entry& view);

}  // namespace asterism::streams
