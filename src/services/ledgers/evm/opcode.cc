#include "services/ledgers/evm/opcode.h"

#include <initializer_list>

namespace asterism::ledgers {
namespace {

using enum Revision;

struct Price {
  Revision since;
  Opcode opcode;
  int16_t gas;
};

/// Prices that changed, the oldest first.
constexpr std::initializer_list<Price> price_changes = {
    {frontier, op_balance, 20},
    {frontier, op_extcodesize, 20},
    {frontier, op_extcodecopy, 20},
    {frontier, op_sload, 50},
    {frontier, op_call, 40},
    {frontier, op_callcode, 40},
    {frontier, op_delegatecall, 40},
    {frontier, op_selfdestruct, 0},
    {tangerine_whistle, op_balance, 400},  // EIP-150
    {tangerine_whistle, op_extcodesize, 700},
    {tangerine_whistle, op_extcodecopy, 700},
    {tangerine_whistle, op_sload, 200},
    {tangerine_whistle, op_call, 700},
    {tangerine_whistle, op_callcode, 700},
    {tangerine_whistle, op_delegatecall, 700},
    {tangerine_whistle, op_selfdestruct, 5000},
    {byzantium, op_staticcall, 700},
    {constantinople, op_extcodehash, 400},
    {istanbul, op_balance, 700},  // EIP-1884
    {istanbul, op_extcodehash, 700},
    {istanbul, op_sload, 800},
    {berlin, op_balance, 100},  // EIP-2929: of a warm account; a cold one costs more
    {berlin, op_extcodesize, 100},
    {berlin, op_extcodecopy, 100},
    {berlin, op_extcodehash, 100},
    {berlin, op_sload, 100},
    {berlin, op_call, 100},
    {berlin, op_callcode, 100},
    {berlin, op_delegatecall, 100},
    {berlin, op_staticcall, 100},
};

constexpr std::array<GasTable, revision_count> make_gas_tables() {
  std::array<GasTable, revision_count> tables{};
  for (size_t revision = 0; revision < revision_count; ++revision) {
    const auto now = static_cast<Revision>(revision);
    for (size_t opcode = 0; opcode < 256; ++opcode) {
      const OpcodeInfo& info = opcodes[opcode];
      tables[revision][opcode] = info.name.empty() || info.since > now ? undefined_opcode : info.gas;
    }
    for (const Price& price : price_changes) {
      int16_t& gas = tables[revision][price.opcode];
      if (price.since <= now && gas != undefined_opcode) gas = price.gas;
    }
  }
  return tables;
}

constexpr std::array<GasTable, revision_count> tables = make_gas_tables();

}  // namespace

const GasTable& gas_table(Revision revision) { return tables[static_cast<size_t>(revision)]; }

}  // namespace asterism::ledgers
