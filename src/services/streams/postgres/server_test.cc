// The server with real messages, on a simulated machine and a database in memory.
#include "services/streams/postgres/server.h"

#include <gtest/gtest.h>

#include "engine/base/base64.h"
#include "front/service/test_service_member.h"
#include "services/streams/postgres/client.h"
#include "services/streams/postgres/parameters.h"
#include "services/streams/session/test_database.h"
#include "services/streams/types/array.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams::postgres::server_test {

constexpr uint16_t port = 6875;

struct Node final : TestServiceMember {
  explicit Node(sim::Machine& on) : TestServiceMember(on), tasks(on.executor()) {}

  session::MemoryDatabase database;
  AccessState roles;
  Authenticator logins{roles, ports.disk, ports.random, {}};
  PostgresServer server{context(), database};
  std::vector<std::unique_ptr<Client>> clients;
  TaskGroup tasks;
};

Bytes message_of(char type, BytesView body = {}) {
  Bytes bytes;
  append_message(bytes, type, body);
  return bytes;
}

class Postgres : public testing::Test {
 protected:
  Postgres() {
    simulation.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<Node>(on); });
    simulation.machine(0).start();
    EXPECT_TRUE(simulation.run_until([&] { return simulation.machine(0).process() != nullptr; }, 10s));
    EXPECT_TRUE(node().server.listen(address()));
    EXPECT_FALSE(query(open(), "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3)").error);
  }

  Node& node() { return static_cast<Node&>(*simulation.machine(0).process()); }
  Address address() { return {simulation.machine(0).host(), port}; }

  template <class T>
  T finish(Task<T> task) {
    std::optional<T> outcome;
    node().tasks.spawn([](Task<T> inner, std::optional<T>& out) -> Task<void> { out = co_await std::move(inner); }(
                                                                    std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 60s));
    return std::move(outcome).value();
  }

  Client& open() { return *node().clients.emplace_back(finish(Client::open(node().ports.network, address())).value()); }
  /// Without a start-up.
  Client& dial() {
    auto stream = finish([](Network& network, Address to) -> Task<Result<std::unique_ptr<Stream>>> {
      co_return co_await connect(network, to);
    }(node().ports.network, address()));
    return *node().clients.emplace_back(std::make_unique<Client>(std::move(stream).value()));
  }
  Result<Reply> try_exchange(Client& client, Bytes messages, char last = backend::ready) {
    EXPECT_TRUE(finish(client.send(std::move(messages))));
    return finish(client.receive(last));
  }
  Reply exchange(Client& client, Bytes messages, char last = backend::ready) {
    return try_exchange(client, std::move(messages), last).value();
  }
  Reply query(Client& client, std::string text) { return finish(client.query(std::move(text))).value(); }
  static std::string state_of(const Reply& reply) { return reply.error ? reply.error->state : "none"; }

  sim::Simulation simulation{1};
};

TEST_F(Postgres, StartsAndNegotiates) {
  const Reply newer = exchange(dial(), encode_start({.code = protocol_3_0 + 2,
                                                     .parameters = {{"user", "ada"},
                                                                    {"_pq_.more", "1"},
                                                                    {"TimeZone", "Asia/Tokyo"},
                                                                    {"options", "-c application_name=a\\ b"}}}));
  EXPECT_TRUE(newer.types.starts_with("vRS") && newer.types.ends_with("KZ"));
  const std::map<std::string, std::string> settings(newer.settings.begin(), newer.settings.end());
  EXPECT_EQ(settings.at("TimeZone"), "Asia/Tokyo");
  EXPECT_EQ(settings.at("application_name"), "a b");

  EXPECT_EQ(state_of(exchange(dial(), encode_start({.code = 2 << 16}))), "0A000");
  EXPECT_EQ(state_of(exchange(dial(), encode_start({.code = protocol_3_0}))), "28000");
  EXPECT_EQ(state_of(exchange(dial(), encode_start({.code = protocol_3_0, .parameters = {{"user", "a"}, {"x", ""}}}))),
            "42704");
  EXPECT_FALSE(try_exchange(dial(), "GET / HTTP/1.1\r\n\r\n"));
  EXPECT_FALSE(finish(dial().receive()));
  node().context().clients_tls = true;
  EXPECT_EQ(state_of(exchange(dial(), encode_start({.code = protocol_3_0, .parameters = {{"user", "a"}}}))), "28000");
  EXPECT_FALSE(try_exchange(dial(), encode_start({.code = tls_request_code}) + encode_query("SELECT 1")));
}

