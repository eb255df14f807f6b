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

/// A node takes every process that calls it for the member that it claims to be.
inline constexpr Defect count_every_copy{"count_every_copy"};
/// A node does not note how far the logs of its peers have got.
inline constexpr Defect ignore_log_ends{"ignore_log_ends"};

inline constexpr Defect of_addresses[] = {count_every_copy, ignore_log_ends};

}  // namespace defect

/// A network like the one within. A Member that gets it as its network follows members to other addresses, since its
/// Rpc then asks this object where to connect and whom to admit. Used by one core. Outlives the member.
class PeerDirectory final : public Network {
 public:
  static constexpr const char* file_name = "residences";

  PeerDirectory(Network& within, Executor& executor) : within_(within), executor_(executor), tasks_(executor) {}

  /// Begins a new life of the member, which is open and does not listen yet. Until then all callers are admitted.
  /// `seeds` has the member itself; the hosts of the others may be names, if the network within takes them.
  Task<void> begin(Member& member, const Seeds& seeds);
  /// Before the member is destroyed.
  void stop();
  /// Stores what is known. A failure is logged, and tried again later.
  Task<void> save();
  /// Whether another member has been admitted on this disk.
  bool knows_others() const { return !known_.empty(); }
  /// Why the nodes that this one reaches take it for a copy; empty if they admit it.
  const std::string& refusal() const { return refusal_; }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override { return within_.listen(address); }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    within_.connect(address, std::move(done));
  }

  // For Rpc.

  /// Where to look for the node after so many failed attempts. `given` is what Rpc::set_peer has said.
  std::optional<Address> route(NodeId node, const Address& given, uint32_t failures) const;
  /// Whether requests may be sent before the node has answered the HELLO. A node that has never told its residence may
  /// run a release that must not get them.
  bool admits_at_once(NodeId node, const Address& address) const {
    return !is_fenced() && known_.contains(node) && is_at_home(node, address);
  }
  /// Whether a peer has admitted another process as this member. This one then talks to no node.
  bool is_fenced() const { return executor_.now() < fenced_until_; }
  /// Adds this node's residence to a HELLO for that node.
  void introduce(rpc::Header& hello, NodeId to) const;
  /// Decides on the HELLO of a node of this cluster. Errors: unauthorized for a copy; unavailable while the other nodes
  /// are asked about a new address, so that a later attempt may succeed.
  Status admit(const rpc::Header& hello);
  /// Tells an admitted caller where this node has met the others. Two nodes that have both moved find each other so.
  void add_hints(rpc::Header& hello) const;
  /// Takes note of the answer to a HELLO of this node.
  void note_answer(const rpc::Header& hello);
  /// Whether this node objects to the residence that a HELLO asks about.
  bool objects(const rpc::Header& question) const;
  /// False once another life of the node has been admitted.
  bool counts(NodeId node, uint64_t life) const;
  /// What this node tells the others with its heartbeats, and what they have told.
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
  bool has_moved_ = false;  // since the life before
  Instant shy_until_{0};    // see route()
  Instant fenced_until_{0};
  std::map<NodeId, Address> seeds_, hints_;
  std::map<NodeId, Known> known_;
  std::set<std::pair<NodeId, uint64_t>> checked_;  // the lives about which the others are being asked
  std::map<NodeId, uint64_t> refused_;             // the life whose refusal was logged last
  std::string refusal_;
  bool was_admitted_ = false;
  bool has_unsaved_lives_ = false, has_unsaved_log_ends_ = false, is_saving_ = false;
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism
