// asterism produce: lines as records of a topic.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/json_reader.h"
#include "cli/log/commands.h"
#include "cli/log/log_access.h"
#include "cli/output.h"
#include "cli/progress_bar.h"
#include "cli/run_task.h"
#include "datastore/calendar.h"
#include "gateway/base64.h"
#include "messaging/kafka/partitioner.h"
#include "messaging/kafka/record_batch.h"
#include "runtime/real/system_file.h"
#include "runtime/real/terminal.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr size_t read_bytes = 1 << 20, line_bytes_max = 64 << 20;
constexpr size_t batch_bytes = 512 << 10;  // of records, unless one alone is larger
constexpr Duration give_up_after = 60s, produce_retry_pause = 100ms;

struct ProduceOptions : LogAccessOptions {
  std::string topic, file, format, key_separator;
  bool json = false;
};

/// "key" or, for bytes that are no text, "key_base64". Any other JSON than a string is taken as its text.
Result<std::optional<Bytes>> read_member(const json::object& object, const std::string& name) {
  if (const json::value* encoded = object.if_contains(name + "_base64")) {
    Bytes bytes;
    if (!encoded->is_string() || !from_base64(std::string_view(encoded->get_string()), bytes, line_bytes_max))
      return fail(ErrorCode::invalid_argument, "{}_base64 is no base64", name);
    return bytes;
  }
  const json::value* value = object.if_contains(name);
  if (value == nullptr || value->is_null()) return std::nullopt;
  return value->is_string() ? Bytes(std::string_view(value->get_string())) : json::serialize(*value);
}

/// A line as asterism consume --json prints it.
Result<kafka::Record> read_json(BytesView line) {
  boost::system::error_code error;
  const json::value parsed = json::parse(line, error);
  if (error || !parsed.is_object()) return fail(ErrorCode::invalid_argument, "no JSON object");
  const json::object& object = parsed.get_object();
  kafka::Record record;
  TRY(record.key, read_member(object, "key"));
  TRY(record.value, read_member(object, "value"));
  if (const json::value* time = object.if_contains("time")) {
    const auto ms = time->is_string() ? datastore::parse_timestamp(std::string_view(time->get_string())) : std::nullopt;
    if (!ms) return fail(ErrorCode::invalid_argument, "time is none: write \"2026-01-31T12:00:00Z\"");
    record.timestamp = *ms;
  }
  const json::value* headers = object.if_contains("headers");
  if (headers == nullptr) return record;
  if (!headers->is_object()) return fail(ErrorCode::invalid_argument, "headers are no JSON object");
  for (const auto& [name, value] : headers->get_object())
    record.headers.push_back({name, value.is_null()     ? std::nullopt
                                    : value.is_string() ? std::optional<Bytes>(std::string_view(value.get_string()))
                                                        : json::serialize(value)});
  return record;
}

class ProduceRun {
 public:
  ProduceRun(RealCore& core, LogAccess& log, const ProduceOptions& options)
      : core_(core),
        log_(log),
        options_(options),
        json_(options.format.empty() ? is_json_lines_name(options.file) : options.format == "jsonl") {}

  Task<Status> run(int input);
  uint64_t records() const { return sent_; }

 private:
  struct Lane {
    std::vector<kafka::Record> records;  // that are not sent
    int32_t sequence = 0;
  };

  Result<kafka::Record> read_line(BytesView line) const;
  Status add(BytesView line);
  Task<Status> send_all();
  Task<Status> send(size_t partition, std::vector<kafka::Record> records);

  RealCore& core_;
  LogAccess& log_;
  const ProduceOptions& options_;
  const bool json_;
  LogAccess::Topic topic_;
  int64_t producer_ = kafka::no_producer;
  std::vector<Lane> lanes_;  // one for each partition
  size_t keyless_lane_ = 0;
  uint64_t lines_ = 0, sent_ = 0;
};

Result<kafka::Record> ProduceRun::read_line(BytesView line) const {
  if (json_) return read_json(line);
  kafka::Record record;
  const size_t separator = options_.key_separator.empty() ? BytesView::npos : line.find(options_.key_separator);
  if (separator != BytesView::npos) record.key = Bytes(line.substr(0, separator));
  record.value = Bytes(separator == BytesView::npos ? line : line.substr(separator + options_.key_separator.size()));
  return record;
}

Status ProduceRun::add(BytesView line) {
  ++lines_;
  if (line.ends_with('\r')) line.remove_suffix(1);
  auto record = read_line(line);
  if (!record) return fail(record.error().code, "line {}: {}", lines_, record.error().message);
  if (record->timestamp == 0) record->timestamp = core_.clock().wall_now().us / 1000;
  Lane& lane = lanes_[record->key ? kafka::partition_of(*record->key, lanes_.size()) : keyless_lane_];
  lane.records.push_back(std::move(*record));
  return {};
}

