#include "services/ledgers/bitcoin/descriptor.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/keys.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr Duration look_every = 20ms;  // while a call waits for a block
constexpr uint64_t tip_age_max_s = 24 * 60 * 60;

Outcome<Json> get_chain_info(const Call& call) {
  const Blockchain& chain = call.chain();
  const BlockNode& tip = chain.tip();
  uint64_t headers = tip.height;
  for (const auto& [_, peer] : call.node.peers().all()) {
    if (peer.version) headers = std::max(headers, static_cast<uint64_t>(std::max(peer.version->height, 0)));
  }
  const bool is_old = tip.block.header.time_s + tip_age_max_s < chain.now_s();
  return object{{"chain", "regtest"},
                {"blocks", tip.height},
                {"headers", headers},
                {"bestblockhash", id_json(tip.id)},
                {"difficulty", difficulty(regtest_bits)},
                {"time", tip.block.header.time_s},
                {"mediantime", median_time_past(tip)},
                {"verificationprogress", 1},
                {"initialblockdownload", is_old},
                {"chainwork", work_json(tip.work)},
                {"size_on_disk", 0},
                {"pruned", false},
                {"warnings", ""}};
}

/// Regtest's rules hold from its first block on, whatever miners signal, with the heights of Bitcoin Core.
Outcome<Json> get_deployments(const Call& call) {
  const BlockNode* at = &call.chain().tip();
  if (call.params.find(0) != nullptr) {
    TRY(const Hash id, call.params.id(0));
    TRY(at, find_block(call.chain(), id));
  }
  const auto since = [](int height) { return object{{"type", "buried"}, {"active", true}, {"height", height}}; };
  const object taproot{{"type", "bip9"},
                       {"height", 0},
                       {"active", true},
                       {"bip9",
                        {{"start_time", -1},  // always active
                         {"timeout", INT64_MAX},
                         {"min_activation_height", 0},
                         {"status", "active"},
                         {"since", 0},
                         {"status_next", "active"}}}};
  return object{{"hash", id_json(at->id)},
                {"height", at->height},
                {"deployments",
                 {{"bip34", since(1)},
                  {"bip66", since(1)},
                  {"bip65", since(1)},
                  {"csv", since(1)},
                  {"segwit", since(0)},
                  {"taproot", taproot}}}};
}

Outcome<Json> get_best_hash(const Call& call) { return id_json(call.chain().tip().id); }
Outcome<Json> get_count(const Call& call) { return call.chain().tip().height; }
Outcome<Json> get_difficulty(const Call&) { return difficulty(regtest_bits); }

Outcome<Json> get_hash(const Call& call) {
  TRY(const int64_t height, call.params.number(0));
  const BlockNode* node = height < 0 ? nullptr : call.chain().tree().at(static_cast<uint64_t>(height));
  return node != nullptr ? Outcome<Json>(id_json(node->id)) : refuse(Code::parameter, "Block height out of range");
}

Outcome<Json> get_header(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY(const bool is_verbose, call.params.flag_or(1, true));
  TRY(const BlockNode* node, find_block(call.chain(), id));
  if (!is_verbose) return hex_json(encode_header(node->block.header));
  return header_json(call.chain(), *node);
}

Outcome<Json> get_block(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY(const int64_t verbosity, call.params.verbosity(1, 1));
  TRY(const BlockNode* node, find_block(call.chain(), id));
  TRY(const auto block, call.chain().store().block(id));
  const Bytes bytes = encode_block(*block);
  if (verbosity <= 0) return hex_json(bytes);
  TRY(object json, header_json(call.chain(), *node));
  json["strippedsize"] = encode_block(*block, Witnesses::without).size();
  json["size"] = bytes.size();
  json["weight"] = weight(*block);
  std::vector<UnspentOutput> undo;
  const bool has_undo = verbosity >= 2 && node->height > 0 && call.chain().has(*node);
  if (has_undo) {
    TRY(undo, call.chain().store().undo(id));
  }
  auto next_spent = undo.begin();
  array& transactions = json["tx"].emplace_array();
  for (const Transaction& transaction : block->transactions) {
    if (verbosity == 1) {
      transactions.push_back(id_json(txid(transaction)));
    } else if (!has_undo || transaction.is_coinbase()) {
      transactions.push_back(transaction_json(transaction));
    } else {
      const auto end = next_spent + static_cast<ptrdiff_t>(transaction.inputs.size());
      const std::vector<UnspentOutput> spent(next_spent, end);
      next_spent = end;
      transactions.push_back(transaction_json(transaction, &spent, verbosity >= 3));
    }
  }
  return json;
}

