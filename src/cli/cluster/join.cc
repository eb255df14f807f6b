#include "cli/cluster/join.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json.hpp>

#include "cli/cluster/cores_option.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/members.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/packaged_service.h"
#include "engine/base/parse_as.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/io.h"
#include "engine/runtime/real/certificates.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/machine.h"
#include "engine/runtime/real/secret.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/tls.h"
#include "engine/runtime/task_group.h"
#include "engine/runtime/timeout.h"
#include "front/access/join_token.h"
#include "front/clients/stream_tasks.h"
#include "front/command/ask_nodes.h"
#include "front/command/look_until.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/command/passwords.h"
#include "front/command/run_task.h"
#include "front/config/further_nodes.h"
#include "front/http/http_client.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr Duration ask_limit = 10s, join_begin_limit = 30s, connect_limit = 5s;
constexpr Duration serve_limit = 60s;
constexpr size_t token_bytes_max = 1024, members_max = 1000;
constexpr int begin_tries = 3;
/// For the answer 503. A member takes ten requests from one address at once, and then one a second.
constexpr int unavailable_tries = 5;
constexpr Duration unavailable_pause = 1s;

/// The state of one attempt to join.
struct Joining {
  explicit Joining(const JoinOptions& given) : options(given) {}
  const JoinOptions& options;
  Address member;
  JoinTokenText token;
  RealCore core;
  std::unique_ptr<Network> tls;  // trusts only the authority that the token names
  Bytes claim;                   // identifies this machine as the one that began
  std::string folder;
  NodeConfig config;
  bool known = false;  // the cluster has begun to take it

  Network& network() { return tls ? *tls : core.network(); }
  bool plain() const { return token.authority.empty(); }
  std::string claim_path() const { return folder + "/joining.key"; }
};

Result<Address> parse_member(const std::string& text) {
  const std::optional<Address> member = Address::parse(text, NodeConfig().http_port);
  if (!member) return fail(ErrorCode::invalid_argument, "{} is no address with a port", text);
  TRY(std::string host, address_of_host(member->host));
  return Address{std::move(host), member->port};
}

Result<JoinTokenText> read_token(const std::string& path) {
  auto text = path == "-" ? ask_password("", "join token", false) : read_file(path, token_bytes_max);
  if (!text) return fail(text.error().code, "the join token of --token FILE: {}", text.error().message);
  const size_t end = text->find_last_not_of(" \t\r\n");
  auto token = parse_join_token(std::string_view(*text).substr(0, end == std::string::npos ? 0 : end + 1));
  if (!token) return fail(token.error().code, "{} holds no join token as asterism node token prints it", path);
  return token;
}

/// This machine's end of a connection to the address.
Task<Result<Address>> try_to_connect(Network& network, Address to) {
  const auto stream = co_await with_timeout(connect_limit, connect_stream(network, to));
  if (stream) co_return (*stream)->local_address();
  if (stream.error().code == ErrorCode::timeout) co_return fail(ErrorCode::timeout, "no node answers there");
  co_return fail(stream.error());
}

/// Behind a firewall the change would begin, and wait for a node that cannot take part.
Status check_port_between_nodes(Joining& joining) {
  for (const MemberConfig& seed : joining.config.seeds) {
    // Only the member that has answered is known to run.
    if (seed.address != joining.member.host || machine_of(seed.id, seed.place) == joining.config.id) continue;
    const Address to{seed.address, seed.rpc_port};
    if (const auto connected = *run_task(joining.core, try_to_connect(joining.core.network(), to)); !connected)
      return fail(ErrorCode::unavailable,
                  "{}: {}. Open port {} between all machines of the cluster, in both directions", to.to_string(),
                  connected.error().message, to.port);
  }
  return {};
}

/// From where this machine reaches the member.
Result<std::string> own_address(Joining& joining) {
  const Result<Address> found = *run_task(joining.core, try_to_connect(joining.core.network(), joining.member));
  if (!found) return fail(found.error().code, "{}: {}", joining.member.to_string(), found.error().message);
  if (is_loopback(found->host))
    return fail(ErrorCode::invalid_argument, "{} is this machine: say with --address at which address the node listens",
                joining.member.host);
  return found->host;
}

/// Asks again where the member does not know its outcome, as after a change of the metadata leader. Otherwise the
/// cluster could wait for a node whose command has given up. The claim makes a repeated request the same request.
Result<HttpResponse> call_member(RealCore& core, Network& network, const HttpCall& call) {
  for (int tries = 1;; ++tries) {
    Result<HttpResponse> answer = *run_task(core, http_call(network, call));
    if (!answer || answer->status != 503 || tries == unavailable_tries) return answer;
    core.run_until([] { return false; }, unavailable_pause);
  }
}

