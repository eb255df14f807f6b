#include "services/applications/lua/program.h"

#include "services/applications/lua/test_rig.h"

namespace asterism::applications::lua {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(Sandbox, StopsWhatComputesWithoutEnd) {
  for (const char* body : {
           "while true do end",
           "while true do pcall(function() while true do end end) end",
           "xpcall(function() while true do end end, function() while true do end end)",
           "local x <close> = setmetatable({}, {__close = function() while true do end end}) error('x')",
           "while true do coroutine.wrap(function() while true do end end)() end",
           "while true do process.receive(0) end",
           "string.find(('a'):rep(50), ('a*'):rep(20) .. 'b')",
           "table.move({}, 1, 1 << 60, 2)",
           "table.insert(setmetatable({}, {__len = function() return 1 << 60 end}), 1, 0)",
           "table.sort({1, 2}, function() while true do end end)",
           "for _ in ipairs(setmetatable({}, {__index = function() while true do pcall(error) end end})) do end",
           "local function f() while true do pcall(f) end end for _ in ipairs(setmetatable({}, {__index = f})) do end",
       }) {
    Rig rig(body);
    rig.tick = 20us;
    EXPECT_THAT(rig.run().why, HasSubstr("compute")) << body;
  }
}

TEST(Sandbox, EndsOnlyTheCallThatExceedsALimit) {
  const std::pair<const char*, const char*> cases[] = {
      {"while true do pcall(function() while true do end end) end", "main.lua:1: the process has computed"},
      {"local function f() pcall(f) f() end f()", "main.lua:1: the process has computed"},
      {"coroutine.wrap(function() while true do end end)()", "main.lua:1: the process has computed"},
      {"for _ in ipairs(setmetatable({}, {__index = function() while true do end end})) do end", "be interrupted"},
      {"local t = {} while true do pcall(function() t[#t + 1] = ('x'):rep(1000) end) end", "more than its 8 MiB"},
      {"local t = {} while true do t[#t + 1] = ('x'):rep(1 << 19) process.sleep(1) end", "more than its 8 MiB"},
      {"local function f() return f() + 1 end f()", "main.lua:1: stack overflow"},
      {"string.pack('c1000000000', '')", "not enough memory: the application has 8 MiB"},
      {"local s = 'x' while true do s = s .. s end", "main.lua:1: a string has at most 2 MiB"},
  };
  for (const auto& [body, error] : cases) {
    Rig rig(fmt::format(R"(local function guilty() {} end
      local server = process.spawn(process.serve, {{guilty = guilty, ping = function() return "pong" end}})
      local bystander = process.spawn(process.serve, {{ping = function() return "pong" end}})
      for _ = 1, 3 do print(select(2, pcall(process.call, server, "guilty"))) end
      print(process.call(server, "ping"), process.call(bystander, "ping")))",
                        body),
            std::string_view(error).contains("computed") ? 20ms : 10s);
    rig.tick = 5us;
    EXPECT_EQ(rig.run().why, "") << body;
    EXPECT_THAT(rig.lines, ElementsAre(HasSubstr(error), HasSubstr(error), HasSubstr(error), "pong\tpong", "end"))
        << body;
    EXPECT_LE(rig.program->memory_bytes(), 16 << 20);
  }
}

TEST(Sandbox, ChargesNoTimeInWhichABusyMachineRunsSomethingElse) {
  for (const char* body : {
           "for _ = 1, 100000 do end",
           "local list = {} for i = 1, 1000 do list[i] = {} end json.encode(list)",  // cannot be interrupted
       }) {
    for (const Duration preemption : {Duration(300us), Duration(4ms)}) {
      Rig rig(body);
      rig.tick = 1us;
      rig.preemption = preemption;
      EXPECT_THAT(rig.run().lines, ElementsAre("end")) << rig.why;
    }
  }
}

