#include "services/queues/admin/management.h"

#include <boost/json.hpp>

#include "engine/base/utf8.h"
#include "engine/runtime/slices.h"
#include "front/access/over_limit.h"
#include "front/service/json_body.h"
#include "front/service/json_router.h"
#include "services/queues/admin/definitions.h"
#include "services/queues/admin/monitoring.h"
#include "services/queues/settings.h"

namespace asterism::queues {

namespace {

constexpr size_t definitions_bytes_max = 32 << 20;
constexpr Duration management_limit = 10min;
constexpr uint64_t page_size_usual = 100;

HttpResponse with_json(const json::value& value) { return HttpResponse::json(200, json::serialize(value)); }
HttpResponse without_body(int status) { return {.status = status, .headers = {}, .body = {}}; }

HttpResponse management_error(const Error& error) {
  const int usual = usual_status_of(error);
  const int status = usual == 403 ? 401 : usual == 409 ? 400 : usual;
  const char* name = status == 404   ? "Object Not Found"
                     : status == 401 ? "not_authorised"
                     : status == 400 ? "bad_request"
                                     : "unavailable";
  return HttpResponse::json(status, json::serialize(json::object{{"error", name}, {"reason", to_utf8(error.message)}}));
}

/// By a number or a string, such as "messages" or "message_stats.publish".
json::array sorted_by(std::string member, json::array all) {
  std::ranges::replace(member, '.', '/');
  std::multimap<std::pair<uint64_t, std::string>, json::value*> order;
  for (json::value& each : all) {
    boost::system::error_code error;
    const json::value* key = each.find_pointer("/" + member, error);
    const uint64_t number = key != nullptr && key->is_uint64() ? key->get_uint64() : 0;
    order.emplace(std::pair(number, key != nullptr ? json::serialize(*key) : ""), &each);
  }
  json::array sorted;
  for (const auto& [key, each] : order) sorted.push_back(std::move(*each));
  return sorted;
}

/// One request. A path is matched word by word; * stands for any word, and is kept in `words_`.
class ManagementCall {
 public:
  using Answer = Task<Result<HttpResponse>>;

  ManagementCall(Broker& broker, RateSamples& samples, const HttpRequest& request, std::optional<Principal> user,
                 const json::object& body)
      : broker_(broker),
        samples_(samples),
        request_(request),
        user_(std::move(user)),
        admin_(broker, user_, request.from),
        body_(body) {}

  Answer serve() {
    const std::string& subject = request_.segments.size() > 1 ? request_.segments[1] : request_.path;
    if (subject == "queues") return serve_queues();
    if (subject == "exchanges") return serve_exchanges();
    if (subject == "bindings") return serve_bindings();
    if (subject == "vhosts") return serve_vhosts();
    if (subject == "policies") return serve_policies();
    if (subject == "connections" || subject == "channels" || subject == "consumers") return serve_clients();
    if (subject == "health" || subject == "aliveness-test") return serve_health();
    return serve_others();
  }

 private:
  using enum HttpMethod;

  bool is(HttpMethod method, std::initializer_list<std::string_view> path) {
    std::span<const std::string> given = std::span(request_.segments).subspan(1);
    if (!given.empty() && given.back().empty()) given = given.first(given.size() - 1);
    if ((request_.method == head ? get : request_.method) != method || given.size() != path.size()) return false;
    words_.clear();
    for (size_t i = 0; i < given.size(); ++i) {
      if (path.begin()[i] == "*" && !given[i].empty())
        words_.push_back(given[i]);
      else if (path.begin()[i] != given[i])
        return false;
    }
    return true;
  }
  /// Empty if the path has none.
  Bytes vhost() const { return words_.empty() ? Bytes() : words_[0]; }
  Bytes exchange() const { return words_[1] == "amq.default" ? Bytes() : words_[1]; }
  bool has_flag(std::string_view name) const {
    return request_.parameter(name) != nullptr && *request_.parameter(name) == "true";
  }
  std::unexpected<Error> unknown() const {
    return fail(ErrorCode::not_found, "{} {} is not part of this management API", to_string(request_.method),
                request_.path);
  }

