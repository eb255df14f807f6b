// What CREATE, DROP, ALTER and REFRESH do to the catalog. Pure.
#pragma once

#include "stream/catalog/schema.h"
#include "stream/sql/statement.h"

namespace asterism::stream {

/// The entry of a relation that a statement was bound to. Errors: undefined_table, if that is gone.
SqlResult<const Entry*> entry_of(const Schema& schema, const Relation& relation);
/// "materialized view"
std::string_view kind_name(Relation::Kind kind);

/// Puts one definition. A materialized view gets the flow of what it reads; a view that lies in another flow is
/// computed again within its plan. Errors: duplicate_table, undefined_table, statement_too_complex, and those of the
/// options.
SqlResult<proto::CatalogChange> plan_create(const Schema& schema, const statement::Create& create, std::string owner);
/// It ignores missing names if the statement allows them. Errors: undefined_table, wrong_object_type,
/// dependent_objects_still_exist.
SqlResult<proto::CatalogChange> plan_drop(const Schema& schema, const statement::Drop& drop);
/// Errors: undefined_table, duplicate_table.
SqlResult<proto::CatalogChange> plan_rename(const Schema& schema, const statement::Rename& rename);
/// Gives new stores to these views and to all that read them, so that they are filled again. Errors:
/// object_not_in_prerequisite_state, if one has a sink.
SqlResult<proto::CatalogChange> plan_refill(const Schema& schema, const std::vector<RelationId>& views);

}  // namespace asterism::stream
