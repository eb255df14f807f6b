#include "services/jobs/records/spec.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>
#include <span>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/split.h"
#include "engine/base/utf8.h"

namespace asterism::jobs {
namespace {

using Text = std::string_view;

constexpr Text builtin_names[] = {"",    "wordcount", "grep", "sort", "distinct", "count",
                                  "sum", "join",      "min",  "max",  "mean"};
constexpr Text topic_columns[] = {"key", "value", "time", "partition", "offset"};

/// The beginnings of Hadoop's properties. Other names are the user's own, which programs get as variables.
constexpr Text hadoop_prefixes[] = {"mapreduce.",
                                    "mapred.",
                                    "stream.",
                                    "yarn.",
                                    "dfs.",
                                    "io.",
                                    "fs.",
                                    "asterism.",
                                    "textinputformat.",
                                    "xmlinput.",
                                    "key.value.separator.",
                                    "aggregate.max.",
                                    "aggregator.descriptor",
                                    "total.order.partitioner.",
                                    "map.output.key.value.fields.",
                                    "reduce.output.key.value.fields."};

/// Patterns of properties that tune Hadoop, and cannot change a result.
constexpr Text ignored_properties[] = {"mapred*.job.queue*name",
                                       "mapred*.job.priority",
                                       "mapreduce.job.tags",
                                       "*.java.opts",
                                       "yarn.*",
                                       "mapred*.compress.map.output",
                                       "mapreduce.map.output.compress*",
                                       "mapred.map.output.compression.codec",
                                       "mapreduce.output.fileoutputformat.compress.type",
                                       "mapred.output.compression.type",
                                       "mapreduce.task.io.sort.*",
                                       "io.sort.*",
                                       "mapreduce.map.sort.spill.percent",
                                       "mapreduce.reduce.shuffle.*",
                                       "mapred*.slowstart.completed*maps",
                                       "mapreduce.job.jvm.numtasks",
                                       "mapred.job.reuse.jvm.num.tasks",
                                       "mapreduce.job.ubertask.*",
                                       "mapreduce.job.running.*.limit",
                                       "mapreduce.framework.name",
                                       "mapreduce.*.log.level",
                                       "mapreduce.fileoutputcommitter.algorithm.version",
                                       "mapred.create.symlink",
                                       "io.file.buffer.size",
                                       "dfs.block*size"};

/// Names of properties before Hadoop 2, and today's. Programs see both.
constexpr std::pair<Text, Text> former_names[] = {
    {"mapred.job.name", "mapreduce.job.name"},
    {"mapred.reduce.tasks", "mapreduce.job.reduces"},
    {"mapred.map.tasks", "mapreduce.job.maps"},
    {"mapred.max.split.size", "mapreduce.input.fileinputformat.split.maxsize"},
    {"mapred.task.timeout", "mapreduce.task.timeout"},
    {"mapred.map.max.attempts", "mapreduce.map.maxattempts"},
    {"mapred.reduce.max.attempts", "mapreduce.reduce.maxattempts"},
    {"mapred.map.tasks.speculative.execution", "mapreduce.map.speculative"},
    {"mapred.reduce.tasks.speculative.execution", "mapreduce.reduce.speculative"},
    {"mapred.textoutputformat.separator", "mapreduce.output.textoutputformat.separator"},
    {"mapred.text.key.partitioner.options", "mapreduce.partition.keypartitioner.options"},
    {"mapred.text.key.comparator.options", "mapreduce.partition.keycomparator.options"},
    {"mapred.output.key.comparator.class", "mapreduce.job.output.key.comparator.class"},
    {"mapred.output.compress", "mapreduce.output.fileoutputformat.compress"},
    {"mapred.output.compression.codec", "mapreduce.output.fileoutputformat.compress.codec"},
    {"map.output.key.field.separator", "mapreduce.map.output.key.field.separator"},
};

template <class... Args>
auto wrong_option(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

bool is_word_character(char c) { return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '_'; }
bool is_identifier(Text text) { return !text.empty() && std::ranges::all_of(text, is_word_character); }

template <class Number>
Status read_number(Text name, Text text, uint64_t least, uint64_t most, Number& out) {
  const auto number = parse_as<uint64_t>(text);
  if (!number || *number < least || *number > most)
    return wrong_option("{} must be a number from {} to {}, not \"{}\"", name, least, most, text);
  out = static_cast<Number>(*number);
  return {};
}

/// Without its package where that is Hadoop's.
Text class_name(Text text) { return text.starts_with("org.apache.hadoop.") ? text.substr(text.rfind('.') + 1) : text; }

Result<Place> parse_table(Text text) {
  Place place{Place::Kind::table, std::string(text.substr(0, text.find('(')))};
  text.remove_prefix(place.name.size());
  if (text.ends_with(')')) place.columns = split_text(text.substr(1, text.size() - 2), ",");
  const auto names = split_text(place.name, ".");
  if (names.size() != 2 || text.empty() != place.columns.empty() || !std::ranges::all_of(names, is_identifier) ||
      !std::ranges::all_of(place.columns, is_identifier))
    return wrong_option("name a table as table:KEYSPACE.TABLE or table:KEYSPACE.TABLE(COLUMN,COLUMN)");
  return place;
}

Result<Place> parse_topic(Text text) {
  const Text name = text.substr(0, text.ends_with(')') ? text.find('(') : Text::npos);
  const auto is_allowed = [](char c) { return is_word_character(c) || c == '.' || c == '-'; };
  if (name.empty() || name.size() > 249 || !std::ranges::all_of(name, is_allowed))
    return wrong_option("a topic's name has 1 to 249 letters, digits, dots, dashes and underscores");
  Place place{Place::Kind::topic, std::string(name)};
  if (name != text) place.columns = split_text(text.substr(name.size() + 1, text.size() - name.size() - 2), ",");
  for (const std::string& column : place.columns)
    if (std::ranges::count(topic_columns, column) == 0)
      return wrong_option("a topic has the columns {}, and not \"{}\"", fmt::join(topic_columns, ", "), column);
  return place;
}

Status read_flag(Text name, Text text, bool& out) {
  if (folded(text) != "true" && folded(text) != "false") return wrong_option("{} must be true or false", name);
  out = folded(text) == "true";
  return {};
}

/// "90s", "5m", "2h" or "1d", in milliseconds.
Result<uint64_t> parse_interval(Text text) {
  constexpr uint64_t day = 86'400, days_max = 366;
  constexpr std::pair<char, uint64_t> units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', day}};
  for (const auto& [letter, seconds] : units) {
    uint64_t count = 0;
    if (text.ends_with(letter) && read_number("", text.substr(0, text.size() - 1), 1, days_max * day / seconds, count))
      return count * seconds * 1000;
  }
  return wrong_option("-every needs a time from 1s to {}d, such as 30s, 5m or 2h, not \"{}\"", days_max, text);
}

/// "2,city", and for the job sort also "price:nr".
Result<std::vector<Column>> parse_columns(Text option, Text text, const Spec& spec) {
  std::vector<Column> columns;
  for (std::string& name : split_text(text, ",")) {
    Column& column = columns.emplace_back();
    const size_t colon = spec.builtin == Builtin::sort ? name.rfind(':') : Text::npos;
    if (colon != Text::npos && name.find_first_not_of("nr", colon + 1) == Text::npos) {
      column.numeric = name.find('n', colon) != Text::npos;
      column.reverse = name.find('r', colon) != Text::npos;
      name.resize(colon);
    }
    if (std::ranges::all_of(name, is_digit))
      TRY_STATUS(read_number(option, name, 1, CsvReader::fields_max, column.number));
    else
      column.name = std::move(name);
  }
  if (columns.empty() || columns.size() > key_fields_max)
    return wrong_option("{} needs 1 to {} columns", option, key_fields_max);
  return columns;
}

Result<Place> parse_place(Text text, Text user) {
  if (text.starts_with("table:")) return parse_table(text.substr(6));
  if (text.starts_with("topic:")) return parse_topic(text.substr(6));
  std::string path(text);
  if (text.starts_with("hdfs://") || text.starts_with("webhdfs://"))
    path = text.substr(std::min(text.size(), text.find('/', text.find("//") + 2)));
  else if (text.contains("://") || text.starts_with("file:"))
    return wrong_option("{} is not in the cluster: copy it there with asterism fs put", text);
  if (path.empty()) return wrong_option("a path is empty");
  if (!path.starts_with('/')) path = fmt::format("/user/{}/{}", user, path);
  Place place;
  for (const std::string& part : split_text(path, "/")) {
    if (part == "..") return wrong_option("the path {} has \"..\" in it", text);
    if (!part.empty() && part != ".") place.name += "/" + part;
  }
  if (place.name.empty()) place.name = "/";
  return place;
}

/// Splits at commas outside braces and parentheses.
std::vector<std::string> input_names(Text text) {
  std::vector<std::string> names{""};
  bool enclosed = false;
  for (const char c : text) {
    if (Text("{}()").contains(c)) enclosed = c == '{' || c == '(';
    if (c == ',' && !enclosed)
      names.emplace_back();
    else
      names.back() += c;
  }
  return names;
}

class SpecParser {
 public:
  explicit SpecParser(Text user) : user_(user) {}

  Result<Spec> parse(std::span<const std::string> words) {
    TRY_STATUS(take_start(words));
    while (!words.empty()) {
      Text option = words[0];
      words = words.subspan(1);
      if (option.starts_with("--")) option.remove_prefix(1);
      if (take_flag(option)) {
        given_.insert(option);
      } else if (option.starts_with("-D") && option.size() > 2) {
        TRY_STATUS(take_property(option.substr(2)));
      } else if (!option.starts_with('-')) {
        return wrong_option("\"{}\" is no option; put a command with arguments in quotes", option);
      } else if (words.empty()) {
        return wrong_option("{} needs a value", option);
      } else {
        do {
          TRY_STATUS(take_option(option, words[0]));
          words = words.subspan(1);
        } while ((option == "-input" || option == "-file") && !words.empty() && !words[0].starts_with('-'));
      }
    }
    TRY_STATUS(complete());
    return std::move(spec_);
  }

 private:
  bool take_flag(Text option) {
    if (option == "-verbose" || option == "-info") {
      spec_.ignored.emplace_back(option);
      return true;
    }
    const std::pair<Text, bool&> flags[] = {{"-header", spec_.header},
                                            {"-update", spec_.update},
                                            {"-force", spec_.force},
                                            {"-left", spec_.left_join},
                                            {"-count-rewritten", spec_.counts_rewritten},
                                            {"-skip-bad-lines", spec_.skip_bad_lines},
                                            {"-skip-bad-rows", spec_.skip_bad_rows}};
    for (const auto& [name, flag] : flags)
      if (option == name) return flag = true;
    return false;
  }

  Status take_start(std::span<const std::string>& words) {
    const auto skip = [&](Text word) {
      const bool there = !words.empty() && (words[0] == word || words[0].ends_with(fmt::format("/{}", word)));
      if (there) words = words.subspan(1);
      return there;
    };
    (void)(skip("hadoop") || skip("yarn") || skip("mapred"));
    if (skip("streaming")) return {};
    skip("jar");
    if (words.empty() || words[0].starts_with('-')) return {};
    const std::string& first = words[0];
    words = words.subspan(1);
    if (first.ends_with(".jar")) {
      if (first.substr(first.rfind('/') + 1).contains("streaming")) return {};
      if (std::ranges::count(words, "-mapper") > 0) return {};
      return fail(ErrorCode::unsupported,
                  "Java MapReduce jars do not run here: use -mapper and -reducer as in Hadoop Streaming, or a built-in "
                  "job such as wordcount");
    }
    const auto* found = std::find(std::begin(builtin_names) + 1, std::end(builtin_names), first);
    if (found == std::end(builtin_names))
      return wrong_option("\"{}\" is no built-in job: there are{}", first, fmt::join(builtin_names, " "));
    spec_.builtin = static_cast<Builtin>(found - std::begin(builtin_names));
    spec_.name = first;
    if (spec_.builtin != Builtin::grep) return {};
    if (words.empty()) return wrong_option("grep needs a pattern");
    spec_.pattern = words[0];
    words = words.subspan(1);
    return {};
  }

  Status take_option(Text option, Text value) {
    given_.insert(option);
    if (option == "-input") {
      for (const std::string& name : input_names(value)) {
        TRY(spec_.inputs.emplace_back(), parse_place(name, user_));
      }
    } else if (option == "-output") {
      TRY(spec_.output, parse_place(value, user_));
    } else if (option == "-mapper" || option == "-combiner" || option == "-reducer") {
      return take_command(option, value);
    } else if (option == "-file" || option == "-files" || option == "-archives") {
      for (const std::string& path : option == "-file" ? std::vector{std::string(value)} : split_text(value, ","))
        TRY_STATUS(take_file(path, option == "-archives"));
    } else if (option == "-cacheFile" || option == "-cacheArchive") {
      return take_file(value, option == "-cacheArchive");
    } else if (option == "-every") {
      TRY(spec_.every_ms, parse_interval(value));
    } else if (option == "-amend") {
      return read_number(option, value, 1, INT64_MAX, spec_.amends);
    } else if (option == "-uploaded") {
      return take_upload(value);
    } else if (option == "-numReduceTasks") {
      TRY_STATUS(read_number(option, value, 0, reduces_max, spec_.reduces.emplace()));
      reduces_by_option_ = spec_.reduces;
    } else if (option == "-cmdenv") {
      if (!value.contains('=')) return wrong_option("-cmdenv needs NAME=value");
      spec_.environment.emplace_back(value);
    } else if (option == "-D" || option == "-jobconf") {
      return take_property(value);
    } else {
      return take_builtin_option(option, value);
    }
    return {};
  }

  Status take_builtin_option(Text option, Text value) {
    if (option == "-key" || option == "-right-key") {
      auto& keys = option == "-key" ? spec_.keys : spec_.right_keys;
      TRY(keys, parse_columns(option, value, spec_));
    } else if (option == "-value") {
      TRY(const auto columns, parse_columns(option, value, spec_));
      if (columns.size() > 1) return wrong_option("-value needs one column");
      spec_.value = columns[0];
    } else if (option == "-separator") {
      if (value.size() != 1 && value != "\\t") return wrong_option("-separator needs one character");
      spec_.dialect.delimiter = value.size() == 1 ? value[0] : '\t';
    } else if (option == "-escape") {
      if (value.size() != 1 && value != "dsbulk") return wrong_option("-escape needs one character, or dsbulk");
      spec_.dialect.in_quotes_only = value == "dsbulk";
      spec_.dialect.escape = value.size() == 1 ? value[0] : '\\';
    } else if (option == "-format") {
      if (value != "json") return wrong_option("-format can only be json; -separator , reads CSV");
      spec_.json = true;
    } else if (option == "-order") {
      TRY(spec_.order_fields, parse_key_fields(value));
      spec_.compare_by_fields = true;
    } else {
      return take_class(option, value);
    }
    return {};
  }

  Status take_class(Text option, Text value) {
    const Text name = class_name(value);
    Text known;
    if (option == "-partitioner") {
      spec_.partition_by_fields = name == "KeyFieldBasedPartitioner";
      known = "HashPartitioner KeyFieldBasedPartitioner";
    } else if (option == "-inputformat") {
      spec_.key_value_input = name == "KeyValueTextInputFormat";
      spec_.combine_files = name == "CombineTextInputFormat";
      known = "TextInputFormat KeyValueTextInputFormat CombineTextInputFormat";
    } else if (option == "-outputformat") {
      known = "TextOutputFormat";
    } else if (option == "mapreduce.job.output.key.comparator.class") {
      spec_.compare_by_fields = true;
      known = "KeyFieldBasedComparator";
    } else if (option.ends_with(".codec")) {
      known = "GzipCodec";
    } else if (option.ends_with(".class")) {
      known = "Text";
    } else {
      return wrong_option("{} is no option of jobs here: asterism job run --help lists them", option);
    }
    if (std::ranges::count(split_text(known, " "), name)) return {};
    return fail(ErrorCode::unsupported, "{} {} is not supported: Java classes do not run here, and built in are {}",
                option, value, known);
  }

  Status take_command(Text option, Text value) {
    const Text name = class_name(value);
    Command& command = option == "-mapper" ? spec_.mapper : option == "-reducer" ? spec_.reducer : spec_.combiner;
    command.clear();  // of a repeated option the last one counts
    if (option == "-reducer") {
      spec_.aggregate = folded(name) == "aggregate";
      has_no_reducer_ = name == "NONE";
      if (spec_.aggregate || has_no_reducer_) return {};
    }
    if (name == (option == "-mapper" ? "IdentityMapper" : "IdentityReducer")) return {};
    if (name != value) return fail(ErrorCode::unsupported, "{} {}: Java classes do not run here", option, value);
    TRY(command, split_words(value));
    if (command.empty()) return wrong_option("{} is empty", option);
    if (!value.contains('\'') && !value.contains('"') && std::ranges::count(command, "|"))
      return wrong_option("{} runs without a shell: write \"sh -c '{}'\"", option, value);
    return {};
  }

  Status take_file(Text text, bool archive) {
    if (text.starts_with("file://")) text.remove_prefix(7);
    const Text path = text.substr(0, text.find('#'));
    const Text name = text.substr(path.size() < text.size() ? path.size() + 1 : path.rfind('/') + 1);
    if (name.empty() || name == "." || name == ".." || name.contains('/') || name.size() > 255)
      return wrong_option("\"{}\" names no file", text);
    for (const ShippedFile& file : spec_.files)
      if (file.name == name) return file.path == path ? Status() : wrong_option("two files are named {}", name);
    if (spec_.files.size() >= shipped_files_max)
      return fail(ErrorCode::too_large, "a job has at most {} files", shipped_files_max);
    if (archive && !archive_kind(path))
      return wrong_option("{} is no archive: its name must end in .zip, .jar, .whl, .tar, .tgz or .tar.*", path);
    ShippedFile file{.path = std::string(path), .name = std::string(name), .archive = archive};
    if (path.contains("://")) {
      TRY(const Place place, parse_place(path, user_));
      file.stored = place.name;
    }
    spec_.files.push_back(std::move(file));
    return {};
  }

  /// NAME/PATH: the command has copied the file NAME from its machine to /PATH in the cluster.
  Status take_upload(Text text) {
    const size_t slash = text.find('/');
    const auto file = std::ranges::find(spec_.files, text.substr(0, slash), &ShippedFile::name);
    if (slash == Text::npos || file == spec_.files.end()) return wrong_option("-uploaded names no file of the job");
    file->stored = text.substr(slash);
    file->archive |= text.ends_with(packed_directory_ending);
    if (file->archive && !archive_kind(file->stored)) return wrong_option("{} is no archive", file->stored);
    return {};
  }

  Status take_property(Text text) {
    const size_t equals = text.find('=');
    if (equals == Text::npos || equals == 0) return wrong_option("-D needs name=value, not \"{}\"", text);
    Text name = text.substr(0, equals);
    const Text value = text.substr(equals + 1);
    const auto export_as = [&](Text property) {
      std::string variable(property);
      std::ranges::replace_if(variable, std::not_fn(is_word_character), '_');
      spec_.environment.push_back(fmt::format("{}={}", variable, value));
    };
    for (const auto& [former, present] : former_names) {
      if (name != former && name != present) continue;
      export_as(former);
      name = present;
    }
    export_as(name);
    if (std::ranges::any_of(ignored_properties, [&](Text pattern) { return matches_wildcards(pattern, name); })) {
      spec_.ignored.emplace_back(name);
      return {};
    }
    if (auto taken = take_number_property(name, value)) return *taken;
    return take_text_property(name, value);
  }

  std::optional<Status> take_number_property(Text name, Text value) {
    constexpr uint64_t huge = uint64_t{1} << 50, week_seconds = 7 * 86'400;
    const struct {
      Text name;
      uint64_t least, most;
      uint64_t& number;
    } numbers[] = {{"mapreduce.job.maps", 1, 5000, spec_.maps},
                   {"mapreduce.input.fileinputformat.split.maxsize", 1, huge, spec_.split_bytes},
                   {"mapreduce.task.timeout", 0, week_seconds * 1000, spec_.silence_ms},
                   {"mapreduce.map.maxattempts", 1, 20, spec_.map.attempts},
                   {"mapreduce.reduce.maxattempts", 1, 20, spec_.reduce.attempts},
                   {"mapreduce.map.memory.mb", 16, 1 << 20, spec_.map.memory_mib},
                   {"mapreduce.reduce.memory.mb", 16, 1 << 20, spec_.reduce.memory_mib},
                   {"mapreduce.map.cpu.vcores", 1, 64, spec_.map.cores},
                   {"mapreduce.reduce.cpu.vcores", 1, 64, spec_.reduce.cores},
                   {"asterism.task.seconds", 1, week_seconds, spec_.run_seconds},
                   {"asterism.task.processes", 1, 1024, spec_.processes},
                   {"asterism.task.output.bytes", 1, huge, spec_.output_bytes},
                   {"asterism.task.buffer.bytes", 1024, huge, spec_.buffer_bytes},
                   {"asterism.task.backup.ms", 1, week_seconds * 1000, spec_.backup_after_ms}};
    for (const auto& each : numbers)
      if (name == each.name) return read_number(name, value, each.least, each.most, each.number);
    if (name == "mapreduce.job.reduces") return read_number(name, value, 0, reduces_max, spec_.reduces.emplace());
    if (name == "stream.num.map.output.key.fields") return read_number(name, value, 1, 10'000, spec_.map_output.fields);
    if (name == "stream.num.reduce.output.key.fields")
      return read_number(name, value, 1, 10'000, spec_.reduce_output.fields);
    if (name != "num.key.fields.for.partition") return std::nullopt;
    spec_.partition_fields.assign(1, {});
    return read_number(name, value, 1, 10'000, spec_.partition_fields[0].last_field);
  }

  Status take_text_property(Text name, Text value) {
    const std::pair<Text, std::string&> separators[] = {
        {"stream.map.output.field.separator", spec_.map_output.separator},
        {"stream.reduce.input.field.separator", spec_.reduce_input_separator},
        {"stream.reduce.output.field.separator", spec_.reduce_output.separator},
        {"mapreduce.output.textoutputformat.separator", spec_.output_separator},
        {"mapreduce.map.output.key.field.separator", spec_.key_separator}};
    for (const auto& [known, separator] : separators) {
      if (name != known) continue;
      if (value.size() > 8 || (value.empty() && &separator != &spec_.output_separator))
        return wrong_option("{} must have 1 to 8 bytes", name);
      separator = value;
      return {};
    }
    if (name == "mapreduce.job.name") {
      spec_.name = value;
    } else if (name == "mapreduce.partition.keypartitioner.options") {
      TRY(spec_.partition_fields, parse_key_fields(value));
    } else if (name == "mapreduce.partition.keycomparator.options") {
      TRY(spec_.order_fields, parse_key_fields(value));
    } else if (name == "mapreduce.job.output.key.comparator.class" || name == "mapreduce.job.output.key.class" ||
               name == "mapreduce.map.output.key.class") {
      return take_class(name, value);
    } else if (name == "mapreduce.map.speculative" || name == "mapreduce.reduce.speculative") {
      return read_flag(name, value, (name.contains(".map.") ? spec_.map : spec_.reduce).backups);
    } else {
      return take_other_property(name, value);
    }
    return {};
  }

  /// Ignores an unknown property, unless it is one of Hadoop's.
  Status take_other_property(Text name, Text value) {
    const std::pair<Text, bool&> flags[] = {{"stream.non.zero.exit.is.failure", spec_.exit_code_fails},
                                            {"mapreduce.output.fileoutputformat.compress", spec_.compress},
                                            {"asterism.input.binary", spec_.binary_input}};
    for (const auto& [known, flag] : flags)
      if (name == known) return read_flag(name, value, flag);
    if (name == "mapreduce.output.fileoutputformat.compress.codec") return take_class(name, value);
    for (const Text own : hadoop_prefixes)
      if (name.starts_with(own))
        return fail(ErrorCode::unsupported, "the property {} is not supported: see docs/services/jobs/streaming.md",
                    name);
    return {};
  }

  Status check_builtin_options() {
    const Builtin job = spec_.builtin;
    const bool keyed = job == Builtin::count || job == Builtin::join || job == Builtin::sort || spec_.has_values();
    const bool streaming = job == Builtin::none;
    const std::pair<Text, bool> fitting[] = {{"-key", keyed},
                                             {"-value", spec_.has_values()},
                                             {"-separator", keyed},
                                             {"-escape", keyed},
                                             {"-format", keyed},
                                             {"-skip-bad-lines", keyed},
                                             {"-right-key", job == Builtin::join},
                                             {"-left", job == Builtin::join},
                                             {"-order", job == Builtin::sort},
                                             {"-mapper", streaming},
                                             {"-combiner", streaming},
                                             {"-reducer", streaming},
                                             {"-partitioner", streaming},
                                             {"-inputformat", streaming}};
    for (const auto& [option, fits] : fitting)
      if (!fits && given_.contains(option))
        return wrong_option("{} is no option of {}", option, streaming ? "a streaming job" : name_of(job));
    if (streaming) return {};
    if (job == Builtin::join && spec_.inputs.size() != 2) return wrong_option("join needs two inputs");
    if (job == Builtin::grep && !spec_.reduces) spec_.reduces = 0;
    if ((job == Builtin::grep) != (spec_.reduces == 0))
      return wrong_option("grep has no reduce tasks, and the other built-in jobs need at least one");
    if (given_.contains("-separator")) spec_.key_separator = spec_.dialect.delimiter;
    return keyed ? complete_columns() : Status();
  }

  Status complete_columns() {
    if (given_.contains("-key") && given_.contains("-order")) return wrong_option("sort takes -key or -order");
    if (given_.contains("-escape") && !spec_.is_csv()) return wrong_option("-escape needs -separator");
    if (spec_.keys.empty() && spec_.builtin != Builtin::sort) spec_.keys.push_back({.number = 1});
    if (spec_.right_keys.empty()) spec_.right_keys = spec_.keys;
    if (spec_.right_keys.size() != spec_.keys.size()) return wrong_option("-right-key needs as many columns as -key");
    std::vector<Column> used = spec_.keys;
    used.insert(used.end(), spec_.right_keys.begin(), spec_.right_keys.end());
    if (spec_.has_values()) used.push_back(spec_.value);
    const auto named = static_cast<size_t>(std::ranges::count(used, 0, &Column::number));
    const bool has_columns = std::ranges::any_of(
        spec_.inputs, [](const Place& input) { return input.kind != Place::Kind::files && input.columns.size() > 1; });
    if (has_columns && (spec_.json || spec_.is_csv()))
      return wrong_option("-separator and -format cannot read several columns of a table or topic");
    if (!spec_.json) {
      spec_.header |= named > 0;
      return {};
    }
    if (used.empty() || named < used.size())
      return wrong_option("-format json needs the names of members in -key{}", spec_.has_values() ? " and -value" : "");
    if (spec_.header || spec_.is_csv()) return wrong_option("-format json takes neither -header nor -separator");
    return {};
  }

  /// As in Hadoop, whatever their order: NONE overrides -numReduceTasks, which overrides the property.
  void complete_reduces() {
    // The stored totals of a built-in job depend on its number of reduce tasks, which is the last one given.
    if (spec_.builtin != Builtin::none) return;
    if (reduces_by_option_) spec_.reduces = reduces_by_option_;
    if (has_no_reducer_) spec_.reduces = 0;
    // In Hadoop, aggregate's own combiner replaces the user's.
    if (spec_.aggregate) spec_.combiner.clear();
  }

  Status complete() {
    if (spec_.inputs.empty()) return wrong_option("-input is missing");
    if (!given_.contains("-output")) return wrong_option("-output is missing");
    if (spec_.amends != 0 && spec_.every_ms == 0) return wrong_option("-amend needs -every");
    if (spec_.counts_rewritten && spec_.every_ms == 0) return wrong_option("-count-rewritten needs -every");
    if (spec_.output.name == "/") return wrong_option("-output cannot be /");
    if (spec_.output.kind == Place::Kind::topic && !spec_.output.columns.empty())
      return wrong_option("a topic as output has no columns");
    if (spec_.compress && spec_.output.kind != Place::Kind::files) return wrong_option("only files are compressed");
    if (spec_.skip_bad_rows && spec_.output.kind != Place::Kind::table)
      return wrong_option("-skip-bad-rows needs a table as output");
    complete_reduces();
    TRY_STATUS(check_builtin_options());
    // Hadoop ignores these options without their class, which is a mistake that is hard to find.
    if (!spec_.order_fields.empty() && !spec_.compare_by_fields)
      return wrong_option(
          "the comparator's options need -D mapreduce.job.output.key.comparator.class=KeyFieldBasedComparator");
    if (!spec_.partition_fields.empty() && !spec_.partition_by_fields)
      return wrong_option("the partitioner's options need -partitioner KeyFieldBasedPartitioner");
    for (Command* command : {&spec_.mapper, &spec_.combiner, &spec_.reducer})
      for (std::string& word : *command)
        for (const ShippedFile& file : spec_.files)
          if (&word == &command->front() ? word == file.path || word == file.name
                                         : word == file.path && word != file.name)
            word = "./" + file.name;
    if (spec_.name.empty())
      spec_.name = spec_.mapper.empty() ? "streaming" : fmt::to_string(fmt::join(spec_.mapper, " "));
    spec_.name = std::string(cut_utf8(spec_.name, 80));
    return {};
  }

  Text user_;
  Spec spec_;
  std::set<Text> given_;
  std::optional<uint32_t> reduces_by_option_;
  bool has_no_reducer_ = false;
};

/// Removes the pattern's first element, and says whether it matches the character.
bool take_wildcard(Text& pattern, char c) {
  const size_t close = pattern[0] == '[' ? pattern.find(']', 2) : Text::npos;
  if (close == Text::npos) {
    const char first = pattern[0];
    pattern.remove_prefix(1);
    return first == '?' || first == c;
  }
  Text set = pattern.substr(1, close - 1);
  pattern.remove_prefix(close + 1);
  const bool negated = set[0] == '^' || set[0] == '!';
  for (set.remove_prefix(negated ? 1 : 0); !set.empty();) {
    const size_t last = set.size() >= 3 && set[1] == '-' ? 2 : 0;
    if (set[0] <= c && c <= set[last]) return !negated;
    set.remove_prefix(last + 1);
  }
  return negated;
}

/// The file that the command runs, if its name shows that it is a script; else empty.
Text script_of(const Command& command) {
  constexpr Text interpreters[] = {"python*", "pypy*", "sh", "bash", "dash", "*awk"};
  const Text program = Text(command[0]).substr(command[0].rfind('/') + 1);
  Text script = command[0];
  if (std::ranges::any_of(interpreters, [&](Text pattern) { return matches_wildcards(pattern, program); })) {
    const auto operand =
        std::find_if(command.begin() + 1, command.end(), [](Text word) { return !word.starts_with('-'); });
    if (operand != command.end()) script = *operand;
  }
  const bool has_ending = script.ends_with(".py") || script.ends_with(".sh") || script.ends_with(".awk");
  return has_ending && !script.contains(' ') ? script : Text();
}

}  // namespace

std::optional<ArchiveKind> archive_kind(std::string_view path) {
  const std::string name = folded(path);
  for (const Text ending : {".zip", ".jar", ".whl"})
    if (name.ends_with(ending)) return ArchiveKind::zip;
  for (const Text ending : {".tar", ".tgz", ".tar.gz", ".tar.bz2", ".tar.xz", ".tar.zst"})
    if (name.ends_with(ending)) return ArchiveKind::tar;
  return std::nullopt;
}

bool Spec::has_values() const {
  return builtin == Builtin::sum || builtin == Builtin::min || builtin == Builtin::max || builtin == Builtin::mean;
}

bool Spec::has_totals() const {
  return has_values() || builtin == Builtin::wordcount || builtin == Builtin::distinct || builtin == Builtin::count;
}

bool Spec::reads_records() const {
  // Hadoop's comparator, with a separator of its own, takes whole lines.
  if (builtin == Builtin::sort) return is_csv() || !keys.empty() || (!order_fields.empty() && key_separator == "\t");
  return !keys.empty();
}

bool Spec::has_escapes() const {
  if (has_totals() && (is_csv() || json)) return true;
  return std::ranges::any_of(
      inputs, [](const Place& input) { return input.kind == Place::Kind::table || !input.columns.empty(); });
}

bool Spec::marks_empty_texts() const {
  const bool passes_lines = keys.empty() && order_fields.empty() && builtin != Builtin::wordcount;
  return passes_lines && output.kind == Place::Kind::table &&
         std::ranges::count(inputs, Place::Kind::table, &Place::kind) > 0;
}

Text name_of(Builtin job) { return builtin_names[std::to_underlying(job)]; }

std::string Place::text() const {
  return (kind == Kind::table ? "table:" : kind == Kind::topic ? "topic:" : "") + name;
}

Result<Spec> parse_spec(const std::vector<std::string>& arguments, std::string_view user) {
  size_t bytes = 0;
  for (const std::string& argument : arguments) {
    bytes += argument.size() + 1;
    if (bytes > arguments_bytes_max)
      return fail(ErrorCode::too_large, "the options of a job have at most {} bytes", arguments_bytes_max);
    if (!is_utf8(argument) || argument.contains('\0')) return wrong_option("an option is not text in UTF-8");
  }
  return SpecParser(user).parse(arguments);
}

Result<std::vector<std::string>> split_words(std::string_view text) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (const char c : text) {
    if (quote == 0 && (c == ' ' || c == '\t')) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) words.emplace_back();
    if (quote == 0 ? c == '\'' || c == '"' : c == quote)
      quote = quote == 0 ? c : '\0';
    else
      words.back() += c;
  }
  if (quote != 0) return wrong_option("a quote is not closed in: {}", text);
  return words;
}

Result<std::string> needed_program(const Command& command, const ShippedContents& files) {
  // A path may lead into a shipped directory or archive.
  const auto find_shipped = [&](Text path) {
    if (path.starts_with("./")) path.remove_prefix(2);
    return files.find(std::string(path.substr(0, path.find('/'))));
  };
  const Text script = script_of(command);
  if (!script.empty() && !script.starts_with('/') && find_shipped(script) == files.end())
    return wrong_option("{} is not sent to the nodes: add -file {}", script, script);
  const auto shipped = command[0].contains('/') ? find_shipped(command[0]) : files.end();
  if (shipped == files.end()) return command[0];
  const auto& [name, content] = *shipped;
  if (!content || content->starts_with("\177ELF")) return "";
  const Text line = content->substr(0, std::min<size_t>(content->find('\n'), 255));
  if (line.ends_with('\r')) return wrong_option("{} has Windows line ends: sed -i 's/\\r$//' {}", name, name);
  if (!line.starts_with("#!") && name.ends_with(".sh")) return "sh";
  TRY(const auto words, split_words(line.starts_with("#!") ? line.substr(2) : ""));
  if (words.empty()) return wrong_option("{} must begin with its interpreter, such as #!/usr/bin/env python3", name);
  return words[words[0].ends_with("/env") && words.size() > 1 && !words[1].starts_with('-') ? 1 : 0];
}

Result<std::vector<std::string>> brace_alternatives(std::string_view pattern) {
  std::vector<std::string> all{""};
  for (; !pattern.empty(); pattern.remove_prefix(1)) {
    const size_t close = pattern[0] == '{' ? pattern.find('}') : Text::npos;
    if (close == Text::npos) {
      for (std::string& each : all) each += pattern[0];
      continue;
    }
    const auto choices = split_text(pattern.substr(1, close - 1), ",");
    if (choices.size() * all.size() > alternatives_max)
      return fail(ErrorCode::too_large, "a path has at most {} alternatives", alternatives_max);
    for (const std::string& before : std::exchange(all, {}))
      for (const std::string& choice : choices) all.push_back(before + choice);
    pattern.remove_prefix(close);
  }
  return all;
}

bool matches_wildcards(std::string_view pattern, std::string_view name) {
  std::optional<std::pair<Text, Text>> star;  // the rests of both behind the latest *
  while (!name.empty()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      star = {pattern, name};
    } else if (!pattern.empty() && take_wildcard(pattern, name[0])) {
      name.remove_prefix(1);
    } else if (star) {
      star->second.remove_prefix(1);
      std::tie(pattern, name) = *star;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == Text::npos;
}

}  // namespace asterism::jobs
