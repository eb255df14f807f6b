#include "simulator/stream_loads.h"

#include <set>

#include "services/log/records/record_batch.h"
#include "services/log/simulation/session.h"
#include "simulator/streams/sql_load.h"

namespace asterism::simulation {

namespace {

constexpr const char* ticks_topic = "ticks";
constexpr int32_t tick_partitions = 3;
constexpr Duration ticks_patience = 10s;
constexpr int ticks_attempts_max = 60;
/// Times are seconds since 1970. The records begin in 2001, and the future is in 2099.
constexpr int64_t first_tick = 1'000'000'000, future_tick = 4'080'000'000, tick_window = 4, tick_delay = 2;

constexpr const char* tick_counts =
    "SELECT extract(epoch FROM window_start)::int8 AS start, count(*) AS count, sum(_offset * 3 + _partition) AS sum "
    "FROM tumble({}, at, interval '4 s') GROUP BY window_start";

/// Each can be repeated.
std::vector<std::string> tick_definitions() {
  constexpr const char* source = "(at timestamp) WITH (topic = 'ticks', event_time = 'at', watermark = '2 s'";
  return {fmt::format("CREATE TABLE IF NOT EXISTS ticks {})", source),
          fmt::format("CREATE TABLE IF NOT EXISTS idling_ticks {}, idle_timeout = '500 ms')", source),
          "CREATE MATERIALIZED VIEW IF NOT EXISTS tick_counts WITH (emit = 'close', topic = 'closed') AS " +
              fmt::format(tick_counts, "ticks"),
          "CREATE MATERIALIZED VIEW IF NOT EXISTS idling_counts WITH (emit = 'close') AS " +
              fmt::format(tick_counts, "idling_ticks"),
          "CREATE TABLE IF NOT EXISTS sent_counts (start int8, count int8, sum int8) WITH (topic = 'closed')"};
}

/// By its start, the count of a window's records and the sum of their numbers.
using TickWindows = std::map<int64_t, std::pair<int64_t, int64_t>>;

struct Tick {
  int64_t number = 0, time = 0;  // the number is made of its offset and partition
  int64_t window() const { return time - time % tick_window; }
};

/// The numbers of those whose window ends by the watermark of their partition. Its first record does not count alone.
std::set<int64_t> late_by_definition(const std::vector<Tick>& ticks) {
  std::set<int64_t> late;
  std::array<std::vector<int64_t>, tick_partitions> times;
  for (const Tick& tick : ticks) {
    std::vector<int64_t>& earlier = times[tick.number % tick_partitions];
    if (earlier.size() > 1) {
      const int64_t latest = std::ranges::max(std::span(earlier).subspan(1));
      if (tick.window() + tick_window <= latest - tick_delay) late.insert(tick.number);
    }
    if (tick.time != future_tick) earlier.push_back(tick.time);
  }
  return late;
}

TickWindows windows_before(int64_t end, const std::vector<Tick>& ticks, const std::set<int64_t>& late) {
  TickWindows windows;
  for (const Tick& tick : ticks) {
    if (tick.time >= end || late.contains(tick.number)) continue;
    ++windows[tick.window()].first;
    windows[tick.window()].second += tick.number;
  }
  return windows;
}

class ClosingWindowsLoad final : public SqlLoad {
 public:
  ClosingWindowsLoad(ClientView& cluster, Verdict& verdict)
      : SqlLoad(cluster, verdict, 133, ticks_patience, ticks_attempts_max) {}

  std::string describe() const override { return "windows that close"; }

  Task<void> set_up() override {
    co_await insist("the topic ticks", [this] { return create_topic(); });
    for (const std::string& text : tick_definitions()) co_await rows_of(text);
  }

  void start() override {
    add_client(0, produce_until_stopped());
    add_client(0, watch());
  }

  Task<void> final_check() override {
    const int64_t end = clock_ + 100;
    for (int32_t partition = 0; partition < tick_partitions; ++partition)
      co_await insist("the last ticks", [&] { return produce(partition, {end + 100, end + 100}); });
    co_await rows_of("CREATE MATERIALIZED VIEW IF NOT EXISTS replayed_counts WITH (emit = 'close') AS " +
                     fmt::format(tick_counts, "ticks"));
    for (const char* view : {"tick_counts", "idling_counts", "replayed_counts"})
      co_await rows_of(fmt::format("REFRESH MATERIALIZED VIEW {}", view));
    std::vector<Tick> ticks;
    for (const auto& row :
         co_await rows_of("SELECT _offset * 3 + _partition, extract(epoch FROM at)::int8 FROM ticks ORDER BY 1"))
      ticks.push_back({.number = std::stoll(*row[0]), .time = std::stoll(*row[1])});

    const std::set<int64_t> late = late_by_definition(ticks);
    for (const char* view : {"tick_counts", "replayed_counts"})
      if (co_await late_of(view) != late) verdict_.fail(fmt::format("{} lists other records as late", view));
    for (const char* view : {"tick_counts", "replayed_counts", "sent_counts"})
      if (note_windows(view, co_await rows_of(fmt::format("TABLE {}", view))) != windows_before(end, ticks, late))
        verdict_.fail(fmt::format("{} has other windows than its records make", view));
    const std::set<int64_t> listed = co_await late_of("idling_counts");
    if (note_windows("idling_counts", co_await rows_of("TABLE idling_counts")) != windows_before(end, ticks, listed))
      verdict_.fail("with an idle timeout, not each record is either in its window or listed as late");
  }

