#include "services/ledgers/bitcoin/evaluation.h"

#include <algorithm>

namespace asterism::bitcoin {
namespace {

using enum ScriptError;

constexpr uint32_t lock_time_threshold = 500'000'000;  // heights below, seconds since 1970 from here on
constexpr uint32_t sequence_disabled = 1U << 31;       // BIP 68: no relative lock
constexpr uint32_t lock_is_time = 1U << 22;
constexpr uint32_t lock_mask = lock_is_time | 0xffff;
constexpr size_t lock_bytes_max = 5;

/// Switched off in 2010. A script that contains one fails even where it is not reached.
bool is_disabled(uint8_t opcode) {
  return (opcode >= op_cat && opcode <= op_right) || (opcode >= op_invert && opcode <= op_xor) || opcode == op_2mul ||
         opcode == op_2div || (opcode >= op_mul && opcode <= op_rshift);
}

template <class T>
Bytes to_bytes(const T& hash) {
  return Bytes(hash.view());
}

}  // namespace

ScriptError Evaluation::run(BytesView script) {
  if (kind_ != ScriptKind::tapscript && script.size() > script_bytes_max) return script_size;
  signed_script_ = script;
  ByteReader reader(script);
  for (uint32_t position = 0; !reader.at_end(); ++position) {
    const auto instruction = read_instruction(reader);
    if (!instruction) return bad_opcode;
    const uint8_t opcode = instruction->opcode;
    if (const ScriptError error = check_limits(*instruction); error != ok) return error;
    if (opcode >= op_if && opcode <= op_endif) {
      if (const ScriptError error = branch(opcode); error != ok) return error;
    } else if (!executes()) {
      continue;
    } else if (opcode <= op_pushdata4) {
      if (has(verify::minimaldata) && !is_minimal_push(*instruction)) return minimaldata;
      push(Bytes(instruction->data));
    } else if (opcode == op_codeseparator) {
      signed_script_ = reader.rest();
      if (tapscript_ != nullptr) tapscript_->signed_context.code_separator = position;
    } else if (const ScriptError error = execute(opcode); error != ok) {
      return error;
    }
    if (stack_.size() + alt_stack_.size() > stack_items_max) return stack_size;
  }
  return conditions_.empty() ? ok : unbalanced_conditional;
}

ScriptError Evaluation::check_limits(const Instruction& instruction) {
  if (instruction.data.size() > item_bytes_max) return push_size;
  if (kind_ != ScriptKind::tapscript && instruction.opcode > op_16 && ++operations_ > operations_max) return op_count;
  if (is_disabled(instruction.opcode)) return disabled_opcode;
  if (instruction.opcode == op_codeseparator && kind_ == ScriptKind::legacy && has(verify::const_scriptcode)) {
    return op_codeseparator_found;
  }
  return ok;
}

ScriptError Evaluation::verify_top(ScriptError otherwise) {
  if (!is_true(top())) return otherwise;
  pop();
  return ok;
}

ScriptError Evaluation::execute(uint8_t opcode) {
  if (opcode == op_1negate || (opcode >= op_1 && opcode <= op_16)) {
    push(format_number(opcode - op_reserved));
    return ok;
  }
  if (opcode >= op_2drop && opcode <= op_tuck) return arrange(opcode);
  if (opcode >= op_1add && opcode <= op_0notequal) return calculate_one(opcode);
  if (opcode >= op_add && opcode <= op_max) return calculate_two(opcode);
  if (opcode >= op_ripemd160 && opcode <= op_hash256) return digest(opcode);
  switch (opcode) {
    case op_nop:
      return ok;
    case op_verify:
      return stack_.empty() ? invalid_stack_operation : verify_top(ScriptError::verify);
    case op_return:
      return op_return_found;
    case op_toaltstack:
    case op_fromaltstack:
      return alt_stack(opcode);
    case op_size:
      if (stack_.empty()) return invalid_stack_operation;
      push(format_number(static_cast<int64_t>(top().size())));
      return ok;
    case op_equal:
    case op_equalverify: {
      if (stack_.size() < 2) return invalid_stack_operation;
      const bool are_equal = top() == top(1);
      pop(2);
      push(are_equal);
      return opcode == op_equal ? ok : verify_top(equalverify);
    }
    case op_within:
      return check_within();
    case op_checksig:
    case op_checksigverify:
      return check_one_signature(opcode);
    case op_checkmultisig:
    case op_checkmultisigverify:
      return check_multisig(opcode);
    case op_checksigadd:
      return add_signature();
    case op_checklocktimeverify:
      return has(verify::checklocktimeverify) ? check_lock_time() : ok;
    case op_checksequenceverify:
      return has(verify::checksequenceverify) ? check_sequence() : ok;
    default:
      break;
  }
  if (opcode != op_nop1 && (opcode < op_nop4 || opcode > op_nop10)) return bad_opcode;
  return has(verify::discourage_upgradable_nops) ? discourage_upgradable_nops : ok;
}

ScriptError Evaluation::branch(uint8_t opcode) {
  switch (opcode) {
    case op_if:
    case op_notif:
      return begin_condition(opcode);
    case op_else:
    case op_endif: {
      if (conditions_.empty()) return unbalanced_conditional;
      const bool was_true = conditions_.back();
      if (!was_true) --false_conditions_;
      conditions_.pop_back();
      if (opcode == op_endif) return ok;
      conditions_.push_back(!was_true);
      if (was_true) ++false_conditions_;
      return ok;
    }
    default:
      return bad_opcode;  // OP_VERIF and OP_VERNOTIF, reached or not
  }
}

ScriptError Evaluation::begin_condition(uint8_t opcode) {
  bool condition = false;
  if (executes()) {
    if (stack_.empty()) return invalid_stack_operation;
    const bool is_minimal = top().empty() || top() == BytesView("\1");
    if (kind_ == ScriptKind::tapscript && !is_minimal) return tapscript_minimalif;
    if (kind_ == ScriptKind::witness_v0 && has(verify::minimalif) && !is_minimal) return minimalif;
    condition = is_true(top()) == (opcode == op_if);
    pop();
  }
  conditions_.push_back(condition);
  if (!condition) ++false_conditions_;
  return ok;
}

ScriptError Evaluation::check_lock_time() {
  if (stack_.empty()) return invalid_stack_operation;
  const auto wanted = number(0, lock_bytes_max);
  if (!wanted) return scriptnum;
  if (*wanted < 0) return negative_locktime;
  const uint32_t actual = transaction().lock_time;
  const bool same_unit = (*wanted < lock_time_threshold) == (actual < lock_time_threshold);
  // A final input makes the transaction's lock time void.
  const bool is_final = transaction().inputs[input_].sequence == sequence_final;
  return same_unit && *wanted <= actual && !is_final ? ok : unsatisfied_locktime;
}

ScriptError Evaluation::check_sequence() {
  if (stack_.empty()) return invalid_stack_operation;
  const auto wanted = number(0, lock_bytes_max);
  if (!wanted) return scriptnum;
  if (*wanted < 0) return negative_locktime;
  if ((*wanted & sequence_disabled) != 0) return ok;
  const uint32_t actual = transaction().inputs[input_].sequence;
  if (transaction().version < 2 || (actual & sequence_disabled) != 0) return unsatisfied_locktime;
  const bool same_unit = (*wanted & lock_is_time) == (actual & lock_is_time);
  return same_unit && (*wanted & lock_mask) <= (actual & lock_mask) ? ok : unsatisfied_locktime;
}

ScriptError Evaluation::alt_stack(uint8_t opcode) {
  const bool to = opcode == op_toaltstack;
  Stack& from = to ? stack_ : alt_stack_;
  if (from.empty()) return to ? invalid_stack_operation : invalid_altstack_operation;
  (to ? alt_stack_ : stack_).push_back(std::move(from.back()));
  from.pop_back();
  return ok;
}

ScriptError Evaluation::arrange(uint8_t opcode) {
  constexpr uint8_t needed[] = {2, 2, 3, 4, 6, 4, 1, 0, 1, 1, 2, 2, 2, 2, 3, 2, 2};  // from OP_2DROP to OP_TUCK
  static_assert(std::size(needed) == op_tuck - op_2drop + 1);
  if (stack_.size() < needed[opcode - op_2drop]) return invalid_stack_operation;
  const auto copy = [this](size_t depth, size_t count) {
    for (size_t i = 0; i < count; ++i) push(Bytes(top(depth)));
  };
  /// The top `count` items change places with those below them, of which there are `below`.
  const auto rotate = [this](size_t below, size_t count) {
    std::rotate(stack_.end() - static_cast<ptrdiff_t>(below + count), stack_.end() - static_cast<ptrdiff_t>(count),
                stack_.end());
  };
  switch (opcode) {
    case op_2drop:
      pop(2);
      break;
    case op_2dup:
      copy(1, 2);
      break;
    case op_3dup:
      copy(2, 3);
      break;
    case op_2over:
      copy(3, 2);
      break;
    case op_2rot:
      rotate(2, 4);
      break;
    case op_2swap:
      rotate(2, 2);
      break;
    case op_ifdup:
      if (is_true(top())) copy(0, 1);
      break;
    case op_depth:
      push(format_number(static_cast<int64_t>(stack_.size())));
      break;
    case op_drop:
      pop();
      break;
    case op_dup:
      copy(0, 1);
      break;
    case op_nip:
      stack_.erase(stack_.end() - 2);
      break;
    case op_over:
      copy(1, 1);
      break;
    case op_pick:
    case op_roll:
      return pick_or_roll(opcode);
    case op_rot:
      rotate(1, 2);
      break;
    case op_swap:
      rotate(1, 1);
      break;
    default:  // OP_TUCK
      rotate(1, 1);
      copy(1, 1);
  }
  return ok;
}

ScriptError Evaluation::pick_or_roll(uint8_t opcode) {
  const auto depth = number();
  if (!depth) return scriptnum;
  pop();
  if (*depth < 0 || *depth >= static_cast<int64_t>(stack_.size())) return invalid_stack_operation;
  const auto item = stack_.end() - 1 - *depth;
  if (opcode == op_roll) {
    std::rotate(item, item + 1, stack_.end());
  } else {
    push(Bytes(*item));
  }
  return ok;
}

ScriptError Evaluation::calculate_one(uint8_t opcode) {
  if (stack_.empty()) return invalid_stack_operation;
  const auto a = number();
  if (!a) return scriptnum;
  int64_t result = 0;
  switch (opcode) {
    case op_1add:
      result = *a + 1;
      break;
    case op_1sub:
      result = *a - 1;
      break;
    case op_negate:
      result = -*a;
      break;
    case op_abs:
      result = *a < 0 ? -*a : *a;
      break;
    case op_not:
      result = *a == 0 ? 1 : 0;
      break;
    default:
      result = *a != 0 ? 1 : 0;  // OP_0NOTEQUAL
  }
  top() = format_number(result);
  return ok;
}

ScriptError Evaluation::calculate_two(uint8_t opcode) {
  if (stack_.size() < 2) return invalid_stack_operation;
  const auto a = number(1), b = number();
  if (!a || !b) return scriptnum;
  int64_t result = 0;
  switch (opcode) {
    case op_add:
      result = *a + *b;
      break;
    case op_sub:
      result = *a - *b;
      break;
    case op_booland:
      result = *a != 0 && *b != 0 ? 1 : 0;
      break;
    case op_boolor:
      result = *a != 0 || *b != 0 ? 1 : 0;
      break;
    case op_numequal:
    case op_numequalverify:
      result = *a == *b ? 1 : 0;
      break;
    case op_numnotequal:
      result = *a != *b ? 1 : 0;
      break;
    case op_lessthan:
      result = *a < *b ? 1 : 0;
      break;
    case op_greaterthan:
      result = *a > *b ? 1 : 0;
      break;
    case op_lessthanorequal:
      result = *a <= *b ? 1 : 0;
      break;
    case op_greaterthanorequal:
      result = *a >= *b ? 1 : 0;
      break;
    case op_min:
      result = std::min(*a, *b);
      break;
    default:
      result = std::max(*a, *b);  // OP_MAX
  }
  pop();
  top() = format_number(result);
  return opcode == op_numequalverify ? verify_top(numequalverify) : ok;
}

ScriptError Evaluation::check_within() {
  if (stack_.size() < 3) return invalid_stack_operation;
  const auto value = number(2), least = number(1), end = number();
  if (!value || !least || !end) return scriptnum;
  pop(3);
  push(*least <= *value && *value < *end);
  return ok;
}

ScriptError Evaluation::digest(uint8_t opcode) {
  if (stack_.empty()) return invalid_stack_operation;
  Bytes& item = top();
  switch (opcode) {
    case op_ripemd160:
      item = to_bytes(ripemd160(item));
      break;
    case op_sha1:
      item = to_bytes(sha1(item));
      break;
    case op_sha256:
      item = to_bytes(sha256(item));
      break;
    case op_hash160:
      item = to_bytes(hash160(item));
      break;
    default:
      item = to_bytes(hash256(item));  // OP_HASH256
  }
  return ok;
}

}  // namespace asterism::bitcoin