TEST(Sandbox, BlamesTheProcessThatHasTheMemoryAndNotTheOneThatAllocatesLast) {
  expect_passes(R"(
    local function fill(mib) local t = {} for i = 1, mib * 16 do t[i] = ("x"):rep(60000) .. i end return t end
    local hog = process.monitor(process.spawn(function() local kept = fill(6) process.sleep() end))
    process.sleep(10)
    local own = fill(3)
    for _ = 1, 10 do fill(1) end
    local down = process.receive(1000)
    assert(down[2] == hog and down[5]:find("this process has the most"))
  )");
}

TEST(Sandbox, EndsAsManySmallProcessesAtOnceAsTheMemoryNeeds) {
  expect_passes(R"(
    local function hold() local kept = ("x"):rep(20000) process.sleep() end
    local ended = 0
    local server = process.spawn(process.serve, {start = function() process.monitor(process.spawn(hold)) end,
                                                 info = function() ended = ended + 1 end})
    for _ = 1, 500 do process.call(server, "start") end
    process.sleep(1)
    assert(ended > 80 and ended < 200, ended)
  )");
}

TEST(Sandbox, DoesNotBlameAProcessForTheTableOfTermsThatItHasMadeGrow) {
  expect_passes(R"(
    local function hold() local kept = ("x"):rep(200000) process.sleep() end
    local references = {}
    for i = 1, 9000 do references[i] = process.reference() end
    references = nil
    for _ = 1, 60 do process.spawn(hold) process.sleep(1) end
  )");
}

