#include "services/tables/cql/tracing.h"

#include "engine/base/utf8.h"
#include "services/tables/cql/server_test.h"

namespace asterism::cql::testing::tracing_test {

using tables::TraceStore;

struct Tracing : ServerTest {
  Tracing() {
    Role role;
    role.name = "admin";
    role.login = role.superuser = true;
    role.password = make_verifier("root", "0123456789abcdef", 4096);
    apply(AccessState::section_name, AccessState::found(role));
    serve({}, true);
    admin = connect({.user = "admin", .password = "root"});
    make_table(*admin);
  }

  /// Gives the WHERE clause that selects the statement's trace.
  std::string trace(CqlClient& client, std::string text) {
    const auto id = reply_of(client.query(std::move(text), soon(), {}, {.tracing = true})).response.extras.tracing_id;
    ASSERT(id.has_value());
    return " WHERE session_id = " + to_text(TypeKind::uuid, Bytes(id->begin(), id->end()));
  }
  bool sees(CqlClient& client, const std::string& where) {
    return ask(client, "SELECT command FROM system_traces.sessions" + where) == "QUERY\n";
  }
  std::string events(CqlClient& client, const std::string& where) {
    return ask(client, "SELECT activity FROM system_traces.events" + where);
  }

  std::unique_ptr<CqlClient> admin;
};

TEST_F(Tracing, EventsComeInOrder) {
  EXPECT_EQ(events(*admin, trace(*admin, "SELECT * FROM ks.t WHERE k = 'a'")),
            "Parsed the statement\nExecuting single-partition query on ks.t\n"
            "Read 0 live rows and 0 tombstone cells\nAnswering with 0 rows\n");
  EXPECT_EQ(events(*admin, trace(*admin, "SELECT * FROM ks.none")),
            "Parsed the statement\nAnswering with the error 0x2200\n");
}

TEST_F(Tracing, TracesOfOthersNeedPermission) {
  EXPECT_EQ(ask(*admin, "CREATE ROLE ada WITH LOGIN = true AND PASSWORD = 'pw'"), "");
  const auto ada = connect({.user = "ada", .password = "pw"});
  const std::string own = trace(*ada, "USE ks");
  const std::string other = trace(*admin, "USE ks");
  EXPECT_TRUE(sees(*ada, own) && sees(*admin, own));
  EXPECT_FALSE(sees(*ada, other));
  EXPECT_EQ(events(*ada, other), "");
  EXPECT_EQ(ask(*admin, "GRANT SELECT ON KEYSPACE system_traces TO ada"), "");
  EXPECT_TRUE(sees(*ada, other));
}

TEST_F(Tracing, PasswordsAreNotRecorded) {
  for (const char* text : {"CREATE ROLE a WITH PASSWORD = 'secret'", "CREATE ROLE a WITH PASSWORD 'secret'"}) {
    const std::string where = trace(*admin, text);
    const std::string all = ask(*admin, "SELECT JSON * FROM system_traces.sessions" + where) + events(*admin, where);
    EXPECT_TRUE(all.contains("QUORUM") && !all.contains("secret")) << all;
  }
}

TEST_F(Tracing, OldTracesAreEvicted) {
  const std::string text = "USE" + std::string(Trace::parameter_bytes_max, ' ') + "ks";
  const std::string first = trace(*admin, text);
  std::string last;
  for (size_t bytes = 0; bytes < TraceStore::bytes_max; bytes += Trace::parameter_bytes_max) last = trace(*admin, text);
  EXPECT_FALSE(sees(*admin, first));
  EXPECT_TRUE(sees(*admin, last));
  simulation_.run_for(TraceStore::age_max + 1s);
  EXPECT_FALSE(sees(*admin, last));
}

TEST(Trace, IsBounded) {
  const TestClock clock;
  Trace trace({}, clock);
  for (size_t i = 0; i < Trace::events_max + 7; ++i) trace.add(std::string(1000, '\xff'));
  EXPECT_EQ(trace.events().size(), Trace::events_max + 1);
  EXPECT_LE(trace.events().front().activity.size(), Trace::activity_bytes_max);
  EXPECT_TRUE(is_utf8(trace.events().front().activity));
  EXPECT_EQ(trace.events().back().activity, "7 more events are omitted");
}

}  // namespace asterism::cql::testing::tracing_test