TEST_F(Postgres, ALoginNeedsAProof) {
  node().context().logins = &node().logins;
  const Bytes start = encode_start({.code = protocol_3_0, .parameters = {{"user", "ada"}}});
  EXPECT_EQ(state_of(exchange(dial(), start + encode_query("SELECT 1"))), "08P01");
  Bytes first;
  {
    MessageWriter message(first, frontend::password);
    message.text("SCRAM-SHA-256");
    message.u32_be(9);
    message.raw("n,,n=,r=x");
  }
  const Reply refused =
      exchange(dial(), start + first + message_of(frontend::password, "c=biws,r=x,p=" + to_base64(Bytes(32, 'x'))));
  EXPECT_EQ(refused.types, "RRE");
  EXPECT_EQ(state_of(refused), "28P01");
}

TEST_F(Postgres, SimpleQueries) {
  Client& client = open();
  EXPECT_EQ(query(client, "SELECT k FROM t; SET application_name = 'x'").types, "TDDDCCSZ");
  EXPECT_EQ(query(client, " ").types, "IZ");
  EXPECT_EQ(query(client, "BEGIN").status, 'T');
  EXPECT_EQ(query(client, "SELECT \xff").status, 'E');
  EXPECT_EQ(query(client, "ROLLBACK; ROLLBACK").types, "CNCZ");
  EXPECT_EQ(node().context().traffic.errors, 1);
}

TEST_F(Postgres, MessagesUpToSyncAreOneTransaction) {
  Client& client = open();
  const auto insert = [](const char* k) { return encode_extended_query("INSERT INTO t VALUES ($1)", {k}); };
  const Reply failed = exchange(client, insert("4") + insert("x") + insert("5") + encode_sync());
  EXPECT_EQ(failed.types, "12nC1EZ");
  const size_t writes = node().database.writes;
  EXPECT_FALSE(exchange(client, insert("4") + insert("5") + encode_sync()).error);
  EXPECT_EQ(node().database.writes, writes + 1);
}

TEST_F(Postgres, AWriteBeforeSyncIsRetried) {
  node().database.write_time = 1s;
  Client& first = open();
  Client& second = open();
  const Bytes update = encode_extended_query("UPDATE t SET k = k + $1", {"10"}) + encode_sync();
  EXPECT_TRUE(finish(first.send(update)));
  EXPECT_FALSE(exchange(second, update).error);
  EXPECT_FALSE(finish(first.receive()).value().error);
  EXPECT_EQ(query(first, "SELECT min(k) FROM t").rows, std::vector<TextRow>{{"21"}});
}

TEST_F(Postgres, PortalsHaveRowLimitsAndFormats) {
  Client& client = open();
  const Bytes two = encode(ExecuteRequest{.portal = "p", .rows_max = 2});
  const Reply reply = exchange(
      client,
      encode(ParseRequest{.name = "s", .text = "SELECT k FROM t WHERE k = ANY($1) ORDER BY k"}) +
          encode(Subject{.name = "s"}, frontend::describe) +
          encode(BindRequest{
              .portal = "p", .statement = "s", .parameters = {{"{1,2,3}"}}, .result_formats = {"\0\1\0\1", 4}}) +
          two + two + encode_sync());
  EXPECT_EQ(reply.types, "1tT2DDsDCZ");
  EXPECT_EQ(reply.rows.back()[0], Bytes("\0\0\0\3", 4));
  EXPECT_EQ(state_of(exchange(client, two + encode_sync())), "34000");
  EXPECT_EQ(state_of(exchange(client, encode(BindRequest{.statement = "s"}) + encode_sync())), "08P01");
  query(client, "DROP TABLE t; CREATE TABLE t (k bigint)");
  EXPECT_EQ(
      exchange(client, encode(BindRequest{.statement = "s", .parameters = {{"{}"}}}) + encode_sync()).error->message,
      "cached plan must not change result type");
}

