// The subcommands. Each source adds its own to the application and, where the user chose it, sets what to run.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace asterism {

/// Returns the process's exit code: 0 success, 1 failure, 2 wrong usage.
using Chosen = std::function<int()>;
/// Runs `run` if the user chose the command, and prints its error on standard error.
void when_chosen(CLI::App& command, Chosen& chosen, std::function<Status()> run);
/// Adds `--data` and `--server`, for a command that finds its nodes with nodes_to_ask() (server.h). The help shows the
/// present value of `data` as the default.
void add_data_option(CLI::App& command, std::string& data, const char* help = "The cluster's folder");
/// Adds `--data`, for a command that works only on a node's machine. It refuses `--server` and ignores contexts.
void add_folder_option(CLI::App& command, std::string& data, const char* help = "The cluster's folder");
/// Call it after all commands are added. Gives those with `--server` the options for TLS and the login, and chooses the
/// cluster after parsing. It takes the callback of `app`.
void finish_server_options(CLI::App& app, Chosen& chosen);

struct DemoPartKind;
/// Each service adds its part of `asterism demo` (demo/demo_part.h) with its commands.
using DemoParts = std::vector<DemoPartKind (*)()>;
void add_demo(CLI::App& app, Chosen& chosen, DemoParts parts);

void add_context(CLI::App& app, Chosen& chosen);
void add_test(CLI::App& app, Chosen& chosen);
void add_sim(CLI::App& app, Chosen& chosen);
void add_version(CLI::App& app, Chosen& chosen);
void add_completion(CLI::App& app, Chosen& chosen);
void add_worker(CLI::App& app, Chosen& chosen);
void add_man(CLI::App& app, Chosen& chosen);
void add_help(CLI::App& app, Chosen& chosen);

/// All commands of the program.
void add_commands(CLI::App& app, Chosen& chosen);

/// After parsing failed: names the first word that is no command or option, and the nearest one that is.
std::optional<std::string> explain_unknown_word(const CLI::App& app);
/// Says that `word` is no subcommand of `parent`, and what may be meant.
std::string explain_unknown_command(const CLI::App& parent, const std::string& word);
/// After parsing failed: the help of the last command that was typed, if that needs a subcommand.
std::optional<std::string> help_for_missing_command(const CLI::App& app);

/// Call it before any subcommand is added, since they inherit the format.
void set_help_format(CLI::App& app);
/// What an option takes, for help: "TEXT", "1..32", "{csv,jsonl}".
std::string values_of(const CLI::Option& option);
/// "asterism fs ls"
std::string command_path(const CLI::App& command);

const char* version();

}  // namespace asterism
