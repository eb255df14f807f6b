#include "services/ledgers/bitcoin/notifications.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_wallet.h"

namespace asterism::bitcoin {
namespace notifications_test {

using testing::ElementsAre;
using testing::IsEmpty;

class NotificationsTest : public testing::Test {
 protected:
  NotificationsTest() { mine(*chain, ada, 110); }

  void follow() {
    notifications.emplace(
        *chain,
        [this](std::string_view topic, BytesView body, uint32_t number) {
          EXPECT_EQ(number, counts[std::string(topic)]++);
          all.emplace_back(topic, body);
        },
        [this] { ++pool_changes; });
  }
  /// What was told of this topic since the last call.
  std::vector<std::string> take(std::string_view topic) {
    notifications->tell_pool_changes();
    std::vector<std::string> taken;
    std::erase_if(all, [&](const auto& each) {
      if (each.first != topic) return false;
      taken.push_back(topic == "sequence" ? name(each.second.substr(0, 32)) + each.second[32] : name(each.second));
      return true;
    });
    return taken;
  }
  /// Ids and contents that a test named, by their names.
  std::string name(const Bytes& body) const {
    const auto found = names.find(body);
    return found == names.end() ? "?" : found->second;
  }
  Transaction pay(uint64_t height, std::string called) {
    Transaction payment = ada.spend(*chain, height, {{49 * coin, bob.script}});
    names[shown(txid(payment))] = names[encode_transaction(payment)] = std::move(called);
    return payment;
  }
  void mine_one(Blockchain& where, const Owner& owner, const std::string& called) {
    mine(where, owner, 1);
    names[shown(where.tip().id)] = names[encode_block(**where.store().block(where.tip().id))] = called;
  }
  static Bytes shown(const Hash& id) {
    Bytes bytes;
    EXPECT_TRUE(from_hex(id_to_text(id), bytes));
    return bytes;
  }

  const Owner ada{1}, bob{2};
  TestClock clock;
  InMemoryMap map;
  std::unique_ptr<Blockchain> chain = Blockchain::open(map, clock).value();
  std::vector<std::pair<std::string, Bytes>> all;
  std::map<std::string, uint32_t> counts;
  std::map<Bytes, std::string> names;
  int pool_changes = 0;
  std::optional<Notifications> notifications;
};

TEST_F(NotificationsTest, TellsOfPaymentsAndTheirBlock) {
  follow();
  ASSERT_TRUE(chain->accept(pay(1, "payment")));
  EXPECT_EQ(pool_changes, 1);
  EXPECT_THAT(take("sequence"), ElementsAre("paymentA"));
  EXPECT_THAT(take("hashtx"), ElementsAre("payment"));
  EXPECT_THAT(take("rawtx"), ElementsAre("payment"));
  mine_one(*chain, bob, "block");
  all.clear();
  mine_one(*chain, bob, "next");
  ASSERT_TRUE(chain->accept(pay(2, "second")));
  mine_one(*chain, bob, "last");
  EXPECT_THAT(take("hashblock"), ElementsAre("next", "last"));
  EXPECT_EQ(counts["hashblock"], 3);
  EXPECT_EQ(counts["rawblock"], 3);
  // The payment came, and its block tells of the rest.
  EXPECT_THAT(take("hashtx"), ElementsAre("?", "second", "?", "second"));
}

TEST_F(NotificationsTest, AReorganisationTellsWhatIsNewsOnly) {
  InMemoryMap other_map = map;
  const auto other = Blockchain::open(other_map, clock).value();
  ASSERT_TRUE(chain->accept(pay(1, "undone")));
  mine_one(*chain, bob, "short1");
  mine_one(*chain, bob, "short2");
  ASSERT_TRUE(chain->accept(pay(2, "waiting")));
  const Transaction rival = ada.spend(*chain, 3, {{48 * coin, ada.script}});
  ASSERT_TRUE(chain->accept(pay(3, "loser")));
  names[shown(txid(rival))] = "rival";
  ASSERT_TRUE(other->accept(rival));
  std::vector<Block> blocks;
  for (const char* called : {"long1", "long2", "long3", "long4"}) {
    mine_one(*other, ada, called);
    blocks.push_back(**other->store().block(other->tip().id));
  }
  follow();
  for (const Block& block : blocks) ASSERT_TRUE(chain->add(block).value());
  EXPECT_THAT(take("sequence"),
              ElementsAre("short2D", "short1D", "loserR", "undoneA", "long1C", "long2C", "long3C", "long4C"));
  EXPECT_THAT(take("hashblock"), ElementsAre("long3", "long4"));
  EXPECT_THAT(take("rawblock"), ElementsAre("long3", "long4"));
}

TEST_F(NotificationsTest, AnEarlierTipIsNoNews) {
  follow();
  mine_one(*chain, bob, "block");
  (void)take("hashblock");
  (void)take("sequence");
  ASSERT_TRUE(chain->invalidate(chain->tip().id));
  EXPECT_THAT(take("hashblock"), IsEmpty());
  EXPECT_THAT(take("sequence"), ElementsAre("blockD"));
}

TEST_F(NotificationsTest, NumbersOfThePoolGrowWithEachChange) {
  follow();
  EXPECT_EQ(chain->pool().next_sequence(), 1);
  ASSERT_TRUE(chain->accept(pay(1, "payment")));
  notifications->tell_pool_changes();
  ASSERT_EQ(all.back().first, "sequence");
  EXPECT_EQ(all.back().second.substr(33), Bytes("\1\0\0\0\0\0\0\0", 8));
  mine(*chain, ada, 1);
  EXPECT_EQ(chain->pool().next_sequence(), 3);
}

}  // namespace notifications_test
}  // namespace asterism::bitcoin
