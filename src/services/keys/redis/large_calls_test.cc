#include "engine/group/stored_map_key.h"
#include "front/groups/group_set_format.h"
#include "services/keys/redis/pieces.h"
#include "services/keys/redis/test_nodes.h"
#include "services/keys/store/layout.h"

namespace asterism::keys::service_test {
namespace {

/// No two pieces of it are equal.
Bytes numbered_value() {
  Bytes value;
  while (value.size() <= reply_bytes_max + 1000) value += fmt::format("{:>999},", value.size());
  return value;
}

void send_words(TestClient& client, std::vector<BytesView> words) {
  Bytes request;
  resp::write_request(words, request);
  ASSERT_TRUE(client.write(std::move(request)));
}

size_t stored_pieces(Nodes& nodes, uint32_t at) {
  nodes.simulation.run_for(3s);  // for a checkpoint
  const Bytes prefix = Bytes(group_set::service_prefix) + layout::piece_kind;
  const Bytes from = group::stored_key(nodes.node(at).group(), 0, group::entry_kind, prefix);
  auto stored = nodes.node(at).state().map().iterate({.lower = from, .upper = after_prefix(from)});
  size_t count = 0;
  for (stored.seek_first(); stored.valid(); stored.next()) ++count;
  return count;
}

TEST(LargeCalls, ValuesPassInPiecesOfWhichNoneStays) {
  Nodes nodes;
  const Bytes value = numbered_value();
  TestClient &writer = nodes.open(nodes.follower(1)), &reader = nodes.open(nodes.follower(2));
  send_words(writer, {"rpush", "list", "small", value});
  ASSERT_EQ(writer.next(), "2");

  const uint64_t log_length = nodes.log_length(nodes.primary());
  reader.send({"lindex list 0", "lindex list 1", "llen list"});
  EXPECT_EQ(reader.next(), "small");
  EXPECT_TRUE(reader.next() == value);
  EXPECT_EQ(reader.next(), "2");
  EXPECT_EQ(nodes.log_length(nodes.primary()), log_length) << "a read has passed the log";

  EXPECT_TRUE(reader("rpop list") == value);
  EXPECT_EQ(reader("lrange list 0 -1"), "[small]");
  EXPECT_EQ(stored_pieces(nodes, nodes.primary()), 0);
}

TEST(LargeCalls, ACommandTakesEffectOnceThoughThePrimaryDiesBetweenItsPieces) {
  Nodes nodes;
  const Bytes value = numbered_value();
  const uint32_t primary = nodes.primary();
  TestClient& client = nodes.open(nodes.follower());
  const uint64_t log_length = nodes.log_length(primary);
  send_words(client, {"append", "text", value});
  ASSERT_TRUE(nodes.simulation.run_until([&] { return nodes.log_length(primary) > log_length + 5; }, 30s));
  nodes.crash(primary);
  EXPECT_EQ(client.next(), std::to_string(value.size()));
  EXPECT_TRUE(client("get text") == value);
}

TEST(LargeCalls, ThePiecesOfANodeThatDiesAreRemoved) {
  Nodes nodes;
  const uint32_t primary = nodes.primary(), follower = nodes.follower();
  const uint64_t log_length = nodes.log_length(primary);
  send_words(nodes.open(follower), {"set", "text", numbered_value()});
  ASSERT_TRUE(nodes.simulation.run_until([&] { return nodes.log_length(primary) > log_length + 5; }, 30s));
  nodes.crash(follower);
  EXPECT_GT(stored_pieces(nodes, primary), 0);
  nodes.simulation.run_for(pieces::lifetime);
  EXPECT_EQ(stored_pieces(nodes, primary), 0);
  EXPECT_EQ(nodes.open(primary)("exists text"), "0");
}

}  // namespace
}  // namespace asterism::keys::service_test
