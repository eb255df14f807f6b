// The machine's rules, each by the code that shows it.
#include "services/ledgers/evm/machine.h"

#include "services/ledgers/evm/test_chain.h"

namespace asterism::ledgers {
namespace machine_test {

const Address contract = to_address(0xc0de), other = to_address(0x07e5);
constexpr uint64_t transaction_gas = 21000;

class MachineTest : public ChainTest {
 protected:
  Execution run_code(std::string_view code, Revision revision = Revision::osaka) {
    revision_ = revision;
    place(contract, code);
    return call(contract);
  }
  /// What the code itself costs.
  uint64_t gas_of(std::string_view code, Revision revision) {
    return run_code(code, revision).gas_used - transaction_gas;
  }
  Outcome outcome_of(std::string_view code, Revision revision = Revision::osaka) {
    return run_code(code, revision).outcome;
  }
};

std::string repeat(std::string_view text, int times) {
  std::string repeated;
  for (int i = 0; i < times; ++i) repeated += text;
  return repeated;
}

TEST_F(MachineTest, PricesFollowTheRevision) {
  using enum Revision;
  const std::string balance = "61123431", load = "600054", store = "6001600055",
                    power =
                        "6101006002"
                        "0a";
  for (const auto& [code, revision, gas] : std::vector<std::tuple<std::string, Revision, uint64_t>>{
           {balance, frontier, 23},
           {balance, tangerine_whistle, 403},
           {balance, istanbul, 703},
           {balance, berlin, 2603},
           {balance + balance, berlin, 2603 + 103},
           {load, frontier, 53},
           {load, istanbul, 803},
           {load, berlin, 2103},
           {load + load, berlin, 2103 + 103},
           {store, frontier, 20006},
           {store, berlin, 22106},
           {power, frontier, 6 + 10 + 2 * 10},
           {power, spurious_dragon, 6 + 10 + 2 * 50},
       }) {
    EXPECT_EQ(gas_of(code, revision), gas) << code << " " << to_string(revision);
  }
}

TEST_F(MachineTest, MemoryCostsMoreTheMoreThereIs) {
  EXPECT_EQ(gas_of("5f51", Revision::osaka), 2 + 3 + 3);
  EXPECT_EQ(gas_of("61ffe051", Revision::osaka), 3 + 3 + 3 * 2048 + 2048 * 2048 / 512);
  EXPECT_EQ(outcome_of("63ffffffff51"), Outcome::out_of_gas);
  EXPECT_EQ(outcome_of("7f" + repeat("ff", 32) + "51"), Outcome::out_of_gas);
  EXPECT_EQ(outcome_of("5f7f" + repeat("ff", 32) + "f3"), Outcome::success);  // no byte of it is needed
}

TEST_F(MachineTest, OpcodesBeginWithTheirRevision) {
  EXPECT_EQ(outcome_of("5f", Revision::paris), Outcome::undefined_opcode);
  EXPECT_EQ(outcome_of("5f", Revision::shanghai), Outcome::success);
  EXPECT_EQ(outcome_of("60011e", Revision::prague), Outcome::undefined_opcode);
  EXPECT_EQ(outcome_of("60011e", Revision::osaka), Outcome::success);
  EXPECT_EQ(outcome_of("fe"), Outcome::invalid_opcode);
}

TEST_F(MachineTest, TheStackHoldsBetweenNoneAnd1024Items) {
  EXPECT_EQ(outcome_of("50"), Outcome::stack_underflow);
  EXPECT_EQ(outcome_of("5f01"), Outcome::stack_underflow);
  EXPECT_EQ(outcome_of("5f"
                       "81"),
            Outcome::stack_underflow);  // DUP2
  EXPECT_EQ(outcome_of(repeat("5f", 1024)), Outcome::success);
  EXPECT_EQ(outcome_of(repeat("5f", 1025)), Outcome::stack_overflow);
  EXPECT_EQ(outcome_of(repeat("5f", 1024) + "80"), Outcome::stack_overflow);
  EXPECT_EQ(outcome_of(repeat("5f", 1024) + "90"), Outcome::success);
}

TEST_F(MachineTest, JumpsGoToMarkedInstructionsOnly) {
  EXPECT_EQ(outcome_of("6003565b"), Outcome::success);
  EXPECT_EQ(outcome_of("600456605b"), Outcome::invalid_jump);  // the mark is an operand
  EXPECT_EQ(outcome_of("60ff56"), Outcome::invalid_jump);
  EXPECT_EQ(outcome_of("7f" + repeat("ff", 32) + "56"), Outcome::invalid_jump);
  EXPECT_EQ(outcome_of("5f60ff57"), Outcome::success);  // the condition is zero
}

TEST_F(MachineTest, AStaticCallChangesNothing) {
  place(other, "60015f55");
  // STATICCALL of `other`, whose answer is returned.
  const Execution asked = run_code("5f5f5f5f6107e55afa5f5260205ff3");
  EXPECT_EQ(asked.output, word(0));
  EXPECT_EQ(world_.storage(other, 0), 0);
  EXPECT_EQ(run_code("5f5f5f5f5f6107e55af15f5260205ff3").output, word(1));
  EXPECT_EQ(world_.storage(other, 0), 1);
}

TEST_F(MachineTest, WhatAFailedCallChangedIsTakenBack) {
  // Stores 1 permanently and for the transaction, logs, and reverts with 32 bytes.
  place(other, "60015f5560015f5d5f5fa060205ffd");
  const Execution called = run_code("5f5f5f5f5f6107e55af13d5f5260205ff3");
  EXPECT_EQ(called.output, word(32));  // the size of the answer
  EXPECT_TRUE(called.logs.empty());
  EXPECT_EQ(world_.storage(other, 0), 0);
}

TEST_F(MachineTest, CallsGoOneThousandAndTwentyFourDeep) {
  // Counts in slot 0 and calls itself.
  place(contract, "5f546001015f555f5f5f5f5f305af1");
  Transaction deep = transaction(contract, {});
  deep.gas_limit = uint64_t{1} << 50;  // enough for 1024 times a 64th less
  const Execution called = run({deep}, {.is_question = true});
  EXPECT_EQ(called.outcome, Outcome::success);
  EXPECT_EQ(world_.storage(contract, 0), call_depth_max + 1);
}

TEST_F(MachineTest, ClearedStorageIsPaidBackInPart) {
  place(contract, "5f5f55");
  world_.apply({{contract, {.account = world_.account(contract), .storage = {{0, 1}}}}});
  // 2 PUSH0, a cold slot that changes, less 4,800 (EIP-3529).
  EXPECT_EQ(call(contract).gas_used, transaction_gas + 4 + 2100 + 2900 - 4800);
}

TEST_F(MachineTest, SelfdestructDeletesOnlyWhatTheTransactionMade) {
  EXPECT_EQ(run_code("610b0bff", Revision::shanghai).outcome, Outcome::success);
  EXPECT_EQ(world_.account(contract), std::nullopt);
  EXPECT_EQ(run_code("610b0bff", Revision::cancun).outcome, Outcome::success);
  EXPECT_NE(world_.account(contract), std::nullopt);
  const Execution made = run(transaction(std::nullopt, unhex("610b0bff")));
  EXPECT_EQ(made.outcome, Outcome::success);
  EXPECT_EQ(world_.account(made.created.value()), std::nullopt);
}

TEST_F(MachineTest, AnAccountDelegatesToCode) {
  revision_ = Revision::prague;
  place(contract, "335f55");  // stores the caller
  const Hash key = keccak256("key");
  const Address authority = address_of_key(key).value();
  Bytes items, message(1, '\x05');
  for (const Bytes& item : {unhex("80"), "\x94" + Bytes(contract.view()), unhex("80")}) items += item;
  message += "\xd7" + items;
  const Signature signature = sign(keccak256(message), key).value();
  Transaction delegating = transaction(authority, {});
  delegating.type = TransactionType::set_code;
  delegating.authorizations = {{.chain_id = 0,
                                .address = contract,
                                .nonce = 0,
                                .y_parity = signature.odd_y ? 1 : 0,
                                .r = signature.r,
                                .s = signature.s}};
  EXPECT_EQ(run(delegating).outcome, Outcome::success);
  EXPECT_EQ(world_.storage(authority, 0), to_uint256(alice));
  EXPECT_EQ(world_.account(authority)->nonce, 1);
  EXPECT_EQ(world_.code(world_.account(authority)->code_hash)->delegate(), contract);
  EXPECT_EQ(world_.storage(contract, 0), 0);
}

}  // namespace machine_test
}  // namespace asterism::ledgers
