// The demo's part of tables: the latest orders.
#include "front/command/demo_part.h"
#include "services/tables/cli/commands.h"
#include "services/tables/cli/cql_access.h"

namespace asterism {
namespace {

class TablesDemo final : public DemoPart {
 public:
  TablesDemo(RealCore& core, std::unique_ptr<CqlCluster> cluster)
      : core_(core), cluster_(std::move(cluster)), clients_(cluster_->nodes().size()) {}

  Task<Status> set_up() override {
    CO_TRY(const cql::CqlReply tables,
           co_await execute(fmt::format(
               "SELECT table_name, comment FROM system_schema.tables WHERE keyspace_name = '{}'", demo_name)));
    const auto rows = tables.rows();
    const auto is_marked = [](const auto& row) { return row[0] == "orders" && row[1] == demo_mark; };
    if (std::ranges::any_of(rows, is_marked)) co_return Status();
    if (!rows.empty()) co_return fail(ErrorCode::already_exists, "the keyspace {} is not the demo's", demo_name);
    std::set<std::string> machines;
    for (const Address& node : cluster_->nodes()) machines.insert(node.host);
    CO_TRY_STATUS(co_await execute(fmt::format(
        "CREATE KEYSPACE IF NOT EXISTS {} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {}}}",
        demo_name, std::min(machines.size(), replicas))));
    CO_TRY_STATUS(co_await execute(fmt::format(
        "CREATE TABLE IF NOT EXISTS {} (slot int PRIMARY KEY, number bigint, customer text, item text, total decimal) "
        "WITH comment = '{}'",
        demo_orders_table, demo_mark)));
    co_return Status();
  }

  Task<Status> serve(ShopOrders orders) override {
    for (const ShopOrder& order : orders) {
      const uint64_t slot = order.number % orders_kept;
      CO_TRY_STATUS(co_await execute(
          fmt::format("INSERT INTO {} (slot, number, customer, item, total) VALUES ({}, {}, '{}', '{}', {})",
                      demo_orders_table, slot, order.number, order.customer, order.item, order.total())));
      CO_TRY_STATUS(co_await execute(fmt::format("SELECT * FROM {} WHERE slot = {}", demo_orders_table, slot)));
    }
    co_return Status();
  }

 private:
  static constexpr uint64_t orders_kept = 1000;
  static constexpr size_t replicas = 3;
  static constexpr Duration statement_limit = 15s;

  /// The nodes take turns; one that cannot be reached is passed over.
  Task<Result<cql::CqlClient*>> next_client() {
    Error last;
    for (size_t tried = 0; tried < clients_.size(); ++tried) {
      turn_ = (turn_ + 1) % clients_.size();
      std::unique_ptr<cql::CqlClient>& client = clients_[turn_];
      if (client && !client->closed()) co_return client.get();
      auto made = co_await cluster_->connect_to(cluster_->nodes()[turn_], connect_limit, cql::wire::Version::v4);
      if (made) co_return (client = std::move(*made)).get();
      last = made.error();
      if (last.code == ErrorCode::unauthorized) break;
    }
    co_return fail(last);
  }

  Task<Result<cql::CqlReply>> execute(std::string statement) {
    CO_TRY(cql::CqlClient* const client, co_await next_client());
    CO_TRY(cql::CqlReply reply, co_await client->query(std::move(statement), core_.clock().now() + statement_limit));
    const cql::wire::ErrorResponse* error = reply.error();
    if (error == nullptr) co_return reply;
    const bool is_denied = error->code == cql::wire::CqlErrorCode::unauthorized;
    co_return fail(is_denied ? ErrorCode::unauthorized : ErrorCode::unavailable, "{}", error->message);
  }

  RealCore& core_;
  const std::unique_ptr<CqlCluster> cluster_;
  std::vector<std::unique_ptr<cql::CqlClient>> clients_;  // by node; null until it is reached
  size_t turn_ = 0;
};

Result<std::unique_ptr<DemoPart>> open_tables_demo(const DemoAccess& access) {
  CqlAccessOptions options;
  options.data = access.data;
  options.user = access.user;
  options.password_file = access.password_file;
  TRY(auto cluster, CqlCluster::open(access.core, options));
  return std::make_unique<TablesDemo>(access.core, std::move(cluster));
}

}  // namespace

DemoPartKind tables_demo() {
  return {.service = "tables",
          .makes = "the latest 1,000 orders in the table asterism_demo.orders",
          .look = "cql -e 'SELECT * FROM asterism_demo.orders LIMIT 5'",
          .open = open_tables_demo};
}

}  // namespace asterism
