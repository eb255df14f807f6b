#include "simulator/indexed_rows.h"

namespace asterism::simulation {

constexpr Duration indexed_patience = 3s, indexed_insist_limit = 60s;
constexpr const char* create_group_index = "CREATE INDEX IF NOT EXISTS by_group ON indexed.t (g) USING 'sai'";
constexpr const char* create_group_view =
    "CREATE MATERIALIZED VIEW IF NOT EXISTS indexed.groups AS SELECT * FROM indexed.t "
    "WHERE g IS NOT NULL AND k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (g, k, c)";

Task<void> IndexedRowLoad::insist(std::string_view what, std::function<Task<Answer>()> request) {
  const Instant until = cluster_.simulation().now() + indexed_insist_limit;
  while (!verdict_.failed()) {
    const Answer answer = co_await request();
    if (answer.done()) co_return;
    if (cluster_.simulation().now() >= until) verdict_.fail(fmt::format("{} fails: {}", what, answer.message));
    co_await sleep_for(100ms);
  }
}

Task<void> IndexedRowLoad::set_up() {
  static constexpr const char* statements[] = {
      "CREATE KEYSPACE IF NOT EXISTS indexed WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
      "CREATE TABLE IF NOT EXISTS indexed.t (k int, c int, v text, g int, PRIMARY KEY (k, c))", create_group_index};
  Session& session = add_session(nodes_, 0, random_.next());
  for (const char* statement : statements)
    co_await insist(statement, [&] { return session.change(statement, indexed_patience); });
}

void IndexedRowLoad::start() {
  for (size_t client = 0; client < cluster_.clients(); ++client) add_client(client, work(client));
  add_client(0, rebuild_index());
}

Task<void> IndexedRowLoad::work(size_t client) {
  Session& session = add_session(nodes_, client, random_.next());
  for (; goes_on(); co_await sleep_for(sim::random_between(random_, 5ms, 80ms))) {
    Task<Answer> request =
        random_.chance(0.5) ? write(session) : search(session, random_.below(groups), Consistency::quorum);
    const Answer answer = co_await std::move(request);
    if (answer.done()) ++operations_;
    if (!answer.done() || random_.chance(0.2)) session.move();
  }
}

Task<void> IndexedRowLoad::rebuild_index() {
  Session& session = add_session(nodes_, 0, random_.next());
  for (; goes_on(); co_await sleep_for(500ms)) {
    if (random_.chance(0.05)) co_await session.change("DROP INDEX indexed.by_group", indexed_patience);
    co_await session.change(create_group_index, indexed_patience);
    if (random_.chance(0.1)) co_await session.change(create_group_view, indexed_patience);
  }
}

/// Group 0 has the value 0, group 1 has 10 and 11, group 2 has 20 to 22. One more group stands for a deletion.
Task<Answer> IndexedRowLoad::write(Session& session) {
  const size_t row = random_.below(rows), group = random_.below(groups + 1);
  const int64_t timestamp_us = ++timestamp_us_;
  std::string text = fmt::format("UPDATE indexed.t USING TIMESTAMP {0} SET v = '{0}', g = {1}", timestamp_us,
                                 10 * group + random_.below(group + 1));
  if (group == groups) text = fmt::format("DELETE FROM indexed.t USING TIMESTAMP {}", timestamp_us);
  text += fmt::format(" WHERE k = {} AND c = {}", row % partitions, row);
  for (size_t each = 0; each < groups; ++each)
    histories_[each][row].begin(timestamp_us,
                                each == group ? std::optional(std::to_string(timestamp_us)) : std::nullopt);
  Session::Rows none;
  const Answer answer = co_await session.query(std::move(text), Consistency::quorum, indexed_patience, none);
  for (GroupHistory& history : histories_) history[row].end(timestamp_us, answer.ending);
  co_return answer;
}

Task<Answer> IndexedRowLoad::search(Session& session, size_t group, Consistency level) {
  const std::string where = group == 0 ? "g = 0" : fmt::format("g >= {} AND g < {}", 10 * group, 10 * group + 10);
  GroupHistory& history = histories_[group];
  std::array<int64_t, rows> floors{};
  std::ranges::transform(history, floors.begin(), &RowHistory::floor);
  const ReadRequest request{.table = {"indexed", "t"},
                            .key = {},
                            .page_rows = static_cast<uint32_t>(random_.between(1, 30)),
                            .level = level,
                            .where = where};
  std::vector<SeenRow> seen;
  const Answer answer = co_await session.read(request, indexed_patience, seen);
  if (!answer.done()) co_return answer;
  const auto complain = [&](size_t row, std::string_view what) {
    verdict_.fail(fmt::format("a search for {} by way of n{} saw of row {}: {}", where, session.node() + 1, row, what));
  };
  std::array<std::optional<std::string>, rows> values;
  for (const SeenRow& found : seen) {
    const auto row = static_cast<size_t>(found.clustering);
    if (std::exchange(values.at(row), found.value)) complain(row, "two versions");
  }
  for (size_t row = 0; row < rows; ++row) {
    // Replicas are not compared on a row that matches on none of them, so its absence binds no later search.
    const bool compared = level == Consistency::quorum && values[row].has_value();
    if (const auto wrong = history[row].check(floors[row], values[row], compared)) complain(row, *wrong);
  }
  co_return answer;
}

Task<Answer> IndexedRowLoad::compare_view(Session& session) {
  std::map<std::string, Session::Rows> found{{"t", {}}, {"groups", {}}};
  for (auto& [table, its_rows] : found) {
    Answer answer =
        co_await session.query("SELECT c, g, v FROM indexed." + table, Consistency::quorum, indexed_patience, its_rows);
    if (!answer.done()) co_return answer;
    std::ranges::sort(its_rows);
  }
  co_return found["t"] == found["groups"] ? Answer{Ending::done} : Answer{Ending::refused, "it differs from its table"};
}

Task<void> IndexedRowLoad::final_check() {
  Session& session = add_session(nodes_, 0, random_.next());
  co_await insist("CREATE MATERIALIZED VIEW", [&] { return session.change(create_group_view, indexed_patience); });
  co_await insist("a view", [&] { return compare_view(session); });
  co_await insist("CREATE INDEX", [&] { return session.change(create_group_index, indexed_patience); });
  for (size_t node = 0; node < nodes_.nodes(); ++node) {
    if (!nodes_.present(node)) continue;
    session.move_to(node);
    for (size_t group = 0; group < groups; ++group)
      co_await insist("a search at ONE", [&] { return search(session, group, Consistency::one); });
  }
}

}  // namespace asterism::simulation
