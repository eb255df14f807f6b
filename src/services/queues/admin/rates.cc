#include "services/queues/admin/rates.h"

#include "services/queues/store/keys.h"

namespace asterism::queues {

QueueRates RateSamples::rates_of(const proto::QueueInfo& queue, Instant now) {
  if (now - swept_at_ >= 1min) {
    std::erase_if(samples_, [now](const auto& each) { return now - each.second.newer.at >= forgotten_after; });
    swept_at_ = now;
  }
  const proto::QueueName& name = queue.definition().queue();
  const proto::QueueState& state = queue.state();
  const Sample latest{
      .at = now, .published = state.published(), .delivered = state.delivered(), .acknowledged = state.acknowledged()};
  Samples& its = samples_[key::name(name)];
  if (its.queue != name.id()) its = {.queue = name.id(), .older = latest, .newer = latest};
  if (now - its.newer.at >= sampled_every) its.older = std::exchange(its.newer, latest);
  const double seconds = std::chrono::duration<double>(now - its.older.at).count();
  // A recall lowers the total of deliveries.
  const auto rate = [seconds](uint64_t before, uint64_t after) {
    return seconds > 0 && after > before ? static_cast<double>(after - before) / seconds : 0;
  };
  return {.published = rate(its.older.published, latest.published),
          .delivered = rate(its.older.delivered, latest.delivered),
          .acknowledged = rate(its.older.acknowledged, latest.acknowledged)};
}

}  // namespace asterism::queues
