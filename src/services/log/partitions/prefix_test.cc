#include "services/log/partitions/prefix.h"

#include <gtest/gtest.h>

namespace asterism::log {
namespace prefix_test {

using group::LogIndex;

const CompactedPrefix three_chunks{
    .start = 5,
    .first_needed = LogIndex{90},
    .chunks = {{LogIndex{100}, 20, 1000, 300}, {LogIndex{102}, 50, 3000, 200}, {LogIndex{103}, 60, 2000, 100}},
    .tombstones = {{20, 7000}}};

TEST(CompactedPrefix, FindsOffsetsAndTimes) {
  EXPECT_EQ(three_chunks.chunk_of(19).index, LogIndex{100});
  EXPECT_EQ(three_chunks.chunk_of(20).index, LogIndex{102});
  EXPECT_EQ(three_chunks.find_time(1000, 5), 5u);
  EXPECT_EQ(three_chunks.find_time(1000, 20), 20u);
  EXPECT_EQ(three_chunks.find_time(1500, 5), 20u);
  EXPECT_EQ(three_chunks.find_time(3001, 5), 60u);
  EXPECT_EQ(three_chunks.bytes_before(LogIndex{103}), 500u);
}

TEST(CompactedPrefix, ExpiresFromItsBeginning) {
  EXPECT_EQ(three_chunks.end_of_expired(INT64_MIN, UINT64_MAX), 5u);
  EXPECT_EQ(three_chunks.end_of_expired(2500, UINT64_MAX), 20u);
  EXPECT_EQ(three_chunks.end_of_expired(3001, UINT64_MAX), 60u);
  EXPECT_EQ(three_chunks.end_of_expired(INT64_MIN, 101), 20u);
  EXPECT_EQ(three_chunks.end_of_expired(INT64_MIN, 100), 50u);
}

TEST(CompactedPrefix, TombstonesNeverExpireEarlyAndTheirListStaysShort) {
  constexpr int64_t retention_ms = 1600;
  CompactedPrefix prefix;
  for (int64_t now_ms = 1; now_ms <= retention_ms; ++now_ms) {
    prefix.chunks = {{.index = {}, .end = static_cast<uint64_t>(now_ms)}};
    prefix.note_tombstones(now_ms, retention_ms);
  }
  EXPECT_LE(prefix.tombstones.size(), 17u);
  for (int64_t age_ms = 0; age_ms < retention_ms; ++age_ms) {
    const auto expired = static_cast<int64_t>(prefix.end_of_expired_tombstones(retention_ms + age_ms, retention_ms));
    EXPECT_LE(expired, age_ms);
    EXPECT_GE(expired, age_ms - retention_ms / 16);
  }
  EXPECT_EQ(prefix.end_of_expired_tombstones(5000, INT64_MAX), 0u);
}

TEST(CompactedPrefix, IsStoredInThisForm) {
  Bytes bytes;
  ByteWriter out(bytes);
  three_chunks.encode(out);
  EXPECT_EQ(to_hex(bytes), "055a036414e807ac026632b817c801673cd00f640114d836");
  for (size_t size = 0; size <= bytes.size(); ++size) {
    ByteReader in(BytesView(bytes).substr(0, size));
    const CompactedPrefix decoded = CompactedPrefix::decode(in);
    EXPECT_EQ(!in.failed() && decoded == three_chunks, size == bytes.size());
  }
}

}  // namespace prefix_test
}  // namespace asterism::log
