#include "services/log/kafka/server.h"

#include "engine/runtime/io.h"
#include "front/access/over_limit.h"
#include "front/clients/pipeline.h"
#include "services/log/kafka/frame.h"
#include "services/log/kafka/messages/api.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

namespace {

constexpr size_t read_bytes = 256 << 10;

/// These wait for records or for other members, so their time says nothing about the node.
bool waits_on_purpose(ApiKey key) {
  return key == ApiKey::fetch || key == ApiKey::share_fetch || key == ApiKey::join_group || key == ApiKey::sync_group;
}

/// A delayed heartbeat could end a membership.
bool is_heartbeat(ApiKey key) {
  return key == ApiKey::heartbeat || key == ApiKey::consumer_group_heartbeat || key == ApiKey::share_group_heartbeat;
}

/// -1 if the request is too short.
int16_t api_key_of(BytesView request) {
  return request.size() < 2 ? int16_t{-1} : load_big_endian<int16_t>(request.data());
}

}  // namespace

/// Requests begin in their order and run side by side, so that a producer's batches share a sync; answers leave in the
/// order of the requests, as clients expect.
class Server::Connection {
 public:
  Connection(Server& server, std::unique_ptr<Stream> stream)
      : server_(server),
        client_{stream->remote_address(), {}},
        pipeline_(server.log_.context().executor, std::move(stream),
                  {.requests_max = requests_most,
                   .bytes_max = bytes_under_way_most,
                   .bytes_sent = &server.counters_.bytes_sent,
                   .memory = &server.broker_.memory()}) {
    ServiceContext& context = server.log_.context();
    if (context.logins != nullptr)
      client_.login = std::make_unique<Login>(*context.logins, context.random, client_.address);
  }

  Task<void> run() {
    while (!pipeline_.closed()) {
      if (!arriving_.set(announced_bytes())) co_await arriving_.wait();
      const uint64_t before = received_.received();
      if (!co_await receive(pipeline_.stream(), received_, knows_client() ? read_bytes : login_bytes_max)) break;
      server_.counters_.bytes_received += received_.received() - before;
      while (std::optional<Bytes> request = take_request()) {
        if (!is_within_limit(*request)) co_await throttle();
        if (pipeline_.closed()) break;
        Pipeline::Ticket ticket = pipeline_.admit(request->size());
        pipeline_.spawn(answer_request(std::move(*request), std::move(ticket), arriving_.take()));
        while (pipeline_.full() || is_logging_in()) co_await pipeline_.progress();
      }
    }
    // A fetch that still waits must not lock records for a client that is gone.
    for (const auto& session : client_.share_sessions) session->close();
    co_await pipeline_.finish();
  }

 private:
  bool knows_client() const { return client_.login == nullptr; }
  bool is_logging_in() const { return !knows_client() && pipeline_.pending() > 0 && !pipeline_.closed(); }

  /// Of the request that is arriving. A new connection cannot take the turn with a length alone.
  uint64_t announced_bytes() const {
    const BytesView begun = received_.view();
    if (begun.size() < length_bytes || received_.received() <= LargeRequests::small_bytes_max) return 0;
    return load_big_endian<uint32_t>(begun.data());
  }

  /// Nothing where no whole request is there, or the connection is closed.
  std::optional<Bytes> take_request() {
    if (pipeline_.closed()) return std::nullopt;
    auto received = receive_request(received_, knows_client() ? request_bytes_max : login_bytes_max);
    if (received) return std::move(*received);
    close(received.error());
    return std::nullopt;
  }

  bool is_within_limit(BytesView request) {
    if (!client_.principal || is_heartbeat(ApiKey{api_key_of(request)})) return true;
    return server_.limits_.take(client_.principal->role(), server_.log_.context().executor.now());
  }

  Task<void> throttle() {
    ASSERT(client_.principal);
    Executor& executor = server_.log_.context().executor;
    const Instant began = executor.now();
    co_await wait_for_request_limit(server_.limits_, client_.principal->role(), executor);
    client_.throttled += executor.now() - began;
  }

  Task<void> answer_request(Buffer request, Pipeline::Ticket ticket, LargeRequests::Claim) {
    ServiceContext& context = server_.log_.context();
    const Instant begun = context.executor.now();
    const auto key = api_key_of(request);
    auto body = co_await server_.broker_.serve(client_, request);
    const Duration took = context.executor.now() - begun;
    // The broker counts the errors within answers.
    context.traffic.count(waits_on_purpose(ApiKey{key}) ? std::nullopt : std::optional(took), !body);
    if (!body) co_return close(body.error());
    ticket.answer(std::move(*body));
    const Api* api = find_api(key);
    if (api == nullptr) co_return;
    server_.counters_.requests[key].record(took);
    if (!waits_on_purpose(api->key)) context.executor.meter().note_request(api->name, took);
  }

  void close(const asterism::Error& why) {
    server_.log_.context().log.warning("closed {}: {}", client_.address.to_string(), why.message);
    pipeline_.close();
  }

  Server& server_;
  Client client_;
  ReceiveBuffer received_;
  LargeRequests::Claim arriving_{server_.log_.context().large_requests};
  Pipeline pipeline_;
};

Server::Server(log::PartitionedLog& log)
    : log_(log),
      broker_(log),
      limits_(log.context().access),
      connections_(log.context().executor, log.context().clients, connections_max) {}

Server::~Server() { stop(); }

Status Server::listen(const Address& address) {
  TRY_STATUS(connections_.listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
    Connection connection(*this, std::move(stream));
    co_await connection.run();
  }));
  log_.context().log.info("Kafka clients are served at {}", address.to_string());
  return {};
}

void Server::stop() { connections_.stop(); }

void Server::report(MetricsPage& page) const {
  connections_.report(page, "kafka", "Kafka");
  broker_.report(page);
  page.counter("asterism_kafka_received_bytes_total", "Bytes received from Kafka clients.", counters_.bytes_received);
  page.counter("asterism_kafka_sent_bytes_total", "Bytes sent to Kafka clients.", counters_.bytes_sent);
  for (const auto& [key, time] : counters_.requests)
    page.histogram("asterism_kafka_request_seconds", "From the whole Kafka request to the whole answer, by API.", time,
                   {{"api", find_api(key)->name}});
}

}  // namespace asterism::kafka
