// asterism queue: lists, fills and empties queues, through the HTTP routes of any node.
#include "services/queues/cli/commands.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal.h"
#include "engine/runtime/real/text_decoder.h"
#include "front/command/ask_nodes.h"
#include "front/command/columns.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/queues/cli/init.h"
#include "services/queues/cli/move.h"
#include "services/queues/limits.h"
#include "services/queues/message/message.h"

namespace asterism {

namespace {

namespace json = boost::json;

/// In base64 it fits into a request.
constexpr size_t published_bytes_max = 700 << 10;
constexpr size_t definitions_file_bytes_max = 32 << 20;

constexpr std::string_view repeatable_actions[] = {"list", "show", "declare", "policies", "set-policy", "export"};

struct QueueOptions {
  std::string data = default_data_folder;
  bool json = false, ack = false, if_empty = false, fallback = false;
  std::optional<std::string> vhost, body;
  std::optional<uint64_t> count;
  std::string name, to, exchange;
  std::string pattern, apply_to = "all";
  int64_t priority = 0;
  std::vector<std::string> arguments, headers, properties;
  queues::moving::MoveOptions move;
};

class QueueCalls {
 public:
  explicit QueueCalls(const QueueOptions& options) : options_(options), client_(open_queues(core_, options.data)) {}

  Result<json::object> ask(const std::string& action, json::object body) {
    if (!client_) return fail(client_.error());
    if (options_.vhost) body["vhost"] = *options_.vhost;
    const bool repeatable = std::ranges::count(repeatable_actions, action) > 0;
    return *run_task(
        core_,
        client_->call({.path = "/queues/" + action, .body = std::move(body), .repeatable = repeatable, .limit = 60s}));
  }
  /// The latest answer, with its fractions and large integers.
  const std::string& exact_answer() const { return client_->exact_answer(); }
  /// Prints the answer, or the words for people.
  Status tell(const json::object& answer, const std::string& words) const {
    print_line(options_.json ? json::serialize(answer) : words);
    return {};
  }

 private:
  const QueueOptions& options_;
  RealCore core_;
  Result<RouteClient> client_;
};

/// With `typed`, a value is JSON if it can be without a change, and else a string.
Result<json::object> assignments(const std::vector<std::string>& words, std::string_view option, bool typed) {
  json::object object;
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos)
      return fail(ErrorCode::invalid_argument, "{} takes NAME=VALUE, not {}", option, word);
    const std::string text = word.substr(equals + 1);
    boost::system::error_code error;
    const json::value value = json::parse(text, error);
    const std::string name = word.substr(0, equals);
    const bool is_long_integer =
        value.is_number() && !value.is_int64() && text.find_first_of(".eE") == std::string::npos;
    const bool is_name = name.ends_with("-exchange") || name.ends_with("-routing-key") || name == "expiry-queue";
    object[name] = typed && !error && !is_long_integer && (!is_name || value.is_string()) ? value : json::value(text);
  }
  return object;
}

void print_columns(const std::vector<std::vector<std::string>>& rows) {
  const std::vector<size_t> widths = column_widths(rows);
  for (const std::vector<std::string>& row : rows) {
    std::string line;
    for (size_t i = 0; i + 1 < row.size(); ++i) line += fmt::format("{:<{}}", row[i], widths[i]);
    line += row.back();
    print_line(&row == &rows.front() ? bold(line) : line);
  }
}

Status list_queues(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object all, calls.ask("list", {}));
  const json::array& queues = array_member(all, "queues");
  if (options.json || queues.empty())
    return calls.tell(all, "There are no queues. Clients declare them, or: " + as_typed("asterism queue declare NAME"));
  std::vector<std::vector<std::string>> rows{{"queue", "vhost", "ready", "unacknowledged", "consumers", "size"}};
  for (const json::value& each : queues) {
    const json::object& queue = each.as_object();
    const bool is_down = text_member(queue, "state") == "down";
    const auto count = [&](const char* name) { return is_down ? "?" : with_commas(integer_member(queue, name)); };
    rows.push_back({text_member(queue, "name"), text_member(queue, "vhost"), count("messages_ready"),
                    count("messages_unacknowledged"), count("consumers"),
                    is_down ? "its node is down" : size_text(integer_member(queue, "message_bytes_ready"))});
  }
  print_columns(rows);
  return {};
}

