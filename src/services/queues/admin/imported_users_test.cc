#include "services/queues/admin/imported_users.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace asterism::queues::imported_users_test {

/// RabbitMQ 3.10.8 has exported it for the password "secret".
constexpr BytesView exported_hash = "jgK0+c6Tx9O9Ux0U0z0uJKi8Dsx3sqVKvNLh7F01abxK15R9";

TEST(ImportedUser, HasTheSaltAndTheDigestAndIsNoSuperuser) {
  const ImportedUser user =
      ImportedUser::from({{"name", "ada"}, {"password_hash", exported_hash}, {"tags", "administrator"}}).value();
  EXPECT_EQ(user.digest, sha256(user.salt + "secret"));
  EXPECT_FALSE(user.role.superuser);
  EXPECT_FALSE(
      ImportedUser::from({{"name", "ada"}, {"password_hash", exported_hash}, {"hashing_algorithm", "bcrypt"}}));
  EXPECT_FALSE(ImportedUser::from({{"name", "ada"}, {"password_hash", "AAAA"}}));
}

TEST(ImportedUser, GetsGrantsForAllNamesAndPatternsForSome) {
  ImportedUser user;
  const proto::RolePatterns patterns =
      user.permit("shop", {{"configure", "^$"}, {"write", "^orders"}, {"read", ".*"}}).value();
  EXPECT_EQ(patterns.configure() + "|" + patterns.write() + "|" + patterns.read(), "|^orders|");
  EXPECT_EQ(user.role.grants, (Grants{{"vhosts/shop", {Permission::describe, Permission::read}}}));
  EXPECT_FALSE(user.permit("shop", {{"read", "("}}));
}

}  // namespace asterism::queues::imported_users_test
