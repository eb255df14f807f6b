#include "application/registry.h"

#include <gtest/gtest.h>

#include "application/erlang/external.h"

namespace asterism::application {
namespace {

using enum Request::Kind;
constexpr NodeId one{1}, two{2};

class RegistryTest : public testing::Test {
 protected:
  Result<Term> apply(const Request& command) { return registry_.apply(++index_, command); }
  Record changed(const Request& command) { return Record::from(apply(command).value()); }
  Record begin_on(NodeId node) {
    const Record before = Record::from(*registry_.answer({record, "a"}));
    changed({assign, "a", node, before.epoch, "", Term::integer(*registry_.renewals(before.holder))});
    return changed({claim, "a", node});
  }
  Result<Term> put(uint64_t epoch, Bytes key, Bytes value) {
    return apply({write, "a", {}, epoch, "", Term::list({Term::tuple({Term::binary(key), Term::binary(value)})})});
  }

  InMemoryMap map_;
  Registry registry_{map_};
  uint64_t index_ = 0;
};

TEST_F(RegistryTest, RejectsTheStateRequestsOfEarlierInstances) {
  changed({deploy, "a"});
  const uint64_t first = begin_on(one).epoch;
  EXPECT_TRUE(put(first, "k", "1"));
  const uint64_t restarted = changed({claim, "a", one}).epoch;
  EXPECT_EQ(put(first, "k", "2").error().code, ErrorCode::wrong_epoch);
  const uint64_t taken = begin_on(two).epoch;
  EXPECT_EQ(put(restarted, "k", "3").error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(registry_.answer({read, "a", {}, restarted, "k"}).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(apply({claim, "a", one}).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(registry_.answer({read, "a", {}, taken, "k"})->text(), "1");
}

TEST_F(RegistryTest, ARenewalDefeatsATakeoverThatHasNotSeenIt) {
  changed({deploy, "a"});
  const Record held = begin_on(one);
  const Term seen = Term::integer(*registry_.renewals(one));
  EXPECT_EQ((*apply({renew, "", one}))[1][0][1].number(), held.epoch);
  EXPECT_EQ(apply({assign, "a", two, held.epoch, "", seen}).error().code, ErrorCode::wrong_epoch);
}

TEST_F(RegistryTest, KeepsEightVersionsAndRemovesEverything) {
  for (int i = 0; i < 10; ++i) changed({deploy, "a"});
  EXPECT_EQ(changed({roll_back, "a"}).versions, (std::vector<uint64_t>{3, 4, 5, 6, 7, 8, 9}));
  EXPECT_EQ(changed({deploy, "a"}).version(), 11);
  const uint64_t epoch = begin_on(one).epoch;
  EXPECT_TRUE(put(epoch, "k", "1"));
  EXPECT_EQ(put(epoch, "large", Bytes(Registry::state_bytes_max, 'x')).error().code, ErrorCode::too_large);
  changed({stop, "a"});
  EXPECT_FALSE(apply({remove, "a"}));
  changed({release, "a", {}, epoch});
  EXPECT_TRUE(apply({remove, "a"}));
  EXPECT_EQ(map_.size(), 1);  // the node's count of renewals
}

TEST(ExternalTerms, AreThoseOfErlang) {
  // term_to_binary({a, -1, 1 bsl 40, 1 bsl 70, 0.5, "x", [1|2], #{<<"k">> => []}}) in OTP 25.
  Bytes bytes;
  ASSERT_TRUE(
      from_hex("8368086400016162ffffffff6e06000000000000016e0900000000000000000040463fe00000000000006b000178"
               "6c000000016101610274000000016d000000016b6a",
               bytes));
  const Term term = decode_term(bytes).value();
  EXPECT_EQ(to_string(term), "{a,-1,1099511627776,#Opaque,0.5,[120],[1|2],#{<<\"k\">> => []}}");
  EXPECT_EQ(decode_term(encode_term(term)).value(), term);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_term(BytesView(bytes).substr(0, size)));
}

TEST(ExternalTerms, AreBoundedInDepthAndMemory) {
  Bytes deep = "\x83";
  for (int i = 0; i < 100'000; ++i) deep += "h\1";
  EXPECT_EQ(decode_term(deep + "j", message_limits).error().code, ErrorCode::too_large);
  EXPECT_EQ(decode_term("\x83l\xff\xff\xff\xff" + Bytes(1 << 20, 'j'), message_limits).error().code,
            ErrorCode::too_large);
}

}  // namespace
}  // namespace asterism::application
