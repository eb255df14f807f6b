// asterism chain: the developers' chain of the cluster.
#include <CLI/CLI.hpp>

#include "engine/base/gzip.h"
#include "engine/runtime/real/files.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/ledgers/cli/chain_access.h"
#include "services/ledgers/cli/commands.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism {
namespace {

namespace json = boost::json;
using ledgers::uint256;

constexpr uint64_t blocks_at_once = 1000;  // of logs

struct ChainOptions {
  std::string data = default_data_folder;
  bool json = false;
  std::string from = "0", to, value = "0", signature, file;
  std::vector<std::string> arguments;
  uint64_t blocks = 1, since = 0;
};

std::string text_of(const json::value& value) { return value.is_string() ? std::string(value.get_string()) : ""; }
int64_t count_in(const json::value& value) { return static_cast<int64_t>(number_in(value).saturated()); }

/// An address, or the number of a development account.
Task<Result<std::string>> find_account(ChainAccess& chain, std::string name) {
  if (name.starts_with("0x")) co_return name;
  CO_TRY(const json::value accounts, co_await chain.call("eth_accounts"));
  const auto index = ledgers::parse_uint256(name);
  const json::array& known = accounts.as_array();
  if (!index || *index >= known.size())
    co_return fail(ErrorCode::invalid_argument, "'{}' is neither an address nor 0 to {}", printable(name),
                   known.size() - 1);
  co_return text_of(known[index->saturated()]);
}

Task<Status> status(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(const json::value block, co_await chain.call("eth_getBlockByNumber", {"latest", false}));
  CO_TRY(const json::value id, co_await chain.call("eth_chainId"));
  CO_TRY(const json::value pool, co_await chain.call("txpool_status"));
  const int64_t waiting = count_in(pool.at("pending")) + count_in(pool.at("queued"));
  const int64_t number = count_in(block.at("number")), time = count_in(block.at("timestamp"));
  if (options.json) {
    print_line(JsonLine()
                   .number("chain_id", count_in(id))
                   .number("block", number)
                   .text("hash", text_of(block.at("hash")))
                   .text("state_root", text_of(block.at("stateRoot")))
                   .number("timestamp", time)
                   .number("waiting", waiting)
                   .str());
  } else {
    print_line(fmt::format("chain {}, block {} with {}, {} waiting\n  hash        {}\n  state root  {}", count_in(id),
                           number, plural(block.at("transactions").as_array().size(), "transaction"), waiting,
                           text_of(block.at("hash")), text_of(block.at("stateRoot"))));
  }
  co_return Status();
}

Task<Status> accounts(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(const json::value all, co_await chain.call("eth_accounts"));
  if (!options.json) print_line(dim(fmt::format("  {:>2}  {:42}  {}", "", "account", "ether")));
  int64_t index = 0;
  for (const json::value& account : all.as_array()) {
    CO_TRY(const json::value balance, co_await chain.call("eth_getBalance", {account, "latest"}));
    print_line(options.json
                   ? JsonLine().text("address", text_of(account)).text("wei", to_decimal(number_in(balance))).str()
                   : fmt::format("  {:>2}  {}  {}", index++, text_of(account), ether_text(number_in(balance))));
  }
  co_return Status();
}

Task<Status> tell(const json::object& receipt, const ChainOptions& options) {
  const bool success = receipt.at("status") == "0x1";
  const std::string contract = text_of(receipt.at("contractAddress"));
  if (options.json) {
    print_line(json::serialize(receipt));
  } else {
    print_line(fmt::format("transaction {} is in block {}, {} gas", text_of(receipt.at("transactionHash")),
                           count_in(receipt.at("blockNumber")), count_in(receipt.at("gasUsed"))));
    if (success && !contract.empty()) print_line(fmt::format("contract {}", contract));
  }
  co_return success ? Status() : fail(ErrorCode::invalid_argument, "the transaction was reverted");
}

/// A transaction of these options, with the gas that it needs.
Task<Result<json::object>> prepare(ChainAccess& chain, const ChainOptions& options, Bytes data) {
  CO_TRY(const std::string from, co_await find_account(chain, options.from));
  CO_TRY(const uint256 value, parse_amount(options.value));
  json::object transaction{{"from", from}, {"value", to_string(value)}, {"data", "0x" + to_hex(data)}};
  if (!options.to.empty()) {
    CO_TRY(transaction["to"], co_await find_account(chain, options.to));
  }
  co_return transaction;
}

/// The encoded arguments follow `data`, which is the code of a new contract or empty.
Task<Status> transact(ChainAccess& chain, const ChainOptions& options, Bytes data) {
  if (!options.signature.empty()) {
    CO_TRY(const Bytes arguments, ledgers::encode_call(options.signature, options.arguments));
    data += arguments;
  }
  CO_TRY(json::object transaction, co_await prepare(chain, options, std::move(data)));
  // Says why, where it would be reverted.
  CO_TRY(transaction["gas"], co_await chain.call("eth_estimateGas", {transaction}));
  CO_TRY(const json::object receipt, co_await chain.send(transaction));
  co_return co_await tell(receipt, options);
}

Task<Status> send(ChainAccess& chain, const ChainOptions& options) { return transact(chain, options, {}); }

constexpr uint64_t code_file_bytes_max = 64 << 20;  // compilers write much beside the code

/// Hexadecimal code, or what compilers write: an object with "bytecode", which solc nests once more.
Result<Bytes> read_code(const std::string& path) {
  TRY(std::string digits, read_file(path, code_file_bytes_max));
  json::error_code error;
  const json::value parsed = json::parse(digits, error);
  if (const json::object* artifact = parsed.if_object()) {
    const json::value* code = artifact->if_contains("bytecode");
    if (code != nullptr && code->is_object()) code = code->get_object().if_contains("object");
    digits = code != nullptr ? text_of(*code) : "";
  }
  digits.erase(digits.find_last_not_of(" \r\n\t") + 1);
  Bytes bytes;
  if (digits.empty() || !from_hex(std::string_view(digits).substr(digits.starts_with("0x") ? 2 : 0), bytes))
    return fail(ErrorCode::invalid_argument, "{} has no code: solc --bin and hardhat write some", printable(path));
  return bytes;
}

Task<Status> deploy(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(Bytes code, read_code(options.file));
  co_return co_await transact(chain, options, std::move(code));
}

Task<Status> call(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(Bytes data, ledgers::encode_call(options.signature, options.arguments));
  CO_TRY(const json::object question, co_await prepare(chain, options, std::move(data)));
  CO_TRY(const json::value answer, co_await chain.call("eth_call", {question, "latest"}));
  Bytes output;
  from_hex(text_of(answer).substr(2), output);
  CO_TRY(const std::vector<std::string> results, ledgers::decode_results(options.signature, output));
  if (results.empty()) print_line(text_of(answer));
  for (const std::string& result : results)
    print_line(options.json ? json::serialize(json::value(result)) : printable(result));
  co_return Status();
}

Task<Status> mine(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(std::ignore, co_await chain.call("hardhat_mine", {options.blocks}));
  co_return co_await status(chain, options);
}

constexpr uint64_t blocks_file_bytes_max = 256 << 20;

/// The file has blocks in RLP, one after the other, as geth's `export` writes them.
Task<Status> import_blocks(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(Bytes file, read_file(options.file, blocks_file_bytes_max));
  if (options.file.ends_with(".gz")) {
    CO_TRY(file, gunzip(file, blocks_file_bytes_max));
  }
  ProgressBar bar(!options.json);
  uint64_t count = 0;
  for (ledgers::rlp::Reader blocks(file); !blocks.at_end(); ++count) {
    const BytesView from = blocks.rest();
    blocks.list();
    if (blocks.failed())
      co_return fail(ErrorCode::invalid_argument, "{} has no block in RLP at byte {}", printable(options.file),
                     file.size() - from.size());
    const json::array parameters(1, json::value("0x" + to_hex(from.substr(0, from.size() - blocks.rest().size()))));
    CO_TRY(std::ignore, co_await chain.call("asterism_importBlock", parameters));
    bar.show(1 - static_cast<double>(blocks.rest().size()) / static_cast<double>(file.size()),
             plural(count + 1, "block"));
  }
  bar.clear();
  co_return co_await status(chain, options);
}

/// Events of contracts, and what they printed.
Task<Status> logs(ChainAccess& chain, const ChainOptions& options) {
  CO_TRY(const json::value head, co_await chain.call("eth_blockNumber"));
  const uint64_t last = number_in(head).saturated();
  for (uint64_t from = options.since; from <= last; from += blocks_at_once) {
    const json::value first(from), end(std::min(last, from + blocks_at_once - 1));
    CO_TRY(const json::value events,
           co_await chain.call("eth_getLogs", {json::object{{"fromBlock", first}, {"toBlock", end}}}));
    for (const json::value& event : events.as_array()) {
      std::string topics;
      for (const json::value& topic : event.at("topics").as_array()) topics += " " + text_of(topic);
      print_line(options.json ? json::serialize(event)
                              : fmt::format("block {}  {}{}  {}", count_in(event.at("blockNumber")),
                                            text_of(event.at("address")), topics, text_of(event.at("data"))));
    }
  }
  CO_TRY(const json::value printed, co_await chain.call("asterism_printedLines", {std::min(options.since, last)}));
  for (const json::value& block : printed.as_array()) {
    for (const json::value& line : block.at("lines").as_array())
      print_line(
          options.json
              ? JsonLine().number("block", count_in(block.at("blockNumber"))).text("printed", text_of(line)).str()
              : fmt::format("block {}  console.log: {}", count_in(block.at("blockNumber")), printable(text_of(line))));
  }
  co_return Status();
}

}  // namespace

