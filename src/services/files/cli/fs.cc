// asterism fs: the files of the cluster, with the commands and options of `hdfs dfs`.
#include <fnmatch.h>

#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <filesystem>

#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/files/cli/buckets.h"
#include "services/files/cli/coding.h"
#include "services/files/cli/commands.h"
#include "services/files/cli/copy.h"
#include "services/files/cli/glob.h"
#include "services/files/cli/operands.h"
#include "services/files/cli/token_file.h"
#include "services/files/cli/trash.h"
#include "services/files/hdfs/tokens.h"

namespace asterism {
namespace {

namespace json = boost::json;

struct FsOptions {
  std::string data = default_data_folder;
  std::string user = environment("HADOOP_USER_NAME").value_or(environment("USER").value_or("root"));
  std::vector<std::string> paths;
  std::string pattern = "*", type;
  bool json = false;
  bool recursive = false, force = false, human = false, itself = false, parents = false, summary = false;
  bool follow = false, skip_trash = false, preserve = false;
  bool only_accessed = false, only_modified = false, no_create = false;
  bool quota = false, clear = false;
  std::optional<uint64_t> names_max, bytes_max;
  std::string time;
};

/// Which operands of a command are paths of the cluster that may have wildcards. A command gets those as absolute
/// paths.
enum class Globs : uint8_t { none, all, all_but_first, all_but_last };

using Run = Task<Status> (*)(RemoteFiles&, const FsOptions&);

std::string size_words(const FsOptions& options, int64_t bytes) {
  return options.human && bytes >= 0 ? size_text(static_cast<uint64_t>(bytes)) : std::to_string(bytes);
}

void print_json(const RemoteFile& file) {
  json::object line{{"path", file.path}};
  for (const auto& member : file.status)
    if (member.key() != "pathSuffix") line.insert(member);
  print_line(json::serialize(line));
}

uint16_t mode_of(const RemoteFile& file) {
  return static_cast<uint16_t>(std::strtoul(text_member(file.status, "permission").c_str(), nullptr, 8));
}

/// "drwxr-xr-x"
std::string rights_of(const RemoteFile& file) {
  const unsigned mode = mode_of(file);
  std::string rights = file.is_directory() ? "d" : "-";
  for (int bit = 8; bit >= 0; --bit) rights += (mode >> bit & 1) != 0 ? "xwr"[bit % 3] : '-';
  if ((mode & 01000) != 0) rights.back() = (mode & 1) != 0 ? 't' : 'T';
  return rights;
}

/// "2026-12-24 18:30:00", in UTC.
std::string file_time(int64_t ms) {
  std::string time = print_timestamp(ms).substr(0, 19);
  std::ranges::replace(time, 'T', ' ');
  return time;
}

/// As `hdfs dfs -ls` has it.
void print_file_line(const FsOptions& options, const RemoteFile& file) {
  if (options.json) return print_json(file);
  const std::string time = file_time(integer_member(file.status, "modificationTime")).substr(0, 16);
  const int64_t copies = integer_member(file.status, "replication");
  print_line(fmt::format("{} {:>3} {:<8} {:<8} {:>10} {} {}", rights_of(file),
                         copies == 0 ? "-" : std::to_string(copies), text_member(file.status, "owner"),
                         text_member(file.status, "group"), size_words(options, integer_member(file.status, "length")),
                         time, printable(file.path)));
}

Task<Status> ls(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const RemoteFile top, co_await files.find(path));
    if (options.itself || !top.is_directory()) {
      print_file_line(options, top);
    } else if (options.recursive) {
      CO_TRY_STATUS(co_await files.walk(top, [&](const RemoteFile& file) {
        if (file.path != top.path) print_file_line(options, file);
      }));
    } else {
      CO_TRY(const auto inner, co_await files.list(top.path));
      for (const RemoteFile& file : inner) print_file_line(options, file);
    }
  }
  co_return Status();
}

