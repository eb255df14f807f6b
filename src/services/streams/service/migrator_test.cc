#include "services/streams/service/migrator.h"

#include <gtest/gtest.h>

#include "front/service/test_service_member.h"
#include "services/streams/leader/leaders.h"
#include "services/streams/postgres/server.h"
#include "services/streams/session/run_text.h"

namespace asterism::streams::migrator_test {

/// Topics of one partition each.
struct TopicsInMemory final : TopicAccess {
  std::map<std::string, std::vector<Record>> records;

  void add(const std::string& topic, Record record) {
    record.offset = offsets_of(topic).end;
    records[topic].push_back(std::move(record));
  }
  Offsets offsets_of(const std::string& topic) {
    const std::vector<Record>& all = records[topic];
    return all.empty() ? Offsets() : Offsets{.start = all.front().offset, .end = all.back().offset + 1};
  }

  Task<Result<Description>> describe(std::string, std::string topic, Permission) override {
    co_return Description{.id = topic, .partitions = 1};
  }
  Task<Result<std::vector<Offsets>>> offsets(std::string, std::string topic) override {
    co_return std::vector{offsets_of(topic)};
  }
  Task<Result<Records>> read(std::string, std::string topic, int32_t, uint64_t offset) override {
    Records page{.records = records[topic], .next = offsets_of(topic).end};
    std::erase_if(page.records, [&](const Record& record) { return record.offset < offset; });
    co_return page;
  }
  Task<Result<Offsets>> wait(std::string, std::string topic, int32_t, uint64_t offset, Duration) override {
    if (offsets_of(topic).end <= offset) co_await sleep_for(100ms);
    co_return offsets_of(topic);
  }
  Task<Status> append(std::string, std::string topic, std::vector<Record> added, Fence) override {
    for (Record& record : added) add(topic, std::move(record));
    co_return Status();
  }
  int32_t partition_of(BytesView, int32_t) const override { return 0; }
  Task<Result<int64_t>> new_producer() override { co_return 1; }
  Task<Status> append_once(std::string user, std::string topic, Numbered batch) override {
    return append(std::move(user), std::move(topic), std::move(batch.records), {});
  }
};

/// The parts of the service that a migration needs. The test starts the migrator.
struct Parts {
  explicit Parts(const ServiceContext& given) : context(given) {}

  const ServiceContext& context;
  Flows flows{context};
  FlowLeaders leaders{flows, [this](auto work) { return session::compute(server.sessions(), std::move(work)); }};
  FlowClient client{flows};
  ClusterDatabase database{flows, client};
  StreamsBackup backup{flows, client};
  PostgresServer server{context, database};
  Migrator migrator{flows, database, backup, server.sessions()};
};

class MigratingNode : public TestServiceMember {
 public:
  explicit MigratingNode(sim::Machine& on) : TestServiceMember(on, {.count = 1}) { boot(run()); }
  ~MigratingNode() override {
    parts->migrator.stop();
    parts->leaders.stop();
    parts->flows.room.stop();
    halt();
  }

  TopicsInMemory topics;
  std::optional<Parts> parts;

 private:
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    context().neighbours.topics = &topics;
    parts.emplace(context());
    CO_TRY_STATUS(co_await start_and_join());
    parts->leaders.start();
    co_return Status();
  }
};

class MigratorOnANode : public testing::Test {
 protected:
  MigratorOnANode() {
    simulation.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<MigratingNode>(on); });
    simulation.machine(0).start();
    EXPECT_TRUE(simulation.run_until([&] { return simulation.machine(0).process() != nullptr && node().ready; }, 60s));
  }

  MigratingNode& node() { return static_cast<MigratingNode&>(*simulation.machine(0).process()); }
  const Entry& entry(std::string_view name) { return *node().parts->flows.catalog.schema()->find(name); }

  template <class T>
  T run(Task<T> task) {
    std::optional<T> outcome;
    simulation.machine(0).spawn([](Task<T> inner, std::optional<T>& out) -> Task<void> {
      out = co_await std::move(inner);
    }(std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 60s));
    return std::move(outcome).value();
  }

  /// The first value of the last statement.
  std::string sql(std::string text) {
    const session::Outcome outcome = run(session::run_text(node().parts->server.sessions(), {}, std::move(text), 1));
    if (outcome.error) return outcome.error->message;
    return outcome.results.back().rows.empty() ? "" : outcome.results.back().rows[0][0].value_or("null");
  }

  /// Creates the table `name`_in, and a view of it whose plan compares jsonb by its text, unlike its SQL.
  void create_outdated(const std::string& name) {
    EXPECT_EQ(sql(fmt::format("CREATE TABLE {0}_in (n int, a jsonb, b jsonb) WITH (topic = '{0}_in')", name)), "");
    EXPECT_EQ(sql(fmt::format("CREATE MATERIALIZED VIEW {0} WITH (topic = '{0}') AS SELECT sum(n) FROM {0}_in "
                              "WHERE a::text < b::text",
                              name)),
              "");
    proto::CatalogChange change = node().parts->flows.catalog.schema()->begin_change();
    proto::Definition& stored = *change.add_put() = entry(name).definition;
    stored.set_text(fmt::format("SELECT sum(n) FROM {}_in WHERE a < b", name));
    stored.set_owner("ada");
    EXPECT_TRUE(run(node().parts->flows.catalog.change(change)));
    for (const char* value :
         {R"({"n": 1, "a": 1, "b": 2})", R"({"n": 2, "a": 1, "b": 2})", R"({"n": 4, "a": 9, "b": 10})"})
      node().topics.add(name + "_in", {.value = value});
    simulation.run_for(2s);
    EXPECT_EQ(sql("TABLE " + name), "3");
  }

  void start_migrator() {
    simulation.machine(0).spawn([](Migrator& migrator) -> Task<void> {
      migrator.start();
      co_return;
    }(node().parts->migrator));
  }

  sim::Simulation simulation{1};
};

TEST_F(MigratorOnANode, ReplacesAViewOnceAndItsSinkGetsTheDifference) {
  create_outdated("v");
  const std::vector<TopicAccess::Record>& sent = node().topics.records["v"];
  const size_t sent_before = sent.size();
  start_migrator();
  simulation.run_for(30s);
  EXPECT_EQ(sql("TABLE v"), "7");
  EXPECT_EQ(entry("v").definition.revision(), 1);
  EXPECT_EQ(entry("v").definition.owner(), "ada");
  ASSERT_EQ(sent.size(), sent_before + 2);
  EXPECT_EQ(sent[sent_before].value, R"({"sum":3,"_diff":-1})");
  EXPECT_EQ(sent[sent_before + 1].value, R"({"sum":7,"_diff":1})");
}

TEST_F(MigratorOnANode, KeepsTheViewsWhoseTopicsHaveLostRecords) {
  for (const char* name : {"expired", "compacted", "whole"}) create_outdated(name);
  auto& records = node().topics.records;
  records["expired_in"].erase(records["expired_in"].begin());
  records["compacted_in"].erase(records["compacted_in"].begin() + 1);
  start_migrator();
  simulation.run_for(30s);
  EXPECT_EQ(sql("TABLE expired"), "3");
  EXPECT_EQ(sql("TABLE compacted"), "3");
  EXPECT_EQ(sql("TABLE whole"), "7");
}

}  // namespace asterism::streams::migrator_test
