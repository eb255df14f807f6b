// The rows of other services: opening their sources and sinks, and making SQL's rows of them.
#pragma once

#include "front/feeds/change_log.h"
#include "front/service/service.h"
#include "services/streams/catalog/schema.h"
#include "services/streams/source/sink_fit.h"
#include "services/streams/types/error.h"

namespace asterism::streams {

/// Null if this program lacks the service, and for the lists of the cluster itself.
Feeds* feeds_of(const ServiceContext& context, proto::Outside::Service service);
/// Null if this program lacks the databases.
ChangeLogs* change_logs_of(const ServiceContext& context);
/// The lists of the cluster's nodes and groups.
Feeds::AllKnown cluster_lists();

// The context and the definitions must outlive the tasks. Errors: those of Feeds; unsupported (no such service).
Task<Result<std::unique_ptr<FeedSource>>> open_outside(const ServiceContext& context, const proto::Outside& outside,
                                                       std::string user, std::vector<std::string> columns);
/// The source reads a log.
Task<Result<std::unique_ptr<LoggedTable>>> open_logged(ChangeLogs& logs, const Entry& source, std::string user,
                                                       std::vector<std::string> columns);
/// `writer` replaces the view's own unless it is 0.
Task<Result<std::unique_ptr<FeedSink>>> open_outside_sink(const ServiceContext& context, const proto::Definition& view,
                                                          uint64_t writer = 0);
/// check_no_loop() with the tables that the names in databases stand for now. The view is in the schema. Errors also:
/// those of Feeds that may pass.
Task<SqlStatus> check_no_loop_now(const ServiceContext& context, const Schema& schema, const Entry& view);
/// How the view fits the present table of its sink. Keys and queues take all rows as they are.
Task<Result<SinkFit>> fit_outside_sink(const ServiceContext& context, const Entry& view);

/// Those that the table's columns have in a source of this shape.
Origins origins_in(const FeedShape& shape, const Relation& table);
/// A warning if a needed column has another origin than when the table was declared. Otherwise it is empty.
std::string changed_types(const FeedShape& shape, const Relation& table, const std::vector<bool>& needed);
/// That the view compares columns as their sources do now. `origins` has those of origins_in() for its inputs in other
/// services. Errors: feature_not_supported.
SqlStatus check_comparisons(const Schema& schema, const Relation& view, const std::map<RelationId, Origins>& origins);
/// Gives a table the source's hidden columns, its lookup key and its origins, and all its columns if it declares none.
/// Errors: undefined_column, duplicate_column, invalid_table_definition.
SqlStatus take_shape(const FeedShape& shape, Relation& table);
/// That the source still has the needed columns. An undeclared table's must have their types too. Errors:
/// invalid_argument.
Status check_shape(const FeedShape& shape, const Entry& source, const std::vector<bool>& needed);
/// The needed columns, and the lookup key, by which an error names its row.
std::vector<std::string> columns_to_read(const Relation& source, const std::vector<bool>& needed);

}  // namespace asterism::streams
