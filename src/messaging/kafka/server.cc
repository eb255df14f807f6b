#include "messaging/kafka/server.h"

#include <algorithm>
#include <deque>

#include "messaging/kafka/api.h"
#include "messaging/kafka/frame.h"
#include "messaging/partitioned_log.h"
#include "runtime/io.h"

namespace asterism::kafka {

namespace {

constexpr size_t read_bytes = 256 << 10;

}  // namespace

/// Requests begin in their order and run side by side, so that a producer's batches share a sync; answers leave in the
/// order of the requests, as clients expect.
class Server::Connection {
 public:
  Connection(Server& server, std::unique_ptr<Stream> stream)
      : server_(server),
        stream_(std::move(stream)),
        client_{stream_->remote_address(), {}},
        tasks_(server.log_.context().executor) {
    ServiceContext& context = server.log_.context();
    if (context.logins != nullptr)
      client_.login = std::make_unique<Login>(*context.logins, context.random, client_.address);
  }

  Task<void> run() {
    tasks_.spawn(write_answers());
    while (!closed_) {
      const uint64_t before = received_.received();
      if (!co_await receive(*stream_, received_, knows_client() ? read_bytes : login_bytes_max)) break;
      server_.counters_.bytes_received += received_.received() - before;
      while (!closed_ && take_request()) {
        while (!closed_ && is_full()) co_await answered_.wait();
      }
    }
    // Finishes and answers pending requests while the client still listens.
    while (!closed_ && !answers_.empty()) co_await answered_.wait();
    close();
    co_await tasks_.join();
  }

 private:
  struct Answer {
    bool ready = false;
    Buffers bytes;  // none: the client wants none
  };

  bool knows_client() const { return client_.login == nullptr; }
  bool is_full() const {
    return answers_.size() >= (knows_client() ? requests_most : 1) || under_way_ >= bytes_under_way_most;
  }

  /// False where no whole request is there.
  bool take_request() {
    auto received = receive_request(received_, knows_client() ? request_bytes_max : login_bytes_max);
    if (!received) {
      server_.log_.context().log.warning("closed {}: {}", client_.address.to_string(), received.error().message);
      close();
      return false;
    }
    std::optional<Bytes>& request = *received;
    if (!request) return false;
    auto answer = std::make_shared<Answer>();
    answers_.push_back(answer);
    under_way_ += request->size();
    tasks_.spawn(answer_request(std::move(*request), std::move(answer)));
    return true;
  }

  Task<void> answer_request(Buffer request, std::shared_ptr<Answer> answer) {
    const Instant begun = server_.log_.context().executor.now();
    const auto key = request.size() < 2 ? int16_t{-1} : load_big_endian<int16_t>(request.data());
    auto body = co_await server_.broker_.serve(client_, request);
    under_way_ -= request.size();
    if (!body) {
      server_.log_.context().log.warning("closed {}: {}", client_.address.to_string(), body.error().message);
      co_return close();
    }
    answer->bytes = std::move(*body);
    answer->ready = true;
    if (find_api(key) != nullptr) server_.counters_.requests[key].record(server_.log_.context().executor.now() - begun);
    ready_.wake_all();
  }

  Task<void> write_answers() {
    while (!closed_) {
      Buffers pieces;
      while (!answers_.empty() && answers_.front()->ready) {
        Buffers& bytes = answers_.front()->bytes;
        server_.counters_.bytes_sent += size_of(bytes);
        std::ranges::move(bytes, std::back_inserter(pieces));
        answers_.pop_front();
      }
      answered_.wake_all();
      if (pieces.empty()) {
        co_await ready_.wait();
      } else if (!co_await write(*stream_, std::move(pieces))) {
        close();
      }
    }
  }

  void close() {
    if (std::exchange(closed_, true)) return;
    stream_->close();
    ready_.wake_all();
    answered_.wake_all();
  }

  Server& server_;
  std::unique_ptr<Stream> stream_;
  Client client_;
  ReceiveBuffer received_;
  std::deque<std::shared_ptr<Answer>> answers_;  // in the order of the requests
  size_t under_way_ = 0;
  bool closed_ = false;
  WaitQueue ready_, answered_;
  TaskGroup tasks_;
};

Server::Server(messaging::PartitionedLog& log)
    : log_(log), broker_(log), connections_(log.context().executor, log.context().clients, connections_max) {}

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
  page.counter("asterism_kafka_received_bytes_total", "Bytes received from Kafka clients.", counters_.bytes_received);
  page.counter("asterism_kafka_sent_bytes_total", "Bytes sent to Kafka clients.", counters_.bytes_sent);
  for (const auto& [key, time] : counters_.requests)
    page.histogram("asterism_kafka_request_seconds", "From the whole Kafka request to the whole answer, by API.", time,
                   {{"api", find_api(key)->name}});
}

}  // namespace asterism::kafka
