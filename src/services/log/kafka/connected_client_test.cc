#include "services/log/kafka/connected_client.h"

#include <gtest/gtest.h>

namespace asterism::kafka {
namespace connected_client_test {

struct KafkaClientRights : testing::Test {
  AccessState state;
  Client client{.address = {}, .id = {}, .principal = Principal(state, "ada")};

  void SetUp() override {
    Role role;
    role.name = "ada";
    role.login = true;
    ASSERT_TRUE(state.apply(1, AccessState::create(role)));
  }
  void grant(const char* resource, Permission permission) {
    ASSERT_TRUE(state.apply(1, AccessState::permit("ada", resource, {permission})));
  }
};

TEST_F(KafkaClientRights, InGroups) {
  EXPECT_TRUE(client.may_in_group(Permission::read, "a/b"));
  EXPECT_FALSE(client.may_in_group(Permission::drop, "a/b"));
  ASSERT_TRUE(state.apply(1, AccessState::change_grants({}, state.grants_to_everyone(), {})));
  grant("groups/a", Permission::read);
  EXPECT_TRUE(client.may_in_group(Permission::describe, "a"));
  EXPECT_FALSE(client.may_in_group(Permission::describe, "a/b"));
  grant("topics", Permission::drop);
  EXPECT_TRUE(client.may_in_group(Permission::drop, "a/b"));
  EXPECT_TRUE(client.may_in_group(Permission::describe, "a/b"));
  EXPECT_FALSE(client.may_in_group(Permission::read, "a/b"));
}

TEST_F(KafkaClientRights, InTransactions) {
  EXPECT_FALSE(client.may_transact(Permission::describe, "app-1"));
  grant("transactional_ids//app-", Permission::write);
  grant("transactional_ids/other", Permission::describe);
  EXPECT_TRUE(client.may_transact(Permission::write, "app-1"));
  EXPECT_TRUE(client.may_transact(Permission::describe, "app-1"));
  EXPECT_FALSE(client.may_transact(Permission::write, "other"));
}

}  // namespace connected_client_test
}  // namespace asterism::kafka
