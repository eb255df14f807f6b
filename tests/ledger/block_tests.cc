// Runs the valid blocks of Ethereum's official blockchain tests: BlockchainTests of ethereum/legacytests and
// blockchain_tests of execution-spec-tests. Their files stay outside this tree.
//
//   ledger_block_tests FOLDER-OR-FILE...
//
// Each block must decode, encode to the same bytes, and do what its header says. Blocks that a test calls invalid are
// left out: most of them are for a chain to refuse. Prints each test that fails, then a line for each network.
#include "official_tests.h"

#include "services/ledgers/evm/execute_block.h"

namespace asterism::ledgers {
namespace {

/// The rules of a network at a block. A network's name is that of a fork, or like HomesteadToEIP150At5 and
/// ParisToShanghaiAtTime15k.
std::optional<std::string> fork_at(std::string_view network, const BlockHeader& header) {
  const size_t to = network.find("To"), at = network.find("At", to);
  if (to == std::string_view::npos || at == std::string_view::npos) return std::string(network);
  const std::string_view place = network.substr(at + 2);
  const bool later = place == "5" ? header.number >= 5 : header.timestamp >= 15'000;
  if (place != "5" && place != "Time15k") return std::nullopt;
  return std::string(later ? network.substr(to + 2, at - to - 2) : network.substr(0, to));
}

std::optional<BlockRules> rules_at(const json::object& test, const BlockHeader& header) {
  const std::optional<std::string> fork = fork_at(text(test.at("network")), header);
  if (!fork) return std::nullopt;
  BlockRules rules;
  // Forks that change nothing but the number of blobs (EIP-7892).
  const auto known = forks.find(fork->starts_with("BPO") ? "Osaka" : *fork);
  if (known == forks.end()) return std::nullopt;
  rules.revision = known->second;
  rules.blobs = blob_schedule(rules.revision);
  if (const json::value* config = test.if_contains("config")) {
    rules.chain_id = number_or(config->as_object(), "chainid", 1).limbs[0];
    const json::value* schedules = config->as_object().if_contains("blobSchedule");
    if (const json::value* own = schedules != nullptr ? schedules->as_object().if_contains(*fork) : nullptr) {
      rules.blobs = {small_number(own->at("max")), small_number(own->at("baseFeeUpdateFraction"))};
    }
  }
  return rules;
}

/// A block after which others may come.
struct Place {
  BlockHeader header;
  TrieState state;
};

class Runner {
 public:
  void run_file(const std::filesystem::path& path) {
    const std::optional<json::object> tests = read_tests(path);
    if (!tests) return tally.add_unreadable(path);
    for (const auto& [name, test] : *tests) {
      if (!test.is_object() || !test.as_object().contains("blocks")) continue;
      const std::optional<std::string> difference = run_test(test.as_object());
      if (!difference) continue;
      tally.add(text(test.at("network")), difference->empty());
      if (!difference->empty()) {
        std::cout << path.string() << " " << std::string_view(name) << ": " << *difference << std::endl;
      }
    }
  }

  Tally tally;

 private:
  /// What is wrong, or an empty text; nothing where the network is unknown.
  std::optional<std::string> run_test(const json::object& test) {
    std::map<Hash, Place> places;
    const Result<Block> genesis = decode_block(bytes(test.at("genesisRLP")));
    if (!genesis) return "genesis: " + genesis.error().message;
    const TrieState before = read_state(test.at("pre").as_object());
    if (before.root() != genesis->header.state_root) return "state of genesis";
    places.emplace(hash_of(genesis->header), Place{genesis->header, before});
    for (const json::value& expected : test.at("blocks").as_array()) {
      if (expected.as_object().contains("expectException") || !expected.as_object().contains("blockHeader")) continue;
      const Bytes encoded = bytes(expected.at("rlp"));
      const Result<Block> block = decode_block(encoded);
      if (!block) return "block: " + block.error().message;
      if (encode_block(*block) != encoded) return "block is encoded otherwise";
      const Hash hash = hash_of(block->header);
      if (hash != fixed<Hash>(expected.at("blockHeader").at("hash"))) return "hash of block";
      std::optional<BlockRules> rules = rules_at(test, block->header);
      if (!rules) return std::nullopt;
      const auto parent = places.find(block->header.parent_hash);
      if (parent == places.end()) return "parent of block";
      rules->block_hash = [&](uint64_t number) { return ancestor(places, block->header.parent_hash, number); };
      TrieState state = parent->second.state;
      const auto receipts = execute_block(*block, *rules, state, workspaces_);
      if (!receipts) return "block " + std::to_string(block->header.number) + ": " + receipts.error().message;
      places.emplace(hash, Place{block->header, std::move(state)});
    }
    return "";
  }

  static Hash ancestor(const std::map<Hash, Place>& places, Hash hash, uint64_t number) {
    while (places.at(hash).header.number > number) hash = places.at(hash).header.parent_hash;
    return hash;
  }

  Workspaces workspaces_;
};

}  // namespace
}  // namespace asterism::ledgers

int main(int argc, char** argv) {
  using namespace asterism::ledgers;
  Runner runner;
  for (const std::filesystem::path& path : find_files({argv + 1, argv + argc})) runner.run_file(path);
  return runner.tally.report() ? 0 : 1;
}
