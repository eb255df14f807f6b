#include "services/log/cli/consume_run.h"

#include <algorithm>
#include <boost/json.hpp>
#include <csignal>
#include <set>

#include "engine/base/base64.h"
#include "engine/base/calendar.h"
#include "engine/base/utf8.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/log/records/marker.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr int32_t fetch_wait_ms = 100;
constexpr int32_t partition_bytes = 1 << 20;
constexpr Duration fetch_retry_pause = 100ms;
/// Later versions name topics by their ids.
constexpr int16_t fetch_version = 12;

void put_bytes(json::object& object, const std::string& name, const std::optional<Bytes>& bytes) {
  if (!bytes)
    object[name] = nullptr;
  else if (is_utf8(*bytes))
    object[name] = *bytes;
  else
    object[name + "_base64"] = to_base64(*bytes);
}

std::string to_json(size_t partition, const kafka::Record& record) {
  json::object object{{"partition", partition}, {"offset", record.offset}, {"time", print_timestamp(record.timestamp)}};
  put_bytes(object, "key", record.key);
  put_bytes(object, "value", record.value);
  if (!record.headers.empty()) {
    json::object headers;
    for (const kafka::Header& header : record.headers) put_bytes(headers, header.key, header.value);
    object["headers"] = std::move(headers);
  }
  return json::serialize(object);
}

class ConsumeRun {
 public:
  ConsumeRun(RealCore& core, LogAccess& log, const ConsumeOptions& options)
      : core_(core), log_(log), options_(options), to_terminal_(is_terminal(1)) {}
  Task<Status> run();

 private:
  struct Reading {
    size_t partition = 0;
    int64_t next = 0, end = INT64_MAX;  // where it reads on, and ends
  };

  Task<Status> begin();
  Task<Status> read_from(Address leader);
  Status print(Reading& reading, BytesView batches, kafka::CommittedBatches& committed);
  bool complete() const {
    return printed_ >= options_.count ||
           std::ranges::all_of(readings_, [](const Reading& reading) { return reading.next >= reading.end; });
  }

  RealCore& core_;
  LogAccess& log_;
  const ConsumeOptions& options_;
  const bool to_terminal_;
  LogAccess::Topic topic_;
  std::vector<Reading> readings_;
  uint64_t printed_ = 0;
  bool moved_ = false;  // some partition has no leader, or another than was known
};

/// Finds out where to begin and to end.
Task<Status> ConsumeRun::begin() {
  CO_TRY(topic_, co_await log_.find_topic(options_.topic));
  if (options_.partition && *options_.partition >= topic_.leaders.size())
    co_return fail(ErrorCode::not_found, "{} has {}, from 0 on", options_.topic,
                   plural(topic_.leaders.size(), "partition"));
  CO_TRY(auto from, log_.parse_place(options_.from));
  from.is_stable = true;
  for (size_t i = 0; i < topic_.leaders.size(); ++i) {
    if (options_.partition && *options_.partition != i) continue;
    Reading& reading = readings_.emplace_back();
    reading.partition = i;
    CO_TRY(reading.next, co_await log_.find_offset(topic_, i, from));
    if (!options_.follow) {
      CO_TRY(reading.end,
             co_await log_.find_offset(topic_, i, {.offset = {}, .time = kafka::latest_timestamp, .is_stable = true}));
    }
  }
  co_return Status();
}

Task<Status> ConsumeRun::run() {
  CO_TRY_STATUS(co_await begin());
  while (!complete()) {
    std::set<Address> leaders;
    for (const Reading& reading : readings_) {
      if (reading.next >= reading.end) continue;
      if (const auto& leader = topic_.leaders[reading.partition])
        leaders.insert(*leader);
      else
        moved_ = true;
    }
    Status read;
    TaskGroup tasks(core_.executor());
    for (const Address& leader : leaders)
      tasks.spawn([](ConsumeRun& run, Address whom, Status& outcome) -> Task<void> {
        if (Status one = co_await run.read_from(std::move(whom)); !one) outcome = std::move(one);
      }(*this, leader, read));
    co_await tasks.join();
    CO_TRY_STATUS(std::move(read));
    if (!std::exchange(moved_, false)) continue;
    co_await sleep_for(fetch_retry_pause);
    if (auto found = co_await log_.find_topic(options_.topic); found && found->leaders.size() >= topic_.leaders.size())
      topic_ = std::move(*found);
  }
  co_return Status();
}

Task<Status> ConsumeRun::read_from(Address leader) {
  kafka::FetchRequest request;
  request.max_wait_ms = fetch_wait_ms;
  request.min_bytes = 1;
  request.isolation_level = kafka::read_committed;
  auto& asked = request.topics.emplace_back();
  asked.name = topic_.name;
  for (const Reading& reading : readings_)
    if (topic_.leaders[reading.partition] == leader && reading.next < reading.end)
      asked.partitions.push_back({.partition = static_cast<int32_t>(reading.partition),
                                  .fetch_offset = reading.next,
                                  .max_bytes = partition_bytes});
  const auto response = co_await log_.ask<kafka::FetchResponse>(leader, std::move(request), fetch_version);
  if (!response) {
    moved_ = true;
    co_return Status();
  }
  for (const auto& topic : response->topics) {
    for (const auto& answered : topic.partitions) {
      const auto reading = std::ranges::find(readings_, static_cast<size_t>(answered.index), &Reading::partition);
      if (reading == readings_.end()) continue;
      if (answered.error == kafka::Error::not_leader_or_follower) {
        moved_ = true;
        continue;
      }
      CO_TRY_STATUS(check(answered.error));
      kafka::CommittedBatches committed(answered.aborted.value_or(std::vector<kafka::AbortedTransaction>()));
      for (BytesView batches : answered.records.pieces) CO_TRY_STATUS(print(*reading, batches, committed));
    }
  }
  co_return Status();
}

Status ConsumeRun::print(Reading& reading, BytesView batches, kafka::CommittedBatches& committed) {
  std::string lines;
  while (!batches.empty()) {
    TRY(const auto header, kafka::read_batch_header(batches));
    std::vector<kafka::Record> records;
    if (committed.includes(header)) {
      TRY(records, kafka::read_records(batches));
    }
    batches.remove_prefix(header.bytes);
    for (const kafka::Record& record : records) {
      if (record.offset < reading.next || record.offset >= reading.end || printed_ >= options_.count) continue;
      if (options_.key && record.key != *options_.key) continue;
      ++printed_;
      if (options_.json)
        lines += to_json(reading.partition, record);
      else
        lines += to_terminal_ ? printable(record.value.value_or("")) : record.value.value_or("");
      lines += '\n';
    }
    reading.next = std::max(reading.next, header.next_offset());
  }
  return lines.empty() ? Status() : write_descriptor(1, lines);
}

}  // namespace

Status run_consume(const ConsumeOptions& options) {
  RealCore core;
  TRY(const auto log, LogAccess::open(core, options));
  bool interrupted = false;
  core.on_signals({SIGINT, SIGTERM, SIGHUP}, [&](int) { interrupted = true; });
  ConsumeRun run(core, *log, options);
  return run_task(core, run.run(), &interrupted).value_or(Status());
}

}  // namespace asterism
