#include "services/queues/routing/route.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <random>
#include <ranges>

#include "services/queues/limits.h"

namespace asterism::queues::route_test {

class Routing : public testing::Test {
 protected:
  Status apply(proto::TopologyChange change) {
    change.set_vhost("/");
    TRY_STATUS(topology.apply(1, change.SerializeAsString()));
    return {};
  }
  Status declare(const char* name, const char* type, const FieldTable& arguments = {}, bool auto_delete = false) {
    proto::TopologyChange change;
    change.mutable_declare()->set_name(name);
    change.mutable_declare()->set_type(type);
    change.mutable_declare()->set_arguments(arguments.encode());
    change.mutable_declare()->set_auto_delete(auto_delete);
    return apply(change);
  }
  void bind(const Binding& binding) {
    proto::TopologyChange change;
    *change.mutable_bind() = binding.to_proto();
    ASSERT_TRUE(apply(change));
  }
  void unbind_queue(const char* name, uint64_t id) {
    proto::TopologyChange change;
    change.mutable_unbind_queue()->set_vhost("/");
    change.mutable_unbind_queue()->set_name(name);
    change.mutable_unbind_queue()->set_id(id);
    ASSERT_TRUE(apply(change));
  }
  const VirtualHost& host() const { return **topology.vhost("/"); }
  std::string queues_for(BytesView exchange, const Bytes& key, const FieldTable& headers = {}) const {
    return fmt::to_string(fmt::join(std::views::keys(route(host(), exchange, {&key, 1}, &headers)), " "));
  }

