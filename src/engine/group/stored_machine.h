// What state machines of services stand on: a map on disk, and commands that take effect once however often they are
// proposed.
#pragma once

#include <unordered_map>

#include "engine/group/state_machine.h"
#include "engine/group/stored_map.h"

namespace asterism::group {

/// Names one intention of a client.
struct CommandId {
  uint64_t high = 0, low = 0;
  bool operator==(const CommandId&) const = default;
};

/// A command that StoredMachine applies itself: it puts keys from a backup into the map.
///
/// To replace the whole map: `begin`, `clear` until its outcome is empty, any number of `put`, and `end`, all with one
/// token. Meanwhile the machine gets no command. A later `begin` takes over. A `put` with the token 0 stands alone, and
/// is for machines that keep nothing of the map in memory.
struct RestoreCommand {
  /// The numbers are stored.
  enum class Kind : uint8_t { begin = 1, clear = 2, put = 3, end = 4 };
  /// CommandId::low of these commands, and of no other.
  static constexpr uint64_t id_mark = UINT64_MAX;

  Kind kind = Kind::put;
  uint64_t token = 0;
  std::vector<std::pair<Bytes, Bytes>> pairs{};  // of `put`

  Bytes encode() const;
  /// Errors: corrupt.
  static Result<RestoreCommand> decode(BytesView bytes);
};

class StoredMachine : public StateMachine {
 public:
  /// Outcomes are known for so many entries. Later retries must not be proposed (engine/cluster/group_client.h).
  static constexpr uint64_t outcomes_kept = 10'000;

  /// The machine's own keys lie before this one.
  static constexpr BytesView keys_end = "\xff";

  /// The store must outlive it.
  StoredMachine(StateStore& store, ShardId group) : map_(store, group) {}

  /// The payload of an entry.
  static Bytes encode(CommandId id, BytesView command);

  Result<Bytes> apply(const Entry& entry) final;
  Bytes snapshot() const final { return {}; }
  Status restore(BytesView) final;
  StoredMap* stored_map() final { return &map_; }
  /// Errors: unavailable, while the map is being replaced and must not be read.
  Status check_whole() const;

 protected:
  /// Does what the command says, the same on every replica. After an error nothing may have changed.
  virtual Result<Bytes> take(const Entry& entry, BytesView command) = 0;
  /// The map is another one: whatever is kept of it in memory must be read anew. Errors: corrupt, io.
  virtual Status load() { return {}; }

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
  Result<Bytes> take_any(const Entry& entry, CommandId id);
  Result<Bytes> take_restore(BytesView bytes);
  Result<Bytes> clear_some();
  Status set_restoring(uint64_t token);

  uint64_t restoring_ = 0;      // the token of the restore that replaces the map
  std::optional<Taken> taken_;  // read when it is first needed
};

}  // namespace asterism::group