TEST(Sandbox, FailsAsAWholeWhenEndedCallsHaveKeptTheMemory) {
  Rig rig(R"(local kept = {}
    local server = process.spawn(process.serve, {keep = function() kept[#kept + 1] = ("x"):rep(1 << 18) end})
    while true do pcall(process.call, server, "keep") end)",
          10s);
  EXPECT_THAT(rig.run().why, HasSubstr("its variables and processes need more than its 8 MiB"));
}

TEST(Sandbox, LimitsNestedProtectedCallsAcrossInterruptions) {
  expect_passes(R"(
    local depth, problem = 0, nil
    local function f() depth = depth + 1 process.sleep(1) problem = select(2, pcall(f)) or problem end
    f()
    assert(depth == 200 and problem == "C stack overflow" and pcall(type, 1), depth)
  )");
}

TEST(Sandbox, EndsACycleOfCallMetamethods) {
  Rig rig("local t = {} t.__call = setmetatable(t, t) print(select(2, pcall(t)))", 100s);
  rig.tick = 15ms;
  EXPECT_THAT(rig.run().lines, ElementsAre(HasSubstr("cycle of __call"), "end")) << rig.why;
}

TEST(Sandbox, RefusesToResumeWhenNoMemoryIsLeft) {
  // The function that ipairs calls cannot be interrupted, so it gets all the memory.
  const std::string body = R"(
    local dead = coroutine.create(function() end)
    coroutine.resume(dead)
    local function exhaust()
      local kept = {}
      for i = 1, 1 << 18 do kept[i] = false end
      pcall(function() for i = 1, #kept do kept[i] = {} end end)
      said = select(2, coroutine.resume(dead))
    end
    said = false
    for _ in ipairs(setmetatable({}, {__index = exhaust})) do end
    error(said)
  )";
  // The padding varies how many bytes are left, and at which step the hook stops the application.
  for (int bytes = 100; bytes < 900; bytes += 100) {
    Rig rig(fmt::format("padding = ('x'):rep({})", bytes) + body, 10s);
    EXPECT_THAT(rig.run().why, testing::ContainsRegex(" MiB|cannot resume dead coroutine")) << bytes;
  }
}

TEST(Sandbox, SlowsAFloodAndFailsItOnlyIfNothingIsReceived) {
  expect_passes(R"(
    local text, count = ("x"):rep(50000), 0
    local slow = process.spawn(function() while process.receive() do count = count + 1 process.sleep(50) end end)
    for _ = 1, 1000 do process.send(slow, text) end
    assert(count > 600 and count < 1000, count)
    process.kill(slow)
    local idle, began = process.spawn(process.sleep), process.now()
    local ok, problem = pcall(function() while true do process.send(idle, text) end end)
    assert(not ok and problem:find("too many waiting messages") and process.now() - began >= 10000, problem)
  )");
}

TEST(Sandbox, KeepsTheMachineAndFinalizersOut) {
  expect_passes(R"(
    assert(not (io or os or debug or package or load or loadfile or dofile or collectgarbage or string.dump))
    assert(not pcall(require, "os"))
    assert(not pcall(setmetatable, {}, {__gc = print}) and not pcall(string.rep, "x", 1 << 40))
    assert(string.rep("", 1 << 60) == "" and getmetatable(json.decode("{}")) == nil)
    local cycle = {} cycle[1] = cycle
    assert(not pcall(process.send, process.self(), cycle) and not pcall(process.send, process.self(), print))
    local half = ("x"):rep(1 << 19)
    for i = 1, 200 do local garbage = half .. half end
  )");
  EXPECT_FALSE(check_syntax("x.lua", "\x1bLua"));
  EXPECT_THAT(check_syntax("x.lua", "\nif").error().message, HasSubstr("x.lua:2"));
}

TEST(Sandbox, RepeatsItself) {
  const std::string body = R"(
    local t = {[{}] = 1, [function() end] = 2, [{}] = 3, [true] = 4, [2.5] = 5, [process.self()] = 6}
    for i = 1, 20 do t["key" .. i] = i end
    for key, value in pairs(t) do print(("%s %s"):format(key, value), math.random(1000), (next(t, key))) end
  )";
  Rig first(body), second(body);
  EXPECT_EQ(first.run().lines.size(), 27);
  EXPECT_EQ(first.lines, second.run().lines);
  EXPECT_THAT(first.lines[0], testing::MatchesRegex("2.5 5\t[0-9]+\tkey1"));
}

TEST(Sandbox, ItsLibraryAgreesWithLuas) {
  const std::string body = R"lua(
    local function show(ok, ...)
      local words = {tostring(ok)}
      for i = 1, ok and select("#", ...) or 0 do words[i + 1] = tostring((select(i, ...))) end
      print(table.concat(words, "|"))
    end
    local function all(text, pattern)
      local found = {}
      for a, b in text:gmatch(pattern) do found[#found + 1] = a .. "," .. tostring(b) end
      return table.concat(found, ";")
    end
    for _, text in ipairs{"", "hello world", "a=1, bb=22", "f(a(b)c) ]^$-", "aaa\0b", "THE (quick) fox"} do
      for _, pattern in ipairs{"", "o", "l+", "^h?e*", "(%w+)=(%d+)", "%b()", "%f[%a]%a+", "()a*()", "(a)%1",
          "[]^]", "[^%s]-$", ".-b", "^%s*(.-)%s*$", "%$%-", "a\0", "((a)(a?))", "[a-f%d]+",
          "$.", "x*", "^", "d$", "%("} do
        show(pcall(string.find, text, pattern))
        show(pcall(string.find, text, pattern, -3))
        show(pcall(string.find, text, pattern, 1, true))
        show(pcall(string.match, text, pattern, 2))
        show(pcall(string.gsub, text, pattern, "<%0%1%%>"))
        show(pcall(string.gsub, text, pattern, {a = 1, o = false}, 2))
        show(pcall(string.gsub, text, pattern, function(x) return x .. x end))
        show(pcall(all, text, pattern))
      end
    end
    for _, pattern in ipairs{"[a", "%", "(a", "%1", "%fa"} do show(pcall(string.match, "a", pattern)) end
    local list = {5, 3, 9, 1, 7, 3, 8}
    table.sort(list) table.insert(list, 2, 0) table.insert(list, 4)
    show(true, table.remove(list, 1), table.remove(list), table.remove({}), table.concat(list, ",", 2))
    table.sort(list, function(a, b) return a > b end)
    show(true, table.unpack(table.move(list, 1, 3, 2)))
    show(pcall(table.insert, list, 20, 1)) show(pcall(table.concat, {{}}))
    local counter = coroutine.wrap(function(a) for i = 1, 100000 do a = a + 1 end return coroutine.yield(a), 2 end)
    show(true, counter(1), counter("back")) show(pcall(counter))
    local Account = {balance = 0}
    function Account:new(o) setmetatable(o, self) self.__index = self return o end
    local first = Account:new{}
    function Account.__len() return 7 end
    show(true, first.balance, #first, getmetatable(first) == Account, getmetatable("").__index == string)
    show(pcall(setmetatable({}, {__call = setmetatable({}, {__call = function(...) return select("#", ...) end})})))
    show(true, ("%.5s"):format(setmetatable({}, {__name = "Point"})), next({}), select("#", next({})))
    show(pcall(next, {1, 2}, 3)) show(pcall(coroutine.yield)) show(pcall(table.sort, {3, 2, 1}, 5))
    for size = 1, 40 do
      local grown, hashed = {}, {x = 1, y = 2, z = 3}
      for i = 1, size do grown[i], hashed[size + 1 - i] = "v" .. i, i end
      for _, t in ipairs{grown, hashed} do
        while #t > 0 do show(true, table.remove(t, size % #t + 1), table.concat(t, ",")) end
      end
    end
    local step, subject = pairs({10, 20})
    show(true, step(subject, 1)) show(true, step(subject)) show(true, step(subject))
    show(true, xpcall(error, function(e) return e .. "!" end, "x"))
  )lua";
  std::vector<std::string> expected;
  lua_State* plain = luaL_newstate();
  luaL_openlibs(plain);
  ASSERT_EQ(luaL_dostring(plain, ("lines = {} function print(x) lines[#lines + 1] = x end " + body).c_str()), LUA_OK);
  lua_getglobal(plain, "lines");
  for (int i = 1; lua_rawgeti(plain, -1, i) == LUA_TSTRING; ++i, lua_pop(plain, 1))
    expected.emplace_back(lua_tostring(plain, -1), lua_rawlen(plain, -1));
  lua_close(plain);
  Rig rig(body, 10s);
  ASSERT_EQ(rig.run().lines.size(), expected.size() + 1) << rig.why;
  for (size_t i = 0; i < expected.size(); ++i) EXPECT_EQ(rig.lines[i], expected[i]) << "line " << i;
}

TEST(Sandbox, NextKeepsTheOrderOfKeysWhileATableChanges) {
  expect_passes(R"(
    local function key() return math.random(2) == 1 and math.random(300) or "k" .. math.random(300) end
    for _, t in ipairs{{}, setmetatable({}, {}), erlang.map()} do
      local metatable = getmetatable(t)
      for round = 1, 3000 do
        local choice = math.random(20)
        if choice < 10 then t[key()] = round elseif choice < 14 then t[key()] = nil
        elseif choice == 14 then rawset(t, key(), round) elseif choice == 15 then t[math.random(300) + 0.0] = round
        elseif choice < 19 and next(t) then t[next(t)] = nil end
        local step = pairs(t)
        local least, first = step(), next(t)
        assert(first == least and math.type(first) == math.type(least) and getmetatable(t) == metatable)
        if round % 50 == 0 then
          local at
          for k in pairs(t) do at = next(t, at) assert(at == k) end
          assert(next(t, at) == nil)
        end
      end
    end
    local map = erlang.map()
    for i = 1, 100 do map[i] = i next(map) end
    while next(map) do map[next(map)] = nil end
    assert(json.encode(map) == "{}")
  )");
}

TEST(Sandbox, ErrorsNameTheUsersLineAndHaveATraceback) {
  const std::pair<const char*, const char*> cases[] = {
      {"table.insert(nil, 1)", "main.lua:2: bad argument #1 to 'insert' (table expected, got nil)"},
      {"error({code = 404})", "main.lua:2: {\"code\":404}"},
      {"table.sort({{}, {}})", "main.lua:2: attempt to compare two table values"},
      {"string.format('%d', 'x')", "main.lua:2: bad argument #2 to 'format' (number expected, got string)"},
      {"for _ in pairs(nil) do end", "main.lua:2: bad argument #1 to 'pairs' (table expected, got nil)"},
      {"json.decode('{')", "main.lua:2: malformed JSON: incomplete JSON"},
  };
  for (const auto& [body, error] : cases) {
    Rig rig(fmt::format("local function inner()\n{}\nend\ninner()", body));
    EXPECT_EQ(rig.run().why, error);
    EXPECT_THAT(rig.errors, ElementsAre(std::string(error) + "\nstack traceback:\n\tmain.lua:2: in function 'inner'"
                                                             "\n\tmain.lua:4: in main chunk"));
  }
  expect_passes(R"(assert(select(2, pcall(function() table.sort({1, "a"}) end)):find("^main.lua:1: attempt")))");
}

TEST(Program, RestartsAChildForEverWithGrowingPauses) {
  Rig rig(R"(
    local before
    process.supervise{children = {{name = "child", run = function()
      print(before and (process.now() - before + 5) // 100 * 100) before = process.now() error("down", 0) end}}}
    process.sleep(33000))");
  EXPECT_THAT(rig.run().lines,
              ElementsAre("nil", "0", "100", "200", "400", "800", "1600", "3200", "6400", "10000", "10000", "end"));
  EXPECT_EQ(rig.troubles.back(), "the process child is restarted: down");
}

TEST(Program, HashesAndEncodesAsTheStandardsSay) {
  expect_passes(R"(
    assert(crypto.to_hex(crypto.sha256("abc")) == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
    assert(crypto.to_hex(crypto.hmac_sha256("Jefe", "what do ya want for nothing?")) ==
      "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
    assert(crypto.to_hex(crypto.hmac_sha256("", "")):find("^b613679a") and crypto.from_hex("00fF") == "\0\255")
    for text, encoded in pairs{[""] = "", f = "Zg==", fo = "Zm8=", foo = "Zm9v"} do
      assert(crypto.to_base64(text) == encoded and crypto.from_base64(encoded) == text)
    end
    for _, bad in ipairs{"Zg", "Z=g=", "====", "  Zg==  "} do assert(not pcall(crypto.from_base64, bad), bad) end
    assert(crypto.equal("a", "a") and not crypto.equal("a", "ab") and not pcall(crypto.sha256, {}))
  )");
}

TEST(Program, ReadsAndWritesDates) {
  expect_passes(R"(
    assert(date.format(0) == "1970-01-01T00:00:00.000Z" and date.format(-1) == "1969-12-31T23:59:59.999Z")
    assert(date.format(1709209800000, "%a, %d %b %Y %H:%M:%S GMT %j") == "Thu, 29 Feb 2024 12:30:00 GMT 060")
    assert(date.parse("2024-02-29T14:00:00.25+01:30") == 1709209800250 and date.parse("1900-03-01") == -2203891200000)
    assert(date.time{year = 2023, month = 14, day = 29, hour = 12, min = 30} == 1709209800000)
    for _, bad in ipairs{"2023-02-29", "2024-01-01T24:00:00Z", "2024-1-1", "2024-01-01T00:00:00 CET"} do
      assert(not pcall(date.parse, bad), bad)
    end
    for _ = 1, 2000 do
      local ms = math.random(-62167219200000, 253402300799999)
      assert(date.parse(date.format(ms)) == ms, ms)
    end
  )");
}

TEST(Program, ReceivesSelectivelyAndCopies) {
  expect_passes(R"(
    local me, sent = process.self(), {1, {a = tuple(atom.ok, 2.5)}, false}
    process.send(me, sent) process.after(50, me, "late") process.kill(process.after(20, me, "never"))
    assert(process.receive(function(m) return m == "late" end, 10) == nil)
    assert(process.receive(function(m) return m == "late" end) == "late")
    local got = process.receive()
    assert(got ~= sent and got[2].a[1] == atom.ok and got[2].a[2] == 2.5 and got[3] == false)
    assert(process.receive(100) == nil)
    assert(coroutine.wrap(function() process.after(5, me, "inside") return process.receive() end)() == "inside")
  )");
}

TEST(Program, FollowsErlangsRulesForExits) {
  expect_passes(R"(
    local function reason(pid)
      local reference = process.monitor(pid)
      return process.receive(function(m) return m[2] == reference end)[5]
    end
    assert(reason(process.spawn(function() process.spawn_link(process.exit, 13) process.receive() end)) == 13)
    assert(reason(process.spawn(function() process.spawn_link(process.exit) process.sleep(5) end)) == atom.normal)
    assert(reason(process.spawn(error, "text", 0)) == "text" and reason("nobody") == atom.noproc)
    local trapping = process.spawn(function() process.trap_exits() process.sleep() end)
    process.sleep(1) process.kill(trapping, atom.bad) process.sleep(1) process.kill(trapping)
    assert(reason(trapping) == atom.killed)
    process.unlink(process.spawn_link(error, "unheard")) process.sleep(1)
    local server = process.spawn(process.serve, {add = function(a, b) return a + (b or 1) end, slow = process.sleep})
    assert(process.call(server, "add", 1, nil) == 2 and not pcall(process.call, server, "add", {}))
    assert(not pcall(process.call, server, "slow", 6000) and process.receive(2000) == nil)
  )");
}

TEST(Program, SupervisorsRestartByStrategyAndGiveUp) {
  expect_passes(R"(
    process.trap_exits()
    for strategy, expected in pairs{one_for_one = "abcb", rest_for_one = "abcbc", one_for_all = "abcabc"} do
      local started, children = "", {}
      for i, name in ipairs{"a", "b", "c"} do
        children[i] = {name = name, run = function() started = started .. name error(process.receive()) end}
      end
      local supervisor = process.supervise{children = children, strategy = strategy, restarts = 1}
      process.send("b", "crash") process.sleep(10)
      assert(started == expected, started)
      process.send("b", "again")
      local exit = process.receive()
      assert(exit[2] == supervisor and exit[3]:find("b has exited too often"))
    end
    assert(not pcall(process.supervise, {children = {}, strategy = "other"}))
  )");
}

TEST(Program, RunsInitOfANewVersionUnlessItHasUpgrade) {
  Rig rig("kept = 'global'", 10s);
  rig.run().deploy("return {init = function() print('init', kept) end}");
  rig.deploy("return {init = function() print('init') end, upgrade = function() print('upgrade') end}");
  EXPECT_THAT(rig.lines, ElementsAre("end", "init\tglobal", "upgrade"));
}

TEST(Program, KeepsTheSupervisedChildrenThatInitAsksForAgain) {
  Rig rig(R"(
    function child(name) return {name = name, run = function() print(name) process.sleep() end} end
    first = process.supervise{children = {child("a")}})",
          10s);
  rig.run().deploy("return {init = function() assert(process.supervise{children = {child('a')}} == first) end}");
  EXPECT_TRUE(rig.is_ready) << rig.why << rig.rejected;
  rig.deploy("return {init = function() process.supervise{children = {child('a'), child('b')}} end}");
  EXPECT_TRUE(rig.is_ready) << rig.why << rig.rejected;
  EXPECT_THAT(rig.lines, ElementsAre("a", "end", "b"));
}

TEST(Program, UndoesAVersionThatFailsToLoad) {
  const std::string changes = R"(
    kept, added = "new", true
    process.spawn_link(process.sleep)
    process.supervise{children = {{name = "child", run = process.sleep}}} )";
  for (const char* ending : {"error('broken')", "return {init = function() error('broken') end}",
                             "return {upgrade = function() error('broken') end}"}) {
    Rig rig("kept = 'old' process.spawn(function() process.sleep(60000) print(kept, added, app.version) end)", 10s);
    rig.run().deploy(changes + ending);
    EXPECT_THAT(rig.rejected, HasSubstr("broken")) << ending;
    rig.rejected.clear();
    EXPECT_EQ(rig.run().why, "");
    EXPECT_THAT(rig.lines, ElementsAre("end", "old\tnil\t1"));
    EXPECT_EQ(rig.owner->processes, 1);
  }
}

TEST(Program, PausesWithoutALease) {
  Rig rig("print('before') process.sleep(100) print('after')");
  rig.owner->lease_end = rig.time + 50ms;
  EXPECT_THAT(rig.run().lines, ElementsAre("before"));
  rig.node.extend(rig.owner, rig.time + 1s);
  EXPECT_THAT(rig.run().lines, ElementsAre("before", "after", "end"));
}

}  // namespace
}  // namespace asterism::applications::lua
