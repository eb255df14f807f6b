#include "services/log/records/batch_packer.h"

#include <gtest/gtest.h>

#include "services/log/records/record_scan.h"

namespace asterism::kafka {
namespace batch_packer_test {

std::vector<Record> numbered_records(int count) {
  std::vector<Record> records;
  for (int i = 0; i < count; ++i) {
    const std::optional<Bytes> value = i % 5 == 0 ? std::nullopt : std::optional(Bytes(i * 997 % 90'000, 'v'));
    records.push_back(
        {.offset = i, .timestamp = 5000 - i % 7, .key = std::to_string(i), .value = value, .headers = {{"h", "1"}}});
  }
  return records;
}

/// Checks that the batches cover [from, to), and that a node's own check takes them.
std::vector<Record> unpack(BytesView batches, int64_t from, int64_t to) {
  std::vector<Record> records;
  while (!batches.empty()) {
    const RecordBatch header = read_batch_header(batches).value();
    EXPECT_EQ(header.base_offset, std::exchange(from, header.next_offset()));
    RecordScan scan(header, batches);
    while (scan.step().value()) continue;
    std::ranges::copy(read_records(batches).value(), std::back_inserter(records));
    batches.remove_prefix(header.bytes);
  }
  EXPECT_EQ(from, to);
  return records;
}

TEST(BatchPacker, RecordsStayWhatTheyWereInEveryCodec) {
  const std::vector<Record> records = numbered_records(120);
  for (uint8_t codec = 0; codec <= 4; ++codec) {
    const Bytes batch = write_batch(records, static_cast<Compression>(codec));
    const RecordBatch header = read_batch_header(batch).value();
    BatchPacker packer(0, 200'000);
    RecordReader reader(header, batch);
    while (const auto record = reader.next().value()) {
      EXPECT_EQ(record->key, records[record->offset].key);
      EXPECT_EQ(record->has_value, records[record->offset].value.has_value());
      if (record->offset % 3 == 1) packer.add(header, *record);
    }
    packer.finish(120);
    const Bytes packed = packer.take().batches;
    EXPECT_EQ(read_batch_header(packed)->compression, header.compression);
    const std::vector<Record> kept = unpack(packed, 0, 120);
    ASSERT_EQ(kept.size(), 40u);
    for (size_t i = 0; i < kept.size(); ++i) {
      const Record& original = records[3 * i + 1];
      EXPECT_EQ(std::tie(kept[i].offset, kept[i].timestamp, kept[i].key, kept[i].value),
                std::tie(original.offset, original.timestamp, original.key, original.value));
      EXPECT_EQ(kept[i].headers.at(0).value, "1");
    }
  }
}

TEST(BatchPacker, GapsOfBillionsAndTimesOfTheLogGetBatchesOfTheirOwn) {
  constexpr int64_t far = 5'000'000'000;
  BatchPacker packer(3, 1000);
  for (const int64_t offset : {int64_t{7}, int64_t{8}, far}) {
    Bytes batch = write_batch(numbered_records(1));
    stamp_batch(batch, offset);
    place_batch(batch.data(), offset, 1);
    const RecordBatch header = read_batch_header(batch).value();
    RecordReader reader(header, batch);
    packer.add(header, *reader.next().value());
  }
  packer.finish(2 * far);
  const BatchPacker::Packed packed = packer.take();
  EXPECT_EQ(packed.latest_ms, far);
  const std::vector<Record> kept = unpack(packed.batches, 3, 2 * far);
  ASSERT_EQ(kept.size(), 3u);
  for (const Record& record : kept) EXPECT_EQ(record.timestamp, record.offset);
}

TEST(BatchPacker, ClipsABatch) {
  const Bytes batch = write_batch(numbered_records(10), Compression::lz4);
  const Bytes clipped = clip_batch(read_batch_header(batch).value(), batch, 7).value();
  EXPECT_EQ(unpack(clipped, 7, 10).at(0).key, "7");
}

TEST(RecordReader, RefusesABatchThatIsCut) {
  const Bytes batch = write_batch(numbered_records(1));
  for (size_t size = record_batch_header_bytes; size < batch.size(); ++size) {
    Bytes shorter = batch.substr(0, size);
    number_batch(shorter, no_producer, -1, -1);
    EXPECT_FALSE(RecordReader(read_batch_header(shorter).value(), shorter).next()) << size;
  }
}

}  // namespace batch_packer_test
}  // namespace asterism::kafka
