// One stream of a connection, with its flow control.
#pragma once

#include <deque>

#include "services/content/libp2p/pipe.h"
#include "services/content/libp2p/stream_memory.h"

namespace asterism::content {

/// Destroying it resets the stream, unless one of its two ends has finished. A peer that is too slow to take what
/// send() has, or to deliver what read_payload() waits for, loses its connection: after 3 s if other connections wait
/// for memory, else after 30 s without a byte.
class MuxStream final : public Pipe {
 public:
  static constexpr uint32_t initial_window_bytes = 256 << 10;
  /// So much can always be waited for without consuming any of it.
  static constexpr size_t unread_message_bytes_max = initial_window_bytes / 2;

  struct Payload {
    Bytes bytes;
    Semaphore::Permit memory;
  };

  /// For the Muxer.
  MuxStream(std::shared_ptr<Muxer> muxer, uint32_t id);
  ~MuxStream() override;

  BytesView unread() const override { return inbox_.view(); }
  void consume(size_t count) override;
  Task<Status> receive() override;
  /// Takes the next `size` bytes. It waits for StreamMemory::arriving, and then opens the window for all of them.
  Task<Result<Payload>> read_payload(size_t size);

  /// Waits for StreamMemory::leaving.
  Task<Semaphore::Permit> reserve_to_send(uint64_t bytes);
  /// Ends when the socket has taken the bytes; a short message is only queued.
  Task<Status> send(Buffers pieces) override;
  /// Tells the peer that nothing more is sent.
  void finish();
  /// It was reset, or its connection is closed.
  bool is_broken() const { return error_.has_value(); }

 private:
  friend class Muxer;

  Status take_data(BytesView data);
  void take_window(uint32_t growth);
  void take_finish();
  void break_with(const Error& error);
  /// Breaks it, tells the peer, and frees what is unread.
  void reset();
  /// Moves a frame from the outbox to the write that is being put together.
  void add_frame(BufferWriter& write);
  bool has_frame() const { return !outbox_.empty() && send_window_ > 0; }
  void drop_unread(size_t count);
  void open_window();
  Task<Status> wait_for_data();
  Task<Status> fill(Bytes& bytes, size_t size);

  const std::shared_ptr<Muxer> muxer_;
  const uint32_t id_;
  std::optional<Error> error_;

  Inbox inbox_;
  Bytes* filled_ = nullptr;  // takes the next `missing_` bytes instead of the inbox
  size_t missing_ = 0;
  uint64_t receive_window_ = initial_window_bytes, received_bytes_ = 0, payloads_ = 0;
  bool has_peer_finished_ = false;
  WaitQueue readable_;

  std::deque<Buffer> outbox_;
  uint64_t send_window_ = initial_window_bytes, sent_bytes_ = 0;
  uint64_t last_write_ = 0;  // the Muxer's number of the write with the latest frame
  bool is_scheduled_ = false, has_finished_ = false;
};

}  // namespace asterism::content
