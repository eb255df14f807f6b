#include "services/ledgers/evm/machine.h"

#include "services/ledgers/evm/instruction.h"
#include "services/ledgers/evm/precompile.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {
namespace {

/// Tells the tracer, then does what the untraced table says; its handler goes on with the traced one.
ASTERISM_HANDLER void trace_step(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas, const Instruction* table) {
  const Instruction& instruction = instruction_table(frame.revision, false)[*pc];
  frame.machine.tracer()->instruction(frame, static_cast<uint64_t>(pc - frame.code.begin()), top, gas + instruction.gas,
                                      instruction.gas);
  [[clang::musttail]] return instruction.handler(frame, pc, top, gas, table);
}

InstructionTable make_table(Revision revision, bool traced) {
  InstructionTable table;
  add_control(table);
  const Handler undefined = table[op_invalid - 1].handler;
  add_arithmetic(table);
  add_environment(table);
  add_memory(table);
  add_storage(table);
  add_calls(table);
  const GasTable& gas = gas_table(revision);
  for (size_t opcode = 0; opcode < table.size(); ++opcode) {
    const bool defined = gas[opcode] != undefined_opcode;
    table[opcode] = {defined ? table[opcode].handler : undefined, defined ? gas[opcode] : 0};
    if (traced) table[opcode].handler = trace_step;
  }
  return table;
}

using InstructionTables = std::array<InstructionTable, revision_count>;

InstructionTables make_tables(bool traced) {
  InstructionTables tables;
  for (size_t revision = 0; revision < revision_count; ++revision) {
    tables[revision] = make_table(static_cast<Revision>(revision), traced);
  }
  return tables;
}

}  // namespace

const InstructionTable& instruction_table(Revision revision, bool traced) {
  static const InstructionTables plain = make_tables(false), with_trace = make_tables(true);
  return (traced ? with_trace : plain)[static_cast<size_t>(revision)];
}

Machine::Machine(Revision revision, const BlockContext& block, const TransactionContext& transaction,
                 JournaledState& state, Workspaces& workspaces, Tracer* tracer)
    : revision_(revision),
      block_(block),
      transaction_(transaction),
      state_(state),
      workspaces_(workspaces),
      tracer_(tracer),
      instructions_(instruction_table(revision, tracer != nullptr).data()) {}

Workspace& Machine::workspace(int depth) {
  while (workspaces_.size() <= static_cast<size_t>(depth)) {
    workspaces_.push_back(std::make_unique_for_overwrite<Workspace>());
  }
  return *workspaces_[static_cast<size_t>(depth)];
}

CallResult Machine::run(const Message& message, const Code& code, BytesView input) {
  Workspace& space = workspace(message.depth);
  space.memory.clear();
  Frame frame{.empty = space.stack.data(),
              .full = space.stack.data() + stack_items_max,
              .memory = space.memory,
              .code = code,
              .message = message,
              .input = input,
              .self = state_.entry(message.recipient),
              .state = state_,
              .machine = *this,
              .revision = revision_};
  next(frame, code.begin(), frame.empty, message.gas, instructions_);
  report_gas(frame, frame.gas_left);
  return {frame.outcome, frame.gas_left, frame.output};
}

CallResult Machine::run_precompile(const Message& message) {
  const Precompile& precompile = *find_precompile(message.code_address, revision_);
  const int64_t gas = precompile.gas(message.input, revision_);
  if (gas > message.gas) return {Outcome::out_of_gas, 0};
  Bytes& output = workspace(message.depth).precompile_output;
  output.clear();
  spend_gas(gas);
  if (!precompile.run(message.input, revision_, output)) return {Outcome::precompile_failure, 0};
  return {Outcome::success, message.gas - gas, output};
}

CallResult Machine::call(const Message& message) {
  if (tracer_ != nullptr) tracer_->call_begins(message);
  const CallResult result = call_untraced(message);
  if (tracer_ != nullptr) tracer_->call_ends(message, result);
  return result;
}

CallResult Machine::create(const Message& message) {
  if (tracer_ != nullptr) tracer_->call_begins(message);
  const CallResult result = create_untraced(message);
  if (tracer_ != nullptr) tracer_->call_ends(message, result);
  return result;
}