/// Words that fit behind those of the member.
Result<boost::json::object> ask_member(Joining& joining, Network& network, HttpMethod method, const char* target,
                                       const std::string& body, Duration limit) {
  HttpCall call{.to = joining.member, .method = method, .target = target, .body = body, .limit = limit};
  call.response_bytes_max = 1 << 20;
  const Result<HttpResponse> answer = call_member(joining.core, network, call);
  const std::string who = joining.member.to_string();
  if (!answer) return fail(answer.error().code, "{}: {}", who, answer.error().message);
  std::string said = printable(without_line_end(answer->body).substr(0, 500));
  if (answer->status == 409) return fail(ErrorCode::already_exists, "{}: {}", who, said);
  if (answer->status == 403) return fail(ErrorCode::unauthorized, "{}: {}", who, said);
  if (answer->status == 404) return fail(ErrorCode::unsupported, "{} does not support joining with a token", who);
  if (answer->status != 200) return fail(ErrorCode::unavailable, "{}: {}", who, said);
  auto value = parse_json_object(answer->body);
  if (!value) return fail(ErrorCode::corrupt, "{} gave no JSON object", who);
  return std::move(*value);
}

Status prepare_folder(Joining& joining) {
  const JoinOptions& options = joining.options;
  if (options.packaged) {
    joining.folder = packaged_node_folder;
    return {};
  }
  TRY(const std::vector<NodeConfig> nodes, read_cluster(options.data));
  for (const NodeConfig& node : nodes)
    if (node.name != joining.config.name)
      return fail(
          ErrorCode::already_exists,
          "{} holds {} already: choose an empty folder with --data, or add a node on this machine with asterism "
          "node add",
          options.data, node.name);
  TRY(const std::string data, absolute_path(options.data));
  joining.folder = data + "/" + joining.config.name;
  if (!nodes.empty()) {
    if (auto process = running_process(nodes.front()); process && !file_exists(joining.claim_path()))
      return fail(ErrorCode::already_exists, "{} is a node already and runs as process {}", nodes.front().name,
                  process->pid);
    if (!file_exists(joining.claim_path()))
      return fail(ErrorCode::already_exists, "{} has joined already: start it with asterism node start {} --data {}",
                  joining.folder, nodes.front().name, options.data);
  }
  return {};
}

/// Has the member show a certificate of the authority that the token names. Nothing secret is sent before that.
Status authenticate_member(Joining& joining) {
  if (joining.plain()) {
    if (!is_loopback(joining.member.host))
      return fail(
          ErrorCode::invalid_argument,
          "this token is of a cluster without TLS, which accepts no nodes from other machines: {} is not a loopback "
          "address",
          joining.member.host);
    auto said = ask_member(joining, joining.core.network(), HttpMethod::get, "/join/authority", "", ask_limit);
    if (!said)
      return fail(said.error().code,
                  "{}\n  The token is of a cluster without TLS. Where this one has it, make a token there: nothing was "
                  "told to it.",
                  said.error().message);
    if (text_member(*said, "authority").empty()) return {};
    return fail(ErrorCode::invalid_argument, "{} is a node of a cluster with TLS, and the token of one without",
                joining.member.to_string());
  }
  TRY(auto anybody, make_tls_network(joining.core.network(), joining.core.executor(),
                                     {.certificate = "", .key = "", .authorities = "", .check_certificate = false}));
  auto said = ask_member(joining, *anybody, HttpMethod::get, "/join/authority", "", ask_limit);
  if (!said)
    return fail(said.error().code, "{}\n  A node with TLS should answer there; the token was not shown to it.",
                said.error().message);
  const boost::json::value* text = said->if_contains("authority");
  std::string pinned;
  if (text != nullptr && text->is_string()) {
    auto certificates = read_certificates(std::string(text->get_string()));
    if (certificates)
      for (const NamedCertificate& one : *certificates)
        if (one.fingerprint == joining.token.authority) pinned = one.certificate;
  }
  if (pinned.empty())
    return fail(ErrorCode::unauthorized,
                "{} is not of the cluster that made this token: its authority is another one. The token was not shown "
                "to it",
                joining.member.to_string());
  TRY_STATUS(make_folders(joining.folder));
  TRY_STATUS(write_file(joining.folder + "/ca.pem", pinned));
  TRY(joining.tls, make_tls_network(joining.core.network(), joining.core.executor(),
                                    {.certificate = "", .key = "", .authorities = joining.folder + "/ca.pem"}));
  return {};
}

