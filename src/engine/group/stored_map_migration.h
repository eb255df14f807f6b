// A state machine with a stored map, whose earlier releases kept the state in memory and took snapshots as one blob.
#pragma once

#include <optional>

#include "engine/group/state_machine.h"

namespace asterism::group {

/// The state is always in stored_map(). The group's snapshot in the write-ahead log decides what a start relies on:
///
/// - A blob, or no snapshot: the map is rebuilt from it, whatever the store holds.
/// - The name of a map: the group is like any other with a stored map.
///
/// The host changes from the first to the second with one record. It also accepts a blob from a leader that has not
/// done so yet. To be told from a map, a blob must not be 4 bytes long and must not begin with 01 69 08.
class MigratingMachine : public StateMachine {
 public:
  /// Fills the map, which is empty. Errors: corrupt, io.
  virtual Status import_blob(BytesView blob) = 0;
  /// Why the map may lack the effect of an entry. The host stops then: a snapshot would hide the gap for good.
  virtual std::optional<Error> failure() const = 0;

  Bytes snapshot() const final { return {}; }
  StoredMap* stored_map() override = 0;
};

}  // namespace asterism::group
