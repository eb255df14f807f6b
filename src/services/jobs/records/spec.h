// What a job is asked to do: the options of Hadoop Streaming, and those of the built-in jobs.
#pragma once

#include <map>

#include "engine/base/csv.h"
#include "engine/base/time.h"
#include "services/jobs/records/key_fields.h"

namespace asterism::jobs {

inline constexpr size_t arguments_bytes_max = 32 << 10, shipped_files_max = 64, alternatives_max = 100;
inline constexpr uint32_t reduces_max = 1000;

enum class Builtin : uint8_t { none, wordcount, grep, sort, distinct, count, sum, join, min, max, mean };

std::string_view name_of(Builtin job);

/// An input or the output.
struct Place {
  enum class Kind : uint8_t { files, table, topic };
  Kind kind = Kind::files;
  std::string name;                    // an absolute path, keyspace.table, or a topic
  std::vector<std::string> columns{};  // none: all of a table, or the value of a topic's record
  std::string text() const;
};

/// A file or directory that programs find in their directory.
struct ShippedFile {
  std::string path;  // as the option has it
  std::string name;
  std::string stored{};  // its path in the cluster; empty: it is on the machine of the command
  bool archive = false;  // programs find a directory with its content
};

enum class ArchiveKind : uint8_t { tar, zip };
/// By the ending of the name.
std::optional<ArchiveKind> archive_kind(std::string_view path);
/// The command uploads a directory as an archive with this ending.
inline constexpr std::string_view packed_directory_ending = ".directory.tar";

/// A column that a built-in job uses.
struct Column {
  uint32_t number = 0;  // from 1; 0: it has a name
  std::string name{};
  bool numeric = false, reverse = false;  // in the job sort
};

/// A program and its arguments. Without any, records pass unchanged.
using Command = std::vector<std::string>;

struct Spec {
  std::string name;
  std::vector<Place> inputs;
  Place output;
  /// The job is skipped if its inputs and options are those of the last run, and replaces that run's output if not.
  bool update = false;
  bool force = false;     // it is not skipped
  bool compress = false;  // the parts, with gzip
  uint64_t every_ms = 0;  // the job is a step of a schedule
  uint64_t amends = 0;    // the schedule that takes these options in the place of its own
  std::optional<uint32_t> reduces;

  Builtin builtin = Builtin::none;
  std::string pattern;  // of grep
  std::vector<Column> keys;
  std::vector<Column> right_keys;  // of a join's second input
  Column value{.number = 2};
  bool left_join = false;
  /// Unless the delimiter is a tab, the input is CSV.
  CsvDialect dialect{.delimiter = '\t'};
  bool json = false;    // each line is an object
  bool header = false;  // the first record of each file names its columns
  bool skip_bad_lines = false, binary_input = false;
  bool skip_bad_rows = false;     // that the output's table refuses
  bool counts_rewritten = false;  // a schedule takes input that replaces what it has read as new

  Command mapper, combiner, reducer;
  bool aggregate = false, exit_code_fails = true;
  std::vector<ShippedFile> files;
  std::vector<std::string> environment;  // NAME=value
  bool key_value_input = false, combine_files = false;
  KeySplit map_output, reduce_output;
  std::string reduce_input_separator = "\t", output_separator = "\t", key_separator = "\t";
  bool partition_by_fields = false, compare_by_fields = false;
  std::vector<KeyField> partition_fields, order_fields;

  /// Each number that is 0 is chosen by the cluster.
  uint64_t maps = 0, split_bytes = 0, buffer_bytes = 0, output_bytes = 0;
  struct Phase {
    uint64_t attempts = 4, memory_mib = 1024, cores = 1;
    bool backups = true;
  } map, reduce;
  uint64_t silence_ms = 600'000, run_seconds = 86'400, processes = 128;
  uint64_t backup_after_ms = 0;

  /// Options that cannot change the result.
  std::vector<std::string> ignored;

  bool is_csv() const { return dialect.delimiter != '\t'; }
  /// Whether the job computes a decimal number from the values of each key.
  bool has_values() const;
  /// Whether the job writes one line for each key, from a total that grows with each record.
  bool has_totals() const;
  /// Whether the job reads its input through a RecordReader.
  bool reads_records() const;
  /// Whether the fields of its output have the escapes of fields.h.
  bool has_escapes() const;
  /// Whether it passes lines from a table to a table, in which an empty text must differ from null.
  bool marks_empty_texts() const;
  bool has_programs() const { return !mapper.empty() || !combiner.empty() || !reducer.empty(); }
};

/// `arguments` may begin with "hadoop jar …streaming.jar". Relative paths lie in /user/`user`.
/// Errors: invalid_argument, unsupported, too_large.
Result<Spec> parse_spec(const std::vector<std::string>& arguments, std::string_view user);

/// Splits at spaces outside quotes. Errors: invalid_argument for an open quote.
Result<std::vector<std::string>> split_words(std::string_view text);

/// The content of each shipped file, by name; none for a file in the cluster.
using ShippedContents = std::map<std::string, std::optional<BytesView>>;
/// The program that a node must have to run the command: its first word, or the interpreter of that shipped script.
/// Empty for a shipped binary, and where it is not known. Errors: invalid_argument for a script that cannot run.
Result<std::string> needed_program(const Command& command, const ShippedContents& files);

/// "a{b,c}" is "ab" and "ac". Errors: too_large.
Result<std::vector<std::string>> brace_alternatives(std::string_view pattern);
/// Whether a name matches a pattern with *, ? and [a-c].
bool matches_wildcards(std::string_view pattern, std::string_view name);

}  // namespace asterism::jobs
