#include "services/keys/zookeeper/tree.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <tuple>

#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/test_tree.h"

namespace asterism::keys::zookeeper::tree_test {

using testing::ElementsAre;
using testing::IsEmpty;

class ZooKeeperTree : public testing::Test, public TestTree {
 protected:
  Code code_of(const Request& request) {
    return Code{class_of(request.op) == OpClass::write ? write(ada, request).code() : read(ada, request).code()};
  }
  Code remove(BytesView path, int32_t version = any_version) {
    return code_of({.op = Op::remove, .path = path, .version = version});
  }
  bool exists(BytesView path) { return find_znode(map, path).value().has_value(); }
  Stat stat(BytesView path) { return stat_of(find_znode(map, path).value().value()); }
  static std::vector<Bytes> texts_in(BytesView body) {
    const auto views = JuteReader(body).take<std::vector<BytesView>>();
    return {views.begin(), views.end()};
  }
  std::vector<Bytes> children(BytesView path) {
    return texts_in(read(ada, {.op = Op::get_children, .path = path}).body());
  }
  Bytes create_next(BytesView prefix) {
    return Bytes(JuteReader(write(ada, creation(prefix, CreateMode::sequential)).body()).take<BytesView>());
  }
  Code create_ttl(BytesView path, int64_t ttl_ms) {
    return code_of(
        {.op = Op::create_ttl, .path = path, .acl = {open_to_all}, .create_mode = CreateMode::ttl, .ttl_ms = ttl_ms});
  }
  /// Each as its type's number and its path.
  static std::vector<std::string> in_words(const auto& changes) {
    std::vector<std::string> words;
    for (const proto::Change& change : changes) words.push_back(fmt::format("{} {}", change.type(), change.path()));
    return words;
  }
  proto::Answer changes_after(int64_t zxid) {
    proto::Question question;
    question.set_changes_after(zxid);
    return ask(question);
  }
  void take_over(uint64_t timekeeper) {
    proto::Command command;
    command.set_take_over(timekeeper);
    take(command);
  }
  void expire(const Client& client, uint64_t timekeeper) {
    proto::Command command;
    command.mutable_expire()->set_session(client.caller.session());
    command.mutable_expire()->set_timekeeper(timekeeper);
    take(command);
  }
  void sweep(bool deletes_leaves) {
    proto::Command command;
    command.mutable_sweep()->set_deletes_leaves(deletes_leaves);
    do command.mutable_sweep()->set_from(take(command).rest());
    while (!command.sweep().from().empty());
  }
  int64_t zxid() const { return state->head().zxid(); }