/// Where a copy or a move of `from` to `to` ends: in a directory that is there, or under that name.
Task<Result<std::string>> destination(RemoteFiles& files, const FsOptions& options, std::string from, std::string to) {
  const auto target = co_await files.find(to);
  if (target && target->is_directory()) co_return (to == "/" ? "" : to) + "/" + last_name(std::move(from));
  if (!target && target.error().code != ErrorCode::not_found) co_return fail(target.error());
  if (options.paths.size() > 2) co_return fail(ErrorCode::invalid_argument, "{} is no directory", to);
  co_return to;
}

Task<Status> put(RemoteFiles& files, const FsOptions& options) {
  const size_t sources = std::max<size_t>(options.paths.size() - 1, 1);
  CO_TRY(const std::string to, files.absolute(options.paths.size() > 1 ? options.paths.back() : "."));
  for (size_t i = 0; i < sources; ++i) {
    const std::string& from = options.paths[i];
    CO_TRY(const std::string whole, absolute_path(from));
    const std::string name = from == "-" ? from : std::filesystem::path(whole).lexically_normal().string();
    CO_TRY(std::string target, co_await destination(files, options, name, to));
    CO_TRY_STATUS(co_await put_file(files, from, std::move(target), {.replace = options.force, .json = options.json}));
  }
  co_return Status();
}

Task<Status> get(RemoteFiles& files, const FsOptions& options) {
  const size_t sources = std::max<size_t>(options.paths.size() - 1, 1);
  const std::string to = options.paths.size() > 1 ? options.paths.back() : ".";
  std::error_code ignored;
  const bool into = std::filesystem::is_directory(to, ignored);
  if (sources > 1 && !into) co_return fail(ErrorCode::invalid_argument, "{} is no directory", to);
  for (size_t i = 0; i < sources; ++i) {
    const std::string& from = options.paths[i];
    CO_TRY_STATUS(co_await get_file(files, from, into ? to + "/" + last_name(from) : to,
                                    {.replace = options.force, .json = options.json}));
  }
  co_return Status();
}

Task<Status> cp(RemoteFiles& files, const FsOptions& options) {
  if (options.paths.size() < 2) co_return fail(ErrorCode::invalid_argument, "cp needs a source and a destination");
  CO_TRY(const std::string to, files.absolute(options.paths.back()));
  for (size_t i = 0; i + 1 < options.paths.size(); ++i) {
    CO_TRY(std::string target, co_await destination(files, options, options.paths[i], to));
    CO_TRY_STATUS(co_await copy_remote(files, options.paths[i], std::move(target),
                                       {.replace = options.force, .json = options.json, .preserve = options.preserve}));
  }
  co_return Status();
}

Task<Status> append_to_file(RemoteFiles& files, const FsOptions& options) {
  if (options.paths.size() < 2) co_return fail(ErrorCode::invalid_argument, "append needs a source and a destination");
  CO_TRY(const std::string to, files.absolute(options.paths.back()));
  for (size_t i = 0; i + 1 < options.paths.size(); ++i)
    CO_TRY_STATUS(co_await append_local(files, options.paths[i], to, {.json = options.json}));
  co_return Status();
}

Task<Status> checksum(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const json::object sum, co_await files.ask("GETFILECHECKSUM", path, "FileChecksum"));
    const std::string algorithm = text_member(sum, "algorithm"), bytes = text_member(sum, "bytes");
    print_line(options.json ? JsonLine().text("path", path).text("algorithm", algorithm).text("checksum", bytes).str()
                            : fmt::format("{}\t{}\t{}", printable(path), algorithm, bytes));
  }
  co_return Status();
}

Task<Status> cat(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) CO_TRY_STATUS(co_await print_file(files, path));
  co_return Status();
}

Task<Status> tail(RemoteFiles& files, const FsOptions& options) {
  if (options.follow && options.paths.size() > 1) co_return fail(ErrorCode::invalid_argument, "-f follows one file");
  for (const std::string& path : options.paths) CO_TRY_STATUS(co_await print_tail(files, path, options.follow));
  co_return Status();
}

