#include "simulator/conditional_load.h"

namespace asterism::simulation {

/// A register and a list share a partition for so many requests, which keeps the search for an order short.
constexpr int64_t requests_per_partition = 120;

static Consistency some_commit_level(Random& random) {
  constexpr std::array levels = {Consistency::quorum,       Consistency::quorum, Consistency::quorum, Consistency::one,
                                 Consistency::local_quorum, Consistency::any,    Consistency::all};
  return levels[random.below(levels.size())];
}

static bool was_applied(const Session::Rows& rows) { return rows.at(0).at(0) == Bytes(1, '\1'); }

static int64_t bigint_of(BytesView value) { return static_cast<int64_t>(ByteReader(value).u64_be()); }

static std::vector<int64_t> bigints_of_list(BytesView list) {
  ByteReader in(list);
  std::vector<int64_t> elements(in.u32_be());
  for (int64_t& element : elements) element = bigint_of(in.raw(in.u32_be()));
  return elements;
}

ConditionalLoad::ConditionalLoad(SimulatedCluster& cluster, Verdict& verdict, const LoadPlan& plan)
    : Workload(cluster, verdict, 97),
      nodes_(cluster),
      plan_(plan),
      workers_(random_.between(3, 6)),
      think_most_(sim::random_between(random_, 20ms, 200ms)) {}

std::string ConditionalLoad::describe() const {
  return fmt::format("conditional writes and counters, {} workers, think {} ms at most", workers_, think_most_ / 1ms);
}

Task<void> ConditionalLoad::until_done(const std::function<Task<Answer>()>& request) {
  const Instant until = now() + 60s;
  while (!verdict_.failed()) {
    const Answer answer = co_await request();
    if (answer.done()) co_return;
    if (now() >= until) verdict_.fail("without faults, conditional writes or counters fail: " + answer.message);
    co_await sleep_for(100ms);
  }
}

Task<void> ConditionalLoad::set_up() {
  Session& session = add_session(nodes_, 0, random_.next());
  for (const char* table : {"conditional (k text, c int, v text, l list<bigint> static, PRIMARY KEY (k, c))",
                            "counters (k text PRIMARY KEY, n counter)"}) {
    const std::string create = fmt::format("CREATE TABLE IF NOT EXISTS strong.{} WITH gc_grace_seconds = {}", table,
                                           plan_.grace_s.value_or(864'000));
    co_await until_done([&] { return session.change(create, 10s); });
  }
}

void ConditionalLoad::start() {
  for (size_t i = 0; std::cmp_less(i, workers_); ++i) {
    Session& session = add_session(nodes_, i % nodes_.clients(), random_.next());
    add_client(i, work(session, sim::SeededRandom(random_.next())));
  }
}

Task<void> ConditionalLoad::work(Session& session, sim::SeededRandom random) {
  while (goes_on()) {
    // Old partitions may have unfinished proposals, or a Paxos state that was purged.
    const int64_t newest = requests_++ / requests_per_partition;
    const std::string key = std::to_string(random.chance(0.05) ? random.between(0, newest) : newest);
    const uint64_t luck = random.below(10);
    if (luck < 3)
      co_await change_register(session, key, random);
    else if (luck < 5)
      co_await append(session, key, random);
    else if (luck < 7)
      co_await increment(session, random);
    else if (luck == 7)
      co_await read_register(session, key);
    else if (luck == 8)
      co_await read_list(session, key);
    else
      co_await read_counter(session, std::to_string(increments_ / sim::increments_per_counter));
    if (random.chance(0.05)) session.move();
    // Workers often wake together, and contend.
    const Duration to_next_beat = think_most_ - Duration(now().ns) % think_most_;
    co_await sleep_for(random.chance(0.8) ? to_next_beat : 0ns);
  }
}

Task<Answer> ConditionalLoad::ask(Session& session, std::string text, Consistency level, Session::Rows& rows) {
  Answer answer = co_await session.query(std::move(text), level, plan_.patience, rows);
  operations_ += answer.done();
  co_return answer;
}

/// The value "" stands for no row.
Task<void> ConditionalLoad::change_register(Session& session, std::string key, Random& random) {
  const std::string expected = known_[key];
  const std::string value = !expected.empty() && random.chance(0.2) ? "" : fmt::format("v{}", requests_);
  const std::string where = fmt::format("WHERE k = '{}' AND c = 0 IF v = '{}'", key, expected);
  std::string text = fmt::format("UPDATE strong.conditional SET v = '{}' {}", value, where);
  if (value.empty()) text = "DELETE FROM strong.conditional " + where;
  if (expected.empty())
    text = fmt::format("INSERT INTO strong.conditional (k, c, v) VALUES ('{}', 0, '{}') IF NOT EXISTS", key, value);

  sim::RegisterOperation operation{.key = key, .write = true, .value = value, .start = now(), .expected = expected};
  Session::Rows rows;
  const Answer answer = co_await ask(session, std::move(text), some_commit_level(random), rows);
  if (answer.ending == Ending::refused) co_return;
  if (answer.done() && !was_applied(rows)) {
    operation.write = false;
    operation.expected.reset();
    operation.value = rows[0].size() > 1 ? rows[0].back().value_or("") : "";
    if (operation.value == expected) verdict_.fail("a write whose condition holds was not applied");
  }
  if (answer.done()) {
    operation.end = now();
    known_[key] = operation.value;
  }
  registers_.push_back(std::move(operation));
}

Task<void> ConditionalLoad::append(Session& session, std::string key, Random& random) {
  sim::GrowingOperation operation{.key = key, .added = requests_, .start = now()};
  std::string text =
      fmt::format("UPDATE strong.conditional SET l = l + [{}] WHERE k = '{}' IF l != [0]", requests_, key);
  Session::Rows rows;
  const Answer answer = co_await ask(session, std::move(text), some_commit_level(random), rows);
  if (answer.done()) operation.end = now();
  if (answer.ending != Ending::refused) lists_.push_back(std::move(operation));
}

Task<void> ConditionalLoad::increment(Session& session, Random& random) {
  const int64_t number = increments_++;
  sim::GrowingOperation operation{.key = std::to_string(number / sim::increments_per_counter),
                                  .added = sim::nth_increment(static_cast<int>(number % sim::increments_per_counter)),
                                  .start = now()};
  const bool is_weak = !plan_.damage && random.chance(0.4);
  std::string text =
      fmt::format("UPDATE strong.counters SET n = n + {} WHERE k = '{}'", *operation.added, operation.key);
  Session::Rows rows;
  const Answer answer = co_await ask(session, std::move(text), is_weak ? Consistency::one : Consistency::quorum, rows);
  if (answer.done()) operation.end = now();
  if (answer.ending != Ending::refused) (is_weak && answer.done() ? weak_increments_ : counters_).push_back(operation);
}

Task<Answer> ConditionalLoad::read_register(Session& session, std::string key) {
  const Instant start = now();
  Session::Rows rows;
  std::string text = fmt::format("SELECT v FROM strong.conditional WHERE k = '{}' AND c = 0", key);
  Answer answer = co_await ask(session, std::move(text), Consistency::serial, rows);
  if (!answer.done()) co_return answer;
  known_[key] = rows.empty() ? "" : rows[0].at(0).value_or("(null)");
  registers_.push_back({.key = key, .value = known_[key], .start = start, .end = now()});
  co_return answer;
}

Task<Answer> ConditionalLoad::read_list(Session& session, std::string key) {
  sim::GrowingOperation operation{.key = key, .start = now()};
  Session::Rows rows;
  std::string text = fmt::format("SELECT l FROM strong.conditional WHERE k = '{}'", key);
  Answer answer = co_await ask(session, std::move(text), Consistency::local_serial, rows);
  if (!answer.done()) co_return answer;
  if (!rows.empty() && rows[0].at(0)) operation.read = bigints_of_list(*rows[0][0]);
  operation.end = now();
  lists_.push_back(std::move(operation));
  co_return answer;
}

Task<Answer> ConditionalLoad::read_counter(Session& session, std::string key) {
  const Instant start = now();
  Session::Rows rows;
  std::string text = fmt::format("SELECT n FROM strong.counters WHERE k = '{}'", key);
  Answer answer = co_await ask(session, std::move(text), Consistency::quorum, rows);
  if (!answer.done()) co_return answer;
  const int64_t sum = rows.empty() ? 0 : bigint_of(rows[0].at(0).value());
  counters_.push_back({.key = key, .read = sim::increments_in(sum), .start = start, .end = now()});
  co_return answer;
}

Task<void> ConditionalLoad::final_check() {
  for (sim::GrowingOperation& operation : weak_increments_) {
    operation.end = now();
    counters_.push_back(operation);
  }
  Session& session = add_session(nodes_, 0, random_.next());
  for (int64_t key = 0; key <= requests_ / requests_per_partition; ++key) {
    co_await until_done([&] { return read_register(session, std::to_string(key)); });
    co_await until_done([&] { return read_list(session, std::to_string(key)); });
  }
  for (int64_t key = 0; key <= increments_ / sim::increments_per_counter; ++key)
    co_await until_done([&] { return read_counter(session, std::to_string(key)); });

  if (auto found = sim::find_list_violation(lists_)) verdict_.fail("lists under IF are not linearizable: " + *found);
  if (auto found = sim::find_counter_violation(counters_)) verdict_.fail("a counter is wrong: " + *found);
  if (auto found = sim::find_violation(registers_)) verdict_.fail("registers under IF are not linearizable: " + *found);
}

}  // namespace asterism::simulation
