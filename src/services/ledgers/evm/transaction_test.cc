#include "services/ledgers/evm/transaction.h"

#include <gtest/gtest.h>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace transaction_test {

const Hash key = keccak256("key");

Transaction signed_by_key(Transaction transaction) {
  transaction.signature = sign(signing_hash(transaction), key).value();
  return transaction;
}

Transaction of_type(TransactionType type) {
  Transaction transaction{.type = type,
                          .chain_id = 31337,
                          .nonce = 7,
                          .gas_limit = 100'000,
                          .max_fee_per_gas = 3'000'000'000,
                          .max_priority_fee_per_gas = 3'000'000'000,
                          .to = to_address(0x1234),
                          .value = ~uint256{},
                          .data = "\x01\x02"};
  if (type >= TransactionType::access_list) transaction.access_list = {{to_address(1), {5, 6}}, {to_address(2), {}}};
  if (type >= TransactionType::dynamic_fee) transaction.max_priority_fee_per_gas = 1;
  if (type == TransactionType::blob) {
    transaction.max_fee_per_blob_gas = 9;
    transaction.blob_hashes = {keccak256("blob")};
  }
  if (type == TransactionType::set_code) {
    transaction.authorizations = {{.chain_id = 1, .address = to_address(3), .nonce = 4, .y_parity = 1, .r = 2, .s = 3}};
  }
  return transaction;
}

TEST(Transaction, EveryTypeGoesBothWaysAndNamesItsSender) {
  for (int type = 0; type <= 4; ++type) {
    const Transaction sent = signed_by_key(of_type(static_cast<TransactionType>(type)));
    const Bytes bytes = encode_transaction(sent);
    const Result<Transaction> received = decode_transaction(bytes);
    ASSERT_TRUE(received) << received.error().to_string();
    EXPECT_EQ(*received, sent);
    EXPECT_EQ(sender_of(*received), address_of_key(key));
    EXPECT_EQ(transaction_hash(*received), keccak256(bytes));
    EXPECT_FALSE(decode_transaction(bytes.substr(0, bytes.size() - 1)));
    EXPECT_FALSE(decode_transaction(bytes + "x"));
  }
}

TEST(Transaction, TheExampleOfEip155) {
  Transaction transaction{.chain_id = 1,
                          .nonce = 9,
                          .gas_limit = 21000,
                          .max_fee_per_gas = 20'000'000'000,
                          .to = from_bytes<Address>(Bytes(20, '\x35')),
                          .value = 1'000'000'000'000'000'000};
  EXPECT_EQ(to_hex(signing_hash(transaction).view()),
            "daf5a779ae972f972197303d7b574746c7ef83eadac0f2791ad23db92e4c8e53");
  transaction.signature = sign(signing_hash(transaction), from_bytes<Hash>(Bytes(32, '\x46'))).value();
  EXPECT_EQ(to_hex(encode_transaction(transaction)).substr(84, 6), "8025a0");  // no data, v = 37
}

TEST(Transaction, ALegacyOneMayLackTheChain) {
  Transaction transaction = of_type(TransactionType::legacy);
  transaction.chain_id.reset();
  transaction.to.reset();
  transaction = signed_by_key(transaction);
  EXPECT_EQ(decode_transaction(encode_transaction(transaction)), transaction);
}

TEST(Transaction, AHighSignatureIsNobodys) {
  Transaction transaction = signed_by_key(of_type(TransactionType::dynamic_fee));
  transaction.signature.s = secp256k1_order - transaction.signature.s;
  transaction.signature.odd_y = !transaction.signature.odd_y;
  EXPECT_EQ(recover_signer(signing_hash(transaction), transaction.signature), address_of_key(key));
  EXPECT_EQ(sender_of(transaction), std::nullopt);
}

TEST(Transaction, OneWithItsBlobsIsRefused) {
  const Bytes wrapped = "\x03\xc4\xc1\x01\xc1\x02";
  EXPECT_EQ(decode_transaction(wrapped).error().code, ErrorCode::unsupported);
  EXPECT_EQ(decode_transaction("\x05\xc0").error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(decode_transaction("").error().code, ErrorCode::invalid_argument);
}

}  // namespace transaction_test
}  // namespace asterism::ledgers
