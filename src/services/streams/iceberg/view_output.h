// Appends the output of a view to an Iceberg table, exactly once.
//
// A commit has whole entries of the view's outbox, and stores the number of the next one in the table. It fails if
// that number has changed since it was read, so neither a repeated write nor a former leader's adds a row twice.
#pragma once

#include "services/streams/flow/flow.pb.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams::iceberg {

/// That the table has each column of the view, by its name and with its type. Errors: datatype_mismatch.
SqlStatus check_takes_view(const Relation& table, const Relation& view);

/// See Flows::write_to_iceberg. The table has the version's schema.
Task<SqlStatus> write_view_output(Tables& tables, std::shared_ptr<const Entry> table, VersionPtr version,
                                  const Entry& view, std::vector<proto::Outgoing> entries, proto::SinkState& state);

}  // namespace asterism::streams::iceberg
