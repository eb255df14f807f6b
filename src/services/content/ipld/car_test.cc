#include "services/content/ipld/car.h"

#include <gtest/gtest.h>

#include "services/content/ipld/car_import.h"
#include "services/content/ipld/test_blocks.h"
#include "services/content/ipld/test_machine.h"

namespace asterism::content::car_test {

struct CarTest : testing::Test {
  Bytes car_of(const std::vector<Bytes>& contents) {
    Bytes car = car_header({root});
    for (const Bytes& content : contents) append_car_block(car, Cid::of(codec::raw, content), content);
    return car;
  }

  static Bytes version_2(const Bytes& data, size_t padding) {
    Bytes car = "\x0a\xa1\x67version\x02" + Bytes(16, '\0');
    ByteWriter out(car);
    out.u64_le(51 + padding);
    out.u64_le(data.size());
    out.u64_le(51 + padding + data.size());
    return car + Bytes(padding, '\0') + data + "an index";
  }

  Result<ImportedCar> load(BytesView car, size_t piece_bytes = 100'000) {
    const auto next_piece = [&] {
      const BytesView piece = car.substr(0, piece_bytes);
      car.remove_prefix(piece.size());
      return finished(Result<Bytes>(piece));
    };
    return machine.run(import_car(next_piece, blocks, machine.compute()));
  }

  TestMachine machine;
  TestBlocks blocks;
  const Cid root = Cid::of(codec::raw, "root");
};

TEST_F(CarTest, ReadsBothVersionsInAnyPieces) {
  const Bytes car = car_of({"root", "", Bytes(300, 'x')});
  for (const Bytes& input : {car, version_2(car, 0), version_2(car, 9)}) {
    for (const size_t piece_bytes : {1, 7, 1000}) {
      const ImportedCar summary = load(input, piece_bytes).value();
      EXPECT_EQ(summary.roots, std::vector{root});
      EXPECT_EQ(summary.blocks, 3u);
      EXPECT_EQ(summary.bytes, 304u);
    }
  }
  EXPECT_EQ(blocks.find(root).value(), "root");
}

TEST_F(CarTest, NoticesEveryCutButBetweenBlocksOfVersion1) {
  const Bytes car = car_of({Bytes(200, 'x')}), wrapped = version_2(car, 3);
  for (size_t size = 0; size < car.size(); ++size)
    EXPECT_EQ(load(car.substr(0, size)).has_value(), size == car_of({}).size()) << size;
  for (size_t size = 0; size < 54 + car.size(); ++size) EXPECT_FALSE(load(wrapped.substr(0, size))) << size;
}

TEST_F(CarTest, VerifiesManyBatchesInOrderAndNeverStoresAWrongBlock) {
  std::vector<Bytes> contents;
  std::vector<Cid> cids;
  for (char letter = 'a'; letter <= 'q'; ++letter) {
    contents.emplace_back(300'000, letter);
    cids.push_back(Cid::of(codec::raw, contents.back()));
  }
  Bytes car = car_of(contents);
  ASSERT_TRUE(load(car));
  EXPECT_EQ(blocks.writes, cids);
  blocks.blocks.clear();
  car[car.find("kkkkkkkk") + 100] = '?';
  EXPECT_EQ(load(car).error().code, ErrorCode::corrupt);
  EXPECT_FALSE(blocks.find(cids['k' - 'a']));
}

TEST_F(CarTest, RefusesWrongHeadersAndLengths) {
  EXPECT_EQ(load("\x0a\xa1\x67version\x03").error().code, ErrorCode::unsupported);
  EXPECT_EQ(load(version_2(version_2(car_of({}), 0), 0)).error().code, ErrorCode::unsupported);
  EXPECT_EQ(load("\x01\x01").error().code, ErrorCode::corrupt);
  EXPECT_EQ(load(car_of({}) + '\0').error().code, ErrorCode::corrupt);
  EXPECT_EQ(load(car_of({}) + Bytes(20, '\xff')).error().code, ErrorCode::corrupt);
  EXPECT_EQ(load(car_of({}) + "\xff\xff\xff\x7f").error().code, ErrorCode::too_large);
  EXPECT_EQ(load(car_of({Bytes(block_bytes_max + 1, 'x')})).error().code, ErrorCode::too_large);
  EXPECT_TRUE(load(car_of({Bytes(block_bytes_max, 'x')})));
}

}  // namespace asterism::content::car_test
