// One script running on a stack.
#pragma once

#include "services/ledgers/bitcoin/interpreter.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {

inline constexpr size_t script_bytes_max = 10'000;  // not in Taproot
inline constexpr size_t item_bytes_max = 520;
inline constexpr size_t stack_items_max = 1000;
inline constexpr int operations_max = 201;  // not in Taproot
inline constexpr int multisig_keys_max = 20;

/// By which rules a script runs, for what it is.
enum class ScriptKind : uint8_t { legacy, witness_v0, tapscript };

using Stack = std::vector<Bytes>;

/// What a tapscript needs beside its input.
struct TapscriptContext {
  TaprootContext signed_context;
  int64_t weight_left = 0;  // signatures use it up
};

/// A signature of Taproot, with its hash type where that is not the default.
ScriptError check_schnorr(const Spending& spending, size_t input, const Hash& key, BytesView signature,
                          const TaprootContext& context);

class Evaluation {
 public:
  /// All of them outlive this. `tapscript` is there for tapscripts only.
  Evaluation(const Spending& spending, size_t input, ScriptFlags flags, ScriptKind kind, Stack& stack,
             TapscriptContext* tapscript = nullptr)
      : spending_(spending), input_(input), flags_(flags), kind_(kind), stack_(stack), tapscript_(tapscript) {}

  /// Once. The script's outcome is what it leaves on the stack.
  ScriptError run(BytesView script);

 private:
  bool has(ScriptFlags flag) const { return (flags_ & flag) != 0; }
  bool executes() const { return false_conditions_ == 0; }
  const Transaction& transaction() const { return spending_.transaction(); }

  /// The item below so many others.
  Bytes& top(size_t depth = 0) { return stack_[stack_.size() - 1 - depth]; }
  void push(Bytes item) { stack_.push_back(std::move(item)); }
  void push(bool value) { stack_.emplace_back(value ? 1 : 0, '\1'); }
  void pop(size_t count = 1) { stack_.resize(stack_.size() - count); }
  std::optional<int64_t> number(size_t depth = 0, size_t bytes_max = number_bytes_max) {
    return parse_number(top(depth), has(verify::minimaldata), bytes_max);
  }
  /// For the forms of instructions that end in VERIFY: takes the outcome off the stack.
  ScriptError verify_top(ScriptError otherwise);

  ScriptError check_limits(const Instruction& instruction);
  ScriptError execute(uint8_t opcode);
  ScriptError branch(uint8_t opcode);
  ScriptError begin_condition(uint8_t opcode);
  ScriptError check_lock_time();
  ScriptError check_sequence();
  ScriptError alt_stack(uint8_t opcode);
  ScriptError arrange(uint8_t opcode);
  ScriptError pick_or_roll(uint8_t opcode);
  ScriptError calculate_one(uint8_t opcode);
  ScriptError calculate_two(uint8_t opcode);
  ScriptError check_within();
  ScriptError digest(uint8_t opcode);

  ScriptError check_signature(BytesView signature, BytesView key, bool& is_valid);
  ScriptError check_tapscript_signature(BytesView signature, BytesView key, bool& is_valid);
  ScriptError check_encodings(BytesView signature, BytesView key) const;
  ScriptError remove_signature(Bytes& script, BytesView signature) const;
  bool verify_signature(BytesView signature, BytesView key, BytesView script) const;
  ScriptError check_one_signature(uint8_t opcode);
  ScriptError add_signature();
  ScriptError check_multisig(uint8_t opcode);
  ScriptError match_signatures(size_t keys, size_t signatures, bool& is_valid);

  const Spending& spending_;
  const size_t input_;
  const ScriptFlags flags_;
  const ScriptKind kind_;
  Stack& stack_;
  TapscriptContext* const tapscript_;

  Stack alt_stack_;
  std::vector<bool> conditions_;  // of the IFs that we are in
  size_t false_conditions_ = 0;
  int operations_ = 0;
  BytesView signed_script_;  // since the last code separator
};

}  // namespace asterism::bitcoin
