// What changes the developers' chain. Each replica applies the same commands in the same order, so they say everything
// that replicas could see differently: the time above all.
#pragma once

#include "engine/cluster/feature_level.h"
#include "services/ledgers/ethereum/forked_state.h"

namespace asterism::ledgers {

/// As clients write a transaction that they do not sign: missing fields are filled in.
struct TransactionRequest {
  Address from{};
  std::optional<Address> to{};
  std::optional<uint64_t> nonce{};
  std::optional<uint64_t> gas{};
  std::optional<uint256> gas_price{};
  std::optional<uint256> max_fee_per_gas{};
  std::optional<uint256> max_priority_fee_per_gas{};
  uint256 value{};
  Bytes data{};
  std::optional<std::vector<AccessListEntry>> access_list{};
  // Only command::Submit stores these.
  std::optional<uint64_t> chain_id{};
  std::optional<TransactionType> type{};
  std::vector<Authorization> authorizations{};

  void fields(auto& io) {
    io(from, to, nonce, gas, gas_price, max_fee_per_gas, max_priority_fee_per_gas, value, data, access_list);
  }
};

namespace command {

// Outcomes are the hash of a transaction, a number as varint, or whether something was there as one byte.

/// How a chain begins that goes on after a block of another one.
struct Fork {
  uint64_t chain_id = 0;
  Hash hash{};         // of the block
  Block block{};       // what the next one depends on of its header
  Learned accounts{};  // those that every chain of developers has
  void fields(auto& io) { io(chain_id, hash, block, accounts); }
};
/// Begins the chain where that has not happened. One in which nothing has happened yet begins anew with a fork, or
/// with another Genesis.
struct Begin {
  std::optional<Fork> fork{};
  void fields(auto& io) { io(fork); }
};
/// A signed transaction. Outcome: its hash. Errors: invalid_argument, it has no place in any block.
struct SendSigned {
  Bytes transaction{};
  void fields(auto& io) { io(transaction); }
};
/// Submit in the logs of earlier releases: missing gas is the most that a transaction may have.
struct Send {
  TransactionRequest request{};
  void fields(auto& io) { io(request); }
};
/// For an account whose key the node holds, or that is impersonated. Outcome and errors: those of SendSigned.
struct Submit {
  TransactionRequest request{};
  std::optional<Hash> key{};  // the sender's, if the node holds it
  void fields(auto& io) { io(request, request.chain_id, request.type, request.authorizations, key); }
};
struct Mine {
  uint64_t blocks = 1;
  uint64_t interval_s = 0;  // between their timestamps; 0: as usual
  void fields(auto& io) { io(blocks, interval_s); }
};
/// Changes an account by hand, between two blocks.
struct SetAccount {
  Address address{};
  std::optional<uint256> balance{};
  std::optional<uint64_t> nonce{};
  std::optional<Bytes> code{};
  std::vector<std::pair<uint256, uint256>> storage{};
  void fields(auto& io) { io(address, balance, nonce, code, storage); }
};
/// Errors: invalid_argument where the sum is too large.
struct AddBalance {
  Address address{};
  uint256 amount{};
  void fields(auto& io) { io(address, amount); }
};
/// Sets the fields that are present. Outcome: by how much the chain's time is ahead, in seconds.
struct Configure {
  std::optional<bool> mines_at_once{};
  std::optional<uint64_t> mining_interval_ms{};
  std::optional<uint64_t> next_timestamp{};  // Errors: invalid_argument where that is before the latest block
  std::optional<uint64_t> time{};            // that it is now
  std::optional<int64_t> later_by_s{};
  std::optional<uint256> next_base_fee{};
  std::optional<Hash> next_prev_randao{};
  std::optional<Address> coinbase{};
  std::optional<uint64_t> gas_limit{};
  std::optional<Address> impersonate{};
  std::optional<Address> stop_impersonating{};
  std::optional<bool> impersonate_all{};
  void fields(auto& io) {
    io(mines_at_once, mining_interval_ms, next_timestamp, time, later_by_s, next_base_fee, next_prev_randao, coinbase,
       gas_limit, impersonate, stop_impersonating, impersonate_all);
  }
};
/// TakeWholeSnapshot in the logs of earlier releases: it keeps neither the head's hash nor the pool.
struct TakeSnapshot {
  void fields(auto&) {}
};
/// RevertWhole in the logs of earlier releases: it checks no block, and brings no transaction back.
struct Revert {
  uint64_t snapshot = 0;
  void fields(auto& io) { io(snapshot); }
};
/// The chain begins anew.
struct Reset {
  std::optional<Fork> fork{};
  void fields(auto& io) { io(fork); }
};
/// Forgets a transaction that waits. Outcome: whether it was there.
struct Drop {
  Hash transaction{};
  void fields(auto& io) { io(transaction); }
};
/// Outcome: its number.
struct AddFilter {
  Filter filter{};  // `next` is set to now
  void fields(auto& io) { io(filter.kind, filter.criteria, filter.next, filter.first); }
};
/// The same for a filter with a last block.
struct AddFilterUntil {
  AddFilter add{};
  void fields(auto& io) { io(add, add.filter.last); }
};
/// Outcome: whether the filter exists and stood at `from`.
struct AdvanceFilter {
  uint64_t filter = 0, from = 0, to = 0;
  void fields(auto& io) { io(filter, from, to); }
};
/// Outcome: whether it was there.
struct RemoveFilter {
  uint64_t filter = 0;
  void fields(auto& io) { io(filter); }
};
/// Records data fetched from the other chain at the fork with that block. No other command asks for it: one that needs
/// more than is known returns an Unknown.
struct Learn {
  Hash fork{};
  Learned learned{};
  void fields(auto& io) { io(fork, learned); }
};

/// Accounts of another chain, as they are there; a nonce never falls, since contracts have taken the addresses that
/// follow from lower ones. Then at most DeveloperChain::blocks_at_once_max empty blocks, until the latest has the
/// number `head`. The chain's clock is no earlier than `time_s`.
struct Load {
  std::vector<SetAccount> accounts{};
  uint64_t head = 0;
  uint64_t time_s = 0;
  void fields(auto& io) { io(accounts, head, time_s); }
};

/// Submit for any account, as if it were impersonated.
struct SubmitUnsigned {
  Submit submit{};
  void fields(auto& io) { io(submit); }
};
/// Forgets all transactions that wait.
struct DropAll {
  void fields(auto&) {}
};
/// Takes back the latest blocks with their transactions. Errors: invalid_argument where the chain has fewer.
struct RollBack {
  uint64_t blocks = 1;
  void fields(auto& io) { io(blocks); }
};
/// Outcome: whether there was an interval before. Errors: invalid_argument where it is too long.
struct SetTimestampInterval {
  std::optional<uint64_t> seconds{};  // none: timestamps follow the clock
  void fields(auto& io) { io(seconds); }
};

/// Runs a block of a chain that began with a GenesisFile, and appends it. Outcome: whether it was new. Errors:
/// invalid_argument.
struct Import {
  Block block{};
  void fields(auto& io) { io(block); }
};

/// Outcome: its number.
struct TakeWholeSnapshot {
  void fields(auto&) {}
};
/// Goes back to a snapshot's blocks and waiting transactions. The snapshot ends with all later ones. Outcome: false if
/// it is not there, or if a RollBack has cost it a block.
struct RevertWhole {
  uint64_t snapshot = 0;
  void fields(auto& io) { io(snapshot); }
};

}  // namespace command

/// What a genesis.json says beside the chain's id.
struct GenesisFile {
  Block first{};  // without its state root
  std::vector<command::SetAccount> accounts{};
  ForkSchedule schedule{};

