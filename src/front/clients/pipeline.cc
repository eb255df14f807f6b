#include "front/clients/pipeline.h"

#include "engine/runtime/io.h"

namespace asterism {
namespace {

constexpr size_t output_write_bytes_max = 1 << 20;  // so often a slow client's progress shows
constexpr size_t spare_buffers_max = 16, spare_buffer_bytes_max = 256 << 10;

}  // namespace

Pipeline::Pipeline(Executor& executor, std::unique_ptr<Stream> stream, Options options)
    : stream_(std::move(stream)), options_(std::move(options)), backlog_timer_(executor), tasks_(executor) {}

Pipeline& Pipeline::Ticket::end(size_t answer_bytes) {
  ASSERT(pipeline_ != nullptr);
  Pipeline& pipeline = *std::exchange(pipeline_, nullptr);
  --pipeline.running_;
  pipeline.running_bytes_ -= bytes_;
  pipeline.held_.set(pipeline.held_.bytes() - bytes_ + answer_bytes);
  return pipeline;
}

void Pipeline::Ticket::answer(Buffers bytes) {
  ASSERT(answer_ != nullptr);
  Pipeline& pipeline = end(size_of(bytes));
  *answer_ = {.ready = true, .bytes = std::move(bytes)};
  if (pipeline.has_ready_answer()) pipeline.start_writing();
  pipeline.progress_.wake_all();
}

void Pipeline::Ticket::answered() {
  ASSERT(answer_ == nullptr);
  Pipeline& pipeline = end(0);
  ++pipeline.answered_in_output_;
  pipeline.flush();
  const Instant now = pipeline.tasks_.executor().now();
  if (!pipeline.output_waits_since_)
    pipeline.output_waits_since_ = now;
  else if (now - *pipeline.output_waits_since_ >= output_wait_max)
    pipeline.send_output();
  pipeline.progress_.wake_all();
}

void Pipeline::add_shared(const Buffer& bytes) {
  for (size_t at = 0; at < bytes.size(); at += output_write_bytes_max)
    shared_.push_back(bytes.slice(at, output_write_bytes_max));
  writing_output_bytes_ += bytes.size();
}

void Pipeline::share(const Buffer& payload) {
  ASSERT(!options_.frame);
  if (closed_) return;
  frame_output();
  add_shared(std::exchange(framed_, {}));
  add_shared(payload);
  start_writing();
}

void Pipeline::flush() {
  if (closed_) {
    Bytes().swap(output_);
    return;
  }
  if (backlog() >= options_.backlog_bytes_max) watch_backlog(false);
  if (!writing_ && !send_.queued()) tasks_.executor().post_last(send_);
}

void Pipeline::borrow_buffer() {
  if (options_.spare_buffers == nullptr || options_.spare_buffers->empty()) return;
  output_ = std::move(options_.spare_buffers->back());
  options_.spare_buffers->pop_back();
}

void Pipeline::return_buffer(Bytes buffer) {
  if (options_.spare_buffers == nullptr || options_.spare_buffers->size() >= spare_buffers_max) return;
  if (buffer.capacity() > spare_buffer_bytes_max) return;
  buffer.clear();
  options_.spare_buffers->push_back(std::move(buffer));
}

void Pipeline::frame_output() {
  if (output_.empty()) return;
  Bytes bytes = std::exchange(output_, {});
  if (options_.frame) bytes = options_.frame(std::move(bytes));
  if (framed_.empty())
    framed_ = std::move(bytes);
  else
    framed_ += bytes;
}

/// Gives the stream what it takes right now. Only the rest needs a task.
void Pipeline::send_output() {
  output_waits_since_.reset();
  if (closed_ || writing_) return;
  frame_output();
  pending_ -= std::exchange(answered_in_output_, 0);
  // Removing what the stream has taken would move all the rest.
  if (framed_.size() > output_write_bytes_max) return start_writing();
  if (!framed_.empty()) {
    const auto sent = stream_->try_write(framed_);
    if (!sent) return close();
    count_sent(*sent);
    if (*sent < framed_.size()) {
      framed_.erase(0, *sent);
      start_writing();
    } else {
      return_buffer(std::exchange(framed_, {}));
    }
    watch_backlog(*sent > 0);
  }
  progress_.wake_all();
}

void Pipeline::start_writing() {
  if (!closed_ && !std::exchange(writing_, true)) tasks_.spawn(write_until_idle());
}

Task<void> Pipeline::write_until_idle() {
  while (!closed_) {
    frame_output();
    pending_ -= std::exchange(answered_in_output_, 0);
    if (!framed_.empty() || !shared_.empty())
      co_await write_framed();
    else if (has_ready_answer())
      co_await write_answers();
    else
      break;
  }
  writing_ = false;
  progress_.wake_all();
}

Task<void> Pipeline::write_framed() {
  add_shared(std::exchange(framed_, {}));
  Buffers pieces = std::exchange(shared_, {});
  progress_.wake_all();
  for (auto next = pieces.begin(); next != pieces.end();) {
    Buffers some;
    size_t size = 0;
    while (next != pieces.end() && size < output_write_bytes_max) size += some.emplace_back(std::move(*next++)).size();
    if (!closed_) {
      count_sent(size);
      if (!co_await write(*stream_, std::move(some))) close();
    }
    writing_output_bytes_ -= size;
    watch_backlog(true);
    progress_.wake_all();
  }
}

Task<void> Pipeline::write_answers() {
  Buffers pieces;
  while (has_ready_answer()) {
    std::ranges::move(answers_.front().bytes, std::back_inserter(pieces));
    answers_.pop_front();
    --pending_;
  }
  progress_.wake_all();
  if (pieces.empty()) co_return;
  const size_t bytes = size_of(pieces);
  count_sent(bytes);
  if (!co_await write(*stream_, std::move(pieces))) close();
  held_.set(held_.bytes() - bytes);
}

void Pipeline::count_sent(size_t bytes) {
  if (options_.bytes_sent != nullptr) *options_.bytes_sent += bytes;
}

void Pipeline::watch_backlog(bool progressed) {
  if (closed_) return;
  if (backlog() > options_.backlog_bytes_hard_max) return drop();
  if (backlog() < options_.backlog_bytes_max) return backlog_timer_.cancel();
  if (options_.backlog_time_max && (progressed || !backlog_timer_.armed()))
    backlog_timer_.arm(tasks_.executor().now() + *options_.backlog_time_max, [this] { drop(); });
}

void Pipeline::drop() {
  dropped_ = true;
  close();
}

Task<void> Pipeline::finish() {
  flush();
  while (!closed_ && (pending_ > 0 || backlog() > 0 || writing_)) co_await progress();
  close();
  co_await tasks_.join();
}

void Pipeline::close() {
  if (std::exchange(closed_, true)) return;
  stream_->close();
  backlog_timer_.cancel();
  Bytes().swap(output_);
  Bytes().swap(framed_);
  writing_output_bytes_ -= size_of(std::exchange(shared_, {}));
  progress_.wake_all();
}

}  // namespace asterism
