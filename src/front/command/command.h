// What a subcommand is made with. Each source adds its own to the application and, where the user chose it, sets what
// to run.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "engine/base/result.h"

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
/// Each service adds its part of `asterism demo` (demo_part.h) with its commands.
using DemoParts = std::vector<DemoPartKind (*)()>;
void add_context(CLI::App& app, Chosen& chosen);

/// Such as "0.2.0".
const char* version();

}  // namespace asterism