  Topology topology;
};

using Words = std::span<const std::string>;

bool fits(Words pattern, Words key) {
  if (pattern.empty()) return key.empty();
  if (pattern[0] == "#") return fits(pattern.subspan(1), key) || (!key.empty() && fits(pattern, key.subspan(1)));
  return !key.empty() && (pattern[0] == "*" || pattern[0] == key[0]) && fits(pattern.subspan(1), key.subspan(1));
}

TEST_F(Routing, ATopicExchangeAgreesWithTheDefinitionOnRandomKeys) {
  std::mt19937 random(1);
  const auto some_words = [&](std::vector<std::string> choices) {
    std::vector<std::string> words(random() % 5);
    for (std::string& word : words) word = choices[random() % choices.size()];
    if (words.size() == 1 && words[0].empty()) words.clear();  // the empty key has no words
    return words;
  };
  std::vector<std::vector<std::string>> patterns;
  for (size_t i = 0; i < 150; ++i) {
    patterns.push_back(some_words({"a", "ab", "b", "", "*", "#", "#a"}));
    bind({.source = "amq.topic",
          .key = fmt::to_string(fmt::join(patterns[i], ".")),
          .destination = fmt::format("{:03}", i)});
  }
  for (size_t round = 0; round < 300; ++round) {
    const auto words = some_words({"a", "ab", "b", "", "#", "*"});
    std::vector<std::string> wanted;
    for (size_t i = 0; i < patterns.size(); ++i)
      if (fits(patterns[i], words)) wanted.push_back(fmt::format("{:03}", i));
    const Bytes key = fmt::to_string(fmt::join(words, "."));
    ASSERT_EQ(queues_for("amq.topic", key), fmt::to_string(fmt::join(wanted, " "))) << key;
  }
}

TEST_F(Routing, ManyLongKeysReachTheQueuesOfEachKey) {
  std::mt19937 random(2);
  // "-" sorts before the dot, and "!" before the wildcards.
  const std::vector<std::string> choices{"a", "a-", "a-b", "ab", "abc", "b", "!", "", "\xff", "*", "#"};
  const auto some_words = [&](size_t most) {
    std::vector<std::string> words(random() % (most + 1));
    for (std::string& word : words) word = choices[random() % choices.size()];
    if (words.size() == 1 && words[0].empty()) words.clear();
    return words;
  };
  std::map<Bytes, std::vector<std::string>> patterns;
  for (size_t i = 0; i < 200; ++i) {
    auto& words = patterns[fmt::to_string(i)] = some_words(4);
    if (i % 2 == 0 && !words.empty()) words[random() % words.size()] = "#";
    bind({.source = "amq.topic", .key = fmt::to_string(fmt::join(words, ".")), .destination = fmt::to_string(i)});
  }
  for (size_t round = 0; round < 200; ++round) {
    std::vector<Bytes> keys(round % 25);
    Targets wanted;
    for (Bytes& key : keys) {
      const auto words = some_words(random() % 10 == 0 ? 150 : 5);
      key = fmt::to_string(fmt::join(words, "."));
      for (const auto& [queue, pattern] : patterns)
        if (fits(pattern, words)) wanted[queue] = 0;
    }
    ASSERT_EQ(route(host(), "amq.topic", keys, nullptr), wanted) << round;
  }
}

TEST_F(Routing, ManyHashesInAKeyTakeNoExponentialTime) {
  const auto repeated = [](const char* word) { return fmt::to_string(fmt::join(std::vector(40, word), ".")); };
  bind({.source = "amq.topic", .key = repeated("#") + ".end", .destination = "q"});
  EXPECT_EQ(queues_for("amq.topic", repeated("a")), "");
  EXPECT_EQ(queues_for("amq.topic", repeated("a") + ".end"), "q");
}

TEST_F(Routing, AHeadersExchangeMatchesAllOrAny) {
  const auto bind_by = [&](const char* queue, const char* mode) {
    const FieldTable wanted{{{"x-match", Field::of_text(mode)},
                             {"size", Field::of_integer(1)},
                             {"seen", Field()},
                             {"x-y", Field::of_flag(true)}}};
    bind({.source = "amq.headers", .destination = queue, .arguments = wanted.encode()});
  };
  for (const char* mode : {"all", "any", "all-with-x", "any-with-x"}) bind_by(mode, mode);
  const Field small_one{.type = 'b', .content = "\1"};
  EXPECT_EQ(queues_for("amq.headers", "", {{{"size", small_one}}}), "any any-with-x");
  EXPECT_EQ(queues_for("amq.headers", "", {{{"size", small_one}, {"seen", Field::of_text("x")}}}),
            "all any any-with-x");
  EXPECT_EQ(queues_for("amq.headers", "", {{{"x-y", Field::of_flag(true)}}}), "any-with-x");
  EXPECT_EQ(queues_for("amq.headers", "", {{{"size", Field::of_text("1")}}}), "");
}

TEST_F(Routing, PassesCirclesOfExchangesOnceAndFallsBackToTheAlternate) {
  ASSERT_TRUE(declare("front", "direct", {{{"alternate-exchange", Field::of_text("amq.fanout")}}}));
  ASSERT_TRUE(declare("back", "fanout"));
  bind({.source = "front", .key = "k", .to_exchange = true, .destination = "back"});
  bind({.source = "back", .to_exchange = true, .destination = "front"});
  bind({.source = "back", .destination = "behind"});
  bind({.source = "amq.fanout", .destination = "rest"});
  EXPECT_EQ(queues_for("front", "k"), "behind");
  EXPECT_EQ(queues_for("front", "other"), "rest");
  EXPECT_EQ(queues_for("", "any"), "any");
}

TEST_F(Routing, ADeclarationMustBeEquivalent) {
  ASSERT_TRUE(declare("e", "direct"));
  EXPECT_TRUE(declare("e", "direct", {{{"unknown", Field()}}}));
  EXPECT_EQ(declare("e", "topic").error().message,
            "inequivalent arg 'type' for exchange 'e' in vhost '/': received 'topic' but current is 'direct'");
}

TEST_F(Routing, UnbindingADeletedQueueSparesItsSuccessorAndDeletesUnusedExchanges) {
  ASSERT_TRUE(declare("outer", "fanout", {}, true));
  ASSERT_TRUE(declare("inner", "fanout", {}, true));
  bind({.source = "outer", .to_exchange = true, .destination = "inner"});
  bind({.source = "inner", .destination = "q", .queue_id = 1});
  bind({.source = "amq.fanout", .destination = "q", .queue_id = 1});
  bind({.source = "amq.fanout", .destination = "q", .queue_id = 2});
  unbind_queue("q", 1);
  EXPECT_EQ(host().exchange("inner"), nullptr);
  EXPECT_EQ(host().exchange("outer"), nullptr);
  EXPECT_EQ(route(host(), "amq.fanout", {}, nullptr), (Targets{{"q", 2}}));
}

TEST_F(Routing, ALocalQueueKeepsItsFirstPlaceUntilItIsUnbound) {
  proto::TopologyChange placing;
  placing.mutable_place()->set_name("q");
  for (const uint32_t group : {17, 18}) {
    placing.mutable_place()->set_group(group);
    ASSERT_TRUE(apply(placing));
  }
  ASSERT_TRUE(topology.restore(topology.snapshot()));
  EXPECT_EQ(host().local_queues.at("q").group(), 17u);
  unbind_queue("q", first_local_id + 1);
  EXPECT_TRUE(host().local_queues.empty());
  bind({.source = "amq.fanout", .destination = "q", .queue_id = 2});
  unbind_queue("q", first_local_id + 1);
  EXPECT_EQ(queues_for("amq.fanout", ""), "q");
}

TEST_F(Routing, ArgumentsAreSetOnlyOverThoseThatAreNamed) {
  const Binding before{.source = "amq.fanout", .destination = "q", .queue_id = 2};
  bind(before);
  proto::TopologyChange change;
  *change.mutable_set_arguments()->mutable_binding() = before.to_proto();
  change.mutable_set_arguments()->set_arguments(FieldTable{{{"a", Field::of_text("b")}}}.encode());
  EXPECT_TRUE(apply(change));
  EXPECT_EQ(apply(change).error().code, ErrorCode::wrong_epoch);
  ASSERT_EQ(host().bindings.size(), 1u);
  EXPECT_EQ(host().bindings.begin()->decoded_arguments.text("a"), "b");
}

TEST_F(Routing, ASnapshotIsEmptyUntilAChangeAndThenHasEverything) {
  EXPECT_EQ(topology.snapshot(), "");
  ASSERT_TRUE(declare("e", "topic"));
  bind({.source = "e", .key = "a.*", .destination = "q", .queue_id = 7});
  const Bytes saved = topology.snapshot();
  ASSERT_TRUE(topology.restore(""));
  EXPECT_EQ(host().exchange("e"), nullptr);
  ASSERT_TRUE(topology.restore(saved));
  EXPECT_EQ(topology.snapshot(), saved);
  EXPECT_EQ(queues_for("e", "a.b"), "q");
  EXPECT_EQ(host().bindings_to("q", false).at(0)->queue_id, 7u);
}

TEST_F(Routing, AConsistentHashFollowsTheWeightsAndMovesOnlyANewQueuesShare) {
  ASSERT_TRUE(declare("hash", "x-consistent-hash"));
  bind({.source = "hash", .key = "1", .destination = "a"});
  bind({.source = "hash", .key = "3", .destination = "b"});
  std::vector<std::string> before(4000);
  for (size_t key = 0; key < before.size(); ++key) before[key] = queues_for("hash", std::to_string(key));
  EXPECT_NEAR(std::ranges::count(before, "a"), 1000, 100);
  bind({.source = "hash", .key = "4", .destination = "c"});
  int moved = 0;
  for (size_t key = 0; key < before.size(); ++key) {
    const std::string now = queues_for("hash", std::to_string(key));
    ASSERT_TRUE(now == before[key] || now == "c") << key;
    moved += now == "c" ? 1 : 0;
  }
  EXPECT_NEAR(moved, 2000, 100);
}

TEST_F(Routing, OnlyQueuesBehindADelayedExchangeAreDelayed) {
  ASSERT_TRUE(declare("later", "x-delayed-message", {.entries = {{"x-delayed-type", Field::of_text("topic")}}}));
  bind({.source = "amq.fanout", .to_exchange = true, .destination = "later"});
  bind({.source = "amq.fanout", .destination = "now"});
  bind({.source = "later", .key = "a.*", .destination = "then"});
  const Bytes key = "a.b";
  std::set<Bytes> delayed;
  EXPECT_EQ(route(host(), "amq.fanout", {&key, 1}, nullptr, {}, &delayed).size(), 2U);
  EXPECT_EQ(delayed, std::set<Bytes>{"then"});
}

}  // namespace asterism::queues::route_test
