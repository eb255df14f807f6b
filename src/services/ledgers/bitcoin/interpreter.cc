#include "services/ledgers/bitcoin/interpreter.h"

#include <algorithm>

#include "services/ledgers/bitcoin/evaluation.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

constexpr uint8_t annex_tag = 0x50;
constexpr uint8_t tapscript_version = 0xc0;
constexpr size_t control_bytes_min = 33;  // the leaf's version and the internal key; then the hashes beside the path
constexpr size_t path_length_max = 128;
constexpr int64_t free_signature_weight = 50;  // BIP 342

/// BIP 342: a script with one of these succeeds, so that later rules can give them a meaning.
bool is_op_success(uint8_t opcode) {
  return opcode == op_reserved || opcode == op_ver || (opcode >= op_cat && opcode <= op_right) ||
         (opcode >= op_invert && opcode <= op_xor) || opcode == op_reserved1 || opcode == op_reserved2 ||
         opcode == op_2mul || opcode == op_2div || (opcode >= op_mul && opcode <= op_rshift) ||
         (opcode > op_checksigadd && opcode < 0xff);
}

class InputVerifier {
 public:
  InputVerifier(const Spending& spending, size_t input, ScriptFlags flags)
      : spending_(spending), input_(input), flags_(flags), spender_(spending.transaction().inputs[input]) {}

  ScriptError verify_all() {
    const BytesView script = spending_.spent(input_).script;
    if (has(verify::sigpushonly) && !has_only_pushes(spender_.script)) return ScriptError::sig_pushonly;
    Stack stack;
    if (const ScriptError error = run(spender_.script, ScriptKind::legacy, stack); error != ScriptError::ok)
      return error;
    const bool shows_script = has(verify::p2sh) && is_pay_to_script_hash(script);
    Stack shown = shows_script ? stack : Stack{};
    if (const ScriptError error = run_to_true(script, ScriptKind::legacy, stack); error != ScriptError::ok)
      return error;

    std::optional<WitnessProgram> program = has(verify::witness) ? parse_witness_program(script) : std::nullopt;
    if (program && !spender_.script.empty()) return ScriptError::witness_malleated;
    Bytes redeem_script;
    if (shows_script) {
      if (!has_only_pushes(spender_.script)) return ScriptError::sig_pushonly;
      redeem_script = std::move(shown.back());
      shown.pop_back();
      stack = std::move(shown);
      if (const ScriptError error = run_to_true(redeem_script, ScriptKind::legacy, stack); error != ScriptError::ok)
        return error;
      program = has(verify::witness) ? parse_witness_program(redeem_script) : std::nullopt;
      Bytes only_push;
      write_push(only_push, redeem_script);
      if (program && spender_.script != only_push) return ScriptError::witness_malleated_p2sh;
    }
    if (program) return verify_program(*program, !redeem_script.empty());
    if (has(verify::cleanstack) && stack.size() != 1) return ScriptError::cleanstack;
    return has(verify::witness) && !spender_.witness.empty() ? ScriptError::witness_unexpected : ScriptError::ok;
  }

 private:
  bool has(ScriptFlags flag) const { return (flags_ & flag) != 0; }

  ScriptError run(BytesView script, ScriptKind kind, Stack& stack, TapscriptContext* tapscript = nullptr) const {
    return Evaluation(spending_, input_, flags_, kind, stack, tapscript).run(script);
  }
  ScriptError run_to_true(BytesView script, ScriptKind kind, Stack& stack) const {
    if (const ScriptError error = run(script, kind, stack); error != ScriptError::ok) return error;
    return !stack.empty() && is_true(stack.back()) ? ScriptError::ok : ScriptError::eval_false;
  }

  ScriptError verify_program(const WitnessProgram& program, bool is_nested) const {
    if (program.version == 0) return verify_v0(program.program);
    if (program.version == 1 && program.program.size() == sizeof(Hash) && !is_nested) {
      return has(verify::taproot) ? verify_taproot(from_bytes<Hash>(program.program)) : ScriptError::ok;
    }
    const bool is_anchor = program.version == 1 && program.program == "\x4e\x73" && !is_nested;
    if (is_anchor || !has(verify::discourage_upgradable_witness_program)) return ScriptError::ok;
    return ScriptError::discourage_upgradable_witness_program;
  }

