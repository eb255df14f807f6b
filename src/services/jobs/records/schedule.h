// Decides which tasks start, and on which nodes.
#pragma once

#include <set>

#include "services/jobs/records/job_table.h"

namespace asterism::jobs {

/// The nodes that answer the coordinator, by id.
using NodeReports = std::map<uint32_t, proto::NodeReport>;

/// Whether the attempt is of no use any more.
bool is_obsolete(const LiveJob& live, const proto::Attempt& attempt);

/// Appends up to `most` attempts of this job to the reports of nodes with free slots, and returns them, without ids.
/// `resting`: tasks that must not start yet.
std::vector<proto::Attempt> schedule(const LiveJob& live, const Spec& spec, const std::set<uint32_t>& resting,
                                     size_t most, NodeReports& nodes);

/// From 0 to 1, for the map tasks and for the reduce tasks.
std::pair<double, double> progress_of(const LiveJob& live, const NodeReports& nodes);
/// None while too little is known. `now_us`: the wall clock.
std::optional<Duration> remaining_time(const LiveJob& live, const NodeReports& nodes, int64_t now_us);

}  // namespace asterism::jobs
