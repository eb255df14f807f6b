#include "engine/runtime/datagrams.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "engine/runtime/sim/machine.h"

namespace asterism {
namespace serve_datagrams_test {

/// Gives what a test has queued, and counts how often it was waited for.
struct ScriptedSocket final : DatagramSocket {
  explicit ScriptedSocket(sim::Machine& on) : machine(on) {}
  Status send(const Address&, BytesView) override { return {}; }
  Address local_address() const override { return {}; }
  void receive(Callback<Datagram> done) override {
    ++waits;
    if (broken)
      machine.complete([done = std::move(done)]() mutable { done(fail(ErrorCode::io, "planted")); });
    else if (auto first = try_receive())
      machine.complete([done = std::move(done), first]() mutable { done(*first); });
    else
      waiting = std::move(done);
  }
  std::optional<Datagram> try_receive() override {
    if (broken || queued.empty()) return std::nullopt;
    Datagram first{.from = {}, .bytes = std::move(queued.front())};
    queued.pop_front();
    return first;
  }

  sim::Machine& machine;
  std::deque<Bytes> queued;
  Callback<Datagram> waiting;
  bool broken = false;
  int waits = 0;
};

struct ServeDatagrams : testing::Test {
  ServeDatagrams() { machine.start(); }
  ~ServeDatagrams() override { machine.crash(sim::Crash::kill); }

  sim::Simulation simulation{1};
  sim::Machine& machine = simulation.add_machine({});
  ScriptedSocket socket{machine};
  Bytes taken;
};

TEST_F(ServeDatagrams, AFloodGivesTheEventLoopATurnAfter32) {
  socket.queued.assign(100, "x");
  std::map<int, int> taken_by_turn;
  machine.spawn(serve_datagrams(socket, [&](const Datagram&) { ++taken_by_turn[socket.waits]; }));
  simulation.run_for(1s);
  EXPECT_EQ(taken_by_turn, (std::map<int, int>{{0, 31}, {1, 32}, {2, 32}, {3, 5}}));
}

TEST_F(ServeDatagrams, ABrokenSocketIsTriedAgainAfterAPause) {
  socket.broken = true;
  socket.queued = {"a", "b"};
  machine.spawn(serve_datagrams(socket, [&](const Datagram& datagram) { taken += datagram.bytes; }));
  simulation.run_for(950ms);
  EXPECT_EQ(socket.waits, 10);
  socket.broken = false;
  simulation.run_for(100ms);
  EXPECT_EQ(taken, "ab");
}

TEST_F(ServeDatagrams, TheNextDatagramWaitsForTheTaskOfTheOneBefore) {
  socket.queued = {"a", "b", "c"};
  machine.spawn(serve_datagrams(socket, [&](Datagram datagram) -> Task<void> {
    taken += datagram.bytes;
    co_await sleep_for(1s);
    taken += ".";
  }));
  simulation.run_for(1500ms);
  EXPECT_EQ(taken, "a.b");
  EXPECT_EQ(socket.queued.size(), 1u);
}

}  // namespace serve_datagrams_test
}  // namespace asterism