Status show_queue(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object queue, calls.ask("show", {{"name", options.name}}));
  if (options.json) return calls.tell(queue, "");
  const json::object& totals = queue.at("message_stats").as_object();
  std::string traits;
  for (const char* name : {"durable", "exclusive", "auto_delete"})
    if (queue.at(name) == true) traits += fmt::format(", {}", name);
  print_line(bold(text_member(queue, "name")) + " in " + text_member(queue, "vhost") + traits);
  print_line(fmt::format("{} ready ({}), {} unacknowledged, {}", with_commas(integer_member(queue, "messages_ready")),
                         size_text(integer_member(queue, "message_bytes_ready")),
                         with_commas(integer_member(queue, "messages_unacknowledged")),
                         plural(integer_member(queue, "consumers"), "consumer")));
  if (const int64_t delayed = integer_member(queue, "messages_delayed"); delayed > 0)
    print_line(with_commas(delayed) + " delayed");
  if (const int64_t kept = integer_member(queue, "messages_dlx"); kept > 0)
    print_line(plural(with_commas(kept), "dead letter") + " waiting for a target");
  std::string nodes;
  for (const json::value& each : array_member(queue, "members"))
    nodes += " " + printable(std::string(each.as_string()));
  if (!nodes.empty()) print_line((text_member(queue, "type") == "local" ? "local, on" : "replicated on") + nodes);
  print_line(
      fmt::format("so far {} published, {} delivered, {} acknowledged", with_commas(integer_member(totals, "publish")),
                  with_commas(integer_member(totals, "deliver_get")), with_commas(integer_member(totals, "ack"))));
  for (const auto& [name, value] : queue.at("arguments").as_object())
    print_line(printable(fmt::format("{} = {}", std::string_view(name), json::serialize(value))));
  if (const json::value* policy = queue.if_contains("policy"); policy != nullptr && policy->is_string())
    print_line(fmt::format("policy {}: {}", text_member(queue, "policy"),
                           printable(json::serialize(queue.at("effective_policy_definition")))));
  for (const json::value& each : array_member(queue, "bindings")) {
    const json::object& arguments = each.at("arguments").as_object();
    print_line(fmt::format("bound to {} by '{}'{}", text_member(each.as_object(), "source"),
                           text_member(each.as_object(), "routing_key"),
                           arguments.empty() ? "" : " " + printable(json::serialize(arguments))));
  }
  return {};
}

Status declare_queue(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(json::object arguments, assignments(options.arguments, "--argument", true));
  TRY(const json::object queue,
      calls.ask("declare", {{"name", options.name}, {"durable", true}, {"arguments", arguments}}));
  return calls.tell(queue, fmt::format("the queue {} is declared", text_member(queue, "name")));
}

/// Of standard input: the lines that have arrived together, as far as they fit into a request. A line that is too long
/// is passed on alone and unfinished, to be refused.
Status publish_lines(const std::function<Status(const std::vector<BytesView>&)>& publish) {
  if (is_terminal(0)) print_error("each line that you type is a message; Ctrl-D ends");
  Bytes input;
  while (true) {
    while (!input.contains('\n') && input.size() <= published_bytes_max) {
      TRY(const Bytes more, read_descriptor(0, 64 << 10));
      if (more.empty()) break;
      input += more;
    }
    if (input.empty()) return {};
    size_t taken = std::min(input.find('\n'), input.size() - 1) + 1;
    std::vector<BytesView> lines{without_line_end(BytesView(input).substr(0, taken))};
    while (lines.size() < queues::published_at_once_max) {
      const size_t end = input.find('\n', taken);
      if (end >= published_bytes_max) break;
      lines.push_back(without_line_end(BytesView(input).substr(taken, end + 1 - taken)));
      taken = end + 1;
    }
    TRY_STATUS(publish(lines));
    input.erase(0, taken);
  }
}

