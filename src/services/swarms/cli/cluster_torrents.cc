#include "services/swarms/cli/cluster_torrents.h"

#include <boost/json/serialize.hpp>

#include "engine/base/base64.h"
#include "engine/runtime/real/secret.h"
#include "front/command/ask_nodes.h"
#include "front/command/look_until.h"
#include "front/command/output.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "services/swarms/cli/fetch_report.h"

namespace asterism {

namespace {

namespace json = boost::json;

constexpr Duration for_ever = 24h * 365;
constexpr size_t sent_metainfo_bytes_max = 700 << 10, member_key_bytes = 16;

class SwarmsClient {
 public:
  explicit SwarmsClient(const TorrentArguments& arguments)
      : user_(arguments.user),
        routes_(RouteClient::open(
            core_, arguments.data,
            {.absent = "the nodes serve no swarms: start them with asterism up --services swarms,files. Beyond "
                       "loopback they need tracker_address and torrent_address in node.toml",
             .stopped = "no node answers: start the cluster with asterism up",
             .first_answer_counts = true,
             .tells_status = true})) {}

  /// Every route may be repeated: the catalog has one entry for a hash, and one member for a name.
  Result<json::object> ask(const std::string& name, json::object body, Duration limit = 30s) {
    if (!routes_) return fail(routes_.error());
    body["user"] = user_;
    return *run_task(
        core_, routes_->call({.path = "/swarms/" + name, .body = std::move(body), .repeatable = true, .limit = limit}));
  }
  Instant now() { return core_.executor().now(); }