  /// With the parameters `sort`, `sort_reverse`, `name`, `page` and `page_size`.
  Result<HttpResponse> with_list(json::array all) const {
    if (const std::string* member = request_.parameter("sort")) all = sorted_by(*member, std::move(all));
    if (has_flag("sort_reverse")) std::ranges::reverse(all);
    if (request_.parameter("page") == nullptr) return with_json(all);
    json::object query;
    for (const auto& [name, value] : request_.query) query[name] = value;
    JsonMembers members(query);
    const uint64_t page = members.number("page", 1), size = members.number("page_size", page_size_usual);
    const Bytes part = members.text("name");
    TRY_STATUS(members.status);
    if (page == 0 || size == 0) return fail(ErrorCode::invalid_argument, "page and page_size begin at 1");
    if (has_flag("use_regex") && part.find_first_of("\\^$.|?*+()[]{}") != Bytes::npos)
      return fail(ErrorCode::unsupported, "regular expressions are not supported: give a part of the name");
    json::array items;
    uint64_t found = 0;
    for (json::value& each : all)
      if (JsonMembers(each.as_object()).text("name").contains(part) && found++ / size == page - 1)
        items.push_back(std::move(each));
    json::object answer{{"page", page},
                        {"page_size", size},
                        {"page_count", found == 0 ? 0 : (found - 1) / size + 1},
                        {"total_count", all.size()},
                        {"filtered_count", found},
                        {"item_count", items.size()}};
    answer["items"] = std::move(items);
    return with_json(answer);
  }

  /// The item of the list that has the path's last word as its name.
  Result<HttpResponse> with_named(const json::array& all) const {
    for (const json::value& each : all)
      if (each.at("name").as_string() == words_.back()) return with_json(each);
    return fail(ErrorCode::not_found, "'{}' is not among the {}", words_.back(), request_.segments[1]);
  }

  json::object queue_with_rates(const proto::QueueInfo& queue) {
    json::object object = queue_json(queue, true);
    add_rates_json(samples_.rates_of(queue, broker_.context.executor.now()), object["message_stats"].as_object());
    return object;
  }

  Answer serve_queues() {
    if (is(get, {"queues"}) || is(get, {"queues", "*"})) {
      CO_TRY_STATUS(co_await admin_.refresh(vhost()));
      CO_TRY(const auto queues, co_await admin_.queues(vhost()));
      json::array all;
      for (const proto::QueueInfo& each : queues) all.push_back(queue_with_rates(each));
      co_return with_list(std::move(all));
    }
    if (is(get, {"queues", "*", "*"})) {
      CO_TRY(const proto::QueueInfo queue, co_await admin_.queue(vhost(), words_[1]));
      co_return with_json(queue_with_rates(queue));
    }
    if (is(put, {"queues", "*", "*"})) {
      CO_TRY_STATUS(co_await admin_.refresh(vhost()));
      const bool existed = (co_await admin_.queue(vhost(), words_[1])).has_value();
      CO_TRY_STATUS(co_await admin_.declare_queue(vhost(), words_[1], body_));
      co_return without_body(existed ? 204 : 201);
    }
    if (is(post, {"queues", "*", "*", "get"})) {
      CO_TRY(const json::array messages, co_await admin_.get(vhost(), words_[1], body_));
      co_return with_json(messages);
    }
    if (is(get, {"queues", "*", "*", "bindings"})) {
      CO_TRY_STATUS(co_await admin_.queue(vhost(), words_[1]));
      CO_TRY(const VirtualHost* host, co_await fresh_host());
      const Binding by_name{.key = words_[1], .destination = words_[1]};
      std::vector<const Binding*> bindings = host->bindings_to(words_[1], false);
      bindings.insert(bindings.begin(), &by_name);
      co_return with_json(admin_.bindings_json(vhost(), bindings));
    }
    const bool purges = is(delete_, {"queues", "*", "*", "contents"});
    if (!purges && !is(delete_, {"queues", "*", "*"})) co_return unknown();
    CO_TRY_STATUS(co_await admin_.queue(vhost(), words_[1]));
    Session session = admin_.session_in(vhost());
    CO_TRY_STATUS(co_await (purges ? session.purge_queue(words_[1])
                                   : session.delete_queue(words_[1], has_flag("if-unused"), has_flag("if-empty"))));
    co_return without_body(204);
  }

