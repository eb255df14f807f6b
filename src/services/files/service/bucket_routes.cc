#include "services/files/service/bucket_routes.h"

#include <boost/json.hpp>

#include "front/service/json_router.h"
#include "services/files/s3/access.h"
#include "services/files/s3/signer.h"

namespace asterism {

namespace json = boost::json;

namespace {

Task<Result<json::object>> make_bucket(ServiceContext& context, s3::Server& server, JsonCall& call) {
  s3::Store& store = server.store();
  const std::string name = call.text("name"), directory = call.text("directory");
  if (!s3::is_bucket_name(name))
    co_return fail(ErrorCode::invalid_argument,
                   "a bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens");
  FileUser user = call.sender ? FileUser::of(*call.sender) : administrator;
  if (!call.sender && !call.text("owner").empty()) user.name = call.text("owner");
  if (!user.administrator && context.access.requires_grants() && !s3::has_grant_on_bucket(user, name))
    co_return fail(ErrorCode::unauthorized, "{} needs MODIFY on the file {}/{}", user.name, s3::buckets_path, name);
  if (call.flag("flat")) {
    if (!directory.empty()) co_return fail(ErrorCode::invalid_argument, "a flat bucket has no directory of files");
    const Status made = co_await store.make_flat_bucket(std::move(user), name);
    if (!made && made.error().code == ErrorCode::already_exists)
      co_return fail(ErrorCode::already_exists, "the bucket {} exists already; --convert makes a directory flat", name);
    CO_TRY_STATUS(made);
    co_return json::object{{"bucket", name}, {"flat", true}};
  }
  if (!directory.empty()) {
    CO_TRY(const Names::Entry entry, co_await store.files().find(user, directory));
    if (entry.kind != Names::Kind::directory || directory == "/" || directory.starts_with("/.reserved"))
      co_return fail(ErrorCode::invalid_argument, "{} cannot be a bucket: name a directory below /", directory);
  }
  CO_TRY_STATUS(co_await store.make_bucket(std::move(user), name, directory));
  co_return json::object{{"bucket", name}};
}

Task<Result<s3::Bucket>> find_own_bucket(s3::Store& store, JsonCall& call) {
  const std::string name = call.text("name");
  s3::Checked<s3::Bucket> bucket = co_await store.find_bucket(name);
  if (!bucket && bucket.error().status == 404) co_return fail(ErrorCode::not_found, "there is no bucket {}", name);
  if (!bucket) co_return fail(ErrorCode::unavailable, "{}", bucket.error().message);
  if (call.sender && !call.sender->rights().superuser && call.sender->role() != bucket->entry.owner)
    co_return fail(ErrorCode::unauthorized, "only the owner of the bucket {} and superusers may do this", name);
  co_return std::move(*bucket);
}

/// Begins a conversion, or has this node go on with it. The command calls again until it is done.
Task<Result<json::object>> convert_bucket(ServiceContext& context, s3::Server& server, JsonCall& call) {
  CO_TRY(const s3::Bucket bucket, co_await find_own_bucket(server.store(), call));
  if (bucket.is_declared())
    co_return fail(ErrorCode::invalid_argument, "{} is the declared directory {}, which cannot become flat",
                   bucket.name, bucket.path);
  json::object answer{{"bucket", bucket.name}, {"done", bucket.flat && !bucket.flat->is_converting()}};
  if (answer["done"] == true) co_return answer;
  if (!bucket.flat) CO_TRY_STATUS(co_await server.conversions().begin(bucket));
  const s3::Conversions::Progress progress = server.conversions().go_on(bucket.name);
  if (progress.failure)
    co_return fail(ErrorCode::internal, "the conversion has stopped, and the same command goes on with it: {}",
                   progress.failure->message);
  answer["objects"] = progress.objects;
  answer["bytes"] = progress.bytes;
  co_return answer;
}

Task<Result<json::object>> show_buckets(ServiceContext& context, s3::Server& server, JsonCall& call) {
  s3::Store& store = server.store();
  constexpr size_t shown_max = 100;
  const FileUser user = call.sender ? FileUser::of(*call.sender) : administrator;
  json::array buckets;
  Result<Names::Page> page = co_await store.files().list(user, std::string(s3::buckets_path), "", shown_max);
  if (!page && page.error().code == ErrorCode::not_found) page = Names::Page();
  CO_TRY_STATUS(page);
  for (const auto& [name, entry] : page->entries)
    if (const auto bucket = co_await store.find_bucket(name))
      buckets.push_back(json::object{
          {"name", name}, {"directory", bucket->path}, {"owner", entry.owner}, {"flat", bucket->flat.has_value()}});
  co_return json::object{{"buckets", std::move(buckets)}, {"more", page->more}};
}

/// Of the sender, or of the role that the call names.
Task<Result<AccessKey>> key_of(ServiceContext& context, JsonCall& call) {
  std::string role = call.text("role");
  if (role.empty() && !call.sender)
    co_return fail(ErrorCode::invalid_argument, "name the role whose key you want; presign takes it by --user");
  if (role.empty()) role = call.sender->role();
  if (call.sender && call.sender->role() != role && !call.sender->rights().superuser)
    co_return fail(ErrorCode::unauthorized, "only a superuser gets the access key of another role");
  // The role or its password may be newer than what this node has applied.
  CO_TRY_STATUS(co_await context.member.metadata.barrier(context.executor.now() + NamesClient::patience));
  const Role* found = role_of_access_key(context.access, percent_encode(role));
  if (found == nullptr)
    co_return fail(ErrorCode::not_found, "there is no role '{}' that logs in with a password", role);
  co_return AccessKey::of(*found).value();
}

Task<Result<json::object>> show_access_key(ServiceContext& context, s3::Server&, JsonCall& call) {
  if (context.logins == nullptr)
    co_return fail(ErrorCode::invalid_argument, "the cluster has no logins, so it takes any access key");
  CO_TRY(const AccessKey key, co_await key_of(context, call));
  co_return json::object{{"Version", 1}, {"AccessKeyId", key.id}, {"SecretAccessKey", key.secret}};
}

Task<Result<json::object>> presign_address(ServiceContext& context, s3::Server&, JsonCall& call) {
  constexpr uint64_t usual_seconds = 3600;
  const uint64_t seconds = call.number("seconds", usual_seconds);
  if (seconds == 0 || seconds > s3::presigned_seconds_max)
    co_return fail(ErrorCode::invalid_argument, "an address lasts 1 to {} seconds", s3::presigned_seconds_max);
  AccessKey key{.id = "any", .secret = "any"};
  if (context.logins != nullptr) {
    CO_TRY(key, co_await key_of(context, call));
  }
  const NodeInfo* self = context.member.cluster.node(context.self);
  const Address address = self != nullptr ? self->client_address("s3") : Address();
  if (address.port == 0) co_return fail(ErrorCode::unavailable, "this node does not serve S3: it needs s3_port");
  std::string host = address.to_string();
  // Clients leave the usual port out of the host that they sign.
  if (address.port == (context.clients_tls ? 443 : 80)) host.resize(host.rfind(':'));
  const std::string target = s3::presign(call.flag("put") ? HttpMethod::put : HttpMethod::get, host,
                                         "/" + call.text("path"), key, context.clock.wall_now(), seconds);
  co_return json::object{{"url", fmt::format("{}://{}{}", context.clients_tls ? "https" : "http", host, target)}};
}

}  // namespace

std::vector<ServiceRoute> bucket_routes(ServiceContext& context, s3::Server& server) {
  using enum JsonMember::Type;
  const JsonRouter router(context.http_guard);
  const auto route = [&](JsonRoute wanted, decltype(&make_bucket) serve) {
    return router.route(std::move(wanted),
                        JsonRouter::HandlerOf<json::object>(
                            [&context, &server, serve](JsonCall& call) { return serve(context, server, call); }));
  };
  return {
      route(
          {.path = "/files/bucket", .members = {{"name", text}, {"directory", text}, {"owner", text}, {"flat", flag}}},
          make_bucket),
      route({.path = "/files/convert", .members = {{"name", text}}}, convert_bucket),
      route({.path = "/files/buckets"}, show_buckets),
      route({.path = "/files/access-key", .members = {{"role", text}}, .act = {"SHOW ACCESS KEY", {"role"}}},
            show_access_key),
      route({.path = "/files/presign", .members = {{"path", text}, {"role", text}, {"seconds", number}, {"put", flag}}},
            presign_address)};
}

}  // namespace asterism
