#include "engine/cluster/loss_risks.h"

#include <gtest/gtest.h>

namespace asterism {
namespace loss_risks_test {

using enum FailureDomain;

/// The nodes count from 1.
LossRisks cluster_of(const std::vector<NodePlace>& places) {
  NodePlaces members;
  for (const NodePlace& place : places) members.emplace(NodeId{static_cast<uint32_t>(members.size() + 1)}, place);
  return LossRisks(members);
}

std::optional<LossRisk> risk_of(const LossRisks& risks, std::initializer_list<uint32_t> ids) {
  std::vector<NodeId> replicas;
  for (const uint32_t id : ids) replicas.push_back(NodeId{id});
  return risks.of(replicas);
}

TEST(LossRisks, TheOnlyMachineIsNoRiskWhateverItsCores) {
  const LossRisks risks = cluster_of({{"dc1", "a"}, {"dc1", "a", NodeId{1}}});
  EXPECT_EQ(risks.count(machine), 1u);
  EXPECT_FALSE(risk_of(risks, {2}));
}

TEST(LossRisks, OneReplicaIsLostTwoAreStoppedAndThreeAreSafe) {
  const LossRisks risks = cluster_of({{"dc1", "a"}, {"dc1", "a"}, {"dc1", "a"}});
  EXPECT_EQ(risk_of(risks, {2}), (LossRisk{machine, true}));
  EXPECT_EQ(risk_of(risks, {1, 3}), (LossRisk{machine, false}));
  EXPECT_FALSE(risk_of(risks, {1, 2, 3}));
}

TEST(LossRisks, RacksCountWhereADatacenterHasSeveral) {
  const LossRisks risks = cluster_of({{"dc1", "a"}, {"dc1", "a"}, {"dc1", "a"}, {"dc1", "b"}, {"dc1", "c"}});
  EXPECT_EQ(risk_of(risks, {1, 2, 3}), (LossRisk{rack, true}));
  EXPECT_EQ(risk_of(risks, {1, 2, 4}), (LossRisk{rack, false}));
  EXPECT_FALSE(risk_of(risks, {1, 4, 5}));
}

TEST(LossRisks, OneOfTwoDatacentersHasHalfOfTheReplicasOrMore) {
  const LossRisks risks = cluster_of({{"dc1", "a"}, {"dc1", "a"}, {"dc1", "a"}, {"dc2", "a"}, {"dc2", "a"}});
  EXPECT_EQ(risk_of(risks, {1, 2, 3}), (LossRisk{datacenter, true}));
  EXPECT_EQ(risk_of(risks, {1, 4, 5}), (LossRisk{datacenter, false}));
  EXPECT_EQ(risk_of(risks, {1, 2, 4, 5}), (LossRisk{datacenter, false}));
}

}  // namespace loss_risks_test
}  // namespace asterism
