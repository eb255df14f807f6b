#include "simulator/stream_loads.h"

#include <fmt/ranges.h>

#include "built.h"
#include "front/service/neighbours.h"
#include "services/databases/defects.h"
#include "services/databases/server/link.h"
#include "services/keys/simulation/simulated_client.h"
#include "services/streams/defects.h"
#include "simulator/node_call.h"
#include "simulator/session.h"
#include "simulator/streams/sql_load.h"

namespace asterism::simulation {

namespace {

constexpr Duration joined_patience = 20s, joined_write_patience = 4s, joined_write_pause = 150ms;
constexpr int joined_attempts_max = 40;
constexpr uint64_t joined_customers = 8, joined_cities = 4, joined_carts = 12, joined_ttl_s = 3;

constexpr const char* joined_totals =
    "SELECT city, sum(amount) AS total FROM joined.customers JOIN ("
    "SELECT customer, amount FROM carts UNION ALL SELECT customer, 1 FROM clicks UNION ALL "
    "SELECT id % 8, id FROM joined_orders) AS spent ON id = customer GROUP BY city";

/// Clients change customers and carts, and only add orders and clicks. No check asks for a REFRESH, which would mend
/// what a feed has missed.
class JoinedStoresLoad final : public SqlLoad {
 public:
  JoinedStoresLoad(SimulatedCluster& cluster, Verdict& verdict)
      : SqlLoad(cluster, verdict, 133, joined_patience, joined_attempts_max),
        nodes_(cluster),
        cql_(add_session(cluster, 0, random_.next())),
        has_database_(
            !cluster.config(0).is_off(*std::ranges::find(all_services(), "databases", &ServiceDescriptor::name))) {}

  std::string describe() const override {
    return has_database_ ? "views over all stores and PostgreSQL" : "views over all stores";
  }

  Task<void> set_up() override {
    for (const char* text : {"CREATE KEYSPACE IF NOT EXISTS joined WITH replication = {'class': 'SimpleStrategy', "
                             "'replication_factor': 3}",
                             "CREATE TABLE IF NOT EXISTS joined.customers (id int PRIMARY KEY, city text)",
                             "CREATE TABLE IF NOT EXISTS joined.orders (day int, id int, PRIMARY KEY (day, id))"})
      co_await insist(text, [&] { return cql(text); });
    if (has_database_) co_await insist("an order in PostgreSQL", [this] { return order_in_database(); });
    for (const std::string& text : definitions()) co_await insist(text, [&] { return run(text); });
    if (has_database_) co_await insist("views of a database's log", [this] { return follow_log(); });
  }

  void start() override { add_client(0, work()); }

  Task<void> change_late() override {
    for (int i = 0; i < 10; ++i) (void)co_await write();
  }

  Task<void> final_check() override {
    co_await sleep_for(joined_ttl_s * 1s + 1s);
    co_await insist("the comparison of views over all stores", [this] { return compare(); });
  }

 private:
  /// Each can be repeated.
  std::vector<std::string> definitions() const {
    std::vector<std::string> texts{"CREATE TABLE IF NOT EXISTS carts (customer int, amount int) WITH (keys = 'cart:*')",
                                   "CREATE TABLE IF NOT EXISTS key_orders (id int) WITH (keys = 'order:*')",
                                   "CREATE TABLE IF NOT EXISTS clicks (customer int) WITH (topic = 'joined_clicks')"};
    if (has_database_) texts.emplace_back("CREATE TABLE IF NOT EXISTS numbers (n int) WITH (database = 'joined')");
    texts.push_back(fmt::format(
        "CREATE MATERIALIZED VIEW IF NOT EXISTS joined_orders WITH (queue = 'joined_alerts') AS {}", all_orders()));
    texts.push_back(
        fmt::format("CREATE MATERIALIZED VIEW IF NOT EXISTS joined_totals WITH (keys = 'total:', key = 'city') AS {}",
                    joined_totals));
    texts.emplace_back("CREATE TABLE IF NOT EXISTS alerts (id int) WITH (queue = 'joined_alerts')");
    texts.emplace_back("CREATE TABLE IF NOT EXISTS cached (city text, total bigint) WITH (keys = 'total:*')");
    return texts;
  }

