// How fast the Ethereum virtual machine runs loops, in millions of gas a second: arithmetic, Keccak-256 of 32 bytes,
// and SLOAD of a slot that was read before; and how many signed inputs of Bitcoin's transactions are checked in a
// second. The time is the processor's, and the best of five runs counts.
#include <cstdio>
#include <ctime>

#include "evm_loops.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/bitcoin/signer.h"
#include "services/ledgers/evm/execute.h"
#include "services/ledgers/evm/trie_state.h"

using namespace asterism::ledgers;

namespace {

double megagas_per_second(const EvmLoop& loop, uint64_t gas) {
  const Address sender = to_address(1000), contract = to_address(2000);
  asterism::Bytes bytes;
  asterism::from_hex(code_of(loop), bytes);
  const auto code = std::make_shared<const Code>(std::move(bytes));
  TrieState world;
  world.apply({{contract, {.account = Account{.code_hash = keccak256(code->bytes())}, .code = code}}});
  Workspaces workspaces;
  BlockContext block;
  block.gas_limit = gas;
  const std::clock_t begin = std::clock();
  const auto result = execute({.gas_limit = gas, .to = contract}, sender, world, block, Revision::osaka, workspaces,
                              {.is_question = true});
  const double seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
  if (!result || result->outcome != Outcome::out_of_gas) std::abort();
  return static_cast<double>(gas) / 1e6 / seconds;
}

/// Of one transaction with a thousand inputs, whose outputs pay to a key's hash or to a taproot key.
double inputs_per_second(bool taproot) {
  namespace btc = asterism::bitcoin;
  btc::Hash key;
  key.bytes.fill(7);
  btc::KeyRing keys;
  keys.add(key);
  const asterism::Bytes public_key = btc::compressed_public_key(key).value();
  const asterism::Bytes script =
      taproot
          ? btc::pay_to_witness(1, btc::taproot_output_key(from_bytes<Hash>(public_key.substr(1)), {}).value().x.view())
          : btc::pay_to_witness(0, btc::hash160(public_key).view());
  btc::Transaction transaction;
  transaction.inputs.resize(1000);
  for (uint32_t i = 0; i < transaction.inputs.size(); ++i)
    transaction.inputs[i].previous = {.transaction = key, .index = i};
  transaction.outputs = {{.value = 1, .script = script}};
  const btc::Spending spending(transaction, {transaction.inputs.size(), {.value = 1, .script = script}});
  for (size_t i = 0; i < transaction.inputs.size(); ++i)
    if (btc::sign_input(transaction, spending, i, keys) != btc::ScriptError::ok) std::abort();
  const std::clock_t begin = std::clock();
  for (size_t i = 0; i < transaction.inputs.size(); ++i)
    if (btc::verify_input(spending, i, btc::verify::consensus) != btc::ScriptError::ok) std::abort();
  return static_cast<double>(transaction.inputs.size()) * CLOCKS_PER_SEC / static_cast<double>(std::clock() - begin);
}

}  // namespace

int main() {
  for (const bool taproot : {false, true}) {
    double best = 0;
    for (int i = 0; i < 5; ++i) best = std::max(best, inputs_per_second(taproot));
    std::printf("%-12s %8.0f inputs/s\n", taproot ? "P2TR" : "P2WPKH", best);
  }
  for (const EvmLoop& loop : evm_loops) {
    double best = 0;
    for (int i = 0; i < 5; ++i) best = std::max(best, megagas_per_second(loop, 300'000'000));
    std::printf("%-12s %8.0f Mgas/s\n", loop.name, best);
  }
}
