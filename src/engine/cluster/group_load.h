// How busy the consensus groups of all services are, as their leaders measure it.
#pragma once

#include "engine/cluster/group_balance.h"
#include "engine/cluster/member.h"

namespace asterism {

struct LoadSurvey {
  /// Whether all members have answered.
  bool is_complete = true;
  GroupLoads loads;
  /// Of the groups whose machines tell one.
  std::map<ShardId, group::Activity> activities;
};

/// Registers the handler. The member must outlive it.
void answer_load_surveys(Member& member);
/// Asks all members that are up, this one too.
Task<LoadSurvey> survey_loads(Member& member, Instant deadline);

}  // namespace asterism
