// The chains in a backup. The part "ethereum" is the developers' chain: one item, whose content is all keys of its map.
// Each node has a part "mined-NODE" with the blocks of Ethereum that it has mined or received, and Bitcoin's part.
#pragma once

#include "front/service/service_backup.h"
#include "services/ledgers/ethereum/mining/node.h"
#include "services/ledgers/ethereum/replicated_chain.h"

namespace asterism::ledgers {

class LedgerBackup final : public ServiceBackup {
 public:
  /// `miner`: null unless nodes mine. The arguments must outlive it.
  LedgerBackup(ServiceContext& context, ReplicatedChain& chain, mining::Node* miner, ServiceBackup& bitcoin)
      : context_(context), chain_(chain), miner_(miner), bitcoin_(bitcoin) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Task<Status> save_developers_chain(BackupWriter& out);
  Task<Status> save_mined_chain(BackupWriter& out);
  Task<Status> check_developers_chain();
  Task<Status> open_miner();

  ServiceContext& context_;
  ReplicatedChain& chain_;
  mining::Node* const miner_;
  ServiceBackup& bitcoin_;
};

}  // namespace asterism::ledgers
