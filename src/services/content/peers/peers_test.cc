#include <gtest/gtest.h>

#include "engine/runtime/timeout.h"
#include "services/content/defects.h"
#include "services/content/peers/test_peers.h"

namespace asterism::content::peers_test {

/// Each of the holders gets the same distinct blocks.
std::vector<Cid> add_blocks(std::initializer_list<TestPeer*> holders, size_t count, size_t size) {
  std::vector<Cid> cids(count);
  for (size_t number = 0; number < count; ++number) {
    Bytes bytes = fmt::format("{} of {}", number, count);
    bytes.resize(size, '.');
    for (TestPeer* holder : holders) cids[number] = holder->content.blocks.add(codec::raw, bytes);
  }
  return cids;
}

/// Wants all and takes them in order, as a reader of a file does. Yields how many were right.
Task<size_t> read_all(Peers& peers, std::vector<Cid> cids, Duration pause = 0s) {
  std::vector<Want> wants;
  for (const Cid& cid : cids) wants.push_back(peers.want(cid));
  size_t right = 0;
  for (size_t place = 0; place < cids.size(); ++place) {
    const Result<Bytes> block = co_await wants[place].get();
    right += block && cids[place].hash.verify(*block);
    if (pause > 0s) co_await sleep_for(pause);
  }
  co_return right;
}

struct Bitswap : testing::Test, TestSwarm {
  size_t read(const std::vector<Cid>& cids) { return run(reader, read_all(*reader.peers, cids)); }
  Duration elapsed() const { return simulation.now() - Instant(); }
  void connect_both() {
    connect(reader, first);
    connect(reader, second);
  }