Result<json::object> publish_bodies(QueueCalls& calls, json::object request, const std::vector<BytesView>& bodies) {
  json::array& payloads = request["payloads"].emplace_array();
  for (const BytesView body : bodies) payloads.emplace_back(to_base64(body));
  return calls.ask("publish-each", request);
}

/// Why a message of the answer was not published.
std::unexpected<Error> not_published(const QueueOptions& options, const json::object& answer) {
  const int64_t later = integer_member(answer, "later");
  const std::string more = later == 0 ? "" : fmt::format("; {} behind it went in", plural(later, "line"));
  if (answer.contains("refusal"))
    return fail(ErrorCode::invalid_argument, "{}{}", text_member(answer, "refusal"), more);
  if (options.exchange.empty())
    return fail(ErrorCode::not_found, "there is no queue {0}: asterism queue declare {0} makes it{1}", options.name,
                more);
  return fail(ErrorCode::not_found, "the exchange {} routes the key '{}' to no queue{}", options.exchange, options.name,
              more);
}

Status publish_messages(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(json::object properties, assignments(options.properties, "--property", false));
  for (const auto& [name, value] : properties)
    if (std::ranges::count(queues::Properties::slots, std::string_view(name), &queues::Properties::Slot::name) == 0)
      return fail(ErrorCode::invalid_argument, "a message has no property {}: --header adds any name",
                  std::string_view(name));
  if (!options.headers.empty()) {
    TRY(properties["headers"], assignments(options.headers, "--header", true));
  }
  properties.emplace("delivery_mode", 2);
  json::object request{{"exchange", options.exchange}, {"routing_key", options.name}, {"payload_encoding", "base64"}};
  request["properties"] = std::move(properties);
  ProgressBar bar(!options.json);
  uint64_t published = 0;
  const auto publish = [&](const std::vector<BytesView>& bodies) -> Status {
    if (bodies.front().size() > published_bytes_max)
      return fail(ErrorCode::too_large, "this command publishes at most {} KiB: use an AMQP client",
                  published_bytes_max >> 10);
    TRY(const json::object answer, publish_bodies(calls, request, bodies));
    const auto count = static_cast<uint64_t>(integer_member(answer, "published"));
    published += count;
    if (count < bodies.size()) return not_published(options, answer);
    if (published >= queues::published_at_once_max) bar.show(-1, plural(with_commas(published), "message"));
    return {};
  };
  const Status done = options.body ? publish({*options.body}) : publish_lines(publish);
  if (!done && !options.body) return fail(done.error().code, "line {}: {}", published + 1, done.error().message);
  TRY_STATUS(done);
  bar.clear();
  return calls.tell({{"published", published}}, plural(with_commas(published), "message") + " published");
}

void print_message(const json::object& message, bool as_json) {
  std::string body = exact_text_member(message, "payload");
  if (message.at("payload_encoding") == "base64") (void)from_base64(std::exchange(body, {}), body, SIZE_MAX);
  print_line(as_json ? json::serialize(message) : is_terminal(1) ? printable(body) : body);
}

Status get_messages(const QueueOptions& options) {
  QueueCalls calls(options);
  const char* mode = options.ack ? "ack_requeue_false" : "ack_requeue_true";
  for (uint64_t left = options.count.value_or(1); left > 0;) {
    TRY(const json::object answer, calls.ask("get", {{"name", options.name}, {"count", left}, {"ackmode", mode}}));
    const json::array& messages = array_member(answer, "messages");
    for (const json::value& each : messages) print_message(each.as_object(), options.json);
    if (messages.empty() && left == options.count.value_or(1)) print_error("the queue has no ready message");
    if (messages.empty() || messages.back().at("message_count") == 0) break;
    left -= messages.size();
    if (options.ack || left == 0) continue;
    print_error(fmt::format("without --ack only the first {} are shown", messages.size()));
    break;
  }
  return {};
}