  Task<Result<const VirtualHost*>> fresh_host() {
    CO_TRY_STATUS(co_await admin_.refresh(""));
    co_return admin_.topology().vhost(vhost());
  }

  Answer serve_exchanges() {
    if (is(get, {"exchanges"}) || is(get, {"exchanges", "*"})) {
      CO_TRY_STATUS(co_await admin_.refresh(vhost()));
      co_return with_list(admin_.exchanges(vhost()));
    }
    if (is(post, {"exchanges", "*", "*", "publish"})) {
      CO_TRY(const bool is_routed, co_await admin_.publish(vhost(), exchange(), body_));
      co_return with_json(json::object{{"routed", is_routed}});
    }
    const bool lists = is(get, {"exchanges", "*", "*", "bindings", "*"});
    if (!lists && !is(request_.method == head ? get : request_.method, {"exchanges", "*", "*"})) co_return unknown();
    CO_TRY(const VirtualHost* host, co_await fresh_host());
    const Exchange* found =
        admin_.may_see(exchange_resources, vhost(), exchange()) ? host->exchange(exchange()) : nullptr;
    if (request_.method == put) {
      const int status = found != nullptr ? 204 : 201;
      CO_TRY_STATUS(co_await admin_.declare_exchange(vhost(), exchange(), body_));
      co_return without_body(status);
    }
    if (found == nullptr) co_return no_such("exchange", exchange(), vhost());
    if (lists && words_[2] == "source")
      co_return with_json(admin_.bindings_json(vhost(), host->bindings_from(exchange())));
    if (lists && words_[2] == "destination")
      co_return with_json(admin_.bindings_json(vhost(), host->bindings_to(exchange(), true)));
    if (is(get, {"exchanges", "*", "*"})) co_return with_json(exchange_json(vhost(), found->definition));
    if (!is(delete_, {"exchanges", "*", "*"})) co_return unknown();
    Session session = admin_.session_in(vhost());
    CO_TRY_STATUS(co_await session.delete_exchange(exchange(), has_flag("if-unused")));
    co_return without_body(204);
  }

  Answer serve_bindings() {
    if (is(get, {"bindings"}) || is(get, {"bindings", "*"})) {
      CO_TRY_STATUS(co_await admin_.refresh(vhost()));
      CO_TRY(const auto queues, co_await admin_.queues(vhost()));
      json::array all;
      for (const proto::QueueInfo& each : queues) {
        const proto::QueueName& queue = each.definition().queue();
        all.push_back(
            binding_json(queue.vhost(), Binding{.key = queue.name(), .destination = queue.name()}.to_proto()));
      }
      for (json::value& each : admin_.bindings(vhost())) all.push_back(std::move(each));
      co_return with_json(all);
    }
    const HttpMethod method = request_.method == head ? get : request_.method;
    const bool names_one = is(method, {"bindings", "*", "e", "*", "*", "*", "*"});
    if (!names_one && !is(method, {"bindings", "*", "e", "*", "*", "*"})) co_return unknown();
    if (words_[2] != "q" && words_[2] != "e") co_return unknown();
    proto::Binding ends;
    ends.set_source(exchange());
    ends.set_to_exchange(words_[2] == "e");
    ends.set_destination(words_[3]);
    if (method == post && !names_one) {
      CO_TRY(const proto::Binding made, co_await admin_.bind(vhost(), ends, body_));
      HttpResponse response = without_body(201);
      response.headers.emplace_back("Location",
                                    percent_encode(made.destination()) + "/" + percent_encode(properties_key(made)));
      co_return response;
    }
    CO_TRY(const VirtualHost* host, co_await fresh_host());
    std::vector<const Binding*> found = host->bindings_to(ends.destination(), ends.to_exchange());
    std::erase_if(found, [&](const Binding* each) {
      if (each->source != ends.source()) return true;
      // Clients differ in whether they encode the key again.
      const std::string key = properties_key(each->to_proto());
      return names_one && words_[4] != key && words_[4] != percent_decode(key, false);
    });
    const json::array listed = admin_.bindings_json(vhost(), found);
    if (names_one && listed.empty()) co_return fail(ErrorCode::not_found, "there is no such binding");
    if (method == get) co_return with_json(names_one ? listed.front() : json::value(listed));
    if (method != delete_ || !names_one) co_return unknown();
    Session session = admin_.session_in(vhost());
    AuditedAct act = session.audit("DELETE BINDING", ends.source() + " TO " + ends.destination());
    CO_TRY_STATUS(act.end(co_await session.unbind(found.front()->to_proto())));
    co_return without_body(204);
  }

