// The usual forms of an output's script, which sets the conditions for spending it.
#pragma once

#include <string_view>
#include <vector>

#include "services/ledgers/bitcoin/hash.h"

namespace asterism::bitcoin {

enum class OutputType : uint8_t {
  nonstandard,
  pubkey,
  pubkeyhash,
  scripthash,
  multisig,
  nulldata,  // unspendable: it only carries data
  witness_v0_keyhash,
  witness_v0_scripthash,
  witness_v1_taproot,
  witness_unknown,
};
/// The name that Bitcoin's nodes show, such as witness_v0_keyhash.
std::string_view to_string(OutputType type);

struct OutputForm {
  OutputType type = OutputType::nonstandard;
  std::vector<Bytes> data{};  // keys, or the one hash, or a witness program
  size_t signatures = 0;      // that a multisignature asks for
  uint8_t witness_version = 0;
};
OutputForm parse_output(BytesView script);

Bytes pay_to_key(BytesView public_key);
Bytes pay_to_key_hash(const Hash160& key_hash);
Bytes pay_to_script_hash(const Hash160& script_hash);
Bytes pay_to_witness(uint8_t version, BytesView program);

}  // namespace asterism::bitcoin