  /// Each transaction in PostgreSQL adds two orders, so their number is never odd.
  Task<Status> follow_log() {
    const Status declared = co_await run(
        "CREATE TABLE IF NOT EXISTS number_changes (n int) WITH (database = 'joined', table = 'numbers', changes = "
        "true)");
    if (!declared) co_return declared.error().message.contains("needs feature level") ? Status() : declared;
    for (const char* text : {"CREATE MATERIALIZED VIEW IF NOT EXISTS joined_odd WITH (queue = 'joined_odd') AS SELECT "
                             "count(*) AS n FROM numbers HAVING count(*) % 2 = 1",
                             "CREATE MATERIALIZED VIEW IF NOT EXISTS joined_events WITH (queue = 'joined_events') AS "
                             "SELECT n FROM number_changes",
                             "REFRESH MATERIALIZED VIEW joined_events",
                             "CREATE TABLE IF NOT EXISTS number_keys (n int) WITH (database = 'joined', table = "
                             "'numbers', transactions = false)",
                             "CREATE MATERIALIZED VIEW IF NOT EXISTS joined_converged AS SELECT n FROM number_keys",
                             "CREATE TABLE IF NOT EXISTS odd_alerts (n int) WITH (queue = 'joined_odd')",
                             "CREATE TABLE IF NOT EXISTS events (n int) WITH (queue = 'joined_events')"})
      CO_TRY_STATUS(co_await run(text));
    last_unlogged_ = orders_;
    co_return Status();
  }

  /// Not after a restore, which gives the log up.
  Task<Status> compare_events() {
    const std::string later = fmt::format(" WHERE n > {}", *last_unlogged_);
    CO_TRY(const Rows numbers, co_await sql("SELECT n FROM numbers" + later + " ORDER BY 1"));
    co_return co_await expect("SELECT n FROM events" + later, numbers);
  }

  std::string all_orders() const {
    return fmt::format("SELECT id FROM joined.orders UNION ALL TABLE key_orders{}",
                       has_database_ ? " UNION ALL TABLE numbers" : "");
  }

  /// Ends when the views have followed. A backup may come next, and a restored view repeats pending output.
  Task<void> work() {
    for (; goes_on(); co_await sleep_for(Duration(random_.between(0, joined_write_pause.count()))))
      (void)co_await write();
    co_await sleep_for(joined_ttl_s * 1s + 1s);
    co_await insist("the comparison of views over all stores", [this] { return compare(); }, 2 * joined_attempts_max);
    if (last_unlogged_) co_await insist("the comparison of a table's changes", [this] { return compare_events(); });
  }

  Task<Status> write() {
    const uint64_t customer = random_.below(joined_customers);
    const std::string cart = fmt::format("cart:{}", random_.below(joined_carts));
    const std::string id = std::to_string(++orders_);
    switch (random_.below(has_database_ ? 10 : 8)) {
      case 0:
      case 1:
        return cql(fmt::format("INSERT INTO joined.customers (id, city) VALUES ({}, 'city{}') USING TTL {}", customer,
                               random_.below(joined_cities), random_.chance(0.3) ? joined_ttl_s : 0));
      case 2:
        return cql(fmt::format("DELETE FROM joined.customers WHERE id = {}", customer));
      case 3:
        return cql(fmt::format("INSERT INTO joined.orders (day, id) VALUES ({}, {})", random_.below(2), id));
      case 4:
        return key_command({"HSET", cart, "customer", std::to_string(customer), "amount", id});
      case 5:
        return key_command({"DEL", cart});
      case 6:
        return key_command({"SET", "order:" + id, id});
      case 7:
        return click(customer);
      default:
        return order_in_database();
    }
  }

  Task<Status> compare() {
    if (last_unlogged_) {
      CO_TRY_STATUS(co_await expect("TABLE odd_alerts", {}));
      CO_TRY(const Rows numbers, co_await sql("TABLE numbers ORDER BY 1"));
      CO_TRY_STATUS(co_await expect("TABLE joined_converged", numbers));
    }
    CO_TRY(const Rows orders, co_await sql(all_orders() + " ORDER BY 1"));
    CO_TRY_STATUS(co_await expect("TABLE joined_orders", orders));
    CO_TRY_STATUS(co_await expect("TABLE alerts", orders));
    CO_TRY(const Rows totals, co_await sql(fmt::format("{} ORDER BY 1", joined_totals)));
    CO_TRY_STATUS(co_await expect("TABLE joined_totals", totals));
    co_return co_await expect("TABLE cached", totals);
  }

