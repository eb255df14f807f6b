#include "services/ledgers/service/ethereum_backup.h"

#include "services/ledgers/ledger_service_blocks.h"

namespace asterism::ledgers {

namespace {

constexpr const char *developers_part = "ethereum", *mined_part = "mined";

}  // namespace

Task<BackupPlan> LedgerBackup::plan(Instant deadline) {
  BackupPlan plan = co_await bitcoin_.plan(deadline);
  co_await plan_at_leader(context_.member, chain_.group().id(), developers_part, "the developers' chain", deadline,
                          plan);
  // The other nodes have the blocks of one that is down.
  if (miner_ != nullptr) plan_each_node(context_.member, mined_part, false, plan);
  co_return plan;
}

Task<Status> LedgerBackup::save(std::string part, BackupWriter& out) {
  if (part == developers_part) return save_developers_chain(out);
  if (part.starts_with(mined_part)) return save_mined_chain(out);
  return bitcoin_.save(std::move(part), out);
}

Task<Status> LedgerBackup::save_developers_chain(BackupWriter& out) {
  CO_TRY(const std::unique_ptr<FrozenMap> map, co_await chain_.group().freeze());
  // Asking for the chain's id creates it, and must not make later restores overwrite anything.
  if (chain_.replica_is_untouched()) co_return Status();
  CO_TRY_STATUS(co_await out.add(developers_part, {}));
  co_return co_await save_pairs(*map, {}, Bytes(group::StoredMachine::keys_end), out);
}

Task<Status> LedgerBackup::open_miner() {
  if (miner_ == nullptr)
    co_return fail(ErrorCode::invalid_argument, "a mined chain of Ethereum needs nodes that run with --mining work");
  co_return co_await miner_->open();
}

Task<Status> LedgerBackup::save_mined_chain(BackupWriter& out) {
  CO_TRY_STATUS(co_await open_miner());
  const auto encoded = [this](const Hash& id) -> Result<Bytes> {
    TRY(const auto block, miner_->chain().block(id));
    return encode_block(*block);
  };
  co_return co_await save_blocks(miner_->chain().tip(), encoded, out);
}

Task<Status> LedgerBackup::check_developers_chain() {
  CO_TRY(const bool untouched, co_await chain_.is_untouched());
  if (!untouched) co_return exists_already("a developers' chain of Ethereum");
  co_return Status();
}

Task<Status> LedgerBackup::check(RestoreOrder order, BackupReader& heads) {
  const bool is_mined = order.part.starts_with(mined_part);
  if (!is_mined && order.part != developers_part) co_return co_await bitcoin_.check(std::move(order), heads);
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  // The operator has chosen a wallet.
  if (!head) co_return Status();
  if (!is_mined) co_return co_await check_developers_chain();
  CO_TRY_STATUS(co_await open_miner());
  if (miner_->chain().tip().height > 0) co_return exists_already("a mined chain of Ethereum");
  co_return Status();
}

Task<Status> LedgerBackup::restore(RestoreOrder order, BackupReader& in) {
  const bool is_mined = order.part.starts_with(mined_part);
  if (!is_mined && order.part != developers_part) co_return co_await bitcoin_.restore(std::move(order), in);
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  if (is_mined) {
    CO_TRY_STATUS(co_await open_miner());
    CO_TRY_STATUS(co_await restore_blocks(*miner_, decode_block, in));
    co_return co_await miner_->durable();
  }
  if (!order.replace) CO_TRY_STATUS(co_await check_developers_chain());
  co_return co_await chain_.group().replace_map([&in] { return read_pairs(in); });
}

}  // namespace asterism::ledgers
