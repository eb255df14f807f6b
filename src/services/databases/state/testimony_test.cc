#include "services/databases/state/testimony.h"

#include <gtest/gtest.h>

#include "services/databases/state/store.h"

namespace asterism::databases {

namespace {

constexpr auto none = Testimony::NONE, checking = Testimony::CHECKING, agrees = Testimony::AGREES,
               objects = Testimony::OBJECTS, failed = Testimony::FAILED;

TEST(Testimony, OneObjectionOutweighsAllElse) {
  for (const auto other : {none, checking, agrees, failed})
    EXPECT_EQ(rule_on({.verdicts = {other, objects}, .may_go_unconfirmed = true}), Ruling::refuted);
}

TEST(Testimony, OneAgreementConfirmsOnceTheOthersHadTheirTime) {
  EXPECT_EQ(rule_on({.verdicts = {agrees, none}}), Ruling::confirmed);
  EXPECT_EQ(rule_on({.verdicts = {agrees, failed}}), Ruling::confirmed);
  EXPECT_EQ(rule_on({.verdicts = {agrees, checking}}), Ruling::wait);
  EXPECT_EQ(rule_on({.verdicts = {agrees, checking}, .is_patient = false}), Ruling::confirmed);
}

TEST(Testimony, TimeAloneConfirmsNothing) {
  EXPECT_EQ(rule_on({.verdicts = {none, none}, .is_patient = false}), Ruling::wait);
  EXPECT_EQ(rule_on({.verdicts = {failed, checking}, .is_patient = false}), Ruling::wait);
  EXPECT_EQ(rule_on({.verdicts = {failed, none}}), Ruling::failed);
}

TEST(Testimony, ABaseBackupGoesUnconfirmedWithoutOtherReplicasOrWhenOverdue) {
  EXPECT_EQ(rule_on({}), Ruling::unconfirmed);
  EXPECT_EQ(rule_on({.verdicts = {none, failed}, .may_go_unconfirmed = true}), Ruling::unconfirmed);
  EXPECT_EQ(rule_on({.verdicts = {checking}, .may_go_unconfirmed = true}), Ruling::wait);

  Instance instance;
  instance.add_bases()->set_data_bytes(30 << 20);
  instance.set_wal_end(1 << 30);
  EXPECT_TRUE(is_base_due(instance) && !is_base_overdue(instance));
  instance.set_wal_end((1 << 30) + 1);
  EXPECT_TRUE(is_base_overdue(instance));
  instance.mutable_bases(0)->set_data_bytes(200 << 20);
  EXPECT_FALSE(is_base_overdue(instance));
}

TEST(Testimony, NoServerIsBuiltFromARefutedBaseBackup) {
  const auto holds_up = [](uint64_t base, Testimony::Verdict verdict, bool is_patient) {
    Testimony testimony;
    testimony.set_base(base);
    testimony.set_verdict(verdict);
    return holds_up_building(testimony, 5, is_patient);
  };
  EXPECT_TRUE(holds_up(5, objects, false));
  EXPECT_FALSE(holds_up(4, objects, true));
  EXPECT_TRUE(holds_up(5, checking, true) && holds_up(6, agrees, true));
  EXPECT_FALSE(holds_up(5, checking, false) || holds_up(6, agrees, false));
  for (const auto verdict : {none, agrees, failed}) EXPECT_FALSE(holds_up(5, verdict, true));
}

}  // namespace

}  // namespace asterism::databases
