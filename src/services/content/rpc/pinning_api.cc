#include "services/content/rpc/pinning_api.h"

#include <charconv>

#include "engine/base/utf8.h"
#include "front/http/json_members.h"
#include "services/content/identity/ipns_record.h"
#include "services/content/rpc/reply.h"
#include "services/content/settings.h"

namespace asterism::content::rpc {
namespace {

constexpr size_t pin_body_bytes_max = 16 << 10, listed_requests_max = 1000, delegates_max = 20;
constexpr uint32_t scanned_requests_at_once = 100;

std::unexpected<Error> bad_pin_request(std::string_view what) { return fail(ErrorCode::invalid_argument, "{}", what); }

const char* status_of(const proto::PinRequest& request) {
  return request.is_pinned() ? "pinned" : request.failure().empty() ? "pinning" : "failed";
}

bool may_see(const Caller& caller, const proto::PinRequest& request) {
  return request.owner() == caller.owner() || caller.check_pins(Permission::drop);
}

json::object object_in(std::string_view text) { return parse_json_object(text).value_or(json::object()); }

Task<Result<proto::PinRequest>> read_pin_object(HttpExchange& exchange, std::string owner) {
  Bytes body;
  for (bool is_at_end = false; !is_at_end;) {
    CO_TRY(const Bytes piece, co_await exchange.read());
    is_at_end = piece.empty();
    body += piece;
    if (body.size() > pin_body_bytes_max) co_return bad_pin_request("a request has at most 16 KiB");
  }
  json::object pin = object_in(body), details;
  const json::value cid_text = pin["cid"], name = pin["name"], origins = pin["origins"], meta = pin["meta"];
  if (!cid_text.is_string() || !(name.is_null() || name.is_string()) || !(origins.is_null() || origins.is_array()) ||
      !(meta.is_null() || meta.is_object()))
    co_return bad_pin_request("the body must be an object with a cid, and may have a name, origins and meta");
  CO_TRY(const Cid cid, Cid::parse(cid_text.get_string()));
  if (!origins.is_null()) details["origins"] = origins;
  if (!meta.is_null()) details["meta"] = meta;
  proto::PinRequest request;
  request.set_cid(cid.bytes());
  if (name.is_string()) request.set_name(std::string(name.get_string()));
  request.set_details(json::serialize(details));
  request.set_owner(std::move(owner));
  co_return request;
}

/// The query of a listing.
struct RequestFilter {
  std::set<Cid> cids{};  // of version 1; empty: any
  std::optional<std::string> name{};
  bool ignores_case = false, takes_part_of_name = false;
  std::vector<std::string> statuses{"pinned"};
  int64_t after_us = INT64_MIN, before_us = INT64_MAX;
  json::object meta{};
  size_t limit = 10;

  Status take(const std::string& key, const std::string& value) {
    if (key == "cid") {
      for (const std::string& text : items_of(value)) {
        TRY(const Cid cid, Cid::parse(text));
        cids.insert(cid.v1());
      }
    } else if (key == "name") {
      name = value;
    } else if (key == "match") {
      ignores_case = value == "iexact" || value == "ipartial";
      takes_part_of_name = value == "partial" || value == "ipartial";
      if (!ignores_case && !takes_part_of_name && value != "exact")
        return bad_pin_request("match is exact, iexact, partial or ipartial");
    } else if (key == "status") {
      statuses = items_of(value);
    } else if (key == "before" || key == "after") {
      TRY(const WallTime time, from_rfc3339(value));
      (key == "before" ? before_us : after_us) = time.us;
    } else if (key == "meta") {
      meta = object_in(value);
      if (meta.empty() && value != "{}") return bad_pin_request("meta must be an object in JSON");
    } else if (key == "limit") {
      const auto read = std::from_chars(value.data(), value.data() + value.size(), limit);
      if (read.ec != std::errc() || limit < 1 || limit > listed_requests_max)
        return bad_pin_request("limit is 1 to 1000");
    } else {
      return bad_pin_request(fmt::format("unknown parameter {:?}", key));
    }
    return {};
  }