Task<Status> ProduceRun::run(int input) {
  CO_TRY(topic_, co_await log_.find_topic(options_.topic, true));
  lanes_.resize(topic_.leaders.size());
  CO_TRY(const auto named, co_await log_.ask_any<kafka::InitProducerIdResponse>(kafka::InitProducerIdRequest{}));
  CO_TRY_STATUS(check(named.error));
  producer_ = named.producer_id;
  Bytes text;
  while (true) {
    CO_TRY(const Bytes more, read_descriptor(input, read_bytes));
    text += more;
    size_t begin = 0;
    for (size_t end = text.find('\n'); end != Bytes::npos; end = text.find('\n', begin)) {
      CO_TRY_STATUS(add(BytesView(text).substr(begin, end - begin)));
      begin = end + 1;
    }
    text.erase(0, begin);
    if (text.size() > line_bytes_max) co_return fail(ErrorCode::too_large, "line {} is too long", lines_ + 1);
    if (more.empty() && !text.empty()) CO_TRY_STATUS(add(text));
    CO_TRY_STATUS(co_await send_all());
    if (more.empty()) co_return Status();
  }
}

Task<Status> ProduceRun::send_all() {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    std::vector<kafka::Record> batch;
    size_t bytes = 0;
    for (kafka::Record& record : std::exchange(lanes_[i].records, {})) {
      const size_t more = record.key.value_or("").size() + record.value.value_or("").size();
      if (!batch.empty() && bytes + more > batch_bytes) {
        CO_TRY_STATUS(co_await send(i, std::exchange(batch, {})));
        bytes = 0;
      }
      bytes += more;
      batch.push_back(std::move(record));
    }
    if (!batch.empty()) CO_TRY_STATUS(co_await send(i, std::move(batch)));
  }
  // Records without keys go on in the next partition.
  keyless_lane_ = (keyless_lane_ + 1) % lanes_.size();
  co_return Status();
}

/// Sent again until it is acknowledged: its number keeps it from being stored twice.
Task<Status> ProduceRun::send(size_t partition, std::vector<kafka::Record> records) {
  int32_t& sequence = lanes_[partition].sequence;
  Bytes batch = kafka::write_batch(records);
  kafka::number_batch(batch, producer_, 0, sequence);
  const Instant give_up = core_.executor().now() + give_up_after;
  while (true) {
    Status why = fail(ErrorCode::unavailable, "partition {} has no leader", partition);
    if (const auto& leader = topic_.leaders[partition]) {
      kafka::ProduceRequest request;
      request.acks = -1;
      request.timeout_ms = 10'000;
      request.topics.push_back({topic_.name, {{static_cast<int32_t>(partition), {{BytesView(batch)}}}}});
      const auto response = co_await log_.ask<kafka::ProduceResponse>(*leader, std::move(request));
      if (!response) why = fail(response.error());
      if (response && response->topics.size() == 1 && response->topics[0].partitions.size() == 1) {
        const kafka::Error error = response->topics[0].partitions[0].error;
        if (error == kafka::Error::none) break;
        why = check(error);
        if (error != kafka::Error::not_leader_or_follower && error != kafka::Error::request_timed_out) co_return why;
      }
    }
    if (core_.executor().now() >= give_up) co_return why;
    co_await sleep_for(produce_retry_pause);
    if (auto found = co_await log_.find_topic(options_.topic); found && found->leaders.size() >= lanes_.size())
      topic_ = std::move(*found);
  }
  sequence = static_cast<int32_t>((int64_t{sequence} + static_cast<int64_t>(records.size())) & INT32_MAX);
  sent_ += records.size();
  co_return Status();
}

Status run_produce(const ProduceOptions& options) {
  RealCore core;
  TRY(const auto log, LogAccess::open(core, options));
  Descriptor file;
  if (!options.file.empty() && options.file != "-") {
    TRY(file, open_file(options.file, OpenMode::read));
  }
  ProduceRun run(core, *log, options);
  const Status done = run_task(core, run.run(file.get() >= 0 ? file.get() : 0)).value_or(Status());
  if (!done)
    return fail(done.error().code, "{}; {} records are in {}", done.error().message, run.records(), options.topic);
  print_line(options.json
                 ? JsonLine().text("topic", options.topic).number("records", static_cast<int64_t>(run.records())).str()
                 : fmt::format("{} records in {}", with_commas(run.records()), printable(options.topic)));
  return {};
}

}  // namespace

void add_produce(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<ProduceOptions>();
  CLI::App* produce = app.add_subcommand("produce", "Add the lines of a file or of standard input to a topic");
  produce->add_option("topic", options->topic, "The topic; made where there is none")->required();
  produce->add_option("file", options->file, "The file (standard input)");
  produce->add_option("--format", options->format, "lines, or jsonl as asterism consume --json prints it (by the name)")
      ->check(CLI::IsMember({"lines", "jsonl"}));
  produce->add_option("--key-separator", options->key_separator, "The part of a line before it is the record's key");
  add_access_options(*produce, *options);
  produce->add_flag("--json", options->json, "Print the result as a line of JSON");
  when_chosen(*produce, chosen, [options] { return run_produce(*options); });
}

}  // namespace asterism
