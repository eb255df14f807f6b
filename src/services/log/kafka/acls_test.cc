#include "services/log/kafka/acls.h"

#include <gtest/gtest.h>

namespace asterism::kafka {
namespace acls_test {

using enum AclOperation;

Acl allow(AclResource type, std::string name, AclOperation operation, AclPattern pattern = AclPattern::literal) {
  return {type, std::move(name), pattern, "User:*", "*", operation, AclPermission::allow};
}

struct Acls : testing::Test {
  AccessState state;

  void SetUp() override { ASSERT_TRUE(state.apply(1, AccessState::change_grants({}, state.grants_to_everyone(), {}))); }
  void add(const Acl& acl) {
    const auto grant = grant_of(acl);
    ASSERT_TRUE(grant) << grant.error().message;
    ASSERT_TRUE(state.apply(1, AccessState::change_grants(grant->role, {}, {{grant->resource, grant->permissions}})));
  }
  std::vector<Acl> find(const AclFilter& filter) {
    std::vector<Acl> acls;
    const auto found = find_acls(state, filter);
    for (const FoundAcl& each : found.value()) acls.push_back(each.acl);
    return acls;
  }
};

TEST_F(Acls, AreListedAsTheyWereCreated) {
  const std::vector acls{allow(AclResource::cluster, "kafka-cluster", idempotent_write),
                         allow(AclResource::group, "a/b%2F*", read),
                         allow(AclResource::topic, "*", describe),
                         allow(AclResource::topic, "app-", all, AclPattern::prefixed),
                         allow(AclResource::topic, "app-", create),
                         allow(AclResource::transactional_id, "/", write)};
  for (const Acl& acl : acls) add(acl);
  EXPECT_EQ(find({.pattern_type = AclPattern::any}), acls);
}

TEST_F(Acls, MatchFindsWhatAppliesToAName) {
  for (const char* name : {"*", "orders", "or", "other"}) add(allow(AclResource::topic, name, read));
  for (const char* name : {"or", "ot"}) add(allow(AclResource::topic, name, read, AclPattern::prefixed));
  EXPECT_EQ(
      find({.resource_name = "orders", .pattern_type = AclPattern::match}),
      (std::vector{allow(AclResource::topic, "*", read), allow(AclResource::topic, "or", read, AclPattern::prefixed),
                   allow(AclResource::topic, "orders", read)}));
  EXPECT_EQ(find({.resource_name = "or", .pattern_type = AclPattern::any}).size(), 2u);
  EXPECT_TRUE(find({.permission_type = AclPermission::deny}).empty());
  EXPECT_TRUE(find({.host = "10.0.0.1"}).empty());
}

TEST_F(Acls, AFilterOfOneOperationFindsItsPartOfAll) {
  add(allow(AclResource::topic, "t", all));
  add(allow(AclResource::topic, "u", write));
  EXPECT_EQ(find({.operation = read}), std::vector{allow(AclResource::topic, "t", read)});
  EXPECT_EQ(find({.operation = all}), std::vector{allow(AclResource::topic, "t", all)});
}

TEST_F(Acls, WhatGrantsCannotExpressIsRefused) {
  std::vector refused(5, allow(AclResource::topic, "t", read));
  refused[0].permission_type = AclPermission::deny;
  refused[1].host = "10.0.0.1";
  refused[2].principal = "Group:staff";
  refused[3].principal = "User:a/b";
  refused[4].pattern_type = AclPattern::match;
  for (const std::string& name : {std::string(), std::string(acl_name_bytes_max + 1, 'a'), std::string("\xff")})
    refused.push_back(allow(AclResource::group, name, read));
  refused.push_back(allow(AclResource::topic, "t", any));
  refused.push_back(allow(AclResource::any, "t", read));
  refused.push_back(allow(AclResource::cluster, "other", alter));
  refused.push_back(allow(AclResource::cluster, "kafka-cluster", alter_configs));
  for (size_t i = 0; i < refused.size(); ++i) EXPECT_FALSE(grant_of(refused[i])) << i;
}

}  // namespace acls_test
}  // namespace asterism::kafka
