#include "services/tables/cql/functions/values.h"
#include "services/tables/cql/system_rows.h"
#include "services/tables/cql/system_views.h"
#include "services/tables/replica/tally.h"
#include "services/tables/schema/index_rules.h"
#include "services/tables/view/keeper.h"

namespace asterism::cql {

namespace {

struct IndexBuild {
  const tables::Table& table;
  const tables::Index& index;
  bool built = false;
  double progress = 0;
};

std::vector<IndexBuild> index_builds(const tables::Schema& schema, const tables::StoredIndexes& indexes) {
  std::vector<IndexBuild> builds;
  for (const auto& [keyspace_name, keyspace] : schema.keyspaces()) {
    for (const auto& [name, table] : keyspace.tables) {
      for (const tables::Index& index : table->indexes) {
        const bool needs_no_build = is_vector_index(*table, index);
        builds.push_back(
            {.table = *table, .index = index, .built = needs_no_build, .progress = needs_no_build ? 1.0 : 0.0});
        if (needs_no_build) continue;
        const tables::IndexState* state = indexes.find(tables::TermMaker(*table, index));
        if (state == nullptr) continue;  // the build has not begun
        builds.back().built = state->built();
        builds.back().progress = state->progress();
      }
    }
  }
  return builds;
}

/// As in Cassandra, the column table_name holds the keyspace.
std::vector<VirtualRow> built_index_rows(std::span<const IndexBuild> builds, const tables::Table& of) {
  std::vector<VirtualRow> rows;
  for (const IndexBuild& build : builds)
    if (build.built)
      rows.push_back(RowMaker(of).text("table_name", build.table.keyspace).text("index_name", build.index.name).take());
  return rows;
}

std::vector<VirtualRow> index_progress_rows(std::span<const IndexBuild> builds, const tables::Table& of) {
  std::vector<VirtualRow> rows;
  for (const IndexBuild& build : builds) {
    RowMaker row(of);
    row.text("keyspace_name", build.table.keyspace)
        .text("index_name", build.index.name)
        .text("table_name", build.table.name)
        .text("column_name", build.index.column)
        .boolean("is_building", !build.built)
        .raw("progress", store_float(build.progress, TypeKind::double_));
    rows.push_back(row.take());
  }
  return rows;
}

constexpr RpcMethod built_views_method = 129;  // answers with the numbers of the views that the node has built
constexpr Duration built_views_limit = 1s;

Bytes built_view_numbers(const tables::Schema& schema, const tables::Replica& replica) {
  Bytes numbers;
  for (const auto& [keyspace_name, keyspace] : schema.keyspaces())
    for (const auto& [name, view] : keyspace.views)
      if (is_view_built(replica, view->number)) ByteWriter(numbers).u32_le(view->number);
  return numbers;
}

/// A member that does not answer has the status STARTED.
class ViewBuildStatus final : public VirtualTable {
 public:
  ViewBuildStatus(Member& member, const tables::Schema& schema)
      : VirtualTable(declare_table("system_distributed", "view_build_status",
                                   {"p keyspace_name text", "p view_name text", "c host_id uuid", "status text"})),
        member_(member),
        schema_(schema) {}

  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command, const QueryOptions&) const override {
    std::vector<NodeId> members;
    std::vector<Bytes> host_ids;
    for (const auto& [id, node] : member_.cluster.nodes()) {
      members.push_back(id);
      host_ids.push_back(node.host_id);
    }
    const auto replies =
        co_await member_.rpc.call_all(members, built_views_method, Bytes(), built_views_limit, RpcPriority::request);
    std::vector<VirtualRow> rows;
    for (size_t i = 0; i < members.size(); ++i) add_rows(host_ids[i], replies[i].value_or(""), rows);
    co_return read_virtual(*table_, rows, command);
  }

 private:
  void add_rows(const Bytes& host_id, BytesView numbers, std::vector<VirtualRow>& rows) const {
    std::set<uint32_t> built;
    for (ByteReader in(numbers); !in.at_end();) built.insert(in.u32_le());
    for (const auto& [keyspace_name, keyspace] : schema_.keyspaces()) {
      for (const auto& [name, view] : keyspace.views) {
        RowMaker row(*table_);
        row.text("keyspace_name", keyspace_name).text("view_name", name).raw("host_id", host_id);
        rows.push_back(row.text("status", built.contains(view->number) ? "SUCCESS" : "STARTED").take());
      }
    }
  }

  Member& member_;
  const tables::Schema& schema_;
};

}  // namespace

void add_index_views(VirtualTables& tables, const tables::Schema& schema, const tables::StoredIndexes& indexes) {
  const auto builds = [&schema, &indexes] { return index_builds(schema, indexes); };
  tables.add(function_table("system", "IndexInfo", {"p table_name text", "c index_name text", "value blob"},
                            [builds](const tables::Table& of) { return built_index_rows(builds(), of); }));
  if (!tables.has_keyspace("system_views")) return;  // users have a keyspace of that name
  tables.add(function_table("system_views", "indexes",
                            {"p keyspace_name text", "c index_name text", "column_name text", "is_building boolean",
                             "progress double", "table_name text"},
                            [builds](const tables::Table& of) { return index_progress_rows(builds(), of); }));
}

void add_built_views(VirtualTables& tables, const tables::Schema& schema, const tables::Replica& replica) {
  const auto built = [&schema, &replica](const tables::Table& of) {
    std::vector<VirtualRow> rows;
    for (const auto& [keyspace_name, keyspace] : schema.keyspaces())
      for (const auto& [name, view] : keyspace.views)
        if (is_view_built(replica, view->number))
          rows.push_back(RowMaker(of).text("keyspace_name", keyspace_name).text("view_name", name).take());
    return rows;
  };
  tables.add(function_table("system", "built_views",
                            {"p keyspace_name text", "c view_name text", "status_replicated boolean"}, built));
}

void add_view_build_status(VirtualTables& tables, Member& member, const tables::Schema& schema,
                           const tables::Replica& replica) {
  member.rpc.handle(built_views_method, [&schema, &replica](RpcRequest) {
    return finished(Result<Bytes>(built_view_numbers(schema, replica)));
  });
  if (schema.keyspace("system_distributed") == nullptr) tables.add(std::make_unique<ViewBuildStatus>(member, schema));
}

}  // namespace asterism::cql
