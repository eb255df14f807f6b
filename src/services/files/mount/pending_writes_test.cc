#include "services/files/mount/pending_writes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace asterism {
namespace pending_writes_test {

/// A file as a plain text, and which of its bytes were written.
struct Model {
  Bytes bytes = Bytes(300, '\0');
  std::vector<bool> written = std::vector<bool>(300);

  void write(uint64_t offset, const Bytes& more) {
    for (size_t i = 0; i < more.size(); ++i) {
      bytes[offset + i] = more[i];
      written[offset + i] = true;
    }
  }
};

void expect_same(const PendingWrites& pending, const Model& model) {
  uint64_t bytes = 0, end = 0;
  for (const auto& [offset, range] : pending.ranges()) {
    ASSERT_FALSE(range.empty());
    if (bytes > 0) ASSERT_GT(offset, end) << "ranges touch one another";
    for (size_t i = 0; i < range.size(); ++i) {
      ASSERT_TRUE(model.written[offset + i]);
      ASSERT_EQ(range[i], model.bytes[offset + i]);
    }
    bytes += range.size();
    end = offset + range.size();
  }
  EXPECT_EQ(bytes, static_cast<uint64_t>(std::ranges::count(model.written, true)));
  EXPECT_EQ(pending.bytes(), bytes);
  EXPECT_EQ(pending.end(), end);
}

TEST(PendingWrites, AreWhatWasWrittenLast) {
  std::mt19937 random(7);
  for (int run = 0; run < 200; ++run) {
    PendingWrites pending;
    Model model;
    for (int i = 0; i < 20; ++i) {
      const uint64_t offset = random() % 200;
      const Bytes bytes(1 + random() % 60, static_cast<char>('a' + i));
      if (random() % 8 == 0) {  // what is taken and the rest are all of it
        const PendingWrites taken = pending.take(1 + random() % 3, 1 + random() % 100);
        EXPECT_LE(taken.bytes(), 100u);
        for (const auto& [begin, range] : taken.ranges()) pending.write(begin, range);
      }
      pending.write(offset, bytes);
      model.write(offset, bytes);
      expect_same(pending, model);
      const uint64_t at = random() % 250, size = 1 + random() % 50;
      const auto found = pending.read(at, size);
      const auto begin = model.written.begin() + static_cast<ptrdiff_t>(at);
      const auto written = std::count(begin, begin + static_cast<ptrdiff_t>(size), true);
      EXPECT_EQ(found.has_value(), written == static_cast<ptrdiff_t>(size));
      if (found) EXPECT_EQ(*found, model.bytes.substr(at, size));
      EXPECT_EQ(pending.touches(at, size), written > 0);
    }
  }
}

}  // namespace pending_writes_test
}  // namespace asterism