TEST_F(Postgres, AFeedEndsWithItsKeyOrItsConnection) {
  Client& client = open();
  exchange(client, encode_query("SELECT * FROM changes(t)"), backend::data_row);
  const CancelKey wrong{.process_id = client.key().process_id, .secret = client.key().secret + 1};
  EXPECT_FALSE(try_exchange(dial(), encode_start({.code = cancel_request_code, .key = wrong})));
  EXPECT_EQ(node().database.open_feeds, 1);
  EXPECT_FALSE(try_exchange(dial(), encode_start({.code = cancel_request_code, .key = client.key()})));
  EXPECT_EQ(state_of(finish(client.receive()).value()), "57014");

  exchange(client, encode_query("COPY (SELECT * FROM changes(t)) TO STDOUT"), backend::copy_data);
  node().clients.clear();
  EXPECT_TRUE(simulation.run_until([&] { return node().database.open_feeds == 0; }, 10s));
  EXPECT_TRUE(simulation.run_until([&] { return node().server.sessions().memory.used() == 0; }, 10s));
}

TEST_F(Postgres, AClientThatDoesNotReadHoldsLittle) {
  Client& client = open();
  EXPECT_TRUE(finish(client.send(encode_query("SELECT repeat('x', 100000) FROM generate_series(1, 200)"))));
  const uint64_t requests = node().context().traffic.requests;
  EXPECT_FALSE(simulation.run_until([&] { return node().context().traffic.requests > requests; }, 10s));
  EXPECT_LT(node().server.sessions().memory.used(), 2 << 20);
  EXPECT_EQ(finish(client.receive()).value().rows.size(), 200);
}

TEST_F(Postgres, DataBehindAFailedCopyIsIgnored) {
  Client& client = open();
  const Bytes copy = encode_query("COPY t FROM STDIN"), done = message_of(frontend::copy_done);
  const auto data = [](BytesView bytes) { return message_of(frontend::copy_data, bytes); };
  EXPECT_EQ(exchange(client, copy + data("x\n") + data("4\n") + done).types, "GEZ");
  EXPECT_EQ(state_of(exchange(client, copy + data("4\n") + message_of(frontend::copy_fail, Bytes(1, '\0')))), "57014");
  EXPECT_EQ(exchange(client, copy + data("4\n") + done).tags, std::vector<std::string>{"COPY 1"});
}

TEST_F(Postgres, BadMessagesGetTheProtocolsError) {
  EXPECT_EQ(exchange(open(), message_of(frontend::parse, "x") + encode_sync()).types, "EZ");
  for (const Bytes& fatal : {message_of('?'), Bytes("Q\x7f\xff\xff\xff"), Bytes("Q\0\0\0\3", 5)}) {
    const Reply reply = exchange(open(), fatal);
    EXPECT_EQ(reply.types, "E");
    EXPECT_EQ(state_of(reply), "08P01");
  }
}

TEST(PostgresMessages, AreWholeOnlyWithTheirLastByte) {
  const Bytes bytes = encode(BindRequest{.portal = "p", .parameters = {{"ab", 1}, {std::nullopt, 1}}});
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(first_message(bytes.substr(0, size), 100).value());
  const BytesView body = first_message(bytes, 100).value()->body;
  for (size_t size = 0; size < body.size(); ++size) EXPECT_FALSE(BindRequest::decode(body.substr(0, size)));
  // One format stands for all parameters.
  constexpr BytesView one_format("\0\0\0\1\0\1\0\2\0\0\0\0\0\0\0\0\0\0", 18);
  EXPECT_EQ(BindRequest::decode(one_format).value().parameters.at(1).format, 1);
}

TEST(PostgresParameters, ArraysAsTexts) {
  constexpr uint32_t text_array = 1009;
  const Value expected = make_array({"a b", Null(), "NULL", ",\"}", ""});
  EXPECT_EQ(decode_parameter(text_array, false, R"( { a b ,null,"NULL", ",\"}" ,""} )").value(), expected);
  for (const char* bad : {"", "{", "{a,}", "{,}", "{\"a}", "{\"a\"b}", "{{a}}"})
    EXPECT_FALSE(decode_parameter(text_array, false, bad)) << bad;
}

}  // namespace asterism::streams::postgres::server_test
