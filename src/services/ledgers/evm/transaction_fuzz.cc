// A transaction that decodes must encode to the same bytes; its sender and what it costs can be asked for.
#include "engine/base/assert.h"
#include "services/ledgers/evm/execute.h"

using namespace asterism;
using namespace asterism::ledgers;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  const Result<Transaction> transaction = decode_transaction(input);
  if (!transaction) return 0;
  ASSERT(encode_transaction(*transaction) == input);
  ASSERT(transaction_hash(*transaction) == keccak256(input));
  (void)sender_of(*transaction);
  for (const Authorization& authorization : transaction->authorizations) (void)authority_of(authorization);
  ASSERT(intrinsic_gas(*transaction, Revision::osaka).gas >= 21000);
  return 0;
}
