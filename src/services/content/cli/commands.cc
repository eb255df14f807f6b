// asterism ipfs: its subcommands and their options.
#include "services/content/cli/commands.h"

#include <CLI/CLI.hpp>

#include "engine/runtime/real/process.h"
#include "front/command/command_neighbours.h"
#include "front/command/run_task.h"
#include "services/content/cli/ipfs_run.h"
#include "services/content/ipld/cid.h"

namespace asterism {

namespace {

/// One subcommand, while its options are declared.
class IpfsCommand {
 public:
  IpfsCommand(CLI::App& parent, Chosen& chosen, const char* name, const char* help, Task<Status> (IpfsRun::*run)())
      : app_(parent.add_subcommand(name, help)->footer("")) {
    add_data_option(*app_, options_->data);
    if (run != &IpfsRun::cat && run != &IpfsRun::export_car)
      app_->add_flag("--json", options_->json, "Print lines of JSON");
    when_chosen(*app_, chosen, [options = options_, run]() -> Status {
      RealCore core;
      TRY(IpfsClient client, IpfsClient::open(core, options->data, options->user));
      IpfsRun running(core.clock(), client, *options);
      return run_task(core, (running.*run)()).value_or(Status());
    });
  }

  /// `most`: -1 for any number.
  IpfsCommand& operands(const char* name, const char* help, int least = 1, int most = 1) {
    CLI::Option* option = app_->add_option(name, options_->operands, help)->required(least > 0)->expected(least, most);
    option->allow_extra_args(least != 1 || most != 1);
    return *this;
  }
  /// An option that the node gets under its last name, or under `as`.
  IpfsCommand& passed(const std::string& names, const char* help, const char* as = nullptr) {
    app_->add_option(names, options_->passed[as ? as : names.substr(names.rfind("--") + 2)], help);
    return *this;
  }
  IpfsCommand& passed_flag(const char* names, const char* help, const char* as) {
    app_->add_flag_callback(names, [options = options_, as] { options->passed[as] = "true"; }, help);
    return *this;
  }
  IpfsCommand& flag(const char* names, bool IpfsOptions::* member, const char* help) {
    app_->add_flag(names, (*options_).*member, help);
    return *this;
  }
  IpfsCommand& output(const char* help) {
    app_->add_option("-o,--output", options_->output, help);
    return *this;
  }
  IpfsCommand& uses_cluster_files() {
    options_->user = environment("HADOOP_USER_NAME").value_or(environment("USER").value_or("root"));
    app_->add_option("--user", options_->user, "In whose name files of the cluster are used")->capture_default_str();
    return *this;
  }
  IpfsCommand& imports() {
    return uses_cluster_files()
        .flag("-Q,--quieter", &IpfsOptions::quiet, "Print only the CID of the whole")
        .passed("--profile", "unixfs-v0-2015, which is Kubo's default, or unixfs-v1-2025")
        .passed("--cid-version", "0 or 1")
        .passed("-s,--chunker", "size-BYTES");
  }

