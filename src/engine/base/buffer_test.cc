#include "engine/base/buffer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "engine/base/hash.h"
#include "engine/base/receive_buffer.h"

namespace asterism {
namespace buffer_test {

TEST(Buffer, SlicesOutliveTheirBufferAndCopyNothing) {
  Bytes bytes(1000, 'a');
  bytes[600] = 'b';
  const char* const begin = bytes.data();
  Buffer slice, most, little;
  {
    const Buffer whole = std::move(bytes);
    slice = whole.slice(599, 3);
    most = whole.keep(whole.view().substr(500));
    little = whole.keep(whole.view().substr(501));
  }
  EXPECT_EQ(slice.view(), "aba");
  EXPECT_EQ(slice.data(), begin + 599);
  EXPECT_EQ(most.data(), begin + 500);
  EXPECT_NE(little.data(), begin + 501);
  EXPECT_EQ(little.view(), most.view().substr(1));
  EXPECT_TRUE(slice.slice(3).empty());
}

TEST(Buffer, BlocksReturnToThePoolWithTheirLastSlice) {
  Buffer block = pooled_bytes(300'000);
  const char* const begin = block.data();
  Buffer slice = std::exchange(block, {}).slice(7, 1);
  EXPECT_NE(pooled_bytes(300'000).data(), begin);
  slice = {};
  EXPECT_NE(pooled_bytes(100'000).data(), begin) << "far too large for that";
  const Bytes again = pooled_bytes(290'000);
  EXPECT_EQ(again.data(), begin);
  EXPECT_EQ(again.size(), 290'000u);
}

TEST(Buffer, ThePoolIsBounded) {
  constexpr size_t size = 1 << 20, count = 3 * pooled_bytes_max / size, spare = 8 << 10;
  // Pooled blocks are told from new ones by their capacity, which is larger than a new one of the second size has.
  Buffers blocks;
  for (size_t i = 0; i < count; ++i) blocks.emplace_back(pooled_bytes(size));
  blocks.clear();
  std::vector<Bytes> taken;
  for (size_t i = 0; i < count; ++i) taken.push_back(pooled_bytes(size - 4 * spare));
  EXPECT_EQ(static_cast<size_t>(std::ranges::count(taken, size, &Bytes::capacity)), pooled_bytes_max / size);
}

TEST(BufferWriter, SharesLargePayloadsAndHashesLikeTheWhole) {
  const Buffer large = Bytes(50'000, 'L');
  BufferWriter out;
  out.tail() += "head";
  out.add("small");
  out.add(large);
  out.add(large);
  out.tail() += "end";
  EXPECT_EQ(out.size(), 100'012u);
  const Buffers pieces = out.take();
  ASSERT_EQ(pieces.size(), 4u);
  EXPECT_EQ(pieces[2].data(), large.data());
  EXPECT_EQ(joined(pieces), "headsmall" + Bytes(100'000, 'L') + "end");
  for (const uint64_t seed : {0, 7}) {
    EXPECT_EQ(xxh3(pieces, seed), xxh3(joined(pieces), seed));
    EXPECT_EQ(xxh3(Buffers{"a", "", "bc"}, seed), xxh3("abc", seed));
  }
  EXPECT_EQ(out.size(), 0u);
}

TEST(ReceiveBuffer, YieldsEveryMessageHoweverTheStreamIsCut) {
  std::mt19937 random(1);
  std::vector<Bytes> bodies;
  Bytes wire;
  for (int i = 0; i < 300; ++i) {
    Bytes& body = bodies.emplace_back(random() % (random() % 2 == 0 ? 100 : 200'000), '\0');
    for (size_t at = 0; at < body.size(); at += 97) body[at] = static_cast<char>(random());
    ByteWriter(wire).u32_be(static_cast<uint32_t>(body.size()));
    wire += body;
  }
  ReceiveBuffer in;
  ByteReader stream(wire);
  size_t filled = 0;
  for (const Bytes& expected : bodies) {
    std::optional<Bytes> body;
    const char* block = nullptr;
    while (in.view().size() < 4 || !(body = in.take(4, load_big_endian<uint32_t>(in.view().data())))) {
      if (auto begun = in.begin_body()) {
        stream.raw(begun->bytes.size() - begun->filled).copy(begun->bytes.data() + begun->filled, SIZE_MAX);
        block = begun->bytes.data();
        in.feed_body(std::move(begun->bytes));
        ++filled;
      } else {
        in.feed(
            Bytes(stream.raw(std::min(stream.remaining(), 1 + random() % in.read_bytes(random() % 2 ? 6 : 90'000)))));
      }
    }
    ASSERT_TRUE(*body == expected);
    if (block != nullptr) EXPECT_EQ(body->data(), block);
  }
  EXPECT_GT(filled, 50u);
  EXPECT_EQ(in.received(), wire.size());
}

TEST(ReceiveBuffer, ALengthAloneAllocatesNothing) {
  ReceiveBuffer in;
  in.feed(Bytes(1000, 'x'));
  EXPECT_FALSE(in.take(4, 100 << 20));
  EXPECT_FALSE(in.begin_body());
}

}  // namespace buffer_test
}  // namespace asterism
