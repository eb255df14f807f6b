#include "services/content/store/state.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/test_blocks.h"
#include "services/content/repository/request_blocks.h"

namespace asterism::content::state_test {

struct WatchedMap : InMemoryMap {
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    if (from.starts_with(key_of(KeyKind::unheld))) searched_from.emplace_back(from);
    return InMemoryMap::scan(from, to, visit);
  }

  mutable std::vector<Bytes> searched_from;
};

struct ContentStateTest : testing::Test {
  Cid leaf(Bytes bytes) { return known.add(codec::raw, std::move(bytes)); }
  Cid node(const std::vector<Cid>& children) {
    Node::List links;
    for (const Cid& child : children) links.push_back(Node::link(child));
    return known.add(codec::dag_cbor, encode_dag_cbor(Node::list(std::move(links))));
  }

  Result<proto::Outcome> take(proto::Command command) {
    command.set_now_us(now / 1us);
    return ContentState(map, defects).take(command);
  }
  Result<proto::Outcome> write(proto::Write write) {
    proto::Command command;
    *command.mutable_write() = std::move(write);
    return take(std::move(command));
  }
  proto::Answer ask(const proto::Question& question) { return ContentState(map, defects).answer(question).value(); }

  /// Into the pack, unless that is 0.
  proto::Write putting(const std::vector<Cid>& cids, uint64_t pack = 0) {
    proto::Write write;
    for (const Cid& cid : cids) {
      const Bytes bytes = known.find(cid).value();
      proto::Put& put = *write.add_puts();
      put.set_hash(cid.hash.bytes());
      put.set_bytes(static_cast<uint32_t>(bytes.size()));
      if (pack == 0) put.set_data(bytes);
      if (pack != 0) put.mutable_place()->set_pack(pack);
      if (cid.codec == codec::raw) continue;
      const Linked linked = read_links(cid, bytes).value();
      *put.mutable_reading() = linked.reading;
      *put.mutable_links() = linked.links;
    }
    return write;
  }
  void put(const std::vector<Cid>& cids) {
    for (bool settles = write(putting(cids))->is_settling(); settles;) settles = write({})->is_settling();
  }
  void open(uint64_t session, proto::Write first) {
    first.set_session(session);
    first.set_opens(true);
    write(std::move(first)).value();
  }
  void close(uint64_t session) {
    proto::Write last;
    last.set_session(session);
    last.set_closes(true);
    write(std::move(last)).value();
  }

  /// Whether the DAG was complete.
  bool pin(const NewPin& wanted, const std::string& owner = "") {
    proto::Write pinning;
    proto::Pin& pin = *pinning.mutable_update()->add_pins() = make_pin({}, wanted).value();
    pin.set_owners(0, owner);
    return write(std::move(pinning))->incomplete().empty();
  }
  Result<proto::Outcome> unpin(const Cid& cid, const std::string& owner = "") {
    proto::Write unpinning;
    proto::Unpin& unpin = *unpinning.mutable_update()->add_unpins();
    unpin.set_cid(cid.bytes());
    unpin.set_owner(owner);
    return write(std::move(unpinning));
  }
  /// Returns the number of blocks that went.
  size_t collect(int64_t touched_before_us = INT64_MAX) {
    proto::Command command;
    command.mutable_collect()->set_touched_before_us(touched_before_us);
    size_t all = 0;
    while (const int some = take(command)->collected_size()) all += static_cast<size_t>(some);
    return all;
  }

  size_t collect_unclaimed() {
    size_t all = 0;
    for (std::optional<Bytes> from = ""; from;) {
      proto::Command command;
      command.set_collect_unclaimed_from(*from);
      const proto::Outcome outcome = take(command).value();
      all += static_cast<size_t>(outcome.collected_size());
      from = outcome.has_unclaimed_from() ? std::optional(outcome.unclaimed_from()) : std::nullopt;
    }
    return all;
  }

  bool has(const Cid& cid) {
    proto::Question question;
    question.mutable_locate()->add_hashes(cid.hash.bytes());
    return ask(question).located(0).is_stored();
  }
  proto::Reading reading_of(const Cid& cid) {
    proto::Question question;
    question.mutable_inspect()->add_nodes(cid.bytes());
    return ask(question).inspected(0).reading();
  }
  std::vector<uint64_t> unused_packs() {
    proto::Question question;
    question.set_unused_packs(true);
    const proto::Answer answer = ask(question);
    return {answer.packs().begin(), answer.packs().end()};
  }

  /// Adds what can be reached from the root through blocks of `stored`. Returns whether none is missing.
  bool reach(const Cid& root, const std::set<Cid>& stored, std::set<Cid>& reached) const {
    if (!stored.contains(root)) return false;
    reached.insert(root);
    bool is_whole = true;
    for (const Cid& child : links_of(root.codec, known.find(root).value()).value())
      is_whole &= reach(child, stored, reached);
    return is_whole;
  }

