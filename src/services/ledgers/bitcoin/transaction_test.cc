#include "services/ledgers/bitcoin/transaction.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_transactions.h"

namespace asterism::bitcoin {
namespace transaction_test {

Bytes with_first_witness(const Bytes& item) {
  Transaction transaction = first_payment();
  transaction.inputs[0].witness = {item};
  return encode_transaction(transaction);
}

std::string reason(const Transaction& transaction) {
  const Status status = check_transaction(transaction);
  return status ? "" : status.error().message;
}

TEST(BitcoinTransaction, TheFirstPaymentHasItsId) {
  EXPECT_EQ(id_to_text(txid(first_payment())), "f4184fc596403b9d638783cf57adfe4c75c605f6356fbc91338530e9831e9e16");
  EXPECT_EQ(wtxid(first_payment()), txid(first_payment()));
  EXPECT_EQ(weight(first_payment()), 4 * first_payment_hex.size() / 2);
}

TEST(BitcoinTransaction, WitnessesChangeTheWtxidOnlyAndWeighAQuarter) {
  const Transaction transaction = decode_transaction(with_first_witness("abc")).value();
  EXPECT_EQ(transaction.inputs[0].witness, std::vector<Bytes>{"abc"});
  EXPECT_EQ(txid(transaction), txid(first_payment()));
  EXPECT_NE(wtxid(transaction), txid(first_payment()));
  // Marker, flag, the number of items, a size and three bytes.
  EXPECT_EQ(weight(transaction), weight(first_payment()) + 7);
}

TEST(BitcoinTransaction, OnlyWholeAndShortestFormsDecode) {
  const Bytes bytes = encode_transaction(first_payment());
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_transaction(bytes.substr(0, size)));
  EXPECT_FALSE(decode_transaction(bytes + '\0'));
  Bytes long_count = bytes;
  long_count.replace(4, 1, BytesView("\xfd\x01\x00", 3));
  EXPECT_FALSE(decode_transaction(long_count));
  // The form with witnesses for a transaction that has none, and an unknown flag.
  Bytes superfluous = with_first_witness("");
  superfluous.replace(superfluous.size() - 6, 2, 1, '\0');
  EXPECT_FALSE(decode_transaction(superfluous));
  Bytes unknown = with_first_witness("abc");
  unknown[5] = 2;
  EXPECT_FALSE(decode_transaction(unknown));
}

TEST(BitcoinTransaction, ItsOwnRules) {
  const Transaction good = first_payment();
  EXPECT_EQ(reason(good), "");
  Transaction bad = good;
  bad.inputs.clear();
  EXPECT_EQ(reason(bad), "bad-txns-vin-empty");
  bad = good;
  bad.outputs.clear();
  EXPECT_EQ(reason(bad), "bad-txns-vout-empty");
  bad = good;
  bad.outputs[0].value = -1;
  EXPECT_EQ(reason(bad), "bad-txns-vout-negative");
  bad.outputs[0].value = value_max + 1;
  EXPECT_EQ(reason(bad), "bad-txns-vout-toolarge");
  bad.outputs[0].value = value_max;
  EXPECT_EQ(reason(bad), "bad-txns-txouttotal-toolarge");
  bad = good;
  bad.inputs.push_back(bad.inputs[0]);
  EXPECT_EQ(reason(bad), "bad-txns-inputs-duplicate");
  bad.inputs[1].previous = no_output;
  EXPECT_EQ(reason(bad), "bad-txns-prevout-null");
  bad = good;
  bad.outputs[0].script.assign(block_weight_max / witness_scale, '\0');
  EXPECT_EQ(reason(bad), "bad-txns-oversize");
}

TEST(BitcoinTransaction, ACoinbaseHasTwoToAHundredBytesOfItsOwn) {
  Transaction coinbase = first_payment();
  coinbase.inputs[0].previous = no_output;
  for (const size_t size : {2, 100}) {
    coinbase.inputs[0].script.assign(size, '\0');
    EXPECT_EQ(reason(coinbase), "");
  }
  for (const size_t size : {1, 101}) {
    coinbase.inputs[0].script.assign(size, '\0');
    EXPECT_EQ(reason(coinbase), "bad-cb-length");
  }
}

}  // namespace transaction_test
}  // namespace asterism::bitcoin
