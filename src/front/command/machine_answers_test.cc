#include "front/command/machine_answers.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace asterism::machine_answers_test {

NodeAnswer answer(uint32_t id, uint32_t machine, const char* status) {
  NodeConfig config;
  config.id = NodeId{id};
  config.name = fmt::format("n{}", id);
  config.place.machine = NodeId{machine};
  return {.config = config, .process = {}, .status = boost::json::parse(status).as_object()};
}

TEST(MachineAnswers, AmountsAreSumsAndLatenciesThoseOfTheSlowest) {
  const auto machines =
      by_machine({answer(1, 0, R"({"state": "serving", "load": {"reads_s": 1.5, "slow_ms": 2, "uptime_s": 9}})"),
                  answer(2, 1, R"({"state": "rebuilding", "load": {"reads_s": 2, "slow_ms": 7, "uptime_s": 5}})"),
                  answer(3, 0, R"({"state": "serving"})")});
  ASSERT_EQ(machines.size(), 2U);
  EXPECT_EQ(machines[0].further.size(), 1U);
  EXPECT_EQ(*machines[0].status,
            boost::json::parse(R"({"state": "rebuilding", "load": {"reads_s": 3.5, "slow_ms": 7.0, "uptime_s": 9}})"));
}

TEST(MachineAnswers, AFurtherNodeWithoutItsFirstStandsAlone) {
  const auto machines = by_machine({answer(2, 1, "{}")});
  ASSERT_EQ(machines.size(), 1U);
  EXPECT_EQ(machines[0].config.name, "n2");
}

}  // namespace asterism::machine_answers_test
