#include "services/ledgers/bitcoin/rpc/forms.h"

#include <gtest/gtest.h>

#include <cstring>

#include "services/ledgers/bitcoin/test_wallet.h"

namespace asterism::bitcoin::rpc {
namespace forms_test {

/// Overwrites what is freed, so that reading it shows.
struct WipedMemory final : boost::json::memory_resource {
  void* do_allocate(size_t bytes, size_t alignment) override { return arena.allocate(bytes, alignment); }
  void do_deallocate(void* freed, size_t bytes, size_t) override { std::memset(freed, 0, bytes); }
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }

  boost::json::monotonic_resource arena;
};

TEST(Forms, APlaceHasBothTimesWheneverItsObjectGrows) {
  TestClock clock;
  InMemoryMap map;
  const auto chain = Blockchain::open(map, clock).value();
  for (size_t room = 1; room <= 4; ++room) {
    WipedMemory memory;
    boost::json::object json(room, &memory);
    add_place(json, *chain, chain->tip());
    EXPECT_EQ(json.at("blocktime"), Json(chain->tip().block.header.time_s)) << room;
    EXPECT_EQ(json.at("time"), json.at("blocktime")) << room;
  }
}

}  // namespace forms_test
}  // namespace asterism::bitcoin::rpc
