#include "services/swarms/peer/session.h"

#include <gtest/gtest.h>

#include "engine/runtime/io.h"
#include "engine/runtime/sim/machine.h"
#include "services/swarms/peer/maker.h"
#include "services/swarms/simulation/simulated_store.h"

namespace asterism::swarms {
namespace {

constexpr uint16_t peer_port = 6889, dht_port = 6881;

struct SimulatedPeer final : sim::Process {
  explicit SimulatedPeer(sim::Machine& on)
      : machine(on), session({on.executor(), on.random(), on.network(), on.datagrams(), on.compute()}) {
    EXPECT_TRUE(session.listen(address()));
  }
  Address address() const { return machine.address(peer_port); }

  sim::Machine& machine;
  Session session;
  std::shared_ptr<SimulatedStore> store = std::make_shared<SimulatedStore>();
  Torrent* torrent = nullptr;
};

class Swarm : public testing::Test {
 protected:
  SimulatedPeer& add_peer() {
    sim::Machine& machine = simulation_.add_machine({.name = std::to_string(simulation_.machine_count())});
    machine.set_process([](sim::Machine& on) { return std::make_unique<SimulatedPeer>(on); });
    machine.start();
    return static_cast<SimulatedPeer&>(*machine.process());
  }
  template <class T>
  T finish(SimulatedPeer& peer, Task<T> task) {
    std::optional<T> result;
    peer.machine.spawn([](Task<T> from, std::optional<T>& to) -> Task<void> { to = co_await std::move(from); }(
                                                                  std::move(task), result));
    EXPECT_TRUE(simulation_.run_until([&] { return result.has_value(); }, 10min));
    return std::move(result).value();
  }
  /// Seeds a directory whose files begin and end within pieces.
  SimulatedPeer& add_seed(MakeOptions options = {}, uint64_t upload_rate = 0) {
    sim::SeededRandom random(7);
    files_ = {{"d/a", random_bytes(random, 200'001)},
              {"d/empty", ""},
              {"d/sub/b", random_bytes(random, 9)},
              {"d/sub/c", random_bytes(random, 100'000)}};
    options.piece_bytes = uint64_t{2} * block_bytes;
    return seed_files(std::move(options), upload_rate);
  }
  /// Seeds `files_`, which lie in the directory "d".
  SimulatedPeer& seed_files(MakeOptions options, uint64_t upload_rate = 0) {
    SimulatedPeer& seed = add_peer();
    seed.store->files = files_;
    seed.store->stamp = 1;
    options.name = "d";
    MakeProgress progress;
    Made made = finish(seed, make_torrent(*seed.store, seed.machine.compute(), options, progress)).value();
    metainfo_ = std::make_shared<const Metainfo>(std::move(made.metainfo));
    seed.torrent = &seed.session.add({.link = metainfo_->link,
                                      .metainfo = metainfo_,
                                      .store = seed.store,
                                      .complete = true,
                                      .stamps = made.stamps,
                                      .upload_rate = upload_rate});
    return seed;
  }
  SimulatedPeer& fetch(SimulatedPeer& peer, std::vector<Address> from, TorrentOptions options = {}) {
    options.link = metainfo_->link;
    options.link.peers = std::move(from);
    options.store = peer.store;
    peer.torrent = &peer.session.add(std::move(options));
    return peer;
  }
  Status completion(SimulatedPeer& peer) { return finish(peer, peer.torrent->completion()); }
  /// Sends a handshake and these bytes, reads or not, and returns when the connection is closed.
  Duration time_until_dropped(SimulatedPeer& victim, Bytes bytes) {
    const Instant begun = simulation_.now();
    SimulatedPeer& from = add_peer();
    const Bytes hello = Handshake{metainfo_->link.id(), Bytes(20, static_cast<char>(from.machine.index()))}.encode();
    finish(from, [](Network& network, Address to, Bytes all) -> Task<bool> {
      const auto stream = co_await connect(network, to);
      (void)co_await write(**stream, std::move(all));
      while (!(co_await read(**stream, 1 << 16)).value_or("").empty()) {
      }
      co_return true;
    }(from.machine.network(), victim.address(), hello + bytes));
    return simulation_.now() - begun;
  }
  static Bytes messages(const PeerMessage& message, size_t count = 1) {
    Bytes bytes;
    while (count-- > 0) append_message(bytes, message);
    return bytes;
  }

  sim::Simulation simulation_{1};
  std::map<std::string, Bytes> files_;
  std::shared_ptr<const Metainfo> metainfo_;
};

TEST_F(Swarm, AMagnetLinkOfEachFormatBringsTheFiles) {
  for (const char* format : {"v1", "v2", "hybrid"}) {
    SimulatedPeer& seed = add_seed({.format = format});
    SimulatedPeer& leech = fetch(add_peer(), {seed.address()});
    EXPECT_TRUE(completion(leech)) << format;
    EXPECT_TRUE(leech.store->files == files_) << format;
  }
}

TEST_F(Swarm, AHundredPeersFindOneAnotherByTheDhtAndSpareTheSeed) {
  SimulatedPeer& seed = add_seed({}, 100'000);
  const auto join = [&](SimulatedPeer& peer) {
    EXPECT_TRUE(peer.session.join_dht(peer.machine.address(dht_port),
                                      {.seeds = [&] { return std::vector{seed.machine.address(dht_port)}; }}));
  };
  join(seed);
  std::vector<SimulatedPeer*> peers;
  for (int i = 0; i < 100; ++i) join(*peers.emplace_back(&add_peer()));
  for (SimulatedPeer* peer : peers) {
    fetch(*peer, {}, {.metainfo = metainfo_, .upload_rate = 100'000});
    simulation_.run_for(20ms);
  }
  for (SimulatedPeer* peer : peers) {
    ASSERT_TRUE(completion(*peer));
    EXPECT_TRUE(peer->store->files == files_);
  }
  EXPECT_LT(seed.session.context().counters.uploaded, 10 * metainfo_->end);
}

TEST_F(Swarm, PeersAreExchangedUnlessTheTorrentIsPrivate) {
  for (const bool is_private : {false, true}) {
    SimulatedPeer& seed = add_seed({.is_private = is_private}, 20'000);
    SimulatedPeer& first = fetch(add_peer(), {seed.address()}, {.metainfo = metainfo_});
    fetch(add_peer(), {seed.address()}, {.metainfo = metainfo_});
    simulation_.run_for(5s);
    EXPECT_EQ(first.torrent->peers().size(), is_private ? 1 : 2);
  }
}

TEST_F(Swarm, OnlyChosenFilesAreWrittenAndTheRestCanFollow) {
  SimulatedPeer& seed = add_seed();
  SimulatedPeer& leech = fetch(add_peer(), {seed.address()}, {.only = {"sub"}});
  EXPECT_TRUE(completion(leech));
  EXPECT_EQ(leech.store->files.size(), 3);  // with the border piece
  EXPECT_LT(leech.session.context().counters.downloaded, 140'000);
  EXPECT_TRUE(completion(fetch(leech, {seed.address()})));
  EXPECT_TRUE(leech.store->files == files_);
  EXPECT_EQ(completion(fetch(leech, {seed.address()}, {.only = {"su"}})).error().code, ErrorCode::invalid_argument);
}

TEST_F(Swarm, APeerWithSomeFilesServesThemWholeAlsoAfterARestart) {
  SimulatedPeer& partial = fetch(add_peer(), {add_seed().address()}, {.only = {"sub/b"}});
  ASSERT_TRUE(completion(partial));
  for (const bool complete : {true, false}) {
    ASSERT_TRUE(completion(fetch(partial, {}, {.metainfo = metainfo_, .complete = complete, .only = {"sub/b"}})));
    SimulatedPeer& leech = fetch(add_peer(), {partial.address()}, {.only = {"sub/b"}, .keeps_borders = false});
    EXPECT_TRUE(completion(leech));
    EXPECT_EQ(leech.store->files, (std::map<std::string, Bytes>{{"d/sub/b", files_["d/sub/b"]}}));
  }
}

TEST_F(Swarm, PaddingIsNotRequested) {
  for (int i = 0; i < 50; ++i) files_[fmt::format("d/{}", i)] = Bytes(500, 'x');
  SimulatedPeer& leech = fetch(add_peer(), {seed_files({.format = "hybrid"}).address()});
  EXPECT_TRUE(completion(leech));
  EXPECT_EQ(leech.session.context().counters.downloaded, 50 * 500);
  EXPECT_TRUE(leech.store->files == files_);
}

TEST_F(Swarm, ALargeTorrentIsWrittenInRuns) {
  sim::SeededRandom random(7);
  files_["d/large"] = random_bytes(random, size_t{1024} * block_bytes);
  SimulatedPeer& leech = add_peer();
  leech.store->wanted_run_bytes = 64 * block_bytes;
  const MakeOptions options{.piece_bytes = block_bytes};
  EXPECT_TRUE(completion(fetch(leech, {seed_files(options).address(), seed_files(options).address()})));
  EXPECT_EQ(leech.store->writes, 16);
  EXPECT_TRUE(leech.store->files == files_);
}

TEST_F(Swarm, ARepairFetchesOnlyThePiecesThatDiffer) {
  SimulatedPeer& seed = add_seed();
  const Bytes a = files_["d/a"];
  const std::tuple<std::string, Bytes, size_t> cases[] = {{"d/a", Bytes(a).replace(40'000, 5, "wrong"), 1},
                                                          {"d/a", a.substr(0, 170'000), 2},
                                                          {"d/a", a + "more", 0},
                                                          {"d/empty", "not empty", 0},
                                                          {"d/sub/b", "123456789", 1}};
  for (const auto& [path, bytes, pieces] : cases) {
    SimulatedPeer& leech = add_peer();
    leech.store->files = files_;
    leech.store->files[path] = bytes;
    EXPECT_TRUE(completion(fetch(leech, {seed.address()}, {.repairs = true}))) << path;
    EXPECT_EQ(leech.session.context().counters.downloaded, pieces * metainfo_->piece_bytes) << path;
    EXPECT_TRUE(leech.store->files == files_) << path;
  }
}

TEST_F(Swarm, AFetchKeepsToItsRateAndGoesOnWithWhatItHas) {
  SimulatedPeer& seed = add_seed();
  SimulatedPeer& leech = fetch(add_peer(), {seed.address()}, {.download_rate = 30'000});
  simulation_.run_for(5s);
  const uint64_t stored = leech.torrent->status().done, before = leech.session.context().counters.downloaded;
  EXPECT_NEAR(before, 160'000, 30'000);
  EXPECT_TRUE(completion(fetch(leech, {seed.address()})));
  EXPECT_EQ(leech.session.context().counters.downloaded - before, metainfo_->end - stored);
  EXPECT_TRUE(leech.store->files == files_);
}

TEST_F(Swarm, AFileThatExistsIsNotOverwritten) {
  SimulatedPeer& seed = add_seed();
  for (const auto& [path, size] : {std::pair("d/a", 200'001), std::pair("d/a", 5), std::pair("d/sub/b", 9)}) {
    SimulatedPeer& leech = add_peer();
    leech.store->files[path] = Bytes(size, 'x');
    EXPECT_EQ(completion(fetch(leech, {seed.address()})).error().code, ErrorCode::already_exists);
    EXPECT_EQ(leech.store->files[path], Bytes(size, 'x'));
  }
}

TEST_F(Swarm, AChangedFileIsNotServed) {
  SimulatedPeer& seed = add_seed();
  seed.store->files["d/a"][70'000] ^= 1;
  seed.store->stamp = 2;
  SimulatedPeer& leech = fetch(add_peer(), {seed.address()});
  EXPECT_EQ(finish(seed, seed.torrent->failure()).error().code, ErrorCode::corrupt);
  simulation_.run_for(10s);
  EXPECT_EQ(leech.session.context().counters.wrong_pieces, 0);
  EXPECT_FALSE(leech.torrent->is_complete());
}

TEST_F(Swarm, ASeedOfWrongPiecesIsBanned) {
  SimulatedPeer& liar = add_seed({}, 50'000);
  for (auto& [path, bytes] : liar.store->files) std::ranges::fill(bytes, 'x');
  SimulatedPeer& leech = fetch(add_peer(), {liar.address()});
  simulation_.run_for(2min);
  EXPECT_EQ(leech.session.context().counters.wrong_pieces, 1);
  EXPECT_TRUE(leech.torrent->peers().empty());
  leech.torrent->add_peers({add_seed().address()}, false);
  EXPECT_TRUE(completion(leech));
  EXPECT_TRUE(leech.store->files == files_);
}

TEST_F(Swarm, PeersThatFloodOrBreakTheRulesAreDroppedAtOnce) {
  SimulatedPeer& seed = add_seed({}, 50'000);
  const Bytes interested = messages({.id = MessageId::interested}), block(block_bytes, 'x');
  const Bytes hostile[] = {"\x7f\xff\xff\xff",
                           messages({}, 30'000),
                           messages({.id = MessageId::have, .block = {1000}}),
                           messages({.id = MessageId::bitfield, .payload = "too long"}),
                           interested + messages({.id = MessageId::request, .block = {0, 0, 1 << 20}}),
                           interested + messages({.id = MessageId::request, .block = {0, UINT32_MAX, 2}}),
                           interested + messages({.id = MessageId::request, .block = {0, 0, block_bytes}}, 3000),
                           messages({.id = MessageId::piece, .payload = block}, 1100),
                           messages({.id = MessageId::extended, .payload = Bytes(1, '\0') + Bytes(1000, 'l')})};
  for (const Bytes& bytes : hostile) EXPECT_LT(time_until_dropped(seed, bytes), 1s) << &bytes - hostile;
  EXPECT_EQ(seed.session.context().counters.dropped_peers, std::size(hostile));
  EXPECT_TRUE(completion(fetch(add_peer(), {seed.address()})));
}

TEST_F(Swarm, APeerThatSendsNoDataIsDroppedAndItsMemoryFreed) {
  SimulatedPeer& seed = add_seed();
  SimulatedPeer& leech = fetch(add_peer(), {}, {.metainfo = metainfo_});
  const Duration kept =
      time_until_dropped(leech, messages({.id = MessageId::have_all}) + messages({.id = MessageId::unchoke}));
  EXPECT_GE(kept, Peer::answer_limit);
  EXPECT_LT(kept, Peer::answer_limit + 3s);
  simulation_.run_for(1s);
  EXPECT_EQ(leech.session.context().arriving.available(), leech.session.context().arriving_max);
  leech.torrent->add_peers({seed.address()}, false);
  EXPECT_TRUE(completion(leech));
}

TEST_F(Swarm, APeerThatClaimsLargeMetadataAndSendsNoneIsDropped) {
  SimulatedPeer& seed = add_seed();
  SimulatedPeer& leech = fetch(add_peer(), {});
  const Bytes claim = Bytes(1, '\0') + "d1:md11:ut_metadatai1ee13:metadata_sizei8000000ee";
  EXPECT_LT(time_until_dropped(leech, messages({.id = MessageId::extended, .payload = claim})),
            Peer::answer_limit + 3s);
  leech.torrent->add_peers({seed.address()}, false);
  EXPECT_TRUE(completion(leech));
}

TEST_F(Swarm, TheHandshakeOfAHybridTorrentIsUpgradedWhereThePeerOffersIt) {
  SimulatedPeer& seed = add_seed({.format = "hybrid"});
  const Link::Swarms both = metainfo_->link.swarms();
  for (const Link::Swarms& known : {both, {both.front()}, {both.back()}}) {
    SimulatedPeer& from = add_peer();
    Link link(finish(from, from.session.context().utp->connect(seed.address())).value());
    EXPECT_TRUE(finish(from, link.open(known, Bytes(20, 'p'), false, from.machine.random())));
    EXPECT_EQ(link.theirs.swarm, known.back());
  }
}

TEST_F(Swarm, AnEncryptedHandshakeOverUtpIsAccepted) {
  SimulatedPeer& seed = add_seed();
  SimulatedPeer& from = add_peer();
  auto stream = finish(from, from.session.context().utp->connect(seed.address()));
  ASSERT_TRUE(stream);
  Link link(std::move(*stream));
  EXPECT_TRUE(finish(from, link.open(metainfo_->link.swarms(), Bytes(20, 'p'), true, from.machine.random())));
  EXPECT_EQ(link.theirs.peer_id, seed.session.context().peer_id);
}

}  // namespace
}  // namespace asterism::swarms
