// The state at the fork of the chain that this one began from, as far as requests have needed it. The rest must be
// fetched and recorded before a request that needs it can go on (source_chain.h).
#pragma once

#include <variant>

#include "services/ledgers/ethereum/chain_records.h"

namespace asterism::ledgers {

class ChainReader;

/// Data of the other chain that a command or a query needs and this chain lacks.
struct Unknown {
  static constexpr size_t items_max = 256;  // of each kind; what is beyond that is found the next time

  std::optional<ForkPoint> fork{};  // where all this is; none: the chain has not begun, and needs that first
  std::vector<Address> accounts{};
  std::vector<std::pair<Address, uint256>> slots{};
  std::vector<uint64_t> blocks{};  // their hashes

  void fields(auto& io) { io(fork, accounts, slots, blocks); }
  bool any() const { return !accounts.empty() || !slots.empty() || !blocks.empty(); }
};

/// The outcome of a command or a query, or the data to fetch before a retry. After an Unknown nothing has changed.
using Attempt = std::variant<Bytes, Unknown>;

/// What the other chain said about that.
struct Learned {
  struct Account {
    Address address{};
    uint64_t nonce = 0;
    uint256 balance{};
    Bytes code{};
    void fields(auto& io) { io(address, nonce, balance, code); }
  };
  struct Slot {
    Address account{};
    uint256 slot{}, value{};
    void fields(auto& io) { io(account, slot, value); }
  };
  std::vector<Account> accounts{};
  std::vector<Slot> slots{};
  std::vector<std::pair<uint64_t, Hash>> blocks{};

  void fields(auto& io) { io(accounts, slots, blocks); }
};

/// The state at the fork. Where something is not known, it is as if it were not there, and unknown() has it.
class ForkedState final : public WorldState {
 public:
  /// The reader must outlive it.
  explicit ForkedState(const ChainReader& reader) : reader_(reader) {}

  std::optional<Account> account(const Address& address) const override;
  uint256 storage(const Address& address, const uint256& key) const override;
  std::shared_ptr<const Code> code(const Hash& hash) const override;
  Hash block_hash(uint64_t number) const;

  /// Since it was last forgotten.
  const Unknown& unknown() const { return unknown_; }
  void forget_unknown() { unknown_ = {}; }

 private:
  const ForkPoint& fork() const;

  const ChainReader& reader_;
  mutable Unknown unknown_;
};

}  // namespace asterism::ledgers