  TestBlocks known;
  WatchedMap map;
  Defects defects;
  Duration now = 1h;
};

TEST_F(ContentStateTest, AfterRandomStepsExactlyWhatPinsReachIsKept) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    sim::SeededRandom random(seed);
    std::vector<Cid> all{leaf("a"), leaf("b"), leaf("c")};
    const auto any = [&] { return all[random.below(all.size())]; };
    while (all.size() < 12) all.push_back(node({any(), any(), any()}));
    std::set<Cid> stored, pinned;
    for (int step = 0; step < 150; ++step) {
      const Cid cid = any();
      std::set<Cid> reached;
      if (const double kind = random.unit(); kind < 0.7) {
        put({cid});
        stored.insert(cid);
      } else if (kind < 0.85) {
        const bool is_direct = random.chance(0.3);
        const bool can_be_pinned = is_direct ? stored.contains(cid) : reach(cid, stored, reached);
        ASSERT_EQ(pin({.cid = cid, .is_direct = is_direct}), can_be_pinned) << seed << ' ' << step;
        if (can_be_pinned) pinned.insert(cid);
      } else if (kind < 0.95) {
        ASSERT_EQ(unpin(cid).has_value(), pinned.erase(cid) == 1) << seed << ' ' << step;
      } else {
        for (const Cid& root : pinned) reach(root, stored, reached);
        ASSERT_EQ(collect(), stored.size() - reached.size()) << seed << ' ' << step;
        stored = reached;
      }
    }
    for (const Cid& cid : all) ASSERT_EQ(has(cid), stored.contains(cid)) << seed;
    for (const Cid& root : pinned) ASSERT_TRUE(unpin(root));
    collect();
    ASSERT_EQ(map.size(), 1U) << "only the totals stay; seed " << seed;
  }
}

TEST_F(ContentStateTest, ADagThatUnfoldsIntoTerabytesIsMeasuredInEitherOrder) {
  for (const bool children_first : {true, false}) {
    std::vector<Cid> levels{leaf(children_first ? "x" : "y")};
    while (levels.size() < 80) levels.push_back(node({levels.back(), levels.back()}));
    put(children_first ? levels : std::vector(levels.rbegin(), levels.rend()));
    EXPECT_EQ(reading_of(levels[40]).missing(), 0U);
    EXPECT_EQ(reading_of(levels[40]).blocks(), (uint64_t{1} << 41) - 1);
    EXPECT_EQ(reading_of(levels.back()).bytes(), UINT64_MAX);
  }
}

TEST_F(ContentStateTest, ALongChainBecomesCompleteInSeveralCommands) {
  std::vector<Cid> chain{leaf("end")};
  while (chain.size() < 2 * ContentState::work_at_once) chain.push_back(node({chain.back()}));
  put({chain.begin() + 1, chain.end()});
  EXPECT_TRUE(write(putting({chain.front()}))->is_settling());
  EXPECT_EQ(reading_of(chain.back()).missing(), 1U);
  put({});
  EXPECT_TRUE(pin({.cid = chain.back()}));
}

TEST_F(ContentStateTest, TheSearchForGarbageNeverGoesBackOverRemovedKeys) {
  std::vector<Cid> folders;
  for (int folder = 0; folder < 300; ++folder) {
    const std::vector files{leaf(fmt::format("{}a", folder)), leaf(fmt::format("{}b", folder))};
    put(files);
    folders.push_back(node(files));
  }
  put(folders);
  put({node(folders)});
  map.searched_from.clear();
  EXPECT_EQ(collect(), 901U);
  EXPECT_GT(map.searched_from.size(), 901U);
  EXPECT_TRUE(std::ranges::is_sorted(map.searched_from));
}

TEST_F(ContentStateTest, AnOpenSessionKeepsWhatWasPutOrTouchedSinceItBegan) {
  const Cid old = leaf("old"), touched = leaf("touched"), added = leaf("added");
  put({old, touched});
  proto::Write first = putting({added});
  first.add_touches(touched.hash.bytes());
  open(7, first);
  EXPECT_EQ(collect(), 1U);
  EXPECT_FALSE(has(old));
  close(7);
  EXPECT_EQ(collect(), 2U);
}

TEST_F(ContentStateTest, SessionsWithClaimsKeepOnlyTheirOwnBlocks) {
  const Cid shared = leaf("shared"), own = leaf("own"), root = node({shared, own});
  put({shared, own, root});
  ASSERT_TRUE(pin({.cid = root}));
  std::vector<Cid> uploaded;
  while (uploaded.size() < 1000) uploaded.push_back(leaf(std::to_string(uploaded.size())));
  for (const uint64_t session : {7, 8}) {
    proto::Write first = putting(uploaded);
    first.add_touches(shared.hash.bytes());
    first.set_claims(true);
    open(session, first);
  }
  close(8);
  ASSERT_TRUE(unpin(root));
  EXPECT_EQ(collect(), 0U);
  EXPECT_EQ(collect_unclaimed(), 2U);
  EXPECT_TRUE(has(shared));
  open(9, putting({own}));
  close(7);
  EXPECT_EQ(collect_unclaimed(), 1001U);
  EXPECT_TRUE(has(own)) << "a session without claims keeps all since it began";
}

