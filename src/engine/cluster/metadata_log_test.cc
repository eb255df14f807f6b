// The metadata of a program that lacks services.
#include "engine/cluster/metadata_log.h"

#include <gtest/gtest.h>

namespace asterism::metadata_log_test {

struct Text final : MetadataSection {
  Result<Bytes> apply(uint64_t, BytesView command) override { return text += command; }
  Bytes snapshot() const override { return text; }
  Status restore(BytesView snapshot) override {
    text = snapshot;
    return {};
  }
  Bytes text;
};

struct ForeignSections : testing::Test {
  ForeignSections() {
    whole.add_section("own", whole_own);
    whole.add_section("foreign", foreign);
    lacking.add_section("own", own);
    lacking.stop_at_foreign_sections();
  }

  Text whole_own, foreign, own;
  MetadataState whole, lacking;
};

TEST_F(ForeignSections, ASnapshotWithOneStopsTheLog) {
  ASSERT_TRUE(whole.apply(1, MetadataState::encode_record("own", "first")));
  ASSERT_TRUE(lacking.restore(whole.snapshot()));
  EXPECT_TRUE(lacking.check_guard());

  ASSERT_TRUE(whole.apply(2, MetadataState::encode_record("foreign", "second")));
  ASSERT_TRUE(lacking.restore(whole.snapshot()));
  EXPECT_EQ(lacking.foreign_section(), "foreign");
  EXPECT_FALSE(lacking.apply(3, MetadataState::encode_record("own", "later")));
  EXPECT_EQ(own.text, "first");
}

TEST_F(ForeignSections, ACommandToOneStopsTheLog) {
  EXPECT_FALSE(lacking.apply(1, MetadataState::encode_records("own", "first", "foreign", "second")));
  EXPECT_FALSE(lacking.apply(2, MetadataState::encode_record("own", "later")));
  EXPECT_EQ(lacking.foreign_section(), "foreign");
  EXPECT_EQ(lacking.applied_index(), 0U);
  EXPECT_EQ(own.text, "");
}

TEST_F(ForeignSections, AProgramWithAllServicesGoesOn) {
  EXPECT_FALSE(whole.apply(1, MetadataState::encode_record("of a later release", "")));
  EXPECT_TRUE(whole.apply(2, MetadataState::encode_record("own", "later")));
}

}  // namespace asterism::metadata_log_test
