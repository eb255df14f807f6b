#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/descriptor.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/signature_operations.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr size_t size_max = 4'000'000;  // of a block with its witnesses

/// Others have their turn between two blocks.
Task<Outcome<Json>> mine(const Call& call, int64_t count, Bytes script) {
  array ids;
  for (int64_t i = 0; i < count; ++i) {
    CO_TRY_STATUS(co_await call.node.room());
    const Block block = call.chain().assemble(script);
    const auto added = call.chain().add(block);
    if (!added) co_return refuse(Code::verify, "{}", added.error().message);
    ids.push_back(id_json(block_id(block.header)));
    co_await long_turn();
  }
  co_return ids;
}

/// An address, or a descriptor of one output.
Outcome<Bytes> parse_receiver(const std::string& text) {
  if (const auto descriptor = parse_descriptor(text)) {
    if (descriptor->is_ranged())
      return refuse(Code::parameter, "Ranged descriptor not accepted. Maybe pass through deriveaddresses first?");
    TRY(const Expansion expansion, descriptor->expand());
    if (expansion.scripts.size() == 1) return expansion.scripts[0];
  }
  auto script = script_of(text);
  return script ? Outcome<Bytes>(std::move(*script)) : refuse(Code::address, "Error: Invalid address or descriptor");
}

Task<Outcome<Json>> generate_to_address(const Call& call) {
  CO_TRY(const int64_t count, call.params.number(0));
  CO_TRY(const std::string address, call.params.text(1));
  auto script = script_of(address);
  if (!script) co_return refuse(Code::address, "Error: Invalid address");
  co_return co_await mine(call, count, std::move(*script));
}

Task<Outcome<Json>> generate_to_descriptor(const Call& call) {
  CO_TRY(const int64_t count, call.params.number(0));
  CO_TRY(const std::string text, call.params.text(1));
  CO_TRY(Bytes script, parse_receiver(text));
  co_return co_await mine(call, count, std::move(script));
}

Outcome<Json> generate_block(const Call& call) {
  TRY(const std::string receiver, call.params.text(0));
  TRY(const Bytes script, parse_receiver(receiver));
  TRY(const array* wanted, call.params.array(1));
  TRY(const bool submits, call.params.flag_or(2, true));
  std::vector<Transaction> transactions;
  for (const Json& each : *wanted) {
    const Params one({each});
    TRY(const std::string text, one.text(0));
    const auto id = parse_id(text);
    const PoolEntry* entry = id ? call.chain().pool().find(*id) : nullptr;
    if (id && entry == nullptr) return refuse(Code::address, "Transaction {} not in mempool.", text);
    if (entry != nullptr) {
      transactions.push_back(entry->transaction);
    } else {
      TRY(transactions.emplace_back(), one.transaction(0));
    }
  }
  const Block block = call.chain().assemble(script, std::move(transactions));
  object json{{"hash", id_json(block_id(block.header))}};
  if (!submits) {
    json["hex"] = hex_json(encode_block(block));
    return json;
  }
  const auto added = call.chain().add(block);
  return added ? Outcome<Json>(json) : refuse(Code::verify, "testBlockValidity failed: {}", added.error().message);
}

Outcome<Json> generate(const Call&) {
  return refuse(Code::method,
                "generate has been replaced by the -generate cli option. Refer to -help for more information.");
}

/// Its coinbase may lack the witness that its commitment needs: miners get no word of it in a template.
void complete_coinbase(Block& block) {
  if (block.transactions.empty() || block.transactions[0].inputs.empty()) return;
  std::vector<Bytes>& witness = block.transactions[0].inputs[0].witness;
  if (!witness.empty() || has_valid_witness_commitment(block)) return;
  witness = {Bytes(sizeof(Hash), '\0')};
}

/// Null where it was taken, else the reason in a word (BIP 22).
Outcome<Json> submit_block(const Call& call) {
  TRY(const std::string hex, call.params.text(0));
  Bytes bytes;
  auto block = from_hex(hex, bytes) ? decode_block(bytes) : fail(ErrorCode::invalid_argument, "no hex");
  if (!block) return refuse(Code::decoding, "Block decode failed");
  complete_coinbase(*block);
  const Hash id = block_id(block->header);
  const auto added = call.chain().add(std::move(*block));
  if (!added) return Json(added.error().code == ErrorCode::already_exists ? "duplicate" : added.error().message);
  if (!*added) return Json("prev-blk-not-found");
  return call.chain().has(*call.chain().tree().find(id)) ? Json() : Json("inconclusive");
}

