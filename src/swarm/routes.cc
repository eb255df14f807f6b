#include "swarm/routes.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <ranges>

#include "base/ascii.h"
#include "base/utf8.h"
#include "gateway/base64.h"
#include "runtime/compute.h"
#include "swarm/cluster_store.h"
#include "swarm/peer/tracker_client.h"

namespace asterism::swarm {

namespace json = boost::json;

constexpr Duration order_limit = 10s, nodes_limit = 2s;
constexpr size_t hash_prefix_min = 6, key_letters_min = 16, key_letters_max = 64;

struct SwarmRoutes::Order {
  json::object body;
  std::optional<Principal> role;  // none: it may do everything

  std::string text(std::string_view name) const {
    return body.contains(name) ? std::string(body.at(name).get_string()) : std::string();
  }
  uint64_t number(std::string_view name) const { return body.contains(name) ? body.at(name).get_int64() : 0; }
  bool flag(std::string_view name) const { return body.contains(name) && body.at(name).get_bool(); }
  std::vector<std::string> texts(std::string_view name) const {
    std::vector<std::string> all;
    if (body.contains(name))
      for (const json::value& each : body.at(name).get_array()) all.emplace_back(each.get_string());
    return all;
  }
  std::string user() const { return role ? role->role() : text("user"); }
  bool may(Permission permission, const CatalogEntry& entry) const {
    return !role || role->role() == entry.owner || role->may(permission, "torrents/" + to_hex(entry.id));
  }
  Status may_add() const {
    if (!role || role->may(Permission::create, "torrents")) return {};
    return fail(ErrorCode::unauthorized, "{} lacks the permission CREATE ON ALL TORRENTS", role->role());
  }
};

/// The letter of a member's type: t text, n number, b boolean, l list of texts.
static char type_letter(const json::value& value) {
  if (value.is_array()) return std::ranges::all_of(value.get_array(), &json::value::is_string) ? 'l' : '?';
  if (value.is_int64()) return value.get_int64() >= 0 ? 'n' : '?';
  return value.is_string() ? 't' : value.is_bool() ? 'b' : '?';
}

static Result<json::object> read_body(const HttpRequest& request, const std::string& fields) {
  const std::string* type = request.header("Content-Type");
  if (!is_same_origin(request) || type == nullptr || !type->starts_with("application/json"))
    return fail(ErrorCode::unauthorized, "only pages of this node may do this, with application/json");
  json::error_code malformed;
  json::value body = json::parse(request.body, malformed);
  if (malformed || !body.is_object()) return fail(ErrorCode::invalid_argument, "the body is no JSON object");
  for (const auto& member : body.get_object()) {
    const std::string name = percent_encode(member.key());
    if (!(" " + fields + " ").contains(fmt::format(" {}:{} ", name, type_letter(member.value()))))
      return fail(ErrorCode::invalid_argument, "the parameter {} is unknown, or has the wrong type", name);
  }
  return std::move(body.get_object());
}

static HttpResponse respond(const Result<json::object>& answer) {
  if (answer) return HttpResponse::json(200, json::serialize(*answer));
  const Error& error = answer.error();
  const int status = may_pass(error) ? 503 : error.code == ErrorCode::unauthorized ? 403 : 400;
  return HttpResponse::json(
      status, json::serialize(json::object{{"error", to_utf8(error.message)}, {"code", to_string(error.code)}}));
}

/// Without a slash at its end, unless it is the root.
static Result<std::string> cluster_path(std::string path) {
  if (!path.starts_with('/')) return fail(ErrorCode::invalid_argument, "a path of the cluster begins with /");
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

static Status check_peer_port(const Catalog& catalog) {
  if (!catalog.nodes_with("torrent", false).empty()) return {};
  return fail(ErrorCode::unsupported,
              "no node serves BitTorrent peers: it needs torrent_port, and torrent_address beyond loopback");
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
static json::object merge_status(const CatalogEntry& entry, const std::vector<const json::object*>& parts) {
  json::object all{{"name", parse_magnet(entry.link).value_or(Magnet()).name},
                   {"state", "waiting"},
                   {"problem", ""},
                   {"bytes", 0},
                   {"done", 0},
                   {"pieces", 0},
                   {"map", ""}};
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
  all["magnet"] = entry.link;
  all["folder"] = entry.folder;
  all["owner"] = entry.owner;
  return all;
}

Instant SwarmRoutes::deadline() const { return context_.executor.now() + order_limit; }

ServiceRoute SwarmRoutes::route(std::string name, Answer (SwarmRoutes::*handler)(Order), std::string fields,
                                bool superuser) {
  const auto answer = [this, handler, fields = fields + " user:t"](HttpRequest request) -> Task<HttpResponse> {
    auto sender = co_await context_.http_guard.sender(request);
    if (!sender) co_return std::move(sender.error());
    auto body = read_body(request, fields);
    if (!body) co_return respond(fail(body.error()));
    // With logins the folder's secret acts as the administrator, whichever user it names.
    if (context_.http_guard.on()) body->erase("user");
    co_return respond(co_await (this->*handler)({std::move(*body), std::move(*sender)}));
  };
  return {HttpMethod::post, "/swarms/" + name, answer, superuser};
}

std::vector<ServiceRoute> SwarmRoutes::routes() {
  return {route("list", &SwarmRoutes::list, "torrent:t"),
          route("show", &SwarmRoutes::show, "torrent:t member:t"),
          route("make", &SwarmRoutes::make,
                "path:t format:t piece_bytes:n private:b trackers:l web_seeds:l seed:b upload_rate:n"),
          route("making", &SwarmRoutes::making, "making:n"),
          route("get", &SwarmRoutes::get, "magnet:t metainfo:t into:t only:l upload_rate:n download_rate:n"),
          route("stop", &SwarmRoutes::remove, "torrent:t"),
          route("members", &SwarmRoutes::members, "add:t key:t remove:t allow:t disallow:t", true)};
}

Task<Status> SwarmRoutes::change(Bytes command) {
  CO_TRY_STATUS(co_await catalog_.group().propose(std::move(command), deadline()));
  std::vector<const NodeInfo*> others;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (id != context_.self && context_.member.liveness.up(id)) others.push_back(&node);
  co_await call_nodes(context_, std::move(others), method::catch_up, "", context_.executor.now() + nodes_limit);
  co_return co_await torrents_.catch_up(deadline());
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
  if (found.size() > 1) co_return fail(ErrorCode::invalid_argument, "several torrents have this name: give the hash");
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
    const auto answers = co_await call_nodes(context_, catalog_.nodes_with("torrent", true), method::status, only,
                                             context_.executor.now() + nodes_limit);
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
    torrents.push_back(merge_status(entry, parts));
  }
  for (const std::string& url : catalog_.own_trackers("")) trackers.emplace_back(url);
  co_return json::object{{"torrents", std::move(torrents)}, {"trackers", std::move(trackers)}};
}

SwarmRoutes::Answer SwarmRoutes::show(Order order) {
  CO_TRY(const CatalogEntry entry, co_await find(order, Permission::describe));
  CO_TRY(StoredTorrent stored, co_await catalog_.read_torrent(entry.id, deadline()));
  auto parse = [file = std::move(stored.metainfo)] { return parse_metainfo(file); };
  CO_TRY(Metainfo metainfo, co_await run_computation(context_.compute, 100us, std::move(parse)));
  metainfo.link.trackers = parse_magnet(entry.link).value_or(Magnet()).trackers;
  if (order.body.contains("member")) {
    if (order.role && !order.role->rights().superuser)
      co_return fail(ErrorCode::unauthorized, "only a superuser may see a member's key");
    const auto member = std::ranges::find(catalog_.view().members, order.text("member"), &TrackerMember::name);
    if (member == catalog_.view().members.end()) co_return fail(ErrorCode::not_found, "the tracker has no such member");
    metainfo.link.trackers = catalog_.own_trackers(member->key);
  }
  co_return describe(metainfo);
}

SwarmRoutes::Answer SwarmRoutes::make(Order order) {
  CO_TRY_STATUS(order.may_add());
  CO_TRY(const std::string path, cluster_path(order.text("path")));
  if (order.flag("seed")) CO_TRY_STATUS(check_peer_port(catalog_));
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
    const CatalogEntry entry{.id = made.metainfo.link.id(),
                             .owner = order.user(),
                             .folder = folder,
                             .link = made.metainfo.link.to_string(),
                             .upload_rate = order.number("upload_rate"),
                             .complete = true};
    CO_TRY_STATUS(parse_magnet(entry.link));
    CO_TRY_STATUS(co_await change(CatalogMachine::add(entry, {made.metainfo.encode(), std::move(made.stamps)})));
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

SwarmRoutes::Answer SwarmRoutes::get(Order order) {
  CO_TRY_STATUS(order.may_add());
  CatalogEntry entry{.owner = order.user(),
                     .only = order.texts("only"),
                     .upload_rate = order.number("upload_rate"),
                     .download_rate = order.number("download_rate")};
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
  entry.link = link.to_string();
  CO_TRY_STATUS(parse_magnet(entry.link));
  CO_TRY_STATUS(check_peer_port(catalog_));
  CO_TRY_STATUS(co_await context_.neighbours.files->make_directory(entry.owner, entry.folder));
  CO_TRY_STATUS(co_await change(CatalogMachine::add(entry, stored)));
  co_return json::object{{"hash", to_hex(entry.id)}};
}

SwarmRoutes::Answer SwarmRoutes::remove(Order order) {
  CO_TRY(const CatalogEntry entry, co_await find(order, Permission::drop));
  CO_TRY_STATUS(co_await change(CatalogMachine::remove(entry.id)));
  co_return json::object{{"hash", to_hex(entry.id)}};
}

static Result<Bytes> allow_command(const std::string& named, bool allowed) {
  const auto link = parse_magnet(named.starts_with("magnet:") ? named : "magnet:?xt=urn:btih:" + percent_encode(named));
  if (!link) return fail(ErrorCode::invalid_argument, "name the torrent by its hash of 40 digits, or by a magnet link");
  return CatalogMachine::allow(link->id(), allowed);
}

SwarmRoutes::Answer SwarmRoutes::members(Order order) {
  if (order.body.contains("add")) {
    const std::string key = order.text("key");
    CO_TRY_STATUS(check_role_name(order.text("add")));
    if (key.size() < key_letters_min || key.size() > key_letters_max || percent_encode(key) != key)
      co_return fail(ErrorCode::invalid_argument, "a key has 16 to 64 letters or digits");
    CO_TRY_STATUS(co_await change(CatalogMachine::add_member(order.text("add"), key)));
  }
  if (order.body.contains("remove"))
    CO_TRY_STATUS(co_await change(CatalogMachine::remove_member(order.text("remove"))));
  for (const std::string_view name : {"allow", "disallow"}) {
    if (!order.body.contains(name)) continue;
    CO_TRY(Bytes command, allow_command(order.text(name), name == "allow"));
    CO_TRY_STATUS(co_await change(std::move(command)));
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

}  // namespace asterism::swarm
