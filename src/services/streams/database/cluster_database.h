// The Database of a cluster, as one node reaches it.
#pragma once

#include "services/streams/catalog/changes.h"
#include "services/streams/database/draft_keeper.h"
#include "services/streams/database/known_relations.h"
#include "services/streams/database/view_watch.h"
#include "services/streams/iceberg/upkeep.h"

namespace asterism::streams {

class ClusterDatabase final : public Database {
 public:
  /// The arguments must outlive it.
  ClusterDatabase(Flows& flows, FlowClient& client) : flows_(flows), client_(client) {}

  /// `is_restoring` tells whether a restore has not ended.
  void start(std::function<bool()> is_restoring);
  void stop();

  std::shared_ptr<const Schema> schema(const Requester& requester) const override;
  std::shared_ptr<const Relations> known_relations() override { return known_.by_name(); }
  Task<SqlStatus> sync() override;
  SqlStatus check(const Requester& requester, Permission permission, const Relation& relation) const override;
  Task<SqlResult<RowReaders>> read(const Requester& requester, std::vector<Input> inputs) override;
  Task<SqlResult<std::unique_ptr<ChangeFeed>>> follow(const Requester& requester,
                                                      std::shared_ptr<const Relation> relation) override;
  Task<SqlStatus> write(const Requester& requester, std::vector<TableChanges> tables, Instant start_by) override;
  Task<SqlStatus> write_parquet(const Requester& requester, std::string path, Columns columns,
                                parquet::RowsToWrite rows) override;
  Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> begin_iceberg_write(
      const Requester& requester, std::shared_ptr<const Relation> table) override;
  Task<SqlStatus> create(const Requester& requester, statement::Create create) override;
  Task<SqlStatus> drop(const Requester& requester, statement::Drop drop) override;
  Task<SqlStatus> create_schema(const Requester& requester, statement::CreateSchema create) override;
  Task<SqlStatus> alter(const Requester& requester, statement::Alter alter) override;
  Task<SqlStatus> refresh(const Requester& requester, statement::Refresh refresh) override;
  std::shared_ptr<Draft> begin_draft() override { return drafts_.begin(); }
  Task<SqlStatus> check_draft(const Requester& requester) override;
  Task<SqlStatus> commit_draft(const Requester& requester) override;
  std::shared_ptr<HeldSnapshots> hold_snapshots() override;
  Task<SqlResult<std::vector<RelationStatus>>> statuses(const Requester& requester) override;

  /// Replaces `old`, an entry of the schema, by the result of plan_again(). It does not wait until a materialized view
  /// is filled. Errors: those of CREATE OR REPLACE, and of cannot_migrate().
  Task<SqlStatus> migrate(std::shared_ptr<const Schema> schema, const Entry& old, statement::Create renewed);

  // For the catalog of Iceberg's clients.
  iceberg::Tables& iceberg_tables() { return iceberg_; }
  /// Enters the table of that version. The statement has its name, and its columns if the schema was made of them.
  Task<SqlStatus> add_iceberg(const Requester& requester, statement::Create create, iceberg::VersionPtr version);
  /// Likewise for a new table in a new home, which a failure removes.
  Task<SqlResult<iceberg::VersionPtr>> create_iceberg(const Requester& requester, statement::Create create,
                                                      iceberg::Home home, iceberg::Metadata metadata);
  /// Gives the table the columns of the metadata's schema. Errors: dependent_objects_still_exist.
  static SqlResult<proto::CatalogChange> plan_following(const Schema& schema, const Entry& table,
                                                        const iceberg::Metadata& metadata);
  /// Gives the table in that folder the columns of its present schema.
  Task<SqlStatus> follow_iceberg_schema(std::string folder);
  /// As drop(), but the files of Iceberg tables stay. Without a draft, the result is a change of `before`.
  Task<SqlResult<proto::CatalogChange>> drop_definitions(const Requester& requester, statement::Drop drop,
                                                         std::shared_ptr<const Schema>& before);
  /// For the schema's owner. `edit` changes Namespace.properties, and may be called several times.
  Task<SqlStatus> edit_schema_properties(const Requester& requester, std::string name,
                                         std::function<SqlStatus(std::string&)> edit);
  static SqlStatus check_may_create(const Requester& requester, std::string_view name);