  void fields(auto& io) { io(first, accounts, schedule); }
};

inline std::optional<Hash> hash_of(std::optional<GenesisFile> file) {
  return file ? std::optional(keccak256(encode_record(*file))) : std::nullopt;
}

struct Command {
  uint8_t version = 1;
  uint64_t now_ms = 0;
  std::variant<command::Begin, command::SendSigned, command::Send, command::Mine, command::SetAccount,
               command::Configure, command::TakeSnapshot, command::Revert, command::Reset, command::Drop,
               command::AddFilter, command::AdvanceFilter, command::RemoveFilter, command::Learn, command::Load,
               command::Submit, command::AddBalance, command::AddFilterUntil, command::SubmitUnsigned, command::DropAll,
               command::RollBack, command::SetTimestampInterval, command::Import, command::TakeWholeSnapshot,
               command::RevertWhole>
      what{};
  /// Also stores new addresses and keys (TrieState::write). False only in the logs of earlier releases.
  bool keeps_names = false;
  /// Used if the command begins the chain.
  std::optional<Genesis> genesis{};
  /// They hold from this command on.
  std::optional<DevelopmentRules> rules{};
  /// Used with `genesis`, in the place of the funded accounts and the usual first block.
  std::optional<GenesisFile> genesis_file{};
  /// The cluster's when the command was proposed; see replay.h.
  std::optional<FeatureLevel> level{};

  void fields(auto& io) {
    io(version, now_ms, what, keeps_names);
    io.appended(genesis, rules, genesis_file, level);
  }
};

inline constexpr size_t command_bytes_max = 256 << 10;

inline Bytes outcome_of(uint64_t number) {
  Bytes bytes;
  ByteWriter(bytes).varint(number);
  return bytes;
}
inline Bytes outcome_of(bool was_there) { return Bytes(1, was_there ? 1 : 0); }

}  // namespace asterism::ledgers
