// For tests: peers on simulated machines, with blocks in memory.
#pragma once

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"
#include "services/content/ipld/test_blocks.h"
#include "services/content/peers/peers.h"

namespace asterism::content {

/// A record is its sequence number as one digit, and valid if that is all.
class TestContent final : public LocalContent {
 public:
  explicit TestContent(std::string_view name) : key(sha256(name)) {}

  Task<Result<PrivateKey>> identity() override { co_return key; }
  Task<Result<std::vector<std::optional<uint32_t>>>> sizes(std::vector<Cid> cids) override {
    while (is_stalled) co_await sleep_for(1s);
    if (failures > 0) {
      --failures;
      co_return fail(ErrorCode::unavailable, "no leader");
    }
    std::vector<std::optional<uint32_t>> found;
    for (const Cid& cid : cids) {
      const auto block = blocks.blocks.find(cid.hash);
      found.push_back(block != blocks.blocks.end() ? std::optional<uint32_t>(block->second.size()) : std::nullopt);
    }
    co_return found;
  }
  std::unique_ptr<BlockSource> open() override { return std::make_unique<Source>(blocks); }
  std::vector<PeerAddress> siblings() override { return other_nodes; }
  Task<Result<std::optional<Bytes>>> record(PeerId) override { co_return own_record; }
  Result<uint64_t> check_record(const PeerId&, BytesView record) override {
    if (record.size() != 1) return fail(ErrorCode::invalid_argument, "the record is not valid");
    return static_cast<uint64_t>(record[0] - '0');
  }

  PrivateKey key;
  TestBlocks blocks;
  std::vector<PeerAddress> other_nodes;
  std::optional<Bytes> own_record;
  bool is_stalled = false;
  int failures = 0;

 private:
  struct Source final : BlockSource {
    explicit Source(TestBlocks& all) : blocks(all) {}
    Task<Result<Bytes>> get(Cid cid) override { return blocks.get(std::move(cid)); }
    void expect(std::vector<Cid>) override {}
    Task<Result<Unfolded>> measure(Cid root) override { return blocks.measure(std::move(root)); }

    TestBlocks& blocks;
  };
};

struct TestPeer {
  static constexpr uint16_t port = 4001;

  explicit TestPeer(sim::Machine& own) : machine(own), content(own.host()) {
    machine.start();
    start();
  }
  void start() {
    const PeersPorts ports{.executor = machine.executor(),
                           .random = machine.random(),
                           .network = machine.network(),
                           .compute = machine.compute()};
    peers = std::make_unique<Peers>(ports, content, defects);
    const Status listens = peers->listen(machine.address(port), machine.address(port));
    ASSERT(listens);
  }
  PeerId id() const { return PeerId::of(content.key.public_key()); }
  Multiaddr address() const { return Multiaddr::of(machine.address(port), id()); }
  PeerAddress location() const { return {.id = id(), .addresses = {Multiaddr::of(machine.address(port))}}; }
  const PeersCounters& counters() const { return peers->counters(); }

  sim::Machine& machine;
  TestContent content;
  Defects defects;
  std::unique_ptr<Peers> peers;
};

class TestSwarm {
 public:
  explicit TestSwarm(uint64_t seed = 1) : simulation(seed) {}

  TestPeer& add() { return peers_.emplace_back(simulation.add_machine({})); }

  template <class T>
  T run(TestPeer& at, Task<T> task) {
    struct Ignored final : Ready {
      void run() override {}
    } at_end;
    task.start(at.machine.executor(), at_end);
    const bool has_ended = task.done() || simulation.run_until([&] { return task.done(); }, 1h);
    ASSERT(has_ended);
    return task.take();
  }

  /// Both sides have identified the other afterwards.
  void connect(TestPeer& from, TestPeer& to) {
    const Result<PeerId> id = run(from, from.peers->connect(to.address()));
    ASSERT(id && *id == to.id());
    simulation.run_for(10ms);
  }

  Result<Bytes> fetch(TestPeer& at, const Cid& cid) {
    Want want = at.peers->want(cid);
    return run(at, want.get());
  }

  sim::Simulation simulation;

 private:
  std::deque<TestPeer> peers_;
};

}  // namespace asterism::content
