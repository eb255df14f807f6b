#include "services/databases/simulation/workload.h"

#include "engine/runtime/sim/sim_network.h"
#include "engine/runtime/timeout.h"
#include "services/databases/simulation/clients.h"
#include "services/databases/simulation/processes.h"
#include "services/databases/simulation/shard_workload.h"
#include "services/databases/simulation/slot_reader.h"
#include "services/databases/state/directory.h"

namespace asterism::databases {

namespace {

constexpr uint64_t database_stream = 160, kind_stream = 163;
constexpr const char* simulated_database = "shop";
constexpr const char* simulated_instances[] = {"main", "other"};
constexpr size_t writers = 3, primary_readers = 5, replica_readers = 2, final_rounds = 5;
constexpr Duration working_limit = 60s;

class DatabaseWorkload final : public DatabaseClients {
 public:
  /// Runs with datacenters have one fault of their own, and no others.
  DatabaseWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : DatabaseClients(cluster, verdict, database_stream, simulated_database),
        disturbs_(!cluster.has_datacenters() && plan.chance(0.7)),
        moves_(disturbs_ && plan.chance(0.4)),
        cancels_share_(plan.chance(0.7) ? 0.2 : 0) {}

  std::string describe() const override {
    return fmt::format("PostgreSQL{}{}{}", disturbs_ ? " with failing servers" : "", moves_ ? " and moves" : "",
                       reads_slots_ ? " and slots" : "");
  }

  Task<void> set_up() override {
    co_await insist(&DatabaseWorkload::insert, Session::of_primary);
    if (moves_) co_await change("create-instance", fmt::format(R"({{"name": "{}"}})", simulated_instances[1]));
  }

  void start() override {
    size_t client = 0;
    const auto add = [&](size_t count, Request request, Session::Kind kind) {
      for (; count > 0; --count, ++client) add_client(client, keep_asking(request, session_of(client, kind)));
    };
    add(writers, &DatabaseWorkload::insert, Session::of_primary);
    add(primary_readers, &DatabaseWorkload::select, Session::of_primary);
    add(replica_readers, &DatabaseWorkload::select, Session::of_replica);
    if (disturbs_) add_client(0, tries_only_leases_ ? keep_trying_leases() : keep_disturbing());
    if (moves_) add_client(1, keep_moving());
    if (reads_slots_) add_client(2, keep_reading_slots());
  }

  Task<void> change_late() override { return insist(&DatabaseWorkload::insert, Session::of_primary); }

  Task<void> final_check() override {
    for (size_t round = 0; round < final_rounds; ++round) {
      co_await insist(&DatabaseWorkload::insert, Session::of_primary);
      co_await insist(&DatabaseWorkload::select, Session::of_replica);
      co_await insist(&DatabaseWorkload::select, Session::of_primary);
    }
  }

 private:
  using Request = Task<Status> (DatabaseWorkload::*)(Session&);

  const char* some_instance() { return simulated_instances[moves_ ? random_.below(2) : 0]; }

  Task<Status> ask(Request request, Session& session, Duration limit) {
    Status status;
    if (!session.link) status = co_await with_timeout(limit, log_in(session));
    if (status) status = co_await with_timeout(limit, (this->*request)(session));
    if (!status) session.link.reset();
    co_return status;
  }

  Task<Status> insert(Session& session) {
    const uint64_t number = checker_.begin_insert();
    TaskGroup cancelling(co_await current_executor());
    if (random_.chance(cancels_share_)) cancelling.spawn(cancel_soon(session));
    CO_TRY_STATUS(co_await session.link->query(fmt::format("INSERT INTO numbers VALUES ({})", number)));
    checker_.acknowledge(number);
    ++operations_;
    co_return Status();
  }

  Task<void> cancel_soon(Session& session) {
    co_await sleep_for(sim::random_between(random_, 0ms, 3ms));
    const auto stream = co_await connect(session.network, some_address());
    if (!stream) co_return;
    (void)co_await write_all(**stream, wire::encode_start({.code = wire::cancel_request_code, .key = session.key}));
    (void)co_await read_some(**stream, 1);
  }

