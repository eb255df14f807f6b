#include <gtest/gtest.h>

#include "front/access/access.h"

namespace asterism {
namespace access_replay_test {

TEST(AccessReplay, AnEarlyLevelStoresNothingThatItDidNotKnow) {
  AccessState state;
  state.follow_level([] { return 11; });
  Role ada;
  ada.name = "ada";
  ASSERT_TRUE(state.apply(1, AccessState::create(ada)));
  const auto pair = parse_verifiers(format_new_verifiers("new", "salt"));
  ASSERT_TRUE(pair && pair->other_password);
  EXPECT_TRUE(state.apply(
      2, AccessState::alter({.name = "ada", .password = pair->password, .other_password = pair->other_password})));
  EXPECT_EQ(state.role("ada")->verifier(ScramHash::sha512), nullptr);
  for (const Bytes& command : {AccessState::change_verifiers("ada", {}, {*pair->other_password}),
                               AccessState::change_grants({}, AccessState::default_grants_to_everyone(), {})})
    EXPECT_EQ(state.apply(3, command).error().code, ErrorCode::unsupported);
}

}  // namespace access_replay_test
}  // namespace asterism
