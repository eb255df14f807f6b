// The body of main(). It is no part of the library, since parsing uses the standard streams and the environment.
#pragma once

#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "front/command/output.h"

namespace asterism {

/// Parses the command line and runs the chosen command, after add_built_services(). Returns the exit code. `add_more`
/// is for programs with further services.
inline int run_command(int count, char** arguments, void (*add_more)(CLI::App&, Chosen&) = nullptr) {
  CLI::App app("Asterism: many computers that act as one.", "asterism");
  Chosen chosen;
  if (!add_starting_command(app, chosen, {arguments + 1, arguments + count})) {
    add_commands(app, chosen);
    if (add_more != nullptr) add_more(app, chosen);
  }
  try {
    app.parse(count, arguments);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);
    if (const auto explained = explain_unknown_word(app))
      print_error(*explained);
    else if (const auto help = help_for_missing_command(app))
      std::cerr << *help;
    else
      app.exit(error);
    return 2;
  }
  return chosen();
}

}  // namespace asterism
