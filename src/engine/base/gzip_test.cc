#include "engine/base/gzip.h"

#include <gtest/gtest.h>

#include "engine/base/decompressor.h"

namespace asterism {
namespace gzip_test {

TEST(Gzip, BringsBackWhatWasPacked) {
  for (const size_t size : {size_t{0}, size_t{1}, size_t{256 << 10}, size_t{1'000'000}}) {
    const Bytes plain(size, 'a');
    const Bytes packed = gzip(plain);
    EXPECT_EQ(gunzip(packed, size), plain);
    if (size > 0) {
      EXPECT_EQ(gunzip(packed, size - 1).error().code, ErrorCode::too_large);
    }
  }
}

TEST(Gzip, ReadsWhatItsProgramWrites) {
  // printf hello | gzip -n
  Bytes packed;
  ASSERT_TRUE(from_hex("1f8b0800000000000003cb48cdc9c9070086a6103605000000", packed));
  EXPECT_EQ(gunzip(packed, 5), "hello");
}

TEST(Gzip, ZerosMayFollowEachMember) {
  const Bytes file = gzip("a") + Bytes(3, '\0') + gzip("b") + Bytes(512, '\0');
  const auto decompressor = Decompressor::create(Decompressor::Format::gzip);
  Bytes plain, room(16, '\0');
  for (BytesView rest = file; !rest.empty();) plain += decompressor->read(rest, room).value();
  EXPECT_EQ(plain, "ab");
  EXPECT_TRUE(decompressor->is_between_streams());
}

TEST(Gzip, RefusesWhatIsMalformedOrIncomplete) {
  const Bytes packed = gzip("hello");
  for (const Bytes& bad : {Bytes(), Bytes(20, '\0'), Bytes("hello"), packed.substr(0, packed.size() - 1)})
    EXPECT_EQ(gunzip(bad, 100).error().code, ErrorCode::corrupt);
}

}  // namespace gzip_test
}  // namespace asterism
