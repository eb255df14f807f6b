// Transactions and blocks of Bitcoin that decode must encode to the same bytes. PSBTs, proofs and descriptors are read.
#include "engine/base/assert.h"
#include "services/ledgers/bitcoin/block.h"
#include "services/ledgers/bitcoin/merkle_proof.h"
#include "services/ledgers/bitcoin/psbt.h"

using namespace asterism;
using namespace asterism::bitcoin;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  if (const auto transaction = decode_transaction(input)) {
    ASSERT(encode_transaction(*transaction) == input);
    (void)check_transaction(*transaction);
  }
  if (const auto block = decode_block(input)) {
    ASSERT(encode_block(*block) == input);
    (void)has_valid_witness_commitment(*block);
  }
  if (auto psbt = Psbt::decode(input)) {
    ASSERT(Psbt::decode(psbt->encode()).value().inputs == psbt->inputs);
    (void)psbt->sign({}, sign_all, true);
    (void)psbt->extract();
  }
  if (const auto descriptor = parse_descriptor(input)) (void)descriptor->expand();
  if (const auto proof = decode_merkle_proof(input)) ASSERT(proof->proved.size() <= proof->transactions);
  return 0;
}
