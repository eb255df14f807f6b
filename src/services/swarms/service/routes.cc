#include "services/swarms/service/routes.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/compute.h"
#include "services/swarms/cluster/cluster_store.h"
#include "services/swarms/defects.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

namespace json = boost::json;

constexpr Duration order_limit = 10s, nodes_limit = 2s;
constexpr size_t hash_prefix_min = 6, key_letters_min = 16, key_letters_max = 64;

struct SwarmRoutes::Order : JsonCall {
  std::string user() const { return sender ? sender->role() : text("user"); }
  bool may(Permission permission, const CatalogEntry& entry) const {
    return !sender || sender->role() == entry.owner || sender->may(permission, "torrents/" + to_hex(entry.id));
  }
  Status may_add() const {
    if (!sender || sender->may(Permission::create, "torrents")) return {};
    return fail(ErrorCode::unauthorized, "{} lacks the permission CREATE ON ALL TORRENTS", sender->role());
  }
};

static int swarm_status_of(const Error& error) {
  if (may_pass(error)) return 503;
  return error.code == ErrorCode::unauthorized ? 403 : 400;
}

/// Without a slash at its end, unless it is the root.
static Result<std::string> cluster_path(std::string path) {
  if (!path.starts_with('/')) return fail(ErrorCode::invalid_argument, "a path of the cluster begins with /");
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

static Status check_peer_port(const Catalog& catalog) {
  if (!catalog.nodes_with("torrent").empty()) return {};
  return fail(ErrorCode::unsupported,
              "no node serves BitTorrent peers: it needs torrent_port, and torrent_address beyond loopback");
}

/// Checks that a client with the link of a new seed can find the nodes. `own_tracker`: the link names the cluster's.
static Status check_link_is_usable(const Catalog& catalog, bool own_tracker) {
  TRY_STATUS(check_peer_port(catalog));
  if (own_tracker && catalog.nodes_with("tracker").empty())
    return fail(ErrorCode::unsupported,
                "no node serves the tracker, so no client would find the seeds: it needs tracker_port, and "
                "tracker_address beyond loopback. Or give --tracker URL, or --no-tracker for the DHT");
  for (const NodeInfo* node : catalog.nodes_with("torrent")) {
    const Address advertised = node->client_address("torrent");
    if (compact(advertised).empty() && is_loopback(node->host) && advertised.host != "localhost")
      return fail(
          ErrorCode::unsupported,
          "{} listens on loopback, and trackers cannot pass on the name {}: set torrent_address to an IP address",
          node->name, advertised.host);
  }
  return {};
}

static json::object describe(const Metainfo& metainfo) {
  json::array files;
  uint64_t bytes = 0;
  for (const TorrentFile& file : metainfo.files) {
    files.push_back({{"path", file.path}, {"bytes", file.bytes}});
    bytes += file.bytes;
  }
  return {{"hash", to_hex(metainfo.link.id())},  {"name", metainfo.link.name},
          {"magnet", metainfo.link.to_string()}, {"bytes", bytes},
          {"files", std::move(files)},           {"metainfo", to_base64(metainfo.encode())}};
}

/// `parts`: what the nodes that run it say of it.
static json::object merge_status(const CatalogEntry& entry, const Magnet& link,
                                 const std::vector<const json::object*>& parts) {
  json::object all{{"name", link.name}, {"state", "waiting"}, {"problem", ""}, {"bytes", 0},
                   {"done", 0},         {"pieces", 0},        {"map", ""}};
  const auto rank = [](const json::object* part) {
    return std::pair(part->at("state") == "failed", part->at("done").as_int64());
  };
  if (!parts.empty()) all = *std::ranges::max(parts, {}, rank);
  for (const char* name : {"uploaded", "downloaded", "upload_rate", "download_rate", "connections"}) {
    int64_t sum = 0;
    for (const json::object* part : parts) sum += part->at(name).as_int64();
    all[name] = sum;
  }
  json::array peers;
  for (const json::object* part : parts)
    for (const json::value& peer : part->at("peers").as_array()) peers.push_back(peer);
  all["peers"] = std::move(peers);
  // A fetch has ended when the catalog says so.
  if (!entry.complete && all["state"] == "seeding") all["state"] = "fetching";
  all["nodes"] = parts.size();
  all["hash"] = to_hex(entry.id);
  all["magnet"] = link.to_string();
  all["folder"] = entry.folder;
  all["owner"] = entry.owner;
  return all;
}

Instant SwarmRoutes::deadline() const { return context_.executor.now() + order_limit; }

std::vector<ServiceRoute> SwarmRoutes::routes() {
  using enum JsonMember::Type;
  const JsonRouter router(context_.http_guard, {.status_of = swarm_status_of});
  const auto route = [&](JsonRoute where, auto handler) {
    where.members.push_back({"user", text});
    return router.route(std::move(where), [this, handler](JsonCall& call) {
      // With logins the folder's secret acts as the administrator, whichever user it names.
      if (context_.http_guard.on()) call.body.erase("user");
      return (this->*handler)(Order{std::move(call)});
    });
  };
  const JsonMember torrent{"torrent", text}, upload_rate{"upload_rate", number};
  const std::vector<JsonMember> of_make{{"path", text},    {"format", text},    {"piece_bytes", number},
                                        {"private", flag}, {"trackers", texts}, {"web_seeds", texts},
                                        {"seed", flag},    upload_rate};
  const std::vector<JsonMember> of_get{{"magnet", text}, {"metainfo", text},        {"into", text},  {"only", texts},
                                       upload_rate,      {"download_rate", number}, {"repair", flag}};
  const std::vector<JsonMember> of_members{
      {"add", text}, {"key", text}, {"remove", text}, {"allow", text}, {"disallow", text}};
  const RouteAct of_tracker{
      .words = "CHANGE TRACKER", .subjects = {"add", "remove", "allow", "disallow"}, .needs_subject = true};
  return {
      route({.path = "/swarms/list", .members = {torrent}}, &SwarmRoutes::list),
      route({.path = "/swarms/show", .members = {torrent, {"member", text}}}, &SwarmRoutes::show),
      route({.path = "/swarms/make", .members = of_make, .act = {"MAKE TORRENT", {"path", "seed"}}},
            &SwarmRoutes::make),
      route({.path = "/swarms/making", .members = {{"making", number}}}, &SwarmRoutes::making),
      route({.path = "/swarms/get", .members = of_get, .act = {"GET TORRENT INTO", {"into"}}}, &SwarmRoutes::get),
      route({.path = "/swarms/stop", .members = {torrent}, .act = {"STOP TORRENT", {"torrent"}}}, &SwarmRoutes::remove),
      route({.path = "/swarms/members", .members = of_members, .superuser = true, .act = of_tracker},
            &SwarmRoutes::members)};
}

Task<Status> SwarmRoutes::change(CatalogCommand command) {
  CO_TRY_STATUS(co_await catalog_.group().propose(encode_command(command), deadline()));
  co_await context_.member.rpc.call_all(context_.member.others_up(), method::catch_up, "", nodes_limit);
  co_return co_await torrents_.catch_up(deadline());
}

/// A torrent that is added again keeps the limits that the order does not name.
Task<Status> SwarmRoutes::set_rate_limits(const Order& order, CatalogEntry& entry) {
  CO_TRY_STATUS(co_await catalog_.refresh(deadline()));
  const auto found = catalog_.view().torrents.find(entry.id);
  const bool is_known = found != catalog_.view().torrents.end();
  entry.upload_rate = order.number("upload_rate", is_known ? found->second.upload_rate : 0);
  entry.download_rate = order.number("download_rate", is_known ? found->second.download_rate : 0);
  co_return Status();
}

Task<Status> SwarmRoutes::add_torrent(command::AddTorrent add) {
  const std::string hash = to_hex(add.id);
  const Status added = co_await change(std::move(add));
  if (added || added.error().code != ErrorCode::already_exists) co_return added;
  co_return fail(ErrorCode::already_exists, "{}, with asterism torrent stop {}", added.error().message, hash);
}

Task<Result<CatalogEntry>> SwarmRoutes::find(const Order& order, Permission permission) {
  CO_TRY_STATUS(co_await catalog_.refresh(deadline()));
  const std::string named = order.text("torrent");
  const auto link = parse_magnet(named);
  const std::string hash = link ? to_hex(link->id()) : folded(named);
  std::vector<const CatalogEntry*> found;
  for (const auto& [id, entry] : catalog_.view().torrents) {
    const bool is_named = (hash.size() >= hash_prefix_min && to_hex(id).starts_with(hash)) ||
                          (!named.empty() && parse_magnet(entry.link).value_or(Magnet()).name == named);
    if (is_named && (order.may(Permission::describe, entry) || order.may(permission, entry))) found.push_back(&entry);
  }
  if (found.empty()) co_return fail(ErrorCode::not_found, "the cluster has no such torrent: see asterism torrent list");
  if (found.size() > 1)
    co_return fail(ErrorCode::invalid_argument,
                   "{} torrents have this name: give a hash of asterism torrent list, such as {}", found.size(),
                   to_hex(found[0]->id));
  if (!order.may(permission, *found[0]))
    co_return fail(ErrorCode::unauthorized, "{} may not stop a torrent of another user", order.user());
  co_return *found[0];
}

SwarmRoutes::Answer SwarmRoutes::list(Order order) {
  Bytes only;
  if (order.body.contains("torrent")) {
    CO_TRY(const CatalogEntry entry, co_await find(order, Permission::describe));
    only = entry.id;
  } else {
    CO_TRY_STATUS(co_await catalog_.refresh(deadline()));
  }
  std::vector<json::value> reports;
  if (!catalog_.view().torrents.empty()) {
    const auto answers =
        co_await context_.member.rpc.call_all(catalog_.nodes_up_with("torrent"), method::status, only, nodes_limit);
    json::error_code malformed;
    for (const Result<Bytes>& answer : answers) reports.push_back(json::parse(answer.value_or(""), malformed));
  }
  json::array torrents, trackers;
  for (const auto& [id, entry] : catalog_.view().torrents) {
    if ((!only.empty() && id != only) || !order.may(Permission::describe, entry)) continue;
    std::vector<const json::object*> parts;
    for (const json::value& report : reports)
      if (const json::value* part = report.is_object() ? report.get_object().if_contains(to_hex(id)) : nullptr)
        parts.push_back(&part->as_object());
    torrents.push_back(merge_status(entry, catalog_.link_of(entry).value_or(Magnet()), parts));
  }
  for (const std::string& url : catalog_.own_trackers("")) trackers.emplace_back(url);
  co_return json::object{{"torrents", std::move(torrents)}, {"trackers", std::move(trackers)}};
}

Task<Result<Bytes>> SwarmRoutes::show(Order order) {
  CO_TRY(const CatalogEntry entry, co_await find(order, Permission::describe));
  CO_TRY(StoredTorrent stored, co_await catalog_.read_torrent(entry.id, deadline()));
  std::vector<std::string> trackers = catalog_.link_of(entry).value_or(Magnet()).trackers;
  if (order.body.contains("member")) {
    if (order.sender && !order.sender->rights().superuser)
      co_return fail(ErrorCode::unauthorized, "only a superuser may see a member's key");
    const auto member = std::ranges::find(catalog_.view().members, order.text("member"), &TrackerMember::name);
    if (member == catalog_.view().members.end()) co_return fail(ErrorCode::not_found, "the tracker has no such member");
    // On loopback, libtorrent announces only to paths that begin with /announce.
    trackers = catalog_.own_trackers("");
    for (std::string& url : trackers) url += "?passkey=" + member->key;
  }
  auto write = [file = std::move(stored.metainfo), urls = std::move(trackers)]() -> Result<Bytes> {
    TRY(Metainfo metainfo, parse_metainfo(file));
    metainfo.link.trackers = urls;
    return json::serialize(describe(metainfo));
  };
  co_return co_await run_computation(context_.compute, 100us, std::move(write));
}

SwarmRoutes::Answer SwarmRoutes::make(Order order) {
  CO_TRY_STATUS(order.may_add());
  CO_TRY(const std::string path, cluster_path(order.text("path")));
  if (order.flag("seed")) CO_TRY_STATUS(check_link_is_usable(catalog_, !order.body.contains("trackers")));
  const size_t slash = path.rfind('/');
  MakeOptions options{.name = path.substr(slash + 1),
                      .piece_bytes = order.number("piece_bytes"),
                      .is_private = order.flag("private"),
                      .trackers = order.body.contains("trackers") ? order.texts("trackers") : catalog_.own_trackers(""),
                      .web_seeds = order.texts("web_seeds")};
  if (order.body.contains("format")) options.format = order.text("format");
  if (makers_.size() >= makings_max)
    co_return fail(ErrorCode::overloaded, "this node is making {} torrents already: try again later", makings_max);
  for (auto each = makings_.begin(); makings_.size() >= results_kept && each != makings_.end();)
    each = each->second.result ? makings_.erase(each) : std::next(each);
  // Numbers rise, so that the oldest result goes first, and differ from those before a restart.
  const uint64_t number =
      std::max<uint64_t>(context_.clock.wall_now().us, makings_.empty() ? 0 : makings_.rbegin()->first + 1);
  Making& begun = makings_[number] = {.user = order.user()};
  makers_.spawn([](Answer work, Making& state) -> Task<void> {
    state.result = co_await std::move(work);
  }(make_and_seed(std::move(order), std::move(options), path.substr(0, std::max<size_t>(slash, 1)), begun.progress),
                                               begun));
  co_return json::object{{"making", number}};
}

SwarmRoutes::Answer SwarmRoutes::make_and_seed(Order order, MakeOptions options, std::string folder,
                                               MakeProgress& progress) {
  ClusterStore store(*context_.neighbours.files, context_.clock, order.user(), folder);
  CO_TRY(Made made, co_await make_torrent(store, context_.compute, std::move(options), progress));
  if (order.flag("seed")) {
    CatalogEntry entry{.id = made.metainfo.link.id(),
                       .owner = order.user(),
                       .folder = folder == "/" && !made.subfolder.empty() ? made.subfolder : folder + made.subfolder,
                       .complete = true};
    CO_TRY_STATUS(co_await set_rate_limits(order, entry));
    catalog_.set_link(entry, made.metainfo.link);
    CO_TRY_STATUS(parse_magnet(entry.link));
    const StoredTorrent stored{.metainfo = made.metainfo.encode(), .stamps = std::move(made.stamps)};
    CO_TRY_STATUS(co_await add_torrent(command::AddTorrent::of(entry, stored)));
  }
  co_return describe(made.metainfo);
}

SwarmRoutes::Answer SwarmRoutes::making(Order order) {
  const auto found = makings_.find(order.number("making"));
  if (found == makings_.end() || found->second.user != order.user())
    co_return fail(ErrorCode::unavailable, "this node is not making that torrent: it may have restarted; try again");
  const Making& state = found->second;
  if (state.result) co_return *state.result;
  co_return json::object{{"hashed", state.progress.hashed}, {"bytes", state.progress.bytes}};
}

/// Whether each chosen file has the stamp that it had when the torrent was complete.
static bool is_unchanged(const std::vector<bool>& selected, const std::vector<uint64_t>& now,
                         const StoredTorrent& stored) {
  const std::vector<uint64_t>& then = stored.stamps.empty() ? stored.fetched_stamps : stored.stamps;
  if (then.size() != selected.size()) return false;
  for (size_t i = 0; i < selected.size(); ++i)
    if (selected[i] && (now[i] == 0 || now[i] != then[i])) return false;
  return true;
}

Task<Status> SwarmRoutes::keep_known(CatalogEntry& entry, StoredTorrent& stored) {
  CO_TRY_STATUS(co_await catalog_.refresh(deadline()));
  const auto found = catalog_.view().torrents.find(entry.id);
  if (found == catalog_.view().torrents.end() || found->second.metainfo_bytes == 0) co_return Status();
  const CatalogEntry known = found->second;
  // The catalog will reject the request.
  if (known.owner != entry.owner || known.folder != entry.folder) co_return Status();
  CO_TRY(StoredTorrent kept, co_await catalog_.read_torrent(entry.id, deadline()));
  auto parse = [file = kept.metainfo] { return parse_metainfo(file); };
  CO_TRY(const Metainfo metainfo, co_await run_computation(context_.compute, 100us, std::move(parse)));
  CO_TRY(const std::vector<bool> selected, select_files(metainfo, entry.only));
  if (stored.metainfo.empty()) stored.metainfo = kept.metainfo;
  entry.peers = known.peers;
  if (!known.complete) co_return Status();
  ClusterStore store(*context_.neighbours.files, context_.clock, entry.owner, entry.folder);
  CO_TRY(const std::vector<uint64_t> stamps, co_await store.stamps(metainfo, entry.only));
  if (!is_unchanged(selected, stamps, kept)) co_return Status();
  entry.complete = true;
  entry.link = known.link;
  entry.uses_own_trackers = known.uses_own_trackers;
  entry.only = known.only;
  stored = std::move(kept);
  co_return Status();
}

SwarmRoutes::Answer SwarmRoutes::get(Order order) {
  CO_TRY_STATUS(order.may_add());
  CatalogEntry entry{.owner = order.user(), .only = order.texts("only"), .repairs = order.flag("repair")};
  CO_TRY(entry.folder, cluster_path(order.text("into")));
  CO_TRY(const Magnet link, parse_magnet(order.text("magnet")));
  StoredTorrent stored;
  if (order.body.contains("metainfo")) {
    if (!from_base64(order.text("metainfo"), stored.metainfo, Metainfo::bytes_max))
      co_return fail(ErrorCode::invalid_argument, "the parameter metainfo is not Base64");
    auto parse = [file = stored.metainfo] { return parse_metainfo(file); };
    CO_TRY(const Metainfo metainfo, co_await run_computation(context_.compute, 100us, std::move(parse)));
    CO_TRY_STATUS(select_files(metainfo, entry.only));
    if (metainfo.link.swarms() != link.swarms())
      co_return fail(ErrorCode::invalid_argument, "the metainfo is not that of the magnet link");
  }
  entry.id = link.id();
  CO_TRY_STATUS(co_await set_rate_limits(order, entry));
  catalog_.set_link(entry, link);
  CO_TRY_STATUS(parse_magnet(entry.link));
  CO_TRY_STATUS(check_peer_port(catalog_));
  CO_TRY_STATUS(co_await context_.neighbours.files->make_directory(entry.owner, entry.folder));
  if (!context_.defects.has(defect::forget_fetched)) CO_TRY_STATUS(co_await keep_known(entry, stored));
  CO_TRY_STATUS(co_await add_torrent(command::AddTorrent::of(entry, stored)));
  co_return json::object{{"hash", to_hex(entry.id)}};
}

SwarmRoutes::Answer SwarmRoutes::remove(Order order) {
  CO_TRY(const CatalogEntry entry, co_await find(order, Permission::drop));
  CO_TRY_STATUS(co_await change(command::RemoveTorrent{entry.id}));
  co_return json::object{{"hash", to_hex(entry.id)}};
}

static Result<Bytes> hash_named(const std::string& named) {
  const auto link = parse_magnet(named.starts_with("magnet:") ? named : "magnet:?xt=urn:btih:" + percent_encode(named));
  if (!link) return fail(ErrorCode::invalid_argument, "name the torrent by its hash of 40 digits, or by a magnet link");
  return link->id();
}

SwarmRoutes::Answer SwarmRoutes::members(Order order) {
  if (order.body.contains("add")) {
    const std::string key = order.text("key");
    CO_TRY_STATUS(check_role_name(order.text("add")));
    if (key.size() < key_letters_min || key.size() > key_letters_max || percent_encode(key) != key)
      co_return fail(ErrorCode::invalid_argument, "a key has 16 to 64 letters or digits");
    CO_TRY_STATUS(co_await change(command::AddMember{.name = order.text("add"), .key = key}));
  }
  if (order.body.contains("remove")) CO_TRY_STATUS(co_await change(command::RemoveMember{order.text("remove")}));
  if (order.body.contains("allow")) {
    CO_TRY(const Bytes swarm, hash_named(order.text("allow")));
    CO_TRY_STATUS(co_await change(command::Allow{swarm}));
  }
  if (order.body.contains("disallow")) {
    CO_TRY(const Bytes swarm, hash_named(order.text("disallow")));
    CO_TRY_STATUS(co_await change(command::Disallow{swarm}));
  }
  CO_TRY(const CatalogView view, co_await catalog_.read(deadline()));
  json::array all, allowed;
  for (const TrackerMember& member : view.members) {
    json::array urls;
    for (const std::string& url : catalog_.own_trackers(member.key)) urls.emplace_back(url);
    all.push_back({{"name", member.name},
                   {"uploaded", member.uploaded},
                   {"downloaded", member.downloaded},
                   {"announce", std::move(urls)}});
  }
  for (const Bytes& swarm : view.allowed) allowed.emplace_back(to_hex(swarm));
  co_return json::object{{"members", std::move(all)}, {"allowed", std::move(allowed)}};
}

}  // namespace asterism::swarms
