#include "services/ledgers/bitcoin/output_form.h"

#include <iterator>

#include "services/ledgers/bitcoin/evaluation.h"

namespace asterism::bitcoin {
namespace {

constexpr std::string_view type_names[] = {
    "nonstandard",        "pubkey",         "pubkeyhash",         "scripthash",
    "multisig",           "nulldata",       "witness_v0_keyhash", "witness_v0_scripthash",
    "witness_v1_taproot", "witness_unknown"};
static_assert(std::size(type_names) == static_cast<size_t>(OutputType::witness_unknown) + 1);

constexpr BytesView key_hash_begin{"\x76\xa9\x14", 3}, key_hash_end{"\x88\xac", 2};

bool is_key(BytesView bytes) {
  if (bytes.size() == 33) return bytes[0] == 2 || bytes[0] == 3;
  return bytes.size() == 65 && bytes[0] == 4;
}

OutputForm parse_witness(const WitnessProgram& found) {
  OutputForm form{.data = {Bytes(found.program)}, .witness_version = found.version};
  const size_t size = found.program.size();
  if (found.version == 0) {
    form.type = size == sizeof(Hash160) ? OutputType::witness_v0_keyhash : OutputType::witness_v0_scripthash;
  } else {
    form.type =
        found.version == 1 && size == sizeof(Hash) ? OutputType::witness_v1_taproot : OutputType::witness_unknown;
  }
  return form;
}

/// The number that OP_1 to OP_16 push; 0 for others.
size_t small_number(uint8_t opcode) { return opcode >= op_1 && opcode <= op_16 ? opcode - op_1 + 1 : 0; }

OutputForm parse_multisig(BytesView script) {
  ByteReader in(script);
  const auto first = read_instruction(in);
  OutputForm form{.type = OutputType::multisig, .signatures = first ? small_number(first->opcode) : 0};
  if (form.signatures == 0) return {};
  auto next = read_instruction(in);
  for (; next && is_key(next->data); next = read_instruction(in)) form.data.emplace_back(next->data);
  const auto last = read_instruction(in);
  const bool is_whole = next && last && small_number(next->opcode) == form.data.size() &&
                        last->opcode == op_checkmultisig && in.at_end() && form.signatures <= form.data.size();
  return is_whole ? form : OutputForm{};
}

}  // namespace

std::string_view to_string(OutputType type) { return type_names[static_cast<size_t>(type)]; }

OutputForm parse_output(BytesView script) {
  if (is_pay_to_script_hash(script)) return {.type = OutputType::scripthash, .data = {Bytes(script.substr(2, 20))}};
  if (const auto program = parse_witness_program(script)) {
    const size_t size = program->program.size();
    if (program->version == 0 && size != sizeof(Hash160) && size != sizeof(Hash)) return {};
    return parse_witness(*program);
  }
  if (script.starts_with(static_cast<char>(op_return)) && has_only_pushes(script.substr(1))) {
    return {.type = OutputType::nulldata, .data = {}};
  }
  if (script.size() == 25 && script.starts_with(key_hash_begin) && script.ends_with(key_hash_end)) {
    return {.type = OutputType::pubkeyhash, .data = {Bytes(script.substr(3, 20))}};
  }
  if (script.size() >= 35 && script.ends_with(static_cast<char>(op_checksig)) &&
      static_cast<size_t>(script[0]) == script.size() - 2 && is_key(script.substr(1, script.size() - 2))) {
    return {.type = OutputType::pubkey, .data = {Bytes(script.substr(1, script.size() - 2))}};
  }
  return parse_multisig(script);
}

Bytes pay_to_key(BytesView public_key) {
  Bytes script;
  write_push(script, public_key);
  script.push_back(static_cast<char>(op_checksig));
  return script;
}

Bytes pay_to_key_hash(const Hash160& key_hash) {
  return Bytes(key_hash_begin).append(key_hash.view()).append(key_hash_end);
}

Bytes pay_to_script_hash(const Hash160& script_hash) {
  Bytes script("\xa9\x14", 2);
  script.append(script_hash.view()).push_back(static_cast<char>(op_equal));
  return script;
}

Bytes pay_to_witness(uint8_t version, BytesView program) {
  Bytes script(1, static_cast<char>(version == 0 ? op_0 : op_1 + version - 1));
  write_push(script, program);
  return script;
}

}  // namespace asterism::bitcoin
