// Keyspaces, their types and tables, as the metadata log has them. Deterministic; read freely by all code on the core.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/cluster/balance.h"
#include "engine/cluster/cluster_state.h"
#include "engine/cluster/metadata_log.h"
#include "services/tables/language/index.h"
#include "services/tables/language/type.h"
#include "services/tables/language/user_types.h"
#include "services/tables/schema/view.h"

namespace asterism::tables {

/// A copy of the option `cdc` that no client sees. Nodes of the last release read it in place of `cdc`.
inline constexpr std::string_view cdc_feed_option = "cdc_feed";

enum class ColumnKind : uint8_t { partition_key = 0, clustering = 1, static_ = 2, regular = 3 };

struct Column {
  uint32_t id = 0;  // names its cells; never used again within the table
  std::string name;
  DataType type;
  ColumnKind kind = ColumnKind::regular;
  uint32_t position = 0;  // of key columns, within their kind
  bool descending = false;

  bool is_key() const { return kind == ColumnKind::partition_key || kind == ColumnKind::clustering; }
};

struct DroppedColumn {
  std::string name, type;
  int64_t dropped_us = 0;
  ColumnKind kind = ColumnKind::regular;
};

/// Immutable once shared: a change makes a new Table, so a statement may hold on to the one that it was planned with.
struct Table {
  uint32_t number = 0;  // the start of its storage keys; TRUNCATE gives it a new one
  Bytes id;             // 16 bytes, a UUID; stays
  std::string keyspace, name;
  std::vector<Column> columns;  // partition key, clustering, then static and regular columns by name
  std::map<std::string, std::string> options;
  uint32_t next_column = 1;
  std::vector<DroppedColumn> dropped;
  std::vector<uint32_t> dropped_ids;  // of every column that there was, ascending: its cells may be stored still
  std::vector<Index> indexes;         // by name
  std::vector<View> views;
  std::string base;  // if this table stores a view: the name of its base table

