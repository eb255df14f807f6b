// asterism context, and its file.
#include "front/command/contexts.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/columns.h"
#include "front/command/command.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr size_t contexts_max = 100, context_name_bytes_max = 64, contexts_file_bytes_max = 8 << 20;
constexpr int64_t contexts_format = 1;

struct ContextField {
  const char* key;
  std::string Server::* value;
  bool is_path;
};
constexpr ContextField context_fields[] = {
    {"server", &Server::addresses, false},           {"user", &Server::user, false},
    {"password_file", &Server::password_file, true}, {"ca", &Server::ca, true},
    {"certificate", &Server::certificate, true},     {"key", &Server::key, true}};

struct ContextOptions {
  std::string name;
  Server server;
  bool json = false;
};

/// Empty if the environment names no home.
std::string contexts_folder() {
  const std::string config = environment("XDG_CONFIG_HOME").value_or("");
  if (config.starts_with('/')) return config + "/asterism";
  const std::string home = environment("HOME").value_or("");
  return home.empty() ? "" : home + "/.config/asterism";
}

std::string contexts_path() { return contexts_folder() + "/contexts.json"; }

boost::json::object contexts_object(const Contexts& contexts) {
  boost::json::array entries;
  for (const auto& [name, server] : contexts.saved) {
    boost::json::object entry{{"name", name}};
    for (const ContextField& field : context_fields)
      if (!(server.*field.value).empty()) entry[field.key] = server.*field.value;
    entries.push_back(std::move(entry));
  }
  return {{"current", contexts.current}, {"contexts", std::move(entries)}};
}

Status write_contexts(const Contexts& contexts) {
  if (contexts_folder().empty())
    return fail(ErrorCode::not_found, "contexts have no folder: set HOME or XDG_CONFIG_HOME");
  boost::json::object file = contexts_object(contexts);
  file["format"] = contexts_format;
  TRY_STATUS(make_folders(contexts_folder()));
  return write_file(contexts_path(), boost::json::serialize(file) + "\n");
}

/// A name has no dot and no colon, so --server can tell it from most hosts.
Status check_context_name(const std::string& name) {
  const auto is_allowed = [](char c) {
    return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '-' || c == '_';
  };
  if (!name.empty() && name.size() <= context_name_bytes_max && std::ranges::all_of(name, is_allowed)) return {};
  return fail(ErrorCode::invalid_argument, "a context's name has 1 to {} of A-Z a-z 0-9 - _", context_name_bytes_max);
}

/// With absolute paths, so that the context works in every folder.
Result<Server> server_to_save(Server server) {
  TRY_STATUS(check_server_addresses(server.addresses));
  for (const ContextField& field : context_fields) {
    std::string& value = server.*field.value;
    if (field.is_path && !value.empty()) {
      TRY(value, absolute_path(value));
      if (!file_exists(value)) return fail(ErrorCode::not_found, "there is no file {}", printable(value));
    }
    if (value.size() > server_text_bytes_max || !is_utf8(value) || printable(value) != value)
      return fail(ErrorCode::invalid_argument, "{} must be printable text of {} bytes at most", field.key,
                  server_text_bytes_max);
  }
  return server;
}

Result<Contexts> contexts_that_have(const std::string& name) {
  TRY(Contexts contexts, read_contexts());
  if (contexts.saved.contains(name)) return contexts;
  return fail(ErrorCode::not_found, "there is no context {}: asterism context list shows them", printable(name));
}

void print_context_event(const ContextOptions& options, const char* event, const std::string& words) {
  print_line(options.json ? JsonLine().text("event", event).text("name", options.name).str() : as_typed(words));
}

Status save_context(const ContextOptions& options) {
  TRY_STATUS(check_context_name(options.name));
  TRY(Contexts contexts, read_contexts());
  TRY(contexts.saved[options.name], server_to_save(options.server));
  if (contexts.saved.size() > contexts_max)
    return fail(ErrorCode::too_large, "there are {} contexts already: remove one", contexts_max);
  if (contexts.saved.size() == 1) contexts.current = options.name;
  TRY_STATUS(write_contexts(contexts));
  print_context_event(options, "context_added",
                      contexts.current == options.name
                          ? fmt::format("{} is saved, and is the current context", options.name)
                          : fmt::format("{0} is saved; asterism context use {0} makes it current", options.name));
  return {};
}

