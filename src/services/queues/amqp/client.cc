#include "services/queues/amqp/client.h"

#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/queues/limits.h"

namespace asterism::queues::amqp {

Task<Result<std::unique_ptr<Client>>> Client::open(Network& network, Address address, Duration limit) {
  return open(network, std::move(address), limit, {});
}

Task<Result<std::unique_ptr<Client>>> Client::open(Network& network, Address address, Duration limit, Options options) {
  CO_TRY(auto stream, co_await with_timeout(limit, connect_stream(network, std::move(address))));
  auto client = std::make_unique<Client>(std::move(stream), limit);
  CO_TRY_STATUS(co_await with_timeout(limit, client->shake_hands(options)));
  co_return client;
}

Task<Status> Client::shake_hands(const Options& options) {
  using enum MethodId;
  output_ = protocol_header;
  CO_TRY_STATUS(co_await receive());
  const Bytes login = '\0' + options.user + '\0' + options.password;
  Method{.id = connection_start_ok, .table = options.client_properties, .mechanism = "PLAIN", .response = login}
      .append_to(output_, 0);
  CO_TRY(const Received tune, co_await receive());
  const uint64_t offered = tune.method().frame_max;
  const uint64_t frame_max = offered == 0 ? frame_bytes_max : std::min<uint64_t>(offered, frame_bytes_max);
  Method{.id = connection_tune_ok, .channel_max = 1, .frame_max = frame_max, .heartbeat = options.heartbeat_s}
      .append_to(output_, 0);
  Method{.id = connection_open, .vhost = options.vhost}.append_to(output_, 0);
  CO_TRY_STATUS(co_await receive());
  CO_TRY_STATUS(co_await call({.id = channel_open}));
  co_return Status();
}

void Client::publish(const Method& method, BytesView body, BytesView properties) {
  send(method);
  // A large body must not be copied as the buffer grows. Its frames add less than 1 %.
  output_.reserve(output_.size() + properties.size() + body.size() + body.size() / 100);
  append_content(output_, 1, properties, body, frame_bytes_least);
}

Task<Status> Client::flush() {
  if (output_.empty()) co_return Status();
  co_return co_await with_timeout(limit_, write_all(*stream_, Buffer(std::exchange(output_, {}))));
}

Task<Result<Client::Received>> Client::receive() {
  using enum MethodId;
  if (!output_.empty()) CO_TRY_STATUS(co_await write_all(*stream_, Buffer(std::exchange(output_, {}))));
  CO_TRY(const Frame frame, co_await next_frame(input_));
  Received received{.payload = Bytes(frame.payload)};
  CO_TRY(const Method method, Method::decode(received.payload));
  if (method.id == connection_close || method.id == channel_close)
    co_return fail(ErrorCode::closed, "{}", method.reply_text);
  if (method.id != basic_deliver && method.id != basic_get_ok && method.id != basic_return) co_return received;
  CO_TRY(const Frame second, co_await next_frame(input_));
  CO_TRY(const ContentHeader header, ContentHeader::decode(second.payload));
  if (header.body_bytes > body_bytes_max)
    co_return fail(ErrorCode::too_large, "a message has {} bytes, and {} is the most", header.body_bytes,
                   body_bytes_max);
  received.properties = header.properties;
  received.body.reserve(header.body_bytes);
  while (received.body.size() < header.body_bytes) {
    CO_TRY(const Frame part, co_await next_frame(input_));
    received.body += part.payload;
  }
  co_return received;
}

Task<Result<Client::Received>> Client::receive_answer() {
  using enum MethodId;
  while (true) {
    CO_TRY(Received received, co_await receive());
    const MethodId id = received.method().id;
    if (id != basic_deliver && id != basic_return && id != basic_ack && id != basic_nack) co_return received;
    unasked_.push_back(std::move(received));
  }
}

Task<Result<Client::Received>> Client::call(Method method) {
  send(method);
  co_return co_await with_timeout(limit_, receive_answer());
}

Task<Result<Client::Received>> Client::next() {
  if (unasked_.empty()) co_return co_await with_timeout(limit_, receive());
  Received first = std::move(unasked_.front());
  unasked_.pop_front();
  co_return first;
}

}  // namespace asterism::queues::amqp
