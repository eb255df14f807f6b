#include "simulator/ledgers/mining.h"

#include "simulator/ledgers/miners.h"

namespace asterism::simulation {
namespace {

constexpr Duration step_mean = 100ms;                                     // between two actions
constexpr double pay_share = 0.7, mine_share = 0.25, greed_share = 0.02;  // of these; the rest cuts the network
constexpr size_t rewards = 3;
constexpr size_t last_rounds_max = 50;

class MiningRun {
 public:
  explicit MiningRun(const RunOptions& options)
      : options_(options),
        simulation_(options.seed, {.log_level = options.log_level}),
        random_(simulation_.stream(1)),
        count_(options.nodes.value_or(static_cast<uint32_t>(random_.between(3, 6)))),
        miners_(simulation_, verdict_, count_, rewards, options.defects) {}

  RunResult go() {
    const Instant end = simulation_.now() + options_.faults_for;
    while (!verdict_.failed() && simulation_.now() < end) {
      simulation_.run_for(sim::random_exponential(random_, step_mean));
      step();
    }
    if (!verdict_.failed()) settle();
    return result();
  }

 private:
  void step();
  void pay();
  void mine_too_much();
  void cut_or_heal();
  void settle();
  void check_payments();
  RunResult result();
  void tell(const std::string& line) { simulation_.tell(sim::Simulation::no_machine, line); }
  size_t some_miner() { return random_.below(count_); }

  const RunOptions options_;
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  const uint32_t count_;
  Miners miners_;
  std::vector<ledgers::Hash> payments_;
  uint64_t blocks_ = 0, refused_ = 0, cuts_ = 0;
  bool is_cut_ = false;
};

void MiningRun::step() {
  const double what = random_.unit();
  if (what < pay_share) {
    pay();
  } else if (what < pay_share + mine_share) {
    miners_.mine(some_miner());
    ++blocks_;
  } else if (what < pay_share + mine_share + greed_share) {
    mine_too_much();
  } else {
    cut_or_heal();
  }
}

void MiningRun::pay() {
  const size_t payer = some_miner(), receiver = some_miner();
  const auto payment = miners_.pay(payer, receiver, random_.between(bitcoin::coin / 100, 5 * bitcoin::coin));
  if (payment) payments_.push_back(*payment);
}

/// A satoshi more than the rules allow.
void MiningRun::mine_too_much() {
  const size_t miner = some_miner();
  bitcoin::Blockchain& chain = miners_.chain(miner);
  const auto added = chain.add(bitcoin::mine_regtest(chain.tip(), {}, 1, miners_.script(miner), chain.next_time_s()));
  refused_ += !added;
}

void MiningRun::cut_or_heal() {
  miners_.check_coins();
  is_cut_ = !is_cut_;
  if (!is_cut_) {
    tell("the network is whole again");
    return simulation_.network().heal();
  }
  std::vector<uint32_t> side, other;
  for (uint32_t i = 0; i < count_; ++i) (random_.chance(0.5) ? side : other).push_back(i);
  tell(fmt::format("the network is cut: {} | {}", fmt::join(side, " "), fmt::join(other, " ")));
  simulation_.network().partition(side, other);
  // Half of the cuts are short, and leave connections as they are.
  if (random_.chance(0.5))
    for (const uint32_t a : side)
      for (const uint32_t b : other) simulation_.network().reset(a, b);
  ++cuts_;
}

/// Blocks follow until one branch is the longest, and no payment waits any more.
void MiningRun::settle() {
  simulation_.network().heal();
  const std::vector<size_t> all = miners_.all();
  const auto is_connected = [&](size_t i) { return miners_.node(i).peers().all().size() + 1 >= count_; };
  const auto waits_for_nothing = [&](size_t i) { return miners_.chain(i).pool().entries().empty(); };
  if (!miners_.wait("the connection of all", [&] { return std::ranges::all_of(all, is_connected); })) return;
  size_t rounds = 0;
  do {
    if (++rounds > last_rounds_max) return verdict_.fail("the miners do not come to one chain with all payments");
    miners_.mine(rounds % count_);
    simulation_.run_for(1s);
  } while (!verdict_.failed() && !(miners_.agree(all) && std::ranges::all_of(all, waits_for_nothing)));
  miners_.check_coins();
  check_payments();
}

void MiningRun::check_payments() {
  for (size_t i = 0; i < count_; ++i)
    for (const ledgers::Hash& payment : payments_)
      if (!miners_.chain(i).store().block_of(payment))
        return verdict_.fail(
            fmt::format("payment {} is not in the chain of miner {}", bitcoin::id_to_text(payment), i));
}

RunResult MiningRun::result() {
  if (verdict_.failed()) tell("FAILED: " + verdict_.what());
  RunResult result;
  result.seed = options_.seed;
  result.trace = simulation_.trace_hash();
  result.failure = verdict_.what();
  result.operations = payments_.size() + blocks_;
  result.refused = refused_;
  result.faults = cuts_;
  result.fault_summary = simulation_.fault_summary();
  result.simulated = Duration(simulation_.now().ns);
  result.nodes = count_;
  result.story = simulation_.story();
  return result;
}

}  // namespace

RunResult run_miners(const RunOptions& options) { return MiningRun(options).go(); }

}  // namespace asterism::simulation
