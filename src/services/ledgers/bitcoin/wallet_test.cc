#include "services/ledgers/bitcoin/wallet.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/test_wallet.h"

namespace asterism::bitcoin {
namespace wallet_test {

class WalletTest : public testing::Test {
 protected:
  Bytes script(Wallet& of, AddressType type = AddressType::bech32) { return *of.new_script(type, false, "x"); }
  void mine_to(const Bytes& script, size_t count = 1) {
    for (size_t i = 0; i < count; ++i) ASSERT_TRUE(chain->add(chain->assemble(script)));
  }
  static int64_t spendable(Wallet& of) {
    EXPECT_TRUE(of.follow(SIZE_MAX).value());
    int64_t sum = 0;
    for (const Wallet::Coin& each : of.coins())
      if (each.has_key && of.is_mature(each) && (each.height > 0 || each.is_ours)) sum += each.output.value;
    return sum;
  }

  std::vector<std::pair<Bytes, Bytes>> records_of(const std::string& name) {
    const Bytes prefix = Wallets::prefix(name);
    std::vector<std::pair<Bytes, Bytes>> records;
    EXPECT_TRUE(map.scan(prefix, prefix + '\xff', [&](BytesView key, BytesView value) {
      records.emplace_back(key.substr(prefix.size()), value);
      return true;
    }));
    return records;
  }

