#include "services/swarms/wire/utp.h"

#include <algorithm>

namespace asterism::swarms {

constexpr uint8_t utp_version = 1, selective_extension = 1, utp_timeouts_max = 6, syn_timeouts_max = 2;
constexpr uint16_t packets_ahead_max = 512;
constexpr size_t acks_that_show_loss = 3;
constexpr double window_gain_bytes = 3000;

static uint32_t microseconds_of(Instant at) { return static_cast<uint32_t>(at.ns / 1000); }

Bytes UtpPacket::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(static_cast<uint8_t>(static_cast<uint8_t>(type) << 4 | utp_version));
  out.u8(selective.empty() ? 0 : selective_extension);
  out.u16_be(connection);
  for (const uint32_t number : {sent_us, delay_us, window}) out.u32_be(number);
  out.u16_be(sequence);
  out.u16_be(ack);
  if (!selective.empty()) {
    out.u16_be(static_cast<uint8_t>(selective.size()));
    out.raw(selective);
  }
  out.raw(payload);
  return bytes;
}

std::optional<UtpPacket> UtpPacket::decode(BytesView datagram) {
  ByteReader in(datagram);
  const uint8_t first = in.u8();
  uint8_t extension = in.u8();
  UtpPacket packet{
      static_cast<Type>(first >> 4), in.u16_be(), in.u32_be(), in.u32_be(), in.u32_be(), in.u16_be(), in.u16_be()};
  while (extension != 0) {
    const uint8_t kind = std::exchange(extension, in.u8());
    const BytesView data = in.raw(in.u8());
    if (kind == selective_extension) packet.selective = data;
  }
  packet.payload = in.rest();
  if (in.failed() || (first & 15) != utp_version || packet.type > Type::syn) return std::nullopt;
  return packet;
}

UtpConnection::UtpConnection(uint16_t id, Instant now)
    : state_(State::connecting), send_id_(id + 1), first_unacked_(1) {
  sent_.push_back({.type = UtpPacket::Type::syn});
  transmit(0, now);
}

UtpConnection::UtpConnection(const UtpPacket& syn, uint16_t first_sequence, Instant now)
    : state_(State::open), send_id_(syn.connection), first_unacked_(first_sequence), ack_(syn.sequence) {
  take(syn, now);
}

void UtpConnection::emit(UtpPacket::Type type, uint16_t sequence, BytesView payload, Instant now) {
  Bytes selective;
  for (const auto& [number, bytes] : early_) {
    const auto bit = static_cast<uint16_t>(number - ack_ - 2);
    selective.resize(std::max<size_t>(selective.size(), (bit / 32 + 1) * 4));
    selective[bit / 8] = static_cast<char>(selective[bit / 8] | 1 << bit % 8);
  }
  const auto id = static_cast<uint16_t>(send_id_ - (type == UtpPacket::Type::syn));
  const auto window = static_cast<uint32_t>(room());
  output_.push_back(
      UtpPacket{type, id, microseconds_of(now), their_delay_us_, window, sequence, ack_, selective, payload}.encode());
}

void UtpConnection::transmit(size_t index, Instant now) {
  Sent& sent = sent_[index];
  sent.at = now;
  sent.lost = false;
  sent.sends = std::min(sent.sends + 1, 2);
  in_flight_ += sent.payload.size();
  emit(sent.type, static_cast<uint16_t>(first_unacked_ + index), sent.payload, now);
  if (timeout_at_ == Instant::never())
    timeout_at_ = now + std::max<Duration>(500ms, round_trip_ + 4 * deviation_) * (1 << timeouts_);
}

void UtpConnection::send_more(Instant now) {
  // One packet may always be under way: it probes a window that is closed.
  const auto fits = [&] {
    return in_flight_ == 0 || in_flight_ + payload_bytes <= std::min<size_t>(window_, peer_window_);
  };
  for (size_t index = 0; index < sent_.size() && fits(); ++index)
    if (sent_[index].lost) transmit(index, now);
  size_t taken = 0;
  while (state_ == State::open && taken < unsent_.size() && sent_.size() < packets_ahead_max && fits()) {
    sent_.push_back({.payload = unsent_.substr(taken, payload_bytes)});
    taken += sent_.back().payload.size();
    transmit(sent_.size() - 1, now);
  }
  unsent_.erase(0, taken);
}

size_t UtpConnection::acknowledge(Sent& sent, Instant now) {
  if (std::exchange(sent.acked, true)) return 0;
  if (!std::exchange(sent.lost, false)) in_flight_ -= sent.payload.size();
  if (sent.sends == 1) {
    const Duration sample = now - sent.at;
    deviation_ += (std::chrono::abs(round_trip_ - sample) - deviation_) / 4;
    round_trip_ += round_trip_ == 0s ? sample : (sample - round_trip_) / 8;
  }
  return sent.payload.size();
}

void UtpConnection::find_losses(Instant now) {
  size_t later_acks = 0;
  Instant latest_acked;
  for (size_t index = sent_.size(); index-- > 0;) {
    Sent& sent = sent_[index];
    if (sent.acked) {
      ++later_acks;
      latest_acked = std::max(latest_acked, sent.at);
      continue;
    }
    const bool overtaken = later_acks >= acks_that_show_loss && sent.at <= latest_acked;
    if (sent.lost || !(overtaken || (index == 0 && sent.sends == 1 && repeated_acks_ >= acks_that_show_loss))) continue;
    sent.lost = true;
    in_flight_ -= sent.payload.size();
    slow_start_ = false;
    if (sent.at < shrunk_at_) continue;
    window_ = std::max<double>(window_ / 2, 2 * payload_bytes);
    shrunk_at_ = now;
  }
}

