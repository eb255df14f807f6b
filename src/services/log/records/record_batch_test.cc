#include <gtest/gtest.h>

#include "services/log/records/compression.h"

namespace asterism::kafka {
namespace record_batch_test {

std::vector<Record> some_records() {
  return {{0, 1000, "key", "value", {{"header", "1"}, {"empty", std::nullopt}}},
          {0, 990, std::nullopt, Bytes(100'000, 'x'), {}},
          {0, 2000, "", std::nullopt, {}}};
}

TEST(RecordBatch, TheBlocksOfLz4AreIndependentAsJavaNeeds) {
  constexpr size_t flags_at = 4, independent = 0x20;
  EXPECT_TRUE(static_cast<uint8_t>(compress(Compression::lz4, Bytes(200'000, 'v'))[flags_at]) & independent);
}

TEST(RecordBatch, ComesBackInEveryCompression) {
  for (const auto codec :
       {Compression::none, Compression::gzip, Compression::snappy, Compression::lz4, Compression::zstd}) {
    Bytes batch = write_batch(some_records(), codec);
    place_batch(batch.data(), 40, 7);
    const auto header = read_batch_header(batch);
    ASSERT_TRUE(header);
    EXPECT_TRUE(batch_is_whole(*header, batch));
    EXPECT_EQ(header->next_offset(), 43);
    EXPECT_EQ(header->leader_epoch, 7);
    EXPECT_EQ(header->max_timestamp, 2000);
    const auto records = read_records(batch);
    ASSERT_TRUE(records) << records.error().to_string();
    ASSERT_EQ(records->size(), 3u);
    EXPECT_EQ((*records)[1].offset, 41);
    EXPECT_EQ((*records)[1].timestamp, 990);
    EXPECT_EQ((*records)[1].key, std::nullopt);
    EXPECT_EQ((*records)[1].value->size(), 100'000u);
    EXPECT_EQ((*records)[0].headers.at(1).value, std::nullopt);
    EXPECT_EQ((*records)[2].key, "");
  }
}

TEST(RecordBatch, DamageIsFound) {
  const Bytes batch = write_batch(some_records());
  for (const size_t at : {21u, 50u, 70u, 5000u}) {
    Bytes damaged = batch;
    damaged[at] ^= 1;
    const auto header = read_batch_header(damaged);
    EXPECT_TRUE(!header || !batch_is_whole(*header, damaged)) << at;
  }
  const auto header = read_batch_header(batch);
  EXPECT_FALSE(batch_is_whole(*header, BytesView(batch).substr(0, batch.size() - 1)));
}

TEST(RecordBatch, TheBrokersTimeReplacesTheProducers) {
  Bytes batch = write_batch(some_records());
  stamp_batch(batch, 5555);
  const auto records = read_records(batch);
  ASSERT_TRUE(records);
  EXPECT_EQ((*records)[0].timestamp, 5555);
  EXPECT_EQ((*records)[2].timestamp, 5555);
}

TEST(Compression, SnappyBlocksOfJavaClients) {
  const Bytes one = compress(Compression::snappy, "hello "), two = compress(Compression::snappy, "world");
  Bytes packed("\x82SNAPPY\0\0\0\0\1\0\0\0\1", 16);
  ByteWriter out(packed);
  for (const Bytes& block : {one, two}) {
    out.u32_be(static_cast<uint32_t>(block.size()));
    out.raw(block);
  }
  EXPECT_EQ(decompress(Compression::snappy, packed, 100).value(), "hello world");
}

TEST(Compression, WhatUnpacksToTooMuchIsRefused) {
  const Bytes plain(10 << 20, 'a');
  for (const auto codec : {Compression::gzip, Compression::snappy, Compression::lz4, Compression::zstd}) {
    const Bytes packed = compress(codec, plain);
    EXPECT_EQ(decompress(codec, packed, 1 << 20).error().code, ErrorCode::too_large);
    EXPECT_EQ(decompress(codec, packed, 10 << 20)->size(), plain.size());
    EXPECT_FALSE(decompress(codec, BytesView(packed).substr(0, packed.size() / 2), 10 << 20));
  }
}

}  // namespace record_batch_test
}  // namespace asterism::kafka
