#include "services/streams/simulation/workload.h"

#include <set>

#include "engine/runtime/timeout.h"
#include "services/streams/postgres/client.h"

namespace asterism::streams {

namespace {

constexpr Duration statement_patience = 20s;
constexpr int attempts_max = 40;
/// With the simulator's short records of the write-ahead log, so many rows of `wide` are scanned in several steps, and
/// changed by a step of several parts.
constexpr int wide_rows = 24, wide_row_bytes = 3000;

/// What its join yields, and the state of DISTINCT, are more than a query holds in memory.
constexpr const char* spilling_query =
    "SELECT count(DISTINCT a.id || ' ' || b.id || a.pad || b.pad || a.pad) FROM wide a, wide b";

/// Each can be repeated.
constexpr const char* definitions[] = {
    "CREATE TABLE IF NOT EXISTS transfers (id int, payer int, payee int, amount int)",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS sent WITH (topic = 'transfers') AS TABLE transfers",
    "CREATE TABLE IF NOT EXISTS records (id int, payer int, payee int, amount int) WITH (topic = 'transfers')",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS credits AS SELECT payee, sum(amount) FROM records GROUP BY 1",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS debits AS SELECT payer, sum(amount) FROM records GROUP BY 1",
    ("CREATE MATERIALIZED VIEW IF NOT EXISTS total AS SELECT coalesce(sum(coalesce(c.sum, 0) - coalesce(d.sum, 0)), 0) "
     "FROM credits c FULL JOIN debits d ON payee = payer"),
    "CREATE MATERIALIZED VIEW IF NOT EXISTS copies AS SELECT id, count(*) FROM records GROUP BY 1",
    "CREATE TABLE IF NOT EXISTS narrow (n int)",
    "CREATE TABLE IF NOT EXISTS wide (id int PRIMARY KEY, n int, pad text)",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS wide_sum AS SELECT sum(n) FROM wide",
    "CREATE MATERIALIZED VIEW IF NOT EXISTS narrow_sum AS SELECT sum(n) FROM narrow",
    "CREATE TABLE IF NOT EXISTS plans (id int PRIMARY KEY, active boolean)",
    "INSERT INTO plans VALUES (1, false), (2, false) ON CONFLICT DO NOTHING",
};

class Transfers final : public simulation::Workload {
 public:
  Transfers(simulation::ClientView& cluster, simulation::Verdict& verdict, Random&)
      : Workload(cluster, verdict, 1100) {}

  std::string describe() const override { return "SQL views"; }

  Task<void> set_up() override {
    Link link;
    for (const char* text : definitions) co_await insist(link, text);
    co_await insist(
        link,
        fmt::format(
            "INSERT INTO wide SELECT id, 0, repeat('x', {}) FROM generate_series(1, {}) id ON CONFLICT DO NOTHING",
            wide_row_bytes, wide_rows));
  }

  void start() override {
    for (size_t client = 0; client < 3; ++client) add_client(client, transfer_until_stopped(client));
    add_client(0, repeat(0, &Transfers::read_totals, 60ms));
    add_client(1, repeat(1, &Transfers::change_wide, 30ms));
    add_client(2, repeat(2, &Transfers::read_narrow, 50ms));
    add_client(2, repeat(2, &Transfers::create_and_drop, 1500ms));
    add_client(1, repeat(1, &Transfers::spill, 6s));
    for (size_t client = 0; client < 2; ++client) add_client(client, repeat(client, &Transfers::choose_plan, 100ms));
  }

  Task<void> change_late() override {
    Link link;
    co_await transfer(link);
    co_await insist(link, "CREATE MATERIALIZED VIEW IF NOT EXISTS last AS SELECT count(*) FROM records");
  }

  Task<void> final_check() override {
    Link link;
    for (const char* view : {"sent", "total", "copies", "last"})
      co_await insist(link, fmt::format("REFRESH MATERIALIZED VIEW {}", view));
    const postgres::Reply stored = co_await insist(link, "SELECT id, count(*) FROM transfers GROUP BY 1 ORDER BY 1");
    std::set<int> ids;
    for (const postgres::TextRow& row : stored.rows) {
      if (row[1] != "1") verdict_.fail(fmt::format("transfer {} is {} times in its table", *row[0], *row[1]));
      ids.insert(std::stoi(*row[0]));
    }
    if (!std::ranges::includes(ids, acknowledged_)) verdict_.fail("an acknowledged transfer is lost");
    for (const int id : refused_)
      if (ids.contains(id)) verdict_.fail(fmt::format("transfer {} was rolled back, and is in its table", id));
    if ((co_await insist(link, "SELECT * FROM copies ORDER BY 1")).rows != stored.rows)
      verdict_.fail("the topic, or its view, does not have each transfer once");
    expect(co_await insist(link, "TABLE last"), std::to_string(ids.size()), "the view that was created last");
    expect(co_await insist(link, "TABLE total"), "0", "the total");
    expect(co_await insist(link, "SELECT sum(n) - (TABLE wide_sum) FROM wide"), "0", "a table less its view");
    expect(co_await insist(link, spilling_query), std::to_string(wide_rows * wide_rows), "the number of pairs");
  }

 private:
  struct Link {
    size_t machine = 0;
    std::unique_ptr<postgres::Client> client{};
  };

  Task<Result<postgres::Reply>> exchange(Link& link, std::string text, std::optional<postgres::TextRow> parameters) {
    if (link.client == nullptr) {
      const Address node = cluster_.address(cluster_.some_node(random_), "sql");
      CO_TRY(link.client, co_await postgres::Client::open(cluster_.client_machine(link.machine).network(), node));
    }
    if (parameters) co_return co_await link.client->execute(std::move(text), std::move(*parameters));
    co_return co_await link.client->query(std::move(text));
  }