  Task<Status> expect(std::string query, const Rows& wanted) {
    CO_TRY(const Rows found, co_await sql(query + " ORDER BY 1"));
    if (found == wanted) co_return Status();
    const auto [own, theirs] = std::ranges::mismatch(found, wanted);
    const auto shown = [](const Rows& rows, auto place) {
      std::string text = place == rows.end() ? "no row" : "";
      for (size_t i = 0; place != rows.end() && i < place->size(); ++i)
        text += (i > 0 ? " " : "") + (*place)[i].value_or("null");
      return text;
    };
    co_return fail(ErrorCode::corrupt, "{} has {} where the sources give {}", query, shown(found, own),
                   shown(wanted, theirs));
  }

  Task<Status> run(std::string text) {
    CO_TRY_STATUS(co_await sql(std::move(text)));
    co_return Status();
  }

  Task<Status> cql(std::string text) {
    Session::Rows rows;
    const Answer answer = co_await cql_.query(std::move(text), Consistency::quorum, joined_write_patience, rows);
    if (answer.done()) co_return Status();
    co_return fail(ErrorCode::unavailable, "{}", answer.message);
  }

  Task<Status> key_command(keys::simulated::Words words) {
    keys::simulated::Session session(network(), [this] { return some_address("redis"); });
    CO_TRY_STATUS(co_await session.call(std::move(words)));
    co_return Status();
  }

  Task<Status> click(uint64_t customer) {
    const auto append = [customer](Node& node, NodeProcess&, Instant) -> Task<Result<bool>> {
      const TopicAccess::Record record{.value = fmt::format(R"({{"customer": {}}})", customer)};
      CO_TRY_STATUS(co_await node.neighbours().topics->append("", "joined_clicks", std::vector{record}));
      co_return true;
    };
    CO_TRY_STATUS(co_await call_node<bool>(nodes_, cluster_.some_node(random_), joined_write_patience, append));
    co_return Status();
  }

  Task<Status> order_in_database() {
    const auto insert = [this]() -> Task<Status> {
      CO_TRY(auto stream, co_await connect(network(), some_address("postgresql")));
      databases::Link link(std::move(stream));
      CO_TRY_STATUS(co_await link.exchange(postgres_wire::encode_start(
          {.code = postgres_wire::protocol_3_0, .parameters = {{"user", "ada"}, {"database", "joined"}}})));
      orders_ += 2;
      CO_TRY_STATUS(co_await link.query(fmt::format("INSERT INTO numbers VALUES ({} {})", orders_ - 1, orders_)));
      co_return Status();
    };
    co_return co_await with_timeout(joined_write_patience, insert());
  }

  SimulatedCluster& nodes_;
  Session& cql_;
  const bool has_database_;
  uint64_t orders_ = 0;
  std::optional<uint64_t> last_unlogged_;  // the last order before follow_log() had succeeded
};

}  // namespace

bool has_planted_log_bug(const Defects& planted) {
  return planted.has(streams::defect::split_transactions) || planted.has(streams::defect::forget_log_position) ||
         planted.has(streams::defect::release_unread_log);
}

bool joins_stores(const ServiceDescriptor& service, const Defects& planted, bool has_planted_bug) {
  // The other planted bugs of databases are found sooner without it.
  const bool follows_database = !has_planted_bug || planted.has(databases::defect::tell_hidden_changes);
  return service.name == "streams" || (service.name == "databases" && follows_database);
}

std::unique_ptr<Workload> make_joined_stores_load(SimulatedCluster& cluster, Verdict& verdict) {
  if constexpr (built::keys && built::queues && built::databases)
    return std::make_unique<JoinedStoresLoad>(cluster, verdict);
  return nullptr;
}

}  // namespace asterism::simulation
