#include "gateway/pipeline.h"

#include "runtime/io.h"

namespace asterism {

Pipeline::Pipeline(Executor& executor, std::unique_ptr<Stream> stream, Options options)
    : stream_(std::move(stream)), options_(options), tasks_(executor) {
  tasks_.spawn(write_answers());
}

Pipeline::Ticket Pipeline::admit(size_t request_bytes) {
  ++pending_;
  running_bytes_ += request_bytes;
  held_.set(held_.bytes() + request_bytes);
  return {*this, options_.in_order ? &answers_.emplace_back() : nullptr, request_bytes};
}

void Pipeline::Ticket::answer(Buffers bytes) {
  ASSERT(pipeline_ != nullptr && (answer_ != nullptr || bytes.empty()));
  Pipeline& pipeline = *std::exchange(pipeline_, nullptr);
  pipeline.running_bytes_ -= bytes_;
  pipeline.held_.set(pipeline.held_.bytes() - bytes_ + size_of(bytes));
  if (answer_ != nullptr)
    *answer_ = {.ready = true, .bytes = std::move(bytes)};
  else
    ++pipeline.answered_in_output_;
  pipeline.ready_.wake_all();
}

void Pipeline::flush() {
  if (!output_.empty()) ready_.wake_all();
}

Buffers Pipeline::take_ready() {
  Buffers pieces;
  if (!output_.empty()) pieces.emplace_back(std::exchange(output_, {}));
  pending_ -= std::exchange(answered_in_output_, 0);
  while (!answers_.empty() && answers_.front().ready) {
    std::ranges::move(answers_.front().bytes, std::back_inserter(pieces));
    answers_.pop_front();
    --pending_;
  }
  return pieces;
}

Task<void> Pipeline::write_answers() {
  while (!closed_) {
    const size_t unordered_bytes = output_.size();
    Buffers pieces = take_ready();
    const size_t bytes = size_of(pieces);
    if (options_.bytes_sent != nullptr) *options_.bytes_sent += bytes;
    writing_ = !pieces.empty();
    progress_.wake_all();
    if (!writing_)
      co_await ready_.wait();
    else if (!co_await write(*stream_, std::move(pieces)))
      close();
    held_.set(held_.bytes() - (bytes - unordered_bytes));
  }
}

Task<void> Pipeline::finish() {
  flush();
  while (!closed_ && (pending_ > 0 || !output_.empty() || writing_)) co_await progress();
  close();
  co_await tasks_.join();
}

void Pipeline::close() {
  if (std::exchange(closed_, true)) return;
  stream_->close();
  ready_.wake_all();
  progress_.wake_all();
}

}  // namespace asterism
