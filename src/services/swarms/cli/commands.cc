#include "services/swarms/cli/commands.h"

#include <CLI/CLI.hpp>

#include "engine/runtime/real/file_kind.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "front/command/output.h"
#include "services/swarms/cli/cluster_torrents.h"
#include "services/swarms/cli/local_peer.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism {

namespace {

using SharedArguments = std::shared_ptr<TorrentArguments>;

constexpr int timed_out_exit_code = 3;

std::string last_name_of(const std::string& path) {
  const std::string trimmed = path.substr(0, path.find_last_not_of('/') + 1);
  return trimmed.substr(trimmed.rfind('/') + 1);
}

/// An absolute path is the cluster's if the cluster has it. A cluster that does not answer is not passed over.
Status make_torrent_of(TorrentArguments arguments, bool seeds) {
  // The torrent and its file get the folder's real name.
  const std::string name = last_name_of(arguments.subject);
  if ((name == "." || name == "..") && (arguments.local || !arguments.subject.starts_with('/'))) {
    TRY(arguments.subject, resolved_path(arguments.subject));
    arguments.local = true;
  }
  if (!seeds && arguments.output.empty()) arguments.output = last_name_of(arguments.subject) + ".torrent";
  if (!arguments.local && arguments.subject.starts_with('/') && arguments.listen.empty() &&
      arguments.dht_bootstrap.empty()) {
    Status made = make_cluster_torrent(arguments, seeds);
    if (made || made.error().code != ErrorCode::not_found || !file_exists(arguments.subject)) return made;
  }
  return make_local_torrent(std::move(arguments), seeds);
}

Result<swarms::Metainfo> read_torrent_file(const std::string& path) {
  if (!leads_to_regular_file(path))
    return fail(ErrorCode::not_found,
                "{} is no regular file: give a .torrent file of this machine, or a link like magnet:?xt=urn:btih:HASH",
                path);
  TRY(const Bytes file, read_file(path, swarms::Metainfo::bytes_max));
  return swarms::parse_metainfo(file);
}

Status add_given_peers(const TorrentArguments& arguments, swarms::Magnet& link) {
  for (const std::string& peer : arguments.peers) {
    const auto address = swarms::parse_host_and_port(peer);
    if (!address) return fail(ErrorCode::invalid_argument, "--peer takes an address and a port, as in 192.0.2.1:6889");
    link.peers.insert(link.peers.begin(), *address);
  }
  return {};
}

Status get_torrent(const TorrentArguments& arguments) {
  swarms::Magnet link;
  std::shared_ptr<const swarms::Metainfo> metainfo;
  if (arguments.subject.starts_with("magnet:")) {
    TRY(link, swarms::parse_magnet(arguments.subject));
  } else {
    TRY(swarms::Metainfo parsed, read_torrent_file(arguments.subject));
    metainfo = std::make_shared<const swarms::Metainfo>(std::move(parsed));
    link = metainfo->link;
  }
  TRY_STATUS(add_given_peers(arguments, link));
  if (arguments.into.empty()) return get_local_torrent(arguments, std::move(link), std::move(metainfo));
  return get_cluster_torrent(arguments, link, metainfo.get());
}

/// Shows a .torrent file, a torrent of the cluster, or else a link whose metainfo peers have.
Status show_torrent(const TorrentArguments& arguments) {
  // Only the cluster knows its members' keys.
  if (!arguments.member.empty()) return show_cluster_torrent(arguments);
  if (arguments.subject.starts_with("magnet:")) {
    TRY(swarms::Magnet link, swarms::parse_magnet(arguments.subject));
    TRY_STATUS(add_given_peers(arguments, link));
    Status shown = show_cluster_torrent(arguments);
    // already_exists is about --output.
    if (shown || shown.error().code == ErrorCode::already_exists) return shown;
    return show_linked_torrent(arguments, std::move(link));
  }
  const auto metainfo = read_torrent_file(arguments.subject);
  if (metainfo) return print_torrent(arguments, *metainfo);
  // Any other local file may just have the name of a torrent of the cluster.
  if (arguments.subject.ends_with(".torrent") && file_exists(arguments.subject)) return fail(metainfo.error());
  return show_cluster_torrent(arguments);
}

/// Adds a subcommand with the options that all have. Errors may hold names from a torrent, and are made printable.
CLI::App& add_torrent_command(CLI::App& parent, Chosen& chosen, const SharedArguments& arguments, const char* name,
                              const char* help, std::function<Status(const TorrentArguments&)> run) {
  CLI::App& command = *parent.add_subcommand(name, help);
  add_data_option(command, arguments->data);
  command.add_flag("--json", arguments->json, "Print one line of JSON");
  command.callback([&chosen, arguments, work = std::move(run)] {
    chosen = [arguments, work] {
      const Status done = work(*arguments);
      if (done) return 0;
      print_error(printable(done.error().message));
      return arguments->timeout_seconds != 0 && done.error().code == ErrorCode::timeout ? timed_out_exit_code : 1;
    };
  });
  return command;
}

void add_size_option(CLI::App& command, const char* name, auto& bytes, const char* help) {
  command.add_option(name, bytes, help)->transform(CLI::AsSizeValue(false).description(""))->type_name("SIZE");
}

void add_source_options(CLI::App& command, TorrentArguments& arguments) {
  const std::map<std::string, uint32_t> units{{"s", 1}, {"m", 60}, {"h", 3600}};
  command.add_option("--peer", arguments.peers, "A peer to connect to, as ADDRESS:PORT")->allow_extra_args(false);
  command
      .add_option("--timeout", arguments.timeout_seconds, "Give up after this time, as 90s or 10m, with exit code 3")
      ->transform(CLI::AsNumberWithUnit(units).description(""))
      ->type_name("TIME");
}

CLI::Option* add_dht_option(CLI::App& command, TorrentArguments& arguments) {
  return command.add_option("--dht-bootstrap", arguments.dht_bootstrap,
                            "For local files: nodes of a DHT, as ADDRESS:PORT,… (the cluster's)");
}

/// Returns the options that only a peer on this machine has.
std::vector<CLI::Option*> add_peer_options(CLI::App& command, TorrentArguments& arguments) {
  add_size_option(command, "--upload-limit", arguments.upload_rate,
                  "Bytes a second that each peer of ours sends, as 2M; 0 lifts the limit");
  return {
      command.add_option("--listen", arguments.listen,
                         "For local files: where peers connect (127.0.0.1:0; 0.0.0.0:0 for a get from other machines)"),
      add_dht_option(command, arguments)};
}

void add_make_options(CLI::App& command, TorrentArguments& arguments) {
  swarms::MakeOptions& make = arguments.make;
  command.add_option("path", arguments.subject, "A file or directory of the cluster, or else of this machine")
      ->required();
  command.add_flag("--local", arguments.local, "The path is this machine's, even if the cluster has it too");
  command.add_option("-o,--output", arguments.output, "Write the .torrent file here");
  command.add_option("--format", make.format, "v1, v2 or hybrid")->capture_default_str();
  add_size_option(command, "--piece-size", make.piece_bytes, "A power of two from 16K to 64M (by the size)");
  command.add_flag("--private", make.is_private, "Peers come from its trackers only");
  CLI::Option* trackers =
      command.add_option("-t,--tracker", make.trackers, "An announce URL (the cluster's)")->allow_extra_args(false);
  command.add_flag("--no-tracker", arguments.no_tracker, "Peers find one another by the DHT")->excludes(trackers);
  command.add_option("-w,--web-seed", make.web_seeds, "A URL that serves the same files")->allow_extra_args(false);
}

void add_get_command(CLI::App& parent, Chosen& chosen, const SharedArguments& arguments) {
  CLI::App& get = add_torrent_command(parent, chosen, arguments, "get",
                                      "Fetch a torrent into a local folder or into the cluster", get_torrent);
  get.add_option("torrent", arguments->subject, "A magnet link or a .torrent file")->required();
  CLI::Option* into =
      get.add_option("--into", arguments->into, "A directory of the cluster; the nodes fetch and then seed");
  get.add_option("-d,--dir", arguments->folder, "A folder of this machine (the present one)")->excludes(into);
  get.add_option("--only", arguments->only, "Fetch this file or directory of the torrent only")
      ->allow_extra_args(false);
  add_source_options(get, *arguments);
  get.add_flag("--repair", arguments->repair, "Overwrite what differs in files that are there already");
  add_size_option(get, "--download-limit", arguments->download_rate, "Bytes a second to fetch at most, as 2M");
  get.add_flag("--seed", arguments->keep_seeding, "For local files: seed afterwards, until Ctrl-C")->excludes(into);
  get.add_flag("--detach", arguments->detach, "Do not wait for the cluster's fetch")->needs(into);
  for (CLI::Option* local : add_peer_options(get, *arguments)) local->excludes(into);
}

void add_tracker_commands(CLI::App& parent, Chosen& chosen, const SharedArguments& arguments) {
  CLI::App& tracker = *parent.add_subcommand("tracker", "The members and the allow-list of a private tracker");
  tracker.require_subcommand(1);
  const auto add = [&](const char* name, const char* action, const char* help) -> CLI::App& {
    return add_torrent_command(tracker, chosen, arguments, name, help,
                               [action](const TorrentArguments& given) { return change_tracker(given, action); });
  };
  add("list", "", "List the members with their ratios, and the allowed torrents");
  add("add", "add", "Add a member, and print its announce URLs")
      .add_option("member", arguments->subject, "A name")
      ->required();
  add("remove", "remove", "Remove a member").add_option("member", arguments->subject, "Its name")->required();
  add("allow", "allow", "Allow a torrent that is not the cluster's")
      .add_option("torrent", arguments->subject, "Its hash or magnet link")
      ->required();
  add("disallow", "disallow", "Take a torrent from the allow-list")
      .add_option("torrent", arguments->subject, "Its hash or magnet link")
      ->required();
}

}  // namespace

