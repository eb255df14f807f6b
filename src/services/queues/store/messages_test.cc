#include "services/queues/store/messages.h"

#include <gtest/gtest.h>

#include <random>

#include "engine/storage/state_store.h"

namespace asterism::queues::messages_test {

static_assert(Messages::pack_bytes >= StateStore::blob_bytes_min, "compactions would write packs again");

/// Counts the reads of packs, and refuses an add() of a key that it has.
struct CheckedMap final : InMemoryMap {
  Result<std::optional<Bytes>> get(BytesView at) const override {
    pack_reads += at.starts_with(key::pack_content);
    return InMemoryMap::get(at);
  }
  Status add(BytesView at, Bytes value) override {
    EXPECT_FALSE(InMemoryMap::get(at).value());
    return write(at, std::move(value));
  }
  size_t bytes() const {
    size_t sum = 0;
    (void)scan("", "\xff", [&](BytesView, BytesView value) { return (sum += value.size()) > 0; });
    return sum;
  }

  mutable size_t pack_reads = 0;
};

/// Lanes of two queues.
struct Backlog {
  void append(Messages::Position lane, size_t bytes) {
    Tail& tail = tails[lane];
    const Messages::Position position = lane.at(tail.end++);
    model[position] = fmt::format("{} {} {:x<{}}", lane.queue, position.sequence, "", bytes);
    ASSERT_TRUE(messages.add(position, model[position]));
    tail.bytes += bytes;
    if (tail.bytes < Messages::pack_bytes) return;
    ASSERT_TRUE(messages.pack(lane.at(tail.unpacked_from), tail.end));
    tail = {.unpacked_from = tail.end, .end = tail.end};
  }
  void erase(Messages::Position position) {
    ASSERT_TRUE(messages.erase(position));
    model.erase(position);
  }

  struct Tail {
    uint64_t unpacked_from = 0, end = 0, bytes = 0;
  };
  CheckedMap map;
  Messages messages{map};
  std::map<Messages::Position, Tail> tails;
  std::map<Messages::Position, Bytes> model;
};

TEST(QueueMessages, AgreeWithAModelWhateverIsPackedAndDeleted) {
  using Listed = std::vector<std::pair<uint64_t, Bytes>>;
  for (uint32_t seed = 1; seed <= 8; ++seed) {
    std::mt19937 random(seed);
    Backlog backlog;
    for (uint32_t step = 0; step < 3000; ++step) {
      const Messages::Position lane{.queue = 1 + random() % 2, .priority = static_cast<uint8_t>(random() % 2)};
      const Messages::Position some = lane.at(random() % (backlog.tails[lane].end + 2));
      if (random() % 100 < (step < 2000 ? 70 : 10))
        backlog.append(lane, random() % 8000);
      else if (const auto next = backlog.model.lower_bound(seed % 2 == 0 ? some : lane); next != backlog.model.end())
        backlog.erase(next->first);
      if (random() % 200 == 0) backlog.messages.forget();

      const auto modelled = backlog.model.find(some);
      ASSERT_EQ(backlog.messages.find(some).value(),
                modelled != backlog.model.end() ? std::optional(modelled->second) : std::nullopt);
      Listed expected, listed;
      const auto end = backlog.model.upper_bound(lane.at(UINT64_MAX));
      for (auto each = backlog.model.lower_bound(some); each != end && expected.size() < 12; ++each)
        expected.emplace_back(each->first.sequence, each->second);
      ASSERT_TRUE(backlog.messages.scan(some, [&](uint64_t sequence, BytesView value) {
        listed.emplace_back(sequence, value);
        return listed.size() < 12;
      }));
      ASSERT_TRUE(listed == expected) << "seed " << seed << ", step " << step;
    }
    while (!backlog.model.empty()) backlog.erase(backlog.model.begin()->first);
    EXPECT_EQ(backlog.map.size(), 0u);
  }
}

TEST(QueueMessages, ADrainReadsEachPackOnce) {
  constexpr size_t count = 3200, bytes = Messages::pack_bytes / 32;
  Backlog backlog;
  for (size_t i = 0; i < count; ++i) backlog.append({.queue = 1}, bytes);
  EXPECT_EQ(backlog.map.size(), 2 * count / 32);
  for (uint64_t sequence = 0; sequence < count; ++sequence) {
    ASSERT_TRUE(backlog.messages.get({.queue = 1, .sequence = sequence}));
    backlog.erase({.queue = 1, .sequence = sequence});
  }
  EXPECT_EQ(backlog.map.pack_reads, count / 32);
}

TEST(QueueMessages, ThoseThatStayBehindKeepLittleDisk) {
  constexpr size_t count = 3200, bytes = Messages::pack_bytes / 32, kept_one_in = 30;
  for (const bool is_backward : {false, true}) {
    Backlog backlog;
    for (size_t i = 0; i < count; ++i) backlog.append({.queue = 1}, bytes);
    for (uint64_t i = 0; i < count; ++i)
      if (i % kept_one_in != 0) backlog.erase({.queue = 1, .sequence = is_backward ? count - 1 - i : i});
    EXPECT_LT(backlog.map.bytes(), 2 * bytes * count / kept_one_in);
  }
}

}  // namespace asterism::queues::messages_test