void add_chain(CLI::App& app, Chosen& chosen) {
  CLI::App* chain = app.add_subcommand("chain", "The developers' chain, for Ethereum's clients");
  chain->require_subcommand(1);
  chain->footer(
      "Accounts are addresses, or 0 to 9 for those that have ether from the start.\n\n"
      "  asterism chain send 1 --value 1.5ether\n"
      "  asterism chain deploy Token.json 'constructor(uint256)' 1000000\n"
      "  asterism chain call 0x5FbD… 'balanceOf(address)(uint256)' 0xf39F…");
  const auto add = [&](const char* name, const char* help, Task<Status> (*run)(ChainAccess&, const ChainOptions&)) {
    auto options = std::make_shared<ChainOptions>();
    CLI::App* command = chain->add_subcommand(name, help);
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print JSON");
    when_chosen(*command, chosen, [options, run]() -> Status {
      RealCore core;
      TRY(const auto access, ChainAccess::open(core, options->data));
      return run_task(core, run(*access, *options)).value_or(Status());
    });
    return std::pair(command, options);
  };
  const auto add_call_options = [](CLI::App& command, ChainOptions& options) {
    command.add_option("signature", options.signature, "The function, such as transfer(address,uint256)");
    command.add_option("arguments", options.arguments, "Its arguments");
    command.add_option("--from", options.from, "The account that acts")->capture_default_str();
    command.add_option("--value", options.value, "The amount to send: 1.5ether, 20gwei, or wei")->capture_default_str();
  };
  add("status", "Show the latest block", status);
  add("accounts", "Show the accounts whose keys the nodes hold", accounts);
  const auto [sending, sent] = add("send", "Send ether, or call a function in a transaction", send);
  sending->add_option("to", sent->to, "The account or contract")->required();
  add_call_options(*sending, *sent);
  const auto [deploying, deployed] = add("deploy", "Make a contract", deploy);
  deploying->add_option("file", deployed->file, "Its code: hexadecimal, or the output of hardhat or solc")->required();
  add_call_options(*deploying, *deployed);
  const auto [calling, called] = add("call", "Ask a contract without a transaction", call);
  calling->add_option("to", called->to, "The contract")->required();
  add_call_options(*calling, *called);
  const auto [mining, mined] = add("mine", "Make blocks", mine);
  mining->add_option("blocks", mined->blocks, "How many")->capture_default_str()->check(CLI::Range(1, 100'000));
  const auto [importing, imported] = add("import", "Append exported blocks, after up --genesis", import_blocks);
  importing->add_option("file", imported->file, "Blocks in RLP, as geth export writes them; may end in .gz")
      ->required();
  const auto [listing, listed] = add("logs", "Show events of contracts, and what they print with console.log", logs);
  listing->add_option("--since", listed->since, "The first block")->capture_default_str();
}

}  // namespace asterism