  /// A superuser sees all connections, and another role its own.
  Task<Result<std::vector<proto::ClientConnection>>> clients(proto::ClientsQuestion question) {
    if (!admin_.is_superuser()) question.set_role(user_->role());
    return broker_.clients.list(std::move(question));
  }

  Answer serve_clients() {
    const bool names_one = is(get, {"connections", "*"}) || is(get, {"channels", "*"});
    const bool names_connection = !names_one && is(get, {"connections", "*", "channels"});
    const bool names_vhost = !names_one && !names_connection &&
                             (is(get, {"consumers", "*"}) || is(get, {"vhosts", "*", "connections"}) ||
                              is(get, {"vhosts", "*", "channels"}));
    if (!names_one && !names_connection && !names_vhost && !is(get, {request_.segments[1]})) co_return unknown();
    if (names_vhost) CO_TRY_STATUS(co_await admin_.refresh(vhost()));
    const std::string& kind =
        request_.segments[1] == "vhosts" || names_connection ? request_.segments[3] : request_.segments[1];
    proto::ClientsQuestion question;
    question.set_with_channels(kind == "channels");
    question.set_with_consumers(kind == "consumers");
    const auto add = question.with_channels()    ? add_channels_json
                     : question.with_consumers() ? add_consumers_json
                                                 : add_connection_json;
    CO_TRY(const auto connections, co_await clients(question));
    json::array all;
    Slicer slicer;
    for (const proto::ClientConnection& each : connections) {
      co_await slicer.after_call();
      if ((names_vhost && each.vhost() != vhost()) || (names_connection && connection_name(each) != words_[0]))
        continue;
      add(each, all);
    }
    co_return names_one ? with_named(all) : with_list(std::move(all));
  }

  Answer serve_health() {
    const bool tests_vhost = is(get, {"aliveness-test", "*"});
    if (!tests_vhost && !is(get, {"health", "checks", "*"}) && !is(get, {"health", "checks", "*", "*"}))
      co_return unknown();
    const Status healthy = co_await check_health(broker_, tests_vhost ? std::vector<Bytes>{"aliveness"} : words_);
    if (!healthy && healthy.error().code == ErrorCode::not_found) co_return fail(healthy.error());
    if (!healthy) {
      const json::object failure{{"status", "failed"}, {"error", "unavailable"}, {"reason", healthy.error().message}};
      co_return HttpResponse::json(503, json::serialize(failure));
    }
    if (tests_vhost) CO_TRY_STATUS(admin_.topology().vhost(vhost()));
    co_return with_json(json::object{{"status", "ok"}});
  }

  Answer serve_vhosts() {
    if (is(get, {"vhosts", "*", "connections"}) || is(get, {"vhosts", "*", "channels"}))
      co_return co_await serve_clients();
    CO_TRY_STATUS(co_await admin_.refresh(""));
    if (is(get, {"vhosts"})) {
      json::array all;
      for (const auto& [name, host] : admin_.topology().vhosts())
        if (name == Topology::default_vhost || admin_.may_see(queue_resources, name, ""))
          all.push_back(vhost_json(name, host));
      co_return with_list(std::move(all));
    }
    if (is(get, {"vhosts", "*"})) {
      CO_TRY(const VirtualHost* host, admin_.topology().vhost(vhost()));
      co_return with_json(vhost_json(vhost(), *host));
    }
    if (is(put, {"vhosts", "*"})) {
      const int status = admin_.topology().vhost(vhost()) ? 204 : 201;
      CO_TRY(const std::optional<Bytes> type, default_queue_type_in(body_));
      CO_TRY(const std::optional<bool> protects, protection_in(body_));
      AuditedAct act = admin_.audit("ADD VHOST " + vhost());
      CO_TRY_STATUS(act.end(co_await admin_.add_vhost(vhost(), type)));
      if (protects) CO_TRY_STATUS(co_await protect_vhost(*protects));
      co_return without_body(status);
    }
    if (is(post, {"vhosts", "*", "deletion", "protection"}) || is(delete_, {"vhosts", "*", "deletion", "protection"})) {
      CO_TRY_STATUS(co_await protect_vhost(request_.method == post));
      co_return without_body(204);
    }
    if (!is(delete_, {"vhosts", "*"})) co_return unknown();
    AuditedAct act = admin_.audit("DELETE VHOST " + vhost());
    const Status deleted = act.end(co_await admin_.delete_vhost(vhost()));
    if (deleted) co_return without_body(204);
    HttpResponse refusal = management_error(deleted.error());
    if (deleted.error().code == ErrorCode::invalid_argument) refusal.status = 412;  // it is protected
    co_return refusal;
  }

