#include "services/ledgers/bitcoin/evaluation.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/bitcoin/test_transactions.h"

namespace asterism::bitcoin {
namespace evaluation_test {

using enum ScriptError;

const Transaction payment = first_payment();
const Spending spending(payment, {payment.outputs[1]});

Bytes opcodes(std::initializer_list<int> numbers) {
  Bytes script;
  for (const int number : numbers) script.push_back(static_cast<char>(number));
  return script;
}

struct Outcome {
  ScriptError error = ok;
  std::vector<int64_t> stack;

  bool operator==(const Outcome&) const = default;
};
void PrintTo(const Outcome& outcome, std::ostream* out) {
  *out << to_string(outcome.error) << ' ' << testing::PrintToString(outcome.stack);
}

Outcome run(const Bytes& script, ScriptFlags flags = verify::consensus) {
  Stack stack;
  Outcome outcome{.error = Evaluation(spending, 0, flags, ScriptKind::legacy, stack).run(script), .stack = {}};
  if (outcome.error != ok) return outcome;
  for (const Bytes& item : stack) outcome.stack.push_back(parse_number(item, true).value());
  return outcome;
}
Outcome run(std::initializer_list<int> numbers) { return run(opcodes(numbers)); }

Outcome leaves(std::vector<int64_t> stack) { return {.error = ok, .stack = std::move(stack)}; }
Outcome fails(ScriptError error) { return {.error = error, .stack = {}}; }

TEST(BitcoinEvaluation, ItemsChangePlaces) {
  EXPECT_EQ(run({op_1, op_2, op_3, op_rot}), leaves({2, 3, 1}));
  EXPECT_EQ(run({op_1, op_2, op_swap}), leaves({2, 1}));
  EXPECT_EQ(run({op_1, op_2, op_tuck}), leaves({2, 1, 2}));
  EXPECT_EQ(run({op_1, op_2, op_nip}), leaves({2}));
  EXPECT_EQ(run({op_1, op_2, op_over}), leaves({1, 2, 1}));
  EXPECT_EQ(run({op_1, op_2, op_3, op_4, op_5, op_6, op_2rot}), leaves({3, 4, 5, 6, 1, 2}));
  EXPECT_EQ(run({op_1, op_2, op_3, op_4, op_2swap}), leaves({3, 4, 1, 2}));
  EXPECT_EQ(run({op_1, op_2, op_3, op_4, op_2over}), leaves({1, 2, 3, 4, 1, 2}));
  EXPECT_EQ(run({op_7, op_8, op_9, op_2, op_pick}), leaves({7, 8, 9, 7}));
  EXPECT_EQ(run({op_7, op_8, op_9, op_2, op_roll}), leaves({8, 9, 7}));
  EXPECT_EQ(run({op_7, op_1, op_pick}), fails(invalid_stack_operation));
  EXPECT_EQ(run({op_0, op_ifdup, op_1, op_ifdup, op_depth}), leaves({0, 1, 1, 3}));
  EXPECT_EQ(run({op_1, op_toaltstack, op_2, op_fromaltstack}), leaves({2, 1}));
  EXPECT_EQ(run({op_fromaltstack}), fails(invalid_altstack_operation));
}

TEST(BitcoinEvaluation, Arithmetic) {
  EXPECT_EQ(run({op_2, op_3, op_sub}), leaves({-1}));
  EXPECT_EQ(run({op_1negate, op_abs, op_1negate, op_negate, op_add}), leaves({2}));
  EXPECT_EQ(run({op_2, op_3, op_lessthan, op_3, op_3, op_lessthan}), leaves({1, 0}));
  EXPECT_EQ(run({op_2, op_3, op_min, op_2, op_3, op_max}), leaves({2, 3}));
  EXPECT_EQ(run({op_2, op_2, op_3, op_within, op_3, op_2, op_3, op_within}), leaves({1, 0}));
  EXPECT_EQ(run({op_2, op_3, op_numequalverify}), fails(numequalverify));
  EXPECT_EQ(run({op_2, op_2, op_mul}), fails(disabled_opcode));
  // A sum may have five bytes, but nothing takes it as a number again.
  const Bytes sum = opcodes({4, 0xff, 0xff, 0xff, 0x7f, op_1add});
  EXPECT_EQ(run(sum + opcodes({op_size, op_nip})), leaves({5}));
  EXPECT_EQ(run(sum + opcodes({op_1sub})), fails(scriptnum));
}

TEST(BitcoinEvaluation, Conditions) {
  const auto choose = [](int outer, int inner) {
    return run({inner, outer, op_if, op_if, op_1, op_else, op_2, op_endif, op_else, op_drop, op_3, op_endif});
  };
  EXPECT_EQ(choose(op_1, op_1), leaves({1}));
  EXPECT_EQ(choose(op_1, op_0), leaves({2}));
  EXPECT_EQ(choose(op_0, op_1), leaves({3}));
  EXPECT_EQ(run({op_0, op_notif, op_5, op_endif}), leaves({5}));
  EXPECT_EQ(run({op_1, op_if}), fails(unbalanced_conditional));
  EXPECT_EQ(run({op_endif}), fails(unbalanced_conditional));
  EXPECT_EQ(run({op_0, op_if, op_return, op_endif}), leaves({}));
  EXPECT_EQ(run({op_0, op_if, op_cat, op_endif}), fails(disabled_opcode));
  EXPECT_EQ(run({op_0, op_if, op_verif, op_endif}), fails(bad_opcode));
}

class BitcoinMultisig : public testing::Test {
 protected:
  /// Two of three keys must sign; the signatures are those of the keys with the given numbers.
  Outcome sign(std::initializer_list<size_t> signers, ScriptFlags flags = verify::consensus, int dummy = op_0) const {
    // Signatures cover what follows the code separator.
    Bytes checked = opcodes({op_2});
    for (const Hash& key : keys_) write_push(checked, compressed_public_key(key).value());
    checked += opcodes({op_3, op_checkmultisig});
    const Hash digest = legacy_signature_hash(payment, 0, checked, sign_all);
    Bytes script = opcodes({dummy});
    for (const size_t signer : signers) write_push(script, sign_ecdsa(keys_[signer], digest).value() + '\1');
    return run(script + opcodes({op_codeseparator}) + checked, flags);
  }

  const std::vector<Hash> keys_ = {sha256("first"), sha256("second"), sha256("third")};
};

TEST_F(BitcoinMultisig, AnyTwoInTheKeysOrder) {
  EXPECT_EQ(sign({0, 1}), leaves({1}));
  EXPECT_EQ(sign({0, 2}), leaves({1}));
  EXPECT_EQ(sign({1, 2}), leaves({1}));
  EXPECT_EQ(sign({2, 1}), leaves({0}));
  EXPECT_EQ(sign({1, 1}), leaves({0}));
  EXPECT_EQ(sign({2, 1}, verify::nullfail), fails(nullfail));
  EXPECT_EQ(sign({1}), fails(invalid_stack_operation));
}

TEST_F(BitcoinMultisig, TheItemTooManyIsEmpty) {
  EXPECT_EQ(sign({0, 1}, verify::nulldummy, op_1), fails(sig_nulldummy));
  EXPECT_EQ(sign({0, 1}, verify::none, op_1), leaves({1}));
}

}  // namespace evaluation_test
}  // namespace asterism::bitcoin
