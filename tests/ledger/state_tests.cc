// Runs the official state tests of Ethereum: GeneralStateTests of ethereum/tests and of ethereum/legacytests, and
// state_tests of execution-spec-tests. Their files stay outside this tree.
//
//   ledger_state_tests [--fork NAME] FOLDER-OR-FILE...
//
// Prints each case whose state root or logs differ, then a line for each fork. Ends with 1 where there was one.
#include "official_tests.h"

#include "services/ledgers/evm/execute.h"
#include "services/ledgers/evm/fees.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {
namespace {

BlockContext read_block(const json::object& test, std::string_view fork, Revision revision) {
  const json::object& env = test.at("env").as_object();
  BlockContext block{.number = small_number(env.at("currentNumber")),
                     .timestamp = small_number(env.at("currentTimestamp")),
                     .gas_limit = number(env.at("currentGasLimit")).saturated(),
                     .coinbase = fixed<Address>(env.at("currentCoinbase"))};
  if (revision >= Revision::london) block.base_fee = number_or(env, "currentBaseFee", 10);
  const bool random = revision >= Revision::paris && env.contains("currentRandom");
  block.prev_randao = number(env.at(random ? "currentRandom" : "currentDifficulty"));
  BlobSchedule schedule = blob_schedule(revision);
  if (const json::value* config = test.if_contains("config")) {
    block.chain_id = number_or(config->as_object(), "chainid", 1).limbs[0];
    const json::value* schedules = config->as_object().if_contains("blobSchedule");
    if (const json::value* own = schedules != nullptr ? schedules->as_object().if_contains(fork) : nullptr) {
      schedule.blobs_max = small_number(own->at("max"));
      schedule.update_fraction = small_number(own->at("baseFeeUpdateFraction"));
    }
  }
  block.blobs_max = schedule.blobs_max;
  if (revision >= Revision::cancun) {
    block.blob_base_fee = blob_base_fee(number_or(env, "currentExcessBlobGas", 0).limbs[0], schedule.update_fraction);
  }
  block.block_hash = [](uint64_t height) { return keccak256(std::to_string(height)); };
  return block;
}

std::vector<AccessListEntry> read_access_list(const json::value& list) {
  std::vector<AccessListEntry> entries;
  for (const json::value& item : list.as_array()) {
    AccessListEntry& entry = entries.emplace_back(fixed<Address>(item.at("address")));
    for (const json::value& key : item.at("storageKeys").as_array()) entry.keys.push_back(number(key));
  }
  return entries;
}

Authorization read_authorization(const json::value& item) {
  const json::object& fields = item.as_object();
  return {.chain_id = number(fields.at("chainId")),
          .address = fixed<Address>(fields.at("address")),
          .nonce = small_number(fields.at("nonce")),
          .y_parity = number(fields.at(fields.contains("yParity") ? "yParity" : "v")),
          .r = number(fields.at("r")),
          .s = number(fields.at("s"))};
}

Transaction read_transaction(const json::object& fields, const json::object& indexes) {
  const auto chosen = [&](std::string_view list, std::string_view index) -> const json::value& {
    return fields.at(list).as_array().at(indexes.at(index).to_number<size_t>());
  };
  Transaction transaction{.nonce = small_number(fields.at("nonce")),
                          .gas_limit = small_number(chosen("gasLimit", "gas")),
                          .value = number(chosen("value", "value")),
                          .data = bytes(chosen("data", "data"))};
  if (!text(fields.at("to")).empty()) transaction.to = fixed<Address>(fields.at("to"));
  if (fields.contains("accessLists") && !chosen("accessLists", "data").is_null()) {
    transaction.type = TransactionType::access_list;
    transaction.access_list = read_access_list(chosen("accessLists", "data"));
  }
  if (fields.contains("maxFeePerGas")) {
    transaction.type = TransactionType::dynamic_fee;
    transaction.max_fee_per_gas = number(fields.at("maxFeePerGas"));
    transaction.max_priority_fee_per_gas = number(fields.at("maxPriorityFeePerGas"));
  } else {
    transaction.max_fee_per_gas = transaction.max_priority_fee_per_gas = number(fields.at("gasPrice"));
  }
  if (fields.contains("maxFeePerBlobGas") || fields.contains("blobVersionedHashes")) {
    transaction.type = TransactionType::blob;
    transaction.max_fee_per_blob_gas = number_or(fields, "maxFeePerBlobGas", 0);
    for (const json::value& hash : fields.at("blobVersionedHashes").as_array()) {
      transaction.blob_hashes.push_back(fixed<Hash>(hash));
    }
  }
  if (fields.contains("authorizationList")) {
    transaction.type = TransactionType::set_code;
    for (const json::value& item : fields.at("authorizationList").as_array()) {
      transaction.authorizations.push_back(read_authorization(item));
    }
  }
  return transaction;
}

Hash hash_of(const std::vector<LogEntry>& logs) {
  Bytes entries, list;
  for (const LogEntry& log : logs) {
    Bytes topics, items;
    for (const Hash& topic : log.topics) rlp::write_bytes(topics, topic.view());
    rlp::write_bytes(items, log.address.view());
    rlp::write_list(items, topics);
    rlp::write_bytes(items, log.data);
    rlp::write_list(entries, items);
  }
  rlp::write_list(list, entries);
  return keccak256(list);
}

/// The tests' blocks give their producer a reward of zero.
void reward(TrieState& state, const Address& producer, Revision revision) {
  const std::optional<Account> account = state.account(producer);
  if (revision < Revision::spurious_dragon) {
    if (!account) state.apply({{producer, {.account = Account{}}}});
  } else if (account && account->is_empty()) {
    state.apply({{producer, {}}});
  }
}

class Runner {
 public:
  void run_file(const std::filesystem::path& path, std::string_view only_fork) {
    const std::optional<json::object> tests = read_tests(path);
    if (!tests) return tally.add_unreadable(path);
    for (const auto& [name, test] : *tests) {
      const json::value* post = test.is_object() ? test.as_object().if_contains("post") : nullptr;
      if (post == nullptr || !post->is_object()) continue;
      const TrieState before = read_state(test.at("pre").as_object());
      for (const auto& [fork, cases] : post->as_object()) {
        if (!forks.contains(fork) || (!only_fork.empty() && fork != only_fork)) continue;
        for (const json::value& expected : cases.as_array()) {
          const std::string difference = run_case(test.as_object(), before, fork, expected.as_object());
          tally.add(fork, difference.empty());
          if (difference.empty()) continue;
          std::cout << path.string() << " " << std::string_view(name) << " " << std::string_view(fork) << " "
                    << json::serialize(expected.at("indexes")) << ": " << difference << std::endl;
        }
      }
    }
  }

