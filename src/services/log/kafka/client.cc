#include "services/log/kafka/client.h"
#include "front/clients/stream_tasks.h"
#include "services/log/kafka/messages/api.h"

namespace asterism::kafka {

namespace {

constexpr size_t client_read_bytes = 256 << 10;
constexpr uint32_t answer_bytes_max = 256 << 20;

}  // namespace

Task<Result<std::unique_ptr<KafkaClient>>> KafkaClient::connect(Network& network, Address address, Instant deadline) {
  CO_TRY(auto stream, co_await with_deadline(deadline, connect_stream(network, std::move(address))));
  co_return std::unique_ptr<KafkaClient>(new KafkaClient(std::move(stream)));
}

Task<Status> KafkaClient::log_in(std::string user, std::string password, Instant deadline) {
  CO_TRY(const auto chosen, co_await ask<SaslHandshakeResponse>(SaslHandshakeRequest{"PLAIN"}, deadline));
  if (chosen.error != Error::none) co_return fail(ErrorCode::unsupported, "the broker takes no passwords");
  const Bytes separator(1, '\0');
  CO_TRY(const auto response, co_await ask<SaslAuthenticateResponse>(
                                  SaslAuthenticateRequest{{separator + user + separator + password}}, deadline));
  if (response.error == Error::none) co_return Status();
  co_return fail(ErrorCode::unauthorized, "{}", response.error_message.value_or("the login was refused"));
}

Task<Result<BytesView>> KafkaClient::exchange(ApiKey api, int16_t version, Bytes body) {
  Bytes request(length_bytes, '\0');
  encode_header({static_cast<int16_t>(api), version, ++requests_, "asterism"}, request);
  request += body;
  store_big_endian(request.data(), static_cast<uint32_t>(request.size() - length_bytes));
  CO_TRY_STATUS(co_await write(*stream_, std::move(request)));
  received_.clear();
  const auto length = [&] { return load_big_endian<uint32_t>(received_.data()); };
  while (received_.size() < length_bytes || received_.size() < length_bytes + length()) {
    CO_TRY(const Bytes more, co_await read(*stream_, client_read_bytes));
    if (more.empty()) co_return fail(ErrorCode::closed, "the broker closed the connection");
    received_ += more;
    if (received_.size() >= length_bytes && length() > answer_bytes_max)
      co_return fail(ErrorCode::corrupt, "an answer of {} bytes", length());
  }
  BytesView answer = BytesView(received_).substr(length_bytes);
  CO_TRY(const int32_t answered, decode_response_header(api, version, answer));
  if (answered != requests_) co_return fail(ErrorCode::corrupt, "the answer to another request");
  co_return answer;
}

}  // namespace asterism::kafka
