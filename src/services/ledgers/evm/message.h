// Calls between accounts, and what contracts see of the transaction and the block around them.
#pragma once

#include <functional>
#include <vector>

#include "services/ledgers/types.h"

namespace asterism::ledgers {

enum class CallKind : uint8_t { call, callcode, delegatecall, staticcall, create, create2 };

/// The deepest call; calls beyond it fail at once.
inline constexpr int call_depth_max = 1024;

struct Message {
  CallKind kind = CallKind::call;
  bool is_static = false;  // nothing may be changed (EIP-214)
  int depth = 0;
  int64_t gas = 0;
  Address sender{};
  Address recipient{};     // whose storage is used; for creations the new contract
  Address code_address{};  // whose code runs; for creations unused
  uint256 value{};         // for delegatecall what the caller itself was sent
  BytesView input{};       // for creations the code that makes the contract
};

enum class Outcome : uint8_t {
  success,
  revert,
  out_of_gas,
  undefined_opcode,
  invalid_opcode,  // INVALID, by which contracts fail on purpose
  stack_underflow,
  stack_overflow,
  invalid_jump,
  static_violation,
  return_data_out_of_bounds,
  address_collision,   // EIP-684, EIP-7610
  code_too_large,      // EIP-170
  invalid_code,        // EIP-3541
  precompile_failure,  // malformed input
  call_too_deep,
  insufficient_balance,
  nonce_exhausted,  // EIP-2681
  running,          // never seen outside the interpreter
};
/// "out of gas" and so on, for people.
const char* to_string(Outcome outcome);

struct CallResult {
  Outcome outcome = Outcome::success;
  int64_t gas_left = 0;
  /// What the call returned, or why it reverted. Valid until the next call at the same depth.
  BytesView output{};
};

inline constexpr uint64_t usual_code_bytes_max = 24576;  // EIP-170

struct BlockContext {
  uint64_t number = 0;
  uint64_t timestamp = 0;
  uint64_t gas_limit = 0;
  Address coinbase;
  uint256 base_fee{};       // since London
  uint256 prev_randao{};    // the difficulty before Paris
  uint256 blob_base_fee{};  // since Cancun
  uint64_t blobs_max = 0;
  uint64_t chain_id = 1;
  /// Asked for at most 256 blocks back.
  std::function<Hash(uint64_t number)> block_hash{};
  uint64_t code_bytes_max = usual_code_bytes_max;

  uint64_t init_code_bytes_max() const { return 2 * code_bytes_max; }  // EIP-3860
};

struct TransactionContext {
  Address origin;
  uint256 gas_price{};
  std::vector<Hash> blob_hashes{};
};

}  // namespace asterism::ledgers
