// Moves the ready messages of one queue from a broker to another, whichever protocol both speak.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/time.h"
#include "engine/ports/network.h"
#include "engine/runtime/task.h"

namespace asterism::queues::moving {

/// So many messages are unacknowledged at the source at most, so an interruption doubles no more.
inline constexpr size_t batch_messages_max = 256;
/// For each answer of a broker, and for the transfer of each message.
inline constexpr Duration broker_limit = 2min;

/// How the command reaches a broker's port for AMQP.
struct BrokerAccess {
  Network* network = nullptr;
  Address address{};
  std::string user{}, password{};
  bool checks_user_id = true;  // it refuses a message that names another user
};

/// In AMQP 1.0, the body has all sections, and the rest is empty.
struct MovedMessage {
  Bytes exchange{}, routing_key{}, properties{}, body{};
};

/// A connection that takes messages from one queue, in batches.
class BacklogReader {
 public:
  virtual ~BacklogReader() = default;
  /// Returns how many messages it has asked for. A batch with fewer means that the queue has no more.
  virtual Task<Result<size_t>> begin_batch(size_t most) = 0;
  /// None at the end of the batch. It does not wait for new messages.
  virtual Task<Result<std::optional<MovedMessage>>> next() = 0;
  /// `indexes`: within the batch.
  virtual Task<Status> acknowledge(const std::vector<size_t>& indexes) = 0;
  /// Waits until the broker has taken the acknowledgements. Unacknowledged messages return to the queue.
  virtual Task<Status> close() = 0;
};

/// A connection that adds messages to one queue, in batches.
class BacklogWriter {
 public:
  virtual ~BacklogWriter() = default;
  virtual Task<Status> send(MovedMessage message) = 0;
  /// Fails unless all messages of the batch are stored. Even then it adds the indexes of those that certainly are.
  virtual Task<Status> end_batch(std::vector<size_t>& stored) = 0;
  virtual Task<Status> close() = 0;
};

/// Called after each batch with the messages that it has moved. False stops the move.
using BatchListener = std::function<bool(uint64_t messages)>;

/// Holds one message at a time. Ends after `most` messages, or when it has caught up with the queue's publishers.
/// Errors say which side has failed.
Task<Status> move_backlog(BacklogReader& source, BacklogWriter& target, uint64_t most, BatchListener goes_on);

}  // namespace asterism::queues::moving
