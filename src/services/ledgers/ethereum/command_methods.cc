#include "services/ledgers/ethereum/command_methods.h"

#include <algorithm>
#include <unordered_map>

#include "services/ledgers/ethereum/chain_dump.h"
#include "services/ledgers/ethereum/developer_chain.h"

namespace asterism::ledgers {
namespace {

using namespace command;
using Commands = std::vector<CommandKind>;

// Results.

json::value done(BytesView) { return true; }
json::value nothing(BytesView) { return {}; }
json::value zero(BytesView) { return json::value("0x0"); }
json::value hash(BytesView outcome) { return hex(outcome); }
json::value as_quantity(BytesView outcome) { return quantity(ByteReader(outcome).varint()); }
json::value as_seconds(BytesView outcome) { return static_cast<int64_t>(ByteReader(outcome).varint()); }
json::value was_there(BytesView outcome) { return outcome == BytesView("\1"); }

Commands set_account(RpcCall& call, const std::function<void(SetAccount&)>& change) {
  SetAccount set{.address = call.address(call.at(0))};
  change(set);
  return {set};
}

/// In parts that do not hold up other requests for long.
Commands mine(RpcCall& call, const json::value& count, uint64_t interval_s) {
  uint64_t blocks = count.is_null() ? 1 : call.small_number(count);
  if (blocks > blocks_asked_max)
    call.fail({.code = RpcError::refused, .message = fmt::format("at most {} blocks at a time", blocks_asked_max)});
  if (call.failure()) return {};
  Commands commands;
  if (blocks > 0 && interval_s > 0) {
    commands.emplace_back(Mine{});
    --blocks;
  }
  for (; blocks > 0; blocks -= std::min(blocks, DeveloperChain::blocks_at_once_max))
    commands.emplace_back(Mine{std::min(blocks, DeveloperChain::blocks_at_once_max), interval_s});
  return commands;
}

Commands mine_many(RpcCall& call) { return mine(call, call.at(0), call.has(1) ? call.small_number(call.at(1)) : 0); }

/// With a timestamp, or an object that has one and a number of blocks.
Commands mine_one(RpcCall& call) {
  const bool has_options = call.at(0).is_object();
  if (has_options) call.expect_members(call.at(0), "options", {"timestamp", "blocks"});
  const json::value& timestamp = has_options ? member(call.at(0), "timestamp") : call.at(0);
  const json::value& blocks = member(call.at(0), "blocks");
  Commands commands = mine(call, blocks, 0);
  if (!timestamp.is_null())
    commands.insert(commands.begin(), Configure{.next_timestamp = call.small_number(timestamp)});
  return commands;
}

/// Hardhat counts milliseconds, and takes a range. anvil counts seconds, and an interval ends its automatic mining.
Commands set_mining_interval(RpcCall& call) {
  const json::array* range = call.at(0).if_array();
  const uint64_t interval = call.small_number(range != nullptr && !range->empty() ? range->front() : call.at(0));
  if (!call.method().starts_with("anvil_") || interval == 0) return {Configure{.mining_interval_ms = interval}};
  if (interval > UINT32_MAX) call.invalid("the interval is too long");
  return {Configure{.mines_at_once = false, .mining_interval_ms = interval * 1000}};
}

/// None: the latest block, whichever that is.
std::optional<uint64_t> filter_bound(RpcCall& call, const char* name) {
  const json::value& which = member(call.at(0), name);
  if (which.is_null() || which == "latest" || which == "pending" || which == "safe" || which == "finalized")
    return std::nullopt;
  return which == "earliest" ? 0 : call.small_number(which);
}

Commands add_log_filter(RpcCall& call) {
  const auto first = filter_bound(call, "fromBlock"), last = filter_bound(call, "toBlock");
  const AddFilter add{{.criteria = call.criteria(call.at(0)), .first = first.value_or(UINT64_MAX), .last = last}};
  if (!member(call.at(0), "blockHash").is_null()) call.invalid("a filter has no blockHash: use eth_getLogs");
  if (first && last && *first > *last) call.invalid("invalid block range params: fromBlock is after toBlock");
  return {last ? CommandKind(AddFilterUntil{add}) : add};
}

Commands add_filter(RpcCall& call, FilterKind kind) {
  if (call.flag(call.at(0))) call.invalid("a filter gives hashes of transactions, not whole ones");
  return {AddFilter{{.kind = kind, .first = UINT64_MAX}}};
}

Commands submit(RpcCall& call) {
  Submit made{call.transaction(call.at(0))};
  if (const Hash* key = find_key(made.request.from, call.accounts())) made.key = *key;
  return {made};
}

Commands submit_unsigned(RpcCall& call) {
  const SubmitUnsigned made{{call.transaction(call.at(0))}};
  if (member(call.at(0), "from").is_null()) call.invalid("the transaction must name its sender in from");
  return {made};
}

Commands import_block(RpcCall& call) {
  Result<Block> block = decode_block(call.data(call.at(0)));
  if (block) return {Import{std::move(*block)}};
  call.invalid("the block is malformed: " + block.error().message);
  return {};
}

using Methods = std::unordered_map<std::string_view, CommandMethod>;

const Methods ethereum_methods = {
    {"eth_sendRawTransaction", {[](RpcCall& call) -> Commands { return {SendSigned{call.data(call.at(0))}}; }, hash}},
    {"eth_sendTransaction", {submit, hash}},
    {"eth_sendUnsignedTransaction", {submit_unsigned, hash}},
    {"asterism_importBlock", {import_block, was_there}},
    {"eth_newFilter", {add_log_filter, as_quantity}},
    {"eth_newBlockFilter", {[](RpcCall& call) { return add_filter(call, FilterKind::blocks); }, as_quantity, 0}},
    {"eth_newPendingTransactionFilter",
     {[](RpcCall& call) { return add_filter(call, FilterKind::transactions); }, as_quantity}},
    {"eth_uninstallFilter",
     {[](RpcCall& call) -> Commands { return {RemoveFilter{call.small_number(call.at(0))}}; }, was_there}},
};

/// Without their prefixes.
const Methods development_methods = {
    {"mine", {mine_many, done, 2}},
    {"snapshot", {[](RpcCall&) -> Commands { return {TakeWholeSnapshot{}}; }, as_quantity, 0}},
    {"revert", {[](RpcCall& call) -> Commands { return {RevertWhole{call.small_number(call.at(0))}}; }, was_there}},
    {"reset", {[](RpcCall&) -> Commands { return {Reset{}}; }, done}},
    {"increaseTime",
     {[](RpcCall& call) -> Commands {
        return {Configure{.later_by_s = static_cast<int64_t>(call.small_number(call.at(0)))}};
      },
      as_seconds}},
    {"setTime",
     {[](RpcCall& call) -> Commands {
        // Some clients write milliseconds.
        const uint64_t time = call.small_number(call.at(0));
        return {Configure{.time = time > 100'000'000'000 ? time / 1000 : time}};
      },
      as_seconds}},
    {"setNextBlockTimestamp",
     {[](RpcCall& call) -> Commands { return {Configure{.next_timestamp = call.small_number(call.at(0))}}; }, nothing}},
    {"setNextBlockBaseFeePerGas",
     {[](RpcCall& call) -> Commands { return {Configure{.next_base_fee = call.number(call.at(0))}}; }, done}},
    {"setPrevRandao",
     {[](RpcCall& call) -> Commands { return {Configure{.next_prev_randao = to_hash(call.number(call.at(0)))}}; },
      done}},
    {"setCoinbase",
     {[](RpcCall& call) -> Commands { return {Configure{.coinbase = call.address(call.at(0))}}; }, done}},
    {"setBlockGasLimit",
     {[](RpcCall& call) -> Commands { return {Configure{.gas_limit = call.small_number(call.at(0))}}; }, done}},
    {"setAutomine",
     {[](RpcCall& call) -> Commands { return {Configure{.mines_at_once = call.yes_or_no(call.at(0))}}; }, done}},
    {"setIntervalMining", {set_mining_interval, done}},
    {"impersonateAccount",
     {[](RpcCall& call) -> Commands { return {Configure{.impersonate = call.address(call.at(0))}}; }, done}},
    {"stopImpersonatingAccount",
     {[](RpcCall& call) -> Commands { return {Configure{.stop_impersonating = call.address(call.at(0))}}; }, done}},
    {"autoImpersonateAccount",
     {[](RpcCall& call) -> Commands { return {Configure{.impersonate_all = call.yes_or_no(call.at(0))}}; }, done}},
    {"loadState",
     {[](RpcCall& call) {
        const std::vector<Load> parts = read_dump(call);
        return Commands(parts.begin(), parts.end());
      },
      was_there}},
    {"dropTransaction", {[](RpcCall& call) -> Commands { return {Drop{call.hash(call.at(0))}}; }, was_there}},
    {"dropAllTransactions", {[](RpcCall&) -> Commands { return {DropAll{}}; }, nothing, 0}},
    {"rollback",
     {[](RpcCall& call) -> Commands { return {RollBack{call.has(0) ? call.small_number(call.at(0)) : 1}}; }, nothing}},
    {"setBlockTimestampInterval",
     {[](RpcCall& call) -> Commands { return {SetTimestampInterval{call.small_number(call.at(0))}}; }, nothing}},
    {"removeBlockTimestampInterval", {[](RpcCall&) -> Commands { return {SetTimestampInterval{}}; }, was_there, 0}},
    {"addBalance",
     {[](RpcCall& call) -> Commands { return {AddBalance{call.address(call.at(0)), call.number(call.at(1))}}; },
      nothing, 2}},
    {"setBalance",
     {[](RpcCall& call) { return set_account(call, [&](SetAccount& set) { set.balance = call.number(call.at(1)); }); },
      done, 2}},
    {"setNonce",
     {[](RpcCall& call) {
        return set_account(call, [&](SetAccount& set) { set.nonce = call.small_number(call.at(1)); });
      },
      done, 2}},
    {"setCode",
     {[](RpcCall& call) { return set_account(call, [&](SetAccount& set) { set.code = call.data(call.at(1)); }); }, done,
      2}},
    {"setStorageAt",
     {[](RpcCall& call) {
        return set_account(
            call, [&](SetAccount& set) { set.storage.emplace_back(call.number(call.at(1)), call.number(call.at(2))); });
      },
      done, 3}},
};

/// The name without its prefix; empty if it has none of them.
std::string_view development_name(std::string_view name) {
  for (const std::string_view prefix : {"evm_", "hardhat_", "anvil_", "tenderly_"})
    if (name.starts_with(prefix)) return name.substr(prefix.size());
  return {};
}

/// Of a command of `mine`. An interval of one second does not count, since hardhat's helpers always name it.
bool moves_clock(const CommandKind& command) {
  const Mine* blocks = std::get_if<Mine>(&command);
  return blocks == nullptr || blocks->interval_s > 1;
}

}  // namespace

std::optional<WantedFork> wanted_fork(RpcCall& call) {
  // anvil takes the members of `forking` without it, too.
  call.expect_members(call.at(0), "options", {"forking", "jsonRpcUrl", "blockNumber"});
  const bool is_bare = !member(call.at(0), "jsonRpcUrl").is_null() || !member(call.at(0), "blockNumber").is_null();
  const json::value& forking = is_bare ? call.at(0) : member(call.at(0), "forking");
  if (forking.is_null() || forking == false) return std::nullopt;
  call.expect_members(forking, "fork", {"jsonRpcUrl", "blockNumber"});
  WantedFork wanted;
  const json::value &url = member(forking, "jsonRpcUrl"), &block = member(forking, "blockNumber");
  if (!url.is_null() && !url.is_string()) call.invalid("jsonRpcUrl is a string");
  if (url.is_string()) wanted.url = url.get_string();
  if (!block.is_null()) wanted.block = call.small_number(block);
  return wanted;
}

const CommandMethod* find_command_method(std::string_view name) {
  static const CommandMethod evm_mine{mine_one, zero};
  if (name == "evm_mine") return &evm_mine;
  if (const auto found = ethereum_methods.find(name); found != ethereum_methods.end()) return &found->second;
  const auto found = development_methods.find(development_name(name));
  return found == development_methods.end() ? nullptr : &found->second;
}

bool changes_chain(std::string_view method) {
  if (method.ends_with("Filter")) return false;  // the chain's group keeps the filters of readers
  return find_command_method(method) != nullptr || method.starts_with("eth_send") || method.starts_with("eth_sign") ||
         method == "personal_sign";
}

bool rewrites_chain(std::string_view method, const json::value& parameters) {
  if (method == "asterism_setNetworkActive" || method == "eth_sendUnsignedTransaction" ||
      method == "asterism_importBlock")
    return true;
  const std::string_view name = development_name(method);
  if (name != "mine") return name != "snapshot" && development_methods.contains(name);
  RpcCall call(method, parameters);
  return std::ranges::any_of(find_command_method(method)->commands(call), moves_clock);
}

}  // namespace asterism::ledgers
