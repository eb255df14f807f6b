#include "services/ledgers/bitcoin/policy.h"

#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {
namespace {

constexpr uint32_t standard_version_max = 2;
constexpr size_t standard_keys_max = 3;          // of a multisignature that is no script's hash
constexpr size_t sequence_and_place_bytes = 41;  // of an input, with the length of its script

std::unexpected<Error> nonstandard(std::string_view reason) { return fail(ErrorCode::invalid_argument, "{}", reason); }

Status check_output(const Output& output, size_t& data_outputs) {
  const OutputForm form = parse_output(output.script);
  if (form.type == OutputType::nonstandard) return nonstandard("scriptpubkey");
  if (form.type == OutputType::multisig && form.data.size() > standard_keys_max) return nonstandard("scriptpubkey");
  if (form.type == OutputType::nulldata) {
    ++data_outputs;
    return output.script.size() > data_script_bytes_max ? nonstandard("scriptpubkey") : Status{};
  }
  return output.value < dust_limit(output) ? nonstandard("dust") : Status{};
}

}  // namespace

int64_t dust_limit(const Output& output) {
  if (output.script.starts_with(static_cast<char>(op_return))) return 0;
  constexpr size_t signature_and_key_bytes = 107;
  const bool is_witness = parse_witness_program(output.script).has_value();
  const size_t spending =
      sequence_and_place_bytes + (is_witness ? signature_and_key_bytes / witness_scale : signature_and_key_bytes);
  Bytes bytes;
  ByteWriter out(bytes);
  write_output(out, output);
  return static_cast<int64_t>(bytes.size() + spending) * dust_fee_rate / 1'000;
}

Status check_standard(const Transaction& transaction) {
  if (transaction.version == 0 || transaction.version > standard_version_max) return nonstandard("version");
  if (weight(transaction) > standard_weight_max) return nonstandard("tx-size");
  if (encode_transaction(transaction, Witnesses::without).size() < standard_size_min)
    return nonstandard("tx-size-small");
  for (const Input& input : transaction.inputs) {
    if (input.script.size() > input_script_bytes_max) return nonstandard("scriptsig-size");
    if (!has_only_pushes(input.script)) return nonstandard("scriptsig-not-pushonly");
  }
  size_t data_outputs = 0;
  for (const Output& output : transaction.outputs) TRY_STATUS(check_output(output, data_outputs));
  return data_outputs > 1 ? nonstandard("multi-op-return") : Status{};
}

}  // namespace asterism::bitcoin