Status purge_queue(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object answer, calls.ask("purge", {{"name", options.name}}));
  return calls.tell(answer, plural(with_commas(integer_member(answer, "purged")), "message") + " deleted");
}

Status delete_queue(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object answer, calls.ask("delete", {{"name", options.name}, {"if_empty", options.if_empty}}));
  return calls.tell(answer, fmt::format("the queue {} is deleted, with {}", printable(options.name),
                                        plural(with_commas(integer_member(answer, "purged")), "message")));
}

/// No more than were ready at the start, so that it ends although they come back.
Status move_messages(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object queue, calls.ask("show", {{"name", options.name}}));
  TRY_STATUS(calls.ask("show", {{"name", options.to}}));
  const uint64_t wanted =
      std::min<uint64_t>(integer_member(queue, "messages_ready"), options.count.value_or(UINT64_MAX));
  ProgressBar bar(!options.json);
  uint64_t moved = 0;
  while (moved < wanted) {
    TRY(const json::object answer,
        calls.ask("move", {{"name", options.name}, {"to", options.to}, {"count", wanted - moved}}));
    if (integer_member(answer, "moved") == 0) break;
    moved += integer_member(answer, "moved");
    bar.show(static_cast<double>(moved) / static_cast<double>(wanted), plural(with_commas(moved), "message"));
  }
  bar.clear();
  return calls.tell({{"moved", moved}}, plural(with_commas(moved), "message") + " moved");
}

Status export_file(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY_STATUS(calls.ask("export", {}));
  print_line(without_line_end(calls.exact_answer()));
  return {};
}

Status import_file(const QueueOptions& options) {
  TRY(const Bytes text, read_file(options.name, definitions_file_bytes_max));
  boost::system::error_code error;
  json::object request;
  request["definitions"] =
      json::parse(BytesView(text).substr(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0), error);
  if (error) return fail(ErrorCode::invalid_argument, "{} is no JSON: {}", options.name, error.message());
  if (json::serialize(request).size() > queue_definitions_bytes_max)
    return fail(ErrorCode::too_large,
                "this command imports at most {} KiB: POST the file to /api/definitions of the management API",
                queue_definitions_bytes_max >> 10);
  QueueCalls calls(options);
  TRY(const json::object report, calls.ask("import", std::move(request)));
  const json::array& problems = array_member(report, "problems");
  if (options.json) print_line(json::serialize(report));
  for (const json::value& each : problems) print_error(each.as_string());
  if (!problems.empty()) return fail(ErrorCode::invalid_argument, "nothing is imported");
  if (options.json) return {};
  for (const json::value& each : array_member(report, "notes")) print_line(printable(std::string(each.as_string())));
  print_line(
      fmt::format("the file is imported, with {}", plural(with_commas(integer_member(report, "changes")), "change")));
  return {};
}

Status move_with_broker(const QueueOptions& options, queues::moving::Direction direction) {
  queues::moving::MoveOptions move = options.move;
  move.data = options.data;
  move.url = options.name;
  move.selection.vhost = options.vhost;
  move.json = options.json;
  return queues::moving::move_queues(std::move(move), direction);
}

Status check_no_broker_options(const queues::moving::MoveOptions& move) {
  if (!move.selection.queues.empty() || !(move.only + move.management + move.broker_ca).empty() || move.force)
    return fail(ErrorCode::invalid_argument,
                "--queue, --only, --force, --management and --broker-ca need a broker's URL");
  if (!is_server_chosen() && !(move.user + move.password_file).empty())
    return fail(ErrorCode::invalid_argument, "--user and --password-file need --server, or a broker's URL");
  return {};
}

Status import_queues(const QueueOptions& options) {
  if (options.name.contains("://")) return move_with_broker(options, queues::moving::Direction::in);
  TRY_STATUS(check_no_broker_options(options.move));
  return import_file(options);
}