  Task<Status> protect_vhost(bool protects) {
    AuditedAct act = admin_.audit((protects ? "PROTECT VHOST " : "UNPROTECT VHOST ") + vhost());
    co_return act.end(co_await admin_.protect_vhost(vhost(), protects));
  }

  Answer serve_policies() {
    if (is(get, {"policies"}) || is(get, {"policies", "*"})) {
      CO_TRY_STATUS(co_await admin_.refresh(vhost()));
      co_return with_list(admin_.policies(vhost()));
    }
    if (is(delete_, {"policies", "*", "*"})) {
      CO_TRY_STATUS(co_await admin_.delete_policy(vhost(), words_[1]));
      co_return without_body(204);
    }
    const bool sets = is(put, {"policies", "*", "*"});
    if (!sets && !is(get, {"policies", "*", "*"})) co_return unknown();
    CO_TRY(const VirtualHost* host, co_await fresh_host());
    const auto found = host->policies.find(words_[1]);
    const bool exists = found != host->policies.end() && admin_.may_see(queue_resources, vhost(), "");
    if (!sets && !exists) co_return no_such("policy", words_[1], vhost());
    if (!sets) co_return with_json(policy_json(vhost(), found->second.stored));
    CO_TRY(proto::NamedPolicy policy, policy_in(words_[1], body_));
    CO_TRY_STATUS(co_await admin_.set_policy(vhost(), std::move(policy)));
    co_return without_body(exists ? 204 : 201);
  }

  Answer overview() {
    CO_TRY(const auto queues, co_await admin_.queues(""));
    uint64_t ready = 0, unacknowledged = 0, consumers = 0;
    QueueRates rates;
    for (const proto::QueueInfo& each : queues) {
      const QueueRates its = samples_.rates_of(each, broker_.context.executor.now());
      rates.published += its.published;
      rates.delivered += its.delivered;
      rates.acknowledged += its.acknowledged;
      ready += each.state().ready();
      unacknowledged += each.state().unacknowledged();
      consumers += each.state().consumers();
    }
    const std::string version = rabbitmq_version(broker_.context.settings);
    json::object all{{"product_name", "Asterism"},
                     {"rabbitmq_version", version},
                     {"management_version", version},
                     {"cluster_name", broker_.context.member.options.cluster_name}};
    all["queue_totals"] = json::object{
        {"messages", ready + unacknowledged}, {"messages_ready", ready}, {"messages_unacknowledged", unacknowledged}};
    all["object_totals"] =
        json::object{{"queues", queues.size()}, {"exchanges", admin_.exchanges("").size()}, {"consumers", consumers}};
    add_rates_json(rates, all["message_stats"].emplace_object());
    all["product_version"] = version;
    all["node"] = node_name(broker_.context.member.cluster.name_of(broker_.context.self));
    all["disable_stats"] = false;
    // A node that does not answer must not make the whole overview fail.
    if (const auto connections = co_await clients({})) {
      uint64_t channels = 0;
      for (const proto::ClientConnection& each : *connections) channels += each.channel_count();
      all["object_totals"].as_object().insert({{"connections", connections->size()}, {"channels", channels}});
    }
    co_return with_json(all);
  }

