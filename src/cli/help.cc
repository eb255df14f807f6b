// asterism help, and the form of all help.
#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "engine/runtime/real/process.h"
#include "front/command/output.h"

namespace asterism {
namespace {

class HelpFormatter final : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    std::string text = CLI::Formatter::make_option_opts(option);
    const std::string type = option->get_type_name();
    if (const size_t at = text.find(type); at != std::string::npos) text.replace(at, type.size(), values_of(*option));
    return text;
  }
};

std::string help_of(const CLI::App& command) {
  return command.get_formatter()->make_help(&command, command_path(command), CLI::AppFormatMode::Normal);
}

int print_help(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  for (const std::string& word : words) {
    const auto named = command->get_subcommands([&](const CLI::App* each) { return each->check_name(word); });
    if (named.empty()) {
      print_error(explain_unknown_command(*command, word));
      return 2;
    }
    command = named.front();
  }
  (void)write_descriptor(1, help_of(*command));
  return 0;
}

}  // namespace

std::string values_of(const CLI::Option& option) {
  // CLI11 writes "INT:INT in [1 - 32]", "TEXT:{csv,jsonl}" and "UINT:SIZE [b, kb(=1024b), ...]".
  std::string type = option.get_type_name();
  const size_t colon = type.find(':');
  if (colon == std::string::npos) return type;
  const std::string check = type.substr(colon + 1);
  const size_t open = check.find('['), dash = check.find(" - ");
  if (open == std::string::npos || dash == std::string::npos) return check.substr(0, check.find(" ["));
  const std::string least = check.substr(open + 1, dash - open - 1);
  const std::string most = check.substr(dash + 3, check.find(']') - dash - 3);
  return least + ".." + most;
}

std::optional<std::string> help_for_missing_command(const CLI::App& app) {
  if (!app.get_subcommands().empty()) return help_for_missing_command(*app.get_subcommands().front());
  if (app.get_require_subcommand_min() == 0) return std::nullopt;
  return help_of(app);
}

void set_help_format(CLI::App& app) { app.formatter(std::make_shared<HelpFormatter>()); }

void add_help(CLI::App& app, Chosen& chosen) {
  auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* help = app.add_subcommand("help", "Print the help of a command, as its --help does");
  help->add_option("command", *words, "Such as: fs ls");
  help->callback([words, &app, &chosen] { chosen = [words, &app] { return print_help(app, *words); }; });
}

}  // namespace asterism
