#include "services/ledgers/bitcoin/signature_operations.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {
namespace signature_operations_test {

const Bytes two_keys("\x52\xae");  // OP_2 OP_CHECKMULTISIG

size_t cost(const Bytes& spent_script, const Bytes& script, std::vector<Bytes> witness = {}) {
  const Transaction transaction{.inputs = {{.previous = {}, .script = script, .witness = std::move(witness)}},
                                .outputs = {}};
  const UnspentOutput spent{.output = {.value = 0, .script = spent_script}};
  return signature_operations_cost(transaction, {&spent, 1});
}

Bytes push(BytesView data) {
  Bytes script;
  write_push(script, data);
  return script;
}

TEST(BitcoinSignatureOperations, AreCountedBeforeTheScriptRuns) {
  EXPECT_EQ(count_signature_operations("\xac\xad", false), 2);
  EXPECT_EQ(count_signature_operations(two_keys, true), 2);
  EXPECT_EQ(count_signature_operations(two_keys, false), 20);
  EXPECT_EQ(count_signature_operations("\xae", true), 20);
  EXPECT_EQ(count_signature_operations("\x01\xac", true), 0);      // pushed
  EXPECT_EQ(count_signature_operations("\xac\x05\xac", true), 1);  // up to where it cannot be read
}

TEST(BitcoinSignatureOperations, CostLessInWitnesses) {
  const Bytes to_hash = "\xa9" + push(hash160(two_keys).view()) + "\x87";
  const Bytes to_witness = Bytes(1, '\0') + push(sha256(two_keys).view());
  const Bytes to_key = Bytes(1, '\0') + push(Bytes(20, '\1'));
  const Bytes to_nested = "\xa9" + push(hash160(to_witness).view()) + "\x87";
  EXPECT_EQ(cost("\xac", ""), 0);  // the transaction that made the output paid for it
  EXPECT_EQ(cost(to_hash, push(two_keys)), 8);
  EXPECT_EQ(cost(to_witness, "", {two_keys}), 2);
  EXPECT_EQ(cost(to_key, "", {"signature", "key"}), 1);
  EXPECT_EQ(cost(to_nested, push(to_witness), {two_keys}), 2);
}

}  // namespace signature_operations_test
}  // namespace asterism::bitcoin
