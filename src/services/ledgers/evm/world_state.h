// What execution asks of the accounts of a chain, and what it answers: the seam behind which a chain keeps its state as
// it likes. Nothing here is changed while a transaction runs; its changes come out at the end and are applied as a
// whole.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "services/ledgers/evm/code.h"

namespace asterism::ledgers {

struct Account {
  uint64_t nonce = 0;
  uint256 balance{};
  Hash code_hash = empty_keccak;
  bool has_storage = false;

  bool operator==(const Account&) const = default;
  /// EIP-161.
  bool is_empty() const { return nonce == 0 && !balance && code_hash == empty_keccak; }
};

class WorldState {
 public:
  virtual ~WorldState() = default;
  virtual std::optional<Account> account(const Address& address) const = 0;
  /// Zero where nothing is stored.
  virtual uint256 storage(const Address& address, const uint256& key) const = 0;
  /// Of a hash that an account has.
  virtual std::shared_ptr<const Code> code(const Hash& hash) const = 0;
};

/// What became of one account. Where `account` is nothing, it is gone with its storage.
struct AccountChange {
  std::optional<Account> account{};
  /// New code, where it changed.
  std::shared_ptr<const Code> code{};
  /// The account was made anew: its earlier storage is gone.
  bool storage_cleared = false;
  std::vector<std::pair<uint256, uint256>> storage{};  // in no order
};
using StateChanges = std::map<Address, AccountChange>;

/// A state that a chain goes on from.
class ChainState : public WorldState {
 public:
  virtual void apply(const StateChanges& changes) = 0;
  /// What a block's header has of it.
  virtual Hash root() const = 0;
};

}  // namespace asterism::ledgers