void UtpConnection::adjust_window(size_t acked, uint32_t delay_us, Instant now) {
  // The clocks of the two sides differ, so only a delay above the least one counts.
  if (now - minute_began_ > 1min) {
    minute_began_ = now;
    least_delay_us_[1] = std::exchange(least_delay_us_[0], std::nullopt);
  }
  int32_t queued_us = 0;
  if (delay_us != 0) {
    if (!least_delay_us_[0] || static_cast<int32_t>(delay_us - *least_delay_us_[0]) < 0) least_delay_us_[0] = delay_us;
    for (const auto& least : least_delay_us_)
      queued_us = std::max(queued_us, static_cast<int32_t>(delay_us - least.value_or(delay_us)));
  }
  const double off_target = std::max(-1.0, 1 - queued_us * 1e3 / static_cast<double>(target_delay.count()));
  if (off_target < 0.5) slow_start_ = false;
  const auto bytes = static_cast<double>(acked);
  window_ += slow_start_ ? bytes : window_gain_bytes * off_target * bytes / window_;
  window_ = std::clamp<double>(window_, payload_bytes, buffer_bytes);
}

void UtpConnection::take_acks(const UtpPacket& packet, Instant now) {
  const auto count = static_cast<uint16_t>(packet.ack + 1 - first_unacked_);
  if (count > sent_.size()) return;
  peer_window_ = packet.window;
  size_t acked = 0;
  for (size_t i = 0; i < count; ++i, ++first_unacked_, sent_.pop_front()) acked += acknowledge(sent_.front(), now);
  for (size_t bit = 0; bit < packet.selective.size() * 8 && bit + 1 < sent_.size(); ++bit)
    if ((packet.selective[bit / 8] >> bit % 8 & 1) != 0) acked += acknowledge(sent_[bit + 1], now);
  if (count > 0) {
    timeouts_ = repeated_acks_ = 0;
    timeout_at_ = sent_.empty() ? Instant::never() : now + std::max<Duration>(500ms, round_trip_ + 4 * deviation_);
  } else if (packet.type == UtpPacket::Type::state && !sent_.empty() && repeated_acks_ < acks_that_show_loss) {
    ++repeated_acks_;
  }
  if (packet.window < payload_bytes) timeouts_ = 0;
  if (acked > 0) adjust_window(acked, packet.delay_us, now);
  find_losses(now);
}

void UtpConnection::take_data(const UtpPacket& packet) {
  const auto ahead = static_cast<uint16_t>(packet.sequence - ack_ - 1);
  // Early packets must not keep out the one that they wait for.
  if (ahead >= packets_ahead_max || (ahead == 0 ? received_.size() >= buffer_bytes : packet.payload.size() > room()))
    return;
  if (packet.type == UtpPacket::Type::fin) fin_ = packet.sequence;
  if (early_.try_emplace(packet.sequence, packet.payload).second) early_bytes_ += packet.payload.size();
  while (const auto next = early_.extract(static_cast<uint16_t>(ack_ + 1))) {
    early_bytes_ -= next.mapped().size();
    received_ += next.mapped();
    if (++ack_ == fin_) state_ = State::ended;
  }
}

void UtpConnection::take(const UtpPacket& packet, Instant now) {
  using enum UtpPacket::Type;
  if (state_ == State::failed) return;
  if (packet.type == reset) {
    state_ = State::failed;
    return;
  }
  their_delay_us_ = microseconds_of(now) - packet.sent_us;
  if (state_ == State::connecting) {
    if (packet.type != UtpPacket::Type::state || packet.ack != first_unacked_) return;
    state_ = State::open;
    ack_ = packet.sequence - 1;
  }
  if (packet.type != syn) take_acks(packet, now);
  if (packet.type == data || packet.type == fin) take_data(packet);
  if (packet.type != UtpPacket::Type::state)
    emit(UtpPacket::Type::state, packet.type == syn ? first_unacked_ : next_sequence(), {}, now);
  send_more(now);
}

size_t UtpConnection::write(BytesView bytes, Instant now) {
  const size_t taken = std::min(bytes.size(), buffer_bytes / 4 - unsent_.size());
  unsent_ += bytes.substr(0, taken);
  send_more(now);
  return taken;
}

Bytes UtpConnection::read(size_t bytes_max, Instant now) {
  const bool was_narrow = room() < buffer_bytes / 2;
  Bytes bytes = received_.substr(0, bytes_max);
  received_.erase(0, bytes.size());
  if (was_narrow && state_ == State::open) emit(UtpPacket::Type::state, next_sequence(), {}, now);
  return bytes;
}

void UtpConnection::close(Instant now) {
  if (state_ == State::open || state_ == State::ended) emit(UtpPacket::Type::fin, next_sequence(), {}, now);
  state_ = State::failed;
  timeout_at_ = Instant::never();
}

void UtpConnection::tick(Instant now) {
  if (now < timeout_at_) return;
  timeout_at_ = Instant::never();
  if (++timeouts_ > (state_ == State::connecting ? syn_timeouts_max : utp_timeouts_max)) state_ = State::failed;
  if (state_ == State::failed || sent_.empty()) return;
  window_ = payload_bytes;
  slow_start_ = true;
  in_flight_ = 0;
  sent_.front().acked = false;
  for (Sent& sent : sent_) sent.lost = !sent.acked;
  send_more(now);
}

}  // namespace asterism::swarms
