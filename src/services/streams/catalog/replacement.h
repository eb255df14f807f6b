// What CREATE OR REPLACE MATERIALIZED VIEW does to the catalog. Pure.
//
// The view keeps its store, and so its sink's state. It gets a new id, since it may read newer relations, and so do all
// relations that depend on it. An append-only view continues from its position. Any other view is filled again, with
// the next Definition.revision.
#pragma once

#include "services/streams/catalog/changes.h"

namespace asterism::streams {

/// `view` is the new view, after binding. Errors: wrong_object_type, invalid_table_definition, feature_not_supported.
SqlStatus check_replacement(const Schema& schema, const Entry& old, const Relation& view);
/// Turns a change from plan_create() into one that replaces the old view. The new view stays its last definition.
Result<proto::CatalogChange> as_replacement(const Schema& schema, const Entry& old, proto::CatalogChange creation);

}  // namespace asterism::streams