Task<Status> mv(RemoteFiles& files, const FsOptions& options) {
  if (options.paths.size() < 2) co_return fail(ErrorCode::invalid_argument, "mv needs a source and a destination");
  CO_TRY(const std::string to, files.absolute(options.paths.back()));
  for (size_t i = 0; i + 1 < options.paths.size(); ++i) {
    const std::string& from = options.paths[i];
    CO_TRY(std::string target, co_await destination(files, options, from, to));
    CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "RENAME", from,
                                            {{"destination", std::move(target)}, {"renameoptions", "NONE"}}));
  }
  co_return Status();
}

Task<Status> rm(RemoteFiles& files, const FsOptions& options) {
  std::optional<Trash> trash;
  if (!options.skip_trash) {
    CO_TRY(trash, co_await Trash::find(files));
  }
  for (const std::string& whole : options.paths) {
    if (whole == "/") co_return fail(ErrorCode::invalid_argument, "/ cannot be removed");
    if (!options.recursive) {
      const auto found = co_await files.find(whole);
      if (found && found->is_directory())
        co_return fail(ErrorCode::invalid_argument, "{} is a directory: -r removes it with all that it holds", whole);
    }
    if (trash && !trash->holds(whole)) {
      const auto moved = co_await trash->take(files, whole);
      if (moved) {
        print_line(options.json ? JsonLine().text("path", whole).text("trash", *moved).str()
                                : fmt::format("{} is in the trash now: {}", printable(whole), printable(*moved)));
        continue;
      }
      if (moved.error().code != ErrorCode::not_found) co_return fail(moved.error());
    }
    CO_TRY(const bool removed, co_await files.remove(whole, options.recursive));
    if (!removed && !options.force) co_return fail(ErrorCode::not_found, "there is no {}", whole);
  }
  co_return Status();
}

Task<Status> mkdir(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const std::string whole, files.absolute(path));
    if (!options.parents) {
      if (co_await files.find(whole)) co_return fail(ErrorCode::already_exists, "{} is there already", whole);
      const std::string above = whole.substr(0, std::max<size_t>(whole.rfind('/'), 1));
      const auto parent = co_await files.find(above);
      if (!parent && parent.error().code == ErrorCode::not_found)
        co_return fail(ErrorCode::not_found, "there is no {}: -p makes it too", above);
    }
    CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "MKDIRS", whole));
  }
  co_return Status();
}

/// Bytes, bytes of all copies, path.
Task<Status> print_usage(RemoteFiles& files, const FsOptions& options, const RemoteFile& file) {
  CO_TRY(const json::object summary, co_await files.ask("GETCONTENTSUMMARY", file.path, "ContentSummary"));
  const int64_t bytes = integer_member(summary, "length"), stored = integer_member(summary, "spaceConsumed");
  if (options.json)
    print_line(JsonLine().text("path", file.path).number("bytes", bytes).number("stored_bytes", stored).str());
  else
    print_line(
        fmt::format("{:<12} {:<12} {}", size_words(options, bytes), size_words(options, stored), printable(file.path)));
  co_return Status();
}

Task<Status> du(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const RemoteFile top, co_await files.find(path));
    if (options.summary || !top.is_directory()) {
      CO_TRY_STATUS(co_await print_usage(files, options, top));
      continue;
    }
    CO_TRY(const auto inner, co_await files.list(top.path));
    for (const RemoteFile& file : inner) CO_TRY_STATUS(co_await print_usage(files, options, file));
  }
  co_return Status();
}

/// Limits and what is left, in the columns of `hdfs dfs -count -q`.
std::string quota_columns(const FsOptions& options, const json::object& found, int64_t names) {
  const int64_t names_max = integer_member(found, "quota"), bytes_max = integer_member(found, "spaceQuota");
  const int64_t bytes = integer_member(found, "spaceConsumed");
  return fmt::format("{:>12} {:>15} {:>15} {:>15}", names_max < 0 ? "none" : std::to_string(names_max),
                     names_max < 0 ? "inf" : std::to_string(names_max - names),
                     bytes_max < 0 ? "none" : size_words(options, bytes_max),
                     bytes_max < 0 ? "inf" : size_words(options, bytes_max - bytes));
}

