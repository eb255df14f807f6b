// Runs the test vectors of Bitcoin Core: script_tests.json, sighash.json, tx_valid.json, tx_invalid.json and the folder
// taproot-ref, as btcsuite/btcd has them in txscript/data. Their files stay outside this tree.
//
//   ledger_bitcoin_tests FOLDER
//
// Prints each case that comes out otherwise, then a line for each file. Ends with 1 where there was one.
#include <boost/json.hpp>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <sstream>

#include "services/ledgers/bitcoin/interpreter.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

namespace json = boost::json;

const std::map<std::string_view, ScriptFlags> flag_names = {
    {"P2SH", verify::p2sh},
    {"STRICTENC", verify::strictenc},
    {"DERSIG", verify::dersig},
    {"LOW_S", verify::low_s},
    {"NULLDUMMY", verify::nulldummy},
    {"SIGPUSHONLY", verify::sigpushonly},
    {"MINIMALDATA", verify::minimaldata},
    {"DISCOURAGE_UPGRADABLE_NOPS", verify::discourage_upgradable_nops},
    {"CLEANSTACK", verify::cleanstack},
    {"CHECKLOCKTIMEVERIFY", verify::checklocktimeverify},
    {"CHECKSEQUENCEVERIFY", verify::checksequenceverify},
    {"WITNESS", verify::witness},
    {"DISCOURAGE_UPGRADABLE_WITNESS_PROGRAM", verify::discourage_upgradable_witness_program},
    {"MINIMALIF", verify::minimalif},
    {"NULLFAIL", verify::nullfail},
    {"WITNESS_PUBKEYTYPE", verify::witness_pubkeytype},
    {"CONST_SCRIPTCODE", verify::const_scriptcode},
    {"TAPROOT", verify::taproot},
};
constexpr ScriptFlags all_flags = verify::standard | verify::sigpushonly;

std::string_view text(const json::value& value) { return value.as_string(); }

Bytes unhex(std::string_view digits) {
  Bytes bytes;
  if (!from_hex(digits, bytes)) throw std::runtime_error("no hexadecimal digits: " + std::string(digits));
  return bytes;
}

ScriptFlags parse_flags(std::string_view names) {
  ScriptFlags flags = verify::none;
  std::istringstream list{std::string(names)};
  for (std::string name; std::getline(list, name, ',');) {
    if (name != "NONE" && !name.empty()) flags |= flag_names.at(name);
  }
  return flags;
}

/// Some rules mean nothing without others.
ScriptFlags with_needed(ScriptFlags flags) {
  if ((flags & (verify::cleanstack | verify::taproot)) != 0) flags |= verify::witness;
  if ((flags & verify::witness) != 0) flags |= verify::p2sh;
  return flags;
}

/// Words are numbers, 'texts' and opcodes; 0x begins bytes that stand as they are.
Bytes assemble(std::string_view source) {
  static const std::map<std::string, uint8_t> opcodes = [] {
    std::map<std::string, uint8_t> names;
    for (int opcode = op_nop; opcode <= op_checksigadd; ++opcode) {
      const std::string name(opcode_name(static_cast<uint8_t>(opcode)));
      names[name] = names[name.substr(3)] = static_cast<uint8_t>(opcode);
    }
    names["RESERVED"] = op_reserved;
    names["NOP2"] = op_checklocktimeverify;
    names["NOP3"] = op_checksequenceverify;
    return names;
  }();
  Bytes script;
  std::istringstream words{std::string(source)};
  for (std::string word; words >> word;) {
    if (word.starts_with("0x")) {
      script += unhex(word.substr(2));
    } else if (word.starts_with('\'')) {
      write_push(script, BytesView(word).substr(1, word.size() - 2));
    } else if (opcodes.contains(word)) {
      script.push_back(static_cast<char>(opcodes.at(word)));
    } else {
      write_push(script, static_cast<int64_t>(std::stoll(word)));
    }
  }
  return script;
}

json::array read_lines(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  const std::string content{std::istreambuf_iterator<char>(file), {}};
  return json::parse(content).as_array();
}

class Runner {
 public:
  void run(const std::filesystem::path& folder) {
    run_file(folder / "script_tests.json", [](const json::array& test) { return script_test(test); });
    run_file(folder / "sighash.json", [](const json::array& test) { return signature_hash_test(test); });
    run_file(folder / "tx_valid.json", [](const json::array& test) { return transaction_test(test, true); });
    run_file(folder / "tx_invalid.json", [](const json::array& test) { return transaction_test(test, false); });
    for (const auto& file : std::filesystem::directory_iterator(folder / "taproot-ref")) {
      std::ifstream stream(file.path());
      std::string content{std::istreambuf_iterator<char>(stream), {}};
      content.resize(content.rfind('}') + 1);
      const json::value test = json::parse(content);
      add("taproot-ref", taproot_test(test.as_object()), file.path().filename().string());
    }
  }

