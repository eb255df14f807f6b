#include "services/keys/simulation/redis_workload.h"

#include <map>
#include <set>

#include "engine/runtime/sim/growing_history.h"
#include "engine/runtime/sim/linearizability.h"
#include "engine/runtime/sim/sim_network.h"
#include "front/simulation/workload.h"
#include "services/keys/resp/number.h"
#include "services/keys/simulation/simulated_client.h"

namespace asterism::keys::simulated {

namespace {

using Type = resp::Value::Type;

constexpr size_t fruitless_attempts_max = 20, operations_per_register = 12, accounts = 4;
constexpr BytesView swap_script =
    "local seen = redis.call('get', KEYS[1]) or '' if seen == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) end "
    "return seen";
constexpr BytesView transfer_script =
    "redis.call('decrby', KEYS[1], ARGV[1]) return redis.call('incrby', KEYS[2], ARGV[1])";

int64_t number_in(const resp::Value& value) { return resp::parse_integer(value.text).value_or(0); }

/// Registers and counters, which must be linearizable; transfers, whose sum stays 0; a list of jobs with blocked
/// workers; and a sorted set that is filled, renamed, and deleted or left to expire.
class RedisWorkload final : public simulation::Workload {
 public:
  RedisWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 58), is_sharded_(plan.chance(0.4)), pause_max_(plan.between(100, 500) * 1ms) {}

  std::string describe() const override {
    return is_sharded_ ? "keys over Redis Cluster's protocol" : "keys over Redis's protocol";
  }

  void start() override {
    using Step = Task<void> (RedisWorkload::*)(Session&);
    size_t client = 0;
    for (const Step step :
         {&RedisWorkload::use_register, &RedisWorkload::use_register, &RedisWorkload::use_register,
          &RedisWorkload::use_counter, &RedisWorkload::use_accounts, &RedisWorkload::use_accounts,
          &RedisWorkload::push_job, &RedisWorkload::pop_job, &RedisWorkload::pop_job, &RedisWorkload::use_scratch}) {
      add_client(client, repeat(client, step));
      ++client;
    }
  }

  Task<void> change_late() override {
    Session session = open(0);
    co_await push_job(session);
  }

  Task<void> final_check() override {
    Session session = open(0);
    for (size_t attempt = 0; !verdict_.failed(); ++attempt, co_await sleep_for(500ms)) {
      const Status read = co_await read_all(session);
      if (read) break;
      if (attempt == fruitless_attempts_max)
        verdict_.fail("the keys cannot be read after the last fault: " + read.error().message);
    }
    for (const auto& violation : {sim::find_violation(registers_), sim::find_counter_violation(counters_)})
      if (violation) verdict_.fail(*violation);
    if (!verdict_.failed() && !cluster_.has_datacenters() && random_.chance(0.5)) co_await write_over_slow_links();
  }

 private:
  Instant now() const { return cluster_.simulation().now(); }

  Session open(size_t client) {
    return {cluster_.client_machine(client % cluster_.clients()).network(),
            [this] { return cluster_.address(cluster_.some_node(random_), is_sharded_ ? "redis_cluster" : "redis"); }};
  }

  Task<void> repeat(size_t client, Task<void> (RedisWorkload::*step)(Session&)) {
    Session session = open(client);
    while (goes_on()) {
      co_await (this->*step)(session);
      co_await sleep_for(random_.between(1, pause_max_ / 1ms) * 1ms);
    }
  }

