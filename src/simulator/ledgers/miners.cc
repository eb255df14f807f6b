#include "simulator/ledgers/miners.h"

#include <numeric>

namespace asterism::simulation {
namespace {

constexpr uint16_t miners_port = 18444;
constexpr Duration wait_limit = std::chrono::minutes(5);

int64_t coins_made(uint64_t height) {
  int64_t sum = 0;
  for (uint64_t i = 1; i <= height; ++i) sum += bitcoin::regtest_subsidy(i);
  return sum;
}

std::string name_of(size_t miner) { return fmt::format("miner {}", miner + 1); }

}  // namespace

struct Miners::Process final : sim::Process {
  Process(sim::Machine& machine, Network& network, std::vector<Address> others, Defects defects)
      : node({.executor = machine.executor(),
              .clock = machine.clock(),
              .random = machine.random(),
              .disk = machine.disk(),
              .network = network,
              .log = machine.log("bitcoin"),
              .neighbours = [others = std::move(others)] { return others; },
              .defects = defects,
              .background_compaction = false}),
        tasks(machine.executor()) {
    tasks.spawn(open(machine));
  }

  Task<void> open(sim::Machine& machine) {
    if (!node.listen(machine.address(miners_port)) || !co_await node.open()) co_return;
    wallet.emplace("miner", node.map(), node.chain());
    wallet->create(machine.random());
    if (auto made = wallet->new_script(bitcoin::AddressType::bech32, false, "")) script = std::move(*made);
  }

  bitcoin::BitcoinNode node;
  std::optional<bitcoin::Wallet> wallet;
  Bytes script;  // once the node serves
  TaskGroup tasks;
};

Miners::Miners(sim::Simulation& simulation, Verdict& verdict, size_t count, size_t rewards, Defects defects,
               NetworkOf network_of)
    : simulation_(simulation), verdict_(verdict), count_(count) {
  std::vector<Address> addresses;
  for (size_t i = 0; i < count; ++i) addresses.push_back(simulation_.add_machine({}).address(miners_port));
  for (size_t i = 0; i < count; ++i) {
    std::vector<Address> others = addresses;
    others.erase(others.begin() + static_cast<ptrdiff_t>(i));
    simulation_.machine(i).set_process([others, defects, network_of](sim::Machine& machine) {
      return std::make_unique<Process>(machine, network_of(machine), others, defects);
    });
    simulation_.machine(i).start();
  }
  const auto serve = [&] { return std::ranges::all_of(all(), [&](size_t i) { return !process(i).script.empty(); }); };
  if (!wait("every node serving", serve)) return;
  const auto mine_many = [&](size_t miner, size_t blocks) {
    for (size_t i = 0; i < blocks; ++i) mine(miner);
    wait("the first chain", [&] { return agree(all()); });
  };
  for (size_t i = 0; i < count; ++i) mine_many(i, rewards);
  mine_many(0, bitcoin::coinbase_maturity);
}

Miners::Process& Miners::process(size_t miner) { return static_cast<Process&>(*simulation_.machine(miner).process()); }

bitcoin::BitcoinNode& Miners::node(size_t miner) { return process(miner).node; }

bitcoin::Wallet& Miners::wallet(size_t miner) {
  bitcoin::Wallet& wallet = *process(miner).wallet;
  if (const auto followed = wallet.follow(SIZE_MAX); !followed)
    verdict_.fail(fmt::format("the wallet of {} lost the chain: {}", name_of(miner), followed.error().message));
  return wallet;
}

const Bytes& Miners::script(size_t miner) { return process(miner).script; }

void Miners::mine(size_t miner) {
  bitcoin::Blockchain& of = chain(miner);
  if (const auto added = of.add(of.assemble(script(miner))); !added)
    verdict_.fail(fmt::format("a block of {} was refused: {}", name_of(miner), added.error().message));
  simulation_.trace(sim::EventKind::harness, static_cast<uint32_t>(miner), of.tip().height, of.tip().id.bytes[0]);
}

std::optional<ledgers::Hash> Miners::pay(size_t payer, size_t receiver, int64_t satoshis) {
  auto payment = wallet(payer).pay({{satoshis, script(receiver)}}, bitcoin::wallet_fee_rate, false);
  if (!payment) return std::nullopt;
  const auto accepted = chain(payer).accept(std::move(payment->transaction));
  // Too long a chain of payments that wait is refused, and no other one.
  if (accepted) return *accepted;
  if (!accepted.error().message.starts_with("too-long-mempool-chain"))
    verdict_.fail(fmt::format("a payment of {} was refused: {}", name_of(payer), accepted.error().message));
  return std::nullopt;
}

std::vector<size_t> Miners::all() const {
  std::vector<size_t> all(count_);
  std::iota(all.begin(), all.end(), size_t{0});
  return all;
}

bool Miners::agree(const std::vector<size_t>& miners) {
  return std::ranges::all_of(miners, [&](size_t i) { return chain(i).tip().id == chain(miners[0]).tip().id; });
}

bool Miners::wait(const char* what, const std::function<bool()>& condition) {
  const bool came = simulation_.run_until([&] { return verdict_.failed() || condition(); }, wait_limit);
  if (!came) verdict_.fail(fmt::format("{} did not happen within {} min", what, wait_limit / std::chrono::minutes(1)));
  return !verdict_.failed();
}

void Miners::check_coins() {
  for (size_t i = 0; i < count_; ++i) {
    int64_t unspent = 0;
    const Status read = chain(i).store().each_output([&](const auto&, const bitcoin::UnspentOutput& output) {
      unspent += output.output.value;
      return true;
    });
    const int64_t made = coins_made(chain(i).tip().height);
    if (!read || unspent != made)
      verdict_.fail(fmt::format("{} has {} satoshis in unspent outputs after block {}, and {} were made", name_of(i),
                                unspent, chain(i).tip().height, made));
  }
}

}  // namespace asterism::simulation
