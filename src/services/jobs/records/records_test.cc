#include <gmock/gmock.h>

#include <random>

#include "engine/base/gzip.h"
#include "services/jobs/records/collector.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/records/reducer.h"
#include "services/jobs/records/reporter.h"

namespace asterism::jobs {
namespace {

using testing::ElementsAre;

Result<Spec> spec_from(std::string_view options) { return parse_spec(split_words(options).value(), "ann"); }

std::vector<std::string> ordered_by(std::string_view options, std::vector<std::string> keys) {
  const auto fields = parse_key_fields(options).value();
  std::ranges::sort(keys, {}, [&](const std::string& key) {
    Bytes order;
    append_order(order, key, fields, ",");
    return order + key;
  });
  return keys;
}

/// Decodes a file that arrives in pieces of this size.
Result<Bytes> decode_text(std::string_view path, BytesView content, size_t piece, bool header = false) {
  TextDecoder decoder(path, {.drops_header = header});
  Bytes text;
  while (!decoder.ended()) {
    if (decoder.needs_input()) {
      decoder.feed(Bytes(content.substr(0, piece)), content.size() <= piece);
      content.remove_prefix(std::min(piece, content.size()));
    }
    TRY(const Bytes lines, decoder.next());
    EXPECT_LE(lines.size(), line_bytes_max + step_bytes);
    text += lines;
  }
  return text;
}

/// Runs a job with a small buffer, and feeds the merger one frame at a time.
Result<Bytes> run_in_memory(std::string_view options, BytesView lines) {
  const auto spec = std::make_shared<Spec>(spec_from(std::string(options) + " -input i -output o").value());
  Collector collector(spec, {.buffer_bytes = 2000});
  std::vector<std::vector<Bytes>> runs;
  RecordReader records(spec, {.starts_with_header = spec->header});
  records.feed(Bytes(lines), true);
  for (bool more = true; more;) {
    if (spec->reads_records()) {
      TRY(more, collector.take(records));
    } else {
      TRY_STATUS(collector.take(lines));
      more = !lines.empty();
    }
    if (!collector.sorted().empty()) runs.emplace_back();
    while (!collector.sorted().empty()) runs.back().emplace_back(collector.sorted().drain_frames(100).at(0).frames);
  }
  Merger merger(runs.size());
  const auto reducer = make_reducer(*spec);
  Bytes out;
  Status added;
  while (!merger.ended() && added) {
    for (size_t run = 0; run < runs.size(); ++run) {
      if (!merger.wants(run)) continue;
      EXPECT_EQ(check_frames(runs[run][0]).value(), runs[run][0].size());
      merger.feed(run, runs[run][0], runs[run].size() == 1);
      runs[run].erase(runs[run].begin());
    }
    TRY_STATUS(
        merger.merge([&](const Record& record) { return (added = reducer->add(record, out)) && out.size() % 7; }));
  }
  TRY_STATUS(added);
  reducer->finish(out);
  return out;
}

TEST(Lines, AreCountedWithinAndBeyondWholeBlocks) {
  for (const size_t size : {0, 1, 127, 128, 129, 1000}) {
    EXPECT_EQ(count_lines(Bytes(size, '\n')), size);
    EXPECT_EQ(count_lines(Bytes(size, 'x') + "\n"), 1U);
  }
}

TEST(KeyFields, OrderIsThatOfSort) {
  EXPECT_THAT(ordered_by("-n", {"10", "-2", "9.50", "-10", "x", "9.45", "-2.5", "007"}),
              ElementsAre("-10", "-2.5", "-2", "x", "007", "9.45", "9.50", "10"));
  EXPECT_THAT(ordered_by("-k2,2nr -k1,1", {"b,2", "a,2", "c,11", "d"}), ElementsAre("c,11", "a,2", "b,2", "d"));
  EXPECT_THAT(ordered_by("-k1,1r", {"a,1", "ab,1", "b,1"}), ElementsAre("b,1", "ab,1", "a,1"));
  EXPECT_THAT(ordered_by("-k1.2,1.3", {"azz", "zab", "maa9"}), ElementsAre("maa9", "zab", "azz"));
  for (const char* wrong : {"-k0", "-k", "k1", "-k1,x", "-k1u", "-k99999999999"}) EXPECT_FALSE(parse_key_fields(wrong));
}

TEST(Sort, ReadsFieldsAndNumbersAsSumDoes) {
  EXPECT_EQ(run_in_memory("sort -separator , -order -k3,3nr",
                          "a,b,1e-05\n\"Lee, Cy\",Bern,100\nc,d,\"11\"\ne,f, 10\ng,\"h\r\ni\",+2\nj,k,-1.5E+1\n")
                .value(),
            "\"Lee, Cy\",Bern,100\nc,d,\"11\"\ne,f, 10\ng,\"h\r\ni\",+2\na,b,1e-05\nj,k,-1.5E+1\n");
  EXPECT_EQ(run_in_memory("sort -key city,price:nr", "price\tcity\n9\tb\n10\tb\n1\ta\n").value(),
            "1\ta\n10\tb\n9\tb\n");
  EXPECT_EQ(run_in_memory("sort -order -k2.2,3.1", "1\tzb\ta\n\n2\taa\tz\n3\tzb\n").value(),
            "\n2\taa\tz\n3\tzb\n1\tzb\ta\n");
}

TEST(Spec, KnowsWhichWordIsAScript) {
  const auto needs = [](std::string_view command) {
    return needed_program(split_words(command).value(), {{"env", std::nullopt}, {"m.py", "#!/usr/bin/env python3\n"}});
  };
  EXPECT_EQ(needs("grep -F .py").value(), "grep");
  EXPECT_EQ(needs("./m.py other.py").value(), "python3");
  EXPECT_EQ(needs("env/bin/python3 env/tool.py").value(), "");
  EXPECT_EQ(needs("env A=1 cat").value(), "env");
  for (const char* wrong : {"python3 -u other.py", "awk -f other.awk", "./other.sh"})
    EXPECT_FALSE(needs(wrong)) << wrong;
}

TEST(Lines, BinaryFilesAreRefusedByTheirFirstBytes) {
  EXPECT_THAT(decode_text("a", gzip("text\n"), 100).error().message, testing::HasSubstr("must end in .gz"));
  EXPECT_FALSE(decode_text("a.gz", gzip(Bytes("ORC\0\n", 5)), 100));
  EXPECT_TRUE(decode_text("a", "PAR1,PK,BZh9\n", 100));
}

TEST(Spec, TakesHadoopsLine) {
  const Spec spec = spec_from(
                        "bin/hadoop jar lib/hadoop-streaming.jar -Dmapred.reduce.tasks=3 -file /x/m.py -mapper "
                        "'/x/m.py 1' -input in/{a,b},hdfs://host:1/c d -output ./out/")
                        .value();
  EXPECT_THAT(spec.mapper, ElementsAre("./m.py", "1"));
  std::vector<std::string> inputs;
  for (const Place& input : spec.inputs) inputs.push_back(input.name);
  EXPECT_THAT(inputs, ElementsAre("/user/ann/in/{a,b}", "/c", "/user/ann/d"));
  EXPECT_EQ(spec.output.name, "/user/ann/out");
  EXPECT_EQ(spec.reduces, 3U);
  EXPECT_THAT(spec.environment, ElementsAre("mapred_reduce_tasks=3", "mapreduce_job_reduces=3"));
}

TEST(Spec, RefusesWhatItDoesNotUnderstand) {
  for (const char* wrong : {"-numReduceTasks 1001", "-numReduceTasks -1", "-key 2", "-input table:k.t;drop",
                            "-input table:k.t()", "-input ../x", "-input s3://b/x", "-files a#../b", "-files a/x,b/x",
                            "-D x", "-mapper", "-partitioner my.Own", "-D mapreduce.partition.keycomparator.options=-n",
                            "-D stream.map.output.field.separator=", "-D textinputformat.record.delimiter=x",
                            "-archives a.txt", "-input topic:t(colour)", "-uploaded x/y"})
    EXPECT_FALSE(spec_from(std::string("-input i -output o ") + wrong)) << wrong;
  EXPECT_FALSE(spec_from("sort -input i -output o -numReduceTasks 0"));
  EXPECT_FALSE(spec_from("join -input i -output o"));
}

TEST(Spec, Wildcards) {
  EXPECT_THAT(brace_alternatives("/{a,b/c}x{").value(), ElementsAre("/ax{", "/b/cx{"));
  EXPECT_FALSE(brace_alternatives("{a,b,c,d,e}{a,b,c,d,e}{a,b,c,d,e}"));
  EXPECT_TRUE(matches_wildcards("a*b?[0-9][^x]*", "abbbc1y"));
  EXPECT_FALSE(matches_wildcards("a*b?[0-9][^x]", "abbbc1x"));
  EXPECT_TRUE(matches_wildcards("[", "["));
  EXPECT_FALSE(matches_wildcards(std::string(100, '*') + "a*a*a*a*a*a*b", std::string(200, 'a')));
}

TEST(Lines, EndsDoNotDependOnThePieces) {
  const Bytes text = "\xef\xbb\xbfone\r\n\r\ntwo\rthree\n\nlast";
  for (const size_t piece : {1, 2, 3, 7, 100}) {
    EXPECT_EQ(decode_text("a", text, piece).value(), "one\n\ntwo\nthree\n\nlast\n");
    EXPECT_EQ(decode_text("a.gz", gzip(text), piece, true).value(), "\ntwo\nthree\n\nlast\n");
  }
}

TEST(Lines, AreBounded) {
  const Bytes longest(line_bytes_max, 'x');
  EXPECT_EQ(decode_text("a.gz", gzip(longest), step_bytes).value().size(), line_bytes_max + 1);
  EXPECT_EQ(decode_text("a.gz", gzip(longest + "x\n"), step_bytes).error().code, ErrorCode::too_large);
}

TEST(Runs, ManyAreMergedInOrder) {
  std::mt19937 random(1);
  std::vector<std::string> lines(3000);
  Bytes text, sorted, counted;
  std::map<std::string, int> counts;
  for (std::string& line : lines) {
    line = Bytes(random() % 12, random() % 2 ? '\0' : '\xff') + std::to_string(random() % 40);
    text += line + "\n";
    ++counts[line];
  }
  std::ranges::sort(lines);
  for (const std::string& line : lines) sorted += line + "\n";
  for (const auto& [word, count] : counts) counted += fmt::format("{}\t{}\n", word, count);
  EXPECT_EQ(run_in_memory("sort", text).value(), sorted);
  EXPECT_EQ(run_in_memory("wordcount", text).value(), counted);
}

TEST(Runs, EqualKeysOfAnyLengthKeepTheirOrder) {
  std::mt19937 random(2);
  std::vector<std::pair<std::string, int>> records;
  Bytes text, sorted;
  for (int number = 0; number < 5000; ++number) {
    const Bytes stem(std::array{0, 6, 14, 62, 100}[random() % 5], 'k');
    records.emplace_back(stem + Bytes(random() % 4, "\0a"[random() % 2]), number);
    text += fmt::format("{}\t{}\n", records.back().first, number);
  }
  std::ranges::sort(records);
  for (const auto& [key, number] : records) sorted += fmt::format("{}\t{}\n", key, number);
  EXPECT_EQ(run_in_memory("", text).value(), sorted);
}

TEST(Runs, DamageIsFound) {
  FrameWriter writer;
  writer.add({.key = "key", .value = "value"});
  Bytes frames = writer.take();
  EXPECT_EQ(check_frames(frames + frames.substr(0, 20)).value(), frames.size());
  frames.back() ^= 1;
  EXPECT_EQ(check_frames(frames).error().code, ErrorCode::corrupt);
}

TEST(Reducer, SumsAreExact) {
  EXPECT_EQ(run_in_memory("sum", "a\t0.1\na\t0.2\nb\t-3\nb\t+1.\nc\t999999999999999999\nc\t1\nd\t\n").value(),
            "a\t0.3\nb\t-2\nc\t1000000000000000000\nd\t0\n");
  EXPECT_EQ(
      run_in_memory("sum", "a\t1e-05\na\t1.250E+01\nb\t0.30000000000000004\nb\t-0.3\nc\t-1.5e-30\nc\t-1\n").value(),
      "a\t12.50001\nb\t0.00000000000000004\nc\t-1.0000000000000000000000000000015\n");
  for (const char* wrong : {"a\t1e\n", "a\n", "a\t.\n", "a\t1e20\n", "a\tNULL\n", "a\t1e+-2\n", "a\tnan\n"})
    EXPECT_FALSE(run_in_memory("sum", wrong)) << wrong;
}

TEST(Reducer, MinMaxAndMeanLeaveEmptyValuesOut) {
  Bytes lines = "none\t\nb\t-1e-12\nb\t-2e-12\n";
  for (int i = 1; i <= 300; ++i) lines += fmt::format("a\t{}\na\t\n{}\t1\n", i, i % 2 == 0 ? "c" : "d");
  EXPECT_EQ(run_in_memory("min", lines).value(), "a\t1\nb\t-0.000000000002\nc\t1\nd\t1\nnone\t\n");
  EXPECT_EQ(run_in_memory("max", lines).value(), "a\t300\nb\t-0.000000000001\nc\t1\nd\t1\nnone\t\n");
  EXPECT_EQ(run_in_memory("mean", lines).value(), "a\t150.5\nb\t-0.0000000000015\nc\t1\nd\t1\nnone\t\n");
  EXPECT_EQ(run_in_memory("mean", "a\t1\na\t0\na\t0\n").value(), "a\t0.3333333333333333\n");
}

TEST(Reducer, KeysComeFromCsvAndJson) {
  EXPECT_EQ(run_in_memory("count -separator , -key 1,2", "\"a\nb\",C:\\new\n\"a\nb\",C:\\new\n\"x\"\"\",\n").value(),
            "a\\nb\tC:\\new\t2\nx\"\t\t1\n");
  EXPECT_EQ(run_in_memory("sum -format json -key user.id,ok -value n",
                          R"({"user": {"id": 7}, "ok": true, "n": 0.10}
{"n": "1e1", "ok": true, "user.id": "7"}

{"user": {"id": null}, "ok": false, "n": null})")
                .value(),
            "\tfalse\t0\n7\ttrue\t10.1\n");
}

TEST(Reducer, AggregateWritesDoublesAsJava) {
  EXPECT_EQ(run_in_memory("-reducer aggregate", "DoubleValueSum:a\t1e7\nDoubleValueSum:b\t0.00012\n").value(),
            "a\t1.0E7\nb\t1.2E-4\n");
  EXPECT_FALSE(run_in_memory("-reducer aggregate", "word\t1\n"));
}

TEST(Reporter, IsBounded) {
  Reporter reporter;
  reporter.take("reporter:counter:g,n,");
  reporter.take("2\nreporter:counter:g,n,x\n");
  EXPECT_EQ(reporter.log(), "reporter:counter:g,n,x\n");
  for (int i = 0; i < 500; ++i) reporter.take(fmt::format("reporter:counter:g,{},1\n{}\n", i, Bytes(9000, 'x')));
  EXPECT_EQ(reporter.counters.size(), counters_max);
  EXPECT_EQ((reporter.counters[{"g", "n"}]), 2);
  EXPECT_EQ(reporter.log().size(), log_bytes_max);
}

}  // namespace
}  // namespace asterism::jobs
