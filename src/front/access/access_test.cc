#include "front/access/access.h"

#include <gtest/gtest.h>

#include "front/access/all_chain_users.h"
#include "front/access/resource_pattern.h"

namespace asterism {
namespace access_test {

constexpr PermissionSet everything = PermissionSet::from_bits(0xff);

struct AccessTest : testing::Test {
  AccessState state;
  uint64_t index = 0;

  std::string apply(const Bytes& command) {
    auto outcome = state.apply(++index, command);
    return outcome ? "" : to_string(outcome.error().code);
  }
  void make(const std::string& name, bool superuser = false, bool login = true) {
    Role role;
    role.name = name;
    role.superuser = superuser;
    role.login = login;
    role.password = PasswordVerifier{"salt", 4096, Bytes(32, 's'), Bytes(32, 'k')};
    EXPECT_EQ(apply(AccessState::create(role)), "");
  }
  bool allow(const char* role, Permission permission, const char* resource) {
    return state.rights(role)->allow(permission, resource);
  }
};

TEST_F(AccessTest, AGrantCoversWhatIsBelowAndNothingElse) {
  make("ada");
  EXPECT_EQ(apply(AccessState::permit("ada", "data/shop", {Permission::read})), "");
  EXPECT_TRUE(allow("ada", Permission::read, "data/shop/orders"));
  EXPECT_TRUE(allow("ada", Permission::read, "data/shop"));
  EXPECT_FALSE(allow("ada", Permission::read, "data"));
  EXPECT_FALSE(allow("ada", Permission::read, "data/shopping/orders"));
  EXPECT_FALSE(allow("ada", Permission::write, "data/shop/orders"));
  EXPECT_FALSE(allow("bob", Permission::read, "data/shop"));
  EXPECT_EQ(apply(AccessState::forbid("ada", "data/shop", everything)), "");
  EXPECT_FALSE(allow("ada", Permission::read, "data/shop/orders"));
  EXPECT_TRUE(state.role("ada")->grants.empty());
}

TEST_F(AccessTest, MembersMayWhatTheirRolesMay) {
  for (auto name : {"ada", "clerks", "staff"}) make(name);
  EXPECT_EQ(apply(AccessState::join("clerks", "ada")), "");
  EXPECT_EQ(apply(AccessState::join("staff", "clerks")), "");
  EXPECT_EQ(apply(AccessState::permit("staff", "data", {Permission::read})), "");
  EXPECT_TRUE(allow("ada", Permission::read, "data/shop/orders"));
  EXPECT_EQ(state.rights("ada")->roles, (std::set<std::string>{"ada", "clerks", "staff"}));
  EXPECT_EQ(apply(AccessState::leave("staff", "clerks")), "");
  EXPECT_FALSE(allow("ada", Permission::read, "data/shop/orders"));
  EXPECT_EQ(apply(AccessState::leave("staff", "clerks")), "invalid_argument");
}

TEST_F(AccessTest, MembershipsMakeNoCircle) {
  for (auto name : {"a", "b", "c"}) make(name);
  EXPECT_EQ(apply(AccessState::join("b", "a")), "");
  EXPECT_EQ(apply(AccessState::join("c", "b")), "");
  EXPECT_EQ(apply(AccessState::join("a", "c")), "invalid_argument");
  EXPECT_EQ(apply(AccessState::join("a", "a")), "invalid_argument");
  EXPECT_EQ(apply(AccessState::join("c", "a")), "invalid_argument") << "it is one already";
  EXPECT_EQ(apply(AccessState::join("c", "nobody")), "not_found");
  EXPECT_EQ(apply(AccessState::join("nobody", "c")), "not_found");
}

TEST_F(AccessTest, SuperusersMayEverythingAndPassItOn) {
  make("root", true);
  make("ada");
  EXPECT_TRUE(allow("root", Permission::drop, "anything/at/all"));
  EXPECT_EQ(apply(AccessState::join("root", "ada")), "");
  EXPECT_TRUE(state.rights("ada")->superuser);
  EXPECT_EQ(apply(AccessState::alter({.name = "root", .superuser = false})), "");
  EXPECT_FALSE(state.rights("ada")->superuser);
}

TEST_F(AccessTest, WhatIsDroppedLeavesNothingBehind) {
  make("ada");
  make("clerks");
  EXPECT_EQ(apply(AccessState::join("clerks", "ada")), "");
  EXPECT_EQ(apply(AccessState::permit("ada", "data/shop/orders", {Permission::read})), "");
  EXPECT_EQ(apply(AccessState::permit("ada", "data/shop2", {Permission::read})), "");
  EXPECT_EQ(apply(AccessState::permit("ada", "roles/clerks", {Permission::alter})), "");
  EXPECT_EQ(apply(AccessState::forget("data/shop")), "");
  EXPECT_FALSE(allow("ada", Permission::read, "data/shop/orders"));
  EXPECT_TRUE(allow("ada", Permission::read, "data/shop2"));
  EXPECT_EQ(apply(AccessState::drop("clerks")), "");
  EXPECT_EQ(apply(AccessState::drop("clerks")), "not_found");
  make("clerks");
  EXPECT_FALSE(allow("ada", Permission::alter, "roles/clerks")) << "a new role of an old name";
  EXPECT_FALSE(state.rights("ada")->roles.contains("clerks"));
}

TEST_F(AccessTest, TheFirstSuperuserIsMadeOnce) {
  Role admin;
  admin.name = "admin";
  admin.login = admin.superuser = true;
  admin.password = PasswordVerifier{"first", 4096, Bytes(32, 's'), Bytes(32, 'k')};
  make("admin", false, false);
  EXPECT_EQ(apply(AccessState::found(admin)), "");
  EXPECT_TRUE(state.has_superuser());
  EXPECT_TRUE(state.role("admin")->superuser);
  admin.password->salt = "second";
  EXPECT_EQ(apply(AccessState::found(admin)), "already_exists");
  EXPECT_EQ(state.role("admin")->password->salt, "first");
  EXPECT_EQ(apply(AccessState::alter({.name = "admin", .login = false})), "");
  admin.name = "a/b";
  EXPECT_EQ(apply(AccessState::found(admin)), "invalid_argument");
  EXPECT_TRUE(state.role("admin") != nullptr);
}

TEST_F(AccessTest, NamesThatWouldReachBeyondTheirPathAreRefused) {
  for (const char* name : {"", "a/b", "a\nb", "a\x7f"}) {
    Role role;
    role.name = name;
    EXPECT_EQ(apply(AccessState::create(role)), "invalid_argument") << name;
  }
  Role nul;
  nul.name = std::string("a\0b", 3);
  EXPECT_EQ(apply(AccessState::create(nul)), "invalid_argument");
}

TEST_F(AccessTest, PrincipalsFollowEveryChange) {
  make("ada");
  const Principal ada(state, "ada");
  EXPECT_FALSE(ada.may(Permission::read, "data"));
  EXPECT_EQ(apply(AccessState::permit("ada", "data", {Permission::read})), "");
  EXPECT_TRUE(ada.may(Permission::read, "data/a/b"));
  EXPECT_EQ(apply(AccessState::alter({.name = "ada", .login = false})), "");
  EXPECT_FALSE(ada.may(Permission::read, "data/a/b")) << "may not be logged in any more";
  EXPECT_EQ(apply(AccessState::alter({.name = "ada", .login = true})), "");
  EXPECT_TRUE(ada.may(Permission::read, "data/a/b"));
  AccessState other;
  EXPECT_TRUE(state.restore(other.snapshot()));
  EXPECT_FALSE(ada.may(Permission::read, "data/a/b"));
}

TEST_F(AccessTest, SnapshotsHoldEverything) {
  make("ada", true);
  make("bob", false, false);
  EXPECT_EQ(apply(AccessState::join("bob", "ada")), "");
  EXPECT_EQ(apply(AccessState::permit("bob", "data", everything)), "");
  EXPECT_EQ(apply(AccessState::alter({.name = "bob", .options = {{{"a", "b"}}}})), "");
  AccessState copy;
  ASSERT_TRUE(copy.restore(state.snapshot()));
  EXPECT_EQ(copy.snapshot(), state.snapshot());
  const Role& bob = *copy.role("bob");
  EXPECT_EQ(bob.options.at("a"), "b");
  EXPECT_EQ(bob.grants.at("data"), everything);
  EXPECT_FALSE(bob.login);
  EXPECT_TRUE(copy.role("ada")->member_of.contains("bob"));
  EXPECT_EQ(copy.role("ada")->password, state.role("ada")->password);
  EXPECT_EQ(copy.restore("\xff\xff").error().code, ErrorCode::corrupt);
}

// As versions without permissions on chains wrote them, each with the one role ada, which may log in.
const Bytes earlier_found =
    "\x4a\x07\x0a\x03"
    "ada\x10\x01";
const Bytes earlier_create =
    "\x0a\x07\x0a\x03"
    "ada\x10\x01";
const Bytes earlier_snapshot = earlier_create;

TEST_F(AccessTest, ClustersOfEarlierVersionsKeepTheirRightsOnChains) {
  ASSERT_TRUE(state.restore(earlier_snapshot));
  EXPECT_TRUE(state.role("ada")->login);
  EXPECT_TRUE(allow(all_chain_users, Permission::alter, "chains/ethereum"));
  EXPECT_FALSE(state.role(all_chain_users)->login);
  for (const Bytes& command : {earlier_found, earlier_create}) {
    AccessState replayed;
    ASSERT_TRUE(replayed.apply(1, command));
    EXPECT_EQ(replayed.snapshot(), state.snapshot());
  }
}

TEST_F(AccessTest, RightsOnChainsStayRevokedAfterASnapshot) {
  EXPECT_EQ(apply(earlier_found), "");
  for (const Bytes& revoke :
       {AccessState::forbid(all_chain_users, chain_resources, everything), AccessState::drop(all_chain_users)}) {
    EXPECT_EQ(apply(revoke), "");
    ASSERT_TRUE(state.restore(state.snapshot()));
    EXPECT_FALSE(allow(all_chain_users, Permission::alter, "chains/ethereum"));
  }
}

TEST_F(AccessTest, NewClustersGiveNoRightsOnChains) {
  ASSERT_TRUE(state.restore(state.snapshot()));
  make("bob");
  EXPECT_EQ(apply(earlier_create), "");
  ASSERT_TRUE(state.restore(state.snapshot()));
  EXPECT_EQ(state.role(all_chain_users), nullptr);
}

TEST_F(AccessTest, MalformedCommandsChangeNothing) {
  make("ada");
  const Bytes before = state.snapshot();
  EXPECT_EQ(apply("\xff\xff"), "invalid_argument");
  EXPECT_EQ(apply(""), "unsupported");
  EXPECT_EQ(apply(AccessState::permit("ada", "", {Permission::read})), "invalid_argument");
  EXPECT_EQ(apply(AccessState::permit("nobody", "data", {Permission::read})), "not_found");
  EXPECT_EQ(apply(AccessState::alter({.name = "nobody"})), "not_found");
  EXPECT_EQ(state.snapshot(), before);
}

TEST_F(AccessTest, APrefixCoversTheNamesThatBeginWithIt) {
  make("ada");
  const std::string prefix = ResourcePattern::from_text("groups", "app/*").path();
  EXPECT_EQ(apply(AccessState::change_grants("ada", {}, {{prefix, {Permission::drop}}})), "");
  const auto may_drop = [&](const char* kind, const char* text) {
    return allow("ada", Permission::drop, ResourcePattern::from_text(kind, text).path().c_str());
  };
  for (const char* covered : {"app/", "app/one/two", "app/*", "app/one*"})
    EXPECT_TRUE(may_drop("groups", covered)) << covered;
  for (const char* other : {"app", "app%2F", "app*", "*", "/app/"}) EXPECT_FALSE(may_drop("groups", other)) << other;
  EXPECT_FALSE(may_drop("topics", "app/one"));
  EXPECT_EQ(apply(AccessState::forget(named_resource("groups", "app/"))), "");
  EXPECT_TRUE(may_drop("groups", "app/one"));
}

TEST_F(AccessTest, NamesOfResourcesComeBackAsTheyWereWritten) {
  for (const char* text : {"*", "a", "a*", "a\\*", "a**", "/", "//*", "%2F", "%25*", "a*b"})
    EXPECT_EQ(ResourcePattern::from_path(ResourcePattern::from_text("groups", text).path()).text(), text);
}

TEST_F(AccessTest, GrantsAreRequiredOnceAndSnapshotsKeepThat) {
  Role ada;
  ada.name = "ada";
  ASSERT_EQ(apply(AccessState::create(ada)), "");
  const Grants on_sales{{"files/%2Fsales", {Permission::read}}};
  EXPECT_EQ(apply(AccessState::require_grants({{"ada", on_sales}, {"nobody", on_sales}})), "");
  EXPECT_TRUE(allow("ada", Permission::read, "files/%2Fsales"));
  EXPECT_FALSE(allow("ada", Permission::read, "groups/g"));
  EXPECT_EQ(apply(AccessState::change_grants("ada", on_sales, {})), "");
  ASSERT_TRUE(state.restore(state.snapshot()));
  EXPECT_EQ(apply(AccessState::require_grants({{"ada", on_sales}})), "");
  EXPECT_TRUE(state.requires_grants());
  EXPECT_FALSE(allow("ada", Permission::read, "files/%2Fsales")) << "a slower node must not undo a revocation";
}

TEST_F(AccessTest, EveryoneJoinsGroupsUntilThatIsRevoked) {
  make("ada");
  const Bytes untouched = state.snapshot();
  EXPECT_TRUE(allow("ada", Permission::read, "groups/g"));
  EXPECT_EQ(apply(AccessState::change_grants({}, {{"groups", everything}}, {})), "");
  ASSERT_TRUE(state.restore(state.snapshot()));
  EXPECT_FALSE(allow("ada", Permission::read, "groups/g"));
  ASSERT_TRUE(state.restore(untouched));
  EXPECT_TRUE(allow("ada", Permission::read, "groups/g"));
}

TEST_F(AccessTest, TheVerifierThatWasSetLastChecksPasswords) {
  make("ada");
  const PasswordVerifier added = make_verifier("new", "salt", 4096, ScramHash::sha512);
  EXPECT_EQ(apply(AccessState::change_verifiers("ada", {}, {added})), "");
  ASSERT_TRUE(state.restore(state.snapshot()));
  EXPECT_TRUE(password_fits(*state.role("ada")->password, "new"));
  EXPECT_NE(state.role("ada")->verifier(ScramHash::sha256), nullptr);
  EXPECT_EQ(apply(AccessState::change_verifiers("ada", {ScramHash::sha512}, {})), "");
  EXPECT_EQ(state.role("ada")->password->hash, ScramHash::sha256);
  EXPECT_EQ(state.role("ada")->verifier(ScramHash::sha512), nullptr);
}

}  // namespace access_test
}  // namespace asterism
