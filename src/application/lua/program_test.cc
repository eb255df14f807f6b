#include "application/lua/program.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "application/effects.h"

namespace asterism::application::lua {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// Runs a chunk as an application's main file, on a clock that jumps to the next timer.
class Rig final : public ProgramHost, public Clock {
 public:
  explicit Rig(std::string body, Duration busy = 20ms) : source_(std::move(body) + "\nprint('end') return {}") {
    program = std::make_shared<Program>(node, owner, *this, *this, Sandbox::Limits{8 << 20, busy}, 7);
    program->start();
  }
  ~Rig() { program->stop({}); }
  Rig& run() {
    while (why.empty() && !is_ready && rejected.empty() && (!executor.idle() || executor.next_deadline())) {
      if (executor.idle()) time = *executor.next_deadline();
      executor.run(100);
    }
    return *this;
  }

  /// Loads a whole file as the next version.
  Rig& deploy(std::string source) {
    source_ = std::move(source);
    ++version_;
    is_ready = false;
    rejected.clear();
    program->upgrade();
    return run();
  }

  Instant now() const override { return time = time + tick; }
  WallTime wall_now() const override { return {time.ns / 1000}; }
  Term description() const override {
    return named({{"main", Term::binary("main")},
                  {"version", Term::integer(version_)},
                  {"files", named({{"main.lua", Term::binary(source_)}})}});
  }
  void ready(uint64_t) override { is_ready = true; }
  void reject(uint64_t, std::string_view text) override { rejected = text; }
  void print(bool error, std::string_view text) override { (error ? errors : lines).emplace_back(text); }
  void ended(std::string text, bool) override { why = std::move(text); }
  Result<Term> admit(const Term& address) override { return address; }
  void perform(Term, Callback<Term>) override {}

  mutable Instant time{1'000'000'000};
  Duration tick{};  // passes at each look at the clock
  Executor executor{*this};
  Processes node{executor, "n@h", 1, {}};
  std::shared_ptr<Owner> owner = std::make_shared<Owner>(std::make_shared<Account>("test"));
  std::shared_ptr<Program> program;
  std::vector<std::string> lines, errors;
  std::string why, rejected;
  bool is_ready = false;

 private:
  std::string source_;
  int64_t version_ = 1;
};

/// The chunk's assertions hold.
void expect_passes(const std::string& body) {
  Rig rig(body, 10s);
  EXPECT_EQ(rig.run().why, "");
  EXPECT_THAT(rig.lines, ElementsAre("end"));
}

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

TEST(Sandbox, StopsWhatAllocatesWithoutEnd) {
  for (const char* body : {
           "local t = {} while true do pcall(function() t[#t + 1] = ('x'):rep(1000) end) end",
           "local function f() return f() + 1 end while true do pcall(f) end",
           "while true do process.spawn(process.receive) end",
           "pcall(string.pack, 'c1000000000', '')",
           "local s = 'x' while true do s = s .. s end",
       }) {
    Rig rig(body, 10s);
    EXPECT_THAT(rig.run().why, HasSubstr(" MiB")) << body;
    EXPECT_LE(rig.program->memory_bytes(), 16 << 20);
  }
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
      coroutine.resume(dead)
    end
    for _ in ipairs(setmetatable({}, {__index = exhaust})) do end
  )";
  // The padding varies how many bytes are left, and at which step the hook stops the application.
  for (int bytes = 100; bytes < 900; bytes += 100) {
    Rig rig(fmt::format("padding = ('x'):rep({})", bytes) + body, 10s);
    EXPECT_THAT(rig.run().why, HasSubstr(" MiB")) << bytes;
  }
}

TEST(Sandbox, StopsAFloodAndEmptiesTheMailbox) {
  Rig rig("local idle, text = process.spawn(process.sleep), ('x'):rep(1000) while true do process.send(idle, text) end",
          10s);
  EXPECT_THAT(rig.run().why, HasSubstr("waiting messages"));
  EXPECT_EQ(rig.owner->mailbox_bytes, 0);
}

TEST(Sandbox, KeepsTheMachineAndFinalizersOut) {
  expect_passes(R"(
    assert(not (io or os or debug or package or load or loadfile or dofile or collectgarbage or string.dump))
    assert(not pcall(require, "os") and not pcall(string.format, "%5p", {}))
    assert(not pcall(setmetatable, {}, {__gc = print}) and not pcall(setmetatable, {}, {__mode = "k"}))
    assert(not pcall(setmetatable, {}, {__call = {}}) and not pcall(string.rep, "x", 1 << 40))
    assert(string.rep("", 1 << 60) == "" and getmetatable("") == "string")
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
}  // namespace asterism::application::lua