Task<Status> count(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const json::object found, co_await files.ask("GETCONTENTSUMMARY", path, "ContentSummary"));
    const int64_t directories = integer_member(found, "directoryCount"), count = integer_member(found, "fileCount");
    const int64_t bytes = integer_member(found, "length");
    if (options.json) {
      JsonLine line;
      line.text("path", path).number("directories", directories).number("files", count).number("bytes", bytes);
      line.number("stored_bytes", integer_member(found, "spaceConsumed"));
      line.number("names_max", integer_member(found, "quota")).number("bytes_max", integer_member(found, "spaceQuota"));
      print_line(line.str());
      continue;
    }
    const std::string quota = options.quota ? quota_columns(options, found, directories + count) + " " : "";
    print_line(fmt::format("{}{:>12} {:>12} {:>18} {}", quota, directories, count, size_words(options, bytes),
                           printable(path)));
  }
  co_return Status();
}

Task<Status> quota(RemoteFiles& files, const FsOptions& options) {
  if (options.clear && (options.names_max || options.bytes_max))
    co_return fail(ErrorCode::invalid_argument, "--clear takes both limits away: leave --names and --bytes out");
  for (const std::string& path : options.paths) {
    RemoteFiles::Parameters wanted;
    if (options.names_max) wanted.emplace_back("namespacequota", std::to_string(*options.names_max));
    if (options.bytes_max) wanted.emplace_back("storagespacequota", std::to_string(*options.bytes_max));
    if (options.clear) wanted = {{"namespacequota", "-1"}, {"storagespacequota", "-1"}};
    if (!wanted.empty()) {
      CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "SETQUOTA", path, std::move(wanted)));
    }
    CO_TRY(const json::object found, co_await files.ask("GETQUOTAUSAGE", path, "QuotaUsage"));
    const int64_t names = integer_member(found, "fileAndDirectoryCount"),
                  bytes = integer_member(found, "spaceConsumed");
    const int64_t names_max = integer_member(found, "quota"), bytes_max = integer_member(found, "spaceQuota");
    if (options.json) {
      JsonLine line;
      line.text("path", path).number("names", names).number("names_max", names_max);
      print_line(line.number("stored_bytes", bytes).number("bytes_max", bytes_max).str());
      continue;
    }
    print_line(fmt::format("{}: {} of {}, {} of {} with all copies", printable(path), names,
                           names_max < 0 ? "any number of names" : plural(names_max, "name"),
                           size_words(options, bytes),
                           bytes_max < 0 ? "any number of bytes" : plural(size_words(options, bytes_max), "byte")));
  }
  co_return Status();
}

void print_file_facts(const RemoteFile& file) {
  const auto number = [&](const char* name) { return integer_member(file.status, name); };
  const auto fact = [](const char* name, const auto& value) { print_line(fmt::format("  {:<13}{}", name, value)); };
  print_line(printable(file.path));
  // Only links, pipes and devices have a kind.
  fact("type", folded(text_member(file.status, file.status.contains("kind") ? "kind" : "type")));
  if (file.is_directory()) {
    fact("entries", number("childrenNum"));
  } else {
    fact("size", plural(with_commas(file.bytes()), "byte"));
    fact("replication", number("replication"));
    fact("block size", size_text(static_cast<uint64_t>(number("blockSize"))));
    fact("links", number("links"));
  }
  fact("permissions", fmt::format("{} ({:o})", rights_of(file), mode_of(file)));
  fact("owner", text_member(file.status, "owner"));
  fact("group", text_member(file.status, "group"));
  fact("modified", file_time(number("modificationTime")) + " UTC");
  fact("accessed", file_time(number("accessTime")) + " UTC");
  fact("changed", file_time(number("changeTimeUs") / 1000) + " UTC");
  fact("id", number("fileId"));
}

Task<Status> stat(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(const RemoteFile file, co_await files.find(path));
    if (options.json)
      print_json(file);
    else
      print_file_facts(file);
  }
  co_return Status();
}