  Answer serve_others() {
    if (is(get, {"overview"})) co_return co_await overview();
    if (is(get, {"whoami"})) {
      json::object user{{"name", user_ ? user_->role() : "guest"}};
      user["tags"] = json::array{!user_ || user_->rights().superuser ? "administrator" : "management"};
      co_return with_json(user);
    }
    if (is(get, {"cluster-name"}))
      co_return with_json(json::object{{"name", broker_.context.member.options.cluster_name}});
    if (is(get, {"feature-flags"})) co_return with_json(feature_flags_json());
    if (is(get, {"nodes"})) co_return with_list(nodes_json(broker_));
    if (is(get, {"nodes", "*"})) co_return with_named(nodes_json(broker_));
    if (is(get, {"users"}) || is(get, {"users", "*"})) {
      if (!admin_.is_superuser()) co_return fail(ErrorCode::unauthorized, "only a superuser lists the users");
      CO_TRY_STATUS(co_await admin_.refresh(""));
      json::array users = users_json(broker_.context.access);
      co_return words_.empty() ? with_list(std::move(users)) : with_named(users);
    }
    if (is(get, {"definitions"}) || is(get, {"definitions", "*"})) {
      CO_TRY(const json::object file, co_await admin_.definitions(vhost()));
      co_return with_json(file);
    }
    if (!is(post, {"definitions"}) && !is(post, {"definitions", "*"})) co_return unknown();
    const ImportOptions options{.vhost = vhost(), .may_rename_vhost = true, .request_time = management_limit};
    CO_TRY(const ImportReport report, co_await import_definitions(admin_, body_, options));
    if (report.problems.empty()) co_return without_body(204);
    std::string all;
    for (const Error& each : report.problems) all += (all.empty() ? "" : "\n") + each.message;
    co_return fail(report.problems.front().code, "{}", all);
  }

  Broker& broker_;
  RateSamples& samples_;
  const HttpRequest& request_;
  const std::optional<Principal> user_;
  Admin admin_;
  const json::object& body_;
  std::vector<Bytes> words_;
};

Task<HttpResponse> manage(Broker& broker, std::shared_ptr<RateSamples> samples, HttpRequest request) {
  if (!is_same_origin(request))
    co_return management_error({ErrorCode::unauthorized, "pages from elsewhere may not ask"});
  auto user = co_await broker.context.http_guard.sender(request);
  if (!user) co_return std::move(user.error());
  if (*user && !broker.limits.take((*user)->role(), broker.context.executor.now())) {
    HttpResponse refusal = management_error({ErrorCode::overloaded, over_limit_message((*user)->role())});
    refusal.status = 429;
    co_return refusal;
  }
  boost::system::error_code error;
  JsonArena arena;
  json::value body = co_await parse_json_body(request.body.empty() ? BytesView("{}") : request.body, arena, error);
  if (!body.is_object()) co_return management_error({ErrorCode::invalid_argument, "the body is no JSON object"});
  ManagementCall call(broker, *samples, request, std::move(*user), body.as_object());
  Result<HttpResponse> response = co_await call.serve();
  co_return response ? std::move(*response) : management_error(response.error());
}

}  // namespace

std::unique_ptr<HttpServer> serve_management(Broker& broker, std::unique_ptr<Listener> listener) {
  HttpRouter router;
  const auto samples = std::make_shared<RateSamples>();
  for (const HttpMethod method : {HttpMethod::get, HttpMethod::post, HttpMethod::put, HttpMethod::delete_})
    router.add(
        method, "/api/",
        [&broker, samples](HttpRequest request) { return manage(broker, samples, std::move(request)); },
        management_limit);
  router.add(HttpMethod::get, "/", [](HttpRequest) {
    return finished(HttpResponse::text(200,
                                       "The management API is below /api/. The console has a page of queues: "
                                       "asterism status prints its address.\n"));
  });
  HttpServerOptions options;
  options.limits.large_target = "/api/definitions";
  options.limits.large_body_bytes_max = definitions_bytes_max;
  options.large_bodies_max = 2;
  options.traffic = &broker.context.traffic;
  options.large_requests = broker.context.large_requests;
  return std::make_unique<HttpServer>(broker.context.executor, std::move(listener), std::move(router),
                                      broker.context.log, options);
}

}  // namespace asterism::queues
