#include "services/ledgers/bitcoin/signature_operations.h"

#include "services/ledgers/bitcoin/evaluation.h"

namespace asterism::bitcoin {
namespace {

/// What the last instruction pushes: the script that a pay-to-script-hash output asks for.
BytesView last_push(BytesView script) {
  BytesView data;
  ByteReader reader(script);
  while (const auto instruction = read_instruction(reader)) data = instruction->data;
  return data;
}

size_t count_in_witness(BytesView script, const std::vector<Bytes>& witness) {
  const auto program = parse_witness_program(script);
  if (!program || program->version != 0) return 0;  // Taproot has a limit for each input
  if (program->program.size() == sizeof(Hash160)) return 1;
  if (program->program.size() != sizeof(Hash) || witness.empty()) return 0;
  return count_signature_operations(witness.back(), true);
}

size_t cost_of_input(const Input& input, BytesView spent_script) {
  if (!is_pay_to_script_hash(spent_script)) return count_in_witness(spent_script, input.witness);
  if (!has_only_pushes(input.script)) return 0;
  const BytesView script = last_push(input.script);
  return witness_scale * count_signature_operations(script, true) + count_in_witness(script, input.witness);
}

}  // namespace

size_t count_signature_operations(BytesView script, bool knows_keys) {
  size_t count = 0;
  uint8_t previous = op_0;
  ByteReader reader(script);
  while (const auto instruction = read_instruction(reader)) {
    const uint8_t opcode = instruction->opcode;
    if (opcode == op_checksig || opcode == op_checksigverify) ++count;
    if (opcode == op_checkmultisig || opcode == op_checkmultisigverify) {
      const bool has_number = previous >= op_1 && previous <= op_16;
      count += knows_keys && has_number ? previous - op_reserved : multisig_keys_max;
    }
    previous = opcode;
  }
  return count;
}

size_t signature_operations_cost(const Transaction& transaction, std::span<const UnspentOutput> spent) {
  size_t cost = 0;
  for (const Input& input : transaction.inputs) {
    cost += witness_scale * count_signature_operations(input.script, false);
  }
  for (const Output& output : transaction.outputs) {
    cost += witness_scale * count_signature_operations(output.script, false);
  }
  for (size_t i = 0; i < spent.size(); ++i) cost += cost_of_input(transaction.inputs[i], spent[i].output.script);
  return cost;
}

}  // namespace asterism::bitcoin