/// This machine's request, the same at each attempt: its claim survives interruptions.
Result<boost::json::object> credentials(Joining& joining) {
  TRY_STATUS(make_folders(joining.folder));
  if (auto before = read_file(joining.claim_path(), join_secret_bytes); before && before->size() == join_secret_bytes) {
    joining.claim = *before;
  } else {
    joining.claim = secret_bytes(join_secret_bytes);
    TRY_STATUS(write_file(joining.claim_path(), joining.claim));
  }
  return boost::json::object{
      {"id", joining.token.id},      {"secret", to_hex(joining.token.secret)}, {"claim", to_hex(joining.claim)},
      {"name", joining.config.name}, {"address", joining.config.address},      {"replaces", joining.options.replace}};
}

Result<uint32_t> required_number(const boost::json::object& object, const char* name, int64_t most) {
  const boost::json::value* value = object.if_contains(name);
  if (value && value->is_int64() && value->get_int64() >= 1 && value->get_int64() <= most)
    return static_cast<uint32_t>(value->get_int64());
  return fail(ErrorCode::corrupt, "the member gave no {}", name);
}

Result<NodePlace> place_at(const boost::json::object& object) {
  NodePlace place{text_member(object, "datacenter"), text_member(object, "rack")};
  if (object.contains("machine")) {
    TRY(place.machine.value, required_number(object, "machine", UINT32_MAX - 1));
  }
  return place;
}

/// Takes the member's services, with their ports and settings. A port without TLS that the member has opened to other
/// machines is opened here too.
Status take_services(NodeConfig& config, const std::string& member_settings) {
  const auto member = parse_node_config(member_settings);
  if (!member) return fail(ErrorCode::unsupported, "the member's settings: {}", member.error().message);
  config.off = member->off;
  config.settings = member->settings;
  for (const auto& [service, port] : all_ports()) {
    const NodeConfig::ServiceFace& theirs = member->faces.at(port.name);
    NodeConfig::ServiceFace& own = config.faces.at(port.name);
    own.port = theirs.port;
    if (port.plain && !theirs.advertised.host.empty()) own.advertised.host = config.address;
  }
  return {};
}

/// The settings of the node, from what the member said. check_node_config looks at every name and address.
Status take_settings(Joining& joining, const boost::json::object& said) {
  NodeConfig& config = joining.config;
  TRY_STATUS(take_services(config, exact_text_member(said, "settings")));
  TRY(config.id.value, required_number(said, "id", UINT32_MAX - 1));
  for (auto [name, port] : {std::pair("cql", &config.faces.at("cql").port), std::pair("http", &config.http_port),
                            std::pair("rpc", &config.rpc_port)}) {
    TRY(const uint32_t number, required_number(said, name, UINT16_MAX));
    *port = static_cast<uint16_t>(number);
  }
  config.cluster_name = text_member(said, "cluster");
  config.authentication = flag_member(said, "authentication");
  config.insecure = joining.options.insecure;
  config.joined = true;
  config.data_folder = joining.folder;
  TRY(config.place, place_at(said));
  if (joining.options.witness && !flag_member(said, "witness")) config.place.datacenter = default_witness_datacenter;
  if (joining.options.witness || flag_member(said, "witness")) config.make_witness();
  if (!joining.options.datacenter.empty()) config.place.datacenter = joining.options.datacenter;
  if (!joining.options.rack.empty()) config.place.rack = joining.options.rack;
  joining.known = flag_member(said, "known");
  const boost::json::value* members = said.if_contains("members");
  if (!members || !members->is_array() || members->get_array().size() > members_max)
    return fail(ErrorCode::corrupt, "the member named no members");
  config.seeds.clear();
  for (const boost::json::value& member : members->get_array()) {
    if (!member.is_object()) return fail(ErrorCode::corrupt, "the member named no members");
    const boost::json::object& one = member.get_object();
    MemberConfig seed;
    TRY(seed.id.value, required_number(one, "id", UINT32_MAX - 1));
    TRY(const uint32_t port, required_number(one, "rpc", UINT16_MAX));
    TRY(seed.place, place_at(one));
    seed.name = text_member(one, "name");
    seed.address = text_member(one, "address");
    seed.rpc_port = static_cast<uint16_t>(port);
    config.seeds.push_back(std::move(seed));
  }
  const uint32_t taken = config.place.is_witness ? 1 : required_number(said, "cores", cores_max).value_or(1);
  config.cores = std::max(config.cores, taken);
  std::ranges::move(members_of_new_machine(config, taken), std::back_inserter(config.seeds));
  std::ranges::sort(config.seeds, {}, &MemberConfig::id);
  return check_node_config(config);
}

