// What the developers' chain stores, and under which keys. All integers in keys are big-endian, so that numbers are in
// order.
//
// Going back to an earlier block only changes Settings::position: records above it are overwritten when blocks are
// mined there again, and a record that names a block by hash is compared with the block.
#pragma once

#include "services/ledgers/ethereum/record.h"
#include "services/ledgers/evm/fees.h"

namespace asterism::ledgers {

inline constexpr uint64_t development_chain_id = 31337;

/// Where the chain is: what a snapshot keeps.
struct ChainPosition {
  uint64_t head = 0;                    // the latest block's number
  int64_t clock_offset_s = 0;           // of the chain's time from the cluster's
  std::optional<uint64_t> timestamp{};  // of the next block alone, as the two that follow
  std::optional<uint256> base_fee{};
  std::optional<Hash> prev_randao{};
  Address coinbase{};
  uint64_t gas_limit = 30'000'000;

  void fields(auto& io) { io(head, clock_offset_s, timestamp, base_fee, prev_randao, coinbase, gas_limit); }
};

/// The block of another chain after which this one goes on.
struct ForkPoint {
  uint64_t chain_id = 0;
  uint64_t block = 0;
  Hash hash{};  // of the block

  void fields(auto& io) { io(chain_id, block, hash); }
};

/// What the operator chose for the chain's beginning, where that is not the default.
struct Genesis {
  std::optional<uint64_t> chain_id{};
  std::optional<uint256> base_fee{};
  std::vector<Address> accounts{};  // that are funded

  bool operator==(const Genesis&) const = default;
  void fields(auto& io) { io(chain_id, base_fee, accounts); }
};

/// What commands say of the chain's rules. With them, blocks may share a timestamp.
struct DevelopmentRules {
  uint64_t code_bytes_max = usual_code_bytes_max;

  bool operator==(const DevelopmentRules&) const = default;
  void fields(auto& io) { io(code_bytes_max); }
};

/// One record that says everything that changes beside blocks and state.
struct ChainSettings {
  uint8_t version = 1;
  ChainPosition position{};
  bool mines_at_once = true;        // each transaction gets its block
  uint64_t mining_interval_ms = 0;  // 0: no blocks by themselves
  std::vector<Address> impersonated{};
  bool impersonates_all = false;
  bool prints = false;  // a contract may call console.log
  // Counted since the chain began, whatever is taken back.
  uint64_t blocks_mined = 0;
  uint64_t transactions_taken = 0;
  uint64_t next_snapshot = 1;
  uint64_t next_filter = 1;
  uint64_t waiting = 0;  // transactions that have no block yet
  std::optional<ForkPoint> fork{};
  std::optional<Genesis> genesis{};
  std::optional<DevelopmentRules> rules{};         // of the latest command that had any
  std::optional<Hash> genesis_file{};              // the hash of the GenesisFile that it began with
  std::optional<uint64_t> timestamp_interval_s{};  // between blocks, whatever the clock says
  /// transactions_taken at the latest TakeWholeSnapshot: a snapshot may need the waiting transactions below it.
  std::optional<uint64_t> taken_at_snapshot{};

  uint64_t chain_id() const {
    if (genesis && genesis->chain_id) return *genesis->chain_id;
    return fork ? fork->chain_id : development_chain_id;
  }
  void fields(auto& io) {
    io(version, position, mines_at_once, mining_interval_ms, impersonated, impersonates_all, prints, blocks_mined,
       transactions_taken, next_snapshot, next_filter, waiting, fork);
    io.appended(genesis, rules, genesis_file, timestamp_interval_s, taken_at_snapshot);
  }
};

/// Tells a chain that began anew from the one before.
struct ChainInstance {
  Hash id{};

  void fields(auto& io) { io(id); }
};

/// What an account of another chain had at the fork. Its code lies with those of this chain.
struct ForkedAccount {
  uint64_t nonce = 0;
  uint256 balance{};
  Hash code_hash = empty_keccak;

  void fields(auto& io) { io(nonce, balance, code_hash); }
};

/// What became of a transaction, beside what its receipt's encoding says.
struct TransactionOutcome {
  Address sender{};
  bool success = false;
  uint64_t gas_used = 0;
  uint256 gas_price{};
  std::optional<Address> created{};
  std::vector<LogEntry> logs{};

  void fields(auto& io) { io(sender, success, gas_used, gas_price, created, logs); }
};

/// The rules of imported blocks from a block and a time on.
struct Activation {
  uint64_t block = 0, time_s = 0;
  Revision revision = Revision::frontier;
  BlobSchedule blobs{};

  void fields(auto& io) { io(block, time_s, revision, blobs.blobs_max, blobs.update_fraction); }
};

/// In the order of their revisions. The first one holds from the beginning.
struct ForkSchedule {
  std::vector<Activation> activations{};

