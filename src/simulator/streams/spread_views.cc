#include "simulator/stream_loads.h"

#include "services/log/simulation/session.h"
#include "services/streams/defects.h"
#include "services/streams/leader/spread_setting.h"
#include "simulator/streams/sql_load.h"

namespace asterism::simulation {

namespace {

constexpr int32_t burst_partitions = 6;
constexpr Duration bursts_patience = 10s;
constexpr int bursts_attempts_max = 60;

/// Partial groups with keys and without, and rows for an operator that needs them all.
constexpr const char* burst_queries[] = {
    "SELECT kind, count(*) AS n, sum(size) AS sum, min(size) AS min, avg(size / 8.0) AS avg FROM bursts GROUP BY kind",
    "SELECT count(*) AS n, sum(100 / kind) AS sum FROM bursts WHERE kind > 0",
    "SELECT kind, count(DISTINCT size) AS n FROM bursts WHERE size % 2 = 0 GROUP BY kind"};

class SpreadViewsLoad final : public SqlLoad {
 public:
  SpreadViewsLoad(ClientView& cluster, Verdict& verdict)
      : SqlLoad(cluster, verdict, 139, bursts_patience, bursts_attempts_max) {}

  std::string describe() const override { return "spread views"; }

  Task<void> set_up() override {
    co_await insist("the topic bursts", [this] { return create_topic(); });
    co_await rows_of("CREATE TABLE IF NOT EXISTS bursts (kind int, size int) WITH (topic = 'bursts')");
    for (size_t number = 0; number < std::size(burst_queries); ++number)
      co_await rows_of(
          fmt::format("CREATE MATERIALIZED VIEW IF NOT EXISTS burst{} AS {}", number, burst_queries[number]));
  }

  void start() override {
    add_client(0, produce_until_stopped());
    add_client(0, compare_until_stopped());
  }

  Task<void> final_check() override {
    for (size_t number = 0; number < std::size(burst_queries); ++number) {
      co_await rows_of(fmt::format("REFRESH MATERIALIZED VIEW burst{}", number));
      const Rows kept = co_await rows_of(fmt::format("TABLE burst{} ORDER BY 1", number));
      if (kept != co_await rows_of(fmt::format("{} ORDER BY 1", burst_queries[number])))
        verdict_.fail(fmt::format("the view burst{} differs from its query", number));
    }
  }

 private:
  Task<void> produce_until_stopped() {
    for (; goes_on(); co_await sleep_for(300ms))
      (void)co_await sql(
          fmt::format("INSERT INTO bursts (_key, kind, size) SELECT n::text, n % 5, n * {} % 97 "
                      "FROM generate_series(1, {}) n",
                      random_.between(1, 96), random_.between(1, 40)));
  }

  /// The new view catches up by summaries of its own, while the others go on.
  Task<void> compare_until_stopped() {
    for (int number = 0; goes_on(); co_await sleep_for(1s)) {
      co_await expect_equal("SELECT coalesce(sum(n), 0) FROM burst0 WHERE kind > 0", "SELECT n FROM burst1");
      const std::string name = fmt::format("later_burst{}", ++number);
      if (co_await sql(fmt::format("CREATE MATERIALIZED VIEW {} AS SELECT sum(size) FROM bursts", name)))
        co_await expect_equal("SELECT sum(sum) FROM burst0", "TABLE " + name);
      (void)co_await sql("DROP MATERIALIZED VIEW IF EXISTS " + name);
    }
  }

  Task<void> expect_equal(std::string one, std::string other) {
    const Result<Rows> rows = co_await sql(fmt::format("SELECT ({}), ({})", one, other));
    if (rows && rows->at(0).at(0) != rows->at(0).at(1))
      verdict_.fail(fmt::format("at one step, {} differs from {}", one, other));
  }

  Task<Status> create_topic() {
    KafkaSession session(cluster_, 0, random_.next(), bursts_patience, operations_);
    co_return co_await session.create_topic("bursts", burst_partitions);
  }
};

}  // namespace

std::unique_ptr<Workload> make_spread_views_load(ClientView& cluster, Verdict& verdict) {
  return std::make_unique<SpreadViewsLoad>(cluster, verdict);
}

bool spreads_views(const Defects& planted, bool has_planted_bug) {
  return !has_planted_bug || planted.has(streams::defect::summarize_checked_record);
}

ServiceSettings settings_for_spread_views() {
  ServiceSettings settings;
  settings.set(streams::spread_backlog, "2");
  return settings;
}

}  // namespace asterism::simulation
