// The commands that belong to no service, and what the parser of the command line says.
#pragma once

#include <optional>

#include "front/command/command.h"

namespace asterism {

void add_demo(CLI::App& app, Chosen& chosen, DemoParts parts);
void add_test(CLI::App& app, Chosen& chosen);
void add_sim(CLI::App& app, Chosen& chosen);
void add_version(CLI::App& app, Chosen& chosen);
void add_completion(CLI::App& app, Chosen& chosen);
void add_worker(CLI::App& app, Chosen& chosen);
void add_man(CLI::App& app, Chosen& chosen);
void add_reference(CLI::App& app, Chosen& chosen);
void add_help(CLI::App& app, Chosen& chosen);

/// All commands of the program.
void add_commands(CLI::App& app, Chosen& chosen);
/// Adds only the command that `words` begin with, if that starts a cluster or a node: defining all takes 50 ms.
bool add_starting_command(CLI::App& app, Chosen& chosen, const std::vector<std::string_view>& words);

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

}  // namespace asterism
