#include "services/log/groups/consumer_group.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

#include "services/log/groups/stored_groups.h"

namespace asterism::log {
namespace consumer_group_test {

constexpr int32_t session_ms = 10'000, rebalance_ms = 60'000;

struct Wants {
  std::string id{};
  std::optional<std::string> instance{};
  std::vector<std::string> protocols{"range"};
  std::string metadata = "topics";
  int16_t version = 3;
  std::string type = "consumer";
  int32_t session = session_ms, rebalance = rebalance_ms;
};

/// A group with time in hand, and the answers by their tickets.
class Table {
 public:
  explicit Table(Generation stored = {}) : group(std::move(stored), now) {}

  uint64_t join(Wants wants = {}) {
    JoinRequest request;
    request.group_id = "g";
    request.member_id = wants.id;
    request.group_instance_id = wants.instance;
    request.session_timeout_ms = wants.session;
    request.rebalance_timeout_ms = wants.rebalance;
    request.protocol_type = wants.type;
    for (const std::string& name : wants.protocols) request.protocols.push_back({name, {wants.metadata}});
    ++ticket;
    group.join(now, {ticket, wants.version, "id" + std::to_string(ticket), "client", "/host"}, std::move(request));
    collect();
    return ticket;
  }
  uint64_t sync(const JoinAnswer& as, std::map<std::string, std::string> assignments = {}) {
    SyncRequest request;
    request.member_id = as.member_id;
    request.generation_id = as.generation_id;
    for (const auto& [id, assignment] : assignments) request.assignments.push_back({id, {assignment}});
    group.sync(now, ++ticket, std::move(request));
    collect();
    return ticket;
  }
  LogError beat(const JoinAnswer& as, std::optional<std::string> instance = {}) {
    return group.heartbeat(now, {"g", as.generation_id, as.member_id, std::move(instance)});
  }
  LogError leave(const std::string& id, std::optional<std::string> instance = {}) {
    const LogError error = group.leave(now, {{id, std::move(instance)}}).at(0);
    collect();
    return error;
  }
  /// Time goes on as a server would have it: a step at each deadline.
  void pass(Duration by) {
    const Instant end = now + by;
    while (group.next_deadline() <= end) {
      now = std::max(now, group.next_deadline());
      group.advance(now);
      collect();
    }
    now = end;
  }
  /// Members that joined form a generation: all sync, and each has its own id as assignment.
  void settle(const std::vector<uint64_t>& tickets) {
    std::map<std::string, std::string> assignments;
    for (uint64_t each : tickets) assignments[joined.at(each).member_id] = joined.at(each).member_id;
    std::vector<uint64_t> waiting;
    for (uint64_t each : tickets) {
      const JoinAnswer& member = joined.at(each);
      waiting.push_back(
          sync(member, member.leader == member.member_id ? assignments : std::map<std::string, std::string>()));
    }
    for (size_t i = 0; i < tickets.size(); ++i)
      EXPECT_EQ(synced.at(waiting[i]).assignment.bytes, joined.at(tickets[i]).member_id);
    EXPECT_STREQ(group.state_name(), "Stable");
  }
  /// The answer to a join; an error where there is none yet.
  LogError error_of(uint64_t of) { return joined.contains(of) ? joined.at(of).error : LogError::timed_out; }

