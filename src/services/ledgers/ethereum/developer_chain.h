// The developers' chain: what each command does to it. Pure; the same on every replica.
#pragma once

#include "engine/storage/staged_map.h"
#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/command.h"

namespace asterism::ledgers {

/// By default each transaction gets a block of its own at once. One whose account lacks earlier transactions waits for
/// them. Used by one core.
class DeveloperChain {
 public:
  static constexpr uint64_t blocks_at_once_max = 256;    // of one command
  static constexpr uint64_t block_gas_max = 60'000'000;  // each replica's core runs a block in one go
  static constexpr uint64_t waiting_max = 1000;          // transactions
  static constexpr uint64_t snapshots_max = 10'000;      // then the oldest go
  static constexpr uint64_t blocks_regained_max = 1024;  // by a revert, after a rollback has taken them
  static constexpr size_t impersonated_max = 1000;

  /// Everything that it knows lies in the map, which must outlive it.
  explicit DeveloperChain(OrderedMap& map) : stored_(map), reader_(map_) {}

  /// The map has become another one.
  Status open();
  /// Errors: invalid_argument with words for the client, then nothing has changed; corrupt, io.
  Result<Attempt> apply(BytesView command);

  const ChainReader& reader() const { return reader_; }
  /// No command has changed the chain since it began.
  bool untouched() const;
  /// What contracts printed since this was last asked.
  std::vector<std::string> take_printed() { return std::exchange(printed_, {}); }

 private:
  Result<Bytes> run(const command::Begin& begin);
  Result<Bytes> run(const command::SendSigned& send);
  Result<Bytes> run(const command::Submit& submit);
  Result<Bytes> run(const command::AddBalance& add);
  Result<Bytes> run(const command::AddFilterUntil& until) { return run(until.add); }
  Result<Bytes> run(const command::Mine& mine);
  Result<Bytes> run(const command::SetAccount& change);
  Result<Bytes> run(const command::Configure& change);
  Result<Bytes> run(const command::Revert& revert);
  Result<Bytes> run(const command::Reset& reset);
  Result<Bytes> run(const command::Drop& drop);
  Result<Bytes> run(const command::AddFilter& add);
  Result<Bytes> run(const command::AdvanceFilter& advance);
  Result<Bytes> run(const command::RemoveFilter& remove);
  Result<Bytes> run(const command::Learn& learn);
  Result<Bytes> run(const command::Load& load);
  Result<Bytes> run(const command::SubmitUnsigned& submit) { return complete_and_take(submit.submit); }
  Result<Bytes> run(const command::Import& import);
  Result<Bytes> run(const command::DropAll& drop);
  Result<Bytes> run(const command::RollBack& roll_back);
  Result<Bytes> run(const command::SetTimestampInterval& interval);
  Status jump_in_interval(const command::Configure& to);
  Result<Bytes> run(const command::TakeWholeSnapshot& take);
  Result<Bytes> run(const command::RevertWhole& revert);
  // replay.cc
  Result<Bytes> run(const command::Send& send);
  Result<Bytes> run(const command::TakeSnapshot& take);

  void begin(const std::optional<command::Fork>& fork);
  MinedBlock begin_with_file(GenesisFile file);
  void begin_anew(const std::optional<command::Fork>& fork);
  void learn(const Hash& fork, const Learned& learned);
  Status check_sender(const Address& from, const Hash* key) const;
  Result<Bytes> complete_and_take(const command::Submit& submit);
  Result<Bytes> sign_and_take(Transaction transaction, const Address& from, const Hash* key);
  Result<Bytes> take(const Transaction& transaction, const Address& sender);
  Status check(const Transaction& transaction, const Address& sender, uint64_t nonce);
  Status wait(const Transaction& transaction, const Address& sender);
  void remove_waiting(uint64_t place);
  void mine_waiting(bool also_empty, BlockHeader header);
  void mine_ready();
  void store(BlockBuilder& builder) { store(builder.finish(), std::move(builder.printed())); }
  void store(MinedBlock mined, std::vector<std::string> printed);
  AccountChange change_for(const command::SetAccount& wanted);
  Bytes take_snapshot(std::optional<Hash> head_hash);
  bool has_blocks_of(const Snapshot& snapshot) const;
  void forget_departed(uint64_t from, uint64_t to, uint64_t returning_below = 0);
  void go_back(const ChainPosition& position, const Hash& root, uint64_t transactions_taken);
  void forget(char kind, uint64_t from, uint64_t to);
  void change(Bytes key, std::optional<Bytes> value) { changes_.push_back({std::move(key), std::move(value)}); }
  void write_state();
  void add_records(MinedBlock& mined, const std::vector<std::string>& printed);
  void commit();
  uint64_t now_s() const { return now_ms_ / 1000; }
  uint64_t latest_timestamp() const;

  OrderedMap& stored_;
  StagedMap map_{stored_};  // a command is staged until it is done
  ChainReader reader_;
  ChainSettings settings_;  // as the command leaves them
  TrieState state_;
  uint64_t state_opened_at_ = 0;  // loaded_bytes() of the reader
  Workspaces workspaces_;
  std::vector<OrderedMap::Change> changes_;
  std::vector<std::string> printed_;
  uint64_t now_ms_ = 0;                      // of the command
  bool keeps_names_ = false;                 // as it says
  std::optional<FeatureLevel> level_;        // likewise
  std::optional<Genesis> genesis_;           // likewise
  std::optional<GenesisFile> genesis_file_;  // likewise
};

}  // namespace asterism::ledgers
