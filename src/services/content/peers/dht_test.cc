#include <gtest/gtest.h>

#include "services/content/peers/dht_store.h"
#include "services/content/peers/test_peers.h"

namespace asterism::content::dht_test {

/// Each peer has chosen its two neighbours, and knows no other.
struct Dht : testing::Test, TestSwarm {
  Dht() {
    for (size_t place = 0; place < 5; ++place) chain.push_back(&add());
    for (size_t place = 1; place < chain.size(); ++place) {
      connect(*chain[place - 1], *chain[place]);
      connect(*chain[place], *chain[place - 1]);
    }
  }
  TestPeer& near() { return *chain.front(); }
  TestPeer& far() { return *chain.back(); }
  Result<Bytes> resolve(TestPeer& at) { return run(at, at.peers->get_record(far().id())); }
  size_t publish(TestPeer& at, Bytes record) { return run(at, at.peers->put_record(far().id(), record)).value(); }

  std::vector<TestPeer*> chain;
};

TEST_F(Dht, NobodyIsDialledBeforeALookUp) {
  simulation.run_for(1h);
  EXPECT_EQ(near().peers->connected().size(), 1);
}

TEST_F(Dht, ABlockIsFetchedFromAPeerThatWasNeverMet) {
  const Cid cid = far().content.blocks.add(codec::dag_pb, "far away");
  EXPECT_EQ(fetch(near(), cid).value(), "far away");
}

TEST_F(Dht, APeerThatNobodyHasChosenLeadsToNoOtherHost) {
  TestPeer& visited = add();
  connect(near(), visited);
  EXPECT_EQ(fetch(visited, far().content.blocks.add(codec::raw, "far away")).error().code, ErrorCode::not_found);
  EXPECT_EQ(visited.counters().connections_dialled, 0);
}

TEST_F(Dht, AllNodesOfAClusterAreProviders) {
  TestPeer& sibling = add();
  far().content.other_nodes = {sibling.location()};
  const Cid cid = far().content.blocks.add(codec::raw, "shared");
  EXPECT_EQ(run(near(), near().peers->find_providers(cid)).value(),
            std::vector({far().location(), sibling.location()}));
  EXPECT_TRUE(run(far(), far().peers->find_providers(cid)).value().empty());
}

TEST_F(Dht, AnAnnouncementOutlivesItsConnection) {
  const Cid cid = Cid::of(codec::raw, "announced");
  EXPECT_EQ(run(far(), far().peers->provide(cid)).value(), 4);
  simulation.run_for(10ms);
  far().peers.reset();
  TestPeer& newcomer = add();
  connect(newcomer, near());
  EXPECT_EQ(run(newcomer, newcomer.peers->find_providers(cid)).value(), std::vector({far().location()}));
}

TEST_F(Dht, TheNewestValidRecordIsFound) {
  EXPECT_EQ(resolve(near()).error().code, ErrorCode::not_found);
  EXPECT_EQ(publish(far(), "2"), 4);
  EXPECT_EQ(publish(far(), "1"), 0);
  EXPECT_EQ(publish(far(), "not valid"), 0);
  EXPECT_EQ(resolve(near()).value(), "2");
  chain[2]->content.own_record = "3";
  chain[3]->content.own_record = "not valid";
  EXPECT_EQ(resolve(near()).value(), "3");
}

TEST_F(Dht, ALookUpEndsAlthoughAPeerIsSilent) {
  chain[2]->machine.freeze(1h);
  const Instant began = simulation.now();
  EXPECT_EQ(publish(near(), "1"), 1);
  EXPECT_LT(simulation.now() - began, 10s);
}

TEST(DhtStore, EvictsTheOldestAndTheExpired) {
  DhtStore store(3 * (DhtStore::overhead_bytes + 3));
  const Instant now;
  for (const char* key : {"a1", "a2", "b1", "a1", "a3"}) store.put(key, Bytes(1, key[1]), now);
  EXPECT_EQ(store.find("a", 10, now), std::vector<Bytes>({"1", "3"}));
  EXPECT_EQ(store.find("", 2, now).size(), 2);
  EXPECT_TRUE(store.find("", 10, now + DhtStore::lifetime).empty());
}

}  // namespace asterism::content::dht_test
