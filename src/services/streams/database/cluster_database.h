// The Database of a cluster, as one node reaches it.
#pragma once

#include "services/streams/catalog/changes.h"
#include "services/streams/database/draft_keeper.h"
#include "services/streams/database/known_relations.h"
#include "services/streams/database/view_watch.h"
#include "services/streams/parquet/parquet_files.h"

namespace asterism::streams {

/// Permissions are granted ON RELATION name. A relation's owner has all of them.
inline constexpr std::string_view relation_resources = "relations";

class ClusterDatabase final : public Database {
 public:
  /// The arguments must outlive it.
  ClusterDatabase(Flows& flows, FlowClient& client) : flows_(flows), client_(client) {}

  void start() {
    drafts_.start();
    parquet_.start();
  }
  void stop() {
    parquet_.stop();
    drafts_.stop();
  }

  std::shared_ptr<const Schema> schema(const Requester& requester) const override;
  std::shared_ptr<const Relations> known_relations() override { return known_.by_name(); }
  Task<SqlStatus> sync() override;
  SqlStatus check(const Requester& requester, Permission permission, const Relation& relation) const override;
  Task<SqlResult<RowReaders>> read(const Requester& requester, std::vector<Input> inputs) override;
  Task<SqlResult<std::unique_ptr<ChangeFeed>>> follow(const Requester& requester,
                                                      std::shared_ptr<const Relation> relation) override;
  Task<SqlStatus> write(const Requester& requester, std::vector<TableChanges> tables, Instant start_by) override;
  Task<SqlStatus> write_parquet(const Requester& requester, std::string path, Columns columns,
                                parquet::RowsToWrite rows) override {
    return parquet_.write(user_of(requester), std::move(path), std::move(columns), std::move(rows));
  }
  Task<SqlStatus> create(const Requester& requester, statement::Create create) override;
  Task<SqlStatus> drop(const Requester& requester, statement::Drop drop) override;
  Task<SqlStatus> create_schema(const Requester& requester, statement::CreateSchema create) override;
  Task<SqlStatus> alter(const Requester& requester, statement::Alter alter) override;
  Task<SqlStatus> refresh(const Requester& requester, statement::Refresh refresh) override;
  Task<std::shared_ptr<Draft>> begin_draft() override;
  Task<SqlStatus> check_draft(const Requester& requester) override;
  Task<SqlStatus> commit_draft(const Requester& requester) override;
  std::shared_ptr<HeldSnapshots> hold_snapshots() override;
  Task<SqlResult<std::vector<RelationStatus>>> statuses(const Requester& requester) override;

 private:
  using SchemaPtr = std::shared_ptr<const Schema>;
  using PlanChange = std::function<Task<SqlResult<proto::CatalogChange>>(const Schema&)>;

  Task<SqlResult<FlowClient::Opened>> open_filled(const Requester& requester, const Schema& schema,
                                                  std::vector<const Entry*> entries, proto::Request::Open open);
  Task<SqlResult<FlowClient::Opened>> open_held(const Requester& requester, const Schema& schema,
                                                std::vector<const Entry*> entries, proto::Request::Open open);
  bool may_divide(const Input& input) const;
  Task<SqlStatus> read_flow(const Requester& requester, const Schema& schema, const std::vector<Input>& inputs,
                            const std::vector<size_t>& numbers, RowReaders& readers);
  Task<SqlResult<proto::CatalogChange>> change_catalog(Draft* draft, PlanChange plan);
  Task<SqlStatus> unmark(const std::vector<TableChanges>& tables, uint64_t own_draft);
  Task<SqlResult<proto::CatalogChange>> prepare_create(const Requester& requester, const Schema& schema,
                                                       const statement::Create& create, ViewCopies& copies);
  Task<SqlResult<proto::CatalogChange>> add_relation(const Requester& requester, const statement::Create& create);
  Task<SqlStatus> check_replacing(const Requester& requester, const Schema& schema, const Entry& old,
                                  const Relation& view);
  Task<SqlStatus> acknowledge(const Requester& requester, const Entry& view);
  Task<SqlStatus> reconcile(const Requester& requester, const Entry& view);
  Task<void> wait_for_reservation(StoreId first);
  Task<SqlStatus> write_copies(const Requester& requester, const ViewCopies& copies);
  Task<SqlResult<proto::CatalogChange>> prepare_refill(const Schema& schema, const std::vector<RelationId>& views,
                                                       std::vector<SqlError>& warnings);
  Task<SqlStatus> check_outside(const Requester& requester, const proto::Definition& definition);
  Task<SqlStatus> complete_sink(const Requester& requester, proto::Definition& view);
  Task<SqlStatus> wait_for_view(const Requester& requester, RelationId view, ViewWatch::Goal goal);

  Flows& flows_;
  FlowClient& client_;
  ViewWatch watch_{flows_, client_};
  KnownRelations known_{flows_.context};
  DraftKeeper drafts_{flows_};
  parquet::ParquetFiles parquet_{flows_.context};
  Semaphore catalog_turn_{1};  // this node's changes of the catalog would refuse one another
};

}  // namespace asterism::streams
