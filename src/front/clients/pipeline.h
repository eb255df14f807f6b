// A connection whose requests are read ahead and run side by side, with bounded memory.
#pragma once

#include <functional>
#include <limits>
#include <list>

#include "engine/ports/network.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "front/clients/memory_share.h"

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
  /// output() is collected until the core has polled for new work and has run it, but no longer than this while
  /// further requests are answered.
  static constexpr Duration output_wait_max = 50us;

  struct Options {
    /// Answers leave in the order of their requests; else as they are done.
    bool in_order = true;
    /// A request counts until its answer is given to the stream, so a client that does not read is not read either.
    size_t requests_max = 100;
    /// Of the requests that run. The last one that is admitted may pass it.
    size_t bytes_max = 32 << 20;
    size_t backlog_bytes_max = 32 << 20;
    /// The client is dropped when it takes nothing of a full backlog for so long, or at once above so many bytes.
    std::optional<Duration> backlog_time_max{};
    size_t backlog_bytes_hard_max = std::numeric_limits<size_t>::max();
    /// Makes the bytes for the wire of what output() has collected. Null: they are the same.
    std::function<Bytes(Bytes)> frame{};
    uint64_t* bytes_sent = nullptr;  // a counter to add to
    /// Of all connections: requests that run, and ordered answers until they are written. While it is used up, a
    /// connection has one request at a time. It must outlive the pipeline.
    MemoryShare* memory = nullptr;
    /// Of all connections: buffers for output(), which an idle connection does not keep. It must outlive the pipeline.
    std::vector<Bytes>* spare_buffers = nullptr;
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
    /// With `in_order`; call it once. No bytes: the client expects none.
    void answer(Buffers bytes);
    /// Without `in_order`; call it once, when the answer is in output().
    void answered();

   private:
    friend class Pipeline;
    Ticket(Pipeline& pipeline, Answer* answer, size_t bytes) : pipeline_(&pipeline), answer_(answer), bytes_(bytes) {}
    Pipeline& end(size_t answer_bytes);

    Pipeline* pipeline_;
    Answer* answer_;  // null without `in_order`
    size_t bytes_;
  };

  Pipeline(Executor& executor, std::unique_ptr<Stream> stream, Options options);
  ~Pipeline() { closed_ = true; }

  /// To read from.
  Stream& stream() const { return *stream_; }
  bool closed() const { return closed_; }
  /// It was closed because the client did not take its backlog.
  bool dropped() const { return dropped_; }
  /// Requests whose answers the stream has not been given yet.
  size_t pending() const { return pending_; }
  /// Those of them that have no answer.
  size_t running() const { return running_; }
  /// Bytes from output() that the stream has not taken yet.
  size_t backlog() const { return output_.size() + framed_.size() + writing_output_bytes_; }
  /// Never once it is closed.
  bool full() const {
    if (closed_) return false;
    if (held_.bytes() > 0 && held_.share_is_used_up()) return true;
    return pending_ >= options_.requests_max || running_bytes_ >= options_.bytes_max ||
           backlog() >= options_.backlog_bytes_max;
  }
  /// `co_await` it, and then ask again what may have changed: any of the above.
  WaitQueue::Waiter progress() { return progress_.wait(); }

  Ticket admit(size_t request_bytes) {
    ++pending_;
    ++running_;
    running_bytes_ += request_bytes;
    held_.set(held_.bytes() + request_bytes);
    return {*this, options_.in_order ? &answers_.emplace_back() : nullptr, request_bytes};
  }
  void spawn(Task<void> request) { tasks_.spawn(std::move(request)); }
  /// For whole messages that need no order. They are sent after the next Ticket::answered() or flush().
  Bytes& output() {
    if (output_.empty()) borrow_buffer();
    return output_;
  }
  /// As appending to output(), without a copy. Only without Options::frame. Call output() again afterwards.
  void share(const Buffer& payload);
  void flush();
  /// Applies `frame` to what output() has so far: call it before the framing changes.
  void frame_output();

  /// Sends the answers of all admitted requests, closes, and waits for the tasks.
  Task<void> finish();
  /// Sends nothing more. Requests run to their end, as their effects may be half done. May be called again.
  void close();

 private:
  void borrow_buffer();
  void return_buffer(Bytes buffer);
  void add_shared(const Buffer& bytes);
  void send_output();
  void start_writing();
  Task<void> write_until_idle();
  Task<void> write_framed();
  Task<void> write_answers();
  bool has_ready_answer() const { return !answers_.empty() && answers_.front().ready; }
  void count_sent(size_t bytes);
  void watch_backlog(bool progressed);
  void drop();

  const std::unique_ptr<Stream> stream_;
  const Options options_;
  std::list<Answer> answers_;  // with `in_order`: one for each pending request
  Bytes output_;
  Bytes framed_;                     // for the wire, before output_
  Buffers shared_;                   // before framed_
  size_t writing_output_bytes_ = 0;  // of shared_, and of what is being written before it
  MemoryShare::Hold held_{options_.memory};
  size_t pending_ = 0, running_ = 0, running_bytes_ = 0;
  size_t answered_in_output_ = 0;  // of the pending requests
  std::optional<Instant> output_waits_since_;
  bool writing_ = false, closed_ = false, dropped_ = false;
  struct Send final : Ready {
    explicit Send(Pipeline& of) : pipeline(of) {}
    void run() override { pipeline.send_output(); }
    Pipeline& pipeline;
  } send_{*this};
  WaitQueue progress_;
  Timer backlog_timer_;
  TaskGroup tasks_;
};

}  // namespace asterism
