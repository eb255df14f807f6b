// A client of Kafka's protocol over one connection, one request at a time: for the simulator's load and the command
// line.
#pragma once

#include <memory>

#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/log/kafka/messages/all.h"

namespace asterism::kafka {

/// After an error it is of no use any more, and the request may have been done.
class KafkaClient {
 public:
  /// Errors: timeout, and those of Network::connect.
  static Task<Result<std::unique_ptr<KafkaClient>>> connect(Network& network, Address address, Instant deadline);

  /// By the mechanism PLAIN. Errors: unauthorized, and those of ask().
  Task<Status> log_in(std::string user, std::string password, Instant deadline);

  static constexpr int16_t newest = -1;
  /// In the newest version unless told another one. Records of the response point into this client until its next
  /// request. Errors: timeout, closed, io, corrupt.
  template <class Response, class Request>
  Task<Result<Response>> ask(Request request, Instant deadline, int16_t version = newest) {
    static_assert(Request::api == Response::api);
    if (version == newest) version = find_api(static_cast<int16_t>(Request::api))->newest;
    Bytes body;
    encode(request, version, body);
    CO_TRY(const BytesView answer, co_await with_deadline(deadline, exchange(Request::api, version, std::move(body))));
    co_return decode<Response>(answer, version);
  }

 private:
  explicit KafkaClient(std::unique_ptr<Stream> stream) : stream_(std::move(stream)) {}
  Task<Result<BytesView>> exchange(ApiKey api, int16_t version, Bytes body);

  std::unique_ptr<Stream> stream_;
  Bytes received_;  // the latest answer
  int32_t requests_ = 0;
};

}  // namespace asterism::kafka
