// Writes to Redis that may wait for a replica, which redis-benchmark cannot send. For bench/keys; prints a line of
// JSON.
//   keys_load HOST PORT REQUESTS CLIENTS PIPELINED REPLICAS
// Each client sends PIPELINED SETs at once. With REPLICAS above 0, one WAIT follows them in the same packet.
#include <cstdio>
#include <cstdlib>

#include "engine/base/metrics.h"
#include "engine/runtime/io.h"
#include "front/command/run_task.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

using namespace asterism;
namespace resp = keys::resp;

namespace {

constexpr size_t key_count = 100'000, value_bytes = 100;

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "keys_load: %s\n", why.c_str());
  std::exit(1);
}

template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().message);
  return std::move(*result);
}

struct Load {
  Address server;
  int64_t requests_left = 0, clients = 0, pipelined = 0, replicas = 0;
  LatencyHistogram latency{};  // of whole pipelines
};

Bytes next_pipeline(const Load& load, Random& random) {
  static const Bytes value(value_bytes, 'x');
  Bytes pipeline;
  for (int64_t i = 0; i < load.pipelined; ++i)
    resp::write_request({{"SET", fmt::format("key:{:012}", random.below(key_count)), value}}, pipeline);
  if (load.replicas > 0) resp::write_request({{"WAIT", std::to_string(load.replicas), "0"}}, pipeline);
  return pipeline;
}

Task<void> receive_replies(const Load& load, Stream& stream) {
  Bytes received;
  for (int64_t missing = load.pipelined + (load.replicas > 0); missing > 0;) {
    const Bytes more = must(co_await read(stream, 64 << 10));
    if (more.empty()) give_up("the server has closed the connection");
    received += more;
    BytesView rest = received;
    for (; const auto reply = must(resp::take_value(rest)); --missing) {
      const bool is_wait = load.replicas > 0 && missing == 1;
      if (is_wait ? reply->number < load.replicas : reply->text != "OK") give_up("the server answers " + reply->text);
    }
    received.erase(0, received.size() - rest.size());
  }
}

Task<void> run_client(RealCore& core, Load& load) {
  const std::unique_ptr<Stream> stream = must(co_await connect(core.network(), load.server));
  while (load.requests_left > 0) {
    load.requests_left -= load.pipelined;
    const Instant sent = core.clock().now();
    if (!co_await write(*stream, next_pipeline(load, core.random()))) give_up("the connection broke");
    co_await receive_replies(load, *stream);
    load.latency.record(core.clock().now() - sent);
  }
}

Task<Duration> run_clients(RealCore& core, Load& load) {
  const Instant began = core.clock().now();
  TaskGroup clients(core.executor());
  for (int64_t i = 0; i < load.clients; ++i) clients.spawn(run_client(core, load));
  co_await clients.join();
  co_return core.clock().now() - began;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 7) give_up("see the head of bench/keys_load.cc");
  Load load{.server = {arguments[1], static_cast<uint16_t>(std::atoi(arguments[2]))},
            .requests_left = std::atol(arguments[3]),
            .clients = std::atol(arguments[4]),
            .pipelined = std::atol(arguments[5]),
            .replicas = std::atol(arguments[6])};
  RealCore core;
  const std::chrono::duration<double> took = *run_task(core, run_clients(core, load));
  const std::chrono::duration<double, std::milli> p99 = load.latency.quantile(0.99);
  const auto requests = static_cast<double>(load.latency.count() * load.pipelined);
  std::printf("{\"per_s\":%.1f,\"p99_ms\":%.3f}\n", requests / took.count(), p99.count());
}