  Instant now{1'000'000'000};
  ConsumerGroup group;
  uint64_t ticket = 0;
  std::map<uint64_t, JoinAnswer> joined;
  std::map<uint64_t, SyncAnswer> synced;
  std::optional<Generation> stored;

 private:
  void collect() {
    auto output = group.take();
    for (auto& [of, answer] : output.joined) EXPECT_TRUE(joined.emplace(of, std::move(answer)).second);
    for (auto& [of, answer] : output.synced) EXPECT_TRUE(synced.emplace(of, std::move(answer)).second);
    if (output.store) stored = std::move(output.store);
  }
};

TEST(ConsumerGroup, OneConsumerStartsSoon) {
  Table table;
  const uint64_t first = table.join();
  EXPECT_FALSE(table.joined.contains(first));
  table.pass(ConsumerGroup::first_quiet);
  const JoinAnswer& answer = table.joined.at(first);
  EXPECT_EQ(answer.error, LogError::none);
  EXPECT_EQ(answer.generation_id, 1);
  EXPECT_EQ(answer.protocol_name, "range");
  EXPECT_EQ(answer.leader, answer.member_id);
  ASSERT_EQ(answer.members.size(), 1u);
  EXPECT_EQ(answer.members[0].metadata.bytes, "topics");
  EXPECT_FALSE(table.stored);
  table.settle({first});
  ASSERT_TRUE(table.stored);
  EXPECT_EQ(table.stored->members.at(0).assignment.bytes, answer.member_id);
}

TEST(ConsumerGroup, TenThatStartTogetherAreOneGeneration) {
  Table table;
  std::vector<uint64_t> tickets;
  for (int i = 0; i < 10; ++i) {
    tickets.push_back(table.join());
    table.pass(200ms);
  }
  table.pass(ConsumerGroup::first_quiet);
  for (uint64_t ticket : tickets) EXPECT_EQ(table.joined.at(ticket).generation_id, 1);
  table.settle(tickets);
}

TEST(ConsumerGroup, NewcomersDoNotHoldUpTheFirstGenerationForEver) {
  Table table;
  const uint64_t first = table.join();
  for (int i = 0; i < 20 && !table.joined.contains(first); ++i) {
    table.pass(200ms);
    table.join();
  }
  EXPECT_EQ(table.joined.at(first).generation_id, 1);
  EXPECT_LE(table.now, Instant{1'000'000'000} + ConsumerGroup::first_most + 200ms);
}

TEST(ConsumerGroup, LaterClientsJoinWithAnIdThatTheyAskFor) {
  Table table;
  const uint64_t asked = table.join({.version = 4});
  EXPECT_EQ(table.error_of(asked), LogError::member_id_required);
  const std::string id = table.joined.at(asked).member_id;
  EXPECT_FALSE(table.group.has_members());
  const uint64_t joined = table.join({.id = id, .version = 4});
  table.pass(ConsumerGroup::first_quiet);
  EXPECT_EQ(table.joined.at(joined).member_id, id);
  // One that never comes back is forgotten.
  table.settle({joined});
  const uint64_t lost = table.join({.version = 4});
  table.pass(std::chrono::milliseconds(session_ms));
  EXPECT_EQ(table.error_of(table.join({.id = table.joined.at(lost).member_id, .version = 4})),
            LogError::unknown_member);
}

TEST(ConsumerGroup, ANewMemberBringsEverybodyTogetherAnew) {
  Table table;
  const uint64_t first = table.join();
  table.pass(1s);
  table.settle({first});
  const JoinAnswer one = table.joined.at(first);
  EXPECT_EQ(table.beat(one), LogError::none);
  const uint64_t second = table.join();
  EXPECT_FALSE(table.joined.contains(second));
  EXPECT_EQ(table.beat(one), LogError::rebalancing);
  EXPECT_EQ(table.synced.at(table.sync(one)).error, LogError::rebalancing);
  const uint64_t again = table.join({.id = one.member_id});
  EXPECT_EQ(table.joined.at(again).generation_id, 2);
  EXPECT_EQ(table.joined.at(again).members.size(), 2u);
  EXPECT_TRUE(table.joined.at(second).members.empty());
  EXPECT_EQ(table.joined.at(second).leader, one.member_id);
  EXPECT_EQ(table.beat(one), LogError::wrong_generation);
  table.settle({again, second});
}

TEST(ConsumerGroup, WhoIsNotHeardOfIsLeftOut) {
  Table table;
  const uint64_t a = table.join(), b = table.join();
  table.pass(1s);
  table.settle({a, b});
  const JoinAnswer alive = table.joined.at(a), dead = table.joined.at(b);
  for (int i = 0; i < 4; ++i) {
    table.pass(3s);
    table.beat(alive);
  }
  EXPECT_EQ(table.beat(dead), LogError::unknown_member);
  EXPECT_EQ(table.beat(alive), LogError::rebalancing);
  const uint64_t again = table.join({.id = alive.member_id});
  EXPECT_EQ(table.joined.at(again).members.size(), 1u);
}

TEST(ConsumerGroup, WhoDoesNotJoinAgainInTimeIsLeftOut) {
  Table table;
  const uint64_t a = table.join(), b = table.join();
  table.pass(1s);
  table.settle({a, b});
  const JoinAnswer slow = table.joined.at(b);
  const uint64_t again = table.join({.id = table.joined.at(a).member_id, .metadata = "other topics"});
  for (int i = 0; i < 20; ++i) {  // its heart beats, but it does not come
    table.pass(3s);
    table.beat(slow);
  }
  EXPECT_EQ(table.error_of(again), LogError::none);
  EXPECT_EQ(table.beat(slow), LogError::unknown_member);
}

TEST(ConsumerGroup, AGenerationWhoseLeaderSaysNothingEnds) {
  Table table;
  const uint64_t a = table.join(), b = table.join();
  table.pass(1s);
  const JoinAnswer& leader = table.joined.at(a).members.empty() ? table.joined.at(b) : table.joined.at(a);
  const JoinAnswer& other = &leader == &table.joined.at(a) ? table.joined.at(b) : table.joined.at(a);
  const uint64_t waiting = table.sync(other);
  EXPECT_FALSE(table.synced.contains(waiting));
  table.pass(std::chrono::milliseconds(session_ms));
  EXPECT_EQ(table.synced.at(waiting).error, LogError::rebalancing);
  const uint64_t again = table.join({.id = other.member_id});
  table.settle({again});
}

TEST(ConsumerGroup, LeavingIsHeardAtOnce) {
  Table table;
  const uint64_t a = table.join(), b = table.join();
  table.pass(1s);
  table.settle({a, b});
  EXPECT_EQ(table.leave("nobody"), LogError::unknown_member);
  EXPECT_EQ(table.beat(table.joined.at(a)), LogError::none);
  EXPECT_EQ(table.leave(table.joined.at(b).member_id), LogError::none);
  EXPECT_EQ(table.beat(table.joined.at(a)), LogError::rebalancing);
  EXPECT_EQ(table.leave(table.joined.at(a).member_id), LogError::none);
  EXPECT_STREQ(table.group.state_name(), "Empty");
  EXPECT_TRUE(table.stored->members.empty());
  EXPECT_EQ(table.group.next_deadline(), Instant::never());
}

TEST(ConsumerGroup, StaticMembersComeBackWithoutARebalance) {
  Table table;
  const uint64_t a = table.join({.instance = "a"}), b = table.join({.instance = "b"});
  table.pass(1s);
  table.settle({a, b});
  for (uint64_t ticket : {a, b}) {
    const JoinAnswer before = table.joined.at(ticket);
    const std::string instance = ticket == a ? "a" : "b";
    const uint64_t again = table.join({.instance = instance});
    const JoinAnswer& after = table.joined.at(again);
    EXPECT_EQ(after.error, LogError::none);
    EXPECT_EQ(after.generation_id, before.generation_id);
    EXPECT_NE(after.member_id, before.member_id);
    EXPECT_NE(after.leader, after.member_id);  // it does not have to assign
    EXPECT_EQ(table.synced.at(table.sync(after)).assignment.bytes, before.member_id);
    EXPECT_EQ(table.beat(before, instance), LogError::member_replaced);
    EXPECT_EQ(table.beat(after, instance), LogError::none);
    EXPECT_TRUE(std::ranges::any_of(table.stored->members, [&](const auto& m) { return m.id == after.member_id; }));
  }
  // An administrator names it by its instance.
  EXPECT_EQ(table.leave("", "a"), LogError::none);
  EXPECT_EQ(table.leave("", "a"), LogError::unknown_member);
}

TEST(ConsumerGroup, StaticMembersKeepTheirPlaceForASession) {
  Table table;
  const uint64_t a = table.join({.instance = "a"}), b = table.join();
  table.pass(1s);
  table.settle({a, b});
  const uint64_t again = table.join({.id = table.joined.at(b).member_id, .metadata = "more"});
  EXPECT_FALSE(table.joined.contains(again));
  table.pass(std::chrono::milliseconds(session_ms));
  EXPECT_EQ(table.joined.at(again).members.size(), 1u);
}

TEST(ConsumerGroup, TheProtocolIsOneThatAllHave) {
  Table table;
  const uint64_t a = table.join({.protocols = {"sticky", "range"}}), b = table.join({.protocols = {"range", "x"}});
  EXPECT_EQ(table.error_of(table.join({.protocols = {"x"}})), LogError::protocol_mismatch);
  EXPECT_EQ(table.error_of(table.join({.type = "connect"})), LogError::protocol_mismatch);
  EXPECT_EQ(table.error_of(table.join({.protocols = {}})), LogError::protocol_mismatch);
  table.pass(1s);
  EXPECT_EQ(table.joined.at(a).protocol_name, "range");
  EXPECT_EQ(table.joined.at(b).protocol_name, "range");
}

TEST(ConsumerGroup, ALostAnswerIsGivenAgain) {
  Table table;
  const uint64_t a = table.join(), b = table.join();
  table.pass(1s);
  table.settle({a, b});
  const JoinAnswer follower = table.joined.at(a).members.empty() ? table.joined.at(a) : table.joined.at(b);
  const uint64_t same = table.join({.id = follower.member_id});
  EXPECT_EQ(table.joined.at(same).generation_id, follower.generation_id);
  EXPECT_EQ(table.synced.at(table.sync(follower)).assignment.bytes, follower.member_id);
  // The leader joins again because what it looks at has changed.
  const uint64_t leader = table.join({.id = follower.leader});
  EXPECT_FALSE(table.joined.contains(leader));
  EXPECT_EQ(table.beat(follower), LogError::rebalancing);
}

TEST(ConsumerGroup, LimitsAreKept) {
  Table table;
  EXPECT_EQ(table.error_of(table.join({.session = 5'999})), LogError::invalid_session_timeout);
  EXPECT_EQ(table.error_of(table.join({.session = 1'800'001})), LogError::invalid_session_timeout);
  EXPECT_EQ(table.error_of(table.join({.metadata = std::string(ConsumerGroup::metadata_bytes_max + 1, 'x')})),
            LogError::group_full);
  const std::string name(ConsumerGroup::name_bytes_max, 'x'), longer = name + "x";
  EXPECT_EQ(table.error_of(table.join({.protocols = {longer}})), LogError::join_too_large);
  EXPECT_EQ(table.error_of(table.join({.type = longer})), LogError::join_too_large);
  EXPECT_EQ(table.error_of(table.join({.instance = longer})), LogError::join_too_large);
  EXPECT_EQ(table.error_of(table.join({.protocols = std::vector(ConsumerGroup::protocols_max + 1, name)})),
            LogError::join_too_large);
  const uint64_t first = table.join();
  for (size_t i = 1; i < ConsumerGroup::members_max; ++i) table.join();
  EXPECT_EQ(table.error_of(table.join()), LogError::group_full);
  table.pass(1s);
  EXPECT_EQ(table.error_of(first), LogError::none);
}

TEST(ConsumerGroup, ANewCoordinatorGoesOnWithoutARebalance) {
  Table before;
  const uint64_t a = before.join(), b = before.join({.instance = "b"});
  before.pass(1s);
  before.settle({a, b});

  InMemoryMap map;
  StoredGroups stored(map);
  ASSERT_TRUE(stored.apply(GroupChange{"g", 7, false, {*before.stored}, {}}.encode()));
  Table after(stored.generation("g").value());
  for (uint64_t ticket : {a, b}) {
    EXPECT_EQ(after.beat(before.joined.at(ticket)), LogError::none);
    EXPECT_EQ(after.synced.at(after.sync(before.joined.at(ticket))).assignment.bytes,
              before.joined.at(ticket).member_id);
  }
  after.pass(std::chrono::milliseconds(session_ms));
  EXPECT_STREQ(after.group.state_name(), "Empty");
}

TEST(ConsumerGroup, OffsetsAreOfTheGenerationAtHand) {
  Table table;
  CommitRequest request;
  EXPECT_EQ(table.group.check_commit(table.now, request), LogError::none);  // the group is empty
  const uint64_t a = table.join();
  EXPECT_EQ(table.group.check_commit(table.now, request), LogError::unknown_member);
  table.pass(1s);
  request.member_id = table.joined.at(a).member_id;
  request.generation_id = 1;
  EXPECT_EQ(table.group.check_commit(table.now, request), LogError::rebalancing);
  table.settle({a});
  EXPECT_EQ(table.group.check_commit(table.now, request), LogError::none);
  request.generation_id = 2;
  EXPECT_EQ(table.group.check_commit(table.now, request), LogError::wrong_generation);
}

TEST(ConsumerGroup, KnowsWhatItsMembersRead) {
  Table table;
  const std::string subscription("\0\0\0\0\0\1\0\5first\0\0\0\0", 17);
  table.join({.metadata = subscription});
  EXPECT_TRUE(table.group.subscribed("first"));
  EXPECT_FALSE(table.group.subscribed("second"));
}

/// Clients that do anything at any time: all members see the same of a generation.
TEST(ConsumerGroup, NoTwoMembersDifferAboutAGeneration) {
  struct Client {
    std::string id;
    std::optional<std::string> instance;
    std::optional<uint64_t> joining, syncing;
    std::optional<JoinAnswer> member;
    std::string assignment;
  };
  size_t shared = 0;  // generations of which several members heard
  for (uint32_t seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    Table table;
    std::vector<Client> clients(5);
    clients[0].instance = "static";
    std::map<int32_t, std::pair<std::string, std::string>> said;   // leader and protocol, by generation
    std::map<int32_t, std::map<std::string, std::string>> owners;  // of each assignment
    for (int step = 0; step < 2000; ++step) {
      table.pass(std::chrono::milliseconds(random() % 20 == 0 ? random() % 15'000 : random() % 200));
      Client& client = clients[random() % clients.size()];
      if (client.joining && table.joined.contains(*client.joining)) {
        const JoinAnswer& answer = table.joined.at(*std::exchange(client.joining, {}));
        client.id =
            answer.error == LogError::member_id_required || answer.error == LogError::none ? answer.member_id : "";
        client.member = answer.error == LogError::none ? std::optional(answer) : std::nullopt;
        if (client.member && !client.instance) {  // a static one hears of the leader that was
          const auto [first, made] =
              said.try_emplace(answer.generation_id, answer.leader, answer.protocol_name.value_or(""));
          ASSERT_EQ(first->second.second, answer.protocol_name) << "seed " << seed;
        }
      } else if (client.syncing && table.synced.contains(*client.syncing)) {
        const SyncAnswer& answer = table.synced.at(*std::exchange(client.syncing, {}));
        if (answer.error != LogError::none) continue;
        // Each assignment names its generation and its one owner.
        auto& owner = owners[client.member->generation_id][answer.assignment.bytes];
        const std::string self = client.instance.value_or(client.id);
        if (!answer.assignment.bytes.empty()) {
          ASSERT_TRUE(answer.assignment.bytes.starts_with(std::to_string(client.member->generation_id) + "/"))
              << "seed " << seed;
          ASSERT_TRUE(owner.empty() || owner == self) << "seed " << seed;
          owner = self;
        }
      } else if (client.joining || client.syncing) {
        if (random() % 40 == 0) client = {{}, client.instance, {}, {}, {}, {}};  // it starts anew
      } else if (!client.member || random() % 40 == 0) {
        client.joining = table.join({.id = client.id,
                                     .instance = client.instance,
                                     .protocols = random() % 2 ? std::vector<std::string>{"range", "sticky"}
                                                               : std::vector<std::string>{"sticky", "range"},
                                     .version = static_cast<int16_t>(3 + random() % 3),
                                     .rebalance = 3'000});
        client.member.reset();
      } else if (random() % 2 == 0) {
        std::map<std::string, std::string> assignments;
        for (const auto& each : client.member->members)
          assignments[each.member_id] =
              std::to_string(client.member->generation_id) + "/" + each.group_instance_id.value_or(each.member_id);
        client.syncing = table.sync(*client.member, assignments);
      } else if (random() % 40 == 0) {
        table.leave(client.id, client.instance);
        client = {{}, client.instance, {}, {}, {}, {}};
      } else if (table.beat(*client.member, client.instance) != LogError::none) {
        client.member.reset();
      }
    }
    for (const auto& [generation, assignments] : owners) shared += assignments.size() > 1;
    // No request waits for ever.
    table.pass(std::chrono::hours(1));
    EXPECT_EQ(table.group.next_deadline(), Instant::never()) << "seed " << seed;
    for (const Client& client : clients) {
      EXPECT_TRUE(!client.joining || table.joined.contains(*client.joining)) << "seed " << seed;
      EXPECT_TRUE(!client.syncing || table.synced.contains(*client.syncing)) << "seed " << seed;
    }
  }
  EXPECT_GT(shared, 1'000u);
}

}  // namespace consumer_group_test
}  // namespace asterism::log
