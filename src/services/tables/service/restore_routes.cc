#include "services/tables/service/restore_routes.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

#include "engine/base/hash.h"
#include "engine/runtime/task_group.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "front/shards/shard_service.h"

namespace asterism::tables {

namespace {

constexpr Duration write_limit = 10s;
constexpr size_t mutations_in_turn = 256;

Result<std::string> name_in(const HttpRequest& request) {
  const auto body = parse_json_object(request.body);
  const boost::json::value* name = body ? body->if_contains("name") : nullptr;
  if (name == nullptr || !name->is_string()) return fail(ErrorCode::corrupt, "the request must have a text name");
  return std::string(name->get_string());
}

std::optional<Consistency> level_in(const HttpRequest& request) {
  const std::string* wanted = request.parameter("consistency");
  if (wanted == nullptr) return Consistency::quorum;
  for (uint16_t number = 0; number <= static_cast<uint16_t>(Consistency::local_one); ++number)
    if (const auto level = static_cast<Consistency>(number); *wanted == to_string(level)) return level;
  return std::nullopt;
}

Error error_of(const RequestFailure& failed) {
  using Kind = RequestFailure::Kind;
  if (failed.kind == Kind::invalid) return {ErrorCode::invalid_argument, failed.message};
  if (failed.kind == Kind::overloaded) return {ErrorCode::overloaded, failed.message};
  const char* what = failed.kind == Kind::unavailable ? "are up" : "answered";
  return {ErrorCode::unavailable, fmt::format("{} ({} of the {} replicas that {} wants {})", failed.message,
                                              failed.received, failed.required, to_string(failed.consistency), what)};
}

}  // namespace

/// What one request writes of one shard.
struct RestoreRoutes::Group {
  TablePtr table;
  ShardId shard;
  std::vector<Bytes> mutations;
};

void RestoreRoutes::add_routes(HttpRouter& router) {
  const auto add = [&](const char* path, Answer (RestoreRoutes::*serve)(HttpRequest),
                       std::optional<Duration> limit = {}) {
    routes_.add(router, path, std::bind_front(serve, this), limit);
  };
  add("/snapshots/create", &RestoreRoutes::create_snapshot, Snapshots::take_limit + std::chrono::minutes(1));
  add("/snapshots/list", &RestoreRoutes::list_snapshots);
  add("/snapshots/delete", &RestoreRoutes::delete_snapshot, std::chrono::minutes(3));
  add("/restore/schema", &RestoreRoutes::tell_schema);
  add("/restore/create", &RestoreRoutes::create);
  add(restore_rows_target, &RestoreRoutes::write_rows);
}

RestoreRoutes::Answer RestoreRoutes::create_snapshot(HttpRequest request) {
  CO_TRY(const std::string name, name_in(request));
  auto made = co_await snapshots_.create(name);
  routes_.audit(request, "CREATE SNAPSHOT " + name, made ? Status() : Status(fail(made.error())));
  if (!made) co_return fail(made.error());
  co_return HttpResponse::json(200, boost::json::serialize(*made));
}

RestoreRoutes::Answer RestoreRoutes::list_snapshots(HttpRequest) {
  CO_TRY(const boost::json::object found, co_await snapshots_.list());
  co_return HttpResponse::json(200, boost::json::serialize(found));
}

RestoreRoutes::Answer RestoreRoutes::delete_snapshot(HttpRequest request) {
  CO_TRY(const std::string name, name_in(request));
  Status removed = co_await snapshots_.remove(name);
  routes_.audit(request, "DELETE SNAPSHOT " + name, removed);
  if (!removed) co_return fail(removed.error());
  co_return HttpResponse::json(200, R"({"ok":true})");
}

RestoreRoutes::Answer RestoreRoutes::tell_schema(HttpRequest) {
  CO_TRY_STATUS(co_await member_.metadata.barrier(executor_.now() + decide_limit));
  boost::json::object datacenters;
  for (const auto& [id, node] : member_.cluster.nodes()) {
    if (datacenters.contains(node.place.datacenter)) continue;
    datacenters[node.place.datacenter] = member_.cluster.ring().machines_in(node.place.datacenter);
  }
  const boost::json::object answer{{"schema", to_hex(parts_.schema.snapshot())},
                                   {"applied", static_cast<int64_t>(member_.metadata.applied_index())},
                                   {"datacenters", std::move(datacenters)}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

RestoreRoutes::Answer RestoreRoutes::create(HttpRequest request) {
  CO_TRY_STATUS(parts_.schema.check_creation(request.body));
  auto done = co_await member_.metadata.propose(Schema::section_name, request.body, executor_.now() + decide_limit);
  routes_.audit(request, "RESTORE SCHEMA", done ? Status() : Status(fail(done.error())));
  if (!done) co_return fail(done.error());
  co_return HttpResponse::json(200, R"({"ok":true})");
}

/// Mutations by their shard, each checked. Errors: corrupt; not_found where a table is gone.
Task<Result<std::vector<RestoreRoutes::Group>>> RestoreRoutes::group(BytesView body) {
  std::vector<Group> groups;
  ByteReader in(body);
  for (size_t count = 1; !in.at_end(); ++count) {
    const BytesView mutation = in.sized();
    if (in.failed()) break;
    CO_TRY(const auto view, MutationView::decode(mutation));
    if (view.token != murmur3_token(view.partition_key))
      co_return fail(ErrorCode::corrupt, "a mutation has a token that is not its key's");
    const TablePtr table = parts_.schema.table(view.table);
    if (!table) co_return fail(ErrorCode::not_found, "a table was dropped meanwhile");
    const Shard* shard = member_.cluster.find(table->keyspace, view.token);
    if (shard == nullptr) co_return fail(ErrorCode::not_found, "keyspace {} has no shards", table->keyspace);
    auto of = std::ranges::find_if(
        groups, [&](const Group& each) { return each.shard == shard->id && each.table->number == view.table; });
    if (of == groups.end()) of = groups.insert(of, {table, shard->id, {}});
    of->mutations.emplace_back(mutation);
    if (count % mutations_in_turn == 0) co_await long_turn();
  }
  if (in.failed()) co_return fail(ErrorCode::corrupt, "the body is no list of mutations");
  co_return groups;
}

RestoreRoutes::Answer RestoreRoutes::write_rows(HttpRequest request) {
  const auto level = level_in(request);
  if (!level) co_return fail(ErrorCode::corrupt, "unknown consistency level");
  const Instant deadline = executor_.now() + write_limit;
  if (const std::string* text = request.parameter("applied")) {
    uint64_t applied = 0;
    if (std::from_chars(text->data(), text->data() + text->size(), applied).ec != std::errc())
      co_return fail(ErrorCode::corrupt, "applied must be a number");
    CO_TRY_STATUS(co_await member_.metadata.applied(applied, deadline));
  }
  CO_TRY(std::vector<Group> groups, co_await group(request.body));
  Bytes().swap(request.body);
  std::optional<Error> failed;
  TaskGroup writing(executor_);
  for (Group& each : groups)
    writing.spawn([](Coordinator& coordinator, Group group, Consistency wanted, Instant until,
                     std::optional<Error>& out) -> Task<void> {
      auto served =
          co_await coordinator.write_versions(std::move(group.table), std::move(group.mutations), wanted, until);
      if (!served && !out) out = error_of(served.error());
    }(parts_.coordinator, std::move(each), *level, deadline, failed));
  co_await writing.join();
  if (failed) co_return fail(std::move(*failed));
  co_return HttpResponse::json(200, R"({"ok":true})");
}

}  // namespace asterism::tables
