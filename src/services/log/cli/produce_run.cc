#include "services/log/cli/produce_run.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <functional>

#include "engine/base/base64.h"
#include "engine/base/calendar.h"
#include "engine/base/json_parser.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/json_reader.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/log/records/partitioner.h"
#include "services/log/records/record_batch.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr size_t read_bytes = 1 << 20, line_bytes_max = 64 << 20;
constexpr size_t batch_bytes = 512 << 10;    // of records, unless one alone is larger
constexpr size_t field_overhead_bytes = 12;  // in a batch, at most
constexpr std::string_view base64_suffix = "_base64";
constexpr Duration give_up_after = 60s, produce_retry_pause = 100ms;

/// JSON as text, with its numbers as they were written.
std::string json_text(const json::value& value) {
  std::vector<std::string> parts;
  if (const json::array* array = value.if_array()) {
    for (const json::value& element : *array) parts.push_back(json_text(element));
    return fmt::format("[{}]", fmt::join(parts, ","));
  }
  if (const json::object* object = value.if_object()) {
    for (const auto& [name, member] : *object) parts.push_back(json::serialize(name) + ":" + json_text(member));
    return fmt::format("{{{}}}", fmt::join(parts, ","));
  }
  const bool number = value.is_string() && value.get_string().starts_with(JsonParser::number_mark);
  return number ? std::string(value.get_string().subview(1)) : json::serialize(value);
}

/// The bytes of the member "x" or, for bytes that are no text, "x_base64". Any other JSON than a string is taken as its
/// text.
Result<std::optional<Bytes>> read_member(std::string_view name, const json::value& value) {
  if (name.ends_with(base64_suffix)) {
    Bytes bytes;
    if (!value.is_string() || !from_base64(std::string_view(value.get_string()), bytes, line_bytes_max))
      return fail(ErrorCode::invalid_argument, "{} is no base64", printable(name));
    return bytes;
  }
  if (value.is_null()) return std::nullopt;
  const bool text = value.is_string() && !value.get_string().starts_with(JsonParser::number_mark);
  return text ? Bytes(std::string_view(value.get_string())) : json_text(value);
}

std::string_view plain_name(std::string_view name) {
  return name.ends_with(base64_suffix) ? name.substr(0, name.size() - base64_suffix.size()) : name;
}

/// A line as asterism consume --json prints it. Its partition and offset say where it came from, not where it goes.
Result<kafka::Record> read_json(const json::value* line, int64_t now_ms) {
  if (line == nullptr || !line->is_object()) return fail(ErrorCode::invalid_argument, "no JSON object");
  kafka::Record record;
  record.timestamp = now_ms;
  for (const auto& [name, value] : line->get_object()) {
    if (plain_name(name) == "key") {
      TRY(record.key, read_member(name, value));
    } else if (plain_name(name) == "value") {
      TRY(record.value, read_member(name, value));
    } else if (name == "time") {
      const auto ms = value.is_string() ? parse_timestamp(std::string_view(value.get_string())) : std::nullopt;
      if (!ms) return fail(ErrorCode::invalid_argument, "time is none: write \"2026-01-31T12:00:00Z\"");
      record.timestamp = *ms;
    } else if (name == "headers") {
      if (!value.is_object()) return fail(ErrorCode::invalid_argument, "headers are no JSON object");
      for (const auto& [key, header] : value.get_object()) {
        TRY(auto bytes, read_member(key, header));
        record.headers.push_back({std::string(plain_name(key)), std::move(bytes)});
      }
    } else if (name != "partition" && name != "offset") {
      return fail(ErrorCode::invalid_argument,
                  "\"{}\" is none of key, value, time and headers: --format lines sends each line as it is",
                  printable(std::string_view(name)));
    }
  }
  return record;
}

/// Whether the line has all fields that asterism consume --json prints, and no other.
bool is_consumed_json(const json::value* line) {
  if (!read_json(line, 0)) return false;
  const json::object& object = line->get_object();
  return object.size() == 5 + object.count("headers") &&
         std::ranges::all_of(std::array{"partition", "offset", "time"},
                             [&](const char* name) { return object.contains(name); }) &&
         object.contains("key") != object.contains("key_base64");
}

