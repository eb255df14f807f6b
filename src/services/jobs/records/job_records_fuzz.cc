// The first line is a job's options; the rest is a file, a program's standard error, and frames.
#include "services/jobs/records/collector.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/records/reducer.h"
#include "services/jobs/records/reporter.h"

using namespace asterism;
using namespace asterism::jobs;

static void reduce_frames(const Spec& spec, Bytes frames) {
  frames.resize(check_frames(frames).value_or(0));
  Merger merger(1);
  merger.feed(0, std::move(frames), true);
  const auto reducer = make_reducer(spec);
  Bytes lines;
  if (merger.merge([&](const Record& record) { return reducer->add(record, lines).has_value(); }) && merger.ended())
    reducer->finish(lines);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  BytesView rest(reinterpret_cast<const char*>(data), size);
  const auto words = split_words(take_line(rest));
  Reporter().take(rest);
  const auto spec = words ? parse_spec(*words, "user") : fail(words.error());
  if (!spec) return 0;
  (void)brace_alternatives(spec->inputs[0].name);
  matches_wildcards(spec->inputs[0].name, spec->output.name);
  if (!spec->mapper.empty()) (void)needed_program(spec->mapper, {{"m", rest}});
  reduce_frames(*spec, Bytes(rest));
  TextDecoder decoder(spec->inputs[0].name, {.drops_header = spec->header, .keeps_ends = spec->is_csv()});
  decoder.feed(Bytes(rest), true);
  const Bytes text = decoder.next().value_or("");
  BytesView lines = text;
  const auto shared = std::make_shared<Spec>(*spec);
  Collector collector(shared, {.partitions = 3, .buffer_bytes = 1 << 16});
  RecordReader records(shared, {.starts_with_header = spec->header});
  records.feed(text, true);
  if (spec->reads_records() ? !collector.take(records) : !collector.take(lines)) return 0;
  for (RunPiece& piece : collector.sorted().drain_frames(SIZE_MAX)) reduce_frames(*spec, Bytes(piece.frames));
  return 0;
}
