// Where the other members are now, and which process counts as each of them (docs/internals/addresses.md).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "engine/cluster/member.h"
#include "engine/cluster/rpc.pb.h"

namespace asterism {

namespace defect {

/// A node admits every calling process as the member that the process claims to be.
inline constexpr Defect count_every_copy{"count_every_copy"};
/// A node does not note how far the logs of its peers have got.
inline constexpr Defect ignore_log_ends{"ignore_log_ends"};

inline constexpr Defect of_addresses[] = {count_every_copy, ignore_log_ends};

}  // namespace defect

/// Wraps the network `within`. A Member that uses the wrapper follows other members to new addresses, since its Rpc
/// then asks this object where to connect and whom to admit. Used by one core. Outlives the member.
class PeerDirectory final : public Network {
 public:
  static constexpr const char* file_name = "residences";

  PeerDirectory(Network& within, Executor& executor) : within_(within), executor_(executor), tasks_(executor) {}

  /// Begins a new life (one run) of the member, which must be open and not listen yet. Until then all callers are
  /// admitted. `seeds` includes the member; the others' hosts may be names, if the wrapped network resolves them.
  Task<void> begin(Member& member, const Seeds& seeds);
  /// Call this before the member is destroyed.
  void stop();
  /// Writes the known residences to disk. A failure is logged, and retried later.
  Task<void> save();
  /// Whether this node has admitted any other member since its disk was new.
  bool knows_others() const { return !known_.empty(); }
  /// Why the peers refuse this node as a copy; empty if they admit it.
  const std::string& refusal() const { return refusal_; }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override { return within_.listen(address); }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    within_.connect(address, std::move(done));
  }

  // For Rpc.

  /// Returns the address to try for `node` after `failures` failed attempts. `given` comes from Rpc::set_peer.
  std::optional<Address> route(NodeId node, const Address& given, uint32_t failures) const;
  /// Whether requests may be sent before the node has answered the HELLO. A node that has never told its residence may
  /// run a release that must not get them.
  bool admits_at_once(NodeId node, const Address& address) const {
    return !is_fenced() && known_.contains(node) && is_at_home(node, address);
  }
  /// Whether a peer has admitted another process as this member. This process then talks to no node.
  bool is_fenced() const { return executor_.now() < fenced_until_; }
  /// Adds this node's residence to a HELLO for that node.
  void introduce(rpc::Header& hello, NodeId to) const;
  /// Admits or refuses the HELLO of a node of this cluster. Errors: unauthorized for a copy; unavailable while the
  /// other nodes are asked about a new address, so that a retry may succeed.
  Status admit(const rpc::Header& hello);
  /// Adds the other nodes' addresses for an admitted caller. This lets two nodes that have both moved find each other.
  void add_hints(rpc::Header& hello) const;
  /// Takes note of the answer to a HELLO of this node.
  void note_answer(const rpc::Header& hello);
  /// Whether this node objects to the residence that a HELLO asks about.
  bool objects(const rpc::Header& question) const;
  /// Whether `life` still counts as the node. False once another life of the node has been admitted.
  bool counts(NodeId node, uint64_t life) const;
  /// Heartbeats carry the durable end of the write-ahead log: these return this node's, and record a peer's.
  uint64_t own_log_end() const;
  void note_log_end(NodeId node, uint64_t life, uint64_t log_end);

 private:
  struct Known {
    rpc::Acquaintance stored;
    bool is_fresh = false;  // admitted by this process
    std::optional<Instant> heard_at;
  };

  Task<rpc::Residences> load();
  Task<Status> write_file();
  Task<void> keep_saving();
  const rpc::Acquaintance& stored_of(NodeId node) const;
  bool is_at_home(NodeId node, const Address& address) const;
  std::vector<Address> addresses_of(NodeId node) const;
  std::vector<Address> witnesses_of_move(NodeId mover) const;
  bool is_foreign(const rpc::Header& hello) const;
  Status refuse(NodeId node, const rpc::Residence& claimed, std::string_view why);
  Task<Result<rpc::Header>> ask(Address to, rpc::Header question);
  Task<void> check_move(NodeId node, rpc::Residence claimed, std::vector<Address> witnesses);
  void accept(NodeId node, const rpc::Residence& claimed);

  Network& within_;
  Executor& executor_;
  Member* member_ = nullptr;  // between begin() and stop()
  rpc::Residence own_;
  bool has_moved_ = false;  // the address has changed since the previous life
  Instant shy_until_{0};    // see route()
  Instant fenced_until_{0};
  std::map<NodeId, Address> seeds_, hints_;
  std::map<NodeId, Known> known_;
  std::set<std::pair<NodeId, uint64_t>> checked_;  // the lives about which the others are being asked
  std::map<NodeId, uint64_t> refused_;             // by node, the life whose refusal was logged last
  std::string refusal_;
  bool was_admitted_ = false;
  bool has_unsaved_lives_ = false, has_unsaved_log_ends_ = false, is_saving_ = false;
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism
