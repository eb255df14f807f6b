#include "services/ledgers/bitcoin/interpreter.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/bitcoin/test_transactions.h"

namespace asterism::bitcoin {
namespace interpreter_test {

using enum ScriptError;

const Hash private_key = sha256("a private key");
const Bytes public_key = compressed_public_key(private_key).value();
const Hash output_key = from_bytes<Hash>(public_key.substr(1));

Bytes opcodes(std::initializer_list<int> numbers) {
  Bytes script;
  for (const int number : numbers) script.push_back(static_cast<char>(number));
  return script;
}

Bytes program(int version, BytesView hash) {
  Bytes script;
  write_push(script, static_cast<int64_t>(version));
  write_push(script, hash);
  return script;
}

/// A transaction with one input, which spends an output with the given script.
struct Spender {
  explicit Spender(Bytes script) : spent{.value = 5 * coin, .script = std::move(script)} {
    transaction.inputs.resize(1);
    transaction.outputs.push_back({.value = 4 * coin, .script = opcodes({op_1})});
  }
  ScriptError verify(ScriptFlags flags = verify::consensus) const {
    return verify_input(Spending(transaction, {spent}), 0, flags);
  }
  std::vector<Bytes>& witness() { return transaction.inputs[0].witness; }

  Transaction transaction;
  Output spent;
};

TEST(BitcoinInterpreter, TheFirstPaymentWasAllowed) {
  Transaction payment = first_payment();
  const Output spent{.value = 50 * coin, .script = payment.outputs[1].script};
  EXPECT_EQ(verify_input(Spending(payment, {spent}), 0, verify::standard), ok);
  --payment.outputs[0].value;
  EXPECT_EQ(verify_input(Spending(payment, {spent}), 0, verify::consensus), eval_false);
  EXPECT_EQ(verify_input(Spending(payment, {spent}), 0, verify::standard), nullfail);
}

TEST(BitcoinInterpreter, AKeyHashOfSegwitSignsTheValue) {
  Spender spender(program(0, hash160(public_key).view()));
  Bytes script = opcodes({op_dup, op_hash160});
  write_push(script, hash160(public_key).view());
  script += opcodes({op_equalverify, op_checksig});
  const Hash digest = witness_signature_hash(Spending(spender.transaction, {spender.spent}), 0, script, sign_all);
  spender.witness() = {sign_ecdsa(private_key, digest).value() + '\1', public_key};
  EXPECT_EQ(spender.verify(verify::standard), ok);
  ++spender.spent.value;
  EXPECT_EQ(spender.verify(), eval_false);
  spender.transaction.inputs[0].script = opcodes({op_1});
  EXPECT_EQ(spender.verify(), witness_malleated);
  spender.transaction.inputs[0].script.clear();
  spender.witness().clear();
  EXPECT_EQ(spender.verify(), witness_program_mismatch);
  EXPECT_EQ(spender.verify(verify::p2sh), ok) << "before SegWit anyone could spend it";
}

TEST(BitcoinInterpreter, AKeyOfTaprootSignsTheAnnex) {
  Spender spender(program(1, output_key.view()));
  const Bytes annex = "\x50 annex";
  const TaprootContext context{.annex = sha256(static_cast<char>(annex.size()) + annex), .leaf = std::nullopt};
  const Spending spending(spender.transaction, {spender.spent});
  const Hash digest = taproot_signature_hash(spending, 0, sign_default, context).value();
  const Bytes signature = sign_schnorr(private_key, digest).value();
  spender.witness() = {signature, annex};
  EXPECT_EQ(spender.verify(), ok);
  spender.witness() = {signature};
  EXPECT_EQ(spender.verify(), schnorr_sig);
  spender.witness() = {signature + '\0', annex};
  EXPECT_EQ(spender.verify(), schnorr_sig_hashtype);
  spender.witness() = {signature.substr(1), annex};
  EXPECT_EQ(spender.verify(), schnorr_sig_size);
}

TEST(BitcoinInterpreter, AScriptOfTaprootCountsSignatures) {
  Bytes script = opcodes({op_0});
  write_push(script, output_key.view());
  script += opcodes({op_checksigadd, op_1, op_equal});
  const Hash leaf = tapleaf_hash(0xc0, script), sibling = sha256("another script");
  const TaprootKey key = taproot_output_key(output_key, tapbranch_hash(leaf, sibling)).value();
  Spender spender(program(1, key.x.view()));
  const Spending spending(spender.transaction, {spender.spent});
  const Hash digest = taproot_signature_hash(spending, 0, sign_default, {.annex = std::nullopt, .leaf = leaf}).value();
  Bytes control(1, static_cast<char>(0xc0 + (key.has_odd_y ? 1 : 0)));
  control.append(output_key.view()).append(sibling.view());
  spender.witness() = {sign_schnorr(private_key, digest).value(), script, control};
  EXPECT_EQ(spender.verify(verify::standard), ok);
  spender.witness()[0].clear();
  EXPECT_EQ(spender.verify(), eval_false);
  spender.witness()[2].back() ^= 1;
  EXPECT_EQ(spender.verify(), witness_program_mismatch);
  spender.witness()[2].pop_back();
  EXPECT_EQ(spender.verify(), taproot_wrong_control_size);
}

TEST(BitcoinInterpreter, AScriptsHashAsksForTheScript) {
  const Bytes script = opcodes({op_1add, op_2, op_equal});
  Bytes output = opcodes({op_hash160});
  write_push(output, hash160(script).view());
  Spender spender(output + opcodes({op_equal}));
  spender.transaction.inputs[0].script = opcodes({op_1});
  write_push(spender.transaction.inputs[0].script, script);
  EXPECT_EQ(spender.verify(), ok);
  spender.transaction.inputs[0].script[0] = static_cast<char>(op_2);
  EXPECT_EQ(spender.verify(), eval_false);
  EXPECT_EQ(spender.verify(verify::none), ok) << "before BIP 16 the hash was all";
}

TEST(BitcoinInterpreter, LocksWaitForTheirTime) {
  Spender spender(opcodes({op_16, op_checklocktimeverify}));
  spender.transaction.inputs[0].sequence = 0;
  spender.transaction.lock_time = 15;
  EXPECT_EQ(spender.verify(), unsatisfied_locktime);
  spender.transaction.lock_time = 16;
  EXPECT_EQ(spender.verify(), ok);
  spender.transaction.inputs[0].sequence = sequence_final;
  EXPECT_EQ(spender.verify(), unsatisfied_locktime);

  spender.spent.script = opcodes({op_16, op_checksequenceverify});
  spender.transaction.inputs[0].sequence = 15;
  EXPECT_EQ(spender.verify(), unsatisfied_locktime);
  spender.transaction.inputs[0].sequence = 16;
  EXPECT_EQ(spender.verify(), ok);
  spender.transaction.version = 1;
  EXPECT_EQ(spender.verify(), unsatisfied_locktime);
}

TEST(BitcoinInterpreter, ScriptsAreBounded) {
  const auto outcome = [](Bytes script) { return Spender(std::move(script)).verify(); };
  EXPECT_EQ(outcome(opcodes({op_1}) + Bytes(201, static_cast<char>(op_nop))), ok);
  EXPECT_EQ(outcome(opcodes({op_1}) + Bytes(202, static_cast<char>(op_nop))), op_count);
  EXPECT_EQ(outcome(Bytes(1000, static_cast<char>(op_1))), ok);
  EXPECT_EQ(outcome(Bytes(1001, static_cast<char>(op_1))), stack_size);
  EXPECT_EQ(outcome(Bytes(10'001, static_cast<char>(op_1))), script_size);
  Bytes push;
  write_push(push, Bytes(520, 'a'));
  EXPECT_EQ(outcome(push), ok);
  push.clear();
  write_push(push, Bytes(521, 'a'));
  EXPECT_EQ(outcome(push), push_size);
}

}  // namespace interpreter_test
}  // namespace asterism::bitcoin
