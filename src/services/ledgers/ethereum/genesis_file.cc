#include "services/ledgers/ethereum/genesis_file.h"

#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/imported_blocks.h"
#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/settings.h"

namespace asterism::ledgers {
namespace {

struct NamedFork {
  std::string_view name;  // its key in `config` ends in Block or Time
  Revision revision;
};

constexpr NamedFork named_forks[] = {{"homestead", Revision::homestead},
                                     {"eip150", Revision::tangerine_whistle},
                                     {"eip158", Revision::spurious_dragon},
                                     {"byzantium", Revision::byzantium},
                                     {"constantinople", Revision::constantinople},
                                     {"petersburg", Revision::petersburg},
                                     {"istanbul", Revision::istanbul},
                                     {"berlin", Revision::berlin},
                                     {"london", Revision::london},
                                     {"shanghai", Revision::shanghai},
                                     {"cancun", Revision::cancun},
                                     {"prague", Revision::prague},
                                     {"osaka", Revision::osaka},
                                     {"bpo1", Revision::osaka},
                                     {"bpo2", Revision::osaka},
                                     {"bpo3", Revision::osaka},
                                     {"bpo4", Revision::osaka},
                                     {"bpo5", Revision::osaka}};

/// geth takes addresses and slots without 0x, too.
json::value with_0x(std::string_view digits) {
  return json::value((digits.starts_with("0x") ? "" : "0x") + Bytes(digits));
}

uint256 number_or(RpcCall& reader, const json::value& object, std::string_view name, const uint256& absent) {
  return member(object, name).is_null() ? absent : reader.number(member(object, name));
}

uint64_t small_number_or(RpcCall& reader, const json::value& object, std::string_view name, uint64_t absent) {
  return member(object, name).is_null() ? absent : reader.small_number(member(object, name));
}

ForkSchedule read_schedule(RpcCall& reader, const json::value& config) {
  ForkSchedule schedule{.activations = {Activation{}}};
  for (const auto& [name, revision] : named_forks) {
    const bool is_timed = revision >= Revision::shanghai;
    const json::value& when = member(config, fmt::format("{}{}", name, is_timed ? "Time" : "Block"));
    if (when.is_null()) continue;
    Activation next{.revision = revision, .blobs = blob_schedule(revision)};
    (is_timed ? next.time_s : next.block) = reader.small_number(when);
    const json::value& blobs = member(member(config, "blobSchedule"), name);
    next.blobs.blobs_max = small_number_or(reader, blobs, "max", next.blobs.blobs_max);
    next.blobs.update_fraction = small_number_or(reader, blobs, "baseFeeUpdateFraction", next.blobs.update_fraction);
    if (next.blobs.update_fraction == 0) reader.invalid("baseFeeUpdateFraction is 0");
    schedule.activations.push_back(next);
  }
  return schedule;
}

std::vector<command::SetAccount> read_allocation(RpcCall& reader, const json::value& allocation) {
  std::vector<command::SetAccount> accounts;
  for (const auto& [address, fields] : reader.map(allocation, "alloc")) {
    command::SetAccount account{.address = reader.address(with_0x(address)),
                                .balance = number_or(reader, fields, "balance", 0),
                                .nonce = small_number_or(reader, fields, "nonce", 0)};
    if (!member(fields, "code").is_null()) account.code = reader.data(member(fields, "code"));
    for (const auto& [slot, value] : reader.map(member(fields, "storage"), "storage")) {
      const uint256 stored = reader.number(value.is_string() ? with_0x(value.get_string()) : value);
      account.storage.emplace_back(reader.number(with_0x(slot)), stored);
    }
    accounts.push_back(std::move(account));
  }
  return accounts;
}

Block read_first_block(RpcCall& reader, const json::value& genesis, const ForkSchedule& schedule) {
  constexpr uint64_t usual_gas_limit = 4'712'388, usual_difficulty = 131'072;  // geth's
  const uint64_t gas_limit = small_number_or(reader, genesis, "gasLimit", 0);
  Block block =
      first_block({}, gas_limit != 0 ? gas_limit : usual_gas_limit, small_number_or(reader, genesis, "timestamp", 0),
                  number_or(reader, genesis, "baseFeePerGas", first_base_fee))
          .block;
  BlockHeader& header = block.header;
  header.difficulty = number_or(reader, genesis, "difficulty", usual_difficulty);
  header.gas_used = small_number_or(reader, genesis, "gasUsed", 0);
  header.parent_hash = to_hash(number_or(reader, genesis, "parentHash", 0));
  header.mix_hash = to_hash(number_or(reader, genesis, "mixHash", 0));
  header.excess_blob_gas = small_number_or(reader, genesis, "excessBlobGas", 0);
  header.blob_gas_used = small_number_or(reader, genesis, "blobGasUsed", 0);
  Bytes nonce;
  ByteWriter(nonce).u64_be(small_number_or(reader, genesis, "nonce", 0));
  header.nonce = from_bytes<FixedBytes<8>>(nonce);
  if (const json::value& coinbase = member(genesis, "coinbase"); !coinbase.is_null())
    header.coinbase = reader.address(coinbase);
  if (const json::value& extra = member(genesis, "extraData"); !extra.is_null() && extra != "")
    header.extra_data = reader.data(extra);
  if (small_number_or(reader, genesis, "number", 0) != 0) reader.invalid("the first block's number must be 0");

  const Revision revision = rules_of(header, schedule).revision;
  if (revision < Revision::london) header.base_fee.reset();
  if (revision < Revision::shanghai) {
    header.withdrawals_root.reset();
    block.withdrawals.reset();
  }
  if (revision < Revision::cancun) {
    header.blob_gas_used.reset();
    header.excess_blob_gas.reset();
    header.parent_beacon_block_root.reset();
  }
  if (revision < Revision::prague) header.requests_hash.reset();
  return block;
}

}  // namespace

Result<ParsedGenesis> parse_genesis(std::string_view text) {
  json::error_code malformed;
  const json::value genesis = json::parse(text, malformed);
  const json::value& config = member(genesis, "config");
  if (!config.is_object() || !member(genesis, "alloc").is_object())
    return fail(ErrorCode::invalid_argument, "a genesis.json is a JSON object with the objects config and alloc");
  RpcCall reader("genesis.json", {});
  ParsedGenesis parsed;
  if (const json::value& id = member(config, "chainId"); !id.is_null()) parsed.chain_id = reader.small_number(id);
  parsed.file.schedule = read_schedule(reader, config);
  parsed.file.accounts = read_allocation(reader, member(genesis, "alloc"));
  parsed.file.first = read_first_block(reader, genesis, parsed.file.schedule);
  if (reader.failure()) return fail(ErrorCode::invalid_argument, "{}", reader.failure()->message);
  if (parsed.chain_id.value_or(1) == 0 || parsed.chain_id.value_or(1) > ethereum_chain_id.most)
    return fail(ErrorCode::invalid_argument, "chainId must be from 1 to {}", ethereum_chain_id.most);
  const BlockHeader& header = parsed.file.first.header;
  TRY_STATUS(check_excess_blob_gas(header, rules_of(header, parsed.file.schedule)));
  return parsed;
}

Status check_genesis(std::string_view text) {
  TRY_STATUS(parse_genesis(text));
  return {};
}

}  // namespace asterism::ledgers
