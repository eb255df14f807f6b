#include "services/databases/state/gate.h"

#include <gtest/gtest.h>

namespace asterism::databases {

namespace {

const Instant noon = Instant() + 12h;

TEST(Gate, AdmitsNothingThatWasReadAfterAnotherPrimaryCouldServe) {
  Gate gate;
  EXPECT_FALSE(gate.admits({.at = noon}));
  gate.renew(noon);
  EXPECT_TRUE(gate.admits({.at = noon + Gate::lease - 1ns}));
  // The other node's clock may be a fifth faster.
  EXPECT_FALSE(gate.admits({.at = noon + Gate::takeover_wait * 5 / 6}));
}

TEST(Gate, AdmitsNothingUntilEachHoldIsReleased) {
  Gate gate;
  gate.renew(noon);
  gate.hold();
  gate.hold();
  gate.release();
  EXPECT_FALSE(gate.admits({.at = noon}));
  gate.release();
  EXPECT_TRUE(gate.admits({.at = noon}));
}

TEST(Gate, RenewsEarlyAndOnlyForAnswers) {
  Gate gate;
  gate.renew(noon);
  EXPECT_FALSE(gate.wants_renewal());
  const Gate::Ticket ticket{.at = noon + Gate::lease * 3 / 4};
  gate.arrive(ticket);
  EXPECT_TRUE(gate.admits(ticket) && gate.wants_renewal());
  gate.renew(ticket.at);
  gate.renew(noon);  // a reply that was overtaken
  EXPECT_FALSE(gate.wants_renewal());
}

TEST(Gate, HoldsAnAnswerForTheEarlyCommitsBeforeItAlone) {
  Gate gate;
  gate.renew(noon);
  const Gate::Ticket first{.at = noon, .early_commits = 1}, second{.at = noon, .early_commits = 2};
  gate.arrive(first);
  gate.arrive(second);
  EXPECT_FALSE(gate.admits(first));
  gate.settle(1);
  EXPECT_TRUE(gate.admits(first) && !gate.admits(second) && gate.wants_settling());
  gate.settle(2);
  EXPECT_TRUE(gate.admits(second) && !gate.wants_settling());
}

}  // namespace

}  // namespace asterism::databases