/// The settings, and with TLS the certificate. They are in the folder afterwards.
Status fetch_settings(Joining& joining) {
  TRY(boost::json::object body, credentials(joining));
  body["cores"] = joining.config.cores;
  const std::string key_path = joining.folder + "/node.key";
  if (!joining.plain()) {
    if (!file_exists(key_path)) TRY_STATUS(write_file(key_path, make_private_key()));
    TRY(const std::string key, read_file(key_path));
    TRY(const std::string request, make_certificate_request(key, joining.config.name));
    body["request"] = request;
    boost::json::array names(joining.options.tls_names.begin(), joining.options.tls_names.end());
    if (const std::string host = host_name(); is_host_name(host)) names.emplace_back(host);
    body["names"] = std::move(names);
  }
  TRY(const boost::json::object said, ask_member(joining, joining.network(), HttpMethod::post, "/join/settings",
                                                 boost::json::serialize(body), join_begin_limit));
  const auto before = load_node_config(joining.folder);
  TRY_STATUS(take_settings(joining, said));
  NodeConfig& config = joining.config;
  if (before) {
    config.memory_mib = before->memory_mib;
    config.log_level = before->log_level;
  }
  if (file_exists(joining.folder + "/data") && (!before || before->id != config.id))
    return fail(ErrorCode::already_exists, "{} holds the data of a node that is no member any more: delete it first",
                joining.folder);
  if (!joining.plain()) {
    const boost::json::value* certificate = said.if_contains("certificate");
    if (!certificate || !certificate->is_string()) return fail(ErrorCode::corrupt, "the member gave no certificate");
    TRY_STATUS(write_file(joining.folder + "/node.pem", std::string(certificate->get_string())));
    config.tls = {.certificate = "node.pem", .key = "node.key", .ca = "", .client = "off", .nodes = "ca.pem"};
    TRY([[maybe_unused]] const auto usable, nodes_tls(joining.core, config));
    TRY(const std::string authority, read_file(joining.folder + "/ca.pem"));
    TRY_STATUS(write_file(joining.folder + "/../ca.pem", authority));
  }
  TRY_STATUS(check_exposure(config));
  if (!running_process(config)) TRY_STATUS(check_ports_free(joining.core, config));
  return save_node_config(config);
}

Status begin_joining(Joining& joining) {
  TRY_STATUS(check_port_between_nodes(joining));
  const NodeConfig& config = joining.config;
  TRY(boost::json::object body, credentials(joining));
  body["node"] = introduction(config);
  body["lose_data"] = joining.options.lose_data;
  body["any_id"] = true;
  if (const auto free = free_space_of(joining.folder)) body["free_bytes"] = *free;
  TRY(const auto begun, ask_member(joining, joining.network(), HttpMethod::post, "/join/begin",
                                   boost::json::serialize(body), join_begin_limit));
  // A machine that joins at the same time has taken the id, and this one has got another.
  const bool has_other_id = begun.contains("id") && integer_member(begun, "id") != config.id.value;
  return has_other_id ? fetch_settings(joining) : Status();
}

/// Starts its process, or waits for one that an earlier attempt started: without it that one may end when it serves.
Result<ProcessName> have_it_serve(const std::string& data, NodeConfig config) {
  Result<ProcessName> process =
      fail(ErrorCode::timeout, "{} runs but does not serve: see {}", config.name, log_path(config));
  const auto outcome = look_until(serve_limit, [&]() -> std::optional<Status> {
    const auto running = running_process(config);
    if (!running) {
      process = launch_and_wait(config);
      return Status();
    }
    const auto answers = ask_status(data);
    if (!answers) return fail(answers.error());
    if (std::ranges::none_of(*answers, [](const NodeAnswer& answer) { return answer.status.has_value(); }))
      return std::nullopt;
    process = *running;
    return Status();
  });
  if (outcome) TRY_STATUS(*outcome);
  return process;
}

