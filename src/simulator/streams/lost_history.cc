#include "simulator/stream_loads.h"

#include "services/log/records/record_batch.h"
#include "services/log/simulation/session.h"
#include "simulator/streams/sql_load.h"

namespace asterism::simulation {

namespace {

constexpr const char* history_topic = "history";
constexpr Duration history_patience = 10s, history_pause = 500ms;
constexpr int history_attempts_max = 40;

/// Each can be repeated.
constexpr const char* history_definitions[] = {
    "CREATE TABLE IF NOT EXISTS history (n int) WITH (topic = 'history')",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS history_count AS SELECT count(*) FROM history",
    "CREATE TABLE IF NOT EXISTS one_row (n int PRIMARY KEY)",
    "INSERT INTO one_row VALUES (1) ON CONFLICT DO NOTHING",
};

class LostHistoryLoad final : public SqlLoad {
 public:
  LostHistoryLoad(ClientView& cluster, Verdict& verdict)
      : SqlLoad(cluster, verdict, 132, history_patience, history_attempts_max) {}

  std::string describe() const override { return "views of a topic that loses its beginning"; }

  Task<void> set_up() override {
    for (const char* text : history_definitions) co_await insist(text, [&] { return run(text); });
  }

  void start() override { add_client(0, work()); }

  Task<void> final_check() override {
    co_await insist("a record for the topic history", [this] { return produce(); });
    co_await insist("REFRESH of history_count", [this] { return run("REFRESH MATERIALIZED VIEW history_count"); });
    counted_ = end_;
    co_await insist("a view of history_count", [this] { return check_new_view(); });
  }

 private:
  Task<void> work() {
    for (; goes_on(); co_await sleep_for(history_pause)) {
      (void)co_await produce();
      const Result<int64_t> count = co_await run("TABLE history_count");
      if (!count) continue;
      expect_counted(*count, "its view");
      counted_ = *count;
      if (co_await delete_counted() && random_.chance(0.3)) (void)co_await check_new_view();
    }
  }

  void expect_counted(int64_t count, std::string_view by) {
    if (count < counted_)
      verdict_.fail(fmt::format("the topic history had {} records, and {} counts {}", counted_, by, count));
  }

  /// A table lies in another flow than the view of a topic.
  Task<Result<int64_t>> check_new_view() {
    const std::string name = fmt::format("joined{}", ++views_);
    CO_TRY_STATUS(
        co_await run(fmt::format("CREATE MATERIALIZED VIEW {} AS SELECT count FROM history_count, one_row", name)));
    CO_TRY(const int64_t count, co_await run("TABLE " + name));
    expect_counted(count, "a new view of its view");
    co_return co_await run("DROP MATERIALIZED VIEW " + name);
  }

  /// The first value of the result; 0 without rows.
  Task<Result<int64_t>> run(std::string text) {
    CO_TRY(const Rows rows, co_await sql(std::move(text)));
    co_return rows.empty() ? 0 : std::stoll(*rows[0][0]);
  }

  /// Asks the node that has answered last, and after a failure another one.
  template <class Response, class Request>
  Task<Result<Response>> ask_leader(Request request) {
    KafkaSession session(cluster_, 0, random_.next(), history_patience, operations_);
    auto response = co_await session.ask<Response>(leader_, std::move(request));
    if (response && response->topics.at(0).partitions.at(0).error == kafka::Error::none) co_return response;
    leader_ = session.some_node();
    co_return fail(ErrorCode::unavailable, "the partition's leader was not found");
  }

  /// Returns the partition's end.
  Task<Result<int64_t>> produce() {
    kafka::Record record;
    record.value = R"({"n": 1})";
    record.timestamp = cluster_.client_machine(0).clock().wall_now().us / 1000;
    const Bytes batch = kafka::write_batch({record});
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = history_patience / 1ms;
    request.topics.push_back({history_topic, {{0, {{BytesView(batch)}}}}});
    CO_TRY(const auto response, co_await ask_leader<kafka::ProduceResponse>(std::move(request)));
    end_ = response.topics[0].partitions[0].base_offset + 1;
    co_return end_;
  }

  Task<Result<kafka::DeleteRecordsResponse>> delete_counted() {
    return ask_leader<kafka::DeleteRecordsResponse>(
        kafka::DeleteRecordsRequest{.topics = {{.name = history_topic, .partitions = {{.offset = counted_}}}},
                                    .timeout_ms = history_patience / 1ms});
  }

  size_t leader_ = 0;
  int64_t end_ = 0, counted_ = 0;
  int views_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_lost_history_load(ClientView& cluster, Verdict& verdict) {
  return std::make_unique<LostHistoryLoad>(cluster, verdict);
}

}  // namespace asterism::simulation
