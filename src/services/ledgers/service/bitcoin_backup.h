// Bitcoin in a backup: each node has a part "bitcoin-NODE", since its wallets are its own.
//
//   item           content
//   blocks         see ledger_service_blocks.h
//   pool           transactions, in the order in which they came
//   wallets/NAME   the wallet's keys behind Wallets::prefix(), with their values
#pragma once

#include "front/service/service.h"
#include "front/service/service_backup.h"
#include "services/ledgers/bitcoin/node.h"

namespace asterism::bitcoin {

inline constexpr std::string_view wallet_item = "wallets/";

class BitcoinBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  BitcoinBackup(ServiceContext& context, BitcoinNode& node) : context_(context), node_(node) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  /// Adds the blocks to the node's, so the branch with most work wins. A wallet never replaces one with other keys: it
  /// gets another name instead.
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Task<Status> restore_pool(BackupReader& in);
  Task<Status> restore_wallet(RestoreOrder order, std::string name, Bytes seed, BackupReader& in);
  Result<std::string> name_for(const RestoreOrder& order, std::string name, BytesView seed);

  ServiceContext& context_;
  BitcoinNode& node_;
};

}  // namespace asterism::bitcoin
