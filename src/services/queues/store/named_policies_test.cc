#include "services/queues/store/named_policies.h"

#include <gtest/gtest.h>

namespace asterism::queues::named_policies_test {

using Entries = std::vector<std::pair<Bytes, Field>>;

Field integer(int64_t value) { return Field::of_integer(value); }
Field text(BytesView value) { return Field::of_text(value); }
const std::pair<Bytes, Field> quorum{"x-queue-type", text("quorum")};

proto::NamedPolicy named(const char* name, const char* pattern, int64_t priority, const Entries& definition) {
  proto::NamedPolicy policy;
  policy.set_name(name);
  policy.set_pattern(pattern);
  policy.set_apply_to("all");
  policy.set_priority(priority);
  policy.set_definition(FieldTable{definition}.encode());
  return policy;
}

struct Policies : testing::Test {
  void set(const proto::NamedPolicy& policy) {
    ASSERT_TRUE(check_policy(policy));
    proto::TopologyChange change;
    change.set_vhost("/");
    *change.mutable_set_policy() = policy;
    ASSERT_TRUE(topology.apply(1, change.SerializeAsString()));
  }
  proto::Definition queue(const char* name, const Entries& arguments = {}) const {
    proto::Definition definition;
    definition.mutable_queue()->set_vhost("/");
    definition.mutable_queue()->set_name(name);
    definition.set_arguments(FieldTable{arguments}.encode());
    EXPECT_TRUE(apply_policies(topology, definition));
    return definition;
  }

  Topology topology;
};

TEST_F(Policies, OnlyTheOneWithTheHighestPriorityCounts) {
  set(named("low", "", -1, {{"max-length", integer(5)}}));
  set(named("orders", "^orders", 1, {{"message-ttl", integer(7)}}));
  EXPECT_EQ(queue("other").policy().max_length(), 5U);
  EXPECT_EQ(queue("orders").policy_name(), "orders");
  EXPECT_FALSE(queue("orders").policy().has_max_length());
}

TEST_F(Policies, TheLowerLimitCountsAndOtherwiseTheArgument) {
  set(named("all", "", 0,
            {{"max-length", integer(5)},
             {"expires", integer(5)},
             {"delivery-limit", integer(5)},
             {"dead-letter-exchange", text("of policy")}}));
  const proto::Policy policy = queue("q", {quorum,
                                           {"x-max-length", integer(3)},
                                           {"x-expires", integer(9)},
                                           {"x-delivery-limit", integer(-1)},
                                           {"x-dead-letter-exchange", text("own")}})
                                   .policy();
  EXPECT_EQ(policy.max_length(), 3U);
  EXPECT_EQ(policy.expires_ms(), 5U);
  EXPECT_EQ(policy.delivery_limit(), 5U);
  EXPECT_EQ(policy.dead_letter_exchange(), "own");
}

TEST_F(Policies, AKeyOfAnotherTypeOfQueueKeepsThePolicyAway) {
  set(named("limit", "", 1, {{"delivery-limit", integer(5)}}));
  set(named("mirror", "", 2, {{"ha-mode", text("all")}, {"dead-letter-routing-key", text("unused")}}));
  EXPECT_EQ(queue("q", {quorum}).policy_name(), "limit");
  EXPECT_EQ(queue("q").policy_name(), "mirror");
}

TEST_F(Policies, AFallbackLimitsDeliveriesOnlyWhereDeadLettersHaveAPlace) {
  proto::NamedPolicy fallback = named("fallback", "", 9, {{"delivery-limit", integer(20)}});
  fallback.set_is_fallback(true);
  set(fallback);
  set(named("dead", "^orders", 0, {{"dead-letter-exchange", text("dead")}}));
  EXPECT_EQ(queue("orders", {quorum}).policy().delivery_limit(), 20U);
  EXPECT_EQ(queue("orders", {quorum, {"x-delivery-limit", integer(50)}}).policy().delivery_limit(), 50U);
  EXPECT_FALSE(queue("orders").policy().has_delivery_limit());
  EXPECT_FALSE(queue("other", {quorum}).policy().has_delivery_limit());
}

TEST_F(Policies, AFallbackLeavesOutItsTargetAndQueuesWithTheirOwnExchange) {
  proto::NamedPolicy fallback = named("fallback", "", 0,
                                      {{"delivery-limit", integer(9)},
                                       {"dead-letter-exchange", text("")},
                                       {"dead-letter-routing-key", text("DLQ")},
                                       {"expiry-queue", text("old")}});
  fallback.set_is_fallback(true);
  set(fallback);
  EXPECT_EQ(queue("q", {quorum}).policy().expiry_queue(), "old");
  EXPECT_EQ(queue("DLQ", {quorum}).policy_definition(), "");
  const proto::Policy own = queue("q", {quorum, {"x-dead-letter-exchange", text("own")}}).policy();
  EXPECT_TRUE(!own.has_dead_letter_routing_key() && own.expiry_queue().empty() && own.delivery_limit() == 9);
}

TEST_F(Policies, UnknownKeysAndBadValuesAreRefused) {
  EXPECT_EQ(check_policy(named("p", "", 0, {{"expires", integer(0)}})).error().message,
            "invalid 'expires': it must be an integer from 1 to 315360000000");
  EXPECT_FALSE(check_policy(named("p", "", 0, {{"federation-upstream", text("all")}})));
  EXPECT_FALSE(check_policy(named("p", "", 0, {{"dead-letter-exchange", integer(1)}})));
  EXPECT_FALSE(check_policy(named("p", "", 0, {})));
}

TEST_F(Policies, TheDigestSurvivesASnapshotAndEndsWithTheLastPolicy) {
  set(named("p", "", 0, {{"max-length", integer(1)}}));
  const uint64_t first = topology.policies_digest();
  set(named("p", "", 0, {{"max-length", integer(2)}}));
  EXPECT_NE(topology.policies_digest(), first);
  Topology copy;
  ASSERT_TRUE(copy.restore(topology.snapshot()));
  EXPECT_EQ(copy.policies_digest(), topology.policies_digest());
  proto::TopologyChange deletion;
  deletion.set_vhost("/");
  deletion.set_delete_vhost(true);
  ASSERT_TRUE(copy.apply(2, deletion.SerializeAsString()));
  EXPECT_EQ(copy.policies_digest(), 0U);
}

}  // namespace asterism::queues::named_policies_test
