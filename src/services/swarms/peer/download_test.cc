// Properties of the choice of pieces, with random sources that come, go, choke and send wrong blocks. The sources call
// Download as Peer and web seeds do, without connections.
#include "services/swarms/peer/download.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <list>

#include "engine/runtime/sim/machine.h"
#include "services/swarms/simulation/simulated_store.h"

namespace asterism::swarms::download_test {

constexpr uint32_t piece_bytes = 3 * block_bytes;
constexpr int seed_joins_at = 200, steps_max = 20'000;

/// How often the cases occurred that the properties are about.
struct Coverage {
  size_t resumed = 0, duplicated = 0, wrong = 0, without_memory = 0;
};

struct Source {
  std::vector<bool> has;
  bool lies = false;
  bool stays = false;        // it never leaves or chokes
  bool is_web_seed = false;  // it is not told when another source has completed its piece
  std::vector<std::unique_ptr<Partial>> partials{};
};

/// What the test knows about a piece.
struct PieceState {
  bool stored = false;
  size_t fetching = 0, verifying = 0;
  std::vector<bool> abandoned{};  // the received blocks of a copy that waits for another source; empty: there is none

  bool waits() const { return !stored && fetching + verifying == 0 && abandoned.empty(); }
  bool may_be_duplicated() const {
    return !stored && verifying == 0 && fetching > 0 && fetching < Download::copies_max;
  }
};

std::shared_ptr<const Metainfo> metainfo_of(BytesView file) {
  Metainfo metainfo;
  metainfo.files.push_back({.path = "file", .bytes = file.size()});
  metainfo.link.hash_v1 = sha1("info");
  metainfo.piece_bytes = piece_bytes;
  metainfo.end = file.size();
  for (size_t at = 0; at < file.size(); at += piece_bytes) metainfo.piece_hashes += sha1(file.substr(at, piece_bytes));
  return std::make_shared<const Metainfo>(std::move(metainfo));
}

class Fetch final : public sim::Process {
 public:
  Fetch(sim::Machine& on, BytesView file, Coverage& coverage)
      : random_(on.simulation().random()),
        coverage_(coverage),
        file_(file),
        metainfo_(metainfo_of(file)),
        context_{{on.executor(), on.random(), on.network(), on.datagrams(), on.compute()}},
        content_(context_, store_, metainfo_, {.selected = {true}}),
        pieces_(metainfo_->pieces()),
        download_(context_, content_, metainfo_, std::vector<bool>(pieces_.size(), true), 0,
                  {[this](uint32_t piece) { note_stored(piece); },
                   [this](const std::set<std::string>& sources) { note_wrong(std::stoul(*sources.begin())); },
                   [](const Error& error) { ADD_FAILURE() << error.message; }}) {}

  Task<void> run() {
    EXPECT_TRUE(co_await content_.open());
    Semaphore::Permit of_other_torrents;
    if (random_.chance(0.2))
      of_other_torrents = context_.arriving.try_acquire(context_.arriving_max - 3 * piece_bytes).value();
    for (int step = 0; step < steps_max && download_.remaining() > 0 && !testing::Test::HasFailure(); ++step) {
      if (step == seed_joins_at) join({.has = std::vector<bool>(pieces_.size(), true), .stays = true});
      take_step();
      // Hashing a piece takes some steps.
      co_await sleep_for(sim::random_between(random_, 1us, 30us));
    }
    while (!sources_.empty()) leave(sources_.begin());
    co_await sleep_for(1s);
    of_other_torrents.release();
    if (!testing::Test::HasFailure()) co_await check_end();
    ended = true;
  }

  bool ended = false;

 private:
  Task<void> check_end() {
    EXPECT_EQ(download_.remaining(), 0U);
    EXPECT_EQ(context_.arriving.available(), context_.arriving_max);
    EXPECT_TRUE(co_await content_.publish());
    EXPECT_TRUE(store_.files["file"] == file_) << "the stored file differs";
  }

