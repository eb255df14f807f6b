// One group of consumers that share partitions, by the classic protocol of Kafka's clients. Requests and time go in;
// answers, and what must be stored before they are given, come out. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "services/log/groups/assigned_member.h"
#include "services/log/groups/consumer_protocol.h"

namespace asterism::log {

/// What a group agreed on: the latest generation whose members were told what each of them reads. Without members: the
/// group is empty.
struct Generation {
  struct Member {
    std::string id;
    std::optional<std::string> instance_id;  // of a static member: it keeps its place while it starts anew
    std::string client_id, client_host;
    int32_t session_ms = 0, rebalance_ms = 0;
    std::vector<GroupProtocol> protocols;  // the preferred one first
    kafka::Blob assignment;
    void fields(auto& io) {
      io(id, instance_id, client_id, client_host, session_ms, rebalance_ms, protocols, assignment);
    }
    /// Takes the timeouts and protocols of the request.
    void update(std::string by_client, std::string by_host, JoinRequest request);
    /// Approximate size in memory; the encoding is smaller.
    size_t bytes() const;
  };
  int32_t number = 0;
  std::string protocol_type, protocol;
  std::string leader;  // empty after a conversion from an AssignedGroup: the members must join again
  std::vector<Member> members;
  void fields(auto& io) { io(number, protocol_type, protocol, leader, members); }
  /// Of all that it refers to.
  size_t bytes() const;
};

/// What steps of a group have brought. The answers, by their tickets, may be given once the rest is stored.
struct GroupOutput {
  std::vector<std::pair<uint64_t, JoinAnswer>> joined{};
  std::vector<std::pair<uint64_t, SyncAnswer>> synced{};
  std::vector<std::pair<uint64_t, MemberAnswer>> told{};
  std::optional<Generation> store{};
  std::optional<AssignedChange> assigned{};  // applies after `store`

  bool has_change() const { return store || assigned; }
  void append(GroupOutput later);
};

class ConsumerGroup {
 public:
  static constexpr size_t members_max = 1'000;
  /// Of the metadata that all members send with their protocols, and of their assignments.
  static constexpr size_t metadata_bytes_max = 4 << 20;
  static constexpr size_t protocols_max = 100;  // of a member
  /// Of a client id, an instance id, a protocol's name and the protocols' type, each. Ids of members are made of these.
  static constexpr size_t name_bytes_max = 1'024;
  static constexpr size_t id_bytes_max = 2 * name_bytes_max;  // of a member
  /// Clients from this version of JoinGroup on ask once for an id and join with it, so that a lost answer leaves no
  /// member behind.
  static constexpr int16_t asks_for_id_version = 4;
  static constexpr Duration shortest_session = 6s, longest_session = std::chrono::minutes(30);
  static constexpr Duration longest_rebalance = std::chrono::hours(1);
  /// The first generation begins when no new member has joined for a quarter of a second, and 3 s after the first
  /// member at the latest: one consumer starts soon, and ten that start together are one generation.
  static constexpr Duration first_quiet = 250ms, first_most = 3s;

  /// Goes on from what was stored: its members have one session timeout from now on to be heard of.
  ConsumerGroup(Generation stored, Instant now);

  struct Joining {
    uint64_t ticket = 0;  // the answer carries it
    int16_t version = 0;  // of the request
    std::string new_id;   // an unused id, for a member without one
    std::string client_id, client_host;
    TopicVisibility may_see{};  // needed for a MemberHeartbeat
  };
  /// What can be checked without a group.
  static LogError check_form(const Joining& by, const JoinRequest& request);
  void join(Instant now, const Joining& by, JoinRequest request);
  void sync(Instant now, uint64_t ticket, SyncRequest request);
  LogError heartbeat(Instant now, const MemberClaim& request);
  /// Returns the outcome for each member.
  std::vector<LogError> leave(Instant now, const std::vector<LeavingMember>& leaving);
  /// Whether the member that the request names may commit these offsets.
  LogError check_commit(Instant now, const CommitRequest& request);
  /// Time has passed. Needed at next_deadline(), which is never() for an empty group.
  void advance(Instant now);
  Instant next_deadline() const;

  /// What the calls since the last one have brought.
  GroupOutput take() { return std::exchange(output_, {}); }

  bool has_members() const { return !members_.empty(); }
  const std::string& protocol_type() const { return protocol_type_; }
  Generation generation() const;
  const char* state_name() const;
  GroupDescription describe() const;
  /// Whether a member wants to read the topic, as far as its protocol is that of consumers.
  bool subscribed(std::string_view topic) const;
  /// Approximate size in memory.
  size_t bytes() const;
  bool is_rebalancing() const { return state_ == State::joining || state_ == State::syncing; }
  /// Whether the request is of one of the members, or of a static member that takes the place of one.
  bool is_of_member(const JoinRequest& request) const { return member_of(request) != nullptr; }
  /// What bytes() would be if the request succeeded, about.
  size_t bytes_after(const Joining& by, const JoinRequest& request) const;
  size_t bytes_after(const SyncRequest& request) const;

 private:
  enum class State : uint8_t { empty, joining, syncing, stable };
  struct Member {
    Generation::Member said;
    std::optional<uint64_t> joining, syncing;  // tickets of requests that wait
    bool owes_sync = false;                    // it was told of the generation
    Instant expires;                           // unless it is heard of; not while it waits
    bool waits() const { return joining || syncing; }
  };

  LogError check_join(const JoinRequest& request) const;
  size_t metadata_bytes() const;
  const Member* member_of(const JoinRequest& request) const;
  Answer<Member*> find(const std::string& id, const std::optional<std::string>& instance);
  Answer<Member*> find_current(Instant now, const MemberClaim& claim);
  void add(Instant now, const Joining& by, std::string id, JoinRequest request);
  void join_again(Instant now, const Joining& by, Member& member, JoinRequest request);
  void take_place(Instant now, const Joining& by, const std::string& old_id, JoinRequest request);
  void assign(std::vector<SyncRequest::Assignment> assignments);
  void rebalance(Instant now);
  void form(Instant now);
  void remove(Instant now, const std::vector<std::string>& ids);
  std::string choose_protocol() const;
  Duration rebalance_timeout() const;
  static void touch(Instant now, Member& member);

  void answer_join(Instant now, uint64_t ticket, Member& member, bool skip_assignment = false);
  void refuse_join(uint64_t ticket, LogError error, const std::string& member_id);
  void answer_sync(Instant now, uint64_t ticket, Member& member);
  void refuse_sync(uint64_t ticket, LogError error);

  State state_ = State::empty;
  int32_t number_ = 0;
  std::string protocol_type_, protocol_, leader_;
  std::map<std::string, Member> members_;
  std::map<std::string, std::string> instances_;  // static members, by instance id
  std::map<std::string, Instant> expected_;       // ids that were given out, whose owners have yet to join with them
  Instant quiet_until_, join_end_, sync_end_;
  bool first_round_ = false;
  GroupOutput output_;
};

}  // namespace asterism::log
