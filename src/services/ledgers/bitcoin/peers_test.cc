#include "services/ledgers/bitcoin/peers.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_wallet.h"

namespace asterism::bitcoin {
namespace peers_test {

struct Side {
  TestClock& clock;
  InMemoryMap map{};
  std::unique_ptr<Blockchain> chain = Blockchain::open(map, clock).value();
  Peers peers;

  Side(TestClock& shared, uint64_t nonce) : clock(shared), peers(*chain, clock, nonce, [](Peers::Id) {}) {}
  Hash tip() const { return chain->tip().id; }
};

/// A connection whose messages go through their bytes.
struct Link {
  Side &from, &to;
  Peers::Id there, back;  // what each side calls the other

  Link(Side& one, Side& other)
      : from(one),
        to(other),
        there(one.peers.connected({"127.0.0.2", 18444}, false)),
        back(other.peers.connected({"127.0.0.1", 40000}, true)) {}
  void cut() {
    from.peers.disconnected(there);
    to.peers.disconnected(back);
  }
  static bool carry(Side& sender, Peers::Id id, Side& receiver, Peers::Id as) {
    const auto message = sender.peers.next(id);
    if (!message) return false;
    const Bytes bytes = encode_message(*message);
    const auto frame = parse_frame(bytes).value().value();
    receiver.peers.received(as, decode_message(frame.command, frame.payload).value().value(), bytes.size());
    return true;
  }
  bool carry() {
    const bool went = carry(from, there, to, back), came = carry(to, back, from, there);
    return went || came;
  }
  const std::optional<Error>& dropped() const { return to.peers.find(back)->dropped; }
};

void settle(std::vector<Link*> links) {
  for (bool moved = true; std::exchange(moved, false);) {
    for (Link* link : links) moved |= link->carry();
  }
}

class PeersTest : public testing::Test {
 protected:
  TestClock clock;
  Side a{clock, 1}, b{clock, 2}, c{clock, 3};
  const Owner ada{1}, bob{2};
};

TEST_F(PeersTest, LearnTheLongestChain) {
  mine(*a.chain, ada, 2'100);  // more headers than one message has
  mine(*b.chain, bob, 3);
  Link ab(a, b), bc(b, c);
  settle({&ab, &bc});
  EXPECT_EQ(b.tip(), a.tip());
  EXPECT_EQ(c.tip(), a.tip());
  mine(*c.chain, bob, 2);
  settle({&ab, &bc});
  EXPECT_EQ(a.tip(), c.tip());
  EXPECT_FALSE(ab.dropped());
}

TEST_F(PeersTest, TransactionsReachEverybody) {
  mine(*a.chain, ada, 101);
  const Transaction parent = ada.spend(*a.chain, 1, {{49 * coin, ada.script}});
  const Transaction child = ada.spend({txid(parent), 0}, parent.outputs[0], {{48 * coin, bob.script}});
  ASSERT_TRUE(a.chain->accept(parent));  // before any peer listens
  Link ab(a, b), bc(b, c);
  settle({&ab, &bc});
  EXPECT_NE(c.chain->pool().find(txid(parent)), nullptr);
  ASSERT_TRUE(c.chain->accept(child));
  settle({&ab, &bc});
  EXPECT_NE(a.chain->pool().find(txid(child)), nullptr);
  mine(*b.chain, bob, 1);
  settle({&ab, &bc});
  EXPECT_TRUE(a.chain->pool().entries().empty());
  EXPECT_TRUE(c.chain->pool().entries().empty());
}

TEST_F(PeersTest, AChildMayComeBeforeItsParent) {
  mine(*a.chain, ada, 101);
  Link ab(a, b);
  settle({&ab});
  const Transaction parent = ada.spend(*a.chain, 1, {{49 * coin, ada.script}});
  const Transaction child = ada.spend({txid(parent), 0}, parent.outputs[0], {{48 * coin, bob.script}});
  b.peers.received(ab.back, TransactionMessage{child}, 0);
  EXPECT_TRUE(b.chain->pool().entries().empty());
  ASSERT_TRUE(a.chain->accept(parent));
  settle({&ab});
  EXPECT_EQ(b.chain->pool().entries().size(), 2);
}

TEST_F(PeersTest, AnotherOneStepsIn) {
  mine(*a.chain, ada, 50);
  Link ab(a, b);
  settle({&ab});
  Link ac(a, c), bc(b, c);
  for (int i = 0; i < 8; ++i) ac.carry();  // c has asked a for blocks
  ASSERT_LT(c.chain->tip().height, 50);
  for (int i = 0; i < 20; ++i) bc.carry();
  ASSERT_LT(c.chain->tip().height, 50);
  ac.cut();
  settle({&bc});
  EXPECT_EQ(c.tip(), a.tip());
}

TEST_F(PeersTest, ThoseWhoBreakTheRulesAreDropped) {
  const auto reason = [&](std::vector<Message> messages) {
    Link ab(a, b);
    settle({&ab});
    for (Message& message : messages) b.peers.received(ab.back, std::move(message), 0);
    return ab.dropped() ? ab.dropped()->message : "";
  };
  EXPECT_EQ(reason({}), "");
  BlockHeader header = b.chain->assemble(bob.script).header;
  Block empty{.header = header, .transactions = {}};
  EXPECT_TRUE(reason({BlockMessage{empty}}).starts_with("an invalid block"));
  while (has_work(header)) ++header.nonce;
  EXPECT_EQ(reason({Headers{{header}}}), "its headers are no chain");
  header.previous = txid(empty.transactions.emplace_back());
  EXPECT_EQ(reason({Headers{{header}}}), "");
  EXPECT_EQ(reason(std::vector<Message>(10, Headers{{header}})), "its headers belong to nothing");
  const Peers::Id id = b.peers.connected({}, true);
  b.peers.received(id, Verack{}, 0);
  EXPECT_TRUE(b.peers.find(id)->dropped);
}

TEST_F(PeersTest, SilentOnesArePingedAndDropped) {
  Link ab(a, b);
  settle({&ab});
  clock.time_s += 120;
  b.peers.tick();
  settle({&ab});
  clock.time_s += 90;
  b.peers.tick();
  EXPECT_FALSE(ab.dropped());
  clock.time_s += 60;
  b.peers.tick();
  clock.time_s += 61;
  b.peers.tick();
  EXPECT_EQ(ab.dropped()->message, "no pong");
}

TEST_F(PeersTest, SomeIgnoreQuestionsAtFirst) {
  const Peers::Id id = b.peers.connected({}, true);
  const auto tell = [&](Message message) {
    b.peers.received(id, std::move(message), 0);
    std::optional<Message> last;
    while (auto next = b.peers.next(id)) last = std::move(next);
    return last;
  };
  tell(Version{.nonce = 9});
  EXPECT_TRUE(std::holds_alternative<GetHeaders>(*tell(Verack{})));
  EXPECT_TRUE(std::holds_alternative<GetData>(*tell(Inv{{{{.type = InventoryItem::transaction, .id = a.tip()}}}})));
  for (const Owner* owner : {&ada, &bob}) {
    const Hash id_of_block = block_id(a.chain->assemble(owner->script).header);
    const auto answer = tell(Inv{{{{.type = InventoryItem::block, .id = id_of_block}}}});
    EXPECT_TRUE(answer && std::holds_alternative<GetHeaders>(*answer));
  }
}

TEST_F(PeersTest, ANodeKnowsItself) {
  Link aa(a, a);
  settle({&aa});
  EXPECT_EQ(aa.dropped()->message, "this node itself");
}

}  // namespace peers_test
}  // namespace asterism::bitcoin