  void take_step() {
    if (sources_.size() < 2 || (sources_.size() < 7 && random_.chance(0.05))) return join(random_source());
    const auto source = std::next(sources_.begin(), static_cast<ptrdiff_t>(random_.below(sources_.size())));
    // Web seeds are slow, so that peers often complete a piece that a web seed still fetches.
    if (source->is_web_seed && !source->partials.empty() && random_.chance(0.9)) return;
    const uint64_t action = random_.below(100);
    if (action < 40) return ask(*source);
    if (action < 85 || source->stays) return send_block(*source);
    if (action < 90) return announce(*source, random_.below(pieces_.size()));
    if (action < 96) return choke(*source);
    leave(source);
  }

  Source random_source() {
    Source source{.has = {}, .lies = random_.chance(0.25), .is_web_seed = random_.chance(0.25)};
    const double share = source.is_web_seed ? 1 : random_.unit();
    while (source.has.size() < pieces_.size()) source.has.push_back(random_.chance(share));
    return source;
  }

  void join(Source source) {
    for (uint32_t piece = 0; piece < pieces_.size(); ++piece)
      if (source.has[piece] && !source.is_web_seed) download_.picker().add_holder(piece);
    sources_.push_back(std::move(source));
  }

  void announce(Source& source, uint32_t piece) {
    if (!source.has[piece]) download_.picker().add_holder(piece);
    source.has[piece] = true;
  }

  void leave(std::list<Source>::iterator source) {
    choke(*source);
    for (uint32_t piece = 0; piece < pieces_.size(); ++piece)
      if (source->has[piece] && !source->is_web_seed) download_.picker().remove_holder(piece);
    sources_.erase(source);
  }

  void choke(Source& source) {
    for (auto& partial : std::exchange(source.partials, {})) give_back(std::move(partial));
  }

  void give_back(std::unique_ptr<Partial> partial) {
    PieceState& state = pieces_[partial->piece];
    --state.fetching;
    const bool has_memory = context_.arriving.available() >= context_.arriving_max / 2;
    if (state.waits() && has_memory && partial->missing < partial->received.size()) state.abandoned = partial->received;
    download_.give_back(std::move(partial));
  }

  size_t holders(uint32_t piece) const {
    return std::ranges::count_if(sources_, [&](const Source& each) { return each.has[piece] && !each.is_web_seed; });
  }

  /// The pieces that the source may get now; it must get one if there is any.
  std::set<uint32_t> allowed_pieces(const Source& source) const {
    std::set<uint32_t> abandoned, duplicates;
    std::map<size_t, std::set<uint32_t>> waiting;  // by the number of holders
    for (uint32_t piece = 0; piece < pieces_.size(); ++piece) {
      if (!source.has[piece]) continue;
      if (!pieces_[piece].abandoned.empty()) abandoned.insert(piece);
      if (pieces_[piece].waits()) waiting[holders(piece)].insert(piece);
      if (pieces_[piece].may_be_duplicated()) duplicates.insert(piece);
    }
    if (!abandoned.empty()) return abandoned;
    if (context_.arriving.available() < piece_bytes) return {};
    if (!waiting.empty()) return waiting.begin()->second;
    const bool end_game = std::ranges::none_of(pieces_, &PieceState::waits);
    return end_game && source.partials.empty() ? duplicates : std::set<uint32_t>();
  }

  void ask(Source& source) {
    if (source.partials.size() == (source.is_web_seed ? 1 : 2)) return;
    coverage_.without_memory += context_.arriving.available() < piece_bytes;
    const std::set<uint32_t> allowed = allowed_pieces(source);
    std::unique_ptr<Partial> partial = download_.take(source.has, source.partials.empty());
    if (!partial) {
      EXPECT_TRUE(allowed.empty()) << "no piece is handed out of " << testing::PrintToString(allowed);
      return;
    }
    PieceState& state = pieces_[partial->piece];
    EXPECT_TRUE(allowed.contains(partial->piece)) << "piece " << partial->piece << ", which " << state.fetching
                                                  << " sources fetch, is not among " << testing::PrintToString(allowed);
    coverage_.resumed += !state.abandoned.empty();
    coverage_.duplicated += state.fetching > 0;
    std::vector<bool> received = std::exchange(state.abandoned, {});
    received.resize((metainfo_->size_of(partial->piece) + block_bytes - 1) / block_bytes);
    EXPECT_EQ(partial->received, received);
    EXPECT_EQ(partial->next, 0U);
    ++state.fetching;
    partial->next = partial->received.size();
    source.partials.push_back(std::move(partial));
  }

