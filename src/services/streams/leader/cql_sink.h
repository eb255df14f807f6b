// Writes a view's changes to its CQL table, for the view's owner. The arguments must outlive the tasks.
#pragma once

#include "front/service/neighbours.h"
#include "services/streams/catalog/catalog.pb.h"
#include "services/streams/flow/flow.pb.h"

namespace asterism::streams {

/// As in proto::Sink.
struct CqlFit {
  std::vector<uint32_t> converted{};
  std::vector<proto::KeyForm> key_forms{};
};

/// That the table exists with the view's columns and key. Errors: invalid_argument, and
/// those of TableAccess.
Task<Result<CqlFit>> check_cql_table(TableAccess& tables, const proto::Definition& view);
/// A statement that CQL finds invalid is no error: its reason is added to `refusals`.
Task<Status> write_cql_row(TableAccess& tables, const proto::Definition& view, const proto::Outgoing::Record& record,
                           int64_t time_us, std::vector<std::string>& refusals);

}  // namespace asterism::streams