  int report() const {
    size_t failed = 0;
    for (const auto& [file, count] : counts_) {
      std::cout << file << ": " << count.passed << " passed, " << count.failed << " failed" << std::endl;
      failed += count.failed;
    }
    return failed == 0 && !counts_.empty() ? 0 : 1;
  }

 private:
  struct Count {
    size_t passed = 0, failed = 0;
  };

  void add(const std::string& file, const std::string& difference, const std::string& test) {
    ++(difference.empty() ? counts_[file].passed : counts_[file].failed);
    if (!difference.empty()) std::cout << file << ": " << difference << ": " << test.substr(0, 600) << std::endl;
  }

  /// Lines of one text are comments.
  template <class Test>
  void run_file(const std::filesystem::path& path, const Test& test) {
    for (const json::value& line : read_lines(path)) {
      if (line.as_array().size() > 1) add(path.filename(), test(line.as_array()), json::serialize(line));
    }
  }

  /// Fills in what the vectors leave to the runner: a script of Taproot, its proof, and the key that commits to it.
  static std::vector<Bytes> read_witness(const json::array& items, std::string& output_script) {
    const Hash internal_key =
        from_bytes<Hash>(unhex("50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0"));
    constexpr std::string_view script_mark = "#SCRIPT#", control_mark = "#CONTROLBLOCK#", key_mark = "#TAPROOTOUTPUT#";
    std::vector<Bytes> witness;
    TaprootKey key;
    for (const json::value& item : items) {
      if (!item.is_string()) break;  // the amount
      if (text(item).starts_with(script_mark)) {
        witness.push_back(assemble(text(item).substr(script_mark.size())));
        key = taproot_output_key(internal_key, tapleaf_hash(0xc0, witness.back())).value();
      } else if (text(item) == control_mark) {
        witness.emplace_back(1, static_cast<char>(0xc0 + (key.has_odd_y ? 1 : 0))).append(internal_key.view());
      } else {
        witness.push_back(unhex(text(item)));
      }
    }
    if (const size_t mark = output_script.find(key_mark); mark != std::string::npos) {
      output_script.replace(mark, key_mark.size(), "0x" + to_hex(key.x.view()));
    }
    return witness;
  }

  /// [[witness…, amount]?, input's script, output's script, flags, error, comment…]
  static std::string script_test(const json::array& test) {
    const bool with_witness = test[0].is_array();
    const size_t first = with_witness ? 1 : 0;
    std::string output_script(text(test.at(first + 1)));
    Transaction credit{.version = 1, .inputs = {{}}, .outputs = {{}}};
    credit.inputs[0].previous = no_output;
    credit.inputs[0].script.assign(2, static_cast<char>(op_0));
    Transaction spender{.version = 1, .inputs = {{}}, .outputs = {{}}};
    spender.inputs[0].script = assemble(text(test.at(first)));
    if (with_witness) {
      const json::array& items = test[0].as_array();
      credit.outputs[0].value = std::llround(items.back().to_number<double>() * coin);
      spender.inputs[0].witness = read_witness(items, output_script);
    }
    credit.outputs[0].script = assemble(output_script);
    spender.inputs[0].previous = {txid(credit), 0};
    spender.outputs[0].value = credit.outputs[0].value;
    const Spending spending(spender, credit.outputs);
    const std::string outcome(to_string(verify_input(spending, 0, with_needed(parse_flags(text(test.at(first + 2)))))));
    return outcome == text(test.at(first + 3)) ? "" : "the outcome is " + outcome;
  }

  /// [transaction, script, input, hash type, hash]
  static std::string signature_hash_test(const json::array& test) {
    const Bytes bytes = unhex(text(test.at(0)));
    const auto transaction = decode_transaction(bytes);
    if (!transaction) return "it does not decode";
    if (encode_transaction(*transaction) != bytes) return "it encodes to other bytes";
    const std::string hash =
        id_to_text(legacy_signature_hash(*transaction, test.at(2).to_number<size_t>(), unhex(text(test.at(1))),
                                         static_cast<uint32_t>(test.at(3).to_number<int64_t>())));
    return hash == text(test.at(4)) ? "" : "the hash is " + hash;
  }

