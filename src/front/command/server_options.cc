// The options that say which cluster a command works on, and the order in which they count.
#include <CLI/CLI.hpp>

#include "engine/runtime/real/files.h"
#include "front/command/cluster_folder.h"
#include "front/command/command.h"
#include "front/command/contexts.h"
#include "front/command/output.h"

namespace asterism {
namespace {

constexpr const char* server_group = "A cluster elsewhere";
constexpr const char* server_variable = "ASTERISM_SERVER";

bool takes_server(const CLI::App& command) {
  const CLI::Option* server = command.get_option_no_throw("--server");
  return server != nullptr && server->get_group() == server_group;
}

/// The `user` commands log in with --as and --login-file: their --password-file holds a new password.
bool logs_in_with_as(const CLI::App& command) { return command.get_option_no_throw("--login-file") != nullptr; }

/// Some commands have options of these names already, which then serve for the server too.
void add_login_options(CLI::App& command) {
  for (CLI::App* below : command.get_subcommands({})) add_login_options(*below);
  if (!takes_server(command)) return;
  const auto add = [&](const std::string& name, const char* type, const std::string& help) {
    if (command.get_option_no_throw(name) == nullptr)
      command.add_option(name)->description(help)->type_name(type)->group(server_group);
  };
  add("--ca", "FILE", "PEM file: the authority that signed the nodes' certificates");
  if (logs_in_with_as(command)) return;
  add("--user", "NAME", "Log in as this role");
  add("--password-file", "FILE", "File with the password of --user; without it the terminal is asked");
}

/// Also looks among the words that a command takes unparsed, as `job run` does after its first own word.
std::optional<std::string> given_option(const CLI::App& command, const std::string& name) {
  const CLI::Option* option = command.get_option_no_throw(name);
  if (option == nullptr) return std::nullopt;
  std::optional<std::string> value;
  if (option->count() > 0) value = option->results().back();
  const std::vector<std::string> words = command.remaining();
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i].starts_with(name + "="))
      value = words[i].substr(name.size() + 1);
    else if (words[i] == name && i + 1 < words.size())
      value = words[++i];
  }
  return value;
}

/// Empty if the command works on a folder.
Result<std::optional<Server>> named_server(const CLI::App& command) {
  std::optional<std::string> named = given_option(command, "--server");
  if (given_option(command, "--data")) {
    if (named) return fail(ErrorCode::invalid_argument, "--data and --server each name a cluster: give only one");
    return std::nullopt;
  }
  if (!named && !environment(server_variable).value_or("").empty()) named = environment(server_variable);
  if (!named && file_exists(default_data_folder)) return std::nullopt;
  TRY(const Contexts contexts, read_contexts());
  if (const auto saved = contexts.saved.find(named.value_or(contexts.current)); saved != contexts.saved.end())
    return saved->second;
  if (!named) return std::nullopt;
  TRY_STATUS(check_server_addresses(*named));
  Server server;
  server.addresses = *named;
  return server;
}

/// Options override what a context has saved.
void apply_login_options(const CLI::App& command, Server& server) {
  const bool with_as = logs_in_with_as(command);
  const std::optional<std::string> user = given_option(command, with_as ? "--as" : "--user");
  if (user && *user != server.user) server.password_file.clear();
  server.user = user.value_or(with_as && server.user.empty() ? admin_role : server.user);
  const char* password_option = with_as ? "--login-file" : "--password-file";
  server.password_file = given_option(command, password_option).value_or(server.password_file);
  server.password_from_input = with_as;
  server.ca = given_option(command, "--ca").value_or(server.ca);
  const std::optional<std::string> certificate = given_option(command, "--certificate");
  if (!certificate) return;
  server.certificate = *certificate;
  server.key = given_option(command, "--key").value_or("");
}

/// With a folder a command has all permissions, so a login must not be ignored in silence.
Status check_no_login_options(const CLI::App& command) {
  for (const CLI::Option* option : command.get_options())
    if (option->get_group() == server_group && given_option(command, option->get_name()))
      return fail(ErrorCode::invalid_argument,
                  "{} needs --server: with a cluster's folder, the command uses that folder", option->get_name());
  return {};
}

Status choose_cluster(const CLI::App& command) {
  if (!takes_server(command)) {
    const CLI::Option* server = command.get_option_no_throw("--server");
    const bool is_refused = server != nullptr && server->get_group().empty() && server->count() > 0;
    if (!is_refused) return {};
    return fail(ErrorCode::invalid_argument, "{} takes no --server: it works only on a node's machine, with --data",
                command.get_name());
  }
  TRY(std::optional<Server> server, named_server(command));
  if (!server) return check_no_login_options(command);
  apply_login_options(command, *server);
  choose_server(std::move(*server));
  return {};
}

}  // namespace

void add_data_option(CLI::App& command, std::string& data, const char* help) {
  command.add_option("--data", data, help)->capture_default_str();
  command.add_option("--server")
      ->description("Its nodes as HOST[:PORT],…, or a context's name (ASTERISM_SERVER)")
      ->type_name("HOST")
      ->group(server_group);
}

void add_folder_option(CLI::App& command, std::string& data, const char* help) {
  command.add_option("--data", data, help)->capture_default_str();
  command.add_option("--server")->group("");
}

void finish_server_options(CLI::App& app, Chosen& chosen) {
  add_login_options(app);
  // CLI11 calls this after the subcommand's callback, which has set `chosen`.
  app.final_callback([&app, &chosen] {
    const CLI::App* command = &app;
    while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
    const Status chose = choose_cluster(*command);
    if (chose) return;
    chosen = [error = chose.error()] {
      print_error(error.message);
      return error.code == ErrorCode::invalid_argument ? 2 : 1;
    };
  });
}

}  // namespace asterism
