// Five peers fetch a file from one seed and from one another. Some of them may upload almost nothing.
#include "engine/runtime/sim/machine.h"
#include "services/swarms/peer/maker.h"
#include "services/swarms/peer/policy.h"
#include "services/swarms/peer/session.h"
#include "services/swarms/simulation/simulated_store.h"
#include "simulator/stories/plays.h"
#include "simulator/stories/recorder.h"
#include "simulator/stories/stage.h"

namespace asterism::simulation {
namespace {

constexpr size_t leechers = 5;  // machine 0 is the seed
constexpr uint16_t swarm_port = 6889;
constexpr uint64_t shared_bytes = 4 << 20, shared_piece_bytes = 32 << 10;
/// Bytes a second. A torrent takes 0 for no limit.
constexpr uint64_t uplink_rate = 128 << 10, freerider_rate = 1;
constexpr Duration swarm_patience = 20min;

struct SwarmPeer final : sim::Process {
  explicit SwarmPeer(sim::Machine& on)
      : session({on.executor(), on.random(), on.network(), on.datagrams(), on.compute()}) {
    const Status listening = session.listen(on.address(swarm_port));
    ASSERT(listening.has_value());
  }

  swarms::Session session;
  std::shared_ptr<swarms::SimulatedStore> store = std::make_shared<swarms::SimulatedStore>();
  swarms::Torrent* torrent = nullptr;
};

class Freeriders {
 public:
  explicit Freeriders(const StoryPlan& plan)
      : simulation_(plan.seed), freeriders_(std::stoul(plan.knobs.choice("freeriders"))) {}

  Story go();

 private:
  SwarmPeer& peer(size_t machine) { return static_cast<SwarmPeer&>(*simulation_.machine(machine).process()); }
  bool is_freerider(size_t machine) const { return machine > leechers - freeriders_; }
  void add_machines();
  void seed();
  void join();
  void watch_one_second();
  double seed_copies() { return static_cast<double>(peer(0).torrent->status().uploaded.bytes) / shared_bytes; }
  void tell_progress();
  bool is_complete();
  std::string check_files();

