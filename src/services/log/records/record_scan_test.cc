#include "services/log/records/record_scan.h"

#include <gtest/gtest.h>

namespace asterism::kafka {
namespace record_scan_test {

constexpr std::array codecs{Compression::none, Compression::gzip, Compression::snappy, Compression::lz4,
                            Compression::zstd};

std::vector<Record> some_records() {
  return {{0, 1000, "key", "value", {{"header", "1"}, {"empty", std::nullopt}}},
          {0, 990, std::nullopt, Bytes(100'000, 'x'), {}},
          {0, 2000, "", std::nullopt, {}}};
}

/// Its error, or none.
std::optional<ErrorCode> scan(RecordScan& scan) {
  while (true) {
    const auto more = scan.step();
    if (!more) return more.error().code;
    if (!*more) return std::nullopt;
  }
}
std::optional<ErrorCode> scan(BytesView batch, size_t bytes_max = records_bytes_max) {
  RecordScan all(read_batch_header(batch).value(), batch, bytes_max);
  return scan(all);
}

TEST(RecordScan, TakesWhatClientsWrite) {
  for (const Compression codec : codecs) EXPECT_EQ(scan(write_batch(some_records(), codec)), std::nullopt);
}

// Where it finds nothing wrong, consumers read as many records as the batch says.
TEST(RecordScan, FindsWhatConsumersCannotRead) {
  const Bytes batch = write_batch({{0, 1, "k", "v", {{"h", "1"}}}, {0, 2, "k", std::nullopt, {}}});
  size_t refused = 0;
  for (size_t at = record_batch_header_bytes; at < batch.size(); ++at)
    for (int value = 0; value < 256; ++value) {
      Bytes other = batch;
      other[at] = static_cast<char>(value);
      number_batch(other, no_producer, -1, -1);
      if (scan(other))
        ++refused;
      else
        EXPECT_TRUE(read_records(other)) << at << ": " << value;
    }
  EXPECT_GT(refused, 1000u);
  for (size_t size = record_batch_header_bytes; size < batch.size(); ++size) {
    Bytes shorter = batch.substr(0, size);
    number_batch(shorter, no_producer, -1, -1);
    EXPECT_EQ(scan(shorter), ErrorCode::corrupt) << size;
  }
  Bytes longer = batch + Bytes(1, '\0');
  number_batch(longer, no_producer, -1, -1);
  EXPECT_EQ(scan(longer), ErrorCode::corrupt);
}

TEST(RecordScan, FindsTimes) {
  for (const Compression codec : codecs) {
    Bytes batch = write_batch(some_records(), codec);
    place_batch(batch.data(), 40, 7);
    RecordScan all(read_batch_header(batch).value(), batch);
    all.look_for(1001, 0);
    EXPECT_EQ(scan(all), std::nullopt);
    ASSERT_TRUE(all.found());
    EXPECT_EQ(all.found()->offset, 42);
    EXPECT_EQ(all.found()->timestamp, 2000);
  }
}

TEST(RecordScan, StopsAtItsLimit) {
  const std::vector<Record> records{{0, 1, std::nullopt, Bytes(10 << 20, 'a'), {}}};
  for (const Compression codec : codecs) {
    const Bytes batch = write_batch(records, codec);
    EXPECT_EQ(scan(batch, 1 << 20), ErrorCode::too_large);
    EXPECT_EQ(scan(batch, 11 << 20), std::nullopt);
  }
}

TEST(RecordScan, SamplesAreShortened) {
  std::vector<Record> records(5, Record{0, 7, std::nullopt, Bytes(200'000, 'v'), {}});
  records[2].key = "key";
  records[2].headers.assign(20, {Bytes(300, 'h'), std::nullopt});
  const Bytes batch = write_batch(records, Compression::gzip);
  RecordScan scan(read_batch_header(batch).value(), batch);
  scan.sample(1, 2);
  while (!scan.found()) ASSERT_TRUE(scan.step().value());
  ASSERT_EQ(scan.samples().size(), 2u);
  EXPECT_EQ(scan.samples()[0].key.size, -1);
  const RecordScan::Sample& sample = scan.samples()[1];
  EXPECT_EQ(sample.place.offset, 2);
  EXPECT_EQ(sample.key.begin, "key");
  EXPECT_EQ(sample.value.size, 200'000);
  EXPECT_EQ(sample.value.begin, Bytes(RecordScan::sample_bytes_max, 'v'));
  EXPECT_EQ(sample.headers_in_all, 20);
  ASSERT_EQ(sample.headers.size(), RecordScan::sample_headers_max);
  EXPECT_EQ(sample.headers.back().first.begin, Bytes(RecordScan::sample_header_bytes_max, 'h'));
  EXPECT_EQ(sample.headers.back().second.size, -1);
}

}  // namespace record_scan_test
}  // namespace asterism::kafka
