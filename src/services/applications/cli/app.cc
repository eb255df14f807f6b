// asterism app: deploys, calls and inspects applications, through the HTTP routes of any node.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <set>

#include "engine/base/json_parser.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "services/applications/cli/app_source.h"
#include "services/applications/cli/commands.h"

namespace asterism {

namespace {

namespace json = boost::json;

constexpr Duration app_answer_limit = 40s, app_settle_limit = 60s, app_poll = 50ms, app_follow_poll = 250ms;
constexpr Duration app_silence_max = 3s;
/// An application that restarts for longer has not merely been restarted into a new version.
constexpr Duration app_restart_patience = 1500ms;
constexpr size_t shown_objects_max = 20;

struct AppOptions {
  std::string data = default_data_folder;
  bool json = false, move_back = false, follow = false, objects = false, all = false;
  std::string name, path, node, function, prefix;
  std::vector<std::string> arguments, settings;
  std::optional<std::string> key;
  std::optional<int64_t> port, memory_mib, busy_ms;
};

Result<RouteClient> open_applications(RealCore& core, const AppOptions& options) {
  return RouteClient::open(
      core, options.data, {.absent = "the nodes run no applications: see --services and --erlang-port of asterism up"});
}

/// No action: the list. Nothing is repeated, as a second deployment or call would take effect again.
Result<json::object> ask_applications(const AppOptions& options, const std::string& action, const json::object& body) {
  RealCore core;
  TRY(RouteClient client, open_applications(core, options));
  return *run_task(core, client.call({.path = action.empty() ? "/applications" : "/applications/" + action,
                                      .body = body,
                                      .method = action.empty() ? HttpMethod::get : HttpMethod::post,
                                      .limit = app_answer_limit}));
}

bool cannot_start(const json::object& application) {
  const std::string state = text_member(application, "state");
  return state == "failed" || state == "restarting";
}

std::string app_summary(const json::object& application) {
  const std::string node = text_member(application, "node");
  return fmt::format("{} version {} is {}{}", text_member(application, "name"), integer_member(application, "version"),
                     text_member(application, "state"), node.empty() ? "" : " on " + node);
}

/// Errors: not_found, and those of ask_applications().
Result<json::object> find_application(const AppOptions& options, const std::string& name) {
  TRY(const json::object all, ask_applications(options, "", {}));
  for (const json::value& each : array_member(all, "applications"))
    if (each.is_object() && text_member(each.get_object(), "name") == name) return each.get_object();
  return fail(ErrorCode::not_found, "there is no application {}", name);
}

/// Returns the application when it is running, stopped or failed, or keeps restarting.
Result<json::object> wait_until_settled(const AppOptions& options, json::object application) {
  const std::string name = text_member(application, "name");
  RealCore core;
  ProgressBar bar(!options.json);
  const Instant began = core.clock().now();
  bool has_told = false;
  for (Instant not_restarting = began;;) {
    const std::string state = text_member(application, "state");
    if (state == "running" || state == "stopped" || state == "failed") break;
    if (state != "restarting") not_restarting = core.clock().now();
    if (core.clock().now() - not_restarting > app_restart_patience) break;
    if (core.clock().now() - began > app_settle_limit)
      return fail(ErrorCode::timeout, "{}: see asterism app logs {}", app_summary(application), name);
    if (core.clock().now() - began > 1s) bar.show(-1, app_summary(application));
    // Without a terminal there is no bar.
    if (core.clock().now() - began > app_silence_max && !is_terminal(2) && !std::exchange(has_told, true))
      print_error("waiting: " + app_summary(application));
    core.run_until([] { return false; }, app_poll);
    TRY(application, find_application(options, name));
  }
  bar.clear();
  return application;
}

/// Why the application has another version than this one.
std::string why_version_is_gone(const AppOptions& options, const std::string& name, int64_t version) {
  const json::object told = ask_applications(options, "inspect", {{"name", name}}).value_or(json::object());
  const json::value* found = find_member(told, "instance.rejected");
  const json::object* rejected = found != nullptr ? found->if_object() : nullptr;
  if (rejected == nullptr || integer_member(*rejected, "version") != version)
    return fmt::format("version {} was rejected or replaced: see asterism app logs {}", version, name);
  return fmt::format("version {} is rejected: {}", version, text_member(*rejected, "error"));
}

/// Whether the settled application is what the action has asked for. `accepted` is the node's answer to the action.
Status check_outcome(const AppOptions& options, const std::string& action, const json::object& accepted,
                     const json::object& settled) {
  const std::string name = text_member(settled, "name"), state = text_member(settled, "state");
  const int64_t version = integer_member(accepted, "version");
  const bool is_idle = text_member(accepted, "state").starts_with("stop") || text_member(accepted, "state") == "failed";
  // The node of an application that does not run is only noted, for its next start.
  if (action == "move" && is_idle) return {};
  if (cannot_start(settled))
    return fail(ErrorCode::invalid_argument, "{}\n{}asterism app logs {} tells more{}", text_member(settled, "error"),
                state == "restarting" ? "it is tried again until it is stopped; " : "", name,
                version > 1 ? "; asterism app rollback " + name + " goes back" : "");
  if ((action == "deploy" || action == "rollback") && integer_member(settled, "version") != version)
    return fail(ErrorCode::invalid_argument, "{}\n{}", why_version_is_gone(options, name, version),
                app_summary(settled));
  if (state != (action == "stop" ? "stopped" : "running"))
    return fail(ErrorCode::invalid_argument, "another command has come between: {}", app_summary(settled));
  if (action == "move" && text_member(settled, "node") != options.node)
    return fail(ErrorCode::invalid_argument, "{}, not on {}", app_summary(settled), options.node);
  return {};
}

/// Returns when every node that is up serves the port of the running application.
Status wait_for_port(const AppOptions& options, const json::object& application) {
  if (integer_member(application, "port") == 0) return {};
  const auto open = ask_applications(options, "listen", {{"name", text_member(application, "name")}});
  if (open) return {};
  return fail(open.error().code, "{}, but {}", app_summary(application), open.error().message);
}

/// Starts the earlier version again, after one that needed a restart has failed. Returns the error of the deployment.
Status take_back(const AppOptions& options, const json::object& failed) {
  auto earlier = ask_applications(options, "rollback", {{"name", text_member(failed, "name")}});
  if (earlier) earlier = wait_until_settled(options, std::move(*earlier));
  return fail(ErrorCode::invalid_argument, "version {} is rejected: {}\n{}", integer_member(failed, "version"),
              text_member(failed, "error"),
              earlier ? app_summary(*earlier) : "the rollback has failed: " + earlier.error().message);
}

/// Makes the change, and waits until the application has followed. `replaces_running`: a version that fails is dropped.
Status change_application(const AppOptions& options, const std::string& action, const json::object& body,
                          bool replaces_running = false) {
  TRY(const json::object accepted, ask_applications(options, action, body));
  TRY(const json::object settled, wait_until_settled(options, accepted));
  const bool is_same_version = integer_member(settled, "version") == integer_member(accepted, "version");
  if (replaces_running && is_same_version && cannot_start(settled)) return take_back(options, settled);
  TRY_STATUS(check_outcome(options, action, accepted, settled));
  if (action != "stop" && action != "move") TRY_STATUS(wait_for_port(options, settled));
  print_line(options.json ? json::serialize(settled) : app_summary(settled));
  return {};
}

Status deploy_application(const AppOptions& options) {
  TRY(AppSource source, read_app_source(options.path));
  json::object& release = source.release;
  if (options.port) release["port"] = *options.port;
  if (options.memory_mib) release["memory_mib"] = *options.memory_mib;
  if (options.busy_ms) release["busy_ms"] = *options.busy_ms;
  if (!options.node.empty()) release["node"] = options.node;
  if (options.move_back) release["move_back"] = true;
  if (options.objects) release["objects"] = true;
  for (const std::string& setting : options.settings) {
    const size_t equals = setting.find('=');
    if (equals == std::string::npos) return fail(ErrorCode::invalid_argument, "--set takes KEY=VALUE");
    json::value& settings = release["settings"];
    (settings.is_object() ? settings.get_object() : settings.emplace_object())[setting.substr(0, equals)] =
        setting.substr(equals + 1);
  }
  const std::string name = options.name.empty() ? source.name : options.name;
  const auto before = find_application(options, name);
  if (before && flag_member(*before, "has_objects") && !flag_member(release, "objects"))
    print_error(
        fmt::format("{} has objects, which this version does not run: add --objects to keep them running", name));
  const bool runs = before && text_member(*before, "state") == "running";
  return change_application(options, "deploy", {{"name", name}, {"release", release}}, runs);
}

Status list_applications(const AppOptions& options) {
  TRY(const json::object all, ask_applications(options, "", {}));
  const json::array& applications = array_member(all, "applications");
  const auto row = [](const auto&... cells) { return fmt::format("{:24} {:10} {:8} {:>7} {:>10}  {}", cells...); };
  if (!options.json)
    print_line(applications.empty() ? as_typed("no applications: asterism app deploy FILE.lua makes one")
                                    : bold(row("NAME", "STATE", "NODE", "VERSION", "SAVED", "ERROR")));
  for (const json::value& each : applications) {
    if (!each.is_object()) continue;
    const json::object& one = each.get_object();
    const std::string saved =
        flag_member(one, "has_objects") ? "objects" : size_text(integer_member(one, "state_bytes"));
    print_line(options.json ? json::serialize(one)
                            : row(text_member(one, "name"), text_member(one, "state"), text_member(one, "node"),
                                  integer_member(one, "version"), saved, text_member(one, "error")));
  }
  return {};
}

void print_log_line(const AppOptions& options, const json::object& line) {
  if (options.json) return print_line(json::serialize(line));
  const int64_t ms = integer_member(line, "time_us") / 1000;
  std::string text;
  // Further lines, such as those of a traceback, are indented.
  for (const char c : exact_text_member(line, "text"))
    text += c == '\n' ? "\n    " : std::string(1, c == '\t' ? ' ' : c);
  text = printable_paragraph(text);
  print_line(fmt::format("{:02}:{:02}:{:02}.{:03}Z {} {}", ms / 3'600'000 % 24, ms / 60'000 % 60, ms / 1000 % 60,
                         ms % 1000, text_member(line, "node"),
                         flag_member(line, "error") ? coloured("error: " + text, Colour::red) : text));
}

/// Prints the lines that are not `printed`, which holds the latest lines of each node that has answered.
void print_new_lines(const AppOptions& options, const json::array& lines,
                     std::map<std::string, std::multiset<std::string>>& printed) {
  std::map<std::string, std::multiset<std::string>> latest;
  for (const json::value& each : lines) {
    if (!each.is_object()) continue;
    const std::string node = text_member(each.get_object(), "node"), line = json::serialize(each);
    latest[node].insert(line);
    if (printed[node].extract(line).empty()) print_log_line(options, each.get_object());
  }
  for (auto& [node, its] : latest) printed[node] = std::move(its);
}

Status print_application_logs(const AppOptions& options) {
  RealCore core;
  TRY(RouteClient client, open_applications(core, options));
  RouteCall inspect{.path = "/applications/inspect", .body = {{"name", options.name}}, .repeatable = true};
  std::map<std::string, std::multiset<std::string>> printed;
  while (true) {
    TRY(const json::object told, *run_task(core, client.call(inspect)));
    print_new_lines(options, array_member(told, "lines"), printed);
    if (!options.follow) return {};
    inspect.patience = app_settle_limit;
    core.run_until([] { return false; }, app_follow_poll);
  }
}

Status print_application_state(const AppOptions& options) {
  json::object question{{"name", options.name}, {"prefix", options.prefix}};
  while (true) {
    TRY(const json::object page, ask_applications(options, "state", question));
    for (const json::value& line : array_member(page, "lines"))
      if (const json::string* text = line.if_string())
        print_line(is_terminal(1) ? printable(*text) : std::string(*text));
    if (!page.contains("next")) return {};
    question["after"] = page.at("next");
  }
}

Status print_object(const AppOptions& options) {
  RealCore core;
  TRY(RouteClient client, open_applications(core, options));
  const json::object body{{"name", options.name}, {"key", *options.key}};
  TRY_STATUS(*run_task(core, client.call({.path = "/applications/objects", .body = body, .repeatable = true})));
  print_line(is_terminal(1) ? printable(client.exact_answer()) : client.exact_answer());
  return {};
}

Status print_object_keys(const AppOptions& options) {
  json::object question{{"name", options.name}};
  while (true) {
    TRY(const json::object page, ask_applications(options, "objects", question));
    for (const json::value& key : array_member(page, "keys"))
      if (const json::string* text = key.if_string())
        print_line(options.json ? json::serialize(json::object{{"key", key}}) : printable(*text));
    if (!page.contains("next")) return {};
    question["after"] = page.at("next");
  }
}

Status print_objects(const AppOptions& options) {
  if (options.key) return print_object(options);
  if (options.all) return print_object_keys(options);
  TRY(const json::object page, ask_applications(options, "objects", {{"name", options.name}}));
  if (options.json) {
    print_line(json::serialize(page));
    return {};
  }
  const int64_t objects = integer_member(page, "objects");
  print_line(
      bold(fmt::format("objects: {}, saved keys: {}, timers: {}, size: {}", objects, integer_member(page, "state_keys"),
                       integer_member(page, "timers"), size_text(integer_member(page, "bytes")))));
  const json::array& keys = array_member(page, "keys");
  for (size_t i = 0; i < std::min(keys.size(), shown_objects_max); ++i)
    if (const json::string* text = keys[i].if_string()) print_line(printable(*text));
  if (objects > static_cast<int64_t>(shown_objects_max)) print_line("… --all prints every key");
  return {};
}

/// Arguments and the result pass as text, so that their numbers keep every digit.
Status call_application(const AppOptions& options) {
  JsonParser parser;
  std::string arguments;
  for (const std::string& word : options.arguments) {
    if (word.starts_with("--")) return fail(ErrorCode::invalid_argument, "app call has no option {}", printable(word));
    if (!arguments.empty()) arguments += ',';
    arguments += parser.parse(word) != nullptr ? word : json::serialize(json::value(word));
  }
  JsonLine body;
  body.text("name", options.name).text("function", options.function).raw("arguments", "[" + arguments + "]");
  RealCore core;
  TRY(RouteClient client, open_applications(core, options));
  TRY_STATUS(*run_task(
      core, client.call({.path = "/applications/call", .exact_body = body.str(), .limit = app_answer_limit})));
  // The answer is {"result":…}.
  const std::string& answer = client.exact_answer();
  const size_t begin = answer.find(':') + 1;
  const std::string text = options.json ? answer : answer.substr(begin, answer.rfind('}') - begin);
  print_line(!options.json && is_terminal(1) ? printable(text) : text);
  return {};
}

Status remove_application(const AppOptions& options) {
  TRY_STATUS(ask_applications(options, "remove", {{"name", options.name}}));
  print_line(options.json ? JsonLine().text("removed", options.name).str() : options.name + " is removed");
  return {};
}

void add_deploy_options(CLI::App& deploy, AppOptions& options) {
  deploy.add_option("path", options.path, "NAME.lua, or a folder with main.lua and perhaps app.toml")->required();
  deploy.add_option("--name", options.name, "Its name (that of the file or folder)");
  deploy.add_option("--port", options.port, "Serve its function http on this port of every node");
  deploy.add_flag("--objects", options.objects, "Run it once for each key, spread over all nodes");
  deploy.add_option("--node", options.node, "Run it on this node");
  deploy.add_flag("--move-back", options.move_back, "Move it back to --node when that node returns");
  deploy.add_option("--memory-mib", options.memory_mib, "The memory of all its processes together (32)");
  deploy.add_option("--busy-ms", options.busy_ms, "End a call that computes for longer without waiting (2000)");
  deploy.add_option("--set", options.settings, "KEY=VALUE, for app.settings; may be repeated")->allow_extra_args(false);
}

}  // namespace

void add_applications_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(applications_demo);
  CLI::App* all = app.add_subcommand("app", "Applications in Lua, which another node takes over when theirs dies");
  all->require_subcommand(1);
  all->footer("  asterism app deploy counter.lua\n  asterism app call counter add 5\n  asterism app move counter n2");
  const auto options = std::make_shared<AppOptions>();
  const auto add = [&](const char* name, const char* help, std::function<Status(const AppOptions&)> run) {
    CLI::App* command = all->add_subcommand(name, help);
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print JSON");
    when_chosen(*command, chosen, [options, run = std::move(run)] { return run(*options); });
    return command;
  };
  const auto of_one = [&](CLI::App* command) {
    command->add_option("name", options->name, "The application")->required();
    return command;
  };
  const auto add_change = [&](const char* name, const char* help) {
    return of_one(add(name, help, [name](const AppOptions& given) {
      json::object body{{"name", given.name}};
      if (!given.node.empty()) body["node"] = given.node;
      return change_application(given, name, body);
    }));
  };
  add_deploy_options(*add("deploy", "Run an application, or a new version of it", deploy_application), *options);
  add("list", "List the applications", list_applications);
  of_one(add("logs", "Print what an application has printed lately, and its errors", print_application_logs))
      ->add_flag("-f,--follow", options->follow, "Go on with new lines, until Ctrl-C");
  of_one(add("state", "Print the saved state, a line of JSON for each key", print_application_state))
      ->add_option("prefix", options->prefix, "Only the keys that begin with this");
  CLI::App* objects = of_one(add("objects", "List an application's objects, or print one", print_objects));
  CLI::Option* key = objects->add_option("key", options->key, "Print the state and the timers of this object");
  objects->add_flag("--all", options->all, "Print the key of every object that has state or timers")->excludes(key);
  CLI::App* call = of_one(add("call", "Call an exported function, and print its result as JSON", call_application));
  call->add_option("function", options->function, "The function")->required();
  // As an option, CLI11 would split an argument in brackets.
  call->allow_extras()->footer("The function's arguments follow. Each is JSON, or else a string.");
  call->parse_complete_callback([call, options] { options->arguments = call->remaining(); });
  add_change("stop", "Stop an application; its state is kept");
  add_change("start", "Start an application that was stopped or has failed");
  add_change("move", "Move an application to another node")->add_option("node", options->node, "The node")->required();
  add_change("rollback", "Drop the present version, and run the one before; the state is kept");
  of_one(add("remove", "Delete a stopped application with its versions and its state", remove_application));
}

}  // namespace asterism
