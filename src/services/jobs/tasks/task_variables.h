// The environment variables by which Hadoop tells a program about its job and task.
#pragma once

#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

/// NAME=value, under today's names and those of Hadoop 1. `piece`: the index in the split of what a map task reads.
std::vector<std::string> task_variables(const proto::Assignment& assignment, const Spec& spec, int piece);

}  // namespace asterism::jobs
