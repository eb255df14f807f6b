#include "services/queues/cli/amqp1_client.h"

#include <algorithm>

#include "engine/runtime/timeout.h"

namespace asterism::queues::moving {

namespace make = amqp1::make;
using amqp1::Items;
using amqp1::Type;

constexpr uint32_t client_frame_bytes = 128 << 10, client_window = INT32_MAX;
/// Enough for the header and the performative.
constexpr size_t transfer_overhead_bytes = 64;

std::string amqp1_error_text(const amqp1::Value& error) {
  const Items fields = error.items();
  return fmt::format("{} ({})", fields[1].bytes().value_or("the broker gives no reason"),
                     fields[0].bytes().value_or("no condition"));
}

Task<Result<std::unique_ptr<Amqp1Client>>> Amqp1Client::open(const BrokerAccess& access, std::string hostname) {
  auto client = std::make_unique<Amqp1Client>();
  Status opened = co_await with_timeout(broker_limit, client->log_in(access));
  if (opened) opened = co_await with_timeout(broker_limit, client->begin_session(hostname));
  if (!opened)
    co_return fail(opened.error().code, "AMQP 1.0 at {}: {}", access.address.to_string(), opened.error().message);
  co_return client;
}

Task<Status> Amqp1Client::exchange_header(BytesView header) {
  output_ += header;
  CO_TRY_STATUS(co_await flush());
  CO_TRY_STATUS(co_await input_->receive_at_least(header.size()));
  if (!input_->rest().starts_with(header)) co_return fail(ErrorCode::corrupt, "the port speaks another protocol");
  input_->take(header.size());
  co_return Status();
}

Task<Status> Amqp1Client::log_in(const BrokerAccess& access) {
  CO_TRY(stream_, co_await connect(*access.network, access.address));
  input_.emplace(*stream_);
  CO_TRY_STATUS(co_await exchange_header(amqp1::sasl_header));
  CO_TRY_STATUS(co_await expect(Type::sasl_mechanisms));
  if (access.user.empty())
    send(Type::sasl_init, {make::symbol("ANONYMOUS"), make::binary("")});
  else
    send(Type::sasl_init, {make::symbol("PLAIN"), make::binary('\0' + access.user + '\0' + access.password)});
  CO_TRY(const Items outcome, co_await expect(Type::sasl_outcome));
  if (outcome[0].count() != 0) co_return fail(ErrorCode::unauthorized, "the user or the password is refused");
  co_return Status();
}

Task<Status> Amqp1Client::begin_session(const std::string& hostname) {
  CO_TRY_STATUS(co_await exchange_header(amqp1::protocol_header));
  // ActiveMQ takes the container for a client id, which must be unique.
  const std::string container = "asterism-queue-" + stream_->local_address().to_string();
  send(Type::open, {make::string(container), make::string(hostname), make::uint(client_frame_bytes)});
  CO_TRY(const Items open, co_await expect(Type::open));
  frame_max_ = std::clamp<size_t>(open[2].count().value_or(UINT32_MAX), amqp1::Frame::bytes_least, client_frame_bytes);
  is_asterism_ =
      std::ranges::any_of(open[9].items(), [](const amqp1::Value& each) { return each.bytes() == "Asterism"; });
  send(Type::begin, {make::null(), make::uint(next_outgoing_), make::uint(client_window), make::uint(client_window)});
  CO_TRY(const Items begin, co_await expect(Type::begin));
  next_incoming_ = begin[1].count().value_or(0);
  window_end_ = begin[2].count().value_or(0);
  co_return Status();
}

Task<Result<uint32_t>> Amqp1Client::attach(Role role, std::string address) {
  constexpr size_t source_fields = 11, target_fields = 7, default_outcome = 8;
  constexpr uint8_t unsettled_mode = 0, first_mode = 0;
  const bool receives = role == Role::receiver;
  std::vector<Bytes> source(source_fields, make::null()), target(target_fields, make::null());
  source[default_outcome] = make::list(Type::released, {});
  std::vector<Bytes>& queue = receives ? source : target;
  queue.front() = make::string(address);
  queue.back() = make::symbols({"queue"});
  send(Type::attach, {make::string("move"), make::uint(0), make::flag(receives), make::ubyte(unsettled_mode),
                      make::ubyte(first_mode), make::list(Type::source, source), make::list(Type::target, target),
                      make::null(), make::null(), receives ? make::null() : make::uint(0)});
  CO_TRY(const Items answer, co_await expect(Type::attach));
  // The reason of a refusal follows in a detach, which is an error.
  if (answer[receives ? 5 : 6].is_null()) CO_TRY_STATUS(co_await expect(Type::detach));
  co_return answer[9].count().value_or(0);
}

size_t Amqp1Client::payload_bytes_max() const { return frame_max_ - transfer_overhead_bytes; }

void Amqp1Client::send(Type type, const std::vector<Bytes>& fields, BytesView payload) {
  amqp1::Frame::append(output_, 0, make::list(type, fields), payload, type == Type::sasl_init);
  if (type == Type::transfer) ++next_outgoing_;
}

void Amqp1Client::send_drain(uint32_t delivery_count, uint32_t credit) {
  send(Type::flow,
       {make::uint(next_incoming_), make::uint(client_window), make::uint(next_outgoing_), make::uint(client_window),
        make::uint(0), make::uint(delivery_count), make::uint(credit), make::null(), make::flag(true)});
}

Task<Status> Amqp1Client::flush() {
  if (output_.empty()) co_return Status();
  co_return co_await with_timeout(broker_limit, write_all(*stream_, Buffer(std::exchange(output_, {}))));
}

Status Amqp1Client::take_note_of(const amqp1::Value& performative) {
  const Type type = performative.type;
  const Items fields = performative.items();
  if (type == Type::transfer) ++next_incoming_;
  if (type == Type::flow) {
    const uint32_t unseen = next_outgoing_ - fields[0].count().value_or(0), window = fields[1].count().value_or(0);
    window_end_ = next_outgoing_ + window - std::min(window, unseen);
  }
  if (type != Type::detach && type != Type::end && type != Type::close) return {};
  const amqp1::Value error = fields[type == Type::detach ? 2 : 0];
  if (!is_closing_ || !error.is_null()) ended_ = fail(ErrorCode::closed, "{}", amqp1_error_text(error));
  return ended_;
}

Task<Result<amqp1::Frame>> Amqp1Client::receive() {
  CO_TRY_STATUS(ended_);
  CO_TRY_STATUS(co_await flush());
  while (true) {
    CO_TRY(const std::optional<amqp1::Frame> frame, amqp1::Frame::decode(input_->rest()));
    if (!frame) {
      CO_TRY_STATUS(co_await input_->receive(broker_limit));
      continue;
    }
    input_->take(frame->size);
    CO_TRY_STATUS(take_note_of(frame->performative));
    co_return *frame;
  }
}

Task<Result<Items>> Amqp1Client::expect(Type type) {
  while (true) {
    CO_TRY(const amqp1::Frame frame, co_await receive());
    if (frame.performative.type == type) co_return frame.performative.items();
  }
}

Task<Status> Amqp1Client::close() {
  is_closing_ = true;
  for (const Type type : {Type::end, Type::close}) {
    send(type, {});
    CO_TRY_STATUS(co_await expect(type));
  }
  co_return Status();
}

}  // namespace asterism::queues::moving