/// Names the folder and the node. Nothing is written yet.
Status begin_here(Joining& joining) {
  const JoinOptions& options = joining.options;
  TRY(joining.member, parse_member(options.member));
  TRY(joining.token, read_token(options.token_file));
  NodeConfig& config = joining.config;
  TRY(config.address, options.address.empty() ? own_address(joining) : address_of_host(options.address));
  if (!is_loopback(joining.member.host) && !joining.plain()) TRY_STATUS(check_reachable_address(config.address));
  config.name = options.name.empty() ? node_name_of_address(config.address) : options.name;
  if (options.name.empty() && config.name == options.replace) config.name += "-new";
  if (options.tls_names.size() > tls_names_max || !std::ranges::all_of(options.tls_names, is_host_name))
    return fail(ErrorCode::invalid_argument, "--tls-name takes up to {} host names, and no IP address", tls_names_max);
  if (joining.plain() && !options.tls_names.empty())
    return fail(ErrorCode::invalid_argument, "--tls-name needs a cluster with TLS");
  config.cores = options.cores.value_or(1);
  NodeConfig check = config;
  check.id = NodeId{1};
  check.seeds = {{check.id, check.name, check.address, check.rpc_port, check.place}};
  TRY_STATUS(check_node_config(check));
  if (joining.plain() && !is_loopback(config.address))
    return fail(ErrorCode::invalid_argument,
                "this token is of a cluster without TLS, so that {} must be a loopback address", config.address);
  return prepare_folder(joining);
}

}  // namespace

void add_join_options(CLI::App& command, JoinOptions& join) {
  CLI::Option* joins =
      command.add_option("--join", join.member, "Join the cluster of the node at HOST[:PORT], where its HTTP listens");
  command.add_option("--token", join.token_file, "The file with the output of asterism node token there; - reads it");
  command.add_option("--name", join.name, "The name of the new node (made of its address)");
  command.add_option("--address", join.address, "Where it listens (from where this machine reaches the other one)");
  command.add_option("--datacenter", join.datacenter, "Where it stands (where the other one does)");
  command.add_option("--rack", join.rack, "In which rack it stands (in that of the other one)");
  command.add_option("--tls-name", join.tls_names, "More host names for its certificate")->delimiter(',');
  add_cores_option(command, join.cores, "How many cores it uses, or all; can be raised later (1, or as before)");
  command.add_flag("--witness", join.witness, "Join without data, in a third place; the cluster is then stretched")
      ->needs(joins)
      ->excludes("--cores");
  CLI::Option* replace =
      command.add_option("--replace", join.replace, "Take the place of this dead node, such as n2")->needs(joins);
  command.add_flag("--lose-data", join.lose_data, "Go on although only the dead node has some data")->needs(replace);
}

std::string node_name_of_address(std::string address) {
  std::ranges::replace_if(address, [](char c) { return c == '.' || c == ':'; }, '-');
  return "n" + address;
}

Status join_cluster(const JoinOptions& options) {
  Joining joining(options);
  TRY_STATUS(begin_here(joining));
  TRY_STATUS(authenticate_member(joining));
  TRY_STATUS(make_folders(joining.folder));
  TRY(const FileLock alone, FileLock::acquire(joining.folder + "/joining.lock"));
  // Its process is started when the cluster has begun to take it, and has the certificate of then.
  const auto before = load_node_config(joining.folder);
  const bool started = before && running_process(*before);
  if (started) joining.config = *before;
  Status begun;
  for (int tries = 0; tries < begin_tries && !started; ++tries) {
    const NodeId refused_id = joining.config.id;
    TRY_STATUS(fetch_settings(joining));
    if (joining.config.id == refused_id && !joining.known) break;
    begun = joining.known ? Status() : begin_joining(joining);
    // The id may have been taken meanwhile.
    if (begun || begun.error().code != ErrorCode::already_exists) break;
  }
  TRY_STATUS(begun);
  const NodeConfig& config = joining.config;
  auto process = have_it_serve(options.data, config);
  if (!process)
    return fail(process.error().code,
                "{}\n  Try again, or turn the change back with asterism node cancel {} on a machine of the cluster",
                process.error().message, config.name);
  TRY_STATUS(wait_until_member(options.data, config.name, options.json));
  TRY_STATUS(remove_file(joining.claim_path()));
  if (!options.json && !options.replace.empty())
    print_line(fmt::format("{} has taken the place of {}", config.name, options.replace));
  if (options.json)
    print_line(node_json(config, process->pid));
  else if (config.place.is_witness)
    print_line(fmt::format("{} is the witness of {}, as process {}", config.name, config.cluster_name, process->pid));
  else
    print_line(fmt::format("{} is a member of {} and serves CQL on {} as process {}", config.name, config.cluster_name,
                           config.cql().to_string(), process->pid));
  return {};
}

}  // namespace asterism
