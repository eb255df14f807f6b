#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/outputs.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr int estimate_blocks_max = 1008;

array ids_json(const std::set<Hash>& ids) {
  array json;
  for (const Hash& id : ids) json.push_back(id_json(id));
  return json;
}

object entry_json(const Pool& pool, const PoolEntry& entry) {
  const PoolPackage before = pool.package(entry, pool.ancestors(entry));
  const PoolPackage after = pool.package(entry, pool.descendants(entry));
  const auto is_replaceable = [](const Input& input) { return input.sequence < sequence_final - 1; };
  return {{"vsize", entry.size()},
          {"weight", entry.weight},
          {"time", entry.time_s},
          {"height", entry.height},
          {"descendantcount", after.count},
          {"descendantsize", after.size},
          {"ancestorcount", before.count},
          {"ancestorsize", before.size},
          {"wtxid", id_json(entry.witness_id)},
          {"fees", object{{"base", amount(entry.fee)},
                          {"modified", amount(entry.fee)},
                          {"ancestor", amount(before.fee)},
                          {"descendant", amount(after.fee)}}},
          {"depends", ids_json(entry.parents)},
          {"spentby", ids_json(entry.children)},
          {"bip125-replaceable", std::ranges::any_of(entry.transaction.inputs, is_replaceable)},
          {"unbroadcast", false}};
}

Outcome<const PoolEntry*> find_entry(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  const PoolEntry* entry = call.chain().pool().find(id);
  return entry != nullptr ? Outcome<const PoolEntry*>(entry) : refuse(Code::address, "Transaction not in mempool");
}

Json list(const Pool& pool, const std::set<Hash>& ids, bool is_verbose) {
  if (!is_verbose) return ids_json(ids);
  object json;
  for (const Hash& id : ids) json[id_to_text(id)] = entry_json(pool, *pool.find(id));
  return json;
}

Outcome<Json> get_info(const Call& call) {
  const Pool& pool = call.chain().pool();
  int64_t fees = 0;
  for (const auto& [_, entry] : pool.entries()) fees += entry.fee;
  return object{{"loaded", true},
                {"size", pool.entries().size()},
                {"bytes", pool.bytes()},
                {"usage", pool.bytes()},
                {"total_fee", amount(fees)},
                {"maxmempool", pool.bytes_max()},
                {"mempoolminfee", amount(relay_fee_rate)},
                {"minrelaytxfee", amount(relay_fee_rate)},
                {"incrementalrelayfee", amount(relay_fee_rate)},
                {"unbroadcastcount", 0},
                {"fullrbf", false}};
}

Outcome<Json> get_all(const Call& call) {
  TRY(const bool is_verbose, call.params.flag_or(0, false));
  TRY(const bool with_sequence, call.params.flag_or(1, false));
  if (is_verbose && with_sequence)
    return refuse(Code::parameter, "Verbose results cannot contain mempool sequence values.");
  const Pool& pool = call.chain().pool();
  std::set<Hash> all;
  for (const auto& [id, _] : pool.entries()) all.insert(id);
  if (!with_sequence) return list(pool, all, is_verbose);
  return object{{"txids", ids_json(all)}, {"mempool_sequence", pool.next_sequence()}};
}

Outcome<Json> get_entry(const Call& call) {
  TRY(const PoolEntry* entry, find_entry(call));
  return entry_json(call.chain().pool(), *entry);
}

Outcome<Json> get_ancestors(const Call& call) {
  TRY(const PoolEntry* entry, find_entry(call));
  TRY(const bool is_verbose, call.params.flag_or(1, false));
  return list(call.chain().pool(), call.chain().pool().ancestors(*entry), is_verbose);
}

Outcome<Json> get_descendants(const Call& call) {
  TRY(const PoolEntry* entry, find_entry(call));
  TRY(const bool is_verbose, call.params.flag_or(1, false));
  return list(call.chain().pool(), call.chain().pool().descendants(*entry), is_verbose);
}

Outcome<Json> get_spenders(const Call& call) {
  TRY(const array* outputs, call.params.array(0));
  if (outputs->empty()) return refuse(Code::parameter, "Invalid parameter, outputs are missing");
  array json;
  for (const Json& each : *outputs) {
    TRY(const Options members, Options::parse(&each, {"txid", "vout"}));
    TRY(const OutPoint place, parse_out_point(members));
    object found{{"txid", id_json(place.transaction)}, {"vout", place.index}};
    if (const PoolEntry* spender = call.chain().pool().spender(place)) found["spendingtxid"] = id_json(spender->id);
    json.push_back(std::move(found));
  }
  return json;
}

/// Blocks of regtest are mined on demand, which teaches nothing about fees: the answer is that of a node that has seen
/// too few.
Outcome<Json> estimate_fee(const Call& call) {
  TRY(const int64_t blocks, call.params.number(0));
  if (blocks < 1 || blocks > estimate_blocks_max) {
    return refuse(Code::parameter, "Invalid conf_target, must be between 1 and {}", estimate_blocks_max);
  }
  return object{{"errors", array{"Insufficient data or no feerate found"}}, {"blocks", blocks}};
}

constexpr Method pool_method_table[] = {
    {.name = "estimatesmartfee", .parameters = "conf_target estimate_mode?", .run = estimate_fee},
    {.name = "getmempoolancestors", .parameters = "txid verbose?", .run = get_ancestors},
    {.name = "getmempooldescendants", .parameters = "txid verbose?", .run = get_descendants},
    {.name = "getmempoolentry", .parameters = "txid", .run = get_entry},
    {.name = "getmempoolinfo", .parameters = "", .run = get_info},
    {.name = "getrawmempool", .parameters = "verbose? mempool_sequence?", .run = get_all},
    {.name = "gettxspendingprevout", .parameters = "outputs", .run = get_spenders},
};

}  // namespace

std::span<const Method> pool_methods() { return pool_method_table; }

}  // namespace asterism::bitcoin::rpc