  const Column* find(std::string_view column) const;
  const Column* find(uint32_t column_id) const;
  size_t partition_key_size() const { return count(ColumnKind::partition_key); }
  size_t clustering_size() const { return count(ColumnKind::clustering); }
  bool has_static() const { return count(ColumnKind::static_) > 0; }
  /// Then all its columns outside the key are counters.
  bool has_counters() const { return columns.back().type.kind() == TypeKind::counter; }
  /// The i-th column of the partition key, of the clustering key.
  const Column& partition_column(size_t i) const { return columns[i]; }
  const Column& clustering_column(size_t i) const { return columns[partition_key_size() + i]; }
  size_t count(ColumnKind kind) const;
  /// An option as a number; `otherwise` where it is not set.
  int64_t number_option(const std::string& name, int64_t otherwise) const;
};
using TablePtr = std::shared_ptr<const Table>;

/// The number under which the Paxos states of a table's partitions are stored (paxos_state.h).
constexpr uint32_t paxos_table_of(uint32_t table) { return table | 0x8000'0000; }
/// The inverse; the number of a table stays as it is.
constexpr uint32_t owning_table(uint32_t number) { return number & ~paxos_table_of(0); }

/// "class": "SimpleStrategy" or "NetworkTopologyStrategy", and its options.
using Replication = std::map<std::string, std::string>;

struct Keyspace {
  std::string name;
  Replication replication;
  bool durable_writes = true;  // false: a write is acknowledged when the operating system has it (Durability::relaxed)
  std::map<std::string, TablePtr> tables;
  UserTypes types = {};
  std::map<std::string, TablePtr> views = {};  // derived from Table::views

  /// Replicas over all datacenters.
  size_t replication_factor() const;
  PlacementRule rule() const;
  std::vector<TablePtr> tables_and_views() const;
};

/// A letter, digit or underscore.
bool fits_name(char c);
inline constexpr size_t name_length_max = 48, table_name_length_max = 222;
/// Letters, digits and underscores, one at least.
bool is_valid_name(std::string_view name, size_t length_max = name_length_max);

/// "org.apache.cassandra.locator.SimpleStrategy", "SimpleStrategy" → "SimpleStrategy"; likewise the other.
/// Errors: invalid_argument where the class or its options make no sense, such as a factor that is no number.
Status check_replication(std::map<std::string, std::string>& replication);

struct AlterTableCommand {
  std::string keyspace, table;
  std::vector<Column> add;  // ids are assigned when it is applied
  std::vector<std::string> drop;
  int64_t dropped_us = 0;
  std::map<std::string, std::string> rename;
  std::map<std::string, std::string> options;
};

struct AlterTypeCommand {
  std::string keyspace, name;
  std::optional<FieldDefinition> add = {};
  std::map<std::string, std::string> rename = {};  // all at once, so two fields can swap their names
};

enum class ViewChange : uint8_t { create = 0, alter = 1, drop = 2 };

/// Section "schema". Shards belong to keyspaces: their scope in ClusterState is the keyspace's name.
class Schema final : public MetadataSection {
 public:
  static constexpr const char* section_name = "schema";
  /// Tables with lower numbers are the store's own.
  static constexpr uint32_t first_table = 16;

  /// The cluster state must be applied by the same log, and outlive the schema.
  explicit Schema(ClusterState& cluster);

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

  const std::map<std::string, Keyspace, std::less<>>& keyspaces() const { return keyspaces_; }
  const ClusterState& cluster() const { return cluster_; }
  const Keyspace* keyspace(std::string_view name) const;
  /// Empty where there is no such keyspace.
  const UserTypes& types(std::string_view keyspace) const;
  TablePtr table(std::string_view keyspace, std::string_view name) const;
  TablePtr view(std::string_view keyspace, const std::string& name) const;
  /// A table or a view by its number; null where there is none (any more).
  TablePtr table(uint32_t number) const;
  /// The keyspace of the table with this number; null where there is no such table.
  const Keyspace* keyspace_of(uint32_t number) const;
  /// What a new definition makes of the replication that the client `wanted`, as Cassandra 5 does: without a factor as
  /// many replicas as the keyspace has, or 1; `replication_factor` and no datacenter at all mean every one that there
  /// is. For proposals alone: what the log and snapshots hold is taken as it is. Errors: invalid_argument where no
  /// request could succeed, such as with a datacenter that there is not.
  Result<Replication> complete_replication(const Keyspace& keyspace, Replication wanted) const;
  /// A UUID (16 bytes) that changes with every change of the schema and is the same on every node that applied it.
  Bytes version() const;
  /// The index of the last change: two equal numbers, two equal schemas.
  uint64_t version_index() const { return version_index_; }
  /// Whether a table had this number and lost it, by DROP or TRUNCATE: its rows can go. Numbers are given in order and
  /// never again, so one that no table has *yet* is told from one that was dropped, however old this schema is.
  bool was_dropped(uint32_t number) const {
    return number >= first_table && number < next_table_ && !by_number_.contains(number);
  }
  /// How many numbers were dropped so far.
  size_t dropped_numbers() const { return next_table_ - first_table - by_number_.size(); }

  // Encoded commands for MetadataService::propose. Outcomes: already_exists, not_found, invalid_argument.
  static Bytes create_keyspace(const Keyspace& keyspace);
  /// Members that are `down` in a datacenter which the replication leaves out lose their replicas at once.
  static Bytes alter_keyspace(const Keyspace& keyspace, const std::vector<NodeId>& down = {});
  static Bytes drop_keyspace(const std::string& name);
  /// Column ids and the table's number are assigned when it is applied; `id` must be set.
  static Bytes create_table(const Table& table);
  static Bytes alter_table(const AlterTableCommand& command);
  static Bytes drop_table(const std::string& keyspace, const std::string& name);
  static Bytes create_type(const TypeDefinition& definition);
  static Bytes alter_type(const AlterTypeCommand& command);
  static Bytes drop_type(const std::string& keyspace, const std::string& name);
  static Bytes create_index(const Table& table, const Index& index);
  static Bytes drop_index(const Table& table, const std::string& name);
  /// To alter, only the name and the changed options of `view` count; to drop, only its name.
  static Bytes change_view(ViewChange change, const Table& base, const View& view);
  /// Whether it is a command that makes a keyspace, a type or a table, and nothing else. Errors: invalid_argument or
  /// too_large, with what is wrong with it.
  Status check_creation(BytesView command) const;
  static Bytes truncate(const std::string& keyspace, const std::string& name);

 private:
  Status change(BytesView command);
  Status create_keyspace_now(Keyspace keyspace);
  Status alter_keyspace_now(Keyspace altered, const std::vector<uint32_t>& down);
  Status create_table_now(Table table);
  Status alter_table_now(const AlterTableCommand& command);
  Result<Keyspace*> keyspace_for_types(const std::string& name);
  Status create_type_now(const TypeDefinition& definition);
  Status alter_type_now(const AlterTypeCommand& command);
  Status drop_type_now(const std::string& keyspace, const std::string& name);
  Status check_restored_indexes(const Table& table) const;
  Status create_index_now(const TablePtr& old, Index index);
  Status drop_index_now(const TablePtr& old, const std::string& name);
  // schema_views.cc
  Status change_view_now(ViewChange change, const TablePtr& base, View view);
  Status check_views(const Table& base) const;
  void put_views(const Table& base, Keyspace& keyspace);
  void remove_views(const Table& base);

  Status replace_number(const std::string& keyspace, const std::string& name, bool keep);
  void name_datacenters(std::map<std::string, std::string>& replication) const;
  void put(TablePtr table);

  ClusterState& cluster_;
  std::map<std::string, Keyspace, std::less<>> keyspaces_;
  struct Numbered {
    TablePtr table;
    const Keyspace* keyspace = nullptr;
  };
  boost::unordered_flat_map<uint32_t, Numbered> by_number_;
  uint32_t next_table_ = first_table;
  uint64_t version_index_ = 0;
};

}  // namespace asterism::tables
