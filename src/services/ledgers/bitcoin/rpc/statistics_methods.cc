// getblockstats.
#include <numeric>

#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

/// As Bitcoin Core counts it: with its place, height and coinbase flag.
int64_t stored_size(const Output& output) {
  constexpr int64_t beside = 41;
  Bytes bytes;
  ByteWriter out(bytes);
  write_output(out, output);
  return std::ssize(bytes) + beside;
}

/// Adds the average, least, largest and median, such as "avgfee", and returns the sum.
int64_t add_summary(object& json, const std::string& name, std::vector<int64_t> values) {
  const int64_t sum = std::accumulate(values.begin(), values.end(), int64_t{0});
  if (values.empty()) values.push_back(0);
  std::ranges::sort(values);
  json["avg" + name] = sum / std::ssize(values);
  json["min" + name] = values.front();
  json["max" + name] = values.back();
  json["median" + name] = (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
  return sum;
}

/// `rates`: of each transaction, with its weight.
void add_fee_rates(object& json, std::vector<std::pair<int64_t, int64_t>> rates, int64_t fees, int64_t weights) {
  if (rates.empty()) rates.emplace_back(0, 0);
  std::ranges::sort(rates);
  json["avgfeerate"] = weights == 0 ? 0 : fees * int64_t{witness_scale} / weights;
  json["minfeerate"] = rates.front().first;
  json["maxfeerate"] = rates.back().first;
  array percentiles;
  auto at = rates.begin();
  int64_t passed = at->second;
  for (const int64_t percent : {10, 25, 50, 75, 90}) {
    while (passed * 100 < weights * percent) passed += (++at)->second;
    percentiles.push_back(at->first);
  }
  json["feerate_percentiles"] = std::move(percentiles);
}

void add_fee_statistics(object& json, const Block& block, const std::vector<UnspentOutput>& undo) {
  std::vector<int64_t> fees, sizes;
  std::vector<std::pair<int64_t, int64_t>> rates;
  int64_t paid = 0, weights = 0, witness_count = 0, witness_sizes = 0, witness_weights = 0;
  auto spent = undo.begin();
  for (const Transaction& transaction : std::span(block.transactions).subspan(1)) {
    int64_t in = 0, out = 0;
    for (size_t i = 0; i < transaction.inputs.size(); ++i) in += (spent++)->output.value;
    for (const Output& output : transaction.outputs) out += output.value;
    const auto own_weight = static_cast<int64_t>(weight(transaction));
    fees.push_back(in - out);
    sizes.push_back(std::ssize(encode_transaction(transaction)));
    rates.emplace_back((in - out) * int64_t{witness_scale} / own_weight, own_weight);
    paid += out;
    weights += own_weight;
    if (!transaction.has_witness()) continue;
    ++witness_count;
    witness_sizes += sizes.back();
    witness_weights += own_weight;
  }
  const int64_t all_fees = add_summary(json, "fee", std::move(fees));
  const int64_t all_sizes = add_summary(json, "txsize", std::move(sizes));
  add_fee_rates(json, std::move(rates), all_fees, weights);
  json.insert({{"totalfee", all_fees},
               {"total_size", all_sizes},
               {"total_out", paid},
               {"total_weight", weights},
               {"swtxs", witness_count},
               {"swtotal_size", witness_sizes},
               {"swtotal_weight", witness_weights}});
}

/// The actual numbers leave out what nobody can spend.
void add_output_statistics(object& json, const Block& block, const std::vector<UnspentOutput>& undo, uint64_t height) {
  int64_t outputs = 0, bytes = 0, actual_outputs = 0, actual_bytes = 0, spent_bytes = 0;
  for (const UnspentOutput& spent : undo) spent_bytes += stored_size(spent.output);
  for (const Transaction& transaction : block.transactions) {
    for (const Output& output : transaction.outputs) {
      ++outputs;
      bytes += stored_size(output);
      if (height == 0 || output.script.starts_with(static_cast<char>(op_return))) continue;
      ++actual_outputs;
      actual_bytes += stored_size(output);
    }
  }
  const int64_t inputs = std::ssize(undo);
  json.insert({{"ins", inputs},
               {"outs", outputs},
               {"utxo_increase", outputs - inputs},
               {"utxo_size_inc", bytes - spent_bytes},
               {"utxo_increase_actual", actual_outputs - inputs},
               {"utxo_size_inc_actual", actual_bytes - spent_bytes}});
}

Outcome<const BlockNode*> block_in_chain(const Call& call) {
  const Blockchain& chain = call.chain();
  if (const auto height = call.params.number(0)) {
    if (*height < 0) return refuse(Code::parameter, "Target block height {} is negative", *height);
    if (const BlockNode* node = chain.tree().at(static_cast<uint64_t>(*height))) return node;
    return refuse(Code::parameter, "Target block height {} after current tip {}", *height, chain.tip().height);
  }
  TRY(const Hash id, call.params.id(0));
  TRY(const BlockNode* node, find_block(chain, id));
  if (!chain.has(*node)) return refuse(Code::parameter, "Block is not in chain regtest");
  return node;
}

Outcome<Json> get_block_statistics(const Call& call) {
  TRY(const BlockNode* node, block_in_chain(call));
  TRY(const auto block, call.chain().store().block(node->id));
  std::vector<UnspentOutput> undo;
  if (node->height > 0) {
    TRY(undo, call.chain().store().undo(node->id));
  }
  object json{{"blockhash", id_json(node->id)},
              {"height", node->height},
              {"time", block->header.time_s},
              {"mediantime", median_time_past(*node)},
              {"subsidy", regtest_subsidy(node->height)},
              {"txs", block->transactions.size()}};
  add_fee_statistics(json, *block, undo);
  add_output_statistics(json, *block, undo, node->height);
  if (call.params.find(1) == nullptr) return json;
  TRY(const array* wanted, call.params.array(1));
  object chosen;
  for (const Json& name : *wanted) {
    const Json* value = name.is_string() ? json.if_contains(name.get_string()) : nullptr;
    if (value == nullptr)
      return refuse(Code::parameter, "Invalid selected statistic {}", ledgers::shown(to_text(name)));
    chosen[name.get_string()] = *value;
  }
  return wanted->empty() ? json : chosen;
}

constexpr Method statistics_method_table[] = {
    {.name = "getblockstats", .parameters = "hash_or_height stats?", .run = get_block_statistics},
};

}  // namespace

std::span<const Method> statistics_methods() { return statistics_method_table; }

}  // namespace asterism::bitcoin::rpc
