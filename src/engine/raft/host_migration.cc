// How a host converts a blob into the stored map of a group::MigratingMachine.
#include "engine/base/assert.h"
#include "engine/group/stored_map_key.h"
#include "engine/raft/host_group.h"

namespace asterism::raft {

bool Host::Group::is_blob(BytesView snapshot) const {
  if (machine.stored_map() == nullptr) return true;
  return migrating != nullptr && snapshot.size() != machine.stored_map()->name().size();
}

bool Host::Group::begins_blob(BytesView first_chunk) const {
  if (machine.stored_map() == nullptr) return true;
  // A copy begins with the map's position: the length of its key, the key, and the length of its value.
  constexpr char start_of_copy[] = {1, group::position_kind, sizeof(uint64_t)};
  return migrating != nullptr && !first_chunk.starts_with(BytesView(start_of_copy, sizeof start_of_copy));
}

bool Host::Group::has_blob() const { return log->snapshot_data() && is_blob(*log->snapshot_data()); }

bool Host::Group::rebuilds_map() const { return migrating != nullptr && (!log->snapshot_data() || has_blob()); }

bool Host::Group::has_obsolete_blob() const { return migrating != nullptr && has_blob(); }

Bytes Host::Group::make_snapshot() const {
  const StoredMap* map = machine.stored_map();
  return map != nullptr ? map->name() : machine.snapshot();
}

Status Host::Group::restore(BytesView snapshot, LogIndex index) {
  StoredMap* map = machine.stored_map();
  if (map == nullptr) return machine.restore(snapshot);
  if (is_blob(snapshot))
    TRY_STATUS(import_blob(snapshot, index));
  else if (!map->begin(snapshot, index))
    return fail(ErrorCode::corrupt, "a copy of a group's map is not whole");
  return machine.restore({});
}

/// Fills the map's next generation, as a copy does: the snapshot on disk may still name the present one.
Status Host::Group::import_blob(BytesView blob, LogIndex index) {
  StoredMap& map = *machine.stored_map();
  Bytes next_name;
  ByteWriter(next_name).u32_be(load_big_endian<uint32_t>(map.name().data()) + 1);
  const bool emptied = map.receive(0, {});
  const bool begun = map.begin(next_name, LogIndex{0});
  ASSERT(emptied && begun);
  TRY_STATUS(migrating->import_blob(blob));
  map.commit(index);
  return {};
}

}  // namespace asterism::raft
