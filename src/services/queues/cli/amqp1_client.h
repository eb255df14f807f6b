// A client of AMQP 1.0 with one session and one link.
#pragma once

#include <memory>

#include "front/clients/client_input.h"
#include "services/queues/amqp1/value.h"
#include "services/queues/cli/backlog.h"

namespace asterism::queues::moving {

/// Errors of all calls: closed, with the server's text if it has one; corrupt, timeout.
class Amqp1Client {
 public:
  enum class Role : uint8_t { sender, receiver };

  /// `hostname`: of the frame open. Errors also: unauthorized.
  static Task<Result<std::unique_ptr<Amqp1Client>>> open(const BrokerAccess& access, std::string hostname);
  bool is_asterism() const { return is_asterism_; }
  /// To a queue. Returns the server's initial delivery count.
  Task<Result<uint32_t>> attach(Role role, std::string address);

  /// These leave with the next flush() or receive().
  void send(amqp1::Type type, const std::vector<Bytes>& fields, BytesView payload = {});
  /// Gives the server credit, which it must use or give up at once.
  void send_drain(uint32_t delivery_count, uint32_t credit);
  Task<Status> flush();
  /// The frame is valid until the next call.
  Task<Result<amqp1::Frame>> receive();
  Task<Status> close();

  /// Whether the server's session takes another transfer frame.
  bool has_window() const { return next_outgoing_ != window_end_; }
  size_t payload_bytes_max() const;

 private:
  Task<Status> log_in(const BrokerAccess& access);
  Task<Status> begin_session(const std::string& hostname);
  Task<Status> exchange_header(BytesView header);
  Task<Result<amqp1::Items>> expect(amqp1::Type type);
  Status take_note_of(const amqp1::Value& performative);

  std::unique_ptr<Stream> stream_;
  std::optional<ClientInput> input_;
  Bytes output_;
  Status ended_;  // by the server, which sends nothing more
  bool is_asterism_ = false, is_closing_ = false;
  size_t frame_max_ = amqp1::Frame::bytes_least;
  uint32_t next_incoming_ = 0, next_outgoing_ = 0, window_end_ = 0;  // numbers of transfer frames
};

/// The condition and the description of an error.
std::string amqp1_error_text(const amqp1::Value& error);

}  // namespace asterism::queues::moving