  TestClock clock;
  InMemoryMap map;
  sim::SeededRandom random{7};
  std::unique_ptr<Blockchain> chain = Blockchain::open(map, clock).value();
  Wallets wallets{map, *chain};
  Wallet& wallet = *wallets.create("one", random).value();
};

TEST_F(WalletTest, PaysWithEachKindOfKey) {
  Wallet& other = *wallets.create("other", random).value();
  for (const std::string_view name : {"legacy", "p2sh-segwit", "bech32", "bech32m"}) {
    mine_to(script(wallet, *parse_address_type(name)));
  }
  const Bytes nobody = script(other);
  mine_to(nobody, 100);
  EXPECT_EQ(spendable(wallet), 200 * coin);
  // All four outputs are needed.
  const auto payment = wallet.pay({{199 * coin, script(other)}}, wallet_fee_rate, false);
  ASSERT_TRUE(payment) << payment.error().message;
  EXPECT_EQ(payment->transaction.inputs.size(), 4);
  const auto size = (weight(payment->transaction) + 3) / 4;
  EXPECT_GE(payment->fee, static_cast<int64_t>(size) * wallet_fee_rate / 1000);
  EXPECT_LE(payment->fee, static_cast<int64_t>(size + 10) * wallet_fee_rate / 1000);
  const auto accepted = chain->accept(payment->transaction);
  ASSERT_TRUE(accepted) << accepted.error().message;
  EXPECT_EQ(spendable(wallet), coin - payment->fee);  // its own change, before a block has it
  EXPECT_EQ(wallet.pay({{coin, nobody}}, wallet_fee_rate, false).error().message, "Insufficient funds");
  mine_to(nobody);
  EXPECT_EQ(spendable(wallet), coin - payment->fee);
  EXPECT_EQ(spendable(other), 199 * coin + 50 * coin);
}

TEST_F(WalletTest, OutputsMayPayTheFee) {
  mine_to(script(wallet), 101);
  EXPECT_EQ(spendable(wallet), 50 * coin);
  const auto payment = wallet.pay({{50 * coin, script(wallet)}}, 1000, true);
  ASSERT_TRUE(payment);
  EXPECT_EQ(payment->transaction.outputs.size(), 1);
  EXPECT_EQ(payment->transaction.outputs[0].value, 50 * coin - payment->fee);
  EXPECT_TRUE(chain->accept(payment->transaction));
}

TEST_F(WalletTest, FollowsReorganisations) {
  mine_to(script(wallet), 101);
  const auto payment = wallet.pay({{20 * coin, Owner(1).script}}, 1000, false);
  EXPECT_EQ(payment.error().message, "Insufficient funds");  // before it has read the chain
  ASSERT_EQ(spendable(wallet), 50 * coin);
  const auto paid = wallet.pay({{20 * coin, Owner(1).script}}, 1000, false);
  ASSERT_TRUE(chain->accept(paid->transaction));
  mine_to(Owner(1).script);
  const int64_t after = spendable(wallet);
  EXPECT_EQ(after, 80 * coin - paid->fee);  // another coinbase is old enough now
  EXPECT_EQ(wallet.find(txid(paid->transaction))->height, 102);
  ASSERT_TRUE(chain->invalidate(chain->tip().id));
  EXPECT_EQ(spendable(wallet), 30 * coin - paid->fee);
  EXPECT_EQ(wallet.find(txid(paid->transaction))->height, 0);
  mine_to(Owner(1).script);
  EXPECT_EQ(spendable(wallet), after);
}

TEST_F(WalletTest, KeepsPaymentsThatCameAndWentBetweenTwoCalls) {
  wallets.watch(*chain);
  const Owner payer(1);
  mine(*chain, payer, 103);
  const Bytes shop = script(wallet);
  ASSERT_EQ(spendable(wallet), 0);
  const auto pay = [&](uint64_t height, const Bytes& to, int64_t coins) {
    return payer.spend(*chain, height, {{coins * coin, to}}, 1);
  };
  const Transaction replaced = pay(1, shop, 49), undone = pay(2, shop, 49), theft = pay(2, payer.script, 48);
  ASSERT_TRUE(chain->accept(replaced));
  ASSERT_TRUE(chain->accept(pay(1, payer.script, 48)));
  mine_to(payer.script);
  ASSERT_TRUE(chain->add(chain->assemble(payer.script, {undone})));
  ASSERT_TRUE(chain->invalidate(chain->tip().id));
  ASSERT_TRUE(chain->add(chain->assemble(payer.script, {theft})));
  Wallets restarted(map, *chain);
  for (Wallet* each : {&wallet, restarted.loaded().at("one").get()}) {
    EXPECT_EQ(spendable(*each), 0);
    ASSERT_EQ(each->history(Wallet::Conflicted::with).size(), 2);
    EXPECT_EQ(each->find(txid(replaced))->conflict_height, 104);
    EXPECT_EQ(each->find(txid(undone))->conflict_height, 105);
  }
}

TEST_F(WalletTest, KeysAndLabelsAreStored) {
  const Bytes mine = script(wallet, AddressType::bech32m);
  mine_to(mine, 101);
  const Hash key = Owner(9).private_key;
  mine_to(Owner(9).script);
  ASSERT_TRUE(wallet.import({parse_descriptor("wpkh(" + format_private_key(key) + ")").value(), "kept"}));
  mine_to(mine, 100);
  const int64_t before = spendable(wallet);
  Wallets again(map, *chain);
  ASSERT_EQ(again.loaded().size(), 1);
  Wallet& loaded = *again.loaded().at("one");
  EXPECT_EQ(spendable(loaded), before);
  EXPECT_EQ(loaded.owned(mine)->label, "x");
  EXPECT_EQ(loaded.owned(Owner(9).script)->label, "kept");
  EXPECT_TRUE(loaded.owned(Owner(9).script)->has_key);
  EXPECT_NE(script(loaded), script(wallet, AddressType::legacy));
}

TEST_F(WalletTest, ARestoredWalletFindsLaterKeysOfEachType) {
  const auto backup = records_of("one");
  std::set<Bytes> given_out;
  for (const std::string_view name : {"legacy", "p2sh-segwit", "bech32", "bech32m"})
    mine_to(*given_out.insert(script(wallet, *parse_address_type(name))).first);
  const Bytes paid_later = script(wallet, AddressType::legacy);
  // Two gaps, which together are longer than the wallet looks ahead.
  for (int gap = 0; gap < 2; ++gap) {
    for (uint32_t key = 0; key < Wallet::keys_ahead * 3 / 4; ++key) given_out.insert(script(wallet));
    mine_to(*given_out.insert(script(wallet)).first);
  }
  mine_to(Owner(1).script, 100);
  ASSERT_EQ(spendable(wallet), 300 * coin);
  ASSERT_TRUE(chain->accept(wallet.pay({{299 * coin, Owner(1).script}}, 1000, false).value().transaction));

  ASSERT_TRUE(wallets.put("copy", backup));
  Wallet& copy = *wallets.loaded().at("copy");
  EXPECT_EQ(spendable(copy), spendable(wallet));
  EXPECT_FALSE(given_out.contains(script(copy)));
  ASSERT_TRUE(chain->accept(copy.pay({{coin / 2, paid_later}}, 1000, false).value().transaction));
  Wallet restarted("copy", map, *chain);
  EXPECT_GT(spendable(restarted), coin * 9 / 10);
  EXPECT_EQ(restarted.history().size(), 8);
}

TEST_F(WalletTest, ARestoredWalletRepeatsNoUnpaidAddress) {
  const auto backup = records_of("one");
  const Bytes unpaid = script(wallet);
  ASSERT_TRUE(wallets.put("copy", backup));
  EXPECT_NE(script(*wallets.loaded().at("copy")), unpaid);
  ASSERT_TRUE(wallets.put("one", backup));
  EXPECT_EQ(wallets.loaded().at("one")->label_of(unpaid), "x");
}

TEST_F(WalletTest, FindsPaymentsBelowItsFirstHeight) {
  mine_to(Owner(1).script, 3);
  Wallet& late = *wallets.create("late", random).value();
  ASSERT_TRUE(chain->invalidate(chain->tree().at(2)->id));
  mine_to(script(late));
  mine_to(Owner(2).script, 100);
  Wallet restarted("late", map, *chain);
  EXPECT_EQ(spendable(restarted), 50 * coin);
}

TEST_F(WalletTest, NamesAreListed) {
  EXPECT_FALSE(wallets.create("one", random));
  ASSERT_TRUE(wallets.create("", random));
  ASSERT_TRUE(wallets.create("on", random));
  EXPECT_EQ(wallets.stored(), (std::vector<std::string>{"", "on", "one"}));
  EXPECT_TRUE(wallets.unload("on"));
  EXPECT_FALSE(wallets.unload("on"));
  EXPECT_TRUE(wallets.load("on"));
  EXPECT_FALSE(wallets.load("on"));
  EXPECT_FALSE(wallets.load("two"));
  EXPECT_FALSE(wallets.create("a\nb", random));
}

TEST(BitcoinDescriptor, KnownChecksums) {
  EXPECT_EQ(with_checksum("raw(deadbeef)"), "raw(deadbeef)#89f8spxm");
  EXPECT_TRUE(parse_descriptor("raw(deadbeef)#89f8spxm", true));
  EXPECT_FALSE(parse_descriptor("raw(deadbeef)", true));
  EXPECT_FALSE(parse_descriptor("raw(deadbeef)#89f8spxn"));
}

TEST(BitcoinDescriptor, OneKeyHasManyOutputs) {
  const Owner owner(1);
  const std::string key = to_hex(*compressed_public_key(owner.private_key));
  EXPECT_EQ(parse_descriptor("wpkh(" + key + ")").value().expand()->scripts, std::vector{owner.script});
  EXPECT_EQ(parse_descriptor("combo([d34db33f/84h]" + key + ")").value().expand()->scripts.size(), 4);
  EXPECT_EQ(parse_descriptor("sh(wpkh(" + key + "))").value().expand()->scripts[0],
            pay_to_script_hash(hash160(owner.script)));
  EXPECT_EQ(parse_descriptor("tr(" + key + ")").value().expand()->scripts[0].size(), 34);
  EXPECT_EQ(parse_descriptor(describe(owner.script)).value().expand()->scripts, std::vector{owner.script});
  for (const std::string_view text : {"", "wpkh", "wpkh()", "wpkh([)", "sh(wpkh(02)", "wsh(pk(02))", "raw(x)"}) {
    EXPECT_FALSE(parse_descriptor(text)) << text;
  }
}

}  // namespace wallet_test
}  // namespace asterism::bitcoin
