// The messages of one of a routed session's streams.
#pragma once

#include "engine/ports/network.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

/// The pipe reads ahead, so that a session can wait for several streams at once. Errors end the session.
class MessagePipe {
 public:
  static constexpr size_t body_bytes_max = 64 << 20;

  /// `arrived` is woken when bytes have come or the stream has ended. It must outlive the pipe.
  MessagePipe(Executor& executor, WaitQueue& arrived) : arrived_(arrived), reading_(executor) {}
  /// `first`: what was read from the stream already.
  void start(std::shared_ptr<Stream> stream, Bytes first = {});

  // A message is valid until the next co_await.
  /// Returns the next message, or none until it is complete. Fails once no further message can come.
  Result<std::optional<wire::Message>> peek() const;
  void drop(const wire::Message& message);
  /// Waits until peek() has a message, and flushes before it waits.
  Task<Result<wire::Message>> await();
  bool has_ended() const { return has_ended_; }
  BytesView unread() const { return BytesView(in_).substr(taken_); }

  void add(char type, BytesView body = {}) { wire::append_message(out, type, body); }
  bool is_full() const { return stream_ && out.size() >= flush_bytes; }
  /// Writes `out` to the stream. Only one task may call it at a time. Does nothing before start().
  Task<Status> flush();

  Bytes out;

 private:
  static constexpr size_t flush_bytes = 64 << 10;

  Task<void> keep_reading();
  bool has_enough() const;

  WaitQueue& arrived_;
  std::shared_ptr<Stream> stream_;
  Bytes in_;
  size_t taken_ = 0;
  bool has_ended_ = false, is_flushing_ = false;
  WaitQueue has_room_;
  TaskGroup reading_;
};

}  // namespace asterism::databases::shards