  /// None after an error, after which the statement may or may not take effect.
  Task<std::optional<postgres::Reply>> run(Link& link, std::string text,
                                           std::optional<postgres::TextRow> parameters = {}) {
    Result<postgres::Reply> reply =
        co_await with_timeout(statement_patience, exchange(link, std::move(text), std::move(parameters)));
    if (reply && !reply->error) {
      ++operations_;
      co_return std::move(*reply);
    }
    latest_error_ = reply ? reply->error->message : reply.error().message;
    link.client.reset();
    co_return std::nullopt;
  }

  Task<postgres::Reply> insist(Link& link, std::string text) {
    for (int attempt = 0; attempt < attempts_max && !verdict_.failed(); ++attempt) {
      if (std::optional<postgres::Reply> reply = co_await run(link, text)) co_return std::move(*reply);
      co_await sleep_for(500ms);
    }
    verdict_.fail(fmt::format("{} keeps failing: {}", text, latest_error_));
    co_return postgres::Reply();
  }

  void expect(const std::optional<postgres::Reply>& reply, const std::string& value, std::string_view what) {
    if (!reply || (reply->rows.size() == 1 && reply->rows[0][0] == value)) return;
    verdict_.fail(fmt::format("{} is {} instead of {}", what,
                              reply->rows.size() == 1 ? reply->rows[0][0].value_or("null") : "not one row", value));
  }

  Task<void> repeat(size_t machine, Task<void> (Transfers::*action)(Link&), Duration pause) {
    for (Link link{.machine = machine % cluster_.clients()}; goes_on();) {
      co_await (this->*action)(link);
      co_await sleep_for(Duration(random_.between(0, 2 * pause.count())));
    }
  }

  /// Ends when the transfers are in the topic. A backup may follow, and a restored view repeats pending output.
  Task<void> transfer_until_stopped(size_t machine) {
    co_await repeat(machine, &Transfers::transfer, 40ms);
    Link link;
    while (!verdict_.failed() && !co_await run(link, "REFRESH MATERIALIZED VIEW sent")) co_await sleep_for(500ms);
  }

  Task<void> transfer(Link& link) {
    const int id = next_id_++;
    const postgres::TextRow values{std::to_string(id), std::to_string(random_.below(5)),
                                   std::to_string(random_.below(5)), std::to_string(random_.below(100))};
    const bool is_in_block = random_.chance(0.2), commits = !is_in_block || random_.chance(0.5);
    if (is_in_block && !co_await run(link, "BEGIN")) co_return;
    if (!commits) refused_.insert(id);
    if (!co_await run(link, "INSERT INTO transfers VALUES ($1, $2, $3, $4)", values)) co_return;
    if (is_in_block && !co_await run(link, commits ? "COMMIT" : "ROLLBACK")) co_return;
    if (commits) acknowledged_.insert(id);
  }

  Task<void> read_totals(Link& link) {
    expect(co_await run(link, "TABLE total"), "0", "the total");
    expect(co_await run(link, "SELECT coalesce((SELECT sum(sum) FROM credits) - (SELECT sum(sum) FROM debits), 0)"),
           "0", "credits less debits");
    if (acknowledged_.empty()) co_return;
    const int id = *acknowledged_.rbegin();
    expect(co_await run(link, fmt::format("SELECT count(*) FROM sent WHERE id = {}", id)), "1",
           "the count of an acknowledged transfer");
  }

  /// The keys of `wide` lie between those of `narrow` and of its view, so a large step has these in different parts.
  Task<void> change_wide(Link& link) {
    if (random_.chance(0.03))
      co_await run(link, "UPDATE wide SET n = n + 1; INSERT INTO narrow VALUES (1)");
    else if (is_filling_)
      co_await run(link, fmt::format("UPDATE wide SET n = n + 1 WHERE id = {}", wide_rows / 2));
  }

  Task<void> read_narrow(Link& link) {
    expect(co_await run(link, "SELECT count(*) - coalesce((TABLE narrow_sum), 0) FROM narrow"), "0",
           "a table less its view");
  }

  Task<void> spill(Link& link) {
    expect(co_await run(link, spilling_query), std::to_string(wide_rows * wide_rows), "the number of pairs");
  }

  /// There is no plan 0. A statement that chooses a plan while none is active leaves the other row as it is.
  Task<void> choose_plan(Link& link) {
    co_await run(link, fmt::format("UPDATE plans SET active = (id = {})", random_.below(3)));
    expect(co_await run(link, "SELECT count(*) / 2 FROM plans WHERE active"), "0", "the number of surplus plans");
  }

  Task<void> create_and_drop(Link& link) {
    const bool is_of_topic = random_.chance(0.5);
    const std::string name = fmt::format("passing{}", next_id_++);
    is_filling_ = !is_of_topic;
    const auto created =
        co_await run(link, fmt::format("CREATE MATERIALIZED VIEW {} AS {}", name,
                                       is_of_topic ? "SELECT sum(amount) FROM records" : "SELECT sum(n) FROM wide"));
    is_filling_ = false;
    if (created)
      expect(co_await run(link, fmt::format("SELECT coalesce((TABLE {}) - (SELECT sum(sum) FROM {}), 0)", name,
                                            is_of_topic ? "credits" : "wide_sum")),
             "0", "a new view less an old one");
    co_await run(link, "DROP MATERIALIZED VIEW IF EXISTS " + name);
  }

  int next_id_ = 0;
  bool is_filling_ = false;  // a view of `wide`
  std::set<int> acknowledged_, refused_;
  std::string latest_error_;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_streams_workload(simulation::ClientView& cluster,
                                                            simulation::Verdict& verdict, Random& plan) {
  return std::make_unique<Transfers>(cluster, verdict, plan);
}

}  // namespace asterism::streams