  Client ada = open();
};

TEST_F(ZooKeeperTree, BeginsWithTheBuiltInZnodes) {
  EXPECT_THAT(children("/"), ElementsAre("zookeeper"));
  EXPECT_THAT(children("/zookeeper"), ElementsAre("config", "quota"));
  for (const BytesView path : built_in_paths) EXPECT_EQ(remove(path), Code::bad_arguments);
  EXPECT_EQ(create(ada, "/"), Code::node_exists);
  EXPECT_EQ(code_of({.op = Op::get_data, .path = "/zookeeper/config"}), Code::ok);
  EXPECT_EQ(code_of({.op = Op::set_data, .path = "/zookeeper/config"}), Code::no_auth);
}

TEST_F(ZooKeeperTree, RefusesWithZooKeepersCodes) {
  ASSERT_EQ(create(ada, "/a"), Code::ok);
  ASSERT_EQ(create(ada, "/a/e", CreateMode::ephemeral), Code::ok);
  EXPECT_EQ(create(ada, "/a"), Code::node_exists);
  EXPECT_EQ(create(ada, "/b/c"), Code::no_node);
  EXPECT_EQ(create(ada, "/a/"), Code::bad_arguments);
  EXPECT_EQ(create(ada, "/b", CreateMode{9}), Code::bad_arguments);
  EXPECT_EQ(create(ada, "/b", CreateMode::ttl), Code::bad_arguments);
  EXPECT_EQ(create(ada, "/a/e/f"), Code::no_children_for_ephemerals);
  EXPECT_EQ(code_of({.op = Op::create, .path = "/b"}), Code::invalid_acl);
  EXPECT_EQ(remove("/a"), Code::not_empty);
  EXPECT_EQ(remove("/a/e", 1), Code::bad_version);
  EXPECT_EQ(remove("/b"), Code::no_node);
  EXPECT_EQ(code_of({.op = Op::set_data, .path = "/a", .version = 1}), Code::bad_version);
  EXPECT_EQ(code_of({.op = Op::get_data, .path = {"/a\0e", 4}}), Code::no_node);
}

TEST_F(ZooKeeperTree, KeepsStatsAndNullData) {
  create(ada, "/a");
  const int64_t created = zxid();
  pass(5);
  write(ada, {.op = Op::set_data, .path = "/a", .data = "hello", .version = 0});
  const Stat changed = stat("/a");
  EXPECT_EQ(changed.czxid, created);
  EXPECT_EQ(changed.mzxid, zxid());
  EXPECT_EQ(changed.pzxid, created);
  EXPECT_EQ(changed.mtime - changed.ctime, 5);
  EXPECT_EQ(changed.version, 1);
  EXPECT_EQ(changed.data_length, 5);
  EXPECT_EQ(read(ada, {.op = Op::get_data, .path = "/a"}).body(), to_jute(BytesView("hello"), changed));
  write(ada, {.op = Op::set_data, .path = "/a"});
  EXPECT_EQ(read(ada, {.op = Op::get_data, .path = "/a"}).body(), to_jute(int32_t{-1}, stat("/a")));
}

TEST_F(ZooKeeperTree, SequentialNamesCountCreationsAndCversionDeletionsToo) {
  create(ada, "/q");
  EXPECT_EQ(create_next("/q/n-"), "/q/n-0000000000");
  create(ada, "/q/plain");
  remove("/q/plain");
  EXPECT_EQ(create_next("/q/"), "/q/0000000002");
  EXPECT_EQ(stat("/q").cversion, 4);
  EXPECT_EQ(stat("/q").num_children, 2);
}

TEST_F(ZooKeeperTree, ListsAndCountsOnlyWhatLiesBelowAZnode) {
  for (const char* path : {"/a", "/a/b", "/a/b/c", "/a/b/c/d", "/a/e", "/a-", "/a-/x", "/a0", "/a0/x"})
    ASSERT_EQ(create(ada, path), Code::ok);
  EXPECT_THAT(children("/a"), ElementsAre("b", "e"));
  EXPECT_EQ(read(ada, {.op = Op::get_all_children_number, .path = "/a"}).body(), to_jute(int32_t{4}));
  EXPECT_EQ(read(ada, {.op = Op::get_all_children_number, .path = "/"}).body(), to_jute(int32_t{12}));
}

TEST_F(ZooKeeperTree, AMultiSeesItsOwnChangesAndHasOneZxid) {
  const Request multi{.op = Op::multi,
                      .parts = {creation("/a"),
                                creation("/a/b"),
                                {.op = Op::set_data, .path = "/a", .version = 0},
                                {.op = Op::check, .path = "/a", .version = 1},
                                {.op = Op::remove, .path = "/a/b"}}};
  EXPECT_EQ(code_of(multi), Code::ok);
  EXPECT_EQ(stat("/a").czxid, stat("/a").mzxid);
  EXPECT_EQ(stat("/a").cversion, 2);
  EXPECT_FALSE(exists("/a/b"));
}

TEST_F(ZooKeeperTree, AFailedMultiLeavesNothing) {
  const int64_t before = zxid();
  const proto::Outcome outcome =
      write(ada, {.op = Op::multi, .parts = {creation("/a", CreateMode::ephemeral), creation("/x/y"), creation("/b")}});
  Bytes expected;
  for (const Code code : {Code::ok, Code::no_node, Code::runtime_inconsistency}) append_failed_part(expected, code);
  EXPECT_EQ(Code{outcome.code()}, Code::ok);
  EXPECT_EQ(outcome.body(), expected + to_jute(MultiHeader()));
  EXPECT_FALSE(exists("/a"));
  EXPECT_EQ(state->head().ephemerals(), 0u);
  EXPECT_THAT(in_words(changes_after(before).changes()), IsEmpty());
  EXPECT_EQ(create(ada, "/a"), Code::ok);
}

TEST_F(ZooKeeperTree, AMultiReadGoesOnAfterAnError) {
  const Request multi{.op = Op::multi_read,
                      .parts = {{.op = Op::get_data, .path = "/none"}, {.op = Op::get_children, .path = "/"}}};
  Bytes expected;
  append_failed_part(expected, Code::no_node);
  expected += to_jute(MultiHeader{.op = Op::get_children, .done = false, .code = Code::ok},
                      std::vector<BytesView>{"zookeeper"}, MultiHeader());
  EXPECT_EQ(read(ada, multi).body(), expected);
}

TEST_F(ZooKeeperTree, ClosingASessionDeletesItsEphemeralsOnly) {
  Client bob = open();
  create(ada, "/ada", CreateMode::ephemeral);
  for (const char* path : {"/bob1", "/bob2", "/other"}) create(bob, path, CreateMode::ephemeral);
  EXPECT_THAT(texts_in(read(bob, {.op = Op::get_ephemerals, .path = "/bob"}).body()), ElementsAre("/bob1", "/bob2"));
  remove("/bob2");
  create(ada, "/bob2");
  restart();
  write(bob, {.op = Op::close_session});
  EXPECT_THAT(children("/"), ElementsAre("ada", "bob2", "zookeeper"));
  EXPECT_EQ(create(bob, "/late"), Code::session_expired);
  EXPECT_EQ(Code{attach(bob.caller.session(), "secret").code()}, Code::session_expired);
}

TEST_F(ZooKeeperTree, RemovesAllEphemeralsAsItRemovesEach) {
  create(ada, "/c", CreateMode::container);
  create(ada, "/c/b", CreateMode::container);
  std::vector<Bytes> paths{"/a", "/c/a", "/c/b/x", "/c/b/y", "/c/c", "/c/d", "/d"};
  // Enough siblings for a scan, and others between them.
  for (int i = 100; i < 200; ++i) create(ada, paths.emplace_back(fmt::format("/e{}", i)) + "x");
  for (const BytesView path : paths) ASSERT_EQ(create(ada, path, CreateMode::ephemeral), Code::ok);
  ASSERT_EQ(code_of({.op = Op::set_data, .path = "/c/c", .data = "data", .version = any_version}), Code::ok);
  Draft all(map, state->head(), now_ms), each(map, state->head(), now_ms);
  ASSERT_TRUE(all.remove_ephemerals(ada.caller.session()));
  for (const BytesView path : paths) ASSERT_TRUE(each.remove(path, each.find(path).value().value()));
  const auto effects_of = [](Draft draft) {
    const Draft::Effects effects = std::move(draft).finish();
    proto::Answer told;
    effects.changes.tell_after(0, told);
    return std::tuple(effects.head.SerializeAsString(), effects.records, effects.reap_at_ms, told.SerializeAsString());
  };
  EXPECT_EQ(effects_of(std::move(all)), effects_of(std::move(each)));
}

TEST_F(ZooKeeperTree, ASessionMovesOnlyWithItsPassword) {
  EXPECT_EQ(Code{attach(ada.caller.session(), "guess").code()}, Code::session_expired);
  EXPECT_EQ(Code{attach(ada.caller.session(), "secret", zxid() + 1).code()}, Code::connection_loss);
  EXPECT_EQ(create(ada, "/a"), Code::ok);
  Client moved = open(ada.caller.session());
  EXPECT_EQ(create(ada, "/b"), Code::session_moved);
  EXPECT_EQ(Code{read_all(ada, {{.op = Op::ping}}).session_code()}, Code::session_moved);
  EXPECT_EQ(create(moved, "/b"), Code::ok);
}

TEST_F(ZooKeeperTree, NoWriteFollowsOneThatWasLost) {
  ++ada.writes;
  EXPECT_EQ(create(ada, "/a"), Code::connection_loss);
  EXPECT_FALSE(exists("/a"));
}

TEST_F(ZooKeeperTree, OnlyTheLatestTimekeeperExpiresSessions) {
  create(ada, "/lock", CreateMode::ephemeral);
  take_over(1);
  take_over(2);
  expire(ada, 1);
  EXPECT_TRUE(exists("/lock"));
  expire(ada, 2);
  EXPECT_FALSE(exists("/lock"));
}

TEST_F(ZooKeeperTree, BoundsTheEphemeralsOfASession) {
  const auto path = [](size_t number) { return fmt::format("/{:02015}", number); };
  size_t created = 0;
  while (create(ada, path(created), CreateMode::ephemeral) == Code::ok) ++created;
  EXPECT_EQ(created, ephemeral_bytes_max / (2016 + ephemeral_overhead_bytes));
  remove(path(0));
  EXPECT_EQ(create(ada, path(created), CreateMode::ephemeral), Code::ok);
}

TEST_F(ZooKeeperTree, DeletesAContainerThatHasBeenUsedAndStaysEmpty) {
  create(ada, "/c", CreateMode::container);
  pass(10 * container_grace_ms);
  ASSERT_EQ(create(ada, "/c/a"), Code::ok);
  remove("/c/a");
  create(ada, "/c/b");
  pass(container_grace_ms);
  remove("/c/b");
  pass(container_grace_ms - 1);
  EXPECT_TRUE(exists("/c"));
  pass(1);
  EXPECT_FALSE(exists("/c"));
  EXPECT_THAT(timers, IsEmpty());
}

TEST_F(ZooKeeperTree, DeletesATtlZnodeThatIsUnchangedAndEmpty) {
  EXPECT_EQ(create_ttl("/t", 0), Code::bad_arguments);
  EXPECT_EQ(create_ttl("/t", ttl_ms_max + 1), Code::bad_arguments);
  create_ttl("/t", 100);
  pass(60);
  write(ada, {.op = Op::set_data, .path = "/t"});
  pass(60);
  ASSERT_EQ(create(ada, "/t/child"), Code::ok);
  pass(1000);
  EXPECT_EQ(remove("/t/child"), Code::ok);
  pass(0);
  EXPECT_FALSE(exists("/t"));
}

TEST_F(ZooKeeperTree, ChecksEachPermissionAtItsZnode) {
  create(ada, "/a");
  create(ada, "/a/b");
  const std::pair<int32_t, Request> needs[] = {
      {may::read, {.op = Op::get_children, .path = "/a"}},
      {may::write, {.op = Op::set_data, .path = "/a"}},
      {may::create, creation("/a/c")},
      {may::remove, {.op = Op::remove, .path = "/a/b"}},
      {may::administer, {.op = Op::set_acl, .path = "/a", .acl = {open_to_all}}}};
  Client root = open();
  add_identity(*root.caller.mutable_identities(), "super", "");
  for (const auto& [permission, request] : needs) {
    write(root, {.op = Op::set_acl, .path = "/a", .acl = {{may::all & ~permission, "world", "anyone"}}});
    EXPECT_EQ(code_of(request), Code::no_auth) << permission;
    write(root, {.op = Op::set_acl, .path = "/a", .acl = {{permission, "world", "anyone"}}});
    EXPECT_EQ(code_of(request), Code::ok) << permission;
  }
}

TEST_F(ZooKeeperTree, OnlyExistsWatchesAMissingZnode) {
  EXPECT_EQ(read(ada, {.op = Op::exists, .path = "/a", .watch = true}).watches_size(), 1);
  EXPECT_EQ(read(ada, {.op = Op::get_data, .path = "/a", .watch = true}).watches_size(), 0);
  EXPECT_EQ(read(ada, {.op = Op::get_children, .path = "/a", .watch = true}).watches_size(), 0);
  EXPECT_EQ(read(ada, {.op = Op::exists, .path = "a", .watch = true}).watches_size(), 0);
}

TEST_F(ZooKeeperTree, SetWatchesFiresWhatWasMissed) {
  for (const char* path : {"/same", "/changed", "/gone", "/parent"}) create(ada, path);
  const int64_t seen = zxid();
  write(ada, {.op = Op::set_data, .path = "/changed"});
  remove("/gone");
  create(ada, "/parent/new");
  const proto::Reply reply = read(ada, {.op = Op::set_watches2,
                                        .kept = {.seen_zxid = seen,
                                                 .data = {"/same", "/changed", "/gone"},
                                                 .exist = {"/parent/new", "/never"},
                                                 .children = {"/changed", "/parent"},
                                                 .recursive = {"/tree"}}});
  EXPECT_THAT(in_words(reply.missed()), ElementsAre("3 /changed", "2 /gone", "1 /parent/new", "4 /parent"));
  std::vector<std::string> kept;
  for (const auto& watch : reply.watches()) kept.push_back(fmt::format("{} {}", watch.kind(), watch.path()));
  EXPECT_THAT(kept, ElementsAre("1 /same", "1 /never", "2 /changed", "8 /tree"));
}

TEST_F(ZooKeeperTree, TellsChangesInOrderOrThatItHasForgottenThem) {
  const int64_t before = zxid();
  create(ada, "/a");
  const int64_t created = zxid();
  remove("/a");
  EXPECT_THAT(in_words(changes_after(before).changes()), ElementsAre("1 /a", "4 /", "2 /a", "4 /"));
  EXPECT_THAT(in_words(changes_after(created).changes()), ElementsAre("2 /a", "4 /"));
  proto::Question waiting;
  waiting.set_waits_for_change_after(zxid());
  open();
  EXPECT_FALSE(state->answer(waiting, {}).value());
  restart();
  EXPECT_TRUE(changes_after(created).has_forgotten_changes());
  EXPECT_FALSE(changes_after(zxid()).has_forgotten_changes());
  const int64_t restarted = zxid();
  const Bytes prefix = "/" + Bytes(3000, 'a');
  for (size_t i = 0; i <= recent_change_bytes_max / prefix.size(); ++i) create_next(prefix);
  EXPECT_TRUE(changes_after(restarted).has_forgotten_changes());
  EXPECT_EQ(changes_after(zxid() - 1).changes_size(), 2);
}

TEST_F(ZooKeeperTree, BoundsTheRepliesOfARound) {
  const Bytes data(round_bytes_wanted * 3 / 4, 'x');
  write(ada, {.op = Op::create, .path = "/large", .data = data, .acl = {open_to_all}});
  const std::vector<Request> gets(20, {.op = Op::get_data, .path = "/large"});
  EXPECT_EQ(read_all(ada, gets).replies_size(), 2);
  EXPECT_EQ(code_of({.op = Op::multi_read, .parts = gets}), Code::marshalling_error);
}

TEST_F(ZooKeeperTree, ADamagedZnodeEndsOnlyItsReadersConnection) {
  ASSERT_TRUE(map.apply(std::vector<OrderedMap::Change>{{key::znode("/bad"), "\xff"}}));
  EXPECT_EQ(Code{read_all(ada, {{.op = Op::exists, .path = "/bad"}}).session_code()}, Code::connection_loss);
}

TEST_F(ZooKeeperTree, RefusesALaterFormat) {
  proto::Head later = state->head();
  later.set_format(tree_format + 1);
  ASSERT_TRUE(map.apply(std::vector<OrderedMap::Change>{{Bytes(key::head), later.SerializeAsString()}}));
  EXPECT_EQ(state->load().error().code, ErrorCode::unsupported);
}

TEST_F(ZooKeeperTree, RestoresZnodesWithTheirVersionsAndSequenceNumbers) {
  create(ada, "/q");
  create(ada, "/c", CreateMode::container);
  create(ada, "/c/e", CreateMode::ephemeral);
  for (size_t i = 0; i < sweep_znodes_max + 1; ++i) create_next("/q/");
  write(ada, {.op = Op::set_data, .path = "/q", .data = "kept"});
  const Bytes saved_reply = read(ada, {.op = Op::get_data, .path = "/q"}).body();
  proto::Command command;
  ZnodePage page = read_page(map, key::all_znodes(), SIZE_MAX).value();
  for (proto::WholeZnode& each : page.znodes) {
    each.set_data(read_data(map, each.path()).value());
    if (each.znode().owner() == 0) *command.mutable_restore()->add_znodes() = each;
  }
  EXPECT_EQ(state->take(command, now_ms).error().code, ErrorCode::already_exists);
  TestTree empty;
  EXPECT_GE(empty.take(command).zxid(), stat("/q").mzxid);

  sweep(true);
  sweep(true);
  ASSERT_EQ(state->head().znodes(), std::size(built_in_paths));
  take(command);
  sweep(false);
  EXPECT_EQ(read(ada, {.op = Op::get_data, .path = "/q"}).body(), saved_reply);
  EXPECT_EQ(create_next("/q/"), "/q/0000001001");
  pass(container_grace_ms);
  EXPECT_THAT(children("/"), ElementsAre("q", "zookeeper"));
}

TEST_F(ZooKeeperTree, CountsStayRightAndNoRecordIsLeftAfterRandomWrites) {
  const size_t records_before = map.size();
  std::mt19937 random(1);
  const BytesView paths[] = {"/a", "/b", "/a/a", "/a/b", "/b/a", "/a/a/a"};
  const auto some_write = [&]() -> Request {
    const BytesView path = paths[random() % std::size(paths)];
    if (random() % 2 == 0) return creation(path, CreateMode{std::array{0, 1, 4}[random() % 3]});
    return {.op = random() % 3 == 0 ? Op::set_data : Op::remove, .path = path, .data = "x"};
  };
  Client bob = open();
  for (int step = 0; step < 2000; ++step) {
    write(bob, step % 3 != 0 ? some_write() : Request{.op = Op::multi, .parts = {some_write(), some_write()}});
    pass(random() % 500);
    if (step % 50 == 0) restart();
    if (step % 70 == 0) {
      write(bob, {.op = Op::close_session});
      bob = open();
    }
    const ZnodePage all = read_page(map, key::all_znodes(), SIZE_MAX).value();
    ASSERT_EQ(all.znodes.size(), state->head().znodes());
    ASSERT_EQ(ephemerals_of(map, bob.caller.session()).value().size(), state->head().ephemerals());
    for (const proto::WholeZnode& each : all.znodes)
      ASSERT_EQ(read_page(map, key::children(each.path()), SIZE_MAX).value().znodes.size(), each.znode().children());
  }
  write(bob, {.op = Op::close_session});
  for (int level = 0; level < 3; ++level) sweep(true);
  EXPECT_EQ(map.size(), records_before);
  EXPECT_THAT(timers, IsEmpty());
}

}  // namespace asterism::keys::zookeeper::tree_test
