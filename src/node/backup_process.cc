#include "node/backup_process.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/runtime/programs.h"
#include "engine/runtime/task_group.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"

namespace asterism {

namespace {

constexpr uint64_t backup_output_bytes_max = 4 << 20;

/// Other accounts can read a process's arguments, and not its environment.
ProgramOptions backup_program(const BackupSchedule& schedule, const std::string& node_folder) {
  ProgramOptions options{.arguments = {"/proc/self/exe", "backup", schedule.folder, "--json", "--data", node_folder},
                         .limits = {.run_time = backup_process_limit, .output_bytes = backup_output_bytes_max}};
  if (schedule.keep > 0) options.arguments.push_back(fmt::format("--keep={}", schedule.keep));
  if (schedule.keep_daily > 0) options.arguments.push_back(fmt::format("--keep-daily={}", schedule.keep_daily));
  if (schedule.is_new_cluster) options.arguments.emplace_back("--new-cluster");
  for (const auto& [name, value] : schedule.variables) options.environment.push_back(name + "=" + value);
  return options;
}

/// The program's end tells of an output that was cut off.
Task<void> collect_output(Program& program, ProgramOutput output, Bytes& into) {
  while (true) {
    const Result<Bytes> more = co_await read(program, output);
    if (!more || more->empty()) co_return;
    into += *more;
  }
}

/// The lines of standard error as one, without the program's name.
std::string joined_complaints(BytesView errors) {
  constexpr std::string_view program_name = "asterism: ";
  std::string words;
  while (!errors.empty()) {
    BytesView line = take_until(errors, '\n');
    if (line.starts_with(program_name)) line.remove_prefix(program_name.size());
    if (!words.empty()) words += "; ";
    words += line;
  }
  return words;
}

std::string why_backup_failed(const ProgramEnd& end, BytesView errors) {
  if (end.exceeded == ProgramLimit::run_time) return fmt::format("it took more than {} h", backup_process_limit / 1h);
  if (end.exceeded == ProgramLimit::none && end.signal) return fmt::format("signal {} ended its process", *end.signal);
  return errors.empty() ? "its process ended without a result" : joined_complaints(errors);
}

std::unexpected<Error> backup_failure(std::string_view why) {
  return fail(ErrorCode::io, "{}", cut_utf8(why, ScheduledRun::error_bytes_max));
}

}  // namespace

Task<Result<ScheduledRun>> run_backup_process(BackupProcessPorts ports, BackupSchedule schedule, ScheduledRun run) {
  const auto started = ports.programs.start(backup_program(schedule, ports.node_folder));
  if (!started) co_return backup_failure("its process cannot start: " + started.error().message);
  Program& program = **started;
  Bytes output, errors;
  TaskGroup readers(ports.executor);
  readers.spawn(collect_output(program, ProgramOutput::standard, output));
  readers.spawn(collect_output(program, ProgramOutput::error, errors));
  co_await readers.join();
  const Result<ProgramEnd> end = co_await wait(program);
  if (!end) co_return backup_failure("its process failed: " + end.error().message);

  auto line = parse_json_object(output);
  if (!end->succeeded() || !line) co_return backup_failure(why_backup_failed(*end, errors));
  boost::json::object& result = *line;
  if (const boost::json::array* notes = result["notes"].if_array())
    for (const boost::json::value& note : *notes) ports.log.warning("{}", boost::json::serialize(note));
  run.backup = static_cast<uint32_t>(integer_member(result, "backup"));
  run.bytes = static_cast<uint64_t>(integer_member(result, "bytes"));
  run.copied_bytes = static_cast<uint64_t>(integer_member(result, "copied_bytes"));
  co_return run;
}

}  // namespace asterism
