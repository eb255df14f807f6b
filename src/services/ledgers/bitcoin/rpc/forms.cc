#include "services/ledgers/bitcoin/rpc/forms.h"

#include <cmath>

#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin::rpc {

using boost::json::array;
using boost::json::object;

std::string to_asm(BytesView script) {
  std::string text;
  ByteReader in(script);
  while (!in.at_end()) {
    const auto instruction = read_instruction(in);
    if (!text.empty()) text += ' ';
    if (!instruction) return text + "[error]";
    if (instruction->opcode > op_pushdata4) {
      const bool is_number = instruction->opcode >= op_1 && instruction->opcode <= op_16;
      const std::string_view name = opcode_name(instruction->opcode);
      text += is_number                           ? std::to_string(instruction->opcode - op_1 + 1)
              : instruction->opcode == op_1negate ? "-1"
              : name.empty()                      ? "OP_UNKNOWN"
                                                  : std::string(name);
    } else if (instruction->data.size() <= number_bytes_max) {
      text += std::to_string(parse_number(instruction->data, false).value_or(0));
    } else {
      text += to_hex(instruction->data);
    }
  }
  return text;
}

object script_json(BytesView script) {
  object json{{"asm", to_asm(script)}, {"desc", describe(script)}, {"hex", hex_json(script)}};
  if (const auto address = address_of(script)) json["address"] = *address;
  json["type"] = to_string(parse_output(script).type);
  return json;
}

static object input_json(const Transaction& transaction, size_t i, const UnspentOutput* spent) {
  const Input& input = transaction.inputs[i];
  object json;
  if (transaction.is_coinbase()) {
    json["coinbase"] = hex_json(input.script);
  } else {
    json["txid"] = id_json(input.previous.transaction);
    json["vout"] = input.previous.index;
    json["scriptSig"] = object{{"asm", to_asm(input.script)}, {"hex", hex_json(input.script)}};
  }
  if (!input.witness.empty()) {
    array& items = json["txinwitness"].emplace_array();
    for (const Bytes& item : input.witness) items.push_back(hex_json(item));
  }
  if (spent != nullptr) {
    json["prevout"] = object{{"generated", spent->is_coinbase},
                             {"height", spent->height},
                             {"value", amount(spent->output.value)},
                             {"scriptPubKey", script_json(spent->output.script)}};
  }
  json["sequence"] = input.sequence;
  return json;
}

object transaction_json(const Transaction& transaction, const std::vector<UnspentOutput>* spent, bool with_spent) {
  const Bytes bytes = encode_transaction(transaction);
  const size_t all_weight = weight(transaction);
  object json{{"txid", id_json(txid(transaction))},
              {"hash", id_json(wtxid(transaction))},
              {"version", transaction.version},
              {"size", bytes.size()},
              {"vsize", (all_weight + witness_scale - 1) / witness_scale},
              {"weight", all_weight},
              {"locktime", transaction.lock_time}};
  array inputs, outputs;
  int64_t fee = 0;
  for (size_t i = 0; i < transaction.inputs.size(); ++i) {
    if (spent != nullptr) fee += (*spent)[i].output.value;
    inputs.push_back(input_json(transaction, i, with_spent ? &(*spent)[i] : nullptr));
  }
  for (size_t i = 0; i < transaction.outputs.size(); ++i) {
    const Output& output = transaction.outputs[i];
    fee -= output.value;
    outputs.push_back({{"value", amount(output.value)}, {"n", i}, {"scriptPubKey", script_json(output.script)}});
  }
  json["vin"] = std::move(inputs);
  json["vout"] = std::move(outputs);
  if (spent != nullptr) json["fee"] = amount(fee);
  json["hex"] = hex_json(bytes);
  return json;
}

void add_place(object& json, const Blockchain& chain, const BlockNode& node) {
  json["blockhash"] = id_json(node.id);
  json["confirmations"] = std::max<int64_t>(confirmations(chain, node), 0);
  // Not in one chain of assignments: a new member may move the others.
  json["blocktime"] = node.block.header.time_s;
  json["time"] = node.block.header.time_s;
}

double difficulty(uint32_t bits) {
  constexpr double easiest_of_main = 0x00ffff * 0x1p208;
  return easiest_of_main / std::ldexp(static_cast<double>(bits & 0xffffff), 8 * (static_cast<int>(bits >> 24) - 3));
}

int64_t confirmations(const Blockchain& chain, const BlockNode& node) {
  return chain.has(node) ? static_cast<int64_t>(chain.tip().height - node.height) + 1 : -1;
}

Json work_json(const uint256& work) { return hex_json(ledgers::to_hash(work).view()); }

Outcome<const BlockNode*> find_block(const Blockchain& chain, const Hash& id) {
  const BlockNode* node = chain.tree().find(id);
  return node != nullptr ? Outcome<const BlockNode*>(node) : refuse(Code::address, "Block not found");
}

Outcome<object> header_json(const Blockchain& chain, const BlockNode& node) {
  const BlockHeader& header = node.block.header;
  TRY(const auto block, chain.store().block(node.id));
  object json{{"hash", id_json(node.id)},
              {"confirmations", confirmations(chain, node)},
              {"height", node.height},
              {"version", header.version},
              {"versionHex", fmt::format("{:08x}", header.version)},
              {"merkleroot", id_json(header.merkle_root)},
              {"time", header.time_s},
              {"mediantime", median_time_past(node)},
              {"nonce", header.nonce},
              {"bits", fmt::format("{:08x}", header.bits)},
              {"difficulty", difficulty(header.bits)},
              {"chainwork", work_json(node.work)},
              {"nTx", block->transactions.size()}};
  if (node.parent != nullptr) json["previousblockhash"] = id_json(node.parent->id);
  const BlockNode* next = chain.has(node) ? chain.tree().at(node.height + 1) : nullptr;
  if (next != nullptr) json["nextblockhash"] = id_json(next->id);
  return json;
}

}  // namespace asterism::bitcoin::rpc