  bool matches(const proto::PinRequest& request) const {
    if (std::ranges::count(statuses, status_of(request)) == 0) return false;
    if (request.created_us() <= after_us || request.created_us() >= before_us) return false;
    if (!cids.empty() && !cids.contains(Cid::decode(request.cid()).value_or(Cid()).v1())) return false;
    if (name) {
      const std::string wanted = ignores_case ? folded(*name) : *name,
                        own = ignores_case ? folded(request.name()) : request.name();
      if (takes_part_of_name ? !own.contains(wanted) : own != wanted) return false;
    }
    if (meta.empty()) return true;
    json::value own = object_in(request.details())["meta"];
    return own.is_object() &&
           std::ranges::all_of(meta, [&](const auto& each) { return own.get_object()[each.key()] == each.value(); });
  }
};

}  // namespace

HttpResponse PinningApi::refusal(int status, std::string_view details) {
  const char* reason = status == 400                    ? "BAD_REQUEST"
                       : status == 401 || status == 403 ? "UNAUTHORIZED"
                       : status == 404                  ? "NOT_FOUND"
                                                        : "UNAVAILABLE";
  return HttpResponse::json(status,
                            json_text(json::object{{"error", json::object{{"reason", reason}, {"details", details}}}}));
}

Task<HttpResponse> PinningApi::serve(HttpExchange& exchange, Caller caller) {
  Result<HttpResponse> response = co_await answer(exchange, std::move(caller));
  if (response) co_return std::move(*response);
  const ErrorCode code = response.error().code;
  const bool is_bad = code == ErrorCode::invalid_argument || code == ErrorCode::too_large || code == ErrorCode::corrupt;
  co_return refusal(is_bad                            ? 400
                    : code == ErrorCode::unauthorized ? 403
                    : code == ErrorCode::not_found    ? 404
                                                      : 503,
                    response.error().message);
}

Task<Result<HttpResponse>> PinningApi::answer(HttpExchange& exchange, Caller caller) {
  const HttpRequest& http = exchange.request();
  CO_TRY_STATUS(caller.check_pins(http.method == HttpMethod::get ? Permission::read : Permission::write));
  std::optional<proto::PinRequest> named;
  if (http.path != "/pins") {
    Bytes id;
    if (!from_hex(http.path.substr(http.path.rfind('/') + 1), id)) id.clear();
    CO_TRY(const bool exists, co_await repository_.store.read(key_of(KeyKind::request, id), named.emplace()));
    if (!exists || !may_see(caller, *named)) co_return fail(ErrorCode::not_found, "there is no such request");
  }
  if (http.method == HttpMethod::get && !named) co_return co_await list(http, caller);
  if (http.method == HttpMethod::delete_ && named) {
    AuditedAct act(repository_.context.audit, role_name(caller.role), http.from, "IPFS DELETE " + http.path);
    CO_TRY_STATUS(act.end(co_await requests_.remove(*named)));
    co_return HttpResponse::text(202, "");
  }
  if (http.method == HttpMethod::post) {
    CO_TRY(proto::PinRequest request, co_await read_pin_object(exchange, caller.owner()));
    CO_TRY(named, co_await requests_.add(std::move(request), named));
  } else if (http.method != HttpMethod::get) {
    co_return bad_pin_request("this path does not take the method");
  }
  CO_TRY(const json::object status, co_await describe(*named));
  co_return HttpResponse::json(http.method == HttpMethod::post ? 202 : 200, json_text(status));
}

Task<Result<HttpResponse>> PinningApi::list(const HttpRequest& request, Caller caller) {
  RequestFilter filter;
  for (const auto& [key, value] : request.query) CO_TRY_STATUS(filter.take(key, value));
  std::deque<proto::PinRequest> latest;  // the newest first
  uint64_t count = 0;
  for (Bytes from;;) {
    CO_TRY(const Pairs page, co_await repository_.store.list(KeyKind::request, from, scanned_requests_at_once));
    for (const auto& [id, record] : page) {
      proto::PinRequest each;
      CO_TRY_STATUS(parse_into(record, each));
      if (!may_see(caller, each) || !filter.matches(each)) continue;
      ++count;
      latest.push_front(std::move(each));
      if (latest.size() > filter.limit) latest.pop_back();
    }
    if (page.size() < scanned_requests_at_once) break;
    from = page.back().first + '\0';
  }
  json::array results;
  for (const proto::PinRequest& each : latest) {
    CO_TRY(json::object status, co_await describe(each));
    results.push_back(std::move(status));
  }
  co_return HttpResponse::json(200, json_text(json::object{{"count", count}, {"results", std::move(results)}}));
}

Task<Result<json::object>> PinningApi::describe(proto::PinRequest request) {
  // The node that took the request may have died.
  if (!request.is_pinned() && request.failure().empty()) requests_.wake();
  CO_TRY(const Cid cid, Cid::decode(request.cid()));
  json::object pin = object_in(request.details()), info;
  pin["cid"] = cid.text();
  if (!request.name().empty()) pin["name"] = request.name();
  if (!request.failure().empty()) info["status_details"] = request.failure();
  CO_TRY(const PrivateKey key, co_await repository_.peers.identity());
  std::vector<PeerAddress> nodes = repository_.peers.siblings();
  nodes.insert(nodes.begin(), {.id = PeerId::of(key.public_key()), .addresses = repository_.peers.local().addresses()});
  json::array delegates;
  for (const PeerAddress& node : nodes) {
    for (Multiaddr address : node.addresses) {
      address.peer = node.id;
      if (delegates.size() < delegates_max) delegates.emplace_back(address.text());
    }
  }
  co_return json::object{{"requestid", to_hex(request.id())},
                         {"status", status_of(request)},
                         {"created", to_rfc3339({request.created_us()})},
                         {"pin", std::move(pin)},
                         {"delegates", std::move(delegates)},
                         {"info", std::move(info)}};
}

}  // namespace asterism::content::rpc
