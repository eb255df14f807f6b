// A connection whose requests are read ahead and run side by side, with bounded memory.
#pragma once

#include <deque>

#include "gateway/memory_share.h"
#include "ports/network.h"
#include "runtime/channel.h"
#include "runtime/task_group.h"

namespace asterism {

/// Owns the stream, runs the requests' tasks and writes their answers, all that are ready in one write. The protocol
/// reads and decodes:
///
///   for each request:
///     while (pipeline.full()) co_await pipeline.progress();
///     pipeline.spawn(serve(request, pipeline.admit(request.size())));
///   co_await pipeline.finish();
///
/// Used by one core. Destroying it destroys the tasks, so it is declared after all that they use.
class Pipeline {
  struct Answer {
    bool ready = false;
    Buffers bytes;
  };

 public:
  struct Options {
    /// Answers leave in the order of their requests; else as they are done.
    bool in_order = true;
    /// A request counts until its answer is given to the stream, so a client that does not read is not read either.
    size_t requests_max = 100;
    /// Of the requests that run; and, separately, of output(). The last one that is admitted may pass it.
    size_t bytes_max = 32 << 20;
    uint64_t* bytes_sent = nullptr;  // a counter to add to
    /// Of all connections: requests that run, and ordered answers until they are written. While it is used up, a
    /// connection has one request at a time. It must outlive the pipeline.
    MemoryShare* memory = nullptr;
  };

  /// A request's place in the pipeline. Destroying it without an answer closes the connection, since the client would
  /// wait for ever.
  class Ticket {
   public:
    Ticket(Ticket&& other) noexcept
        : pipeline_(std::exchange(other.pipeline_, nullptr)), answer_(other.answer_), bytes_(other.bytes_) {}
    ~Ticket() {
      if (pipeline_ != nullptr) pipeline_->close();
    }
    /// Call it once. Without `in_order` the answer is in output() instead. No bytes: the client expects none.
    void answer(Buffers bytes = {});

   private:
    friend class Pipeline;
    Ticket(Pipeline& pipeline, Answer* answer, size_t bytes) : pipeline_(&pipeline), answer_(answer), bytes_(bytes) {}

    Pipeline* pipeline_;
    Answer* answer_;  // null without `in_order`
    size_t bytes_;
  };

  Pipeline(Executor& executor, std::unique_ptr<Stream> stream, Options options);
  ~Pipeline() { closed_ = true; }

  /// To read from.
  Stream& stream() const { return *stream_; }
  bool closed() const { return closed_; }
  /// Requests whose answers the stream has not been given yet.
  size_t pending() const { return pending_; }
  /// Never once it is closed.
  bool full() const {
    if (closed_) return false;
    if (held_.bytes() > 0 && held_.share_is_used_up()) return true;
    return pending_ >= options_.requests_max || std::max(running_bytes_, output_.size()) >= options_.bytes_max;
  }
  /// `co_await` it, and then ask full(), pending() or closed() again.
  WaitQueue::Waiter progress() { return progress_.wait(); }

  Ticket admit(size_t request_bytes);
  void spawn(Task<void> request) { tasks_.spawn(std::move(request)); }
  /// For whole messages that need no order. They are sent after the next Ticket::answer() or flush().
  Bytes& output() { return output_; }
  void flush();

  /// Sends the answers of all admitted requests, closes, and waits for the tasks.
  Task<void> finish();
  /// Sends nothing more. Requests run to their end, as their effects may be half done. May be called again.
  void close();

 private:
  Buffers take_ready();
  Task<void> write_answers();

  const std::unique_ptr<Stream> stream_;
  const Options options_;
  std::deque<Answer> answers_;  // with `in_order`: one for each pending request
  Bytes output_;
  MemoryShare::Hold held_{options_.memory};
  size_t pending_ = 0, running_bytes_ = 0;
  size_t answered_in_output_ = 0;  // of the pending requests
  bool writing_ = false, closed_ = false;
  WaitQueue ready_, progress_;
  TaskGroup tasks_;
};

}  // namespace asterism
