// Finds the stored tables and views whose plans give other answers than their SQL does today, and plans them again.
// Pure. See docs/internals/streams.md#migration.
#pragma once

#include "services/streams/catalog/changes.h"

namespace asterism::streams {

/// The error for a view that must keep its plan, because a new one could lose rows or change its meaning.
std::unexpected<SqlError> cannot_migrate(std::string_view reason);

/// Returns the statement that replaces the entry, or none if its plan is current or its text no longer binds. A plan
/// contains those of the plain views and the upserting tables that it reads, so these must be migrated first. It needs
/// the stack of bind(). Errors: those of cannot_migrate().
SqlResult<std::optional<statement::Create>> plan_again(const Schema& schema, const Entry& old);

/// Gives a plain view or a table the plan of `renewed`. Errors: undefined_table, if `old` has changed meanwhile.
SqlResult<proto::CatalogChange> plan_in_place(const Schema& schema, const Entry& old, const Relation& renewed);

}  // namespace asterism::streams
