// Bitcoin's nodes on simulated machines that know one another by its protocol only, each with a wallet, and the work
// that their owners put into blocks.
#pragma once

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"
#include "services/ledgers/bitcoin/node.h"
#include "services/ledgers/bitcoin/wallet.h"
#include "simulator/journal.h"
#include "simulator/network_of.h"

namespace asterism::simulation {

/// Used from outside of the machines' turns.
class Miners {
 public:
  /// Starts the nodes, and mines until each wallet has `rewards` blocks' coins that may be spent.
  Miners(sim::Simulation& simulation, Verdict& verdict, size_t count, size_t rewards, Defects defects,
         NetworkOf network_of = &sim::Machine::network);

  size_t count() const { return count_; }
  bitcoin::BitcoinNode& node(size_t miner);
  bitcoin::Blockchain& chain(size_t miner) { return node(miner).chain(); }
  /// It knows the chain and the pool as they are now.
  bitcoin::Wallet& wallet(size_t miner);
  /// Of the miner's rewards.
  const Bytes& script(size_t miner);

  /// A block with what the miner's pool has.
  void mine(size_t miner);
  /// The payment's id; nothing where the payer's coins do not suffice.
  std::optional<ledgers::Hash> pay(size_t payer, size_t receiver, int64_t satoshis);

  /// Whether these nodes have the same chain.
  bool agree(const std::vector<size_t>& miners);
  std::vector<size_t> all() const;
  /// Until the condition holds. Fails the verdict where that takes more than some minutes.
  bool wait(const char* what, const std::function<bool()>& condition);

  /// Fails the verdict where a node's unspent outputs are not what its blocks have created.
  void check_coins();

 private:
  struct Process;
  Process& process(size_t miner);

  sim::Simulation& simulation_;
  Verdict& verdict_;
  const size_t count_;
};

}  // namespace asterism::simulation