  /// The value takes longer than a node waits for an answer, and must still pass each link once.
  Task<void> write_over_slow_links() {
    constexpr uint64_t value_bytes = 4 << 20, link_bytes_per_second = 2 << 20;
    constexpr Duration patience = 20s;
    sim::NetworkFabric& network = cluster_.simulation().network();
    const uint32_t nodes = cluster_.client_machine(0).index();
    std::map<std::pair<uint32_t, uint32_t>, uint64_t> sent_before;
    for (uint32_t from = 0; from < nodes; ++from)
      for (uint32_t to = 0; to < nodes; ++to) {
        if (from == to) continue;
        network.slow_down(from, to, link_bytes_per_second, patience);
        sent_before[{from, to}] = network.bytes_sent(from, to);
      }
    Session session(
        cluster_.client_machine(0).network(), [this] { return cluster_.address(cluster_.some_node(random_), "redis"); },
        patience);
    const Result<resp::Value> written = co_await session.call({"SET", "large", Bytes(value_bytes, 'x')});
    if (!written) co_return verdict_.fail("a large value does not pass slow links: " + written.error().message);
    co_await sleep_for(5s);  // a second copy would be on its way
    for (const auto& [link, before] : sent_before)
      if (const uint64_t sent = network.bytes_sent(link.first, link.second) - before; sent > value_bytes * 3 / 2)
        verdict_.fail(fmt::format("a value of {} bytes made machine {} send {} bytes to machine {}", value_bytes,
                                  link.first, sent, link.second));
    network.heal();
  }

  static Bytes register_name(size_t number) { return fmt::format("{{r{}}}register:{}", number % 2, number); }
  static Bytes counter_name(size_t number) { return fmt::format("{{c}}counter:{}", number); }
  static Bytes account_name(size_t number) { return fmt::format("{{bank}}{}", number); }

  Task<Result<Bytes>> read_register(Session& session, Bytes key) {
    const Instant start = now();
    CO_TRY(resp::Value value, co_await session.call({"GET", key}));
    registers_.push_back({.key = key, .value = value.text, .start = start, .end = now()});
    ++operations_;
    co_return std::move(value.text);
  }

  /// Reads it, and then writes it blindly, or by a script or a transaction if it has not changed.
  Task<void> use_register(Session& session) {
    const Bytes key = register_name(register_uses_++ / operations_per_register), value = std::to_string(register_uses_);
    const int64_t way = random_.between(0, 3);
    if (way == 0 && !co_await session.call({"WATCH", key})) co_return;
    const size_t watching_connection = session.connections();
    const Result<Bytes> seen = co_await read_register(session, key);
    if (!seen || way == 3) co_return;
    // The read followed a MOVED, and the watch ended with its connection.
    if (way == 0 && session.connections() != watching_connection) co_return;
    co_await sleep_for(random_.between(0, 100) * 1ms);
    sim::RegisterOperation write{.key = key, .write = true, .value = value, .start = now()};
    if (way != 2) write.expected = *seen;
    Result<resp::Value> reply;
    if (way == 0) reply = co_await session.pipeline({{"MULTI"}, {"SET", key, value}, {"EXEC"}});
    if (way == 1) reply = co_await session.call({"EVAL", Bytes(swap_script), "1", key, *seen, value});
    if (way == 2) reply = co_await session.call({"SET", key, value});
    if (reply ? way == 0 && reply->type == Type::null : reply.error().code == ErrorCode::not_leader) co_return;
    if (reply) write.end = now();
    if (reply && way == 1 && reply->text != *seen)
      write = {.key = key, .value = reply->text, .start = write.start, .end = write.end};
    registers_.push_back(std::move(write));
  }

  Task<Status> read_counter(Session& session, Bytes key) {
    const Instant start = now();
    CO_TRY(const resp::Value sum, co_await session.call({"GET", key}));
    counters_.push_back({.key = key, .read = sim::increments_in(number_in(sum)), .start = start, .end = now()});
    co_return Status();
  }

  Task<void> use_counter(Session& session) {
    const Bytes key = counter_name(increments_ / sim::increments_per_counter);
    const int64_t step = sim::nth_increment(static_cast<int>(increments_++ % sim::increments_per_counter));
    const size_t place = counters_.size();
    counters_.push_back({.key = key, .added = step, .start = now()});
    if (!co_await session.call({"INCRBY", key, std::to_string(step)})) co_return;
    counters_[place].end = now();
    ++operations_;
    (void)co_await read_counter(session, key);
  }

  Task<Status> check_accounts(Session& session) {
    Words command{"MGET"};
    for (size_t number = 0; number < accounts; ++number) command.push_back(account_name(number));
    CO_TRY(const resp::Value balances, co_await session.call(std::move(command)));
    int64_t sum = 0;
    for (const resp::Value& balance : balances.elements) sum += number_in(balance);
    if (sum != 0) verdict_.fail(fmt::format("the accounts add up to {}", sum));
    ++operations_;
    co_return Status();
  }

