// The last step of a job: its parts become the output directory, or are loaded into a table or a topic.
#pragma once

#include "front/service/neighbours.h"
#include "services/jobs/job_group.h"

namespace asterism::jobs {

/// In the output of a job with -update: its fingerprint.
inline constexpr std::string_view fingerprint_file = "_INPUTS";

/// "part-00003", or "part-00003.gz".
std::string part_name(const Spec& spec, size_t part);

/// Whether trying again later may help.
bool is_transient(const Error& error);

/// Ends the job, whose tasks are done. It can be interrupted at any point and called again on any node, also while a
/// former coordinator still runs it. Errors: transient ones; the others fail the job.
Task<Status> publish(ServiceContext& context, JobGroup& group, LiveJob live);

}  // namespace asterism::jobs
