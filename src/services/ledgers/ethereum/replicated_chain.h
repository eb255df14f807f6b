// The developers' chain on one node: its replica, where the node has one, and the way to the group's leader, which
// answers for all.
#pragma once

#include <map>

#include "front/groups/service_group.h"
#include "front/service/service.h"
#include "services/ledgers/ethereum/developer_chain.h"
#include "services/ledgers/ethereum/genesis_file.h"
#include "services/ledgers/ethereum/served_chain.h"
#include "services/ledgers/ethereum/source_chain.h"

namespace asterism::ledgers {

inline constexpr const char* ledgers_folder = "ledgers";
inline constexpr const char* chain_scope = "chain/development";

/// Used by one core.
class ReplicatedChain final : public ServedChain {
 public:
  /// The context must outlive it.
  explicit ReplicatedChain(ServiceContext& context);
  ~ReplicatedChain() override;

  Task<Result<News>> news_since(News known) override;
  Task<std::vector<std::string>> verify(Instant deadline) { return group_.verify(deadline); }
  /// The settings choose a chain id, a base fee, a mnemonic or a genesis.json.
  bool has_genesis() const { return genesis_.has_value(); }

  ServiceGroup& group() { return group_; }
  /// Whether no command has changed the chain since it began. Errors: those of ServiceGroup::query.
  Task<Result<bool>> is_untouched();
  /// The same of this node's replica, which must exist.
  bool replica_is_untouched() const;

 private:
  class Replica;
  struct Question;

  Task<Result<Bytes>> ask(std::string method, Bytes parameters) override;
  Task<Result<Bytes>> propose(CommandKind what) override;
  Task<Status> prepare(std::vector<CommandKind>& commands, RpcCall& call) override;
  Task<Result<Bytes>> replicate(CommandKind what);
  Task<Result<Bytes>> propose_once(const CommandKind& what, Instant deadline);
  Command command_for(CommandKind what) const;

  // Where another chain is the beginning.
  Task<Status> learn(Unknown unknown, Instant deadline);
  Task<Result<std::optional<command::Fork>>> fork_for(RpcCall& reset);

  // On the leader.
  Task<Result<Bytes>> answer_as_leader(Bytes bytes);
  Task<std::unique_ptr<FrozenMap>> freeze(std::shared_ptr<Replica> replica);
  Task<Result<Bytes>> wait_for_news(std::shared_ptr<Replica> replica, News known);
  void changed(Replica& replica);
  Task<void> mine_at_intervals();
  uint64_t now_ms() const { return static_cast<uint64_t>(context_.clock.wall_now().us / 1000); }

  ServiceContext& context_;
  ServiceGroup group_;
  const std::optional<ParsedGenesis> genesis_json_;
  const std::optional<Hash> genesis_file_hash_;
  const std::optional<Genesis> genesis_;
  const DevelopmentRules rules_;
  std::unique_ptr<SourceChain> source_;  // null: the chain begins with nothing
  bool begun_ = false;                   // or there is neither a source nor a genesis
  bool warned_ = false;                  // that the chain did not begin as the settings say
  WaitQueue news_;
  bool mining_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism::ledgers
