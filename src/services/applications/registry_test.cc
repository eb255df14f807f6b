#include "services/applications/registry.h"

#include <gtest/gtest.h>

#include "services/applications/erlang/external.h"

namespace asterism::applications {
namespace {

using command::Assign, command::Claim, command::Deploy, command::Remove;
constexpr NodeId one{1}, two{2};

class RegistryTest : public testing::Test {
 protected:
  Result<Term> apply(const Command& command) { return registry_.apply(++index_, command); }
  Record changed(const Command& command) { return Record::from(apply(command).value()); }
  Record begin_on(NodeId node) {
    const Record before = Record::from(*registry_.answer(query::Find{"a"}));
    changed(Assign{"a", node, before.epoch, *registry_.renewals(before.holder)});
    return changed(Claim{"a", node});
  }
  Result<Term> put(uint64_t epoch, Bytes key, Bytes value) { return apply(command::Write{"a", epoch, {{key, value}}}); }

  InMemoryMap map_;
  Registry registry_{map_};
  uint64_t index_ = 0;
};

TEST_F(RegistryTest, RejectsTheStateRequestsOfEarlierInstances) {
  changed(Deploy{"a"});
  const uint64_t first = begin_on(one).epoch;
  EXPECT_TRUE(put(first, "k", "1"));
  const uint64_t restarted = changed(Claim{"a", one}).epoch;
  EXPECT_EQ(put(first, "k", "2").error().code, ErrorCode::wrong_epoch);
  const uint64_t taken = begin_on(two).epoch;
  EXPECT_EQ(put(restarted, "k", "3").error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(registry_.answer(query::Read{"a", restarted, "k"}).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(apply(Claim{"a", one}).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(registry_.answer(query::Read{"a", taken, "k"})->text(), "1");
}

TEST_F(RegistryTest, ARenewalDefeatsATakeoverThatHasNotSeenIt) {
  changed(Deploy{"a"});
  const Record held = begin_on(one);
  const uint64_t seen = *registry_.renewals(one);
  EXPECT_EQ(Renewal::from(*apply(command::Renew{one})).leases.at(0).epoch, held.epoch);
  EXPECT_EQ(apply(Assign{"a", two, held.epoch, seen}).error().code, ErrorCode::wrong_epoch);
}

TEST_F(RegistryTest, KeepsTheCauseOfARestartOnlyForThePresentVersionAndHolder) {
  changed(Deploy{"a"});
  const uint64_t epoch = begin_on(one).epoch;
  const auto report = [&](uint64_t version, bool has_ended) {
    return changed(decode_command(encode_command(command::Trouble{"a", epoch, version, "why", has_ended})).value());
  };
  changed(command::Ready{"a", epoch, 1});
  EXPECT_EQ(report(1, false).ready, 1);
  EXPECT_EQ(report(1, true).ready, 0);
  EXPECT_EQ(changed(Deploy{"a"}).error, "");
  EXPECT_EQ(report(1, true).error, "");
  EXPECT_EQ(report(2, true).error, "why");
  EXPECT_EQ(changed(Claim{"a", one}).error, "why");
  EXPECT_EQ(begin_on(two).error, "");
}

TEST_F(RegistryTest, KeepsEightVersionsAndRemovesEverything) {
  for (int i = 0; i < 10; ++i) changed(Deploy{"a"});
  EXPECT_EQ(changed(command::RollBack{"a"}).versions, (std::vector<uint64_t>{3, 4, 5, 6, 7, 8, 9}));
  EXPECT_EQ(changed(Deploy{"a"}).version(), 11);
  const uint64_t epoch = begin_on(one).epoch;
  EXPECT_TRUE(put(epoch, "k", "1"));
  EXPECT_EQ(put(epoch, "large", Bytes(Registry::state_bytes_max, 'x')).error().code, ErrorCode::too_large);
  changed(command::Stop{"a"});
  EXPECT_FALSE(apply(Remove{"a"}));
  changed(command::Release{"a", epoch});
  EXPECT_TRUE(apply(Remove{"a"}));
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
  EXPECT_EQ(to_string(term), "{a,-1,1099511627776,1180591620717411303424,0.5,[120],[1|2],#{<<\"k\">> => []}}");
  EXPECT_EQ(decode_term(encode_term(term)).value(), term);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_term(BytesView(bytes).substr(0, size)));
}

TEST(ExternalTerms, AreBoundedInDepthAndMemory) {
  Bytes deep = "\x83";
  for (int i = 0; i < 100'000; ++i) deep += "h\1";
  EXPECT_EQ(decode_term(deep + "j", message_limits).error().code, ErrorCode::too_large);
  EXPECT_EQ(decode_term("\x83l\xff\xff\xff\xff" + Bytes(2 << 20, 'j'), message_limits).error().code,
            ErrorCode::too_large);
}

}  // namespace
}  // namespace asterism::applications
