// What a job is asked to do: the options of Hadoop Streaming, and those of the built-in jobs.
#pragma once

#include <map>

#include "base/time.h"
#include "computing/records/key_fields.h"

namespace asterism::computing {

inline constexpr size_t arguments_bytes_max = 32 << 10, shipped_files_max = 64, alternatives_max = 100;
inline constexpr uint32_t reduces_max = 1000;

enum class Builtin : uint8_t { none, wordcount, grep, sort, distinct, count, sum, join };

/// An input or the output.
struct Place {
  enum class Kind : uint8_t { files, table, topic };
  Kind kind = Kind::files;
  std::string name;                    // an absolute path, keyspace.table, or a topic
  std::vector<std::string> columns{};  // of a table; none: all
  std::string text() const;
};

/// A file that programs find in their directory.
struct ShippedFile {
  std::string path;  // on the machine of the command
  std::string name;
};

/// A program and its arguments. Without any, records pass unchanged.
using Command = std::vector<std::string>;

struct Spec {
  std::string name;
  std::vector<Place> inputs;
  Place output;
  /// The job is skipped if its inputs and options are those of the last run, and replaces that run's output if not.
  bool update = false;
  std::optional<uint32_t> reduces;

  Builtin builtin = Builtin::none;
  std::string pattern;  // of grep
  uint32_t key_field = 1, value_field = 2;
  char separator = '\t';
  bool header = false;  // the first line of each file is left out

  Command mapper, combiner, reducer;
  bool aggregate = false;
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

  bool has_programs() const { return !mapper.empty() || !combiner.empty() || !reducer.empty(); }
};

/// `arguments` may begin with "hadoop jar …streaming.jar". Relative paths lie in /user/`user`.
/// Errors: invalid_argument, unsupported, too_large.
Result<Spec> parse_spec(const std::vector<std::string>& arguments, std::string_view user);

/// Splits at spaces outside quotes. Errors: invalid_argument for an open quote.
Result<std::vector<std::string>> split_words(std::string_view text);

struct ShippedContent {
  BytesView content;
  bool executable = false;
};
/// The program that a node must have to run the command: its first word, or the interpreter of that shipped script.
/// Empty for a shipped binary. Errors: invalid_argument for a script that cannot run.
Result<std::string> needed_program(const Command& command, const std::map<std::string, ShippedContent>& files);

/// "a{b,c}" is "ab" and "ac". Errors: too_large.
Result<std::vector<std::string>> brace_alternatives(std::string_view pattern);
/// Whether a name matches a pattern with *, ? and [a-c].
bool matches_wildcards(std::string_view pattern, std::string_view name);

}  // namespace asterism::computing