  Recorder recorder_;
  sim::Simulation simulation_;
  const size_t freeriders_;
  std::shared_ptr<const swarms::Metainfo> metainfo_;
};

void Freeriders::add_machines() {
  std::vector<Story::Machine> machines;
  for (size_t i = 0; i <= leechers; ++i) {
    machines.push_back({.name = i == 0 ? "seed" : fmt::format("{}{}", is_freerider(i) ? "freerider" : "peer", i)});
    sim::Machine& machine = simulation_.add_machine({.name = machines.back().name});
    machine.set_process([](sim::Machine& on) { return std::make_unique<SwarmPeer>(on); });
    machine.start();
  }
  recorder_.begin(simulation_, std::move(machines));
}

void Freeriders::seed() {
  SwarmPeer& origin = peer(0);
  sim::SeededRandom random(simulation_.stream(1));
  origin.store->files["film"] = random_bytes(random, shared_bytes);
  origin.store->stamp = 1;
  std::optional<Result<swarms::Made>> made;
  const auto make = [&]() -> Task<void> {
    swarms::MakeProgress progress;
    made = co_await swarms::make_torrent(*origin.store, simulation_.machine(0).compute(),
                                         {.name = "film", .piece_bytes = shared_piece_bytes}, progress);
  };
  simulation_.machine(0).spawn(make());
  simulation_.run_until([&] { return made.has_value(); }, swarm_patience);
  ASSERT(made && *made);
  metainfo_ = std::make_shared<const swarms::Metainfo>(std::move((*made)->metainfo));
  origin.torrent = &origin.session.add({.link = metainfo_->link,
                                        .metainfo = metainfo_,
                                        .store = origin.store,
                                        .complete = true,
                                        .stamps = (*made)->stamps,
                                        .upload_rate = uplink_rate});
}

void Freeriders::join() {
  swarms::Magnet link = metainfo_->link;
  for (size_t i = 1; i <= leechers; ++i) {
    link.peers.push_back(simulation_.machine(i - 1).address(swarm_port));
    peer(i).torrent = &peer(i).session.add({.link = link,
                                            .metainfo = metainfo_,
                                            .store = peer(i).store,
                                            .upload_rate = is_freerider(i) ? freerider_rate : uplink_rate});
  }
}

/// A message stands for all that one machine has sent to another in that second.
void Freeriders::watch_one_second() {
  simulation_.run_for(1s);
  for (size_t to = 0; to <= leechers; ++to) {
    const swarms::TorrentStatus status = peer(to).torrent->status();
    recorder_.show(to, fmt::format("{} %", status.done * 100 / shared_bytes));
    for (const swarms::TorrentStatus::PeerRow& row : status.peers)
      for (size_t from = 0; from <= leechers; ++from)
        if (row.download_rate > 0 && row.address.starts_with(simulation_.machine(from).host() + ":"))
          recorder_.note_message(from, to, "pieces");
  }
}

void Freeriders::tell_progress() {
  uint64_t fetched = 0, shared = 0;
  for (size_t i = 1; i <= leechers; ++i) {
    const swarms::TorrentStatus status = peer(i).torrent->status();
    fetched += status.done;
    shared += status.uploaded.bytes;
  }
  recorder_.tell(fmt::format("The peers have {} % on average. The seed has sent {} KiB, and they have sent {} KiB.",
                             fetched * 100 / (leechers * shared_bytes), peer(0).torrent->status().uploaded.bytes >> 10,
                             shared >> 10));
}

bool Freeriders::is_complete() {
  for (size_t i = 1; i <= leechers; ++i)
    if (!peer(i).torrent->is_complete()) return false;
  return true;
}

/// Returns what is wrong.
std::string Freeriders::check_files() {
  for (size_t i = 1; i <= leechers; ++i)
    if (peer(i).store->files != peer(0).store->files)
      return fmt::format("{} does not have the seed's file", simulation_.machine(i).name());
  return "";
}

Story Freeriders::go() {
  constexpr uint64_t one_copy_seconds = shared_bytes / uplink_rate;
  add_machines();
  seed();
  join();
  for (size_t i = 0; i <= leechers; ++i) recorder_.show(i, i == 0 ? "100 %" : "0 %");
  recorder_.tell(fmt::format("A seed has a file of {} MiB, and uploads {} KiB/s: one copy in {} s.", shared_bytes >> 20,
                             uplink_rate >> 10, one_copy_seconds));
  recorder_.tell(fmt::format("{} peers want it. {} of them upload as fast as the seed, and {} are freeriders.",
                             leechers, leechers - freeriders_, freeriders_));
  recorder_.tell("Each asks for the rarest piece first, so that they soon have pieces to trade.");

  const Instant began = simulation_.now();
  uint64_t next_line = one_copy_seconds / 4;
  for (uint64_t second = 1; !is_complete() && simulation_.now() - began < swarm_patience; ++second) {
    watch_one_second();
    if (second != next_line || is_complete()) continue;
    tell_progress();
    next_line *= 2;
  }
  if (std::string wrong = check_files(); !wrong.empty()) return recorder_.finish(std::move(wrong));
  recorder_.tell(fmt::format("All {} have the file after {}. The seed has sent {:.1f} copies of it.", leechers,
                             time_text(simulation_.now() - began), seed_copies()));
  if (freeriders_ > 0 && freeriders_ < leechers)
    recorder_.tell(fmt::format("Freeriders were served like all. Tit for tat begins when more than {} ask one peer.",
                               swarms::upload_slots));
  recorder_.conclude(2 * seed_copies() < leechers ? "peers sent most" : "seed sent most");

  recorder_.tell(
      "Lesson: each peer that shares adds an uplink to the swarm. With freeriders alone, a seed is a server.");
  recorder_.tell("Your choice: a private tracker counts what each member uploads, and shows who only takes.");
  return recorder_.finish("");
}

}  // namespace

Story record_freeriders(const StoryPlan& plan) { return Freeriders(plan).go(); }

}  // namespace asterism::simulation