  Task<void> use_accounts(Session& session) {
    const Bytes from = account_name(random_.below(accounts)), to = account_name(random_.below(accounts));
    const Bytes amount = std::to_string(random_.between(1, 100));
    if (random_.chance(0.5))
      (void)co_await session.pipeline({{"MULTI"}, {"DECRBY", from, amount}, {"INCRBY", to, amount}, {"EXEC"}});
    else
      (void)co_await session.call({"EVAL", Bytes(transfer_script), "2", from, to, amount});
    (void)co_await check_accounts(session);
  }

  Task<void> push_job(Session& session) {
    const Bytes job = std::to_string(++jobs_) + Bytes(random_.chance(0.1) ? 1000 : 0, ' ');
    if (co_await session.call({"RPUSH", "jobs", job})) pushed_.insert(job);
  }

  Task<void> pop_job(Session& session) {
    const Result<resp::Value> popped = co_await session.call({"BLPOP", "jobs", "1"});
    if (!popped) ++uncertain_pops_;
    if (!popped || popped->type == Type::null) co_return;
    if (!popped_.insert(popped->elements[1].text).second)
      verdict_.fail("a job is popped twice: " + popped->elements[1].text.substr(0, 8));
    ++operations_;
  }

  Task<void> use_scratch(Session& session) {
    Words add{"ZADD", "{s}new"};
    for (int64_t member = random_.chance(0.1) ? 400 : 5; member > 0; --member) {
      add.push_back(std::to_string(random_.below(50)));
      add.push_back(fmt::format("member {:060}", member));
    }
    const Words end = random_.chance(0.5) ? Words{"PEXPIRE", "{s}old", "300"} : Words{"DEL", "{s}old"};
    const size_t members = add.size() / 2 - 1;
    const Result<resp::Value> replies = co_await session.pipeline({{"MULTI"},
                                                                   std::move(add),
                                                                   {"RENAME", "{s}new", "{s}old"},
                                                                   {"ZCOUNT", "{s}old", "-inf", "+inf"},
                                                                   end,
                                                                   {"EXEC"}});
    if (replies && std::cmp_not_equal(replies->elements[2].number, members))
      verdict_.fail(fmt::format("a sorted set of {} members counts {}", members, replies->elements[2].number));
  }

  Task<Status> read_all(Session& session) {
    for (size_t number = 0; number * operations_per_register < register_uses_; ++number)
      CO_TRY_STATUS(co_await read_register(session, register_name(number)));
    for (size_t number = 0; number * sim::increments_per_counter < increments_; ++number)
      CO_TRY_STATUS(co_await read_counter(session, counter_name(number)));
    CO_TRY_STATUS(co_await check_accounts(session));
    CO_TRY(const resp::Value waiting, co_await session.call({"LRANGE", "jobs", "0", "-1"}));
    std::set<Bytes> found = popped_;
    for (const resp::Value& job : waiting.elements)
      if (!found.insert(job.text).second)
        verdict_.fail("a job that was popped is still in its list: " + job.text.substr(0, 8));
    const auto lost =
        static_cast<size_t>(std::ranges::count_if(pushed_, [&](const Bytes& job) { return !found.contains(job); }));
    if (lost > uncertain_pops_)
      verdict_.fail(fmt::format("{} jobs are lost, and only {} pops had no reply", lost, uncertain_pops_));
    co_return Status();
  }

  const bool is_sharded_;
  const Duration pause_max_;
  std::vector<sim::RegisterOperation> registers_;
  std::vector<sim::GrowingOperation> counters_;
  size_t register_uses_ = 0, increments_ = 0, jobs_ = 0, uncertain_pops_ = 0;
  std::set<Bytes> pushed_, popped_;
};

}  // namespace

}  // namespace asterism::keys::simulated

namespace asterism::keys {

std::unique_ptr<simulation::Workload> make_redis_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan) {
  return simulation::make_workload<simulated::RedisWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::keys
