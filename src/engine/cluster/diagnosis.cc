#include "engine/cluster/diagnosis.h"

#include <algorithm>
#include <utility>

namespace asterism {

void Diagnosis::time_sync(Instant now, std::optional<Instant> syncing_since) {
  const bool is_same_sync = syncing_since && syncing_since == syncing_since_;
  syncing_since_ = syncing_since;
  sync_waited_ = is_same_sync ? sync_waited_ + look_every : Duration{0};
  if (sync_waited_ >= slow_sync) {
    slow_time_ += sync_waited_ == slow_sync ? slow_sync : look_every;
    slow_at_ = now;
  } else if (ailment_ != Ailment::slow_disk && now - slow_at_ >= calm_least) {
    slow_time_ = {};
  }
}

Ailment Diagnosis::acute_ailment(const Symptoms& symptoms) const {
  if (sync_waited_ >= slow_sync && slow_time_ >= sick_after) return Ailment::slow_disk;
  if (symptoms.yields_link) return Ailment::broken_link;
  if (symptoms.lacks_space) return Ailment::full_disk;
  return symptoms.clock_is_off ? Ailment::wrong_clock : Ailment::none;
}

void Diagnosis::observe(Instant now, const Symptoms& symptoms) {
  time_sync(now, symptoms.syncing_since);
  const Ailment acute = acute_ailment(symptoms);
  is_acute_ = acute != Ailment::none;
  if (is_acute_ && !is_sick()) {
    const bool relapses = recovered_at_ && now - *recovered_at_ < relapse_within;
    calm_needed_ = relapses ? std::min(2 * calm_needed_, calm_most) : calm_least;
  }
  // A slow disk shows only now and then, so a lesser ailment must not take its place in between.
  const bool is_worse = is_acute_ && (!is_sick() || acute <= ailment_);
  const bool has_passed = is_sick() && now - acute_at_ >= calm_needed_;
  if (!is_worse && !has_passed) return;
  ailment_ = acute;
  acute_at_ = now;
  if (!is_sick()) recovered_at_ = now;
}

NodeVerdict Diagnosis::judge(Cover cover) {
  // Nodes that recover together do so at different moments. The last one must not step aside for that moment.
  steps_aside_ = is_sick() && cover != Cover::none && (steps_aside_ || is_acute_);
  if (!is_sick() && slow_time_ > Duration{0}) return {.ailment = Ailment::slow_disk, .standing = Standing::doubtful};
  if (!is_sick()) return {};
  if (!steps_aside_) return {.ailment = ailment_, .standing = Standing::serves_on};
  // With a full disk or a wrong clock a node still answers reads in time.
  const bool holds_others_up = ailment_ == Ailment::slow_disk || ailment_ == Ailment::broken_link;
  const bool is_dispensable = cover == Cover::all_data || sync_waited_ >= hung_sync;
  return {.ailment = ailment_, .standing = holds_others_up && is_dispensable ? Standing::absent : Standing::aside};
}

}  // namespace asterism