 private:
  /// One partition at a time gets nothing, and afterwards the times that it has missed. It ends when the closed windows
  /// are in their topic, since a restored view repeats pending output.
  Task<void> produce_until_stopped() {
    std::array<int64_t, tick_partitions> times{clock_, clock_, clock_};
    for (uint64_t stalled = 0; goes_on(); co_await sleep_for(150ms)) {
      if (random_.chance(0.1)) stalled = random_.below(tick_partitions + 1);
      ++clock_;
      for (int32_t partition = 0; partition < tick_partitions; ++partition) {
        if (std::cmp_equal(partition, stalled)) continue;
        std::vector<int64_t> batch;
        for (int64_t& time = times[partition]; time < clock_; ++time)
          batch.push_back(random_.chance(0.03) ? future_tick : time - static_cast<int64_t>(random_.below(8)));
        (void)co_await produce(partition, std::move(batch));
      }
    }
    while (!verdict_.failed() && !co_await sql("REFRESH MATERIALIZED VIEW tick_counts"))
      co_await sleep_for(attempts_pause);
  }

  Task<void> watch() {
    for (; goes_on(); co_await sleep_for(1s))
      for (const char* view : {"tick_counts", "idling_counts"})
        if (const Result<Rows> rows = co_await sql(fmt::format("TABLE {}", view))) note_windows(view, *rows);
  }

  /// They must include all that the view has had.
  TickWindows note_windows(const std::string& view, const Rows& rows) {
    TickWindows windows;
    for (const auto& row : rows)
      if (!windows.try_emplace(std::stoll(*row[0]), std::stoll(*row[1]), std::stoll(*row[2])).second)
        verdict_.fail(fmt::format("{} has the window {} twice", view, *row[0]));
    if (!std::ranges::includes(windows, seen_[view])) verdict_.fail(fmt::format("a closed window of {} changes", view));
    return seen_[view] = windows;
  }

  Task<std::set<int64_t>> late_of(std::string view) {
    std::set<int64_t> late;
    for (const auto& row :
         co_await rows_of(fmt::format("SELECT record_offset * 3 + partition FROM late_rows({})", view)))
      late.insert(std::stoll(*row[0]));
    co_return late;
  }

  Task<Status> create_topic() {
    KafkaSession session(cluster_, 0, random_.next(), ticks_patience, operations_);
    co_return co_await session.create_topic(ticks_topic, tick_partitions);
  }

  /// Asks the node that has answered last, and after a failure another one.
  Task<Status> produce(int32_t partition, std::vector<int64_t> times) {
    std::vector<std::string> values;
    for (const int64_t time : times) values.push_back(fmt::format(R"({{"at": {}000}})", time));
    std::vector<kafka::Record> records(values.size());
    for (size_t i = 0; i < records.size(); ++i) {
      records[i].value = values[i];
      records[i].timestamp = cluster_.client_machine(0).clock().wall_now().us / 1000;
    }
    const Bytes batch = kafka::write_batch(records);
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 2000;
    request.topics.push_back({ticks_topic, {{partition, {{BytesView(batch)}}}}});
    KafkaSession session(cluster_, 0, random_.next(), 2s, operations_);
    const auto response = co_await session.ask<kafka::ProduceResponse>(leaders_[partition], std::move(request));
    if (response && response->topics.at(0).partitions.at(0).error == kafka::Error::none) co_return Status();
    leaders_[partition] = session.some_node();
    co_return fail(ErrorCode::unavailable, "the partition's leader was not found");
  }

  int64_t clock_ = first_tick;
  std::array<size_t, tick_partitions> leaders_{};
  std::map<std::string, TickWindows> seen_;
};

}  // namespace

std::unique_ptr<Workload> make_closing_windows_load(ClientView& cluster, Verdict& verdict) {
  return std::make_unique<ClosingWindowsLoad>(cluster, verdict);
}

}  // namespace asterism::simulation