  TestPeer &reader = add(), &first = add(), &second = add();
};

TEST_F(Bitswap, PeersIdentifyEachOther) {
  connect(reader, first);
  const std::vector<ConnectedPeer> seen = first.peers->connected();
  ASSERT_EQ(seen.size(), 1);
  EXPECT_EQ(seen[0].id, reader.id());
  EXPECT_EQ(seen[0].agent, "asterism");
  EXPECT_EQ(seen[0].listens_at, reader.peers->addresses());
  EXPECT_TRUE(seen[0].is_inbound);
  EXPECT_TRUE(reader.peers->disconnect(first.id()));
  simulation.run_for(1s);
  EXPECT_TRUE(first.peers->connected().empty());
  EXPECT_FALSE(reader.peers->disconnect(first.id()));
}

TEST_F(Bitswap, ConnectSaysWhyItFails) {
  const auto error_of = [&](Multiaddr address) { return run(reader, reader.peers->connect(address)).error().code; };
  EXPECT_EQ(error_of(Multiaddr::of(first.machine.address(TestPeer::port), second.id())), ErrorCode::unauthorized);
  EXPECT_EQ(error_of(Multiaddr::of(first.machine.address(1))), ErrorCode::unavailable);
  reader.content.other_nodes = {second.location()};
  EXPECT_EQ(error_of(second.address()), ErrorCode::invalid_argument);
  EXPECT_TRUE(reader.peers->connected().empty());
}

TEST_F(Bitswap, BlocksOfEverySizeGoBothWays) {
  connect(reader, first);
  for (const size_t size : {size_t{0}, size_t{20}, size_t{65'519}, size_t{256 << 10}, block_bytes_max}) {
    EXPECT_EQ(read(add_blocks({&first}, 1, size)), 1);
    EXPECT_EQ(run(first, read_all(*first.peers, add_blocks({&reader}, 2, size))), 2);
  }
  EXPECT_EQ(reader.counters().unwanted_blocks, 0);
}

TEST_F(Bitswap, WantsArePipelined) {
  connect(reader, first);
  const sim::LinkOptions far{.delay_base = 10ms};
  simulation.network().set_link(reader.machine.index(), first.machine.index(), far);
  EXPECT_EQ(read(add_blocks({&first}, 1000, 100)), 1000);
  EXPECT_LT(elapsed(), 500ms);
}

TEST_F(Bitswap, TwoPeersShareTheWorkAndSendNoBlockTwice) {
  connect_both();
  EXPECT_EQ(read(add_blocks({&first, &second}, 100, 100'000)), 100);
  simulation.run_for(1s);
  EXPECT_EQ(first.counters().sent.blocks + second.counters().sent.blocks, 100);
  EXPECT_GT(std::min(first.counters().sent.blocks, second.counters().sent.blocks), 10);
}

TEST_F(Bitswap, EachBlockIsFoundAtThePeerThatHasIt) {
  connect_both();
  const std::vector<Cid> cids = add_blocks({&first, &second}, 200, 2000);
  for (size_t place = 0; place < cids.size(); ++place)
    (place % 3 == 0 ? first : second).content.blocks.blocks.erase(cids[place].hash);
  EXPECT_EQ(read(cids), 200);
  EXPECT_LT(elapsed(), 500ms);
}

TEST_F(Bitswap, AMissingBlockIsNotFoundAtOnce) {
  const Cid missing = Cid::of(codec::raw, "missing");
  EXPECT_EQ(fetch(reader, missing).error().code, ErrorCode::not_found);
  connect_both();
  EXPECT_EQ(fetch(reader, missing).error().code, ErrorCode::not_found);
  EXPECT_LT(elapsed(), 200ms);
}

TEST_F(Bitswap, SomeHashesAreNeverAskedFor) {
  EXPECT_EQ(fetch(reader, {.hash = {.function = hash_function::identity, .digest = "inline"}}).value(), "inline");
  EXPECT_EQ(fetch(reader, {.hash = {.function = 0x1e, .digest = sha256("")}}).error().code, ErrorCode::unsupported);
  EXPECT_EQ(fetch(reader, {.hash = {.digest = "short"}}).error().code, ErrorCode::unsupported);
}

TEST_F(Bitswap, ABlockThatIsAddedLaterIsSent) {
  connect(reader, first);
  const Want want = reader.peers->want(Cid::of(codec::raw, "late"));
  simulation.run_for(1s);
  first.content.blocks.add(codec::raw, "late");
  first.peers->blocks_added();
  simulation.run_for(1s);
  EXPECT_EQ(reader.counters().received.blocks, 1);
}

TEST_F(Bitswap, AShortFailureOfTheStoreIsHidden) {
  connect(reader, first);
  first.content.failures = 2;
  EXPECT_EQ(read(add_blocks({&first}, 3, 2000)), 3);
}

TEST_F(Bitswap, WantsMoveOnFromAPeerThatStalls) {
  connect_both();
  EXPECT_EQ(read(add_blocks({&first}, 1, 2000)), 1);
  first.content.is_stalled = true;
  EXPECT_EQ(read(add_blocks({&first, &second}, 300, 2000)), 300);
  EXPECT_LT(elapsed(), 2s);
  EXPECT_EQ(fetch(reader, add_blocks({&first}, 1, 3000)[0]).error().code, ErrorCode::not_found);
  EXPECT_LT(elapsed(), 30s);
}

TEST_F(Bitswap, AWrongBlockIsNeverHandedOver) {
  const std::vector<Cid> cids = add_blocks({&first, &second}, 50, 200'000);
  for (auto& [hash, bytes] : first.content.blocks.blocks) bytes.back() = '!';
  connect(reader, first);
  EXPECT_EQ(fetch(reader, cids[0]).error().code, ErrorCode::not_found);
  EXPECT_GT(reader.counters().unwanted_blocks, 0);
  connect(reader, second);
  EXPECT_EQ(read(cids), 50);
  EXPECT_LT(elapsed(), 4s);
}

TEST_F(Bitswap, ThePlantedBugHandsOverAWrongBlock) {
  const Cid cid = first.content.blocks.add(codec::raw, "right");
  first.content.blocks.blocks[cid.hash] = "wrong";
  reader.defects.plant(defect::trust_peer_blocks);
  connect(reader, first);
  EXPECT_EQ(fetch(reader, cid).value(), "wrong");
}

TEST_F(Bitswap, APeerIsDialledAgainAfterAReset) {
  connect(reader, first);
  simulation.after(3ms, [&] { simulation.network().reset(reader.machine.index(), first.machine.index()); });
  EXPECT_EQ(read(add_blocks({&first}, 40, 256 << 10)), 40);
  EXPECT_EQ(reader.counters().connections_dialled, 2);
}

TEST_F(Bitswap, ASlowReaderIsFetchedAheadOnlyAsFarAsMemoryAllows) {
  connect(reader, first);
  std::vector<Cid> cids = add_blocks({&first}, 100, 100);
  for (const Cid& large : add_blocks({&first}, 24, 1 << 20)) cids.push_back(large);
  uint64_t early_bytes = 0;
  simulation.after(5s, [&] { early_bytes = reader.counters().received.bytes; });
  EXPECT_EQ(run(reader, read_all(*reader.peers, cids, 50ms)), cids.size());
  EXPECT_GT(early_bytes, 2 << 20);
  EXPECT_LT(early_bytes, 16 << 20);
}

TEST_F(Bitswap, TwoWantsOfOneBlockShareIt) {
  connect(reader, first);
  const Cid cid = add_blocks({&first}, 1, 5000)[0];
  EXPECT_EQ(read({cid, cid}), 2);
  EXPECT_EQ(first.counters().sent.blocks, 1);
}

TEST_F(Bitswap, ACancelledGetLeavesTheWantUsable) {
  connect(reader, first);
  const Cid cid = add_blocks({&first}, 1, 500'000)[0];
  Want want = reader.peers->want(cid);
  const auto impatient = [&]() -> Task<Result<Bytes>> { co_return co_await with_timeout(50us, want.get()); };
  EXPECT_EQ(run(reader, impatient()).error().code, ErrorCode::timeout);
  EXPECT_EQ(run(reader, want.get()).value().size(), 500'000);
}

TEST_F(Bitswap, StopEndsWhatWaits) {
  connect(reader, first);
  first.content.is_stalled = true;
  simulation.after(100ms, [&] { reader.peers->stop(); });
  EXPECT_EQ(fetch(reader, add_blocks({&first}, 1, 10)[0]).error().code, ErrorCode::closed);
  EXPECT_EQ(run(reader, reader.peers->connect(first.address())).error().code, ErrorCode::closed);
}

TEST_F(Bitswap, AKeptPeerIsDialledUntilItIsBack) {
  reader.peers->keep({first.address()});
  simulation.run_for(1s);
  first.peers.reset();
  simulation.run_for(10s);
  EXPECT_TRUE(reader.peers->connected().empty());
  first.start();
  simulation.run_for(20s);
  EXPECT_EQ(reader.peers->connected().size(), 1);
}

TEST_F(Bitswap, AnIdleNodeHasNoTimer) {
  connect_both();
  EXPECT_EQ(read(add_blocks({&first}, 10, 5000)), 10);
  simulation.run_for(2s);
  EXPECT_FALSE(reader.machine.executor().next_deadline());
  EXPECT_FALSE(first.machine.executor().next_deadline());
}

TEST(BitswapFaults, ATransferOutlivesOneOfTwoPeers) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    TestSwarm swarm(seed);
    TestPeer &reader = swarm.add(), &victim = swarm.add(), &survivor = swarm.add();
    const std::vector<Cid> cids = add_blocks({&victim, &survivor}, 60, 100'000);
    swarm.connect(reader, victim);
    swarm.connect(survivor, reader);
    swarm.simulation.after(1us * swarm.simulation.random().between(0, 2000), [&] {
      if (seed % 3 == 0) victim.peers.reset();
      if (seed % 3 == 1) swarm.simulation.network().partition({reader.machine.index()}, {victim.machine.index()});
      if (seed % 3 == 2) victim.machine.freeze(1min);
    });
    EXPECT_EQ(swarm.run(reader, read_all(*reader.peers, cids)), cids.size()) << seed;
    EXPECT_LT(swarm.simulation.now() - Instant(), 3s) << seed;
  }
}

TEST(BitswapFaults, ManyReadersShareTheMemoryOfOneNode) {
  TestSwarm swarm;
  TestPeer& holder = swarm.add();
  const std::vector<Cid> cids = add_blocks({&holder}, 3, 1 << 20);
  std::vector<TestPeer*> readers(8);
  for (TestPeer*& reader : readers) {
    reader = &swarm.add();
    swarm.connect(*reader, holder);
  }
  size_t right = 0;
  const auto read = [&](TestPeer& reader) -> Task<void> {
    const size_t own = co_await read_all(*reader.peers, cids);
    right += own;
  };
  for (TestPeer* reader : readers) reader->machine.spawn(read(*reader));
  swarm.simulation.run_for(1min);
  EXPECT_EQ(right, readers.size() * cids.size());
}

}  // namespace asterism::content::peers_test
