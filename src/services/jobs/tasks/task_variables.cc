#include "services/jobs/tasks/task_variables.h"

namespace asterism::jobs {

std::vector<std::string> task_variables(const proto::Assignment& assignment, const Spec& spec, int piece) {
  std::vector<std::string> variables;
  const auto set = [&](std::string_view name, std::string_view former, const auto& value) {
    for (const std::string_view each : {name, former}) variables.push_back(fmt::format("{}={}", each, value));
  };
  const proto::Job& job = assignment.job();
  const proto::Split& split = assignment.split();
  const bool is_map = assignment.attempt().task() < job.maps();
  uint32_t number = assignment.attempt().task() - (is_map ? 0 : job.maps());
  if (split.mappers() > 0) number = split.first_mapper() + piece;
  const std::string id = fmt::format("{}_{:04}", job.submitted_us() / 1000, job.id());
  const std::string task = fmt::format("{}_{}_{:06}", id, is_map ? 'm' : 'r', number);
  set("mapreduce_job_id", "mapred_job_id", "job_" + id);
  set("mapreduce_job_name", "mapred_job_name", job.name());
  set("mapreduce_job_user_name", "user_name", job.owner());
  set("mapreduce_job_maps", "mapred_map_tasks", std::max(job.maps(), split.mappers()));
  set("mapreduce_job_reduces", "mapred_reduce_tasks", job.reduces());
  set("mapreduce_task_id", "mapred_tip_id", "task_" + task);
  set("mapreduce_task_attempt_id", "mapred_task_id", fmt::format("attempt_{}_{}", task, assignment.number()));
  set("mapreduce_task_ismap", "mapred_task_is_map", is_map);
  set("mapreduce_task_partition", "mapred_task_partition", number);
  set("mapreduce_output_fileoutputformat_outputdir", "mapred_output_dir", job.output());
  if (!is_map) return variables;
  const proto::Piece& read = split.pieces(piece);
  set("mapreduce_map_input_file", "map_input_file",
      read.path().empty() ? spec.inputs[read.input()].text() : read.path());
  set("mapreduce_map_input_start", "map_input_start", read.offset());
  set("mapreduce_map_input_length", "map_input_length", read.size());
  return variables;
}

}  // namespace asterism::jobs