  ScriptError verify_v0(BytesView program) const {
    Stack stack = spender_.witness;
    if (program.size() == sizeof(Hash160)) {
      if (stack.size() != 2) return ScriptError::witness_program_mismatch;
      Bytes script{static_cast<char>(op_dup), static_cast<char>(op_hash160)};
      write_push(script, program);
      script.append({static_cast<char>(op_equalverify), static_cast<char>(op_checksig)});
      return run_witness(script, ScriptKind::witness_v0, stack);
    }
    if (program.size() != sizeof(Hash)) return ScriptError::witness_program_wrong_length;
    if (stack.empty()) return ScriptError::witness_program_witness_empty;
    const Bytes script = std::move(stack.back());
    stack.pop_back();
    if (sha256(script).view() != program) return ScriptError::witness_program_mismatch;
    return run_witness(script, ScriptKind::witness_v0, stack);
  }

  ScriptError run_witness(BytesView script, ScriptKind kind, Stack& stack,
                          TapscriptContext* tapscript = nullptr) const {
    if (std::ranges::any_of(stack, [](const Bytes& item) { return item.size() > item_bytes_max; }))
      return ScriptError::push_size;
    if (const ScriptError error = run(script, kind, stack, tapscript); error != ScriptError::ok) return error;
    if (stack.size() != 1) return ScriptError::cleanstack;
    return is_true(stack.back()) ? ScriptError::ok : ScriptError::eval_false;
  }

  ScriptError verify_taproot(const Hash& output_key) const {
    Stack stack = spender_.witness;
    if (stack.empty()) return ScriptError::witness_program_witness_empty;
    TapscriptContext context;
    if (stack.size() >= 2 && !stack.back().empty() && static_cast<uint8_t>(stack.back()[0]) == annex_tag) {
      Bytes annex;
      ByteWriter out(annex);
      write_sized(out, stack.back());
      context.signed_context.annex = sha256(annex);
      stack.pop_back();
    }
    if (stack.size() == 1) return check_schnorr(spending_, input_, output_key, stack[0], context.signed_context);
    const Bytes control = std::move(stack.back());
    const Bytes script = std::move(stack[stack.size() - 2]);
    stack.resize(stack.size() - 2);
    if (control.size() < control_bytes_min || (control.size() - control_bytes_min) % sizeof(Hash) != 0 ||
        control.size() > control_bytes_min + path_length_max * sizeof(Hash)) {
      return ScriptError::taproot_wrong_control_size;
    }
    const uint8_t version = control[0] & 0xfe;
    context.signed_context.leaf = tapleaf_hash(version, script);
    if (!is_committed(output_key, control, *context.signed_context.leaf)) return ScriptError::witness_program_mismatch;
    if (version == tapscript_version) return verify_tapscript(script, stack, context);
    return has(verify::discourage_upgradable_taproot_version) ? ScriptError::discourage_upgradable_taproot_version
                                                              : ScriptError::ok;
  }

  static bool is_committed(const Hash& output_key, BytesView control, const Hash& leaf) {
    Hash root = leaf;
    for (BytesView path = control.substr(control_bytes_min); !path.empty(); path.remove_prefix(sizeof(Hash))) {
      root = tapbranch_hash(root, from_bytes<Hash>(path));
    }
    const auto key = taproot_output_key(from_bytes<Hash>(control.substr(1)), root);
    return key && key->x == output_key && key->has_odd_y == ((control[0] & 1) != 0);
  }

  ScriptError verify_tapscript(BytesView script, Stack& stack, TapscriptContext& context) const {
    ByteReader reader(script);
    while (const auto instruction = read_instruction(reader)) {
      if (is_op_success(instruction->opcode))
        return has(verify::discourage_op_success) ? ScriptError::discourage_op_success : ScriptError::ok;
    }
    if (reader.failed()) return ScriptError::bad_opcode;
    if (stack.size() > stack_items_max) return ScriptError::stack_size;
    Bytes witness;
    ByteWriter out(witness);
    write_size(out, spender_.witness.size());
    for (const Bytes& item : spender_.witness) write_sized(out, item);
    context.weight_left = static_cast<int64_t>(witness.size()) + free_signature_weight;
    return run_witness(script, ScriptKind::tapscript, stack, &context);
  }

  const Spending& spending_;
  const size_t input_;
  const ScriptFlags flags_;
  const Input& spender_;
};

}  // namespace

ScriptError verify_input(const Spending& spending, size_t input, ScriptFlags flags) {
  if ((flags & verify::p2sh) == 0) flags &= ~verify::witness;
  if ((flags & verify::witness) == 0) flags &= ~(verify::cleanstack | verify::taproot);
  return InputVerifier(spending, input, flags).verify_all();
}

}  // namespace asterism::bitcoin
