#include "engine/cluster/clock_watch.h"

#include <algorithm>
#include <charconv>

#include "engine/cluster/defects.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"
#include "engine/runtime/io.h"
#include "engine/runtime/periodic.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/marks.h"

namespace asterism {

/// An answer that takes longer says too little about the time.
constexpr Duration clock_answer_limit = 1s;
/// Jumps do no harm meanwhile, since the agreed time does not follow them.
constexpr Duration compare_clocks_every = 10s;
constexpr Duration compare_doubted_clocks_every = 1s, look_for_jump_every = 200ms;
/// With the agreed time in seconds.
constexpr std::string_view time_mark = "time-reached-";
constexpr Duration remember_time_every = 60s;

static std::string time_mark_of(WallTime time) { return fmt::format("{}{}", time_mark, time.us / 1'000'000); }

std::optional<WallTime> majority_time(std::vector<WallTime> clocks, size_t majority, Duration tolerance) {
  ASSERT(majority > 0);
  std::ranges::sort(clocks);
  std::optional<WallTime> median;
  int64_t least_spread_us = tolerance / 1us + 1;
  for (size_t first = 0; first + majority <= clocks.size(); ++first) {
    const int64_t spread_us = clocks[first + majority - 1].us - clocks[first].us;
    if (spread_us >= least_spread_us) continue;
    least_spread_us = spread_us;
    median = clocks[first + (majority - 1) / 2];
  }
  return median;
}

ClockWatch::ClockWatch(Member& member)
    : member_(member), clock_(member.ports.executor.agreed_clock()), tasks_(member.ports.executor) {
  member.rpc.handle(rpc_method::clock, [this](RpcRequest) -> Task<Result<Bytes>> { co_return answer(); });
  member.liveness.on_change([this](NodeId, bool up) {
    if (!up || clock_.is_trusted()) return;
    has_new_witness_ = true;
    news_.wake_all();
  });
}

ClockWatch::~ClockWatch() { clock_.reset(); }

void ClockWatch::start() {
  if (member_.options.defects.has(defect::trust_own_clock)) return;
  clock_.doubt(clock_.machine().wall_now());
  tasks_.spawn(run());
}

/// The machine's wall time, and then the agreed time if there is one: microseconds as u64.
Bytes ClockWatch::answer() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u64_le(static_cast<uint64_t>(clock_.machine().wall_now().us));
  if (const std::optional<WallTime> agreed = clock_.agreed()) out.u64_le(static_cast<uint64_t>(agreed->us));
  return bytes;
}

/// The first nodes of the machines that follow this one. The nodes of one machine share a clock.
std::vector<NodeId> ClockWatch::witnesses() const {
  const NodeInfo* own = member_.cluster.node(member_.options.self);
  const NodeId own_machine = own != nullptr ? machine_of(own->id, own->place) : member_.options.self;
  std::vector<NodeId> machines;
  for (const auto& [id, node] : member_.cluster.nodes())
    if (!node.place.machine && id != own_machine && !member_.cluster.is_out(id)) machines.push_back(id);
  std::ranges::rotate(machines, std::ranges::upper_bound(machines, own_machine));
  machines.resize(std::min(machines.size(), machines_max - 1));
  return machines;
}

Task<void> ClockWatch::run() {
  Executor& executor = member_.ports.executor;
  co_await recall_time();
  while (member_.cluster.nodes().empty()) co_await member_.news.wait();
  while (true) {
    has_new_witness_ = false;
    co_await compare();
    co_await remember_time();
    const bool was_off = clock_.is_off();
    const bool is_settled = clock_.is_trusted() && !was_off;
    const Instant due = executor.now() + (is_settled ? compare_clocks_every : compare_doubted_clocks_every);
    while (executor.now() < due && !has_new_witness_ && clock_.is_off() == was_off)
      (void)co_await with_deadline(next_multiple(executor.now(), look_for_jump_every), woken(news_));
  }
}

