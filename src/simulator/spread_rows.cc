#include "simulator/spread_rows.h"

namespace asterism::simulation {

namespace {

const TableName spread_table{"spread", "rows"};
constexpr Duration spread_patience = 3s, spread_insist_limit = 60s;
constexpr size_t rows_read_locally = 20;

}  // namespace

Task<void> SpreadRowLoad::insist(Session& session, std::string_view what, std::function<Task<Answer>()> request) {
  for (const Instant until = cluster_.simulation().now() + spread_insist_limit;; session.move()) {
    const Answer answer = co_await request();
    if (answer.done() || answer.exists) co_return;
    if (cluster_.simulation().now() >= until)
      co_return verdict_.fail(fmt::format("{} fails: {}", what, answer.message));
    co_await sleep_for(100ms);
  }
}

Task<void> SpreadRowLoad::set_up() {
  Session& session = add_session(nodes_, 0, random_.next());
  const std::string create = fmt::format(
      "CREATE KEYSPACE {} WITH replication = {{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}}",
      spread_table.keyspace);
  co_await insist(session, "CREATE KEYSPACE", [&] { return session.change(create, spread_patience); });
  co_await insist(session, "CREATE TABLE", [&] { return session.create_table(spread_table, {}, spread_patience); });
}

void SpreadRowLoad::start() {
  for (size_t client = 0; client < cluster_.clients(); ++client) add_client(client, write(client));
}

Task<void> SpreadRowLoad::write(size_t client) {
  Session& session = add_session(nodes_, client, random_.next());
  for (; goes_on(); co_await sleep_for(sim::random_between(random_, 10ms, 200ms))) {
    const std::string key = std::to_string(++written_);
    const WriteRequest request{.table = spread_table, .key = key, .value = key, .timestamp_us = written_};
    if (!(co_await session.write(request, spread_patience)).done()) {
      session.move();
      continue;
    }
    acknowledged_.push_back(key);
    ++operations_;
  }
}

Task<void> SpreadRowLoad::final_check() {
  Session& session = add_session(nodes_, 0, random_.next());
  const TableName later{spread_table.keyspace, "later"};
  co_await insist(session, "CREATE TABLE", [&] { return session.create_table(later, {}, spread_patience); });
  for (const std::string& key : acknowledged_) {
    std::vector<SeenRow> found;
    co_await insist(session, "a read at QUORUM", [&] {
      found.clear();
      return session.read({.table = spread_table, .key = key}, spread_patience, found);
    });
    if (found.size() != 1 || found.front().value != key) co_return verdict_.fail(fmt::format("row {} is gone", key));
  }
}

Task<Status> SpreadRowLoad::read_locally(Site site) {
  Session& session = add_session(nodes_, site.client, random_.next());
  session.move_to(site.node);
  for (size_t i = 0; i < rows_read_locally; ++i) {
    const auto level = i % 2 == 0 ? tables::Consistency::one : tables::Consistency::local_one;
    const std::string key = acknowledged_.at(random_.below(acknowledged_.size()));
    const ReadRequest request{.table = spread_table, .key = key, .level = level};
    const Instant began = cluster_.simulation().now();
    std::vector<SeenRow> found;
    const Answer answer = co_await session.read(request, spread_patience, found);
    if (found.empty()) co_return fail(ErrorCode::unavailable, "row {} is not read: {}", key, answer.message);
    if (const Duration took = cluster_.simulation().now() - began; took > Site::local_read_limit)
      co_return fail(ErrorCode::timeout, "a read at {} takes {} ms", to_string(level), took / 1ms);
  }
  co_return Status();
}

}  // namespace asterism::simulation
