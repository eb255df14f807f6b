#include "services/log/compaction/compactor.h"

#include "services/log/compaction/pass.h"

namespace asterism::log {

/// How often a partition is looked at: one that is written, and one that is not.
constexpr Duration written_visit_pause = 1s, idle_visit_pause = 15s;
/// For a while after a compaction the rounds follow each other sooner: a partition may be written fast.
constexpr Duration busy_time = 10s, busy_visit_pause = 100ms, busy_pause_of_partition = 1ms;
/// A compaction that fails leaves chunks behind, so the pause doubles with each failure, this many times.
constexpr int pause_doublings_max = 8;
constexpr Duration switch_limit = 30s;

Compactor::Compactor(PartitionedLog& log, IsPaused is_paused)
    : log_(log), context_(log.context()), is_paused_(std::move(is_paused)), tasks_(context_.executor) {
  tasks_.spawn(run());
}

Task<void> Compactor::run() {
  while (true) {
    const Duration busy_pause = busy_visit_pause + std::ssize(visits_) * busy_pause_of_partition;
    co_await sleep_for(context_.executor.now() < busy_until_ ? std::min(busy_pause, written_visit_pause)
                                                             : written_visit_pause);
    const std::vector<ShardId> groups = compacted_groups();
    std::erase_if(visits_, [&](const auto& visit) { return !std::ranges::binary_search(groups, visit.first); });
    for (const ShardId group : groups) co_await visit(group);
    if (groups.empty()) co_await context_.member.news.wait();
  }
}

/// Ascending.
std::vector<ShardId> Compactor::compacted_groups() const {
  std::vector<ShardId> groups;
  for (const auto& [name, topic] : log_.topics().all())
    if (TopicSettings::of(topic.settings).compacts)
      groups.insert(groups.end(), topic.partitions.begin(), topic.partitions.end());
  std::ranges::sort(groups);
  return groups;
}

/// None if its topic is not compacted any more, or rests.
std::optional<TopicSettings> Compactor::settings_of(ShardId group) const {
  const Topic* topic = log_.topics().topic_of(group);
  if (topic == nullptr || log_.is_resting(topic->name)) return std::nullopt;
  const TopicSettings settings = TopicSettings::of(topic->settings);
  return settings.compacts ? std::optional(settings) : std::nullopt;
}

Task<void> Compactor::visit(ShardId group) {
  const std::shared_ptr<Partition> partition = log_.partition(group);
  if (partition == nullptr || !partition->leads() || context_.member.local_groups.stopped()) co_return;
  if (!context_.clock.is_trusted()) co_return;  // a compaction drops tombstones by their age
  Visit& last = visits_[group];
  if (context_.executor.now() < (partition->end() == last.end ? last.next : last.next_if_written)) co_return;
  const std::optional<TopicSettings> settings = settings_of(group);
  if (!settings) co_return;
  if (is_paused_ && is_paused_(log_.topics().topic_of(group)->name)) co_return;

  last.end = partition->end();
  const Result<bool> compacted = co_await compact(*partition, *settings, last.written_meanwhile);
  const Instant now = context_.executor.now();
  if (compacted) {
    compactions_ += *compacted ? 1 : 0;
    if (*compacted) {
      busy_until_ = now + busy_time;
      last.written_meanwhile = partition->end() - std::min(last.end, partition->end());
    }
    last.failures = 0;
    last.next_if_written = now;
    last.next = *compacted ? now : now + idle_visit_pause;
    co_return;
  }
  if (compacted.error().code != ErrorCode::not_leader) {
    ++failures_;
    context_.log.warning("group {} is compacted later: {}", group, compacted.error().message);
  }
  last.failures = std::min(last.failures + 1, pause_doublings_max);
  last.next = last.next_if_written = now + written_visit_pause * (1 << last.failures);
}

/// False: it was not due.
Task<Result<bool>> Compactor::compact(Partition& partition, const TopicSettings& settings, uint64_t expected_offsets) {
  const CompactedPrefix& present = partition.compacted();
  if (partition.dirty_start() == partition.end() && present.tombstones.empty() && !present.unclean_from)
    co_return false;
  if (!co_await partition.become_ready(context_.executor.now() + switch_limit))
    co_return fail(ErrorCode::not_leader, "the partition has no leader");
  CompactionPass pass(partition, context_.executor,
                      {.settings = settings,
                       .now_ms = context_.clock.wall_now().us / 1000,
                       .expected_offsets = expected_offsets,
                       .key_table_bytes = 2 * third_of_memory(context_),
                       .seed = context_.random.next(),
                       .defects = context_.defects});
  for (bool has_switched = false;; has_switched = true) {
    CO_TRY(const std::optional<CompactedPrefix> prefix, co_await pass.step());
    if (!prefix || !settings_of(partition.group())) co_return has_switched;
    CO_TRY_STATUS(co_await partition.switch_prefix(*prefix, pass.term(), context_.executor.now() + switch_limit));
  }
}

void Compactor::report(MetricsPage& page) const {
  page.counter("asterism_log_compactions_total", "Compactions of partitions that this node led.", compactions_);
  page.counter("asterism_log_compaction_failures_total", "Compactions that failed and are tried again.", failures_);
}

}  // namespace asterism::log
