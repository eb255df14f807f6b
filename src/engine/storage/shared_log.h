// The node's write-ahead log, as an owner uses it that is no consensus group.
#pragma once

#include <functional>

#include "engine/ports/callback.h"
#include "engine/runtime/task.h"
#include "engine/storage/position.h"

namespace asterism {

/// What append() asks for. Relaxed: with the operating system, so that it outlives the process; on the disk
/// 10 ms later, or with the next synced record.
enum class Durability : uint8_t { synced, relaxed };

/// Used by one core.
class SharedLog {
 public:
  /// Takes the record and says where it begins. Kinds below 255 are the owner's. The payload is copied.
  /// Errors: overloaded (nothing was taken), too_large, closed, or the error that broke the log.
  virtual Result<Position> append(ShardId owner, uint8_t kind, BytesView payload, Durability durability) = 0;
  Result<Position> append(ShardId owner, uint8_t kind, BytesView payload) {
    return append(owner, kind, payload, Durability::synced);
  }
  /// Calls back once every record up to and including `position`, which append() returned, is stored as was asked for,
  /// or with the error that broke the log. Callbacks of later batches come later. Never from inside this call.
  virtual void when_stored(Position position, Callback<void> done) = 0;
  /// Completes once they are durable, for which relaxed ones are synced at once.
  virtual Task<Status> durable(Position position) = 0;
  /// Every record before this is stored as was asked for; at or behind durable_end().
  virtual Position stored_end() const = 0;
  /// Every record before this is durable.
  virtual Position durable_end() const = 0;

  /// The owner needs none of its records before `before` any more; Position::last() means none written so far.
  /// Releases are not stored: after a start the owners say again what they do not need. Segments are given up from
  /// the oldest on, as soon as no owner holds a record in them.
  virtual void release(ShardId owner, Position before) = 0;
  virtual size_t segments() const = 0;
  /// Whether the owner must release records before the oldest segment can go.
  virtual bool holds_oldest(ShardId owner) const = 0;
  /// Calls the listener whenever a segment has begun, for as long as the log is written. An owner that writes nothing
  /// learns so that it may hold the oldest one.
  virtual void on_new_segment(std::function<void()> listener) = 0;

 protected:
  ~SharedLog() = default;
};

}  // namespace asterism
