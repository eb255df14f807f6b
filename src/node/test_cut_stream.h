// Runs a decoder on bytes that arrive in chosen pieces.
#pragma once

#include <algorithm>
#include <functional>

#include "engine/ports/network.h"
#include "engine/runtime/task_group.h"

namespace asterism {

/// The offsets at which a read ends, in ascending order.
using Cuts = std::vector<size_t>;

/// Completes each call at once, and ends behind its bytes. What is written to it is appended to `written`.
class CutStream final : public Stream {
 public:
  /// The arguments must outlive it.
  CutStream(BytesView bytes, const Cuts& cuts, Bytes& written) : bytes_(bytes), cuts_(cuts), written_(written) {}

  void read(size_t max_bytes, Callback<Bytes> done) override {
    const auto cut = std::ranges::upper_bound(cuts_, offset_);
    const size_t end = cut == cuts_.end() ? bytes_.size() : *cut;
    done(Bytes(take(std::min(max_bytes, end - offset_))));
  }
  void fill(Bytes bytes, size_t filled, Callback<Bytes> done) override {
    const size_t missing = bytes.size() - filled;
    if (take(missing).copy(bytes.data() + filled, missing) < missing) return done(fail(ErrorCode::closed, "the end"));
    done(std::move(bytes));
  }
  void write(Buffers pieces, Callback<void> done) override {
    written_ += joined(pieces);
    done({});
  }
  Result<size_t> try_write(BytesView) override { return 0; }
  void close() override { offset_ = bytes_.size(); }
  Address local_address() const override { return {}; }
  Address remote_address() const override { return {}; }

 private:
  BytesView take(size_t most) {
    const BytesView taken = bytes_.substr(offset_, most);
    offset_ += taken.size();
    return taken;
  }

  BytesView bytes_;
  const Cuts& cuts_;
  Bytes& written_;
  size_t offset_ = 0;
};

/// A description of each message that was decoded.
using DecodedMessages = std::vector<Bytes>;
/// Decodes messages until an error, which is `closed` at the end of the stream.
using StreamDecoder = std::function<Task<Status>(std::unique_ptr<Stream>, DecodedMessages&)>;

struct DecodedStream {
  DecodedMessages messages;
  Bytes written;
  Error end;
};

inline DecodedStream decode_cut_stream(const StreamDecoder& decoder, BytesView bytes, const Cuts& cuts = {}) {
  struct StoppedClock : Clock {
    Instant now() const override { return {}; }
    WallTime wall_now() const override { return {}; }
  } const clock;
  Executor executor(clock);
  TaskGroup tasks(executor);
  DecodedStream decoded;
  Status status;
  const auto keep_status = [](Task<Status> task, Status& out) -> Task<void> { out = co_await std::move(task); };
  tasks.spawn(
      keep_status(decoder(std::make_unique<CutStream>(bytes, cuts, decoded.written), decoded.messages), status));
  while (!executor.idle()) executor.run(1000);
  ASSERT(!status);
  decoded.end = status.error();
  return decoded;
}

}  // namespace asterism
