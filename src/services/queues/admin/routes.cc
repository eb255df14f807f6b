#include "services/queues/admin/routes.h"

#include <boost/json.hpp>

#include "engine/base/utf8.h"
#include "front/service/json_router.h"
#include "services/queues/admin/definitions.h"

namespace asterism::queues {

namespace {

using RouteAnswer = Task<Result<json::object>>;

Bytes vhost_in(const JsonCall& call) { return JsonMembers(call.body).text("vhost", Topology::default_vhost); }

/// With `most`, only so many queues and bindings: the queues with the most messages.
RouteAnswer list_route(Admin& admin, JsonCall& call) {
  const Bytes vhost = call.text("vhost");
  CO_TRY_STATUS(co_await admin.refresh(vhost));
  CO_TRY(std::vector<proto::QueueInfo> queues, co_await admin.queues(vhost));
  json::object answer{{"queue_count", queues.size()}};
  const uint64_t most = call.number("most", UINT64_MAX);
  if (queues.size() > most) {
    const auto messages = [](const proto::QueueInfo& each) {
      return each.state().ready() + each.state().unacknowledged();
    };
    std::multimap<uint64_t, size_t> by_messages;
    for (size_t i = 0; i < queues.size(); ++i) by_messages.emplace(messages(queues[i]), i);
    for (auto each = by_messages.begin(); by_messages.size() > most; each = by_messages.erase(each))
      queues[each->second].Clear();
  }
  json::array listed, bindings = admin.bindings(vhost);
  for (const proto::QueueInfo& each : queues)
    if (each.has_definition()) listed.push_back(queue_json(each, true));
  answer["binding_count"] = bindings.size();
  bindings.resize(std::min<uint64_t>(bindings.size(), most));
  answer["queues"] = std::move(listed);
  answer["bindings"] = std::move(bindings);
  co_return answer;
}

RouteAnswer show_route(Admin& admin, JsonCall& call) {
  const Bytes vhost = vhost_in(call), name = call.text("name");
  CO_TRY(const proto::QueueInfo queue, co_await admin.queue(vhost, name));
  CO_TRY_STATUS(co_await admin.refresh(vhost));
  json::object answer = queue_json(queue, true);
  answer["members"] = json::value_from(admin.nodes_of(queue.definition().queue()));
  answer["bindings"] = admin.bindings_json(vhost, (*admin.topology().vhost(vhost))->bindings_to(name, false));
  co_return answer;
}

RouteAnswer declare_route(Admin& admin, JsonCall& call) {
  CO_TRY_STATUS(co_await admin.declare_queue(vhost_in(call), call.text("name"), call.body));
  co_return co_await show_route(admin, call);
}

RouteAnswer publish_route(Admin& admin, JsonCall& call) {
  CO_TRY(const bool is_routed, co_await admin.publish(vhost_in(call), call.text("exchange"), call.body));
  co_return json::object{{"routed", is_routed}};
}

/// "published": the messages before the first that is refused, or that no queue takes. "later": those that are
/// stored behind it.
RouteAnswer publish_each_route(Admin& admin, JsonCall& call) {
  CO_TRY(const auto receipts,
         co_await admin.publish_each(vhost_in(call), call.text("exchange"), call.body, call.texts("payloads")));
  const auto is_stored = [](const Receipt& each) { return each.is_routed && !each.is_refused; };
  const auto failed = std::ranges::find_if_not(receipts, is_stored);
  json::object answer{{"published", failed - receipts.begin()},
                      {"later", std::count_if(failed, receipts.end(), is_stored)}};
  if (failed != receipts.end() && failed->is_refused) answer["refusal"] = check_taken(*failed).error().message;
  co_return answer;
}

RouteAnswer get_route(Admin& admin, JsonCall& call) {
  json::object answer;
  CO_TRY(answer["messages"], co_await admin.get(vhost_in(call), call.text("name"), call.body));
  co_return answer;
}

RouteAnswer purge_route(Admin& admin, JsonCall& call) {
  Session session = admin.session_in(vhost_in(call));
  CO_TRY(const uint64_t purged, co_await session.purge_queue(call.text("name")));
  co_return json::object{{"purged", purged}};
}

RouteAnswer delete_route(Admin& admin, JsonCall& call) {
  // The session refuses a user without the permission too, and records that.
  const Result<proto::QueueInfo> found = co_await admin.queue(vhost_in(call), call.text("name"));
  if (!found && found.error().code != ErrorCode::unauthorized) co_return fail(found.error());
  Session session = admin.session_in(vhost_in(call));
  CO_TRY(const uint64_t purged, co_await session.delete_queue(call.text("name"), false, call.flag("if_empty")));
  co_return json::object{{"purged", purged}};
}

RouteAnswer move_route(Admin& admin, JsonCall& call) {
  CO_TRY(const uint64_t moved,
         co_await admin.move(vhost_in(call), call.text("name"), call.text("to"), call.number("count", 1)));
  co_return json::object{{"moved", moved}};
}

RouteAnswer policies_route(Admin& admin, JsonCall& call) {
  CO_TRY_STATUS(co_await admin.refresh(call.text("vhost")));
  json::object answer;
  answer["policies"] = admin.policies(call.text("vhost"));
  co_return answer;
}

RouteAnswer set_policy_route(Admin& admin, JsonCall& call) {
  CO_TRY(const proto::NamedPolicy policy, policy_in(call.text("name"), call.body));
  CO_TRY_STATUS(co_await admin.set_policy(vhost_in(call), policy));
  co_return policy_json(vhost_in(call), policy);
}

RouteAnswer delete_policy_route(Admin& admin, JsonCall& call) {
  CO_TRY_STATUS(co_await admin.delete_policy(vhost_in(call), call.text("name")));
  co_return json::object{{"deleted", call.text("name")}};
}

RouteAnswer export_route(Admin& admin, JsonCall& call) { return admin.definitions(call.text("vhost")); }

RouteAnswer import_route(Admin& admin, JsonCall& call) {
  const json::object* file = call.body["definitions"].if_object();
  if (file == nullptr) co_return fail(ErrorCode::invalid_argument, "the definitions are no JSON object");
  CO_TRY(const ImportReport report,
         co_await import_definitions(admin, *file, {.vhost = call.text("vhost"), .sets_delivery_limit = true}));
  json::array problems, notes;
  for (const Error& each : report.problems) problems.emplace_back(to_utf8(each.message));
  for (const std::string& each : report.notes) notes.emplace_back(to_utf8(each));
  json::object answer{{"changes", report.changes}};
  answer["problems"] = std::move(problems);
  answer["notes"] = std::move(notes);
  co_return answer;
}

RouteAnswer access_key_route(Admin& admin, JsonCall& call) {
  CO_TRY(const aws::AccessKey key, co_await admin.access_key(call.text("role")));
  co_return json::object{{"Version", 1}, {"AccessKeyId", key.id}, {"SecretAccessKey", key.secret}};
}

}  // namespace

std::vector<ServiceRoute> queue_routes(Broker& broker) {
  using enum JsonMember::Type;
  const JsonRouter router(broker.context.http_guard);
  const auto route = [&](const char* action, RouteAnswer (*serve)(Admin&, JsonCall&), std::vector<JsonMember> members,
                         RouteAct act = {}) {
    members.push_back({"vhost", text});
    const JsonRouter::HandlerOf<json::object> handler = [&broker, serve](JsonCall& call) -> RouteAnswer {
      Admin admin(broker, call.sender, call.request.from);
      co_return co_await serve(admin, call);
    };
    return router.route(
        {.path = std::string("/queues/") + action, .members = std::move(members), .act = std::move(act)}, handler);
  };
  const JsonMember name{"name", text};
  return {
      route("list", list_route, {{"most", number}}),
      route("show", show_route, {name}),
      route("declare", declare_route, {name, {"durable", flag}, {"arguments"}}),
      route("publish", publish_route,
            {{"exchange", text}, {"routing_key", text}, {"payload", text}, {"payload_encoding", text}, {"properties"}}),
      route(
          "publish-each", publish_each_route,
          {{"exchange", text}, {"routing_key", text}, {"payloads", texts}, {"payload_encoding", text}, {"properties"}}),
      route("get", get_route, {name, {"count", number}, {"ackmode", text}, {"truncate", number}}),
      route("access-key", access_key_route, {{"role", text}}, {"SHOW ACCESS KEY", {"role"}}),
      route("export", export_route, {}),
      route("import", import_route, {{"definitions"}}),
      route("policies", policies_route, {}),
      route("set-policy", set_policy_route,
            {name, {"pattern", text}, {"apply-to", text}, {"priority"}, {"definition"}, {"fallback", flag}}),
      route("delete-policy", delete_policy_route, {name}),
      route("purge", purge_route, {name}),
      route("delete", delete_route, {name, {"if_empty", flag}}),
      route("move", move_route, {name, {"to", text}, {"count", number}}, {"MOVE MESSAGES", {"name", "to", "vhost"}})};
}

}  // namespace asterism::queues
