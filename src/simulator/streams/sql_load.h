// What the workloads of streams have in common. Their clients run on the first client machine.
#pragma once

#include "engine/runtime/timeout.h"
#include "front/simulation/workload.h"
#include "services/streams/postgres/client.h"

namespace asterism::simulation {

class SqlLoad : public Workload {
 protected:
  using Rows = std::vector<streams::postgres::TextRow>;
  static constexpr Duration attempts_pause = 500ms;

  /// `patience`: for one statement. `attempts_max`: the default of insist().
  SqlLoad(ClientView& cluster, Verdict& verdict, uint64_t stream, Duration patience, int attempts_max)
      : Workload(cluster, verdict, stream), patience_(patience), attempts_max_(attempts_max) {}

  /// Runs the statement on a new connection to some node.
  Task<Result<Rows>> sql(std::string text) { co_return co_await with_timeout(patience_, ask(std::move(text))); }

  /// Repeats the step until it succeeds. The run fails after the last attempt.
  Task<void> insist(std::string what, auto step, std::optional<int> attempts_max = {}) {
    for (int attempt = 1; !verdict_.failed(); ++attempt, co_await sleep_for(attempts_pause)) {
      const auto done = co_await step();
      if (done) co_return;
      if (attempt == attempts_max.value_or(attempts_max_))
        verdict_.fail(fmt::format("{} keeps failing: {}", what, done.error().message));
    }
  }

  /// Insists on the statement. Returns no rows if the run has failed.
  Task<Rows> rows_of(std::string text) {
    Rows rows;
    co_await insist(text, [&]() -> Task<Status> {
      CO_TRY(rows, co_await sql(text));
      co_return Status();
    });
    co_return rows;
  }

  Network& network() { return cluster_.client_machine(0).network(); }
  Address some_address(std::string_view port) { return cluster_.address(cluster_.some_node(random_), port); }

 private:
  Task<Result<Rows>> ask(std::string text) {
    CO_TRY(const auto client, co_await streams::postgres::Client::open(network(), some_address("sql")));
    CO_TRY(streams::postgres::Reply reply, co_await client->query(std::move(text)));
    if (reply.error) co_return fail(ErrorCode::unavailable, "{}", reply.error->message);
    ++operations_;
    co_return std::move(reply.rows);
  }

  const Duration patience_;
  const int attempts_max_;
};

}  // namespace asterism::simulation
