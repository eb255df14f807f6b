#include <gmock/gmock.h>

#include "services/keys/script/test_rig.h"

namespace asterism::keys::script {
namespace {

TEST(ScriptResult, IsWrittenInTheProtocolOfTheClient) {
  const struct {
    BytesView expression, resp2, resp3;
  } cases[] = {
      {"-100.7", ":-100\r\n", ":-100\r\n"},
      {"1/0", ":-9223372036854775808\r\n", ":-9223372036854775808\r\n"},
      {"{true, false, pcall, nil, 5}", "*3\r\n:1\r\n$-1\r\n$-1\r\n", "*3\r\n:1\r\n_\r\n_\r\n"},
      {"redis.setresp(3) or {true, false}", "*2\r\n:1\r\n:0\r\n", "*2\r\n#t\r\n#f\r\n"},
      {"redis.status_reply('a\\nb')", "+a b\r\n", "+a b\r\n"},
      {"redis.error_reply('-MY text\\r\\n')", "-MY text\r\n", "-MY text\r\n"},
      {"redis.error_reply('word')", "-ERR word\r\n", "-ERR word\r\n"},
      {"{double = 1.5}", "$3\r\n1.5\r\n", ",1.5\r\n"},
      {"{big_number = '1\\r2'}", "$3\r\n1 2\r\n", "(1 2\r\n"},
      {"{verbatim_string = {format = 'md', string = 'a'}}", "$1\r\na\r\n", "=5\r\nmd :a\r\n"},
      {"{map = {a = 1}}", "*2\r\n$1\r\na\r\n:1\r\n", "%1\r\n$1\r\na\r\n:1\r\n"},
      {"{set = {a = true}}", "*1\r\n$1\r\na\r\n", "~1\r\n$1\r\na\r\n"},
      {"setmetatable({}, {__index = error})", "*0\r\n", "*0\r\n"},
  };
  for (const auto& [expression, resp2, resp3] : cases) {
    const Bytes source = "return " + Bytes(expression);
    EXPECT_EQ(ScriptRig().eval(source), resp2) << source;
    EXPECT_EQ(ScriptRig{.protocol = resp::Protocol::resp3}.eval(source), resp3) << source;
  }
}

TEST(ScriptResult, EndsACycleWithAnError) {
  EXPECT_THAT(ScriptRig().eval("local t = {} t[1] = t return t"),
              testing::EndsWith("*1\r\n-ERR reached lua stack limit\r\n"));
}

TEST(ScriptCall, ReturnsEachTypeOfReplyUnchanged) {
  for (const BytesView reply : {"+OK\r\n", "-NO way\r\n", ":-7\r\n", "$2\r\nab\r\n", "_\r\n", ",-inf\r\n", "#f\r\n",
                                "(12\r\n", "=5\r\ntxt:a\r\n", "%1\r\n:1\r\n*1\r\n:2\r\n", "~1\r\n:1\r\n"}) {
    ScriptRig rig{.protocol = resp::Protocol::resp3, .arguments = {reply}};
    EXPECT_EQ(rig.eval("redis.setresp(3) return redis.pcall('raw', ARGV[1])"), reply);
  }
}

TEST(ScriptCall, GivesFalseForTheNullsOfResp2) {
  EXPECT_EQ(ScriptRig().show(R"(redis.call('raw', '$-1\r\n'), redis.call('raw', '*-1\r\n'))"), "false false");
}

TEST(ScriptCall, KeepsAllDigitsOfNumbers) {
  EXPECT_EQ(ScriptRig().show("unpack(redis.call(2^53 - 1, 0.1, 1e17, -3, 1/0))"),
            "9007199254740991 0.10000000000000001 1e+17 -3 inf");
}

TEST(ScriptCall, RefusesOtherArguments) {
  ScriptRig rig;
  EXPECT_EQ(rig.show("redis.call()"), "ERR Please specify at least one argument for this redis lib call");
  EXPECT_EQ(rig.show("redis.pcall('a', {}).err"), "ERR Lua redis lib command arguments must be strings or integers");
  EXPECT_EQ(rig.show("redis.setresp(4)"), "ERR RESP version must be 2 or 3.");
  EXPECT_EQ(rig.show("redis.log(9, 'a')"), "ERR Invalid debug level.");
}

}  // namespace
}  // namespace asterism::keys::script
