// One connection of uTP (BEP 29) as a step machine: packets, bytes and time in, packets and bytes out. Pure.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/time.h"

namespace asterism::swarms {

struct UtpPacket {
  enum class Type : uint8_t { data = 0, fin = 1, state = 2, reset = 3, syn = 4 };

  Type type = Type::state;
  uint16_t connection = 0;
  uint32_t sent_us = 0, delay_us = 0, window = 0;
  uint16_t sequence = 0, ack = 0;
  BytesView selective{};  // bit i: the packet ack + 2 + i has arrived
  BytesView payload{};

  Bytes encode() const;
  static std::optional<UtpPacket> decode(BytesView datagram);
};

/// Congestion control is LEDBAT: the window shrinks when packets queue for more than `target_delay`. After each call
/// the owner sends output(), and calls tick() at next_tick().
class UtpConnection {
 public:
  static constexpr size_t payload_bytes = 1200, buffer_bytes = 256 << 10;
  static constexpr Duration target_delay = 100ms;
  enum class State : uint8_t { connecting, open, ended, failed };

  /// Connects; the peer's packets will carry `id`.
  UtpConnection(uint16_t id, Instant now);
  /// Accepts; the peer's packets will carry the id of the SYN plus one.
  UtpConnection(const UtpPacket& syn, uint16_t first_sequence, Instant now);

  void take(const UtpPacket& packet, Instant now);
  /// Returns how many bytes fit into the buffer.
  size_t write(BytesView bytes, Instant now);
  Bytes read(size_t bytes_max, Instant now);
  /// Sends a FIN once; bytes that are not acknowledged yet may be lost.
  void close(Instant now);
  void tick(Instant now);

  Instant next_tick() const { return timeout_at_; }
  std::vector<Bytes> output() { return std::exchange(output_, {}); }
  State state() const { return state_; }
  bool is_readable() const { return !received_.empty(); }

 private:
  struct Sent {
    UtpPacket::Type type = UtpPacket::Type::data;
    Bytes payload{};
    Instant at{};
    uint8_t sends = 0;
    bool acked = false, lost = false;
  };

  void emit(UtpPacket::Type type, uint16_t sequence, BytesView payload, Instant now);
  void transmit(size_t index, Instant now);
  void send_more(Instant now);
  void take_acks(const UtpPacket& packet, Instant now);
  size_t acknowledge(Sent& sent, Instant now);
  void find_losses(Instant now);
  void adjust_window(size_t acked, uint32_t delay_us, Instant now);
  void take_data(const UtpPacket& packet);
  size_t room() const { return buffer_bytes - std::min(buffer_bytes, received_.size() + early_bytes_); }
  uint16_t next_sequence() const { return static_cast<uint16_t>(first_unacked_ + sent_.size()); }

  State state_;
  uint16_t send_id_, first_unacked_, ack_ = 0;
  std::deque<Sent> sent_;
  Bytes unsent_, received_;
  std::map<uint16_t, Bytes> early_;
  std::optional<uint16_t> fin_;
  size_t in_flight_ = 0, early_bytes_ = 0, peer_window_ = payload_bytes;
  double window_ = 4 * payload_bytes;
  bool slow_start_ = true;
  uint32_t their_delay_us_ = 0;
  std::optional<uint32_t> least_delay_us_[2];  // in this minute and the one before
  Duration round_trip_{0}, deviation_{0};
  Instant timeout_at_ = Instant::never(), minute_began_, shrunk_at_;
  uint8_t timeouts_ = 0, repeated_acks_ = 0;
  std::vector<Bytes> output_;
};

}  // namespace asterism::swarms
