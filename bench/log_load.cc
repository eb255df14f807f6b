// A load on a log that speaks Kafka's protocol, from one thread, for bench/log. Prints one line of JSON.
//   log_load batches BROKER TOPIC SECONDS BYTES     batches so large, of records of 1 KB, five of them under way
//   log_load keyed BROKER TOPIC SECONDS PRODUCERS   each has one record under way, of 100 bytes and with a key
//   log_load latency BROKER TOPIC SECONDS RATE      so many records a second, from being due to being consumed
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>

#include "engine/base/metrics.h"
#include "engine/runtime/channel.h"
#include "front/command/run_task.h"
#include "services/log/kafka/client.h"
#include "services/log/records/partitioner.h"
#include "services/log/records/record_batch.h"

using namespace asterism;

namespace {

constexpr Duration limit = 10s;
constexpr size_t record_bytes = 100;

struct Run {
  RealCore core;
  Address broker;
  std::string topic;
  Duration time{};
  LatencyHistogram latency;    // of each request
  size_t records_of_each = 1;  // with a record, or so many
  std::vector<Address> leaders;
  std::map<Address, std::unique_ptr<kafka::KafkaClient>> shared;

  Instant now() { return core.executor().now(); }
};

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "log_load: %s\n", why.c_str());
  std::exit(1);
}

template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().message);
  return std::move(*result);
}

using Connections = std::map<Address, std::unique_ptr<kafka::KafkaClient>>;

Task<kafka::KafkaClient*> connect(Run& run, Connections& to, Address broker) {
  auto& known = to[broker];
  if (!known) known = must(co_await kafka::KafkaClient::connect(run.core.network(), broker, run.now() + limit));
  co_return known.get();
}

Task<void> find_leaders(Run& run) {
  Connections connections;
  kafka::KafkaClient* client = co_await connect(run, connections, run.broker);
  std::vector<Address> leaders;
  while (leaders.empty()) {
    kafka::MetadataRequest request;
    request.topics.emplace().push_back({{}, run.topic});
    const auto answer = must(co_await client->ask<kafka::MetadataResponse>(std::move(request), run.now() + limit, 9));
    std::map<int32_t, Address> brokers;
    for (const auto& each : answer.brokers) brokers[each.node_id] = {each.host, static_cast<uint16_t>(each.port)};
    for (const auto& topic : answer.topics)
      for (const auto& partition : topic.partitions) {
        leaders.resize(std::max(leaders.size(), static_cast<size_t>(partition.index) + 1));
        leaders[static_cast<size_t>(partition.index)] = brokers[partition.leader_id];
      }
    if (leaders.empty() || std::find(leaders.begin(), leaders.end(), Address()) != leaders.end()) {
      leaders.clear();
      co_await sleep_for(100ms);
    }
  }
  run.leaders = std::move(leaders);
}

Task<void> produce(Run& run, Connections& connections, size_t partition, BytesView batch) {
  const Instant deadline = run.now() + limit;
  while (true) {
    kafka::KafkaClient* client = co_await connect(run, connections, run.leaders.at(partition));
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 10'000;
    request.topics.push_back({run.topic, {{static_cast<int32_t>(partition), {{batch}}}}});
    const auto answer = must(co_await client->ask<kafka::ProduceResponse>(std::move(request), deadline, 8));
    const kafka::Error error = answer.topics.at(0).partitions.at(0).error;
    if (error == kafka::Error::none) co_return;
    // A cluster that was frozen while the other one ran may have elected new leaders.
    if (error != kafka::Error::not_leader_or_follower || run.now() >= deadline) give_up("a record was refused");
    co_await find_leaders(run);
  }
}

Task<void> produce_batches(Run& run, const Bytes& batch, Instant end) {
  Connections connections;
  while (run.now() < end) {
    const Instant begun = run.now();
    co_await produce(run, connections, 0, batch);
    run.latency.record(run.now() - begun);
  }
}

Task<Result<bool>> run_batches(Run& run, size_t bytes) {
  constexpr size_t under_way = 5, value_bytes = 1024;
  co_await find_leaders(run);
  run.records_of_each = bytes / value_bytes;
  std::vector<kafka::Record> records(run.records_of_each);
  for (kafka::Record& record : records) {
    record.timestamp = run.core.clock().wall_now().us / 1000;
    record.value.emplace();
    while (record.value->size() < value_bytes) *record.value += fmt::format("{:016x}", run.core.random().next());
  }
  const Bytes batch = kafka::write_batch(records);
  TaskGroup tasks(run.core.executor());
  for (size_t i = 0; i < under_way; ++i) tasks.spawn(produce_batches(run, batch, run.now() + run.time));
  co_await tasks.join();
  co_return true;
}

