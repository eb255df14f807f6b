#include <gmock/gmock.h>

#include "services/keys/commands/test_databases.h"

namespace asterism::keys::json_test {

using testing::HasSubstr;
using testing::StartsWith;

class RedisJson : public testing::Test {
 protected:
  /// "json." and the key "k" are added. The other words are taken as they are.
  Outcome outcome_of(BytesView command, std::vector<BytesView> words, bool is_resp3 = false) {
    const Bytes name = "json." + Bytes(command);
    words.insert(words.begin(), {name, "k"});
    const Bytes request = resp::pack(words);
    Calls calls;
    calls.is_resp3 = is_resp3;
    calls.requests.push_back(request);
    return run_.run(calls);
  }
  std::string json(BytesView command, const auto&... words) {
    return TestDatabases::text_of(outcome_of(command, {words...}));
  }
  void set(BytesView document) { ASSERT_EQ(json("set", "$", document), "OK"); }

  TestDatabases run_;
};

TEST_F(RedisJson, KeepsOrderAndNumbers) {
  set(R"( {"z": 1, "a": [1.0, 1e2, -0.0, 1E21, 1.5e-7, 0.30000000000000004, 5e-324, )"
      R"(18446744073709551615], "m": "\u00e9\n\u0001"} )");
  EXPECT_EQ(
      json("get"),
      R"({"z":1,"a":[1.0,100.0,-0.0,1e21,1.5e-7,0.30000000000000004,5e-324,18446744073709551615],"m":"é\n\u0001"})");
  EXPECT_EQ(json("type", "$.a[0,-1]"), "[number integer]");
  EXPECT_EQ(run_("type k"), "ReJSON-RL");
  EXPECT_EQ(run_("scan 0 type ReJSON-RL"), "[0 [k]]");
  EXPECT_THAT(run_("get k"), StartsWith("-WRONGTYPE"));
  for (const BytesView invalid : {"", "{", "1 2", "[1,]", "1e999", "\"\xff\"", "NaN", "01"})
    EXPECT_THAT(json("set", "$", invalid), HasSubstr("not valid JSON")) << invalid;
}

TEST_F(RedisJson, PathsMatch) {
  set(R"({"a":[{"n":1,"s":"x"},{"n":2.5,"s":"y","t":null},{"n":3}],"n":2,"b c":{"it's":4},"$d":5})");
  const std::pair<BytesView, BytesView> cases[] = {{"$..n", "[2,1,2.5,3]"},
                                                   {"$.a[*].s", R"(["x","y"])"},
                                                   {"$.a.*.n", "[1,2.5,3]"},
                                                   {"$.a[-1,0,7].n", "[3,1]"},
                                                   {"$.a[1:].n", "[2.5,3]"},
                                                   {"$.a[:-1].n", "[1,2.5]"},
                                                   {"$.a[::2].n", "[1,3]"},
                                                   {"$.a[1::9223372036854775807].n", "[2.5]"},
                                                   {R"($["b c"]['it\'s'])", "[4]"},
                                                   {"$.a[0]['s', 'n']", R"(["x",1])"},
                                                   {"$..[2]", R"([{"n":3}])"},
                                                   {"$.a[?(@.n > $.n)].n", "[2.5,3]"},
                                                   {"$.a[?@.n==1.0||@.n>=3].n", "[1,3]"},
                                                   {"$.a[?(@.s && (@.n < 2 || @.t == null))].n", "[1,2.5]"},
                                                   {"$.a[?(!@.s)].n", "[3]"},
                                                   {R"($.a[?(@.s != "x")].n)", "[2.5,3]"},
                                                   {"$.a[?(@.s <= 'x')].n", "[1]"},
                                                   {"$.a[?(@.s > 0)]", "[]"},
                                                   {"$.none", "[]"},
                                                   {".a[1].n", "2.5"},
                                                   {"a[0].s", R"("x")"},
                                                   {"['n']", "2"},
                                                   {"..n", "2"},
                                                   {"$d", "5"},
                                                   {"none", "-ERR Path 'none' does not exist"}};
  for (const auto& [path, expected] : cases) EXPECT_EQ(json("get", path), expected) << path;
  for (const BytesView invalid : {"", "$.", "$[", "$[]", "$['a]", "$[::0]", "$[?(@.n >)]", "$.a b", "$[?(@.n]"})
    EXPECT_THAT(json("get", invalid), HasSubstr("syntax error")) << invalid;
}

TEST_F(RedisJson, GetsSeveralPathsAndKeys) {
  set(R"({"a":[1,{}],"b":2})");
  EXPECT_EQ(json("get", "b", ".a", "b"), R"({"b":2,".a":[1,{}]})");
  EXPECT_EQ(json("get", "b", "$.c"), R"({"b":[2],"$.c":[]})");
  EXPECT_EQ(json("get", "indent", ">", "newline", "|", "space", "_"), R"({|>"a":_[|>>1,|>>{}|>],|>"b":_2|})");
  run_("set text 1");
  EXPECT_EQ(json("mget", "text", "none", "$.b"), "[[2] nil nil]");
  EXPECT_EQ(json("mget", ".c"), "[nil]");
  EXPECT_EQ(json("resp"), "[{ a [[ 1 [{]] b 2]");
  EXPECT_EQ(run_("json.debug memory k $.*"), "[6 1]");
}

TEST_F(RedisJson, SetsAndMerges) {
  EXPECT_THAT(json("set", "$.a", "1"), HasSubstr("at the root"));
  EXPECT_EQ(json("set", "$", "1", "xx"), "nil");
  set(R"({"a":{"a":1},"l":[0]})");
  run_("expire k 100");
  EXPECT_EQ(json("set", "$.a", "2", "nx"), "nil");
  EXPECT_EQ(json("set", "$.b", "2", "xx"), "nil");
  EXPECT_EQ(json("set", "$.b.c", "2"), "nil");
  EXPECT_THAT(json("set", "$.l[1]", "2"), HasSubstr("out of range"));
  EXPECT_THAT(json("set", "$..b", "2"), HasSubstr("static path"));
  EXPECT_THAT(json("set", "$.\xff", "2"), HasSubstr("UTF-8"));
  EXPECT_EQ(json("set", "$..a", R"({"x":1,"y":2,"z":3})"), "OK");
  EXPECT_EQ(json("merge", "$", R"({"a":{"x":null,"w":{"v":null}},"l":true})"), "OK");
  EXPECT_THAT(json("mset", "$.b", "1", "other", "$.b", "1"), HasSubstr("at the root"));
  EXPECT_EQ(json("mset", "$.c", "{}", "k", "c.d", "4"), "OK");
  EXPECT_EQ(json("get"), R"({"a":{"y":2,"z":3,"w":{}},"l":true,"c":{"d":4}})");
  EXPECT_EQ(run_("ttl k"), "100");
}

TEST_F(RedisJson, ALargeObjectKeepsItsOrder) {
  std::string later;
  for (int name = 99; name > 0; --name) later += fmt::format(R"(,"{}":0)", name);
  set(R"({"twice":1,"merged":1,"deleted":1)" + later + R"(,"twice":2})");
  EXPECT_EQ(json("merge", "$", R"({"merged":null,"1":0})"), "OK");
  EXPECT_EQ(json("del", "deleted"), "1");
  EXPECT_EQ(json("get"), R"({"twice":2)" + later + "}");
}

TEST_F(RedisJson, DeletesAndClears) {
  set(R"({"a":{"a":1},"b":[0,1,2,3],"c":1.5,"d":"x","e":{"f":1}})");
  EXPECT_EQ(json("del", "$..a"), "1");
  EXPECT_EQ(json("forget", "$.b[0,2,0]"), "2");
  EXPECT_EQ(json("get", "b"), "[1,3]");
  EXPECT_EQ(json("clear", "$.*"), "3");
  EXPECT_EQ(json("get"), R"({"b":[],"c":0,"d":"x","e":{}})");
  EXPECT_EQ(json("del", "$.*"), "4");
  EXPECT_EQ(run_.records(), 0);
}

TEST_F(RedisJson, ChangesScalars) {
  set(R"({"i":1,"f":0.5,"s":"é","b":true})");
  EXPECT_EQ(json("numincrby", "$.*", "2"), "[3,2.5,null,null]");
  EXPECT_EQ(json("nummultby", "f", "2"), "5.0");
  EXPECT_EQ(outcome_of("numincrby", {"$['i','f','s']", "1"}, true).replies, "*3\r\n:4\r\n,6\r\n_\r\n");
  EXPECT_EQ(outcome_of("type", {"$.i"}, true).replies, "*1\r\n*1\r\n$7\r\ninteger\r\n");
  EXPECT_THAT(json("numincrby", "$.*", "9223372036854775807"), HasSubstr("overflow"));
  EXPECT_THAT(json("nummultby", "f", "1e308"), HasSubstr("not a number"));
  EXPECT_EQ(json("strappend", "$.*", R"("x")"), "[nil nil 3 nil]");
  EXPECT_EQ(json("toggle", "b"), "false");
  EXPECT_EQ(json("toggle", "$['b','i']"), "[1 nil]");
  EXPECT_THAT(json("toggle", "i"), HasSubstr("not a boolean"));
  EXPECT_THAT(json("strlen", "i"), HasSubstr("expected string but found integer"));
  EXPECT_EQ(json("objkeys"), "[i f s b]");
  EXPECT_EQ(json("get"), R"({"i":4,"f":6.0,"s":"éx","b":true})");
}

TEST_F(RedisJson, ChangesArraysAlsoWithinEachOther) {
  set(R"({"a":[[1],[]]})");
  EXPECT_EQ(json("arrappend", "$..*", "2", "3.0"), "[4 3 2 nil]");
  EXPECT_EQ(json("arrinsert", "a", "-1", R"({"x":1,"y":2})"), "5");
  EXPECT_THAT(json("arrinsert", "$..*", "3", "0"), HasSubstr("out of bounds"));
  EXPECT_EQ(json("get", "a"), R"([[1,2,3.0],[2,3.0],2,{"x":1,"y":2},3.0])");
  EXPECT_EQ(json("arrindex", "a", R"({"y":2,"x":1})"), "3");
  EXPECT_EQ(json("arrindex", "$.a[0:3]", "3"), "[-1 -1 nil]");
  EXPECT_EQ(json("arrindex", "$.a[0:2]", "2", "1", "-1"), "[1 -1]");
  EXPECT_EQ(json("arrpop", "$.a[0:2]", "-9"), "[1 2]");
  EXPECT_EQ(json("arrpop", "a"), "3.0");
  EXPECT_EQ(json("arrtrim", "a", "1", "-2"), "2");
  EXPECT_EQ(json("get", "a"), "[[3.0],2]");
  EXPECT_EQ(json("arrtrim", "a", "2", "5"), "0");
  EXPECT_EQ(json("arrpop", "a"), "nil");
}

TEST_F(RedisJson, ALongDocumentIsCopiedDumpedAndRemoved) {
  const std::string document = fmt::format(R"(["{}"])", std::string(100'000, 'x'));
  set(document);
  run_("copy k copy");
  EXPECT_EQ(run_(R"lua(eval "return redis.call('restore', 'k', 0, redis.call('dump', 'copy'), 'replace')" 0)lua"),
            "OK");
  EXPECT_EQ(json("get"), document);
  run_.run(run_.calls_of({"json.del k", "del copy", "script flush"}));
  run_.tidy();
  EXPECT_EQ(run_.records(), 0);
}

TEST_F(RedisJson, DepthAndWorkAreBounded) {
  const auto nested = [](size_t levels) { return std::string(levels, '[') + std::string(levels, ']'); };
  EXPECT_THAT(json("set", "$", nested(129)), HasSubstr("at most 128 levels"));
  set(nested(128));
  EXPECT_THAT(json("arrappend", "$", nested(128)), HasSubstr("at most 128 levels"));
  EXPECT_THAT(json("set", "$[0][0]", nested(127)), HasSubstr("at most 128 levels"));
  EXPECT_THAT(json("get", "$[?" + std::string(1000, '(')), HasSubstr("at most 16 levels"));
  EXPECT_THAT(json("get", std::string(70'000, 'a')), HasSubstr("at most 65536 bytes"));
  EXPECT_THAT(json("type", "$..*..*..*..*..*..*"), HasSubstr("nothing was changed"));
  for (const BytesView option : {"indent", "newline"})
    EXPECT_THAT(json("get", option, std::string(1 << 20, ' ')), HasSubstr("nothing was changed"));
  EXPECT_EQ(json("get"), nested(128));
}

}  // namespace asterism::keys::json_test