  void send_block(Source& source) {
    if (source.partials.empty()) return;
    Partial& partial = *source.partials.front();
    size_t block = random_.below(partial.received.size());
    while (partial.received[block]) block = (block + 1) % partial.received.size();
    const size_t offset = block * block_bytes;
    file_.substr(size_t{partial.piece} * piece_bytes + offset, block_bytes).copy(&partial.data[offset], block_bytes);
    if (source.lies && random_.chance(0.5)) partial.data[offset] ^= 1;
    partial.received[block] = true;
    // The event of a wrong piece has only the names of its sources, so the name is the piece's number.
    partial.sources.insert(std::to_string(partial.piece));
    if (--partial.missing > 0) return;
    --pieces_[partial.piece].fetching;
    ++pieces_[partial.piece].verifying;
    std::unique_ptr<Partial> whole = std::move(source.partials.front());
    source.partials.erase(source.partials.begin());
    download_.deliver(std::move(whole));
  }

  void note_stored(uint32_t piece) {
    EXPECT_FALSE(std::exchange(pieces_[piece].stored, true)) << "piece " << piece << " is stored twice";
    for (Source& source : sources_) {
      const auto place = std::ranges::find(source.partials, piece, &Partial::piece);
      if (source.is_web_seed || place == source.partials.end()) continue;
      give_back(std::move(*place));
      source.partials.erase(place);
    }
  }

  void note_wrong(size_t piece) {
    --pieces_[piece].verifying;
    ++coverage_.wrong;
  }

  Random& random_;
  Coverage& coverage_;
  const BytesView file_;
  const std::shared_ptr<const Metainfo> metainfo_;
  PeerContext context_;
  SimulatedStore store_;
  Content content_;
  std::vector<PieceState> pieces_;
  Download download_;
  std::list<Source> sources_;
};

TEST(DownloadProperties, PiecesAreHandedOutRarestFirstAndTwiceOnlyInTheEndGameUntilTheFileIsWhole) {
  sim::SeededRandom random(1);
  const Bytes bytes = random_bytes(random, size_t{10} * piece_bytes);
  Coverage coverage;
  for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    sim::Simulation simulation(seed);
    const BytesView file = BytesView(bytes).substr(simulation.random().below(bytes.size()));
    sim::Machine& machine = simulation.add_machine({.name = "leech"});
    machine.set_process([&](sim::Machine& on) { return std::make_unique<Fetch>(on, file, coverage); });
    machine.start();
    auto& fetch = static_cast<Fetch&>(*machine.process());
    machine.spawn(fetch.run());
    ASSERT_TRUE(simulation.run_until([&] { return fetch.ended; }, 1min));
  }
  if (HasFailure()) return;
  EXPECT_GT(coverage.resumed, 0U);
  EXPECT_GT(coverage.duplicated, 0U);
  EXPECT_GT(coverage.wrong, 0U);
  EXPECT_GT(coverage.without_memory, 0U);
}

TEST(DownloadProperties, ThePickerFindsEveryOfferedPieceOnceAmongMoreThanItCompares) {
  constexpr uint32_t pieces = 3 * Picker::compared_max;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    sim::SeededRandom random(seed);
    Picker picker(pieces);
    const double share = random.unit();
    std::vector<bool> offered(pieces), taken(pieces);
    for (uint32_t piece = 0; piece < pieces; ++piece) {
      offered[piece] = random.chance(share);
      for (uint64_t holders = random.below(5); holders > 0; --holders) picker.add_holder(piece);
      picker.put(piece, random);
    }
    while (const auto piece = picker.take(offered, random)) {
      ASSERT_FALSE(taken[*piece]) << "seed " << seed << ", piece " << *piece;
      taken[*piece] = !random.chance(0.1);
      if (!taken[*piece]) picker.put(*piece, random);
    }
    ASSERT_EQ(taken, offered) << "seed " << seed;
  }
}

}  // namespace asterism::swarms::download_test
