// Appends the output of a view to an Iceberg table, exactly once.
//
// A commit contains whole entries of the view's outbox, and stores the next entry's number in the table. It fails if
// that number has changed since it was read, so neither a retry nor a former leader adds a row twice.
#pragma once

#include "services/streams/flow/flow.pb.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams::iceberg {

/// Checks that the table has each column of the view, with the same name and type. Errors: datatype_mismatch.
SqlStatus check_takes_view(const Relation& table, const Relation& view);

/// Implements Flows::write_to_iceberg. The table must have the version's schema.
Task<SqlStatus> write_view_output(Tables& tables, std::shared_ptr<const Entry> table, VersionPtr version,
                                  const Entry& view, std::vector<proto::Outgoing> entries, proto::SinkState& state);

}  // namespace asterism::streams::iceberg
