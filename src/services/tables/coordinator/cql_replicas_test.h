// Test equipment: CQL on three simulated replicas that get no hints.
#pragma once

#include "engine/runtime/sim/seeded_random.h"
#include "services/tables/coordinator/simulated_replicas.h"
#include "services/tables/cql/execute.h"
#include "services/tables/defects.h"

namespace asterism::tables {

class CqlReplicas : public ::testing::Test, public SimulatedReplicas {
 protected:
  using Rows = std::vector<std::vector<std::optional<Bytes>>>;

  CqlReplicas() : SimulatedReplicas(7, defect::drop_hint) {}

  /// After a schema change it lets every node build its indexes.
  Rows query(const std::string& text, size_t at = 0, int32_t page_size = 5000) {
    const cql::VirtualTables none;
    const auto changes = cql::make_schema_changes(node(at).metadata, node(at).member.liveness);
    cql::StatementExecutor executor({node(at).schema, none}, node(at).coordinator, *changes,
                                    machine(at).executor().clock(), random_);
    const auto plan = cql::make_plan(text, "ks", executor.catalog());
    EXPECT_TRUE(plan) << text << ": " << plan.error().message;
    Rows rows;
    for (std::optional<Bytes> state; plan;) {
      cql::QueryOptions options;
      options.consistency = level_;
      options.page_size = page_size;
      options.paging_state = state;
      options.timestamp_us = clock += 2;
      options.now_in_seconds = now_s_;
      options.deadline = machine(at).executor().now() + 5s;
      const cql::Outcome outcome = run(at, executor.execute(**plan, options));
      if (const auto* error = std::get_if<cql::wire::ErrorResponse>(&outcome.body))
        ADD_FAILURE() << text << ": " << error->message;
      if (std::holds_alternative<cql::wire::SchemaChange>(outcome.body)) simulation.run_for(1s);
      if (!std::holds_alternative<cql::RowsResult>(outcome.body)) break;
      const cql::wire::Response response = std::get<cql::RowsResult>(outcome.body).decoded();
      const auto& page = std::get<cql::wire::Rows>(response.message);
      cql::wire::RowCursor cursor(page);
      for (std::vector<std::optional<BytesView>> row; cursor.next(row);) rows.emplace_back(row.begin(), row.end());
      state = page.metadata.paging_state;
      if (!state) break;
    }
    return rows;
  }

  /// Replaces each # by a digit below `limit`.
  std::string with_digits(std::string text, uint64_t limit) {
    for (char& c : text)
      if (c == '#') c = static_cast<char>('0' + random_.below(limit));
    return text;
  }

  sim::SeededRandom random_{1};
  Consistency level_ = Consistency::quorum;
  std::optional<int32_t> now_s_;
};

}  // namespace asterism::tables