array template_transactions(const std::vector<const PoolEntry*>& entries) {
  std::map<Hash, size_t> places;
  array json;
  for (const PoolEntry* entry : entries) {
    array depends;
    for (const Hash& parent : entry->parents) depends.push_back(places.at(parent));
    json.push_back({{"data", hex_json(encode_transaction(entry->transaction))},
                    {"txid", id_json(entry->id)},
                    {"hash", id_json(entry->witness_id)},
                    {"depends", std::move(depends)},
                    {"fee", entry->fee},
                    {"sigops", entry->signature_operations_cost},
                    {"weight", entry->weight}});
    places[entry->id] = json.size();  // counted from 1
  }
  return json;
}

Outcome<Json> get_template(const Call& call) {
  const object* request = call.params.find(0) != nullptr ? call.params.find(0)->if_object() : nullptr;
  if (const Json* mode = request != nullptr ? request->if_contains("mode") : nullptr;
      mode != nullptr && !mode->is_null() && *mode != "template")
    return refuse(Code::parameter, "Invalid mode: only template is supported");
  const Blockchain& chain = call.chain();
  const Block block = chain.assemble("");
  std::vector<const PoolEntry*> entries;
  for (size_t i = 1; i < block.transactions.size(); ++i) {
    entries.push_back(chain.pool().find(txid(block.transactions[i])));
  }
  const auto& outputs = block.transactions[0].outputs;
  object json{{"capabilities", array{}},
              {"version", block.header.version},
              {"rules", array{"csv", "!segwit", "taproot"}},
              {"vbavailable", object{}},
              {"vbrequired", 0},
              {"previousblockhash", id_json(chain.tip().id)},
              {"transactions", template_transactions(entries)},
              {"coinbaseaux", object{}},
              {"coinbasevalue", outputs[0].value},
              {"longpollid", id_to_text(chain.tip().id) + std::to_string(entries.size())},
              {"target", work_json(*parse_target(regtest_bits))},
              {"mintime", median_time_past(chain.tip()) + 1},
              {"mutable", array{"time", "transactions", "prevblock"}},
              {"noncerange", "00000000ffffffff"},
              {"sigoplimit", signature_operations_cost_max},
              {"sizelimit", size_max},
              {"weightlimit", block_weight_max},
              {"curtime", block.header.time_s},
              {"bits", fmt::format("{:08x}", regtest_bits)},
              {"height", chain.tip().height + 1}};
  if (outputs.size() > 1) json["default_witness_commitment"] = hex_json(outputs[1].script);
  return json;
}

Outcome<Json> get_mining_info(const Call& call) {
  const Blockchain& chain = call.chain();
  return object{{"blocks", chain.tip().height}, {"difficulty", difficulty(regtest_bits)},
                {"networkhashps", 0},           {"pooledtx", chain.pool().entries().size()},
                {"chain", "regtest"},           {"warnings", ""}};
}

constexpr Method mining_method_table[] = {
    {.name = "generate", .parameters = "nblocks? maxtries?", .run = generate},
    {.name = "generateblock", .parameters = "output transactions submit?", .run = generate_block, .changes = true},
    {.name = "generatetoaddress",
     .parameters = "nblocks address maxtries?",
     .run_long = generate_to_address,
     .changes = true},
    {.name = "generatetodescriptor",
     .parameters = "num_blocks descriptor maxtries?",
     .run_long = generate_to_descriptor,
     .changes = true},
    {.name = "getblocktemplate", .parameters = "template_request?", .run = get_template},
    {.name = "getmininginfo", .parameters = "", .run = get_mining_info},
    {.name = "submitblock", .parameters = "hexdata dummy?", .run = submit_block, .changes = true},
};

}  // namespace

std::span<const Method> mining_methods() { return mining_method_table; }

}  // namespace asterism::bitcoin::rpc