Task<void> produce_keyed(Run& run, Random& random, Instant end) {
  Connections connections;
  while (run.now() < end) {
    kafka::Record record;
    record.timestamp = run.core.clock().wall_now().us / 1000;
    record.key = fmt::format("{:016x}", random.next());
    record.value = Bytes(record_bytes - record.key->size(), 'x');
    const Instant begun = run.now();
    const size_t partition = kafka::partition_of(*record.key, run.leaders.size());
    const Bytes batch = kafka::write_batch({std::move(record)});
    co_await produce(run, connections, partition, batch);
    run.latency.record(run.now() - begun);
  }
}

Task<Result<bool>> run_keyed(Run& run, size_t producers) {
  co_await find_leaders(run);
  TaskGroup tasks(run.core.executor());
  for (size_t i = 0; i < producers; ++i) tasks.spawn(produce_keyed(run, run.core.random(), run.now() + run.time));
  co_await tasks.join();
  co_return true;
}

Task<void> consume(Run& run, size_t records, Event& listens) {
  Connections connections;
  kafka::KafkaClient* client = co_await connect(run, connections, run.leaders.at(0));
  int64_t offset = -1;
  while (offset < 0) {
    kafka::ListOffsetsRequest ends;
    ends.topics.push_back({run.topic, {{0, -1, kafka::latest_timestamp}}});
    const auto end = must(co_await client->ask<kafka::ListOffsetsResponse>(std::move(ends), run.now() + limit, 5));
    offset = end.topics.at(0).partitions.at(0).offset;
    if (offset >= 0) break;
    co_await find_leaders(run);
    client = co_await connect(run, connections, run.leaders.at(0));
  }
  listens.set();
  while (run.latency.count() < records) {
    kafka::FetchRequest request;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.topics.push_back({run.topic, {}, {{0, -1, offset, -1, -1, 1 << 20}}});
    const auto answer = must(co_await client->ask<kafka::FetchResponse>(std::move(request), run.now() + limit, 11));
    const auto& partition = answer.topics.at(0).partitions.at(0);
    if (partition.error != kafka::Error::none) {
      co_await find_leaders(run);
      client = co_await connect(run, connections, run.leaders.at(0));
      continue;
    }
    for (const auto& piece : partition.records.pieces)
      for (BytesView rest = piece; !rest.empty();) {
        const auto header = must(kafka::read_batch_header(rest));
        for (const auto& record : must(kafka::read_records(rest.substr(0, header.bytes)))) {
          Instant due;
          std::memcpy(&due, record.value->data(), sizeof due);
          run.latency.record(run.now() - due);
        }
        offset = header.next_offset();
        rest.remove_prefix(header.bytes);
      }
  }
}

Task<Result<bool>> run_latency(Run& run, size_t rate) {
  co_await find_leaders(run);
  const auto records = static_cast<size_t>(run.time / 1s) * rate;
  Event listens;
  TaskGroup tasks(run.core.executor());
  tasks.spawn(consume(run, records, listens));
  co_await listens.wait();
  const Instant begin = run.now();
  Connections connections;
  for (size_t i = 0; i < records; ++i) {
    const Instant due = begin + i * Duration(1s) / static_cast<int64_t>(rate);
    if (due > run.now()) co_await sleep_for(due - run.now());
    kafka::Record record;
    record.timestamp = run.core.clock().wall_now().us / 1000;
    record.value = Bytes(record_bytes, 'x');
    std::memcpy(record.value->data(), &due, sizeof due);
    const Bytes batch = kafka::write_batch({std::move(record)});
    co_await produce(run, connections, 0, batch);
  }
  co_await tasks.join();
  co_return true;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 6) give_up("usage: log_load batches|keyed|latency HOST:PORT TOPIC SECONDS NUMBER");
  Run run;
  const std::string broker = arguments[2];
  run.broker = {broker.substr(0, broker.rfind(':')),
                static_cast<uint16_t>(std::atoi(broker.substr(broker.rfind(':') + 1).c_str()))};
  run.topic = arguments[3];
  run.time = Duration(1s) * std::atoi(arguments[4]);
  const auto number = static_cast<size_t>(std::atoi(arguments[5]));
  const std::string kind = arguments[1];
  const auto done = run_task(run.core, kind == "batches" ? run_batches(run, number)
                                       : kind == "keyed" ? run_keyed(run, number)
                                                         : run_latency(run, number));
  if (!done || !*done) give_up("it was interrupted");
  const auto ms = [&](double share) {
    return std::chrono::duration<double, std::milli>(run.latency.quantile(share)).count();
  };
  std::printf(
      "{\"records_s\":%.0f,\"p50_ms\":%.3f,\"p99_ms\":%.3f}\n",
      static_cast<double>(run.latency.count() * run.records_of_each) / std::chrono::duration<double>(run.time).count(),
      ms(0.5), ms(0.99));
}