 private:
  CLI::App* app_;
  std::shared_ptr<IpfsOptions> options_ = std::make_shared<IpfsOptions>();
};

IpfsCommand add_ipfs_command(CLI::App& parent, Chosen& chosen, const char* name, const char* help,
                             Task<Status> (IpfsRun::*run)()) {
  return {parent, chosen, name, help, run};
}

CLI::App& add_ipfs_group(CLI::App& ipfs, const char* name, const char* help) {
  return *ipfs.add_subcommand(name, help)->require_subcommand(1);
}

constexpr const char* ipfs_path_help = "CID/PATH, /ipns/NAME/PATH, or a path in a version, such as /site~1/index.html";
constexpr const char* ipfs_revision_help =
    "A committed path, or a version's CID; ~N behind it goes back N versions, and /PATH names one entry";

void add_ipfs_transfers(CLI::App& ipfs, Chosen& chosen) {
  add_ipfs_command(ipfs, chosen, "add", "Publish files, pin them, and print their CIDs", &IpfsRun::add)
      .operands("path", "Files of this machine; - is standard input", 1, -1)
      .flag("-r,--recursive", &IpfsOptions::recursive, "Take directories")
      .flag("--cluster", &IpfsOptions::from_cluster, "The paths are those of the cluster's files, which are not copied")
      .flag("-H,--hidden", &IpfsOptions::hidden, "Also take names that begin with a dot")
      .passed_flag("--private", "With --cluster: also entries whose mode keeps others from reading them", "private")
      .passed("--pin-name", "The name of the pin")
      .passed_flag("-w,--wrap-with-directory", "Put the files into one directory", "wrap-with-directory")
      .passed_flag("-n,--only-hash", "Store nothing", "only-hash")
      .imports();
  add_ipfs_command(ipfs, chosen, "cat", "Print a file", &IpfsRun::cat).operands("path", ipfs_path_help, 1, -1);
  add_ipfs_command(ipfs, chosen, "get", "Save a file or a directory on this machine", &IpfsRun::get)
      .operands("path", ipfs_path_help)
      .output("Where; it must not exist (the path's last name)");
  add_ipfs_command(ipfs, chosen, "ls", "List a directory", &IpfsRun::list).operands("path", ipfs_path_help);
  add_ipfs_command(ipfs, chosen, "import-kubo", "Take over the keys, names, pins and files of a Kubo that runs",
                   &IpfsRun::move_kubo_in)
      .operands("folder", "Its repository, such as ~/.ipfs")
      .uses_cluster_files();
  CLI::App& dag = add_ipfs_group(ipfs, "dag", "Move blocks as CAR files");
  add_ipfs_command(dag, chosen, "import", "Store the blocks of CAR files, and pin their roots", &IpfsRun::import_car)
      .operands("file", "CAR files; - is standard input", 1, -1);
  add_ipfs_command(dag, chosen, "export", "Print all blocks of a DAG as a CAR file", &IpfsRun::export_car)
      .operands("path", ipfs_path_help);
}

void add_ipfs_versions(CLI::App& ipfs, Chosen& chosen) {
  add_ipfs_command(ipfs, chosen, "commit", "Publish a directory of the cluster as its next version", &IpfsRun::commit)
      .operands("path", "A directory or a file of the cluster")
      .passed_flag("-H,--hidden", "Also publish names that begin with a dot", "hidden")
      .passed_flag("--private", "Also publish entries whose mode keeps others from reading them", "private")
      .passed("-m,--message", "What has changed")
      .passed("-k,--key", "The key whose name follows the versions (the path)")
      .imports();
  add_ipfs_command(ipfs, chosen, "log", "List the versions, latest first", &IpfsRun::log)
      .operands("revision", ipfs_revision_help)
      .passed("-n,--max-count", "At most so many", "max");
  add_ipfs_command(ipfs, chosen, "diff", "List what differs between two versions, or from the parent", &IpfsRun::diff)
      .operands("revision", ipfs_revision_help, 1, 2)
      .flag("-p,--patch", &IpfsOptions::patch, "Also print the lines of texts that differ");
  add_ipfs_command(ipfs, chosen, "status", "List what has changed since the latest version", &IpfsRun::status)
      .operands("path", "A directory or a file of the cluster")
      .passed("-k,--key", "The key or revision to compare with (the path)")
      .uses_cluster_files();
  add_ipfs_command(ipfs, chosen, "prune", "Drop all but the latest versions", &IpfsRun::prune)
      .operands("path", "A committed path, or its key")
      .passed("--keep", "How many versions stay; they get new CIDs");
  add_ipfs_command(ipfs, chosen, "checkout", "Write a version, or any CID, into the cluster's files",
                   &IpfsRun::checkout)
      .operands("revision-and-path", "A revision as for log, or /ipfs/CID; then a path of the cluster", 2, 2)
      .passed_flag("-f,--force", "Replace or remove all that differs at the path", "replace")
      .passed_flag("--hidden", "Also remove names that begin with a dot and that commits have left out", "hidden")
      .uses_cluster_files();
}

void add_ipfs_pins_and_names(CLI::App& ipfs, Chosen& chosen) {
  CLI::App& pin = add_ipfs_group(ipfs, "pin", "Choose what is kept");
  add_ipfs_command(pin, chosen, "add", "Keep a DAG, and fetch what is missing of it from peers", &IpfsRun::add_pins)
      .operands("path", ipfs_path_help, 1, -1)
      .passed("-n,--name", "The name of the pin");
  add_ipfs_command(pin, chosen, "rm", "Let a DAG be collected", &IpfsRun::remove_pins)
      .operands("path", ipfs_path_help, 1, -1);
  add_ipfs_command(pin, chosen, "ls", "List the pins", &IpfsRun::list_pins);
  add_ipfs_command(ipfs, chosen, "gc", "Remove now all blocks that no pin needs", &IpfsRun::collect_garbage);

  CLI::App& name = add_ipfs_group(ipfs, "name", "Names of IPNS, which can follow changing content");
  add_ipfs_command(name, chosen, "publish", "Make a key's name lead to a path", &IpfsRun::publish)
      .operands("path", ipfs_path_help)
      .passed("-k,--key", "The key (self)")
      .passed("--ttl", "How long clients may cache the name (5m)");
  add_ipfs_command(name, chosen, "resolve", "Print where a name leads", &IpfsRun::resolve)
      .operands("name", "k51… or a DNSLink name (that of the key self)", 0);
  add_ipfs_command(name, chosen, "ls", "List the names, their keys, and where they lead", &IpfsRun::list_names);
  CLI::App& key = add_ipfs_group(ipfs, "key", "Keys, each of which signs one name");
  add_ipfs_command(key, chosen, "gen", "Generate a key, and print its name", &IpfsRun::generate_key)
      .operands("key", "What you call it");
  add_ipfs_command(key, chosen, "ls", "The same as name ls", &IpfsRun::list_names);
  add_ipfs_command(key, chosen, "rm", "Remove a key for good", &IpfsRun::remove_key)
      .operands("key", "What you call it");
}

void add_ipfs_peers(CLI::App& ipfs, Chosen& chosen) {
  constexpr const char* address_help = "/ip4/ADDRESS/tcp/PORT/p2p/ID";
  add_ipfs_command(ipfs, chosen, "id", "Print a node's address, for peers to connect to", &IpfsRun::show_id);
  CLI::App& swarm = add_ipfs_group(ipfs, "swarm", "Peers such as Kubo and Helia");
  add_ipfs_command(swarm, chosen, "connect", "Connect the nodes to a peer", &IpfsRun::connect)
      .operands("address", address_help);
  add_ipfs_command(swarm, chosen, "disconnect", "Disconnect them", &IpfsRun::disconnect)
      .operands("address", address_help);
  add_ipfs_command(swarm, chosen, "peers", "List the connected peers", &IpfsRun::list_peers);
}

}  // namespace

static Result<std::optional<Bytes>> sha256_of_cid(const std::string& text) {
  constexpr size_t sha256_bytes = 32;
  const auto cid = content::Cid::parse(text.starts_with("/ipfs/") ? text.substr(6) : text);
  if (!cid) return std::nullopt;
  if (cid->hash.function != content::hash_function::sha2_256 || cid->hash.digest.size() != sha256_bytes)
    return fail(ErrorCode::unsupported, "{} has another hash than SHA-256", text);
  return cid->hash.digest;
}

void add_content_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  command_neighbours().hash_of_address = sha256_of_cid;
  demo.push_back(content_demo);
  CLI::App& ipfs = add_ipfs_group(app, "ipfs", "Publish files by their hash, and keep their versions");
  ipfs.footer(
      "Whoever knows a CID can read its content from the gateway and from the nodes as peers.\n\n"
      "  asterism ipfs add -r photos\n"
      "  asterism ipfs commit /site -m 'First version'\n"
      "  asterism ipfs log /site\n"
      "  asterism ipfs checkout /site~1 /site -f");
  add_ipfs_transfers(ipfs, chosen);
  add_ipfs_versions(ipfs, chosen);
  add_ipfs_pins_and_names(ipfs, chosen);
  add_ipfs_peers(ipfs, chosen);
}

}  // namespace asterism