Outcome<Json> get_tips(const Call& call) {
  const Blockchain& chain = call.chain();
  std::set<const BlockNode*> parents;
  for (const BlockNode& node : chain.tree().nodes()) parents.insert(node.parent);
  array tips;
  for (const BlockNode& node : chain.tree().nodes()) {
    if (parents.contains(&node) && &node != &chain.tip()) continue;
    const BlockNode* fork = &node;
    while (!chain.has(*fork)) fork = fork->parent;
    tips.push_back({{"height", node.height},
                    {"hash", id_json(node.id)},
                    {"branchlen", node.height - fork->height},
                    {"status", &node == &chain.tip() ? "active"
                               : node.error          ? "invalid"
                                                     : "valid-fork"}});
  }
  std::ranges::sort(tips, std::greater{}, [](const Json& tip) { return tip.at("height").to_number<uint64_t>(); });
  return tips;
}

object output_json(const UnspentOutput& found, uint64_t tip_height) {
  return {{"confirmations", found.height > tip_height ? 0 : tip_height - found.height + 1},
          {"value", amount(found.output.value)},
          {"scriptPubKey", script_json(found.output.script)},
          {"coinbase", found.is_coinbase}};
}

Outcome<Json> get_output(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY(const int64_t index, call.params.number(1));
  TRY(const bool with_pool, call.params.flag_or(2, true));
  const Blockchain& chain = call.chain();
  const OutPoint place{id, static_cast<uint32_t>(index)};
  auto found = chain.store().find(place);
  const PoolEntry* entry = with_pool ? chain.pool().find(id) : nullptr;
  if (entry != nullptr && place.index < entry->transaction.outputs.size()) {
    found = UnspentOutput{.output = entry->transaction.outputs[place.index],
                          .height = static_cast<uint32_t>(chain.tip().height + 1)};
  }
  if (!found || (with_pool && chain.pool().spender(place) != nullptr)) return nullptr;
  object json = output_json(*found, chain.tip().height);
  json["bestblock"] = id_json(chain.tip().id);
  return json;
}

Outcome<Json> get_outputs_info(const Call& call) {
  TRY(const std::string hash_type, call.params.text_or(0, "none"));
  if (hash_type != "none")
    return refuse(Code::parameter, "hashes of the UTXO set are not supported: hash_type must be none");
  if (call.params.find(1) != nullptr)
    return refuse(Code::parameter, "Querying specific block heights requires coinstatsindex");
  const Blockchain& chain = call.chain();
  uint64_t outputs = 0, transactions = 0;
  int64_t total = 0;
  Hash latest;
  TRY_STATUS(chain.store().each_output([&](const OutPoint& place, const UnspentOutput& found) {
    ++outputs;
    total += found.output.value;
    transactions += std::exchange(latest, place.transaction) != place.transaction ? 1 : 0;
    return true;
  }));
  return object{{"height", chain.tip().height},
                {"bestblock", id_json(chain.tip().id)},
                {"transactions", transactions},
                {"txouts", outputs},
                {"total_amount", amount(total)}};
}

Outcome<Json> find_outputs(const Call& call, const std::map<Bytes, Expansion>& scripts) {
  const Blockchain& chain = call.chain();
  array found;
  uint64_t searched = 0;
  int64_t total = 0;
  TRY_STATUS(chain.store().each_output([&](const OutPoint& place, const UnspentOutput& output) {
    ++searched;
    if (!scripts.contains(output.output.script)) return true;
    const Expansion& expansion = scripts.at(output.output.script);
    total += output.output.value;
    found.push_back({{"txid", id_json(place.transaction)},
                     {"vout", place.index},
                     {"scriptPubKey", hex_json(output.output.script)},
                     {"desc", expansion.keys.empty() || expansion.scripts.size() > 1 ? describe(output.output.script)
                                                                                     : with_checksum(expansion.text)},
                     {"amount", amount(output.output.value)},
                     {"coinbase", output.is_coinbase},
                     {"height", output.height}});
    return true;
  }));
  return object{{"success", true},
                {"txouts", searched},
                {"height", chain.tip().height},
                {"bestblock", id_json(chain.tip().id)},
                {"unspents", std::move(found)},
                {"total_amount", amount(total)}};
}

Task<Outcome<Json>> scan_outputs(const Call& call) {
  CO_TRY(const std::string action, call.params.text(0));
  if (action == "status") co_return Json();
  if (action == "abort") co_return Json(false);
  if (action != "start") co_return refuse(Code::parameter, "Invalid action '{}'", action);
  CO_TRY(const array* objects, call.params.array(1));
  CO_TRY(const auto scripts, co_await expand_all(*objects));
  co_return find_outputs(call, scripts);
}

