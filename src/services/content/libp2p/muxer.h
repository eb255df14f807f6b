// yamux: the streams of one connection.
#pragma once

#include <functional>
#include <map>

#include "services/content/libp2p/mux_stream.h"
#include "services/content/libp2p/secure_socket.h"
#include "services/content/libp2p/yamux_frame.h"

namespace asterism::content {

/// Its streams share it. The socket is not read while a stream waits for memory and none fills memory that it has:
/// every stream begins with a window, so windows alone bound nothing.
class Muxer : public std::enable_shared_from_this<Muxer> {
 public:
  /// Kubo sends each answer on a stream of its own. A connection may have the few streams whatever the others have.
  static constexpr size_t inbound_streams_max = 512, inbound_streams_of_all_max = 1024, inbound_streams_granted = 16;

  using Accept = std::function<void(std::unique_ptr<MuxStream>)>;

  /// The socket is upgraded. `memory` and `counters` must outlive it.
  Muxer(Executor& executor, std::unique_ptr<SecureSocket> socket, StreamMemory& memory, HostCounters& counters);
  ~Muxer();

  /// Reads and writes until the connection is closed, and yields the reason.
  Task<Error> run(Accept accept);
  /// The stream is broken if the connection is closed.
  std::unique_ptr<MuxStream> open();
  /// Sends a ping, and closes the connection if nothing arrives for 10 s.
  void check_alive();
  /// Breaks all streams. The first reason counts.
  void close(Error reason);

  bool is_closed() const { return closed_.has_value(); }
  /// When a stream last received data.
  Instant used_at() const { return used_at_; }

 private:
  friend class MuxStream;

  Task<Status> read_all(const Accept& accept);
  Task<void> write_all();
  Status take_plaintext(BytesView bytes, const Accept& accept);
  Status take_stream_part(const YamuxPart& part, const Accept& accept);
  Status admit(uint32_t id, const Accept& accept);
  void shed_unread();
  bool is_paused() const { return waiting_to_receive_ > 0 && filling_ == 0; }
  bool is_inbound(uint32_t id) const { return (id % 2 == 1) != socket_->is_initiator(); }

  void add_stream(MuxStream& stream);
  void remove_stream(MuxStream& stream);
  /// For frames that go ahead of the streams' outboxes.
  void queue(const YamuxHeader& header, BytesView data = {});
  bool takes_short_message() const;
  void schedule(MuxStream& stream);
  void close_as_slow();

  Executor& executor_;
  const std::unique_ptr<SecureSocket> socket_;
  StreamMemory& memory_;
  HostCounters& counters_;
  std::optional<Error> closed_;
  Instant used_at_;
  Timer ping_timer_;

  std::map<uint32_t, MuxStream*> streams_;
  uint32_t next_id_;
  size_t inbound_streams_ = 0;

  YamuxDecoder decoder_;
  uint64_t unread_bytes_ = 0;
  size_t waiting_to_receive_ = 0, waiting_to_send_ = 0;  // streams that wait for memory
  size_t filling_ = 0;                                   // streams that have memory and wait for its payload
  WaitQueue may_read_;

  Bytes queued_;
  std::deque<uint32_t> scheduled_;  // streams with a frame to send, in turn
  uint64_t writes_done_ = 0;
  WaitQueue may_write_, written_;
};

}  // namespace asterism::content