  Task<Status> select(Session& session) {
    const RowChecker::Duty duty = checker_.begin_read(session.kind == Session::of_replica);
    CO_TRY(const TextRow row, co_await session.link->query("SELECT string_agg(n || ' ', '') FROM numbers", 1));
    checker_.end_read(duty, row[0]);
    ++operations_;
    co_return Status();
  }

  Task<void> keep_asking(Request request, std::unique_ptr<Session> session) {
    // An impatient client soon finds a new primary, and a patient one stays with the old.
    const Duration limit = cluster_.has_datacenters() ? 20s : sim::random_between(random_, 500ms, 6s);
    for (; goes_on(); co_await sleep_for(sim::random_between(random_, 1ms, 150ms))) {
      (void)co_await ask(request, *session, limit);
      if (random_.chance(0.01)) session->link.reset();
    }
  }

  Task<Status> change_slot(Session& session) { return slot_reader_.change_slot(*session.link); }
  /// Ends only with an error.
  Task<Status> read_changes(Session& session) { return slot_reader_.read_until(*session.link, 0); }
  Task<Status> insert_last_row(Session& session) {
    last_row_ = checker_.last_number() + 1;
    co_return co_await insert(session);
  }
  Task<Status> read_last_change(Session& session) { return slot_reader_.read_until(*session.link, last_row_); }
  Task<Status> check_dropped_slot(Session& session) { return slot_reader_.check_dropped(*session.link); }

  Task<void> keep_reading_slots() {
    const std::unique_ptr<Session> session = session_of(2, Session::of_replication);
    for (; goes_on(); co_await sleep_for(sim::random_between(random_, 1ms, 150ms))) {
      if (slot_reader_.has_slot() && random_.chance(0.8)) {
        (void)co_await ask(&DatabaseWorkload::read_changes, *session, sim::random_between(random_, 500ms, 6s));
        continue;
      }
      const Status changed = co_await ask(&DatabaseWorkload::change_slot, *session, 6s);
      if (changed && disturbs_ && goes_on() && random_.chance(0.3))
        (void)co_await ask(&DatabaseWorkload::disturb_server, *session, 2s);
    }
    if (slot_reader_.has_slot()) co_await check_slots();
  }

  /// Not in final_check(), since a restore may come before that, and a backup has no slots. Faults may still go on.
  Task<void> check_slots() {
    const auto repeat = [this](Request request, Session::Kind kind) -> Task<void> {
      while (!verdict_.failed() && !co_await ask(request, *session_of(2, kind), 10s)) co_await sleep_for(200ms);
    };
    co_await repeat(&DatabaseWorkload::insert_last_row, Session::of_primary);
    co_await repeat(&DatabaseWorkload::read_last_change, Session::of_replication);
    co_await repeat(&DatabaseWorkload::check_dropped_slot, Session::of_replication);
    co_await repeat(&DatabaseWorkload::select, Session::of_primary);
    slot_reader_.check_changes();
  }

  Task<void> insist(Request request, Session::Kind kind) {
    const std::unique_ptr<Session> session = session_of(0, kind);
    const Instant deadline = cluster_.simulation().now() + working_limit;
    for (; !verdict_.failed(); co_await sleep_for(200ms)) {
      const Status status = co_await ask(request, *session, 10s);
      if (status) co_return;
      if (cluster_.simulation().now() > deadline)
        verdict_.fail("PostgreSQL does not work although there are no faults: " + status.error().message);
    }
  }

  /// The model knows these statements, so its faults end with the workload.
  Task<Status> disturb_server(Session& session) {
    const std::string statement =
        random_.chance(0.6) ? "CALL kill_postmaster()" : fmt::format("CALL hang_for_ms({})", random_.below(7000));
    CO_TRY_STATUS(co_await session.link->query(statement));
    co_return Status();
  }

  Task<void> switch_over(std::string instance, std::optional<size_t> at_node = {}, Duration after = 0s) {
    co_await sleep_for(after);
    (void)co_await post("switchover", fmt::format(R"({{"instance": "{}"}})", instance), at_node);
  }

  Task<std::optional<uint32_t>> find_primary() {
    const Result<HttpResponse> status = co_await post("status", "{}");
    const std::string server = status ? model::text_between(status->body, R"("role":"primary")", "}") : "";
    const Result<uint64_t> number = parse_unsigned(model::text_between(server, R"("node":"n)", "\""));
    if (!number) co_return std::nullopt;
    co_return static_cast<uint32_t>(*number - 1);
  }

