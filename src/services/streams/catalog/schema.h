// All relations at one version of the catalog. Pure.
#pragma once

#include "services/streams/catalog/catalog.pb.h"
#include "services/streams/sql/catalog.h"

namespace asterism::streams {

/// The number under which a flow keeps the data of a table or a materialized view.
using StoreId = uint64_t;

/// A cluster of many nodes gives new views further flows than the first ones.
inline constexpr uint32_t first_flows = 16, flow_count = 256;
/// It has all tables, so that one write can change several, and the views that depend on a table.
inline constexpr uint32_t flow_of_tables = 0;
inline constexpr size_t relations_max = 1000, namespaces_max = 1000;
/// Of all definitions: a restore replaces them with one record of the metadata log.
inline constexpr size_t catalog_bytes_max = 3 << 20;

struct Entry {
  proto::Definition definition;
  std::shared_ptr<const Relation> relation;

  /// Errors: corrupt.
  static Result<std::shared_ptr<const Entry>> read(proto::Definition definition);
  bool is_stored() const { return definition.store() != 0; }
  bool is_table() const { return relation->kind == Relation::Kind::table; }
  /// See Definition.copy_of.
  bool is_copy() const { return definition.copy_of() != 0; }
  bool is_draft() const { return definition.has_author(); }
  /// See Definition.replaced_by.
  bool is_replaced_by_other(uint64_t draft) const {
    return definition.replaced_by() != 0 && definition.replaced_by() != draft;
  }
  /// See Definition.copied_for and author. It is not in Schema::by_name.
  bool is_unnamed() const { return definition.copied_for() != 0 || is_draft(); }
  bool reads_outside() const { return definition.source().has_outside(); }
  bool reads_changes() const { return definition.source().is_of_changes(); }
  bool reads_log() const {
    return definition.source().outside().service() == proto::Outside::DATABASES && !definition.source().follows_keys();
  }
  bool reads_topic() const { return !definition.source().topic().empty(); }
  bool reads_files() const { return !definition.source().path().empty(); }
  bool is_iceberg() const { return definition.source().format() == proto::Source::ICEBERG; }
  bool reads_parquet() const { return definition.source().format() == proto::Source::PARQUET || is_iceberg(); }
};

/// The relations that need no declaration, by their ids.
using KnownEntries = std::map<RelationId, std::shared_ptr<const Entry>>;

/// Without flow, store, source and sink.
proto::Definition definition_of(const Relation& relation);

/// It never changes, so any thread may read it. A relation's id is greater than the ids of those that it reads.
struct Schema {
  uint64_t version = 0, next_number = 1;
  StoreId reserved_first = 0, reserved_end = 0;
  std::map<RelationId, std::shared_ptr<const Entry>> entries;
  std::map<std::string, std::shared_ptr<const Relation>, std::less<>> by_name;
  std::map<StoreId, const Entry*> by_store;
  /// SQL's schemas but public, with their owners.
  std::map<std::string, std::string, std::less<>> namespaces;
  /// Of those that have Namespace.properties.
  std::map<std::string, std::string, std::less<>> namespace_properties;

  /// Null if there is none.
  const Entry* find(RelationId id) const;
  const Entry* find(std::string_view name) const;
  const Entry* iceberg_table_in(std::string_view folder) const;
  /// None unless it is an Iceberg table.
  std::vector<const Entry*> views_writing_to(const Entry& table) const;
  std::string properties_of(std::string_view name) const;
  bool has_namespace(std::string_view name) const { return name == public_schema || namespaces.contains(name); }
  bool is_reserved(StoreId store) const { return store >= reserved_first && store < reserved_end; }
  /// Whether no later version can name the store, so that its data may be deleted.
  bool is_dropped(StoreId store) const;

  /// A change that changes nothing yet.
  proto::CatalogChange begin_change() const;
  /// Errors: wrong_epoch (another base version), too_large, corrupt.
  Result<std::shared_ptr<const Schema>> changed(const proto::CatalogChange& change) const;
  /// Whether changed() would yield a schema that differs in more than its version.
  bool is_changed_by(const proto::CatalogChange& change) const;
  /// Fills by_name and by_store, for one who builds a schema. Errors: too_large.
  Status index();
};

}  // namespace asterism::streams