  void fields(auto& io) { io(activations); }
};

/// What an imported block has beside one that this chain built.
struct ImportedFacts {
  Activation rules{};
  std::vector<Hash> state_roots{};  // after each transaction, which receipts have before Byzantium

  void fields(auto& io) { io(rules, state_roots); }
};

struct MinedBlock {
  Hash hash{};
  Block block{};
  std::vector<TransactionOutcome> outcomes{};  // of its transactions, in their order
  std::optional<ImportedFacts> imported{};

  /// What the transaction's receipt has in the place of a status, in an imported block before Byzantium.
  std::optional<Hash> state_root_after(size_t transaction) const {
    if (!imported || transaction >= imported->state_roots.size()) return std::nullopt;
    return imported->state_roots[transaction];
  }
  void fields(auto& io) {
    io(hash, block, outcomes);
    io.appended(imported);
  }
};

struct TransactionPlace {
  uint64_t block = 0;
  uint64_t index = 0;

  void fields(auto& io) { io(block, index); }
};

/// A transaction without a block: its account's earlier ones are missing, or blocks are made on demand.
struct WaitingTransaction {
  Address sender{};
  Transaction transaction{};

  void fields(auto& io) { io(sender, transaction); }
};

/// A transaction that has left the pool, in which it was when a snapshot was taken.
struct DepartedTransaction {
  uint64_t place = 0;  // its number in the pool
  WaitingTransaction waiting{};

  void fields(auto& io) { io(place, waiting); }
};

/// What contracts printed in a block.
struct PrintedLines {
  std::vector<Bytes> lines{};

  void fields(auto& io) { io(lines); }
};

struct Snapshot {
  ChainPosition position{};
  Hash state_root{};
  uint64_t taken_ms = 0;
  uint64_t transactions_taken = 0;
  std::optional<Hash> head_hash{};  // of those of TakeWholeSnapshot

  void fields(auto& io) {
    io(position, state_root, taken_ms, transactions_taken);
    io.appended(head_hash);
  }
};

/// Which logs a client wants. Topics: for each place those that are welcome; none: any.
struct LogCriteria {
  std::vector<Address> addresses{};
  std::vector<std::vector<Hash>> topics{};

  void fields(auto& io) { io(addresses, topics); }
  bool match(const LogEntry& log) const;
  /// False where the block has none of these logs.
  bool may_match(const Bloom& bloom) const;
};

enum class FilterKind : uint8_t { logs = 0, blocks = 1, transactions = 2 };
struct Filter {
  FilterKind kind = FilterKind::logs;
  LogCriteria criteria{};
  uint64_t next = 0;   // block, or for transactions how many were taken, from which on its owner has heard nothing
  uint64_t first = 0;  // block, for requests for all of its logs; UINT64_MAX: the latest
  std::optional<uint64_t> last{};  // block

  void fields(auto& io) {
    io(kind, criteria, next, first);
    io.appended(last);
  }
};

/// Of a slot of another chain at the fork, or of a block's hash.
struct ForkedValue {
  uint256 value{};

  void fields(auto& io) { io(value); }
};

namespace key {

inline constexpr BytesView settings = "s", instance = "i", schedule = "g";
// Each kind of record has a letter. That of state roots, which few blocks have, is just before that of nodes, which are
// always there: a lookup of a missing one scans the deleted records behind it.
inline constexpr char block = 'b', block_of_hash = 'h', place_of_transaction = 't', bloom = 'l', state_root = 'm',
                      printed = 'c', node = 'n', waiting = 'p', taken = 'a', snapshot = 'u', filter = 'f', forked = 'o',
                      departed = 'd';

inline Bytes of(char kind, uint64_t number) {
  Bytes bytes(1, kind);
  ByteWriter(bytes).u64_be(number);
  return bytes;
}
inline Bytes of(char kind, const Hash& hash) { return Bytes(1, kind).append(hash.view()); }
/// `latest_snapshot`: when the transaction left the pool.
inline Bytes of_departed(uint64_t latest_snapshot, uint64_t place) {
  Bytes bytes = of(departed, latest_snapshot);
  ByteWriter(bytes).u64_be(place);
  return bytes;
}
// Of another chain at a fork, which its block names: an account, the value of one of its slots, and the hash of an
// earlier block.
inline Bytes of_forked(const Hash& fork, const Address& account) { return of(forked, fork).append(account.view()); }
inline Bytes of_forked(const Hash& fork, const Address& account, const uint256& slot) {
  return of_forked(fork, account).append(to_hash(slot).view());
}
inline Bytes of_forked(const Hash& fork, uint64_t number) {
  Bytes bytes = of(forked, fork);
  ByteWriter(bytes).u64_be(number);
  return bytes;
}
inline uint64_t number_in(BytesView key) { return load_big_endian<uint64_t>(key.data() + 1); }

}  // namespace key

}  // namespace asterism::ledgers
