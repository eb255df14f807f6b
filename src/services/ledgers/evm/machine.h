// The Ethereum virtual machine: runs calls and creations of one transaction against its state.
#pragma once

#include <memory>

#include "services/ledgers/evm/frame.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

struct Instruction;

/// Stacks and memories by depth. Keep one for many transactions: then they allocate next to nothing.
using Workspaces = std::vector<std::unique_ptr<Workspace>>;

/// Belongs to one transaction.
class Machine {
 public:
  /// All references must outlive the machine. `tracer` may be null.
  Machine(Revision revision, const BlockContext& block, const TransactionContext& transaction, JournaledState& state,
          Workspaces& workspaces, Tracer* tracer);

  /// Moves the value and runs the code. A failed call's changes are reverted.
  CallResult call(const Message& message);
  /// Makes a contract at message.recipient out of what the code returns, and counts up the sender's nonce.
  CallResult create(const Message& message);

  Revision revision() const { return revision_; }
  const BlockContext& block() const { return block_; }
  const TransactionContext& transaction() const { return transaction_; }
  Tracer* tracer() const { return tracer_; }

 private:
  /// Why the call cannot even begin; then the caller keeps its gas.
  Outcome check(const Message& message, const AccountEntry& sender) const;
  CallResult run(const Message& message, const Code& code, BytesView input);
  CallResult run_precompile(const Message& message);
  CallResult call_untraced(const Message& message);
  CallResult create_untraced(const Message& message);
  Outcome store_code(AccountEntry& account, CallResult& result);
  Workspace& workspace(int depth);

  const Revision revision_;
  const BlockContext& block_;
  const TransactionContext& transaction_;
  JournaledState& state_;
  Workspaces& workspaces_;
  Tracer* const tracer_;
  const Instruction* const instructions_;
};

/// The address of a contract that an account creates with a transaction or CREATE, and with CREATE2 (EIP-1014).
Address contract_address(const Address& creator, uint64_t nonce);
Address contract_address(const Address& creator, const uint256& salt, BytesView init_code);

}  // namespace asterism::ledgers
