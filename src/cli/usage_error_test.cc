// What the parser of the command line says to words that it does not know, with the program's own commands.
#include <gmock/gmock.h>

#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "node/test_services.h"

namespace asterism::usage_error_test {

using testing::HasSubstr;
using testing::StartsWith;

struct CommandLine : testing::Test {
  CommandLine() { add_commands(app, chosen); }

  /// "parsed", or why not.
  std::string parse(const std::string& line) {
    try {
      app.parse(line);
      return "parsed";
    } catch (const CLI::ParseError& error) {
      return explain_unknown_word(app).value_or(error.what());
    }
  }
  void visit(const CLI::App& command, const std::function<void(const CLI::App&)>& each) {
    each(command);
    for (const CLI::App* below : command.get_subcommands({})) visit(*below, each);
  }

  CLI::App app{"Asterism", "asterism"};
  Chosen chosen;
};

TEST_F(CommandLine, ACommandIsChosenAndNotRun) {
  EXPECT_EQ(parse("up --nodes 1"), "parsed");
  EXPECT_TRUE(chosen);
}

TEST_F(CommandLine, ATypingErrorGetsTheNearestCommand) {
  EXPECT_THAT(parse("stauts"), HasSubstr("Did you mean asterism status?"));
}

TEST_F(CommandLine, ATypingErrorGetsTheNearestOption) {
  EXPECT_EQ(parse("up --ndoes=3"), "--ndoes is no option of asterism up. Did you mean --nodes?");
}

TEST_F(CommandLine, ASubcommandWithoutItsCommandIsFound) {
  EXPECT_THAT(parse("decommission"), HasSubstr("asterism node decommission"));
}

TEST_F(CommandLine, AHabitOfCassandraGetsItsCounterpart) { EXPECT_THAT(parse("repair"), HasSubstr("asterism verify")); }

TEST_F(CommandLine, WhatWasTypedCannotSteerTheTerminal) {
  EXPECT_THAT(explain_unknown_command(app, "\x1b[2J"), StartsWith("'\\x1b[2J' is no command"));
}

TEST_F(CommandLine, EachListedCommandAndOptionHasItsHelp) {
  size_t options = 0;
  visit(app, [&](const CLI::App& command) {
    if (command.get_group().empty()) return;
    EXPECT_NE(command.get_description(), "") << command_path(command);
    for (const CLI::Option* option : command.get_options()) {
      ++options;
      EXPECT_TRUE(option->get_group().empty() || !option->get_description().empty())
          << command_path(command) << " " << option->get_name();
    }
  });
  EXPECT_GT(options, 100U);
}

}  // namespace asterism::usage_error_test
