#include "front/service/backup_stream.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace asterism {
namespace backup_stream_test {

std::vector<BackupRecord> random_records(uint64_t seed, size_t count, size_t bytes_max) {
  std::mt19937_64 random(seed);
  std::vector<BackupRecord> records(count);
  for (BackupRecord& record : records) {
    if (random() % 4 == 0) record.item = std::to_string(random());
    record.value = std::to_string(random());
    record.value.resize(random() % bytes_max, 'x');
  }
  return records;
}

std::vector<Bytes> chunks_of(const std::vector<BackupRecord>& records) {
  BackupChunker chunker;
  for (const BackupRecord& record : records) chunker.add(record.item, record.value);
  chunker.cut();
  std::vector<Bytes> chunks;
  while (auto chunk = chunker.take()) chunks.push_back(std::move(*chunk));
  return chunks;
}

Result<std::vector<BackupRecord>> records_of(const std::vector<Bytes>& pieces) {
  BackupDecoder decoder;
  std::vector<BackupRecord> records;
  for (const Bytes& piece : pieces) {
    decoder.feed(piece);
    while (true) {
      TRY(const std::optional<BackupRecordView> record, decoder.next());
      if (!record) break;
      records.push_back(record->copy());
    }
  }
  TRY_STATUS(decoder.finish());
  return records;
}

TEST(BackupStream, RecordsOfAnySizeComeBackFromBoundedChunks) {
  for (const size_t bytes_max : {size_t{1}, size_t{3000}, 3 * BackupChunker::bytes_max}) {
    const auto records = random_records(bytes_max, bytes_max > 3000 ? 10 : 3000, bytes_max);
    const std::vector<Bytes> chunks = chunks_of(records);
    for (const Bytes& chunk : chunks) {
      EXPECT_FALSE(chunk.empty());
      EXPECT_LE(chunk.size(), BackupChunker::bytes_max);
    }
    EXPECT_TRUE(records_of(chunks).value() == records);
  }
}

TEST(BackupStream, DecodesTheSameWhereverItIsCut) {
  const auto records = random_records(1, 12, 200);
  const Bytes bytes = chunks_of(records).at(0);
  for (size_t cut = 0; cut <= bytes.size(); ++cut)
    ASSERT_TRUE(records_of({bytes.substr(0, cut), bytes.substr(cut)}).value() == records) << cut;
}

TEST(BackupStream, AnEndWithinARecordIsAnError) {
  const Bytes bytes = chunks_of({{.item = "item", .value = "value"}}).at(0);
  for (size_t size = 1; size < bytes.size(); ++size) EXPECT_FALSE(records_of({bytes.substr(0, size)})) << size;
}

TEST(BackupStream, AChangeLeavesMostChunksAsTheyWere) {
  auto records = random_records(2, 20'000, 2000);
  const std::vector<Bytes> before = chunks_of(records);
  ASSERT_GT(before.size(), 20u);
  records.erase(records.begin(), records.begin() + 7);
  records.insert(records.begin() + 10'000, {.item = "new", .value = "value"});
  const std::set<Bytes> known(before.begin(), before.end());
  EXPECT_LE(std::ranges::count_if(chunks_of(records), [&](const Bytes& chunk) { return !known.contains(chunk); }), 4);
}

TEST(BackupStream, HasTheReleasedFormat) {
  const Bytes pair = BackupPair{.key = "k", .value = "vv"}.encode();
  EXPECT_EQ(to_hex(chunks_of({{.item = "a", .value = "bc"}, {.item = "", .value = pair}}).at(0)),
            "0161026263"
            "0004016b7676");
}

}  // namespace backup_stream_test
}  // namespace asterism