/// Replaces \t, \n, \r and \xHH by their bytes, as kcat -K does. Any other backslash stays.
Bytes unescape_separator(std::string_view text) {
  Bytes separator;
  while (!text.empty()) {
    Bytes byte;
    size_t taken = 2;
    if (text.starts_with("\\t")) {
      byte = "\t";
    } else if (text.starts_with("\\n")) {
      byte = "\n";
    } else if (text.starts_with("\\r")) {
      byte = "\r";
    } else if (text.starts_with("\\x") && text.size() >= 4 && from_hex(text.substr(2, 2), byte)) {
      taken = 4;
    } else {
      byte = text.substr(0, 1);
      taken = 1;
    }
    separator += byte;
    text.remove_prefix(taken);
  }
  return separator;
}

/// Divides what is read into lines, without their ends. Lines end with LF or CR LF; in input without any LF, with CR.
class LineSplitter {
 public:
  /// Calls `take` for each line that is whole now. Nothing `more`: the input has ended.
  Status add(BytesView more, const std::function<Status(BytesView)>& take) {
    text_ += more;
    const bool has_ended = more.empty();
    const bool expects_no_lf = lines_ == 0 && (has_ended || text_.size() > line_bytes_max) && !text_.contains('\n');
    if (expects_no_lf) line_end_ = '\r';
    if (has_ended && !text_.empty() && !text_.ends_with(line_end_)) text_ += line_end_;
    size_t begin = 0;
    for (size_t end = text_.find(line_end_); end != Bytes::npos; end = text_.find(line_end_, begin)) {
      BytesView line = BytesView(text_).substr(begin, end - begin);
      if (line.ends_with('\r')) line.remove_suffix(1);
      ++lines_;
      if (const Status taken = take(line); !taken)
        return fail(taken.error().code, "line {}: {}", lines_, taken.error().message);
      begin = end + 1;
    }
    text_.erase(0, begin);
    if (text_.size() > line_bytes_max) return fail(ErrorCode::too_large, "line {} is too long", lines_ + 1);
    return {};
  }

 private:
  Bytes text_;
  char line_end_ = '\n';
  uint64_t lines_ = 0;
};

/// Whether asterism consume --json printed every line of the file. False for a pipe, which cannot be read twice.
bool is_consumed_file(int file, const std::string& path) {
  JsonParser parser;
  const auto check_line = [&](BytesView line) {
    return line.empty() || is_consumed_json(parser.parse(line))
               ? Status()
               : Status(fail(ErrorCode::invalid_argument, "other JSON"));
  };
  LineSplitter lines;
  for (uint64_t offset = 0;;) {
    const auto more = read_file_at(file, offset, read_bytes, path);
    if (!more || !lines.add(*more, check_line)) return false;
    if (more->empty()) return true;
    offset += more->size();
  }
}

class ProduceRun {
 public:
  ProduceRun(RealCore& core, LogAccess& log, const ProduceOptions& options, bool json)
      : core_(core), log_(log), options_(options), json_(json) {}

  Task<Status> run(int input);
  uint64_t records() const { return sent_; }
  bool created() const { return created_; }

 private:
  struct Lane {
    std::vector<kafka::Record> records;  // that are not sent
    int32_t sequence = 0;
  };

  Result<kafka::Record> read_line(BytesView line);
  Task<Status> find_topic();
  Status add(BytesView line);
  Task<Status> send_all();
  Task<Status> send(size_t partition, std::vector<kafka::Record> records);

  RealCore& core_;
  LogAccess& log_;
  const ProduceOptions& options_;
  const bool json_;
  JsonParser parser_;
  LogAccess::Topic topic_;
  bool created_ = false;
  int64_t producer_ = kafka::no_producer;
  std::vector<Lane> lanes_;  // one for each partition
  size_t keyless_lane_ = 0;
  uint64_t sent_ = 0;
};

