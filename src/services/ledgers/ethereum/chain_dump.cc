#include "services/ledgers/ethereum/chain_dump.h"

#include <algorithm>

#include "engine/base/gzip.h"
#include "services/ledgers/ethereum/chain_json.h"
#include "services/ledgers/ethereum/command_methods.h"
#include "services/ledgers/ethereum/developer_chain.h"

namespace asterism::ledgers {
namespace {

constexpr size_t account_bytes = 200, slot_bytes = 140;  // of JSON, beside code
constexpr uint64_t least_blob_gas_price = 1;

void refuse_call(RpcCall& call, std::string why) { call.fail({.code = RpcError::refused, .message = std::move(why)}); }

std::string text(BytesView bytes) { return "0x" + to_hex(bytes); }

/// What contracts see of the block, as anvil's virtual machine names it.
json::object environment_of(const BlockHeader& header) {
  return {{"number", quantity(header.number)},
          {"beneficiary", hex(header.coinbase)},
          {"timestamp", quantity(header.timestamp)},
          {"gas_limit", header.gas_limit},
          {"basefee", header.base_fee.value_or(0).saturated()},
          {"difficulty", quantity(header.difficulty)},
          {"prevrandao", hex(header.mix_hash)},
          {"blob_excess_gas_and_price", {{"excess_blob_gas", 0}, {"blob_gasprice", least_blob_gas_price}}}};
}

json::object accounts_of(Query& query) {
  const TrieState state = query.chain.state(query.chain.head());
  json::object accounts;
  json::object* storage = nullptr;  // of the latest account
  size_t bytes = 0;
  const auto name = [&](const Hash& hash) {
    const std::optional<Bytes> known = query.chain.name_of(hash);
    if (!known)
      refuse_call(query.call,
                  "the chain has accounts or slots whose addresses it does not know: hardhat_reset begins anew");
    return text(known.value_or(Bytes()));
  };
  const auto has_room = [&] {
    if (bytes > dump_bytes_max)
      refuse_call(query.call, fmt::format("the state is larger than {} MiB", dump_bytes_max >> 20));
    return !query.failed();
  };
  state.each(
      [&](const Hash& address, const Account& account) {
        const Bytes code = account.code_hash == empty_keccak ? Bytes() : Bytes(state.code(account.code_hash)->bytes());
        bytes += account_bytes + 2 * code.size();
        json::value& added = accounts[name(address)];
        added = {{"nonce", account.nonce},
                 {"balance", quantity(account.balance)},
                 {"code", hex(code)},
                 {"storage", json::object{}}};
        storage = &added.at("storage").as_object();
        return has_room();
      },
      [&](const Hash& slot, const uint256& value) {
        bytes += slot_bytes;
        (*storage)[name(slot)] = hex(to_hash(value));
        return has_room();
      });
  return accounts;
}

}  // namespace

json::value dump_state(Query& query) {
  const MinedBlock latest = query.chain.block(query.chain.head()).value_or(MinedBlock{});
  json::object accounts = accounts_of(query);
  if (query.failed()) return {};
  // anvil wants to know the block that it goes on from, and hashes its header itself.
  const json::object dump{{"block", environment_of(latest.block.header)},
                          {"accounts", std::move(accounts)},
                          {"best_block_number", latest.block.header.number},
                          {"blocks", json::array{{{"header", header_to_json(latest.block.header, latest.hash)},
                                                  {"transactions", json::array{}},
                                                  {"ommers", json::array{}}}}},
                          {"transactions", json::array{}},
                          {"historical_states", nullptr}};
  return hex(gzip(json::serialize(dump)));
}

std::vector<command::Load> read_dump(RpcCall& call) {
  const Result<Bytes> unpacked = gunzip(call.data(call.at(0)), dump_bytes_max);
  json::error_code error;
  const json::value dump = unpacked ? json::parse(*unpacked, error) : json::value();
  const json::object* accounts = member(dump, "accounts").if_object();
  if (!unpacked && unpacked.error().code == ErrorCode::too_large)
    refuse_call(call, fmt::format("the state is larger than {} MiB", dump_bytes_max >> 20));
  if (accounts == nullptr) refuse_call(call, "no state of a chain as anvil_dumpState gives it");
  if (call.failure()) return {};

  constexpr size_t room = command_bytes_max - (16 << 10);
  std::vector<command::Load> parts(1);
  size_t size = 0;
  const auto part_for = [&](size_t bytes) -> command::Load& {
    if (size > 0 && size + bytes > room) {
      parts.emplace_back();
      size = 0;
    }
    size += bytes;
    return parts.back();
  };
  for (const auto& [key, fields] : *accounts) {
    const Address address = call.address(json::value(key));
    Bytes code = call.data(member(fields, "code"));
    if (code.size() > room) refuse_call(call, fmt::format("the code of {} is too large", std::string_view(key)));
    part_for(account_bytes + code.size())
        .accounts.push_back({.address = address,
                             .balance = call.number(member(fields, "balance")),
                             .nonce = call.small_number(member(fields, "nonce")),
                             .code = std::move(code)});
    const json::object* storage = member(fields, "storage").if_object();
    for (const auto& [slot, value] : storage != nullptr ? *storage : json::object{}) {
      std::vector<command::SetAccount>& part = part_for(slot_bytes).accounts;
      if (part.empty()) part.push_back({.address = address});
      part.back().storage.emplace_back(call.number(json::value(slot)), call.number(value));
    }
  }
  const json::value& block = member(dump, "block");
  if (block.is_null()) return parts;
  const uint64_t number = call.small_number(member(block, "number"));
  parts.push_back({.time_s = call.small_number(member(block, "timestamp"))});
  // A chain that began from the main network's is millions of blocks ahead: that stays so.
  for (uint64_t made = 0; number <= blocks_asked_max && made < number; made += DeveloperChain::blocks_at_once_max)
    parts.push_back({.head = number});
  return parts;
}

}  // namespace asterism::ledgers