Task<void> ClockWatch::ask(NodeId node, Round& round) {
  const Instant asked = clock_.now();
  const Result<Bytes> answered =
      co_await member_.rpc.call(node, rpc_method::clock, {}, asked + clock_answer_limit, RpcPriority::heartbeat);
  const Duration took = clock_.now() - asked;
  if (!answered || took > clock_answer_limit || answered->size() < sizeof(uint64_t)) co_return;
  const int64_t read_at_us = (asked + took / 2).ns / 1000;
  ByteReader in(*answered);
  round.clocks.push_back({static_cast<int64_t>(in.u64_le()) - read_at_us});
  if (!in.at_end()) round.agreed.push_back({static_cast<int64_t>(in.u64_le()) - read_at_us});
}

Task<void> ClockWatch::compare() {
  Round round;
  TaskGroup asking(member_.ports.executor);
  for (const NodeId node : witnesses()) {
    ++round.machines;
    if (member_.liveness.up(node)) asking.spawn(ask(node, round));
  }
  co_await asking.join();
  judge(round);
}

void ClockWatch::judge(const Round& round) {
  const Duration tolerance = std::chrono::seconds(member_.cluster.settings().clock_tolerance_seconds);
  const int64_t monotonic_us = clock_.now().ns / 1000;
  std::vector<WallTime> clocks{clock_.machine().wall_now()};
  for (const WallTime offset : round.clocks) clocks.push_back({offset.us + monotonic_us});

  if (const std::optional<WallTime> time = majority_time(clocks, round.machines / 2 + 1, tolerance)) {
    clock_.agree(*time, tolerance);
  } else if (!clock_.agreed() && !round.agreed.empty()) {
    // Another machine remembers the time of a majority that was there before this node started.
    clock_.agree({std::ranges::min(round.agreed).us + monotonic_us}, tolerance);
  } else if (!clock_.agreed()) {
    estimate(clocks, tolerance);
  }
  report(clock_.is_off());
}

/// The earliest time that any clock has shown, so that nothing expires early. A clock that is before the remembered
/// time is left out: what it stamps would expire as soon as a majority agrees.
void ClockWatch::estimate(const std::vector<WallTime>& clocks, Duration tolerance) {
  for (const WallTime time : clocks) {
    if (remembered_ && time.us < remembered_->us - tolerance / 1us) continue;
    const bool is_earlier = time.us < clock_.earliest().us - clock_answer_limit / 1us;
    if (!std::exchange(has_estimate_, true) || is_earlier) clock_.doubt(time);
  }
}

Task<void> ClockWatch::recall_time() {
  const auto entries = co_await list(member_.ports.disk, "");
  for (const DirectoryEntry& entry : entries.value_or(std::vector<DirectoryEntry>())) {
    if (!entry.name.starts_with(time_mark)) continue;
    int64_t seconds = 0;
    std::from_chars(entry.name.data() + time_mark.size(), entry.name.data() + entry.name.size(), seconds);
    remembered_ = WallTime{seconds * 1'000'000};
  }
  if (remembered_ && clock_.earliest() < *remembered_) clock_.doubt(*remembered_);
}

/// After an error of the disk the next comparison tries again.
Task<void> ClockWatch::remember_time() {
  const std::optional<WallTime> time = clock_.agreed();
  if (!time || (remembered_ && std::abs(time->us - remembered_->us) < remember_time_every / 1us)) co_return;
  Disk& disk = member_.ports.disk;
  const std::string mark = time_mark_of(*time);
  const bool is_renamed = remembered_ && co_await rename(disk, time_mark_of(*remembered_), mark);
  if (!is_renamed && !co_await set_mark(disk, mark)) co_return;
  remembered_ = time;
  if (is_renamed) (void)co_await sync_directory(disk, "");
}

void ClockWatch::report(bool is_off) {
  if (std::exchange(is_reported_off_, is_off) == is_off) return;
  member_.host.set_clock_is_off(is_off);
  if (!is_off) return member_.options.log.info("this machine's clock agrees with the cluster's time");
  const int64_t ahead_s = (clock_.machine().wall_now().us - clock_.wall_now().us) / 1'000'000;
  member_.options.log.warning(
      "this machine's clock is {} s {} the cluster's time: the node uses the cluster's time, and leaves leading to "
      "other nodes",
      std::abs(ahead_s), ahead_s > 0 ? "ahead of" : "behind");
}

}  // namespace asterism
