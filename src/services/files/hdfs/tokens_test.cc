#include "services/files/hdfs/tokens.h"

#include <gtest/gtest.h>

#include "engine/base/base64.h"
#include "services/files/hdfs/digest_login.h"

namespace asterism::hdfs {
namespace tokens_test {

struct StillClock final : Clock {
  WallTime time{1'800'000'000'000'000};
  Instant now() const override { return {}; }
  WallTime wall_now() const override { return time; }
};

struct TokensTest : testing::Test {
  AccessState access;
  StillClock clock;
  Tokens tokens{access, clock};
  uint64_t index = 0;

  TokensTest() {
    add("ada", true);
    add("robots", false);
  }
  void add(const std::string& name, bool login) {
    Role role;
    role.name = name;
    role.login = login;
    role.password = make_verifier("secret of " + name, "salt", 4096);
    EXPECT_TRUE(access.apply(++index, AccessState::create(role)));
  }
  void change_password(const std::string& name) {
    EXPECT_TRUE(
        access.apply(++index, AccessState::alter({.name = name, .password = make_verifier("new", "salt", 4096)})));
  }
};

TEST_F(TokensTest, ATokenIsItsHoldersWhileItIsYoungAndThePasswordStays) {
  const auto token = tokens.issue("ada", "127.0.0.1:8020");
  ASSERT_TRUE(token);
  EXPECT_EQ(token->kind(), "HDFS_DELEGATION_TOKEN");
  ASSERT_TRUE(tokens.holder_of(token->identifier()));
  EXPECT_EQ(tokens.holder_of(token->identifier())->role, "ada");
  EXPECT_EQ(tokens.holder_of(token->identifier())->password, token->password());
  EXPECT_EQ(tokens.role_of(to_url(*token)).value_or(""), "ada");

  proto::Token forged = *token;
  forged.set_password(std::string(32, 'x'));
  EXPECT_FALSE(tokens.role_of(to_url(forged)));
  for (const char* text : {"", "AAAA", "!!", "gICA"}) EXPECT_FALSE(tokens.role_of(text)) << text;
  EXPECT_FALSE(tokens.issue("robots", "")) << "it may not log in";
  EXPECT_FALSE(tokens.issue("nobody", ""));

  clock.time.us += Tokens::lifetime / 1us + 1000;
  EXPECT_FALSE(tokens.holder_of(token->identifier()));
  clock.time.us -= Tokens::lifetime / 1us;
  change_password("ada");
  EXPECT_FALSE(tokens.role_of(to_url(*token)));
}

TEST_F(TokensTest, ABlocksTokenIsForThatBlock) {
  proto::LocatedBlock located;
  located.mutable_block()->set_pool("pieces");
  located.mutable_block()->set_id(7);
  located.mutable_block()->set_generation(1);
  tokens.sign("ada", located);
  EXPECT_TRUE(tokens.allow(located.token(), located.block()));
  proto::Block other = located.block();
  other.set_id(8);
  EXPECT_FALSE(tokens.allow(located.token(), other));
  EXPECT_FALSE(tokens.allow({}, located.block()));
  clock.time.us += Tokens::block_lifetime / 1us + 1000;
  EXPECT_FALSE(tokens.allow(located.token(), located.block()));
}

TEST(Writable, NumbersAreAsJavaWritesThem) {
  const std::pair<int64_t, std::string> numbers[] = {
      {0, "00"},
      {127, "7f"},
      {-112, "90"},
      {128, "8f80"},
      {255, "8fff"},
      {256, "8e0100"},
      {-113, "8770"},
      {1'800'000'000'000, "8a01a3185c5000"},
      {-1, "ff"},
      {-257, "860100"},
      {INT64_MAX, "887fffffffffffffff"},
  };
  for (const auto& [value, expected] : numbers) {
    Bytes bytes;
    put_number(bytes, value);
    EXPECT_EQ(to_hex(bytes), expected) << value;
  }
}

/// RFC 2831 section 4, but for the session key, which needs the names of that example.
TEST(DigestLogin, WhoKnowsThePasswordIsLetIn) {
  const DigestLogin login("OA6MG9tEQGm2hh");
  const std::string name = to_base64("chris");
  EXPECT_NE(login.challenge().find("nonce=\"OA6MG9tEQGm2hh\""), Bytes::npos);
  const auto knows = [](BytesView user) -> Result<Bytes> {
    return user == "chris" ? Result<Bytes>("secret") : fail(ErrorCode::unauthorized, "who is that");
  };
  // As computed by Python's hashlib from section 2.1.2.1.
  const std::string answer = "charset=utf-8,username=\"" + name +
                             "\",realm=\"default\",nonce=\"OA6MG9tEQGm2hh\",nc=00000001,cnonce=\"OA6MHXh6VqTrRk\","
                             "digest-uri=\"/default\",response=dc128bf1d5ad7140351473907e4b8583,qop=auth";
  EXPECT_EQ(login.check(answer, knows).value_or("none"), "rspauth=28c3c916be9d4d9c34e630b97c463cd6");
  std::string wrong = answer;
  wrong.replace(wrong.find("response=") + 9, 2, "xx");
  EXPECT_FALSE(login.check(wrong, knows));
  EXPECT_FALSE(DigestLogin("another").check(answer, knows));
  for (const char* bad : {"", "=", "username=", "username=\"\\", "a=b,c"}) EXPECT_FALSE(login.check(bad, knows)) << bad;
}

}  // namespace tokens_test
}  // namespace asterism::hdfs
