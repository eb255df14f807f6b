// What CREATE, DROP, ALTER and REFRESH do to the catalog. Pure.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/sql/statement.h"

namespace asterism::streams {

/// Keeps each key's latest record, unless that is a tombstone. A key moves when partitions are added, and only times
/// compare the records of two partitions.
Plan upsert_plan(const Relation& source);
/// The entry of a relation that a statement was bound to. Errors: undefined_table, if that is gone.
SqlResult<const Entry*> entry_of(const Schema& schema, const Relation& relation);
/// That no view reads a column which a table loses. Errors: dependent_objects_still_exist.
SqlStatus check_dropped_columns(const Schema& schema, const Relation& before, const Relation& after);
/// "materialized view"
std::string_view kind_name(Relation::Kind kind);

/// A materialized view gets the flow of what it reads. It reads a copy of each view that lies in another flow: the
/// change puts these first, and the new relation last. Their stores are empty: see with_copies(). Any view gets an
/// unnamed source for each known relation that it names. One that replaces another gets its flow: see replacement.h.
/// Errors: duplicate_table, undefined_table, and those of the options.
SqlResult<proto::CatalogChange> plan_create(const Schema& schema, const statement::Create& create, std::string owner,
                                            const KnownEntries& known = {}, uint32_t usable_flows = first_flows);

/// The copies for a new view, before it is in the catalog.
struct ViewCopies {
  uint32_t flow = 0;  // of the new view
  std::vector<std::shared_ptr<const Entry>> originals{};
  StoreId first_store = 0;  // the copies have this and the next ones, in the order of `originals`
  bool are_written = false;
  /// The first store of a reservation that may be ended to reserve theirs. There is one reservation at a time.
  StoreId replaceable = 0;
};
/// Makes a change of plan_create() use the copies, if they are written, still reserved and the ones that it needs.
/// Otherwise it sets `copies` to new ones, and the result only reserves their stores; it changes nothing while
/// there is another reservation that is not replaceable.
proto::CatalogChange with_copies(const Schema& schema, proto::CatalogChange creation, ViewCopies& copies);

/// It changes nothing if the schema exists and the statement allows that. Errors: duplicate_schema.
SqlResult<proto::CatalogChange> plan_create_schema(const Schema& schema, const statement::CreateSchema& create,
                                                   std::string owner);
/// It ignores missing names if the statement allows them. Errors: undefined_table, invalid_schema_name,
/// wrong_object_type, dependent_objects_still_exist.
SqlResult<proto::CatalogChange> plan_drop(const Schema& schema, const statement::Drop& drop);
/// Errors: undefined_table, duplicate_table, invalid_schema_name, dependent_objects_still_exist.
SqlResult<proto::CatalogChange> plan_alter(const Schema& schema, const statement::Alter& alter);
/// Gives new stores to these views and to all that read them, so that they are filled again. Errors:
/// object_not_in_prerequisite_state, if one has a sink.
SqlResult<proto::CatalogChange> plan_refill(const Schema& schema, const std::vector<RelationId>& views);

}  // namespace asterism::streams