/// The files that the operands after the first one name; with -R all below them too.
Task<Result<std::vector<RemoteFile>>> files_to_change(RemoteFiles& files, const FsOptions& options) {
  if (options.paths.size() < 2)
    co_return fail(ErrorCode::invalid_argument, "name the files to change after '{}'", options.paths.front());
  std::vector<RemoteFile> found;
  for (size_t i = 1; i < options.paths.size(); ++i) {
    CO_TRY(RemoteFile top, co_await files.find(options.paths[i]));
    if (options.recursive)
      CO_TRY_STATUS(co_await files.walk(std::move(top), [&](const RemoteFile& file) { found.push_back(file); }));
    else
      found.push_back(std::move(top));
  }
  co_return found;
}

Task<Status> chmod(RemoteFiles& files, const FsOptions& options) {
  CO_TRY(std::ignore, change_mode(options.paths.front(), 0, false));
  CO_TRY(const auto changed, co_await files_to_change(files, options));
  for (const RemoteFile& file : changed) {
    CO_TRY(const uint16_t mode, change_mode(options.paths.front(), mode_of(file), file.is_directory()));
    CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "SETPERMISSION", file.path,
                                            {{"permission", fmt::format("{:o}", mode)}}));
  }
  co_return Status();
}

Task<Status> give_files(RemoteFiles& files, const FsOptions& options, std::string owner, std::string group) {
  if (owner.empty() && group.empty()) co_return fail(ErrorCode::invalid_argument, "name an owner or a group");
  CO_TRY(const auto changed, co_await files_to_change(files, options));
  for (const RemoteFile& file : changed) {
    CO_TRY(std::ignore,
           co_await files.call(HttpMethod::put, "SETOWNER", file.path, {{"owner", owner}, {"group", group}}));
  }
  co_return Status();
}

Task<Status> chown(RemoteFiles& files, const FsOptions& options) {
  const std::string& both = options.paths.front();
  const size_t colon = both.find(':');
  return give_files(files, options, both.substr(0, colon), colon == both.npos ? "" : both.substr(colon + 1));
}

Task<Status> chgrp(RemoteFiles& files, const FsOptions& options) {
  return give_files(files, options, "", options.paths.front());
}

Task<Status> touch(RemoteFiles& files, const FsOptions& options) {
  CO_TRY(const WallTime time,
         options.time.empty() ? Result<WallTime>(RealClock().wall_now()) : parse_touch_time(options.time));
  RemoteFiles::Parameters times;
  if (options.only_modified || !options.only_accessed)
    times.emplace_back("modificationtimeus", std::to_string(time.us));
  if (options.only_accessed || !options.only_modified) times.emplace_back("accesstimeus", std::to_string(time.us));
  for (const std::string& path : options.paths) {
    const auto found = co_await files.find(path);
    if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
    if (!found && options.no_create) continue;
    if (!found) {
      CO_TRY(std::ignore,
             co_await files.call(HttpMethod::put, "CREATE", path, {{"createparent", "false"}, {"data", "true"}}));
    }
    CO_TRY(std::ignore, co_await files.call(HttpMethod::put, "SETTIMES", path, times));
  }
  co_return Status();
}

Task<Status> find(RemoteFiles& files, const FsOptions& options) {
  for (const std::string& path : options.paths) {
    CO_TRY(RemoteFile top, co_await files.find(path));
    CO_TRY_STATUS(co_await files.walk(std::move(top), [&](const RemoteFile& file) {
      if (::fnmatch(options.pattern.c_str(), file.name().c_str(), 0) != 0) return;
      if (!options.type.empty() && (options.type == "d") != file.is_directory()) return;
      if (options.json)
        print_json(file);
      else
        print_line(printable(file.path));
    }));
  }
  co_return Status();
}

Task<Status> token(RemoteFiles& files, const FsOptions& options) {
  const std::string& path = options.paths.front();
  CO_TRY_STATUS(co_await write_token_file(files, path));
  print_line(options.json ? JsonLine().text("file", path).text("user", options.user).str()
                          : fmt::format("HADOOP_TOKEN_FILE_LOCATION={} lets Hadoop's clients in as {} for {} days",
                                        printable(path), printable(options.user), hdfs::Tokens::lifetime.count()));
  co_return Status();
}