  Tally tally;

 private:
  /// What is wrong, or nothing.
  std::string run_case(const json::object& test, TrieState state, std::string_view fork, const json::object& expected) {
    const Revision revision = forks.at(fork);
    const BlockContext block = read_block(test, fork, revision);
    Result<Execution> result = fail(ErrorCode::invalid_argument, "the transaction cannot be written down");
    try {
      const json::object& fields = test.at("transaction").as_object();
      const Transaction transaction = read_transaction(fields, expected.at("indexes").as_object());
      const Address sender = sender_of_test(fields);
      result = execute(transaction, sender, state, block, revision, workspaces_);
      if (result) {
        const std::string difference = check_encoding(transaction, sender, expected);
        if (!difference.empty()) return difference;
      }
    } catch (const Unrepresentable&) {  // NOLINT(bugprone-empty-catch): such a transaction counts as refused
    }
    if (result) state.apply(result->changes);
    // Tests that state their configuration are newer, and have no block where the transaction is refused.
    if (result || !test.contains("config")) reward(state, block.coinbase, revision);
    const bool refusal_expected = expected.contains("expectException");
    if (refusal_expected == result.has_value()) {
      return result ? "accepted, but expected " + std::string(text(expected.at("expectException")))
                    : "refused: " + result.error().message;
    }
    if (hash_of(result ? result->logs : std::vector<LogEntry>{}) != fixed<Hash>(expected.at("logs"))) return "logs";
    if (state.root() == fixed<Hash>(expected.at("hash"))) return "";
    return result ? "state, after " + std::string(to_string(result->outcome)) + " and " +
                        std::to_string(result->gas_used) + " gas"
                  : "state, though refused";
  }

  static Address sender_of_test(const json::object& fields) {
    if (fields.contains("sender")) return fixed<Address>(fields.at("sender"));
    return address_of_key(fixed<Hash>(fields.at("secretKey"))).value();
  }

  /// The tests hold the signed transaction too: it must decode to the same one and name its sender.
  static std::string check_encoding(const Transaction& transaction, const Address& sender,
                                    const json::object& expected) {
    if (!expected.contains("txbytes")) return "";
    const Bytes encoded = bytes(expected.at("txbytes"));
    Result<Transaction> decoded = decode_transaction(encoded);
    if (!decoded) return "transaction does not decode: " + decoded.error().message;
    if (encode_transaction(*decoded) != encoded) return "transaction is encoded otherwise";
    if (sender_of(*decoded) != sender) return "sender";
    decoded->signature = {};
    decoded->chain_id = transaction.chain_id;
    return *decoded == transaction ? "" : "transaction";
  }

  Workspaces workspaces_;
};

}  // namespace
}  // namespace asterism::ledgers

int main(int argc, char** argv) {
  using namespace asterism::ledgers;
  std::vector<std::string> names(argv + 1, argv + argc);
  std::string fork;
  if (names.size() > 1 && names[0] == "--fork") {
    fork = names[1];
    names.erase(names.begin(), names.begin() + 2);
  }
  Runner runner;
  for (const std::filesystem::path& path : find_files(names)) runner.run_file(path, fork);
  return runner.tally.report() ? 0 : 1;
}
