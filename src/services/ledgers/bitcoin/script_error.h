// Why a script does not allow what was asked of it.
#pragma once

#include <cstdint>
#include <string_view>

namespace asterism::bitcoin {

enum class ScriptError : uint8_t {
  ok,
  eval_false,
  op_return_found,
  script_size,
  push_size,
  op_count,
  stack_size,
  sig_count,
  pubkey_count,
  verify,
  equalverify,
  checkmultisigverify,
  checksigverify,
  numequalverify,
  bad_opcode,
  disabled_opcode,
  invalid_stack_operation,
  invalid_altstack_operation,
  unbalanced_conditional,
  scriptnum,
  negative_locktime,
  unsatisfied_locktime,
  sig_hashtype,
  sig_der,
  minimaldata,
  sig_pushonly,
  sig_high_s,
  sig_nulldummy,
  pubkeytype,
  cleanstack,
  minimalif,
  nullfail,
  discourage_upgradable_nops,
  discourage_upgradable_witness_program,
  discourage_upgradable_taproot_version,
  discourage_op_success,
  discourage_upgradable_pubkeytype,
  witness_program_wrong_length,
  witness_program_witness_empty,
  witness_program_mismatch,
  witness_malleated,
  witness_malleated_p2sh,
  witness_unexpected,
  witness_pubkeytype,
  schnorr_sig_size,
  schnorr_sig_hashtype,
  schnorr_sig,
  taproot_wrong_control_size,
  tapscript_validation_weight,
  tapscript_checkmultisig,
  tapscript_minimalif,
  tapscript_empty_pubkey,
  op_codeseparator_found,
  sig_findanddelete,
};

/// The name that Bitcoin's test vectors use, such as EVAL_FALSE.
std::string_view to_string(ScriptError error);
/// Bitcoin Core's words in reject reasons, which libraries compare.
std::string_view reject_text(ScriptError error);

}  // namespace asterism::bitcoin
