// A state machine with a stored map, whose earlier releases kept the state in memory and took snapshots as one blob.
#pragma once

#include <optional>

#include "engine/group/state_machine.h"

namespace asterism::group {

/// The state is always in stored_map(). The group's snapshot in the write-ahead log decides what a start relies on:
///
/// - A blob, or no snapshot: the map is rebuilt from it, whatever the store holds. Members that are far behind get the
///   blob. Earlier releases can read all of this.
/// - The name of a map: the group is like any other with a stored map.
///
/// The host changes from the first to the second with one record, once needs_blobs() is false. It accepts blobs from
/// a leader at any time. To be told from a map, a blob must not be 4 bytes long and must not begin with 01 69 08.
class MigratingMachine : public StateMachine {
 public:
  /// Whether an earlier release may still have to read the snapshots, here or on another node.
  virtual bool needs_blobs() const = 0;
  /// Errors: corrupt, io.
  virtual Result<Bytes> export_blob() const = 0;
  /// Fills the map, which is empty. Errors: corrupt, io.
  virtual Status import_blob(BytesView blob) = 0;
  /// Why the map may lack the effect of an entry. The host stops then: a blob of that map would hide the gap for good.
  virtual std::optional<Error> failure() const = 0;

  Bytes snapshot() const final { return {}; }
  StoredMap* stored_map() override = 0;
};

}  // namespace asterism::group