Status use_context(const ContextOptions& options) {
  TRY(Contexts contexts, contexts_that_have(options.name));
  contexts.current = options.name;
  TRY_STATUS(write_contexts(contexts));
  print_context_event(options, "context_used", options.name + " is the current context");
  return {};
}

Status remove_context(const ContextOptions& options) {
  TRY(Contexts contexts, contexts_that_have(options.name));
  contexts.saved.erase(options.name);
  if (contexts.current == options.name) contexts.current.clear();
  TRY_STATUS(write_contexts(contexts));
  print_context_event(options, "context_removed", options.name + " is removed");
  return {};
}

Status list_contexts(const ContextOptions& options) {
  TRY(const Contexts contexts, read_contexts());
  if (options.json) {
    print_line(boost::json::serialize(contexts_object(contexts)));
    return {};
  }
  if (contexts.saved.empty()) {
    print_line(as_typed("There are no contexts: asterism context add NAME --server HOST saves one."));
    return {};
  }
  std::vector<std::vector<std::string>> rows{{"name", "current", "user", "server"}};
  for (const auto& [name, server] : contexts.saved)
    rows.push_back({name, name == contexts.current ? "*" : "", server.user, server.addresses});
  const std::vector<size_t> widths = column_widths(rows);
  for (const auto& row : rows)
    print_line(fmt::format("  {:{}}{:{}}{:{}}{}", row[0], widths[0], row[1], widths[1], row[2], widths[2], row[3]));
  return {};
}

}  // namespace

Result<Contexts> read_contexts() {
  Contexts contexts;
  if (contexts_folder().empty() || !file_exists(contexts_path())) return contexts;
  TRY(const Bytes text, read_file(contexts_path(), contexts_file_bytes_max));
  const auto file = parse_json_object(text);
  if (!file || integer_member(*file, "format") != contexts_format)
    return fail(ErrorCode::corrupt, "{} is damaged, or of a newer version: correct or delete it", contexts_path());
  for (const boost::json::object& entry : objects_in(*file, "contexts")) {
    Server& server = contexts.saved[text_member(entry, "name")];
    for (const ContextField& field : context_fields) server.*field.value = text_member(entry, field.key);
  }
  contexts.current = text_member(*file, "current");
  if (!contexts.saved.contains(contexts.current)) contexts.current.clear();
  return contexts;
}

void add_context(CLI::App& app, Chosen& chosen) {
  CLI::App& context = *app.add_subcommand("context", "Save where a cluster is, and how to log in there");
  context.require_subcommand(1);
  context.footer(
      "Commands use --data or --server, else ASTERISM_SERVER, else ./asterism-data if it exists, else the current\n"
      "context. --server and ASTERISM_SERVER also take a context's name.\n\n"
      "Example:\n  asterism context add prod --server db1,db2 --ca ca.pem --user ada --password-file ada.password");
  const auto options = std::make_shared<ContextOptions>();
  const auto add = [&](const char* name, const char* help, Status (*run)(const ContextOptions&)) -> CLI::App& {
    CLI::App& command = *context.add_subcommand(name, help);
    if (run != list_contexts) command.add_option("name", options->name, "The context")->required();
    command.add_flag("--json", options->json, "Print one line of JSON");
    when_chosen(command, chosen, [options, run] { return run(*options); });
    return command;
  };
  CLI::App& saving = add("add", "Save or replace a context; the first one becomes current", save_context);
  Server& server = options->server;
  saving.add_option("--server", server.addresses, "Nodes of the cluster: HOST[:PORT],…")->required();
  saving.add_option("--ca", server.ca, "PEM file: the authority that signed the nodes' certificates");
  CLI::Option* user = saving.add_option("--user", server.user, "Log in as this role");
  saving
      .add_option("--password-file", server.password_file, "File with the password; without it the terminal is asked")
      ->needs(user);
  CLI::Option* key = saving.add_option("--key", server.key, "PEM file: the certificate's private key");
  key->needs(
      saving.add_option("--certificate", server.certificate, "PEM file: for nodes that ask for one")->needs(key));
  add("use", "Make a context the current one", use_context);
  add("list", "List the contexts", list_contexts);
  add("remove", "Remove a context", remove_context);
}

}  // namespace asterism
