// What is stored of the consumer groups of one coordinator: offsets, and the generations that they agreed on. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/storage/ordered_map.h"
#include "services/log/groups/consumer_group.h"

namespace asterism::log {

struct GroupOffset {
  kafka::Uuid topic;
  int32_t partition = 0;
  int64_t offset = -1;  // that is read next; below 0: none, unless `negative`
  int32_t leader_epoch = -1;
  std::string metadata;   // the client's own text
  bool negative = false;  // the client committed an offset below 0
  /// Only in a share group: it names this value, whose `offset` and `metadata` are those of a SharePartition.
  int64_t revision = 0;
  void fields(auto& io) {
    io(topic, partition, offset, leader_epoch, metadata);
    io.tagged([&](auto&& field) {
      if (negative || kafka::decodes(io)) field(0, negative);
      if (revision != 0 || kafka::decodes(io)) field(1, revision);
    });
  }
  /// What it counts against limits: about its size in memory. The encoding is smaller.
  size_t bytes() const;
};

inline int64_t new_revision(uint64_t random) { return static_cast<int64_t>(random | 1); }

/// What a partition's leader asks the coordinator of a share group.
struct ShareExchange {
  std::string group;
  GroupPartition place;
  int64_t replaced = 0;  // the revision that must be stored; 0: none
  int64_t revision = 0;  // of the new value; 0: it only reads
  int64_t start = 0;
  std::string pending{};
  void fields(auto& io) { io(group, place, replaced, revision, start, pending); }
};

/// What a producer's transaction does with a group.
struct TransactionStep {
  /// The numbers are stored.
  enum class Kind : int8_t { hold = 0, commit = 1, abort = 2 };
  Kind kind = Kind::hold;  // hold: the change's offsets wait for one of the others
  int64_t producer = 0;
  int64_t number = 0;  // of the transaction; it rises
  void fields(auto& io) { io(kind, producer, number); }
};

/// One step of one group, as it is stored.
struct GroupChange {
  std::string group;
  int64_t at_ms = 0;                           // since the epoch
  bool ends = false;                           // nothing stays, unless it has changed since then
  std::vector<Generation> generation;          // one, where it is a new one
  std::vector<GroupOffset> offsets;            // those without an offset are forgotten
  std::vector<TransactionStep> transaction{};  // one, or none
  std::vector<AssignedChange> assigned{};      // one, or none; applies after `generation`
  /// One, or none. With one, the change has one offset, and no effect unless StoredGroups::may_replace().
  std::vector<int64_t> replaced{};
  void fields(auto& io) {
    io(group, at_ms, ends, generation, offsets);
    io.tagged([&](auto&& field) {
      if (!transaction.empty() || kafka::decodes(io)) field(0, transaction);
      if (!assigned.empty() || kafka::decodes(io)) field(1, assigned);
      if (!replaced.empty() || kafka::decodes(io)) field(2, replaced);
    });
  }
  /// By how much it may make what is stored grow.
  size_t bytes() const;
  Bytes encode();
};

/// Keeps nothing in memory. Errors of all calls: corrupt, and those of the map.
class StoredGroups {
 public:
  using Place = std::pair<kafka::Uuid, int32_t>;  // topic and partition
  /// What groups count against limits: about their size in memory once they are read.
  struct Sizes {
    int64_t group_bytes = 0;  // ids and generations
    int64_t offset_bytes = 0;
    void fields(auto& io) { io(group_bytes, offset_bytes); }
  };
  /// A group without its members and offsets. It exists while it has either.
  struct Group {
    std::string id;
    int64_t changed_ms = 0;
    Generation generation;  // its list of members is empty
    bool has_members = false;
    Sizes sizes;
    int32_t transactions = 0;  // that hold offsets
    /// By the broker. Then `generation` has the epoch and the assignor, and each member is a record of its own.
    bool is_assigned = false;
    int32_t assigned_members = 0;
    bool is_share() const { return is_assigned && generation.protocol == share_assignor; }
    void fields(auto& io) {
      io(id, changed_ms, generation, has_members, sizes);
      io.tagged([&](auto&& field) {
        if (transactions != 0 || kafka::decodes(io)) field(0, transactions);
        if (is_assigned || kafka::decodes(io)) field(1, is_assigned);
        if (assigned_members != 0 || kafka::decodes(io)) field(2, assigned_members);
      });
    }
  };
  /// Offsets that are committed if a transaction is.
  struct Held {
    int64_t producer = 0, number = 0;
    std::vector<GroupOffset> offsets;
    void fields(auto& io) { io(producer, number, offsets); }
  };

  /// Is told of each committed offset that apply() writes or deletes, unless it is a share group's.
  using OffsetWatcher = std::function<void(const std::string& id, Place place)>;

  /// The map must outlive it.
  explicit StoredGroups(
      OrderedMap& map, OffsetWatcher watcher = [](const std::string&, Place) {})
      : map_(map), watcher_(std::move(watcher)) {}

  /// Takes time by the offsets that it changes or deletes. A malformed change has no effect; after an error of the map
  /// a part of the change may have.
  Status apply(BytesView change);

  Result<std::optional<Group>> find(std::string_view id) const;
  /// In the order of their ids, beginning at `from`.
  Result<std::vector<Group>> groups(std::string_view from, size_t most) const;
  /// Reads no other group, and no offset.
  Result<std::vector<std::string>> ids_with_members() const;
  /// With its members, unless the broker assigns. An empty one where there is no such group.
  Result<Generation> generation(std::string_view id) const;
  Result<std::vector<AssignedMember>> assigned_members(std::string_view id) const;
  /// Of any group.
  Result<bool> has_assigned_members() const;
  Result<std::optional<GroupOffset>> offset(std::string_view id, Place place) const;
  /// Whether it is a share group that has this revision at the place. Only one with members gets a further place.
  Result<bool> may_replace(const std::optional<Group>& group, Place place, int64_t revision) const;
  /// In the order of their places, beginning at `from`.
  Result<std::vector<GroupOffset>> offsets(std::string_view id, Place from = {}, size_t most = SIZE_MAX) const;
  /// Those whose offsets transactions hold.
  Result<std::set<Place>> held_places(const Group& group) const;
  /// Of all groups together.
  Result<Sizes> sizes() const;

  /// Reads the snapshot of an earlier release, which kept the groups in memory. The map must be empty.
  Status import_blob(BytesView blob);

 private:
  Status apply(GroupChange change);
  Status set_generation(Group& group, Generation generation);
  Status set_assigned(Group& group, AssignedChange change);
  Status set_member(Group& group, std::string_view member_id, std::optional<Bytes> record);
  Status remove_assigned(const Group& group);
  Status set_offset(Group& group, GroupOffset offset);
  Status set_offsets(Group& group, std::vector<GroupOffset> offsets);
  Status apply_step(Group& group, const TransactionStep& step, std::vector<GroupOffset> offsets);
  Result<std::vector<Held>> all_held(const Group& group) const;
  Status replace_held(Group& group, const Held& before, Held after);
  Status remove(const Group& group);
  Status resize(Sizes before, Sizes after);

  OrderedMap& map_;
  const OffsetWatcher watcher_;
};

}  // namespace asterism::log
