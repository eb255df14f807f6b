#include "services/content/peers/want_table.h"

#include <gtest/gtest.h>

#include "services/content/peers/wantlist.h"

namespace asterism::content::want_table_test {

using Kind = WantlistEntry::Kind;

Cid cid_of(size_t number) { return Cid::of(codec::raw, std::to_string(number)); }

std::vector<Kind> kinds_of(const std::vector<WantlistEntry>& entries) {
  std::vector<Kind> kinds;
  for (const WantlistEntry& entry : entries) kinds.push_back(entry.kind);
  return kinds;
}

struct Wants : testing::Test {
  static constexpr uint64_t leaf_bytes = 256 << 10;

  Wants() { table.add_peer(1, now); }
  std::vector<Cid> asked_blocks() {
    std::vector<Cid> cids;
    for (const WantlistEntry& entry : table.take_outbox(1))
      if (entry.kind == Kind::block) cids.push_back(entry.cid);
    return cids;
  }
  WantTable::Arrival deliver(size_t number) {
    return table.take_block(1, cid_of(number).hash, Bytes(leaf_bytes, 'x'), now);
  }

  Instant now;
  WantTable table{4 * leaf_bytes};
};

TEST_F(Wants, ThoseAfterTheLastAwaitedGoFirst) {
  std::vector<WantTable::Entry*> entries;
  for (size_t number = 0; number < 6; ++number) entries.push_back(&table.claim(cid_of(number), now));
  EXPECT_EQ(asked_blocks(), std::vector({cid_of(0), cid_of(1)}));
  table.begin_wait(*entries[4], now);
  table.release(*entries[0], now);
  table.release(*entries[1], now);
  EXPECT_EQ(asked_blocks(), std::vector({cid_of(4), cid_of(5)}));
}

TEST_F(Wants, ACancelAndTheNextWantAreTwoMessages) {
  table.release(table.claim(cid_of(0), now), now);
  table.claim(cid_of(0), now);
  EXPECT_EQ(kinds_of(table.take_outbox(1)), std::vector({Kind::cancel}));
  EXPECT_EQ(kinds_of(table.take_outbox(1)), std::vector({Kind::block}));
  EXPECT_FALSE(table.has_outbox(1));
}

TEST_F(Wants, ALateBlockIsNotTakenForALie) {
  table.release(table.claim(cid_of(0), now), now);
  EXPECT_EQ(deliver(0), WantTable::Arrival::late);
  EXPECT_EQ(deliver(1), WantTable::Arrival::wrong);
}

TEST_F(Wants, BlocksThatNobodyTakesGiveWay) {
  for (size_t number = 0; number < 5; ++number) table.claim(cid_of(number), now);
  for (size_t number = 0; number < 4; ++number) EXPECT_EQ(deliver(number), WantTable::Arrival::taken);
  EXPECT_EQ(deliver(4), WantTable::Arrival::evicted);
  table.begin_wait(table.claim(cid_of(5), now), now + 2s);
  EXPECT_EQ(table.evictions(), 3);
}

TEST_F(Wants, APeerThatTalksButNeverSendsIsGivenUp) {
  WantTable::Entry& entry = table.claim(cid_of(0), now);
  table.begin_wait(entry, now);
  const Instant began = now;
  for (; table.check(entry, now) != WantTable::Outlook::refused_by_all; now = now + 500ms) {
    table.heard(1, now);
    table.take_presence(1, {.cid = entry.cid, .is_present = true}, now);
  }
  EXPECT_EQ(now - began, WantTable::answer_limit);
}

TEST(Wantlist, ServesByPriorityWithinAMessage) {
  Wantlist wantlist;
  wantlist.apply({{.cid = cid_of(0), .priority = 1}, {.cid = cid_of(1), .priority = 2}, {.cid = cid_of(2)}}, false);
  wantlist.apply({{.cid = cid_of(3), .priority = 9}, {.cid = cid_of(2), .kind = Kind::cancel}}, false);
  std::vector<Cid> order;
  for (const WantlistEntry& want : wantlist.take(10)) order.push_back(want.cid);
  EXPECT_EQ(order, std::vector({cid_of(1), cid_of(0), cid_of(3)}));
}

TEST(Wantlist, AWantForTheBlockIsNotSettledByAnEarlierHave) {
  Wantlist wantlist;
  wantlist.apply({{.cid = cid_of(0), .kind = Kind::have}}, false);
  wantlist.take(1);
  wantlist.apply({{.cid = cid_of(0)}}, false);
  wantlist.settle(cid_of(0).hash);
  EXPECT_EQ(kinds_of(wantlist.take(1)), std::vector({Kind::block}));
}

TEST(Wantlist, AtTheBoundMissingWantsGoFirst) {
  Wantlist wantlist;
  std::vector<WantlistEntry> wants;
  for (size_t number = 0; number <= Wantlist::wants_max; ++number) wants.push_back({.cid = cid_of(number)});
  EXPECT_EQ(wantlist.apply(wants, false), 1);
  wantlist.miss(wantlist.take(1).at(0).cid.hash);
  EXPECT_EQ(wantlist.apply({wants.back()}, false), 0);
  EXPECT_EQ(wantlist.size(), Wantlist::wants_max);
  wantlist.apply({wants.back()}, true);
  EXPECT_EQ(wantlist.size(), 1);
}

}  // namespace asterism::content::want_table_test