void add_swarms_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(swarms_demo);
  const auto arguments = std::make_shared<TorrentArguments>();
  arguments->user = environment("HADOOP_USER_NAME").value_or(environment("USER").value_or("root"));
  CLI::App& torrent = *app.add_subcommand("torrent", "Seed and fetch files with BitTorrent");
  torrent.require_subcommand(1);
  torrent.footer(
      "Example:\n  asterism torrent seed /images/debian.iso\n  asterism torrent get 'magnet:?xt=urn:btih:…' --dir "
      "downloads");
  add_make_options(add_torrent_command(torrent, chosen, arguments, "create", "Write a .torrent file (NAME.torrent)",
                                       [](const TorrentArguments& given) { return make_torrent_of(given, false); }),
                   *arguments);
  CLI::App& seed = add_torrent_command(torrent, chosen, arguments, "seed", "Seed a path, and print its magnet link",
                                       [](const TorrentArguments& given) { return make_torrent_of(given, true); });
  add_make_options(seed, *arguments);
  add_peer_options(seed, *arguments);
  add_get_command(torrent, chosen, arguments);
  const char* const named = "Its name, hash (6 digits or more) or magnet link";
  add_torrent_command(torrent, chosen, arguments, "list", "List the cluster's torrents, or one with its peers",
                      list_torrents)
      .add_option("torrent", arguments->subject, named);
  CLI::App& show =
      add_torrent_command(torrent, chosen, arguments, "show", "Print a torrent's magnet link and files", show_torrent);
  show.add_option("torrent", arguments->subject, "A .torrent file, a magnet link, or a name or hash in the cluster")
      ->required();
  add_source_options(show, *arguments);
  add_dht_option(show, *arguments);
  show.add_option("-o,--output", arguments->output, "Write the .torrent file here");
  show.add_option("--member", arguments->member, "With this member's key in its announce URLs");
  add_torrent_command(torrent, chosen, arguments, "stop", "Stop seeding or fetching; the files stay", stop_torrent)
      .add_option("torrent", arguments->subject, named)
      ->required();
  add_tracker_commands(torrent, chosen, arguments);
}

}  // namespace asterism
