// Jobs as JSON, for the command and the console.
#pragma once

#include <boost/json/object.hpp>

#include "services/jobs/job_group.h"
#include "services/jobs/records/schedule.h"

namespace asterism::jobs {

/// Tasks that a status or the logs name: those that run, then those that failed, then the slowest.
inline constexpr size_t reported_tasks_max = 100;

/// What the table alone knows of a job.
boost::json::object summary_of(const proto::Job& job, WallTime now);
boost::json::object summary_of(const proto::Schedule& schedule, WallTime now);

/// Answers a question on the group's leader. Errors: not_found, invalid_argument.
Result<Bytes> answer_question(const ServiceContext& context, JobTable& table, const NodeReports& nodes,
                              JobGroup::Question question, uint64_t id);

}  // namespace asterism::jobs
