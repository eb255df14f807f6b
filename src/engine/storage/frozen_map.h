// What a store holds at one moment, for work that takes longer than the core may be held up.
#pragma once

#include "engine/storage/key_value_store.h"
#include "engine/storage/ordered_map.h"

namespace asterism {

/// Made on the core. From then on one thread may read it, whichever that is, while the core goes on.
class FrozenMap : public OrderedMap {
 public:
  /// Of keys that begin with the prefix, without it. `end`: the first key after them; empty: there is none.
  FrozenMap(const KeyValueStore& store, Bytes prefix, Bytes end);

  /// Errors of the store are not seen here: status() has them. On a fiber both give way among many deleted keys, and
  /// other fibers may read the map meanwhile. Errors: closed (the fiber was stopped).
  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  /// It is never changed: unsupported.
  Status apply(std::span<const Change> changes) override;

  /// Whether all that was asked for could be read. On the core, when the other thread is done. Errors: corrupt, io.
  Status status() const;

 private:
  Status pass_deleted(BytesView end) const;

  const Bytes prefix_;
  mutable KeyValueStore::Iterator at_;
  mutable uint64_t moves_ = 0;  // seeks of at_
};

}  // namespace asterism
