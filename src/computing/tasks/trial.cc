#include "computing/tasks/trial.h"

#include "computing/records/collector.h"
#include "computing/records/reducer.h"

namespace asterism::computing {

static Task<Result<Bytes>> try_program(Programs& programs, const Spec& spec, bool maps, std::string input_name,
                                       Bytes input, Reporter& reporter) {
  const Command& command = maps ? spec.mapper : spec.reducer;
  if (command.empty()) co_return input;
  ProgramOptions options = program_options(spec, maps ? spec.map : spec.reduce, command);
  for (const char* name : {"mapreduce_map_input_file=", "map_input_file="})
    if (maps) options.environment.push_back(name + input_name);
  for (const ShippedFile& file : spec.files) options.files.insert(options.files.end(), {file.path, file.name});
  Bytes output;
  const auto source = [&] { return finished(Result<Bytes>(std::exchange(input, {}))); };
  const auto sink = [&](Bytes lines) {
    output += lines;
    return finished(output.size() <= trial_bytes_max
                        ? Status()
                        : fail(ErrorCode::too_large, "a trial may write {} bytes", trial_bytes_max));
  };
  CO_TRY_STATUS(
      co_await run_program(programs, std::move(options), spec, maps ? "mapper" : "reducer", reporter, source, sink));
  co_return output;
}

static Result<Bytes> reduce_in_memory(const Spec& spec, Collector& collector) {
  std::vector<RunPiece> pieces = collector.sorted().drain_frames(SIZE_MAX);
  Merger merger(1);
  merger.feed(0, pieces.empty() ? Bytes() : std::move(pieces[0].frames), true);
  const auto reducer = make_reducer(spec);
  Bytes lines;
  Status added;
  TRY_STATUS(merger.merge([&](const Record& record) {
    added = reducer->add(record, lines);
    return added && lines.size() <= trial_bytes_max;
  }));
  TRY_STATUS(added);
  if (!merger.ended()) return fail(ErrorCode::too_large, "a trial may write {} bytes", trial_bytes_max);
  reducer->finish(lines);
  return lines;
}

Task<Result<Bytes>> try_job(Programs& programs, Spec spec, std::vector<std::pair<std::string, Bytes>> samples,
                            Reporter& reporter) {
  Collector collector(std::make_shared<Spec>(spec), {.buffer_bytes = 4 * trial_bytes_max});
  Bytes unreduced;
  for (uint32_t input = 0; input < samples.size(); ++input) {
    auto& [name, sample] = samples[input];
    if (spec.key_value_input) sample = rejoin_lines(sample, {}, "\t");
    CO_TRY(const Bytes mapped, co_await try_program(programs, spec, true, name, std::move(sample), reporter));
    BytesView rest = mapped;
    if (spec.builtin == Builtin::grep) {
      CO_TRY(const LineFilter filter, LineFilter::make(spec.pattern));
      unreduced += filter.filter(mapped);
    } else if (spec.reduces == 0) {
      unreduced += rejoin_lines(mapped, spec.map_output, spec.output_separator);
    } else {
      CO_TRY_STATUS(collector.take(rest, input));
    }
    if (collector.full() || unreduced.size() > trial_bytes_max)
      co_return fail(ErrorCode::too_large, "a trial may write {} bytes", trial_bytes_max);
  }
  if (spec.reduces == 0) co_return unreduced;
  CO_TRY(Bytes sorted, reduce_in_memory(spec, collector));
  CO_TRY(const Bytes reduced, co_await try_program(programs, spec, false, "", std::move(sorted), reporter));
  co_return spec.reducer.empty() ? reduced : rejoin_lines(reduced, spec.reduce_output, spec.output_separator);
}

}  // namespace asterism::computing