  /// From the other nodes, and not from clients.
  void cut_off(uint32_t node, Duration time) {
    sim::Simulation& simulation = cluster_.simulation();
    simulation.tell(node, fmt::format("PostgreSQL's primary is cut off for {} ms", time / 1ms));
    for (uint32_t other = 0; other < cluster_.client_machine(0).index(); ++other) {
      if (other == node) continue;
      simulation.network().clog(node, other, time);
      simulation.network().clog(other, node, time);
    }
  }

  /// Cuts the primary off, perhaps in a switchover, and reads from it as soon as its successor has taken a row.
  Task<void> try_lease(Duration longest_cut) {
    const std::optional<uint32_t> primary = co_await find_primary();
    if (!primary) co_return;
    const std::unique_ptr<Session> reader = session_of(0, Session::of_primary),
                                   writer = session_of(0, Session::of_primary);
    reader->node = primary;
    if (!co_await ask(&DatabaseWorkload::select, *reader, 1s) || !goes_on()) co_return;
    for (int draw = 0; draw < 5 && writer->node.value_or(*primary) == *primary; ++draw)
      writer->node = cluster_.some_node(random_);
    // A switchover that begins just after the primary is found down elects a successor before its lease has ended.
    const Duration delay = random_.chance(0.3) ? 0s : sim::random_between(random_, 500ms, 650ms);
    TaskGroup switching(co_await current_executor());
    if (random_.chance(0.8)) switching.spawn(switch_over(simulated_instances[0], writer->node, delay));
    co_await sleep_for(sim::random_between(random_, 0ms, 4ms));

    const Duration time = sim::random_between(random_, 1s, longest_cut);
    const Instant healed_at = cluster_.simulation().now() + time;
    cut_off(*primary, time);
    for (; goes_on() && cluster_.simulation().now() < healed_at; co_await sleep_for(10ms)) {
      if (!co_await ask(&DatabaseWorkload::insert, *writer, 300ms)) continue;
      (void)co_await ask(&DatabaseWorkload::select, *reader, 1s);
      co_return;
    }
  }

  Task<void> keep_disturbing() {
    while (true) {
      co_await sleep_for(sim::random_between(random_, 500ms, 4s));
      if (!goes_on()) co_return;
      const uint64_t choice = random_.below(5);
      if (choice == 0)
        co_await switch_over(some_instance());
      else if (choice <= 2)
        co_await try_lease(7s);
      else
        (void)co_await ask(&DatabaseWorkload::disturb_server,
                           *session_of(0, random_.chance(0.3) ? Session::of_replica : Session::of_primary), 2s);
    }
  }

  /// A lease outlasts its epoch only if the group needs no election, so a switchover first takes the primary away from
  /// the group's leader.
  Task<void> keep_trying_leases() {
    for (; goes_on(); co_await sleep_for(sim::random_between(random_, 100ms, 500ms))) {
      if (random_.chance(0.5)) co_await switch_over(simulated_instances[0]);
      if (goes_on()) co_await try_lease(1500ms);
    }
  }

  Task<void> keep_moving() {
    for (; goes_on(); co_await sleep_for(sim::random_between(random_, 200ms, 2s)))
      co_await change("move", fmt::format(R"({{"database": "{}", "to": "{}"}})", simulated_database, some_instance()));
  }

  const bool disturbs_, moves_;
  const double cancels_share_;
  const bool reads_slots_ = !moves_ && random_.chance(0.6);  // a database with slots does not move
  const bool tries_only_leases_ = random_.chance(0.3);
  uint64_t last_row_ = 0;  // for which the slot's reader waits in the end
  RowChecker checker_{verdict_};
  SlotReader slot_reader_{verdict_, random_, checker_};
};

}  // namespace

bool simulates_shards(simulation::ClientView& cluster) {
  constexpr double sharded_share = 0.25;
  return !cluster.has_datacenters() && cluster.simulation().stream(kind_stream).chance(sharded_share);
}

std::unique_ptr<simulation::Workload> make_database_workload(simulation::ClientView& cluster,
                                                             simulation::Verdict& verdict, Random& plan) {
  if (simulates_shards(cluster)) return make_shard_workload(cluster, verdict);
  return simulation::make_workload<DatabaseWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::databases