Task<Status> run_expanded(RemoteFiles& files, FsOptions options, Run run, Globs globs) {
  if (run == get && options.paths.size() == 1) options.paths.emplace_back(".");
  CO_TRY_STATUS(co_await files.find_buckets(options.paths));
  if (globs != Globs::none) {
    std::vector<std::string>& paths = options.paths;
    const auto begin = paths.begin() + (globs == Globs::all_but_first ? 1 : 0);
    const auto end = paths.end() - (globs == Globs::all_but_last ? 1 : 0);
    CO_TRY(const auto expanded, co_await expand_globs(files, {begin, end}));
    paths.insert(paths.erase(begin, end), expanded.begin(), expanded.end());
  }
  Status done = co_await run(files, options);
  // A name may hold a line feed, which print_error() would keep.
  if (!done) done.error().message = printable(done.error().message);
  co_return done;
}

/// Makes the subcommands, which share their options.
class FsCommand {
 public:
  FsCommand(CLI::App& fs, Chosen& chosen) : fs_(fs), chosen_(chosen) {}

  std::pair<CLI::App*, FsOptions*> add(const char* name, const char* help, Run run, const char* paths_help,
                                       Globs globs = Globs::all, bool required = true) {
    auto options = std::make_shared<FsOptions>();
    CLI::App* command = fs_.add_subcommand(name, help);
    command->set_help_flag("--help", "Print this help message and exit");  // -h is for sizes
    auto* paths = command->add_option("path", options->paths, paths_help);
    if (required)
      paths->required();
    else
      options->paths = {"."};
    add_data_option(*command, options->data);
    command->add_option("--user", options->user, "In whose name")->capture_default_str();
    command->add_flag("--json", options->json, "Print lines of JSON");
    when_chosen(*command, chosen_, [options, run, globs]() -> Status {
      RealCore core;
      TRY(const auto files, RemoteFiles::open(core, options->data, options->user));
      return run_task(core, run_expanded(*files, *options, run, globs)).value_or(Status());
    });
    return {command, options.get()};
  }

 private:
  CLI::App& fs_;
  Chosen& chosen_;
};

void add_copies(FsCommand& commands) {
  const auto [putting, given] = commands.add("put", "Copy files and directories into the cluster", put,
                                             "Source and destination; - is standard input", Globs::none);
  putting->add_flag("-f,--force", given->force, "Replace existing files");
  const auto [getting, taken] = commands.add("get", "Copy files and directories from the cluster", get,
                                             "Source and destination; - is standard output", Globs::all_but_last);
  getting->add_flag("-f,--force", taken->force, "Replace existing files");
  const auto [copying, copied] = commands.add("cp", "Copy files and directories within the cluster", cp,
                                              "Sources and destination", Globs::all_but_last);
  copying->add_flag("-f,--force", copied->force, "Replace existing files");
  copying->add_flag("-p,--preserve", copied->preserve, "Keep times, owner and permissions");
  commands
      .add("append", "Add files of this machine to the end of a file in the cluster", append_to_file,
           "Sources and destination; - is standard input", Globs::none)
      .first->alias("appendToFile");
  commands.add("checksum", "Print the checksums of files, as HDFS computes them", checksum, "The files");
  commands.add("cat", "Print files", cat, "The files");
  const auto [ending, end] = commands.add("tail", "Print the last kilobyte of a file", tail, "The file");
  ending->add_flag("-f,--follow", end->follow, "Keep printing appended data, until Ctrl-C");
}

void add_attribute_changes(FsCommand& commands) {
  const auto add = [&](const char* name, const char* help, Run run, const char* operands) {
    const auto [changing, changed] = commands.add(name, help, run, operands, Globs::all_but_first);
    changing->add_flag("-R,--recursive", changed->recursive, "With all that directories hold");
  };
  add("chmod", "Change permissions", chmod, "The permissions, such as 750 or u+x, and the files");
  add("chown", "Change owners", chown, "OWNER, OWNER:GROUP or :GROUP, and the files");
  add("chgrp", "Change groups", chgrp, "The group and the files");
  const auto [touching, touched] =
      commands.add("touch", "Set the times of files; make missing ones", touch, "The files");
  touching->add_flag("-a", touched->only_accessed, "Only the time of access");
  touching->add_flag("-m", touched->only_modified, "Only the time of modification");
  touching->add_flag("-c,--no-create", touched->no_create, "Make no files");
  touching->add_option("-t,--time", touched->time, "In UTC, such as 20261224:183000; else now");
}

