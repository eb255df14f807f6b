// Transactions from deployment to receipt, with a contract as its compiler made it.
#include "services/ledgers/evm/execute.h"

#include "services/ledgers/evm/solidity.h"
#include "services/ledgers/evm/test_chain.h"

namespace asterism::ledgers {
namespace execute_test {

// Compiled by solc 0.8.30 for Cancun, optimised:
//
//   contract Token {
//     event Transfer(address indexed from, address indexed to, uint256 value);
//     error Insufficient(uint256 available);
//     mapping(address => uint256) public balanceOf;
//     constructor(uint256 supply) { balanceOf[msg.sender] = supply; }
//     function transfer(address to, uint256 value) external returns (bool) {
//       uint256 available = balanceOf[msg.sender];
//       if (available < value) revert Insufficient(available);
//       require(to != address(0), "to nobody");
//       balanceOf[msg.sender] = available - value;
//       balanceOf[to] += value;
//       emit Transfer(msg.sender, to, value);
//       return true;
//     }
//   }
constexpr std::string_view token_code =
    "6080604052348015600e575f5ffd5b50604051610292380380610292833981016040819052602b91603e565b335f9081526020819052"
    "60409020556054565b5f60208284031215604d575f5ffd5b5051919050565b610231806100615f395ff3fe608060405234801561000f"
    "575f5ffd5b5060043610610034575f3560e01c806370a0823114610038578063a9059cbb1461006a575b5f5ffd5b6100576100463660"
    "046101af565b5f6020819052908152604090205481565b6040519081526020015b60405180910390f35b61007d6100783660046101cf"
    "565b61008d565b6040519015158152602001610061565b335f90815260208190526040812054828110156100c55760405163246f3159"
    "60e21b8152600481018290526024015b60405180910390fd5b6001600160a01b0384166101075760405162461bcd60e51b8152602060"
    "048201526009602482015268746f206e6f626f647960b81b60448201526064016100bc565b610111838261020b565b335f9081526020"
    "8190526040808220929092556001600160a01b0386168152908120805485929061014390849061021e565b9091555050604051838152"
    "6001600160a01b0385169033907fddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef9060200160405180"
    "910390a360019150505b92915050565b80356001600160a01b03811681146101aa575f5ffd5b919050565b5f602082840312156101bf"
    "575f5ffd5b6101c882610194565b9392505050565b5f5f604083850312156101e0575f5ffd5b6101e983610194565b94602093909301"
    "3593505050565b634e487b7160e01b5f52601160045260245ffd5b8181038181111561018e5761018e6101f7565b8082018082111561"
    "018e5761018e6101f756";

class ExecuteTest : public ChainTest {
 protected:
  Address deploy() {
    const Execution made = run(transaction(std::nullopt, unhex(token_code) + word(1000)));
    EXPECT_EQ(made.outcome, Outcome::success);
    return made.created.value_or(Address{});
  }
  uint256 balance_of(const Address& token, const Address& owner) {
    return load_uint256(run(transaction(token, unhex("70a08231") + word(to_uint256(owner)))).output.data());
  }
};

TEST_F(ExecuteTest, ACompiledContractIsDeployedAndCalled) {
  const Address token = deploy();
  EXPECT_EQ(balance_of(token, alice), 1000);
  const Execution sent = run(transaction(token, unhex("a9059cbb") + word(to_uint256(bob)) + word(300)));
  EXPECT_EQ(sent.outcome, Outcome::success);
  EXPECT_EQ(sent.output, word(1));
  ASSERT_EQ(sent.logs.size(), 1);
  const std::vector<Hash> topics = {keccak256("Transfer(address,address,uint256)"), to_hash(to_uint256(alice)),
                                    to_hash(to_uint256(bob))};
  EXPECT_EQ(sent.logs[0], (LogEntry{token, topics, word(300)}));
  EXPECT_EQ(balance_of(token, alice), 700);
  EXPECT_EQ(balance_of(token, bob), 300);
}

TEST_F(ExecuteTest, ARevertSaysWhyAndChangesNothingButFeeAndNonce) {
  const Address token = deploy();
  const uint256 before = world_.account(alice)->balance;
  const Execution refused = run(transaction(token, unhex("a9059cbb") + word(to_uint256(bob)) + word(1001)));
  EXPECT_EQ(refused.outcome, Outcome::revert);
  EXPECT_EQ(refused.output, Bytes(keccak256("Insufficient(uint256)").view().substr(0, 4)) + word(1000));
  EXPECT_TRUE(refused.logs.empty());
  EXPECT_EQ(world_.account(alice)->balance, before - uint256{refused.gas_used} * 8);
  EXPECT_EQ(world_.account(alice)->nonce, 2);
  EXPECT_EQ(balance_of(token, alice), 1000);
}

TEST_F(ExecuteTest, AMissedRequirementSaysWhy) {
  const Execution refused = run(transaction(deploy(), unhex("a9059cbb") + word(0) + word(1)));
  EXPECT_EQ(refused.outcome, Outcome::revert);
  EXPECT_EQ(revert_reason(refused.output), "to nobody");
}

TEST_F(ExecuteTest, TheProducerGetsTheTipAndTheBaseFeeIsBurnt) {
  Transaction payment = transaction(bob, {});
  payment.value = 5;
  const Execution paid = run(payment);
  EXPECT_EQ(paid.gas_used, 21000);
  EXPECT_EQ(paid.gas_price, 8);
  EXPECT_EQ(world_.account(producer)->balance, 21000);
  EXPECT_EQ(world_.account(alice)->balance, ether - 8 * 21000 - 5);
  EXPECT_EQ(world_.account(bob)->balance, 5);
}

TEST_F(ExecuteTest, RefusalsUseTheWordsThatClientsLookFor) {
  const auto refusal = [&](const Transaction& refused) {
    return execute(refused, alice, world_, block_, revision_, workspaces_).error().message;
  };
  Transaction payment = transaction(bob, {});
  payment.nonce = 1;
  EXPECT_TRUE(refusal(payment).starts_with("nonce too high"));
  payment.nonce = 0;
  payment.value = ether;
  EXPECT_TRUE(refusal(payment).starts_with("insufficient funds for gas * price + value"));
  payment.value = 0;
  payment.gas_limit = 20'999;
  EXPECT_TRUE(refusal(payment).starts_with("intrinsic gas too low"));
}

TEST_F(ExecuteTest, QuestionsRunWhateverTheyOffer) {
  Transaction question = transaction(bob, {});
  question.type = TransactionType::blob;
  question.blob_hashes = {to_hash(uint256{1} << 248)};
  question.max_fee_per_gas = question.max_priority_fee_per_gas = 0;
  question.nonce = 99;
  block_.blobs_max = 6;
  block_.blob_base_fee = 5;
  const auto answer = execute(question, producer, world_, block_, revision_, workspaces_, {.is_question = true});
  ASSERT_TRUE(answer) << answer.error().to_string();
  EXPECT_EQ(answer->gas_used, 21000);
  EXPECT_FALSE(execute(question, producer, world_, block_, revision_, workspaces_));
}

TEST_F(ExecuteTest, ACopyOfTheStateIsASnapshot) {
  const Address token = deploy();
  const TrieState snapshot = world_;
  const Hash root = snapshot.root();
  run(transaction(token, unhex("a9059cbb") + word(to_uint256(bob)) + word(300)));
  EXPECT_NE(world_.root(), root);
  EXPECT_EQ(snapshot.root(), root);
  world_ = snapshot;
  EXPECT_EQ(balance_of(token, bob), 0);
}

/// Counts instructions and remembers calls.
class Recorder final : public Tracer {
 public:
  void instruction(const Frame& frame, uint64_t pc, const uint256*, int64_t gas, int64_t cost) override {
    EXPECT_GE(gas, cost);
    EXPECT_LT(pc, frame.code.size());
    ++instructions;
  }
  void call_begins(const Message& message) override { calls.emplace_back(message.recipient, message.input); }
  void call_ends(const Message&, const CallResult& result) override { gas_left = result.gas_left; }

  int instructions = 0;
  int64_t gas_left = 0;
  std::vector<std::pair<Address, Bytes>> calls;
};

TEST_F(ExecuteTest, ATracerSeesInstructionsAndCallsToAddressesWithoutCode) {
  // PUSH0 PUSH0 PUSH1 4 PUSH1 28 PUSH20 console GAS STATICCALL, after PUSH4 and MSTORE of what is logged.
  const std::string code = "63deadbeef5f525f5f6004601c73" + to_hex(console_address.view()) + "5afa00";
  const Address logger = to_address(0x106);
  place(logger, code);
  Recorder recorder;
  const Execution traced = run(transaction(logger, {}), {.tracer = &recorder});
  EXPECT_EQ(recorder.instructions, 11);
  ASSERT_EQ(recorder.calls.size(), 2);
  EXPECT_EQ(recorder.calls[1], std::pair(console_address, unhex("deadbeef")));
  EXPECT_EQ(traced.gas_used, 1'000'000 - static_cast<uint64_t>(recorder.gas_left));
  EXPECT_EQ(run(transaction(logger, {})).gas_used, traced.gas_used);
}

}  // namespace execute_test
}  // namespace asterism::ledgers
