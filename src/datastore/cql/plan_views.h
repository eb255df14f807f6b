// CREATE, ALTER and DROP MATERIALIZED VIEW as commands of the metadata log.
#pragma once

#include "datastore/cql/plan_schema.h"

namespace asterism::cql {

/// The statement must have no bind markers.
Answer<SchemaStep> make_view_step(const CreateView& statement, const datastore::Schema& schema, Random& random);
Answer<SchemaStep> make_view_step(const AlterView& statement, const datastore::Schema& schema);
Answer<SchemaStep> make_view_step(const DropView& statement, const datastore::Schema& schema);

/// "a IS NOT NULL AND b = 1"
std::string where_clause(const datastore::Table& base, const datastore::View& view);

}  // namespace asterism::cql
