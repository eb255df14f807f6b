// The opcodes: what each takes from the stack and puts there, since when it exists, and what it costs in each revision.
#pragma once

#include <array>
#include <string_view>

#include "services/ledgers/evm/revision.h"

namespace asterism::ledgers {

// clang-format off
enum Opcode : uint8_t {
  op_stop = 0x00, op_add, op_mul, op_sub, op_div, op_sdiv, op_mod, op_smod, op_addmod, op_mulmod, op_exp, op_signextend,
  op_lt = 0x10, op_gt, op_slt, op_sgt, op_eq, op_iszero, op_and, op_or, op_xor, op_not, op_byte, op_shl, op_shr, op_sar,
  op_clz,
  op_keccak256 = 0x20,
  op_address = 0x30, op_balance, op_origin, op_caller, op_callvalue, op_calldataload, op_calldatasize, op_calldatacopy,
  op_codesize, op_codecopy, op_gasprice, op_extcodesize, op_extcodecopy, op_returndatasize, op_returndatacopy,
  op_extcodehash,
  op_blockhash = 0x40, op_coinbase, op_timestamp, op_number, op_prevrandao, op_gaslimit, op_chainid, op_selfbalance,
  op_basefee, op_blobhash, op_blobbasefee,
  op_pop = 0x50, op_mload, op_mstore, op_mstore8, op_sload, op_sstore, op_jump, op_jumpi, op_pc, op_msize, op_gas,
  op_jumpdest, op_tload, op_tstore, op_mcopy, op_push0,
  op_push1 = 0x60, op_push32 = 0x7f, op_dup1 = 0x80, op_dup16 = 0x8f, op_swap1 = 0x90, op_swap16 = 0x9f,
  op_log0 = 0xa0, op_log4 = 0xa4,
  op_create = 0xf0, op_call, op_callcode, op_return, op_delegatecall, op_create2,
  op_staticcall = 0xfa, op_revert = 0xfd, op_invalid = 0xfe, op_selfdestruct = 0xff
};
// clang-format on

struct OpcodeInfo {
  std::string_view name{};  // as the execution specifications write it; empty where there is no such opcode
  uint8_t inputs = 0;
  uint8_t outputs = 0;
  int16_t gas = 0;  // in the newest revision, before its operands are looked at
  Revision since = Revision::frontier;
};

struct OpcodeRow {
  Opcode opcode;
  OpcodeInfo info;
};

/// Those that were cheaper once are in gas_table(). PUSH1 to PUSH32, DUP, SWAP and LOG follow below.
inline constexpr OpcodeRow opcode_rows[] = {
    {op_stop, {"STOP", 0, 0, 0}},
    {op_add, {"ADD", 2, 1, 3}},
    {op_mul, {"MUL", 2, 1, 5}},
    {op_sub, {"SUB", 2, 1, 3}},
    {op_div, {"DIV", 2, 1, 5}},
    {op_sdiv, {"SDIV", 2, 1, 5}},
    {op_mod, {"MOD", 2, 1, 5}},
    {op_smod, {"SMOD", 2, 1, 5}},
    {op_addmod, {"ADDMOD", 3, 1, 8}},
    {op_mulmod, {"MULMOD", 3, 1, 8}},
    {op_exp, {"EXP", 2, 1, 10}},
    {op_signextend, {"SIGNEXTEND", 2, 1, 5}},
    {op_lt, {"LT", 2, 1, 3}},
    {op_gt, {"GT", 2, 1, 3}},
    {op_slt, {"SLT", 2, 1, 3}},
    {op_sgt, {"SGT", 2, 1, 3}},
    {op_eq, {"EQ", 2, 1, 3}},
    {op_iszero, {"ISZERO", 1, 1, 3}},
    {op_and, {"AND", 2, 1, 3}},
    {op_or, {"OR", 2, 1, 3}},
    {op_xor, {"XOR", 2, 1, 3}},
    {op_not, {"NOT", 1, 1, 3}},
    {op_byte, {"BYTE", 2, 1, 3}},
    {op_shl, {"SHL", 2, 1, 3, Revision::constantinople}},  // EIP-145
    {op_shr, {"SHR", 2, 1, 3, Revision::constantinople}},
    {op_sar, {"SAR", 2, 1, 3, Revision::constantinople}},
    {op_clz, {"CLZ", 1, 1, 5, Revision::osaka}},  // EIP-7939
    {op_keccak256, {"KECCAK256", 2, 1, 30}},
    {op_address, {"ADDRESS", 0, 1, 2}},
    {op_balance, {"BALANCE", 1, 1, 100}},
    {op_origin, {"ORIGIN", 0, 1, 2}},
    {op_caller, {"CALLER", 0, 1, 2}},
    {op_callvalue, {"CALLVALUE", 0, 1, 2}},
    {op_calldataload, {"CALLDATALOAD", 1, 1, 3}},
    {op_calldatasize, {"CALLDATASIZE", 0, 1, 2}},
    {op_calldatacopy, {"CALLDATACOPY", 3, 0, 3}},
    {op_codesize, {"CODESIZE", 0, 1, 2}},
    {op_codecopy, {"CODECOPY", 3, 0, 3}},
    {op_gasprice, {"GASPRICE", 0, 1, 2}},
    {op_extcodesize, {"EXTCODESIZE", 1, 1, 100}},
    {op_extcodecopy, {"EXTCODECOPY", 4, 0, 100}},
    {op_returndatasize, {"RETURNDATASIZE", 0, 1, 2, Revision::byzantium}},  // EIP-211
    {op_returndatacopy, {"RETURNDATACOPY", 3, 0, 3, Revision::byzantium}},
    {op_extcodehash, {"EXTCODEHASH", 1, 1, 100, Revision::constantinople}},  // EIP-1052
    {op_blockhash, {"BLOCKHASH", 1, 1, 20}},
    {op_coinbase, {"COINBASE", 0, 1, 2}},
    {op_timestamp, {"TIMESTAMP", 0, 1, 2}},
    {op_number, {"NUMBER", 0, 1, 2}},
    {op_prevrandao, {"PREVRANDAO", 0, 1, 2}},
    {op_gaslimit, {"GASLIMIT", 0, 1, 2}},
    {op_chainid, {"CHAINID", 0, 1, 2, Revision::istanbul}},          // EIP-1344
    {op_selfbalance, {"SELFBALANCE", 0, 1, 5, Revision::istanbul}},  // EIP-1884
    {op_basefee, {"BASEFEE", 0, 1, 2, Revision::london}},            // EIP-3198
    {op_blobhash, {"BLOBHASH", 1, 1, 3, Revision::cancun}},          // EIP-4844
    {op_blobbasefee, {"BLOBBASEFEE", 0, 1, 2, Revision::cancun}},    // EIP-7516
    {op_pop, {"POP", 1, 0, 2}},
    {op_mload, {"MLOAD", 1, 1, 3}},
    {op_mstore, {"MSTORE", 2, 0, 3}},
    {op_mstore8, {"MSTORE8", 2, 0, 3}},
    {op_sload, {"SLOAD", 1, 1, 100}},
    {op_sstore, {"SSTORE", 2, 0, 0}},
    {op_jump, {"JUMP", 1, 0, 8}},
    {op_jumpi, {"JUMPI", 2, 0, 10}},
    {op_pc, {"PC", 0, 1, 2}},
    {op_msize, {"MSIZE", 0, 1, 2}},
    {op_gas, {"GAS", 0, 1, 2}},
    {op_jumpdest, {"JUMPDEST", 0, 0, 1}},
    {op_tload, {"TLOAD", 1, 1, 100, Revision::cancun}},  // EIP-1153
    {op_tstore, {"TSTORE", 2, 0, 100, Revision::cancun}},
    {op_mcopy, {"MCOPY", 3, 0, 3, Revision::cancun}},    // EIP-5656
    {op_push0, {"PUSH0", 0, 1, 2, Revision::shanghai}},  // EIP-3855
    {op_create, {"CREATE", 3, 1, 32000}},
    {op_call, {"CALL", 7, 1, 100}},
    {op_callcode, {"CALLCODE", 7, 1, 100}},
    {op_return, {"RETURN", 2, 0, 0}},
    {op_delegatecall, {"DELEGATECALL", 6, 1, 100, Revision::homestead}},  // EIP-7
    {op_create2, {"CREATE2", 4, 1, 32000, Revision::constantinople}},     // EIP-1014
    {op_staticcall, {"STATICCALL", 6, 1, 100, Revision::byzantium}},      // EIP-214
    {op_revert, {"REVERT", 2, 0, 0, Revision::byzantium}},                // EIP-140
    {op_invalid, {"INVALID", 0, 0, 0}},
    {op_selfdestruct, {"SELFDESTRUCT", 1, 0, 5000}},
};

inline constexpr std::string_view push_names[] = {
    "PUSH1",  "PUSH2",  "PUSH3",  "PUSH4",  "PUSH5",  "PUSH6",  "PUSH7",  "PUSH8",  "PUSH9",  "PUSH10", "PUSH11",
    "PUSH12", "PUSH13", "PUSH14", "PUSH15", "PUSH16", "PUSH17", "PUSH18", "PUSH19", "PUSH20", "PUSH21", "PUSH22",
    "PUSH23", "PUSH24", "PUSH25", "PUSH26", "PUSH27", "PUSH28", "PUSH29", "PUSH30", "PUSH31", "PUSH32"};
inline constexpr std::string_view dup_names[] = {"DUP1", "DUP2",  "DUP3",  "DUP4",  "DUP5",  "DUP6",  "DUP7",  "DUP8",
                                                 "DUP9", "DUP10", "DUP11", "DUP12", "DUP13", "DUP14", "DUP15", "DUP16"};
inline constexpr std::string_view swap_names[] = {"SWAP1",  "SWAP2",  "SWAP3",  "SWAP4",  "SWAP5",  "SWAP6",
                                                  "SWAP7",  "SWAP8",  "SWAP9",  "SWAP10", "SWAP11", "SWAP12",
                                                  "SWAP13", "SWAP14", "SWAP15", "SWAP16"};
inline constexpr std::string_view log_names[] = {"LOG0", "LOG1", "LOG2", "LOG3", "LOG4"};

constexpr std::array<OpcodeInfo, 256> make_opcodes() {
  std::array<OpcodeInfo, 256> table{};
  for (const OpcodeRow& row : opcode_rows) table[row.opcode] = row.info;
  for (uint8_t i = 0; i < 32; ++i) table[op_push1 + i] = {push_names[i], 0, 1, 3};
  for (uint8_t i = 0; i < 16; ++i) {
    table[op_dup1 + i] = {dup_names[i], static_cast<uint8_t>(i + 1), static_cast<uint8_t>(i + 2), 3};
    table[op_swap1 + i] = {swap_names[i], static_cast<uint8_t>(i + 2), static_cast<uint8_t>(i + 2), 3};
  }
  for (uint8_t i = 0; i < 5; ++i) {
    table[op_log0 + i] = {log_names[i], static_cast<uint8_t>(i + 2), 0, static_cast<int16_t>(375 * (i + 1))};
  }
  return table;
}
inline constexpr std::array<OpcodeInfo, 256> opcodes = make_opcodes();

/// An opcode's cost before its operands are looked at, or `undefined_opcode`.
using GasTable = std::array<int16_t, 256>;
inline constexpr int16_t undefined_opcode = -1;
const GasTable& gas_table(Revision revision);

}  // namespace asterism::ledgers
