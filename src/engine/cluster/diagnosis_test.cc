#include "engine/cluster/diagnosis.h"

#include <gtest/gtest.h>

namespace asterism {
namespace diagnosis_test {

struct Patient {
  /// Returns the highest standing of that time.
  Standing live(Duration time, Symptoms symptoms = {}) {
    Standing highest = Standing::well;
    for (const Instant until = now + time; now < until; now = now + Diagnosis::look_every) {
      diagnosis.observe(now, symptoms);
      verdict = diagnosis.judge(cover);
      highest = std::max(highest, verdict.standing);
    }
    return highest;
  }
  Standing sync_for(Duration time) { return live(time, {.syncing_since = now}); }
  Duration time_to_recover() {
    const Instant began = now;
    while (verdict.is_sick()) live(Diagnosis::look_every);
    return now - began;
  }

  Diagnosis diagnosis;
  Instant now = Instant{0} + 1h;
  Cover cover = Cover::all_data;
  NodeVerdict verdict;
};

TEST(Diagnosis, ABusyDiskIsWell) {
  Patient patient;
  for (int i = 0; i < 100; ++i) EXPECT_EQ(patient.sync_for(750ms), Standing::well);
}

TEST(Diagnosis, OneSlowSyncIsOnlyDoubted) {
  Patient patient;
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(patient.sync_for(2s), Standing::doubtful);
    patient.live(6s);
    EXPECT_TRUE(patient.verdict.is_well());
  }
}

TEST(Diagnosis, AProcessThatStoodStillDoesNotBlameItsDisk) {
  Patient patient;
  const Symptoms one_sync{.syncing_since = patient.now};
  patient.live(Diagnosis::look_every, one_sync);
  patient.now = patient.now + 60s;
  EXPECT_EQ(patient.live(Diagnosis::look_every, one_sync), Standing::well);
}

TEST(Diagnosis, SlowSyncsMakeANodeAbsentWithinThreeSecondsAndForAsLongAsTheyLast) {
  Patient patient;
  patient.sync_for(2s);
  EXPECT_EQ(patient.sync_for(1s), Standing::absent);
  for (int i = 0; i < 100; ++i) {
    patient.live(1s, {.clock_is_off = true});
    EXPECT_EQ(patient.verdict, (NodeVerdict{Ailment::slow_disk, Standing::absent}));
    patient.sync_for(2s);
  }
  EXPECT_EQ(patient.time_to_recover(), Diagnosis::calm_least);
}

TEST(Diagnosis, ANodeWithDataOfItsOwnIsAbsentOnlyWhileItsDiskHangs) {
  Patient patient;
  patient.cover = Cover::majority;
  EXPECT_EQ(patient.sync_for(4s), Standing::aside);
  EXPECT_EQ(patient.sync_for(6s), Standing::absent);
  EXPECT_EQ(patient.live(1s), Standing::aside);
}

TEST(Diagnosis, AFullDiskOrAWrongClockLeaveANodeUp) {
  EXPECT_EQ(Patient().live(10s, {.lacks_space = true}), Standing::aside);
  EXPECT_EQ(Patient().live(10s, {.clock_is_off = true}), Standing::aside);
  EXPECT_EQ(Patient().live(10s, {.yields_link = true}), Standing::absent);
}

TEST(Diagnosis, WithoutCoverANodeServesOn) {
  Patient patient;
  EXPECT_EQ(patient.sync_for(10s), Standing::absent);
  patient.cover = Cover::none;
  EXPECT_EQ(patient.sync_for(10s), Standing::serves_on);
  // The others have recovered a moment earlier.
  patient.cover = Cover::all_data;
  EXPECT_EQ(patient.live(10s), Standing::serves_on);
}

TEST(Diagnosis, RelapsesDoubleTheTimeAsideUpToABound) {
  Patient patient;
  for (const Duration expected : {5s, 10s, 20s, 40s, 80s, 80s}) {
    patient.live(1s, {.lacks_space = true});
    EXPECT_EQ(patient.time_to_recover(), expected);
  }
  patient.live(Diagnosis::relapse_within);
  patient.live(1s, {.lacks_space = true});
  EXPECT_EQ(patient.time_to_recover(), Diagnosis::calm_least);
}

TEST(NodeVerdict, FitsIntoSixBits) {
  const NodeVerdict highest{Ailment::wrong_clock, Standing::absent};
  EXPECT_LT(highest.encode(), 64);
  EXPECT_EQ(NodeVerdict::decode(highest.encode()), highest);
  EXPECT_EQ(NodeVerdict().encode(), 0);
}

}  // namespace diagnosis_test
}  // namespace asterism
