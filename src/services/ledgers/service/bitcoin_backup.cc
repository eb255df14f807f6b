#include "services/ledgers/service/bitcoin_backup.h"

#include "services/ledgers/bitcoin/rpc/server.h"
#include "services/ledgers/ledger_service_blocks.h"

namespace asterism::bitcoin {

namespace {

constexpr std::string_view pool_item = "pool";

/// Tells wallets apart without showing their seeds. Empty if there is no such wallet.
Result<Bytes> seed_digest(const OrderedMap& map, const std::string& wallet) {
  TRY(const std::optional<Bytes> seed, Wallets::stored_seed(map, wallet));
  return seed ? Bytes(sha256(*seed).view()) : Bytes();
}

Task<Status> save_wallet(const FrozenMap& map, std::string name, std::string node, BackupWriter& out) {
  const Bytes prefix = Wallets::prefix(name);
  std::vector<Bytes> records;
  CO_TRY_STATUS(map.scan(prefix, prefix + '\xff', [&](BytesView key, BytesView value) {
    records.push_back(BackupPair{.key = key.substr(prefix.size()), .value = value}.encode());
    return true;
  }));
  CO_TRY_STATUS(map.status());
  CO_TRY(const Bytes digest, seed_digest(map, name));
  CO_TRY_STATUS(co_await out.add(std::string(wallet_item) + name, digest));
  out.has_no_replica(to_hex(digest), fmt::format("wallet {} of {}", name, node));
  for (const Bytes& record : records) CO_TRY_STATUS(co_await out.add({}, record));
  co_return Status();
}

}  // namespace

Task<BackupPlan> BitcoinBackup::plan(Instant) {
  BackupPlan plan;
  // A node's first use wakes its neighbours.
  const Result<bool> is_used = co_await node_.was_used();
  ledgers::plan_each_node(context_.member, rpc::bitcoin_chain, is_used.value_or(true), plan);
  co_return plan;
}

Task<Status> BitcoinBackup::save(std::string, BackupWriter& out) {
  CO_TRY(const bool is_used, co_await node_.was_used());
  if (!is_used) co_return Status();
  CO_TRY_STATUS(co_await node_.open());
  const Blockchain& chain = node_.chain();
  if (chain.failure()) co_return fail(*chain.failure());
  // The wallets, the pool and the tip are of one moment.
  const std::unique_ptr<FrozenMap> map = node_.map().freeze();
  const std::vector<std::string> wallets = node_.wallets().stored();
  std::map<uint64_t, Bytes> pool;
  for (const auto& [id, entry] : chain.pool().entries()) pool[entry.sequence] = encode_transaction(entry.transaction);
  const auto encoded = [&chain](const Hash& id) -> Result<Bytes> {
    TRY(const auto block, chain.store().block(id));
    return encode_block(*block);
  };
  CO_TRY_STATUS(co_await ledgers::save_blocks(chain.tip(), encoded, out));

  if (!pool.empty()) CO_TRY_STATUS(co_await out.add(pool_item, {}));
  for (const auto& [sequence, transaction] : pool) CO_TRY_STATUS(co_await out.add({}, transaction));
  const std::string here = context_.member.cluster.name_of(context_.self);
  for (const std::string& name : wallets) CO_TRY_STATUS(co_await save_wallet(*map, name, here, out));
  co_return Status();
}

/// The first of NAME, NAME.HOME, NAME.HOME.HOME… that is free or has this wallet. Errors: already_exists.
Result<std::string> BitcoinBackup::name_for(const RestoreOrder& order, std::string name, BytesView seed) {
  for (; name.size() <= Wallets::name_bytes_max; name += "." + order.home) {
    TRY(const Bytes present, seed_digest(node_.map(), name));
    if (present == seed && !order.replace) return exists_already("the wallet " + name);
    if (present.empty() || present == seed) return name;
  }
  return fail(ErrorCode::too_large, "no name is left for the wallet {}", name);
}

Task<Status> BitcoinBackup::check(RestoreOrder order, BackupReader& heads) {
  CO_TRY_STATUS(co_await node_.open());
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    if (head->item == ledgers::blocks_item && node_.chain().tip().height > 0)
      co_return exists_already("a chain of Bitcoin");
    if (head->item.starts_with(wallet_item))
      CO_TRY_STATUS(name_for(order, head->item.substr(wallet_item.size()), head->value));
  }
}

Task<Status> BitcoinBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY_STATUS(co_await node_.open());
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return co_await node_.durable();
    if (head->item == ledgers::blocks_item) {
      CO_TRY_STATUS(co_await ledgers::restore_blocks(node_, decode_block, in));
    } else if (head->item == pool_item) {
      CO_TRY_STATUS(co_await restore_pool(in));
    } else if (head->item.starts_with(wallet_item)) {
      CO_TRY_STATUS(co_await restore_wallet(order, head->item.substr(wallet_item.size()), head->value, in));
    } else {
      co_return fail(ErrorCode::corrupt, "the backup has an unknown item {}", head->item);
    }
  }
}

Task<Status> BitcoinBackup::restore_pool(BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
    if (!content) co_return Status();
    CO_TRY(Transaction transaction, decode_transaction(*content));
    // The part of another node may have brought it, or a block that has it.
    (void)node_.chain().accept(std::move(transaction));
  }
}

Task<Status> BitcoinBackup::restore_wallet(RestoreOrder order, std::string name, Bytes seed, BackupReader& in) {
  std::vector<std::pair<Bytes, Bytes>> records;
  while (true) {
    CO_TRY(auto more, co_await read_pairs(in));
    if (more.empty()) break;
    std::ranges::move(more, std::back_inserter(records));
  }
  CO_TRY_STATUS(co_await node_.room());
  CO_TRY(const std::string chosen, name_for(order, name, seed));
  CO_TRY_STATUS(node_.wallets().put(chosen, records));
  const std::string here = context_.member.cluster.name_of(context_.self);
  if (chosen != name || here != order.home)
    in.note(fmt::format("the wallet {} of {} is the wallet {} of {} now", name, order.home, chosen, here));
  co_return Status();
}

}  // namespace asterism::bitcoin