 private:
  RealCore core_;
  std::string user_;
  Result<RouteClient> routes_;
};

json::array json_texts(const std::vector<std::string>& texts) { return json::array(texts.begin(), texts.end()); }

Result<swarms::Metainfo> metainfo_in(const json::object& described) {
  Bytes file;
  if (!from_base64(text_member(described, "metainfo"), file, 2 * swarms::Metainfo::bytes_max))
    return fail(ErrorCode::corrupt, "the node's answer has no torrent");
  return swarms::parse_metainfo(file, true);
}

Status announce_described(const TorrentArguments& arguments, const json::object& described) {
  TRY(const swarms::Metainfo metainfo, metainfo_in(described));
  return announce_torrent(arguments, metainfo);
}

std::string path_of_torrent(const json::object& torrent) {
  const std::string folder = exact_text_member(torrent, "folder");
  return (folder == "/" ? "" : folder) + "/" + exact_text_member(torrent, "name");
}

void print_torrent_row(const json::object& torrent) {
  const int64_t bytes = integer_member(torrent, "bytes");
  print_line(fmt::format(
      "{:8}  {:8}  {:>4}%  {:>10}  {:>5}  {:>12}  {:>12}  {}", text_member(torrent, "hash").substr(0, 8),
      text_member(torrent, "state"), bytes > 0 ? integer_member(torrent, "done") * 100 / bytes : 0, byte_words(bytes),
      integer_member(torrent, "connections"), byte_words(integer_member(torrent, "upload_rate")) + "/s",
      byte_words(integer_member(torrent, "download_rate")) + "/s", printable(path_of_torrent(torrent))));
  if (const std::string problem = text_member(torrent, "problem"); !problem.empty())
    print_line("          " + coloured(problem, Colour::red));
  for (const json::value& each : array_member(torrent, "peers")) {
    const json::object& peer = each.as_object();
    print_line(fmt::format("          {} - {} ({}, {}): {}", text_member(peer, "node"), text_member(peer, "address"),
                           text_member(peer, "client"), text_member(peer, "transport"),
                           plural(integer_member(peer, "pieces"), "piece")));
  }
}

Status wait_for_fetch(const TorrentArguments& arguments, SwarmsClient& client, const std::string& hash) {
  ProgressBar bar(!arguments.json);
  FetchReport report(bar, client.now());
  const auto look = [&]() -> std::optional<Status> {
    const auto listed = client.ask("list", {{"torrent", hash}}, std::clamp<Duration>(arguments.time_limit(), 3s, 30s));
    if (!listed && listed.error().code != ErrorCode::unavailable) return fail(listed.error());
    if (!listed) report.show({{"state", "waiting"}, {"problem", listed.error().message}}, client.now());
    if (!listed || array_member(*listed, "torrents").empty()) return std::nullopt;
    const json::object& torrent = array_member(*listed, "torrents")[0].as_object();
    const std::string state = text_member(torrent, "state");
    if (state == "failed") return fail(ErrorCode::io, "{}", text_member(torrent, "problem"));
    report.show(torrent, client.now());
    if (state != "seeding") return std::nullopt;
    bar.clear();
    print_fetched(arguments, hash, path_of_torrent(torrent), integer_member(torrent, "bytes"));
    return Status();
  };
  if (const std::optional<Status> ended = look_until(arguments.time_limit(), look)) return *ended;
  return fail(report.timed_out(arguments.time_limit(), "the cluster goes on until asterism torrent stop " + hash));
}

void add_rate_limits(const TorrentArguments& arguments, json::object& body) {
  if (arguments.upload_rate) body["upload_rate"] = *arguments.upload_rate;
  if (arguments.download_rate) body["download_rate"] = *arguments.download_rate;
}

}  // namespace

Status make_cluster_torrent(const TorrentArguments& arguments, bool seeds) {
  SwarmsClient client(arguments);
  const swarms::MakeOptions& make = arguments.make;
  json::object body{{"path", arguments.subject},
                    {"format", make.format},
                    {"piece_bytes", make.piece_bytes},
                    {"private", make.is_private},
                    {"web_seeds", json_texts(make.web_seeds)},
                    {"seed", seeds}};
  add_rate_limits(arguments, body);
  if (arguments.no_tracker || !make.trackers.empty()) body["trackers"] = json_texts(make.trackers);
  TRY(const json::object begun, client.ask("make", std::move(body)));
  ProgressBar bar(!arguments.json);
  return look_until(for_ever,
                    [&]() -> std::optional<Status> {
                      const auto state = client.ask("making", begun);
                      if (state && !state->contains("magnet")) {
                        show_hashing(bar, {static_cast<uint64_t>(integer_member(*state, "hashed")),
                                           static_cast<uint64_t>(integer_member(*state, "bytes"))});
                        return std::nullopt;
                      }
                      bar.clear();
                      return state ? announce_described(arguments, *state) : fail(state.error());
                    })
      .value_or(fail(ErrorCode::timeout, "the torrent was not made"));
}

Status get_cluster_torrent(const TorrentArguments& arguments, const swarms::Magnet& link,
                           const swarms::Metainfo* metainfo) {
  SwarmsClient client(arguments);
  json::object body{{"into", arguments.into}, {"only", json_texts(arguments.only)}, {"magnet", link.to_string()}};
  add_rate_limits(arguments, body);
  if (arguments.repair) body["repair"] = true;
  // A larger file does not fit into a request: the nodes fetch it from peers.
  if (const Bytes file = metainfo != nullptr ? metainfo->encode() : ""; file.size() <= sent_metainfo_bytes_max) {
    if (!file.empty()) body["metainfo"] = to_base64(file);
  } else if (metainfo->is_private) {
    return fail(ErrorCode::too_large, "the cluster takes private .torrent files of up to 700 KiB");
  }
  TRY(const json::object added, client.ask("get", std::move(body)));
  const std::string hash = text_member(added, "hash");
  if (arguments.detach) {
    print_line(arguments.json ? json::serialize(added) : hash);
    return {};
  }
  return wait_for_fetch(arguments, client, hash);
}

Status list_torrents(const TorrentArguments& arguments) {
  SwarmsClient client(arguments);
  json::object body;
  if (!arguments.subject.empty()) body["torrent"] = arguments.subject;
  TRY(const json::object listed, client.ask("list", std::move(body)));
  if (arguments.json) {
    print_line(json::serialize(listed));
  } else if (array_member(listed, "torrents").empty()) {
    print_line(as_typed("The cluster has no torrents: asterism torrent seed PATH makes one."));
  } else {
    print_line(bold("hash      state      done        size  peers            up          down  path"));
    for (const json::value& torrent : array_member(listed, "torrents")) print_torrent_row(torrent.as_object());
  }
  return {};
}

Status show_cluster_torrent(const TorrentArguments& arguments) {
  SwarmsClient client(arguments);
  json::object body{{"torrent", arguments.subject}};
  if (!arguments.member.empty()) body["member"] = arguments.member;
  TRY(const json::object described, client.ask("show", std::move(body)));
  TRY(const swarms::Metainfo metainfo, metainfo_in(described));
  return print_torrent(arguments, metainfo);
}

Status stop_torrent(const TorrentArguments& arguments) {
  SwarmsClient client(arguments);
  TRY(const json::object stopped, client.ask("stop", {{"torrent", arguments.subject}}));
  print_line(arguments.json ? json::serialize(stopped) : text_member(stopped, "hash") + " is stopped; its files stay");
  return {};
}

Status change_tracker(const TorrentArguments& arguments, const std::string& action) {
  SwarmsClient client(arguments);
  json::object body;
  if (!action.empty()) body[action] = arguments.subject;
  if (action == "add") body["key"] = to_hex(secret_bytes(member_key_bytes));
  TRY(const json::object state, client.ask("members", std::move(body)));
  if (arguments.json) {
    print_line(json::serialize(state));
    return {};
  }
  for (const json::value& each : array_member(state, "members")) {
    const json::object& member = each.as_object();
    const int64_t sent = integer_member(member, "uploaded"), received = integer_member(member, "downloaded");
    if (action == "add" && text_member(member, "name") == arguments.subject)
      for (const json::value& url : array_member(member, "announce")) print_line(printable(url.as_string()));
    if (action.empty())
      print_line(fmt::format(
          "{}: {} up, {} down, ratio {}", text_member(member, "name"), byte_words(sent), byte_words(received),
          received > 0 ? fmt::format("{:.2f}", static_cast<double>(sent) / static_cast<double>(received)) : "-"));
  }
  for (const json::value& hash : array_member(state, "allowed"))
    if (action.empty()) print_line("allowed: " + printable(hash.as_string()));
  return {};
}

}  // namespace asterism