/// Each block's transactions are indexed in the step that connects it.
Outcome<Json> get_index_info(const Call& call) {
  TRY(const std::string name, call.params.text_or(0, ""));
  object json;
  if (name.empty() || name == "txindex")
    json["txindex"] = object{{"synced", true}, {"best_block_height", call.chain().tip().height}};
  return json;
}

Outcome<Json> set_mock_time(const Call& call) {
  TRY(const int64_t time_s, call.params.number(0));
  if (time_s < 0 || time_s > UINT32_MAX)
    return refuse(Code::parameter, "Mocktime must be in the range [0, {}], not {}.", UINT32_MAX, time_s);
  call.chain().set_mock_time(static_cast<uint32_t>(time_s));
  return nullptr;
}

Outcome<Json> invalidate(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY_STATUS(call.chain().invalidate(id));
  return nullptr;
}

Outcome<Json> reconsider(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY_STATUS(call.chain().reconsider(id));
  return nullptr;
}

/// Until the tip is as wanted, or the time in milliseconds is over; 0 is as long as the connection may wait.
Task<Outcome<Json>> wait_for(const Call& call, std::function<bool(const BlockNode&)> is_wanted, int64_t limit_ms) {
  const Blockchain& chain = call.chain();
  Executor& executor = co_await current_executor();
  const Instant end = limit_ms > 0 ? executor.now() + std::chrono::milliseconds(limit_ms) : Instant::never();
  while (!is_wanted(chain.tip()) && executor.now() < end) co_await sleep_for(look_every);
  co_return object{{"hash", id_json(chain.tip().id)}, {"height", chain.tip().height}};
}

Task<Outcome<Json>> wait_for_new_block(const Call& call) {
  CO_TRY(const int64_t limit_ms, call.params.number_or(0, 0));
  CO_TRY(const Hash before, call.params.find(1) != nullptr ? call.params.id(1) : Outcome<Hash>(call.chain().tip().id));
  co_return co_await wait_for(call, [before](const BlockNode& tip) { return tip.id != before; }, limit_ms);
}

Task<Outcome<Json>> wait_for_block(const Call& call) {
  CO_TRY(const Hash id, call.params.id(0));
  CO_TRY(const int64_t limit_ms, call.params.number_or(1, 0));
  co_return co_await wait_for(call, [id](const BlockNode& tip) { return tip.id == id; }, limit_ms);
}

Task<Outcome<Json>> wait_for_height(const Call& call) {
  CO_TRY(const int64_t height, call.params.number(0));
  CO_TRY(const int64_t limit_ms, call.params.number_or(1, 0));
  const auto is_there = [height](const BlockNode& tip) { return static_cast<int64_t>(tip.height) >= height; };
  co_return co_await wait_for(call, is_there, limit_ms);
}

constexpr Method chain_method_table[] = {
    {.name = "getbestblockhash", .parameters = "", .run = get_best_hash},
    {.name = "getblock", .parameters = "blockhash verbosity|verbose?", .run = get_block},
    {.name = "getblockchaininfo", .parameters = "", .run = get_chain_info},
    {.name = "getblockcount", .parameters = "", .run = get_count},
    {.name = "getblockhash", .parameters = "height", .run = get_hash},
    {.name = "getblockheader", .parameters = "blockhash verbose?", .run = get_header},
    {.name = "getchaintips", .parameters = "", .run = get_tips},
    {.name = "getdeploymentinfo", .parameters = "blockhash?", .run = get_deployments},
    {.name = "getdifficulty", .parameters = "", .run = get_difficulty},
    {.name = "getindexinfo", .parameters = "index_name?", .run = get_index_info},
    {.name = "gettxout", .parameters = "txid n include_mempool?", .run = get_output},
    {.name = "gettxoutsetinfo", .parameters = "hash_type? hash_or_height? use_index?", .run = get_outputs_info},
    {.name = "invalidateblock", .parameters = "blockhash", .run = invalidate, .changes = true},
    {.name = "reconsiderblock", .parameters = "blockhash", .run = reconsider, .changes = true},
    {.name = "scantxoutset", .parameters = "action scanobjects?", .run_long = scan_outputs},
    {.name = "setmocktime", .parameters = "timestamp", .run = set_mock_time},
    {.name = "waitforblock", .parameters = "blockhash timeout?", .run_long = wait_for_block},
    {.name = "waitforblockheight", .parameters = "height timeout?", .run_long = wait_for_height},
    {.name = "waitfornewblock", .parameters = "timeout? current_tip?", .run_long = wait_for_new_block},
};

}  // namespace

std::span<const Method> chain_methods() { return chain_method_table; }

}  // namespace asterism::bitcoin::rpc
