// The demo's part of streams: a view keeps the revenue of each item over the latest orders.
#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/demo_part.h"
#include "services/streams/cli/commands.h"
#include "services/streams/cli/sql_client.h"

namespace asterism {
namespace {

class StreamsDemo final : public DemoPart {
 public:
  explicit StreamsDemo(SqlClient client) : client_(std::move(client)) {}

  Task<Status> set_up() override {
    CO_TRY(const boost::json::array relations, co_await client_.relations());
    const boost::json::object* mark = find_relation(relations, demo_name);
    if (mark == nullptr || !text_member(*mark, "definition").contains(demo_mark)) {
      for (const char* name : {demo_name, "asterism_demo_orders", "asterism_demo_revenue"})
        if (find_relation(relations, name) != nullptr)
          co_return fail(ErrorCode::already_exists, "the relation {} is not the demo's", name);
      CO_TRY_STATUS(co_await run(fmt::format("CREATE VIEW {} AS SELECT '{}' AS note", demo_name, demo_mark)));
    }
    CO_TRY_STATUS(co_await run(create_orders));
    co_return co_await run(create_revenue);
  }

  Task<Status> serve(ShopOrders orders) override {
    std::vector<std::string> rows;
    for (const ShopOrder& order : orders.last(std::min(orders.size(), slots)))
      rows.push_back(fmt::format("({}, '{}', {})", order.number % slots, order.item, order.total()));
    CO_TRY_STATUS(
        co_await run(fmt::format("INSERT INTO asterism_demo_orders VALUES {} ON CONFLICT (slot) "
                                 "DO UPDATE SET item = excluded.item, total = excluded.total",
                                 fmt::join(rows, ", "))));
    co_return co_await run("SELECT * FROM asterism_demo_revenue");
  }

 private:
  /// A later order replaces an earlier one, which bounds the table.
  static constexpr size_t slots = 1000;
  static constexpr uint64_t statement_seconds = 10;
  static constexpr const char* create_orders =
      "CREATE TABLE IF NOT EXISTS asterism_demo_orders (slot int PRIMARY KEY, item text, total numeric)";
  static constexpr const char* create_revenue =
      "CREATE MATERIALIZED VIEW IF NOT EXISTS asterism_demo_revenue AS "
      "SELECT item, count(*) AS orders, sum(total) AS revenue FROM asterism_demo_orders GROUP BY item";

  Task<Status> run(std::string text) {
    SqlRequest request{.text = std::move(text), .seconds = statement_seconds, .repeatable = true};
    CO_TRY(const SqlAnswer answer, co_await client_.run(std::move(request)));
    if (!answer.error) co_return Status();
    const ErrorCode code = answer.has_transient_error() ? ErrorCode::unavailable : ErrorCode::invalid_argument;
    co_return fail(code, "{}", text_member(*answer.error, "message"));
  }

  SqlClient client_;
};

Result<std::unique_ptr<DemoPart>> open_streams_demo(const DemoAccess& access) {
  TRY(SqlClient client, SqlClient::open(access.core, access.data));
  return std::make_unique<StreamsDemo>(std::move(client));
}

}  // namespace

DemoPartKind streams_demo() {
  return {.service = "streams",
          .makes = "the view asterism_demo_revenue, with each item's revenue in the latest orders",
          .look = "sql -c 'TABLE asterism_demo_revenue'",
          .open = open_streams_demo};
}

}  // namespace asterism