Outcome Machine::check(const Message& message, const AccountEntry& sender) const {
  if (message.depth > call_depth_max) return Outcome::call_too_deep;
  // A delegated call has its caller's value, which was moved before.
  if (message.kind != CallKind::delegatecall && sender.account.balance < message.value) {
    return Outcome::insufficient_balance;
  }
  return Outcome::success;
}

CallResult Machine::call_untraced(const Message& message) {
  AccountEntry& sender = state_.entry(message.sender);
  if (const Outcome refusal = check(message, sender); refusal != Outcome::success) return {refusal, message.gas};
  const JournaledState::Checkpoint before = state_.checkpoint();
  if (message.kind == CallKind::call) {
    state_.subtract_balance(sender, message.value);
    state_.add_balance(state_.entry(message.recipient), message.value);
  } else if (message.kind == CallKind::staticcall) {
    state_.touch(state_.entry(message.recipient));
  }
  CallResult result{Outcome::success, message.gas};
  if (find_precompile(message.code_address, revision_) != nullptr) {
    result = run_precompile(message);
  } else {
    std::shared_ptr<const Code> code = state_.code(state_.entry(message.code_address));
    if (revision_ >= Revision::prague && code->delegate()) code = state_.code(state_.entry(*code->delegate()));
    if (code->size() > 0) result = run(message, *code, message.input);
  }
  if (result.outcome != Outcome::success) state_.revert(before);
  return result;
}

CallResult Machine::create_untraced(const Message& message) {
  AccountEntry& sender = state_.entry(message.sender);
  if (const Outcome refusal = check(message, sender); refusal != Outcome::success) return {refusal, message.gas};
  if (sender.account.nonce == ~uint64_t{0}) return {Outcome::nonce_exhausted, message.gas};
  state_.set_nonce(sender, sender.account.nonce + 1);
  AccountEntry& account = state_.entry(message.recipient);
  if (revision_ >= Revision::berlin) state_.warm_up(account);
  const Account& present = account.account;
  if (present.nonce != 0 || present.code_hash != empty_keccak || present.has_storage) {
    return {Outcome::address_collision, 0};
  }
  const JournaledState::Checkpoint before = state_.checkpoint();
  state_.touch(account);
  state_.save(account);
  account.created = true;
  if (revision_ >= Revision::spurious_dragon) account.account.nonce = 1;  // EIP-161
  state_.subtract_balance(sender, message.value);
  state_.add_balance(account, message.value);
  CallResult result = run(message, Code(message.input), {});
  if (result.outcome == Outcome::success) result.outcome = store_code(account, result);
  if (result.outcome != Outcome::success) {
    state_.revert(before);
    if (result.outcome != Outcome::revert) result = {result.outcome, 0};
  }
  return result;
}

Outcome Machine::store_code(AccountEntry& account, CallResult& result) {
  const BytesView code = result.output;
  if (revision_ >= Revision::spurious_dragon && code.size() > block_.code_bytes_max) return Outcome::code_too_large;
  if (revision_ >= Revision::london && code.starts_with('\xef')) return Outcome::invalid_code;
  const int64_t gas = 200 * static_cast<int64_t>(code.size());
  if (gas > result.gas_left) {
    // Frontier leaves a contract without code; EIP-2 ended that.
    return revision_ >= Revision::homestead ? Outcome::out_of_gas : Outcome::success;
  }
  result.gas_left -= gas;
  if (!code.empty()) state_.set_code(account, std::make_shared<const Code>(code));
  return Outcome::success;
}

Address contract_address(const Address& creator, uint64_t nonce) {
  Bytes items, list;
  rlp::write_bytes(items, creator.view());
  rlp::write_number(items, nonce);
  rlp::write_list(list, items);
  return from_bytes<Address>(keccak256(list).view().substr(12));
}

Address contract_address(const Address& creator, const uint256& salt, BytesView init_code) {
  Bytes preimage = "\xff";
  preimage.append(creator.view()).append(to_hash(salt).view()).append(keccak256(init_code).view());
  return from_bytes<Address>(keccak256(preimage).view().substr(12));
}

}  // namespace asterism::ledgers
