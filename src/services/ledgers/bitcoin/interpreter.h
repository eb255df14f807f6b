// Whether an input may spend what it points to: runs the scripts of both.
#pragma once

#include "services/ledgers/bitcoin/script_error.h"
#include "services/ledgers/bitcoin/signature_hash.h"

namespace asterism::bitcoin {

/// Rules that were not there from the start, by the names that Bitcoin's nodes give them. A set of them is their sum.
using ScriptFlags = uint32_t;
namespace verify {
inline constexpr ScriptFlags none = 0;
inline constexpr ScriptFlags p2sh = 1 << 0;
inline constexpr ScriptFlags strictenc = 1 << 1;
inline constexpr ScriptFlags dersig = 1 << 2;
inline constexpr ScriptFlags low_s = 1 << 3;
inline constexpr ScriptFlags nulldummy = 1 << 4;
inline constexpr ScriptFlags sigpushonly = 1 << 5;
inline constexpr ScriptFlags minimaldata = 1 << 6;
inline constexpr ScriptFlags discourage_upgradable_nops = 1 << 7;
inline constexpr ScriptFlags cleanstack = 1 << 8;
inline constexpr ScriptFlags checklocktimeverify = 1 << 9;
inline constexpr ScriptFlags checksequenceverify = 1 << 10;
inline constexpr ScriptFlags witness = 1 << 11;
inline constexpr ScriptFlags discourage_upgradable_witness_program = 1 << 12;
inline constexpr ScriptFlags minimalif = 1 << 13;
inline constexpr ScriptFlags nullfail = 1 << 14;
inline constexpr ScriptFlags witness_pubkeytype = 1 << 15;
inline constexpr ScriptFlags const_scriptcode = 1 << 16;
inline constexpr ScriptFlags taproot = 1 << 17;
inline constexpr ScriptFlags discourage_upgradable_taproot_version = 1 << 18;
inline constexpr ScriptFlags discourage_op_success = 1 << 19;
inline constexpr ScriptFlags discourage_upgradable_pubkeytype = 1 << 20;

/// What makes a block invalid today.
inline constexpr ScriptFlags consensus =
    p2sh | dersig | nulldummy | checklocktimeverify | checksequenceverify | witness | taproot;
/// What a node asks of transactions that it passes on.
inline constexpr ScriptFlags standard = ((1 << 21) - 1) & ~sigpushonly;
}  // namespace verify

/// `ok`, or the first rule that the input breaks. Some rules mean nothing without others and are left out then: witness
/// without p2sh, cleanstack and taproot without witness.
ScriptError verify_input(const Spending& spending, size_t input, ScriptFlags flags);

}  // namespace asterism::bitcoin