  static bool all_inputs_pass(const Spending& spending, ScriptFlags flags) {
    for (size_t i = 0; i < spending.transaction().inputs.size(); ++i) {
      if (verify_input(spending, i, flags) != ScriptError::ok) return false;
    }
    return true;
  }

  /// [[[spent id, index, script, amount?]…], transaction, flags]. A valid one passes under all rules but these, and
  /// fails under each of them; an invalid one fails under these together, and passes without any of them.
  static std::string transaction_test(const json::array& test, bool is_valid) {
    const auto transaction = decode_transaction(unhex(text(test.at(1))));
    const bool is_bad = text(test.at(2)) == "BADTX";
    if (!transaction) return is_bad ? "" : "it does not decode";
    if (const Status status = check_transaction(*transaction); !status || is_bad) {
      return !status && is_bad ? "" : status ? "it passes by itself" : status.error().message;
    }
    std::map<std::string, Output> outputs;
    for (const json::value& item : test.at(0).as_array()) {
      const json::array& spent = item.as_array();
      const auto index = static_cast<uint32_t>(spent.at(1).to_number<int64_t>());
      outputs[std::string(text(spent.at(0))) + ":" + std::to_string(index)] = {
          .value = spent.size() > 3 ? spent[3].to_number<int64_t>() : 0, .script = assemble(text(spent.at(2)))};
    }
    std::vector<Output> spent;
    for (const Input& input : transaction->inputs) {
      spent.push_back(outputs.at(id_to_text(input.previous.transaction) + ":" + std::to_string(input.previous.index)));
    }
    const Spending spending(*transaction, spent);
    const ScriptFlags flags = parse_flags(text(test.at(2)));
    const ScriptFlags rules = is_valid ? all_flags & ~flags : with_needed(flags);
    if (all_inputs_pass(spending, rules) != is_valid) return is_valid ? "it fails" : "it passes";
    for (ScriptFlags flag = 1; flag <= flags; flag <<= 1) {
      if ((flags & flag) == 0) continue;
      const ScriptFlags others = rules ^ flag;
      if (is_valid && with_needed(others) != others) continue;  // the rule would be left out
      if (all_inputs_pass(spending, others) == is_valid) return "rule " + std::to_string(flag) + " makes no difference";
    }
    return "";
  }

  /// What succeeds does so under any of the rules too, and what fails does so under any more.
  static std::string taproot_test(const json::object& test) {
    auto transaction = decode_transaction(unhex(text(test.at("tx"))));
    if (!transaction) return "it does not decode";
    std::vector<Output> spent;
    for (const json::value& output : test.at("prevouts").as_array()) {
      const Bytes bytes = unhex(text(output));
      ByteReader in(bytes);
      Output& parsed = spent.emplace_back(Output{.value = static_cast<int64_t>(in.u64_le()), .script = {}});
      parsed.script = in.raw(read_size(in));
    }
    const auto index = test.at("index").to_number<size_t>();
    const ScriptFlags flags = parse_flags(text(test.at("flags")));
    const bool is_final = test.contains("final") && test.at("final").as_bool();
    for (const bool succeeds : {true, false}) {
      const json::value* spender = test.if_contains(succeeds ? "success" : "failure");
      if (spender == nullptr) continue;
      Input& input = transaction->inputs.at(index);
      input.script = unhex(text(spender->at("scriptSig")));
      input.witness.clear();
      for (const json::value& item : spender->at("witness").as_array()) input.witness.push_back(unhex(text(item)));
      const Spending spending(*transaction, spent);
      for (ScriptFlags tried = 0; tried <= verify::consensus; ++tried) {
        if ((tried & ~verify::consensus) != 0) continue;
        const bool is_known = succeeds ? is_final || (tried & ~flags) == 0 : (flags & ~tried) == 0;
        if (!is_known) continue;
        const ScriptError outcome = verify_input(spending, index, tried);
        if ((outcome == ScriptError::ok) != succeeds) {
          return std::string(text(test.at("comment"))) + " is " + std::string(to_string(outcome)) + " under " +
                 std::to_string(tried);
        }
      }
    }
    return "";
  }

  std::map<std::string, Count> counts_;
};

}  // namespace
}  // namespace asterism::bitcoin

int main(int count, char** arguments) {
  if (count != 2) {
    std::cerr << "usage: ledger_bitcoin_tests FOLDER" << std::endl;
    return 2;
  }
  asterism::bitcoin::Runner runner;
  runner.run(arguments[1]);
  return runner.report();
}