Status export_queues(const QueueOptions& options) {
  if (!options.name.empty()) return move_with_broker(options, queues::moving::Direction::out);
  TRY_STATUS(check_no_broker_options(options.move));
  return export_file(options);
}

Status list_policies(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object all, calls.ask("policies", {}));
  const json::array& policies = array_member(all, "policies");
  if (options.json || policies.empty()) return calls.tell(all, "There are no policies.");
  std::vector<std::vector<std::string>> rows{{"policy", "vhost", "pattern", "applies to", "priority", "definition"}};
  for (const json::value& each : policies) {
    const json::object& policy = each.as_object();
    rows.push_back(
        {text_member(policy, "name"), text_member(policy, "vhost"), text_member(policy, "pattern"),
         text_member(policy, "apply-to"),
         std::to_string(integer_member(policy, "priority")) + (policy.contains("fallback") ? ", fallback" : ""),
         printable(json::serialize(policy.at("definition")))});
  }
  print_columns(rows);
  return {};
}

Status set_policy(const QueueOptions& options) {
  QueueCalls calls(options);
  json::object request{{"name", options.name},
                       {"pattern", options.pattern},
                       {"apply-to", options.apply_to},
                       {"priority", options.priority}};
  request["fallback"] = options.fallback;
  TRY(request["definition"], assignments(options.arguments, "a policy", true));
  TRY(const json::object policy, calls.ask("set-policy", std::move(request)));
  return calls.tell(policy, fmt::format("the policy {} is set", printable(options.name)));
}

Status delete_policy(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object answer, calls.ask("delete-policy", {{"name", options.name}}));
  return calls.tell(answer, fmt::format("the policy {} is deleted", printable(options.name)));
}

/// With --json as the setting credential_process of AWS's tools wants it.
Status print_access_key(const QueueOptions& options) {
  QueueCalls calls(options);
  TRY(const json::object key, calls.ask("access-key", {{"role", options.name}}));
  return calls.tell(key, fmt::format("export AWS_ACCESS_KEY_ID={}\nexport AWS_SECRET_ACCESS_KEY={}",
                                     text_member(key, "AccessKeyId"), text_member(key, "SecretAccessKey")));
}

void add_publish_options(CLI::App& publish, QueueOptions& options) {
  publish.add_option("key", options.name, "The queue; with --exchange, the routing key")->required();
  publish.add_option("body", options.body, "The message (each line of standard input)");
  publish.add_option("--exchange", options.exchange, "Publish to this exchange");
  publish.add_option("--header", options.headers, "NAME=VALUE; may be repeated")->allow_extra_args(false);
  publish.add_option("--property", options.properties, "NAME=VALUE, such as priority=5; may be repeated")
      ->allow_extra_args(false);
}

void add_broker_options(CLI::App& command, queues::moving::MoveOptions& move) {
  command.add_option("--queue", move.selection.queues, "Only this queue; may be repeated")->allow_extra_args(false);
  command.add_option("--only", move.only, "Move only these (both)")->check(CLI::IsMember({"definitions", "messages"}));
  command.add_flag("--force", move.force, "Also move queues whose limits could drop messages");
  command.add_option("--management", move.management, "URL of RabbitMQ's management API (the broker's port + 10000)");
  command.add_option("--broker-ca", move.broker_ca, "PEM file: the authority that signed the broker's certificate");
  command.add_option("--user", move.user, "Log in to this cluster as this role");
  command.add_option("--password-file", move.password_file,
                     "File with the password of --user; without it the terminal is asked");
  command.footer(
      fmt::format("  asterism queue {0} amqp://user:password@host\n  asterism queue {0} artemis://host --queue orders",
                  command.get_name()));
}

void add_policy_options(CLI::App& set, QueueOptions& options) {
  set.add_option("name", options.name, "The policy")->required();
  set.add_option("pattern", options.pattern, "A regular expression for names of queues and exchanges")->required();
  set.add_option("definition", options.arguments, "KEY=VALUE, such as max-length=1000")->required();
  set.add_option("--apply-to", options.apply_to,
                 "exchanges, queues, classic_queues, quorum_queues or jms_queues (all)");
  set.add_option("--priority", options.priority, "Of the policies that match, the highest counts (0)");
  set.add_flag("--fallback", options.fallback, "Supply what a queue's arguments and its other policy leave open");
}

}  // namespace

