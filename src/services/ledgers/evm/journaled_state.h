// The world state as one transaction sees and changes it. Every change can be taken back to a checkpoint; the changes
// left at the end come out as StateChanges.
#pragma once

#include <unordered_map>

#include "services/ledgers/evm/revision.h"
#include "services/ledgers/evm/world_state.h"

namespace asterism::ledgers {

/// A log entry of a contract (LOG0 to LOG4).
struct LogEntry {
  Address address;
  std::vector<Hash> topics;
  Bytes data;

  bool operator==(const LogEntry&) const = default;
};

struct Slot {
  uint256 value;
  uint256 original;  // when the transaction began
  bool warm = false;
};

/// What can be taken back of an account.
struct AccountFields {
  Account account;
  std::shared_ptr<const Code> code;  // null: not loaded yet, see JournaledState::code
  bool exists = false;
  bool touched = false;    // EIP-161: is deleted at the end if it is empty
  bool warm = false;       // EIP-2929
  bool created = false;    // by this transaction
  bool destroyed = false;  // by SELFDESTRUCT, at the end of the transaction
};

struct AccountEntry : AccountFields {
  Address address;
  std::optional<Account> before;  // when the transaction began
  std::unordered_map<uint256, Slot, Uint256Hash> slots;
  std::unordered_map<uint256, uint256, Uint256Hash> transient;  // EIP-1153
};

class JournaledState {
 public:
  JournaledState(const WorldState& world, Revision revision) : world_(world), revision_(revision) {}
  JournaledState(const JournaledState&) = delete;
  JournaledState& operator=(const JournaledState&) = delete;

  /// The account's entry, whether it exists or not. It stays where it is as long as this object.
  AccountEntry& entry(const Address& address);
  /// The caller holds the code while it runs: the entry may forget it when changes are taken back.
  const std::shared_ptr<const Code>& code(AccountEntry& entry);
  Slot& slot(AccountEntry& entry, const uint256& key);
  uint256 transient(const AccountEntry& entry, const uint256& key) const;

  /// To be called before any field of the entry is changed.
  void save(AccountEntry& entry) { saved_accounts_.push_back({&entry, entry}); }
  /// Makes the account exist, and remembers that it must not stay empty.
  void touch(AccountEntry& entry);
  void add_balance(AccountEntry& entry, const uint256& amount);
  /// The balance must suffice.
  void subtract_balance(AccountEntry& entry, const uint256& amount);
  void set_nonce(AccountEntry& entry, uint64_t nonce);
  void set_code(AccountEntry& entry, std::shared_ptr<const Code> code);
  /// At the end of the transaction.
  void destroy(AccountEntry& entry);
  void set_storage(Slot& slot, const uint256& value);
  void set_transient(AccountEntry& entry, const uint256& key, const uint256& value);
  /// Marks it as accessed; returns whether it was already.
  bool warm_up(AccountEntry& entry);
  bool warm_up(Slot& slot);
  void add_log(LogEntry log) { logs_.push_back(std::move(log)); }
  void add_refund(int64_t gas) { refund_ += gas; }

  struct Checkpoint {
    size_t accounts, slots, transients, logs;
    int64_t refund;
  };
  Checkpoint checkpoint() const {
    return {saved_accounts_.size(), saved_slots_.size(), saved_transients_.size(), logs_.size(), refund_};
  }
  void revert(const Checkpoint& checkpoint);

  int64_t refund() const { return refund_; }
  const std::vector<LogEntry>& logs() const { return logs_; }
  std::vector<LogEntry> take_logs() { return std::move(logs_); }

  /// What differs from the world state now that the transaction is over.
  StateChanges changes() const;

 private:
  struct SavedAccount {
    AccountEntry* entry;
    AccountFields fields;
  };
  struct SavedSlot {
    Slot* slot;
    uint256 value;
    bool warm;
  };
  struct SavedTransient {
    AccountEntry* entry;
    uint256 key, value;
  };

  const WorldState& world_;
  const Revision revision_;
  std::unordered_map<Address, AccountEntry, AddressHash> entries_;
  std::vector<SavedAccount> saved_accounts_;
  std::vector<SavedSlot> saved_slots_;
  std::vector<SavedTransient> saved_transients_;
  std::vector<LogEntry> logs_;
  int64_t refund_ = 0;
};

}  // namespace asterism::ledgers