Result<kafka::Record> ProduceRun::read_line(BytesView line) {
  const int64_t now_ms = core_.clock().wall_now().us / 1000;
  if (json_) return read_json(parser_.parse(line), now_ms);
  kafka::Record record;
  record.timestamp = now_ms;
  const size_t separator = options_.key_separator.empty() ? BytesView::npos : line.find(options_.key_separator);
  if (separator != BytesView::npos) record.key = Bytes(line.substr(0, separator));
  record.value = Bytes(separator == BytesView::npos ? line : line.substr(separator + options_.key_separator.size()));
  return record;
}

Status ProduceRun::add(BytesView line) {
  if (json_ && line.empty()) return {};
  TRY(kafka::Record record, read_line(line));
  Lane& lane = lanes_[record.key ? kafka::partition_of(*record.key, lanes_.size()) : keyless_lane_];
  lane.records.push_back(std::move(record));
  return {};
}

/// Creates the topic where there is none, and says so: its name may be mistyped.
Task<Status> ProduceRun::find_topic() {
  auto found = co_await log_.find_topic(options_.topic);
  // A user who may only create topics is not told whether one exists.
  created_ = !found && (found.error().code == ErrorCode::not_found || found.error().code == ErrorCode::unauthorized);
  if (created_) found = co_await log_.find_topic(options_.topic, true);
  CO_TRY(topic_, std::move(found));
  const size_t partitions = topic_.leaders.size();
  if (created_ && !options_.json)
    print_line(fmt::format("created topic {} with {}", printable(options_.topic), plural(partitions, "partition")));
  co_return Status();
}

Task<Status> ProduceRun::run(int input) {
  CO_TRY_STATUS(co_await find_topic());
  lanes_.resize(topic_.leaders.size());
  CO_TRY(const auto named, co_await log_.ask_any<kafka::InitProducerIdResponse>(kafka::InitProducerIdRequest{}));
  CO_TRY_STATUS(check(named.error));
  producer_ = named.producer_id;
  LineSplitter lines;
  while (true) {
    CO_TRY(const Bytes more, read_descriptor(input, read_bytes));
    CO_TRY_STATUS(lines.add(more, [this](BytesView line) { return add(line); }));
    CO_TRY_STATUS(co_await send_all());
    if (more.empty()) co_return Status();
  }
}

Task<Status> ProduceRun::send_all() {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    std::vector<kafka::Record> batch;
    size_t bytes = 0;
    for (kafka::Record& record : std::exchange(lanes_[i].records, {})) {
      const auto size_of = [](const std::optional<Bytes>& field) {
        return field_overhead_bytes + (field ? field->size() : 0);
      };
      size_t more = size_of(record.key) + size_of(record.value);
      for (const kafka::Header& header : record.headers) more += header.key.size() + size_of(header.value);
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
        why = check(error, response->topics[0].partitions[0].error_message);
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

}  // namespace

Status run_produce(ProduceOptions options) {
  options.key_separator = unescape_separator(options.key_separator);
  if (options.key_separator.contains('\n'))
    return fail(ErrorCode::invalid_argument, "--key-separator cannot hold a line feed, since that ends the record");
  if (options.format == "jsonl" && !options.key_separator.empty())
    return fail(ErrorCode::invalid_argument, "--key-separator is for --format lines: JSON lines name their keys");
  RealCore core;
  TRY(const auto log, LogAccess::open(core, options));
  Descriptor file;
  if (!options.file.empty() && options.file != "-") {
    TRY(file, open_file(options.file, OpenMode::read));
  }
  const bool guessed = options.format.empty() && options.key_separator.empty() && is_json_lines_name(options.file) &&
                       is_consumed_file(file.get(), options.file);
  ProduceRun run(core, *log, options, guessed || options.format == "jsonl");
  const Status done = run_task(core, run.run(file.get() >= 0 ? file.get() : 0)).value_or(Status());
  if (!done)
    return fail(done.error().code, "{}; {} went into {}", done.error().message, plural(run.records(), "record"),
                options.topic);
  print_line(options.json
                 ? JsonLine()
                       .text("topic", options.topic)
                       .number("records", static_cast<int64_t>(run.records()))
                       .boolean("created", run.created())
                       .str()
                 : fmt::format("{} in {}", plural(with_commas(run.records()), "record"), printable(options.topic)));
  return {};
}

}  // namespace asterism