TEST_F(ContentStateTest, ASessionThatIsNotRenewedExpiresAndItsWriterIsTold) {
  open(7, putting({leaf("a")}));
  now += ContentState::session_lease - 1s;
  proto::Command renewal;
  renewal.mutable_renew_sessions()->add_ids(7);
  ASSERT_TRUE(take(renewal));
  now += ContentState::session_lease - 1s;
  EXPECT_EQ(collect(), 0U);
  now += 2s;
  EXPECT_EQ(collect(), 1U);
  proto::Write late = putting({leaf("b")});
  late.set_session(7);
  EXPECT_EQ(write(late).error().code, ErrorCode::closed);
  EXPECT_FALSE(has(leaf("b")));
}

TEST_F(ContentStateTest, UnpinnedBlocksStayForTheirTimeFromTheUnpinOn) {
  const Cid child = leaf("a"), root = node({child});
  put({child, root});
  ASSERT_TRUE(pin({.cid = root}));
  now += 1h;
  ASSERT_TRUE(unpin(root));
  EXPECT_EQ(collect(now / 1us), 0U);
  EXPECT_EQ(collect(now / 1us + 1), 2U);
}

TEST_F(ContentStateTest, APackIsUnusedAfterItsSessionAndItsLastBlock) {
  const Cid kept = leaf("kept"), dropped = leaf("dropped");
  proto::Write first = putting({kept, dropped}, 1);
  first.add_new_packs(1);
  first.add_new_packs(2);
  open(7, first);
  EXPECT_TRUE(unused_packs().empty());
  ASSERT_TRUE(pin({.cid = kept}));
  close(7);
  EXPECT_EQ(collect(), 1U);
  EXPECT_EQ(unused_packs(), std::vector<uint64_t>{2});
  ASSERT_TRUE(unpin(kept));
  EXPECT_EQ(collect(), 1U);
  EXPECT_EQ(unused_packs(), (std::vector<uint64_t>{1, 2}));
}

TEST_F(ContentStateTest, APinStaysUntilItsLastOwnerRemovesIt) {
  const Cid cid = leaf("a");
  put({cid});
  ASSERT_TRUE(pin({.cid = cid}, "ann"));
  EXPECT_EQ(unpin(cid, "bob").error().code, ErrorCode::unauthorized);
  ASSERT_TRUE(pin({.cid = cid}, "bob"));
  ASSERT_TRUE(unpin(cid, "ann"));
  EXPECT_EQ(collect(), 0U);
  ASSERT_TRUE(unpin(cid, "bob"));
  EXPECT_EQ(collect(), 1U);
}

TEST_F(ContentStateTest, ANameAndItsPinMoveTogetherOrNotAtAll) {
  const auto name = [&](const Cid& cid, const Bytes& record, const Bytes& replaces) {
    proto::Write moving = putting({cid});
    *moving.mutable_update()->add_pins() = make_pin({}, {.cid = cid}).value();
    proto::Naming& naming = *moving.mutable_update()->mutable_naming();
    naming.set_id("id");
    naming.mutable_name()->set_record(record);
    naming.set_replaces(replaces);
    return !write(moving)->is_conflict();
  };
  EXPECT_TRUE(name(leaf("1"), "first", ""));
  EXPECT_FALSE(name(leaf("2"), "second", ""));
  EXPECT_EQ(collect(), 1U);
  EXPECT_TRUE(name(leaf("2"), "second", "first"));
  EXPECT_EQ(collect(), 0U);
}

TEST_F(ContentStateTest, AStampServesOneVersionOfItsFileAndGoesWithItsBlock) {
  proto::Stamp stamp;
  stamp.set_file("file");
  stamp.set_version(1);
  stamp.set_cid(leaf("a").bytes());
  proto::Write adding = putting({leaf("a")});
  *adding.add_stamps() = stamp;
  ASSERT_TRUE(write(adding));
  const auto cid_of_version = [&](uint64_t version) {
    proto::Write asking;
    stamp.set_version(version);
    *asking.add_stamp_queries() = stamp;
    return write(asking)->stamps(0).cid();
  };
  EXPECT_EQ(cid_of_version(1), leaf("a").bytes());
  EXPECT_EQ(cid_of_version(2), "");
  EXPECT_EQ(collect(), 1U);
  EXPECT_EQ(cid_of_version(1), "");
  EXPECT_EQ(map.size(), 1U);
}

}  // namespace asterism::content::state_test