void add_quotas(FsCommand& commands) {
  const auto [counting, counted] =
      commands.add("count", "Count directories, files and bytes", count, "The directories", Globs::all, false);
  counting->add_flag("-h,--human-readable", counted->human, "Sizes in KiB, MiB and so on");
  counting->add_flag("-q,--quota", counted->quota, "First the quotas, and what is left of them");
  const auto [limiting, limited] =
      commands.add("quota", "Show or set the quotas of directories", quota, "The directories", Globs::all, false);
  limiting->add_flag("-h,--human-readable", limited->human, "Sizes in KiB, MiB and so on");
  limiting->add_option("--names", limited->names_max, "So many files and directories, itself included");
  limiting->add_option("--bytes", limited->bytes_max, "So many bytes, with all copies")
      ->transform(CLI::AsSizeValue(false));
  limiting->add_flag("--clear", limited->clear, "Any number of both");
}

}  // namespace

void add_fs(CLI::App& app, Chosen& chosen) {
  CLI::App* fs = app.add_subcommand("fs", "The files of the cluster");
  fs->require_subcommand(1);
  fs->footer(
      "Paths without / in front lie in /user/NAME. In quotes, they may have *, ?, [a-c] and {a,b}.\n"
      "They may be URLs of a node, such as hdfs://127.0.0.1:8020/reports, or s3://BUCKET/KEY.\n\n"
      "  asterism fs mkdir -p /reports/2026\n"
      "  asterism fs put q3.csv /reports/2026\n"
      "  asterism fs ls -h /reports/2026");
  FsCommand commands(*fs, chosen);
  const auto [listing, listed] =
      commands.add("ls", "Show files and directories", ls, "Paths to show", Globs::all, false);
  listing->add_flag("-R,--recursive", listed->recursive, "With all that directories hold");
  listing->add_flag("-d,--directory", listed->itself, "Directories themselves, not what they hold");
  listing->add_flag("-h,--human-readable", listed->human, "Sizes in KiB, MiB and so on");
  add_copies(commands);
  commands.add("mv", "Move or rename files and directories", mv, "Sources and destination", Globs::all_but_last);
  const auto [removing, removed] = commands.add("rm", "Remove files", rm, "Paths to remove");
  removing->add_flag("-r,-R,--recursive", removed->recursive, "Directories too, with all that they hold");
  removing->add_flag("-f,--force", removed->force, "Ignore missing paths");
  removing->add_flag("--skip-trash", removed->skip_trash, "Remove for good, where there is a trash");
  const auto [making, made] = commands.add("mkdir", "Make directories", mkdir, "The directories", Globs::none);
  making->add_flag("-p,--parents", made->parents, "Those above too, and no error where they are there");
  const auto [measuring, measured] = commands.add("du",
                                                  "Show how large files and directories are: their bytes, and "
                                                  "those of all copies",
                                                  du, "Paths to measure", Globs::all, false);
  measuring->add_flag("-s,--summary", measured->summary, "Only the sum of each directory");
  measuring->add_flag("-h,--human-readable", measured->human, "Sizes in KiB, MiB and so on");
  commands.add("stat", "Show all that is known of a file", stat, "The files");
  add_attribute_changes(commands);
  const auto [searching, searched] =
      commands.add("find", "Find files by name", find, "Where to search", Globs::all, false);
  searching->add_option("--name", searched->pattern, "With * and ? for any characters")->capture_default_str();
  searching->add_option("--type", searched->type, "Only files (f) or directories (d)")
      ->check(CLI::IsMember({"f", "d"}));
  commands.add("token", "Write a file with which Hadoop's clients log in as --user", token, "The new file",
               Globs::none);
  add_quotas(commands);
  add_coding_command(*fs, chosen);
  add_bucket_commands(*fs, chosen);
}

}  // namespace asterism
