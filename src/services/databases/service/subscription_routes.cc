#include <boost/json.hpp>

#include "services/databases/changes/logical_copy.h"
#include "services/databases/changes/source_passwords.h"
#include "services/databases/service/routes.h"

namespace asterism::databases {

namespace {

using logical::SubscriptionStep;

constexpr size_t source_text_bytes_max = 8 << 10;

/// The instance of the call's `database`, which is an import's, and has the name of its subscription.
Task<Result<InstanceGroup*>> choose_by_import(RouteParts parts, const JsonCall& call) {
  if (!logical::is_copy_name(call.text("database"), logical::import_prefix))
    co_return fail(ErrorCode::invalid_argument, "only the database of an import subscribes");
  for (const char* member : {"source", "password"}) {
    const std::string text = call.text(member);
    if (text.size() > source_text_bytes_max || text.find_first_of(std::string_view("\0\r\n", 3)) != text.npos)
      co_return fail(ErrorCode::invalid_argument, "the {} must be one line of at most {} bytes", member,
                     source_text_bytes_max);
  }
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  co_return chosen.group;
}

Task<Result<boost::json::object>> serve_subscription(RouteParts parts, JsonCall& call, SubscriptionStep step) {
  CO_TRY(InstanceGroup* const group, co_await choose_by_import(parts, call));
  Member& member = parts.context.member;
  const std::string name = call.text("database"), password = call.text("password");
  if (step == SubscriptionStep::drop || !password.empty())
    CO_TRY_STATUS(co_await set_source_password(member, *group, name, password, route_limit));
  const std::string text = logical::subscription_sql(step, {.name = name, .source = call.text("source")});
  CO_TRY(const Bytes answer, co_await ask_primary(member, *group, text, route_limit, name));
  co_return boost::json::object{{"answer", answer}};
}

}  // namespace

Task<Status> check_no_subscription(RouteParts parts, InstanceGroup& group, std::string database) {
  CO_TRY(const Bytes name,
         co_await ask_primary(parts.context.member, group, Catalog::find_subscription(database), route_limit));
  if (name.empty()) co_return Status();
  co_return fail(ErrorCode::invalid_argument,
                 "the subscription {} would go on writing to the old place of the rows: drop it first", name);
}

Task<Status> drop_subscription_of(RouteParts parts, InstanceGroup& group, std::string database) {
  Member& member = parts.context.member;
  if (logical::is_copy_name(database, logical::import_prefix))
    CO_TRY_STATUS(co_await set_source_password(member, group, database, "", route_limit));
  CO_TRY(const Bytes name, co_await ask_primary(member, group, logical::find_subscription(database), route_limit));
  if (name.empty()) co_return Status();
  const std::string text = logical::subscription_sql(SubscriptionStep::drop, {.name = name});
  CO_TRY_STATUS(co_await ask_primary(member, group, text, route_limit, database));
  co_return Status();
}

std::vector<ServiceRoute> subscription_routes(RouteParts parts) {
  using enum JsonMember::Type;
  const auto route = [&](JsonRoute declared, SubscriptionStep step) {
    // The server connects to whatever the caller names, which may be its own socket.
    declared.proven = declared.superuser = true;
    return JsonRouter(parts.context.http_guard).route(std::move(declared), [=](JsonCall& call) {
      return serve_subscription(parts, call, step);
    });
  };
  const JsonMember database{"database", text}, password{"password", text};
  return {route({.path = "/databases/subscription/create",
                 .members = {database, {"source", text}, password},
                 .act = {.words = "CREATE SUBSCRIPTION", .subjects = {"database"}}},
                SubscriptionStep::create),
          route({.path = "/databases/subscription/enable", .members = {database, password}}, SubscriptionStep::enable),
          route({.path = "/databases/subscription/show", .members = {database}}, SubscriptionStep::show),
          route({.path = "/databases/subscription/drop",
                 .members = {database},
                 .act = {.words = "DROP SUBSCRIPTION", .subjects = {"database"}}},
                SubscriptionStep::drop)};
}

}  // namespace asterism::databases
