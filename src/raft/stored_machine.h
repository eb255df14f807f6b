// What state machines of services stand on: a map on disk, and commands that take effect once however often they are
// proposed.
#pragma once

#include <unordered_map>

#include "raft/host.h"
#include "raft/stored_map.h"

namespace asterism::raft {

/// Names one intention of a client.
struct CommandId {
  uint64_t high = 0, low = 0;
  bool operator==(const CommandId&) const = default;
};

class StoredMachine : public StateMachine {
 public:
  /// Outcomes are known for so many entries. Later retries must not be proposed (cluster/group_client.h).
  static constexpr uint64_t outcomes_kept = 10'000;

  /// The store must outlive it.
  StoredMachine(StateStore& store, ShardId group) : map_(store, group) {}

  /// The payload of an entry.
  static Bytes encode(CommandId id, BytesView command);

  Result<Bytes> apply(const Entry& entry) final;
  Bytes snapshot() const final { return {}; }
  Status restore(BytesView) final;
  StoredMap* stored_map() final { return &map_; }

 protected:
  /// Does what the command says, the same on every replica. After an error nothing may have changed.
  virtual Result<Bytes> take(const Entry& entry, BytesView command) = 0;
  /// The map is another one: whatever is kept of it in memory must be read anew. Errors: corrupt, io.
  virtual Status load() { return {}; }

  /// Keys that begin with ff are this class's own.
  StoredMap map_;

 private:
  struct Hash {
    size_t operator()(const CommandId& id) const { return id.high ^ id.low; }
  };
  /// The latest commands, each in the place of an older one. Their outcomes are in the map.
  struct Taken {
    std::vector<CommandId> ids;
    std::unordered_map<CommandId, uint16_t, Hash> places;
  };
  Status load_taken();
  void put_taken(uint16_t place, CommandId id);

  std::optional<Taken> taken_;  // read when it is first needed
};

}  // namespace asterism::raft