 private:
  using SchemaPtr = std::shared_ptr<const Schema>;
  using PlanChange = std::function<Task<SqlResult<proto::CatalogChange>>(const Schema&)>;

  Task<SqlResult<FlowClient::Opened>> open_filled(const Requester& requester, const Schema& schema,
                                                  std::vector<const Entry*> entries, proto::Request::Open open);
  Task<SqlResult<FlowClient::Opened>> open_held(const Requester& requester, const Schema& schema,
                                                std::vector<const Entry*> entries, proto::Request::Open open);
  Task<SqlStatus> read_flow(const Requester& requester, const Schema& schema, const std::vector<Input>& inputs,
                            const std::vector<size_t>& numbers, RowReaders& readers);
  Task<SqlResult<proto::CatalogChange>> change_catalog(Draft* draft, PlanChange plan);
  Task<SqlStatus> unmark(const std::vector<TableChanges>& tables, uint64_t own_draft);
  Task<SqlResult<proto::CatalogChange>> prepare_create(const Requester& requester, const Schema& schema,
                                                       const statement::Create& create, ViewCopies& copies);
  Task<SqlResult<proto::CatalogChange>> add_relation(const Requester& requester, const statement::Create& create);
  Task<SqlStatus> check_replacing(const Requester& requester, const Schema& schema, const Entry& old,
                                  const Relation& view);
  Task<SqlStatus> check_same_sources(const Schema& schema, const Entry& view);
  Task<SqlStatus> acknowledge(const Requester& requester, const Entry& view);
  Task<SqlStatus> reconcile(const Requester& requester, const Entry& view);
  Task<void> wait_for_reservation(StoreId first);
  Task<SqlStatus> write_copies(const Requester& requester, const ViewCopies& copies);
  Task<SqlResult<proto::CatalogChange>> prepare_refill(const Schema& schema, const std::vector<RelationId>& views,
                                                       std::vector<SqlError>& warnings);
  Task<SqlStatus> check_outside(const Requester& requester, const proto::Definition& definition);
  Task<SqlStatus> complete_sink(const Requester& requester, proto::Definition& view);
  Task<SqlStatus> wait_for_view(const Requester& requester, RelationId view, ViewWatch::Goal goal);
  static SqlStatus check_owns_schema(const Requester& requester, const Schema& schema, const std::string& name);

  // In cluster_database_iceberg.cc.
  Task<SqlStatus> create_iceberg(const Requester& requester, statement::Create create);
  Task<SqlStatus> create_iceberg_sink(const Requester& requester, const Relation& view);
  SqlStatus complete_iceberg_sink(const Requester& requester, proto::Definition& view) const;
  Task<SqlStatus> set_iceberg_parameters(const Requester& requester, const statement::Alter& alter);
  Task<SqlResult<iceberg::VersionPtr>> load_iceberg(const Entry& table);
  Task<SqlResult<std::unique_ptr<RowReader>>> read_iceberg(const Requester& requester,
                                                           std::shared_ptr<const Entry> table, const Input& input,
                                                           iceberg::VersionPtr& version);

  Flows& flows_;
  FlowClient& client_;
  ViewWatch watch_{flows_, client_};
  KnownRelations known_{flows_.context};
  parquet::ParquetFiles parquet_{flows_.context};
  iceberg::Tables iceberg_{flows_.context, parquet_};
  iceberg::Upkeep upkeep_{iceberg_, flows_.catalog};
  DraftKeeper drafts_{flows_, iceberg_};
  Semaphore catalog_turn_{1};  // this node's changes of the catalog would refuse one another
};

}  // namespace asterism::streams
