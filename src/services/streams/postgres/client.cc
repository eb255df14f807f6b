#include "services/streams/postgres/client.h"

namespace asterism::streams::postgres {

Task<Result<std::unique_ptr<Client>>> Client::open(Network& network, Address address) {
  CO_TRY(auto stream, co_await connect(network, address));
  auto client = std::make_unique<Client>(std::move(stream));
  CO_TRY_STATUS(co_await client->send(encode_start({.code = protocol_3_0, .parameters = {{"user", "asterism"}}})));
  CO_TRY(const Reply greeting, co_await client->receive());
  if (greeting.error) co_return fail(ErrorCode::unavailable, "{}", greeting.error->message);
  client->key_ = greeting.key;
  co_return client;
}

Task<Result<Reply>> Client::query(std::string text) {
  CO_TRY_STATUS(co_await send(encode_query(text)));
  co_return co_await receive();
}

Task<Result<Reply>> Client::execute(std::string text, TextRow parameters) {
  CO_TRY_STATUS(co_await send(encode_extended_query(text, parameters) + encode_sync()));
  co_return co_await receive();
}

Task<Status> Client::send(Bytes messages) { return write_all(*stream_, std::move(messages)); }

Task<Result<Reply>> Client::receive(char last) {
  Reply reply;
  while (reply.status == 0 && !reply.types.ends_with(last)) {
    const auto message = first_message(input_.rest(), INT32_MAX);
    if (!message || (*message && !reply.add(**message))) co_return fail(ErrorCode::corrupt, "a malformed message");
    if (*message) {
      input_.take((*message)->size);
      continue;
    }
    const Status received = co_await input_.receive();
    if (!received && reply.error) break;
    CO_TRY_STATUS(received);
  }
  co_return reply;
}

}  // namespace asterism::streams::postgres
