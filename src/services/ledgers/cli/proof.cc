// asterism proof: since when a document has existed, by the developers' chain.
#include <CLI/CLI.hpp>

#include "engine/base/calendar.h"
#include "engine/runtime/real/files.h"
#include "front/command/command_neighbours.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/ledgers/bitcoin/hash.h"
#include "services/ledgers/cli/chain_access.h"
#include "services/ledgers/cli/commands.h"
#include "services/ledgers/evm/keccak.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr uint64_t document_bytes_max = 256 << 20;
constexpr uint64_t blocks_searched_at_once = 10'000;
/// Each block is a second later than the one before, so quick blocks take the chain's clock ahead.
constexpr int64_t clock_lead_tolerated_s = 600;
constexpr std::string_view event = "Document(bytes32)";

struct ProofOptions {
  std::string data = default_data_folder;
  std::string file;
  bool json = false;
};

struct Document {
  std::string file;
  ledgers::Hash hash{};  // SHA-256

  std::string sha256() const { return to_hex(hash.view()); }
};

/// Code that runs once, when its contract is made: it logs the event, and leaves an empty contract.
std::string code_for(const Document& document) {
  constexpr std::string_view push32 = "7f", push0 = "5f", log2 = "a2";
  return fmt::format("0x{}{}{}{}{}{}{}", push32, document.sha256(), push32, to_hex(ledgers::keccak256(event).view()),
                     push0, push0, log2);
}

/// The first event of the document; null where there is none.
Task<Result<json::value>> find(ChainAccess& chain, const Document& document) {
  const json::array topics{"0x" + to_hex(ledgers::keccak256(event).view()), "0x" + document.sha256()};
  CO_TRY(const json::value head, co_await chain.call("eth_blockNumber"));
  const uint64_t last = number_in(head).saturated();
  for (uint64_t from = 0; from <= last; from += blocks_searched_at_once) {
    const json::object filter{
        {"fromBlock", ledgers::to_string(ledgers::uint256(from))},
        {"toBlock", ledgers::to_string(ledgers::uint256(std::min(last, from + blocks_searched_at_once - 1)))},
        {"topics", topics}};
    CO_TRY(const json::value found, co_await chain.call("eth_getLogs", {filter}));
    if (!found.as_array().empty()) co_return found.as_array().front();
  }
  co_return json::value();
}

void print_proof(const Document& document, const json::value& found, bool as_json) {
  const auto number = static_cast<int64_t>(number_in(found.at("blockNumber")).saturated());
  const auto time_s = static_cast<int64_t>(number_in(found.at("blockTimestamp")).saturated());
  const std::string time = print_timestamp(time_s * 1000);
  if (const int64_t now_s = RealClock().wall_now().us / 1'000'000; time_s > now_s + clock_lead_tolerated_s)
    print_error(
        fmt::format("the block's time lies in the future, at {}: somebody has set the chain's clock ahead, so "
                    "the proof does not hold for today",
                    time));
  const std::string_view transaction = found.at("transactionHash").as_string();
  print_line(as_json ? JsonLine()
                           .text("file", document.file)
                           .text("sha256", document.sha256())
                           .number("block", number)
                           .text("time", time)
                           .text("transaction", transaction)
                           .str()
                     : fmt::format("{} existed at {}, in block {}\n  sha256       {}\n  transaction  {}",
                                   printable(document.file), time, number, document.sha256(), transaction));
}

Task<Status> create(ChainAccess& chain, Document document, bool as_json) {
  CO_TRY(json::value found, co_await find(chain, document));
  if (found.is_null()) {
    CO_TRY(const json::value accounts, co_await chain.call("eth_accounts"));
    CO_TRY(std::ignore, co_await chain.send({{"from", accounts.as_array().at(0)}, {"data", code_for(document)}}));
    CO_TRY(found, co_await find(chain, document));
  }
  if (found.is_null()) co_return fail(ErrorCode::unavailable, "the chain went back meanwhile: try again");
  print_proof(document, found, as_json);
  co_return Status();
}

Task<Status> verify(ChainAccess& chain, Document document, bool as_json) {
  CO_TRY(const json::value found, co_await find(chain, document));
  if (found.is_null())
    co_return fail(ErrorCode::not_found, "the chain does not know {}, as it is now: its SHA-256 is {}",
                   printable(document.file), document.sha256());
  print_proof(document, found, as_json);
  co_return Status();
}

/// A CID has the SHA-256 of its root block, which has those of all below it.
Result<Document> read_document(const std::string& file) {
  if (const auto hash_of_address = command_neighbours().hash_of_address; hash_of_address && !file_exists(file)) {
    TRY(const std::optional<Bytes> hash, hash_of_address(file));
    if (hash) return Document{.file = file, .hash = ledgers::from_bytes<ledgers::Hash>(*hash)};
  }
  TRY(const Bytes bytes, read_file(file, document_bytes_max));
  return Document{.file = file, .hash = bitcoin::sha256(bytes)};
}

}  // namespace

void add_proof(CLI::App& app, Chosen& chosen) {
  CLI::App* proof = app.add_subcommand("proof", "Prove since when a document has existed");
  proof->require_subcommand(1);
  proof->footer(
      "The document's SHA-256 goes to the developers' chain of the cluster; the document stays where it is. That "
      "proves\n"
      "to all who trust the cluster's operators that it existed, exactly as it is, when its block was made. They can "
      "set\n"
      "the chain's clock and reset it, so it proves nothing to others.\n\n"
      "  asterism proof create contract.pdf\n"
      "  asterism proof verify contract.pdf\n"
      "  asterism proof create $(asterism ipfs add -rnQ contracts)");
  const auto add = [&](const char* name, const char* help, Task<Status> (*run)(ChainAccess&, Document, bool)) {
    auto options = std::make_shared<ProofOptions>();
    CLI::App* command = proof->add_subcommand(name, help);
    command->add_option("file", options->file, "The document, of at most 256 MiB, or the CID of a file or a directory")
        ->required();
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print JSON");
    when_chosen(*command, chosen, [options, run]() -> Status {
      RealCore core;
      TRY(Document document, read_document(options->file));
      TRY(const auto access, ChainAccess::open(core, options->data));
      return run_task(core, run(*access, std::move(document), options->json)).value_or(Status());
    });
  };
  add("create", "Put the document's SHA-256 on the chain, unless it is there", create);
  add("verify", "Say since when the document exists; fail where the chain does not know it", verify);
}

}  // namespace asterism