Result<RouteClient> open_queues(RealCore& core, const std::string& data) {
  return RouteClient::open(core, data,
                           {.absent = "the nodes serve no queues: see --services and --amqp-port of asterism up"});
}

void add_queues_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(queues_demo);
  init_parts().push_back(queues_init);
  CLI::App* all = app.add_subcommand("queue", "Queues for the clients of RabbitMQ, JMS, STOMP and SQS");
  all->require_subcommand(1);
  all->footer("  asterism queue declare tasks\n  asterism queue publish tasks hello\n  asterism queue get tasks --ack");
  const auto options = std::make_shared<QueueOptions>();
  const auto add = [&](const char* name, const char* help, Status (*run)(const QueueOptions&),
                       CLI::App* parent = nullptr) {
    CLI::App* command = (parent != nullptr ? parent : all)->add_subcommand(name, help);
    const bool takes_all_hosts =
        run == list_queues || run == list_policies || run == import_queues || run == export_queues;
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print JSON");
    command->add_option("--vhost", options->vhost,
                        takes_all_hosts ? "Only of this virtual host" : "The virtual host (/)");
    when_chosen(*command, chosen, [options, run] { return run(*options); });
    return command;
  };
  const auto of_one = [&](CLI::App* command) {
    command->add_option("name", options->name, "The queue")->required();
    return command;
  };
  add("list", "List the queues with their messages and consumers", list_queues);
  of_one(add("show", "Print a queue's numbers, arguments and bindings", show_queue));
  of_one(add("declare", "Make a durable queue", declare_queue))
      ->add_option("--argument", options->arguments, "NAME=VALUE, such as x-max-length=1000; may be repeated")
      ->allow_extra_args(false);
  add_publish_options(*add("publish", "Publish messages, and wait until they are stored", publish_messages), *options);
  CLI::App* get = of_one(add("get", "Print the next messages. They stay, marked as redelivered", get_messages));
  get->add_option("--count", options->count, "How many (1)");
  get->add_flag("--ack", options->ack, "Remove them from the queue");
  of_one(add("purge", "Delete the ready messages of a queue", purge_queue));
  CLI::App* move = of_one(add("move", "Move the ready messages to the end of another queue", move_messages));
  move->add_option("to", options->to, "The other queue")->required();
  move->add_option("--count", options->count, "At most so many (all)");
  of_one(add("delete", "Delete a queue with its messages and bindings", delete_queue))
      ->add_flag("--if-empty", options->if_empty, "Refuse if it has ready messages");
  CLI::App* in =
      add("import", "Move definitions and messages from a running broker, or read a definitions file", import_queues);
  in->add_option("source", options->name, "amqp://, activemq:// or artemis://HOST, or RabbitMQ's definitions file")
      ->required();
  add_broker_options(*in, options->move);
  CLI::App* out =
      add("export", "Move definitions and messages to a running broker, or print a definitions file", export_queues);
  out->add_option("target", options->name, "amqp://, activemq:// or artemis://HOST (print the definitions)");
  add_broker_options(*out, options->move);
  CLI::App* policy = all->add_subcommand("policy", "Limits and dead letters for all queues whose names match");
  policy->require_subcommand(1);
  policy->footer("  asterism queue policy set short '^orders' max-length=1000 overflow=reject-publish");
  add("list", "List the policies", list_policies, policy);
  add_policy_options(*add("set", "Create or replace a policy", set_policy, policy), *options);
  add("delete", "Delete a policy", delete_policy, policy)->add_option("name", options->name, "The policy")->required();
  add("access-key", "Print the access key with which a role signs requests to SQS and SNS", print_access_key)
      ->add_option("role", options->name, "The role (the one that logs in)");
}

}  // namespace asterism
