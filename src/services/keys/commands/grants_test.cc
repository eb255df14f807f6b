#include "services/keys/commands/grants.h"

#include <gmock/gmock.h>

#include "services/keys/commands/test_databases.h"

namespace asterism::keys {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

struct Grants : testing::Test {
  /// As a role that has no database.
  std::string as_role(BytesView line) {
    Calls calls = run.calls_of({line});
    calls.unreadable = calls.unwritable = UINT32_MAX;
    NameGrant{.is_prefix = true, .reads = true, .writes = true, .name = "cart:"}.append_to(calls.grants);
    NameGrant{.reads = true, .name = "price"}.append_to(calls.grants);
    NameGrant{.is_channel = true, .is_prefix = true, .writes = true, .name = "news."}.append_to(calls.grants);
    return TestDatabases::text_of(run.run(calls));
  }

  TestDatabases run;
};

TEST_F(Grants, CoverKeysByPrefixAndName) {
  ASSERT_EQ(run("mset price 3 prices 4 news.x 5"), "OK");
  EXPECT_EQ(as_role("set cart:1 a"), "OK");
  EXPECT_EQ(as_role("mget cart:1 price"), "[a 3]");
  EXPECT_EQ(as_role("copy cart:1 cart:2 db 1"), "1");
  for (const char* line : {"get prices", "get cart", "get news.x", "set price 1", "mset cart:1 b other c",
                           "copy cart:1 other", "rename cart:1 price", "keys *", "scan 0", "flushdb", "swapdb 0 1"})
    EXPECT_THAT(as_role(line), StartsWith("-NOPERM")) << line;
  EXPECT_EQ(run("mget cart:1 price other"), "[a 3 nil]");
}

TEST_F(Grants, CoverKeysThatNoArgumentNames) {
  ASSERT_EQ(run("set secret 7"), "OK");
  ASSERT_EQ(as_role("rpush cart:names secret"), "1");
  EXPECT_THAT(as_role("sort cart:names by nosort get *"), HasSubstr("no permissions"));
  EXPECT_THAT(as_role("eval \"return redis.call('get', 'secret')\" 0"), HasSubstr("NOPERM"));
  EXPECT_EQ(as_role("eval \"return redis.call('llen', 'cart:names')\" 0"), "1");
}

TEST_F(Grants, CoverChannels) {
  EXPECT_EQ(as_role("publish news.sport x"), "0");
  EXPECT_THAT(as_role("publish cart:1 x"), StartsWith("-NOPERM"));
}

}  // namespace
}  // namespace asterism::keys
