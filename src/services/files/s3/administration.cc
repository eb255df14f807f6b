#include "services/files/s3/administration.h"

#include <boost/json.hpp>

#include "engine/base/digest.h"
#include "engine/base/utf8.h"
#include "engine/runtime/compute.h"
#include "front/access/chosen_secret.h"
#include "front/http/json_members.h"
#include "services/files/minio/named_policies.h"
#include "services/files/minio/sealed_body.h"
#include "services/files/s3/bodies.h"
#include "services/files/s3/bucket_rules.h"

namespace asterism::s3 {

namespace json = boost::json;

namespace {

constexpr std::string_view administration_prefixes[] = {"admin/v3/", "admin/v4/"};

Task<Status> change_roles(Call& call, Bytes command) {
  const Instant deadline = call.context.executor.now() + NamesClient::patience;
  CO_TRY_STATUS(co_await call.context.member.metadata.propose(AccessState::section_name, std::move(command), deadline));
  co_return Status();
}

std::unexpected<Fault> no_such_user(std::string_view name) {
  return fault(404, "XMinioAdminNoSuchUser", fmt::format("There is no role {:?}.", name));
}

std::unexpected<Fault> no_such_policy(std::string_view name) {
  return fault(404, "XMinioAdminNoSuchPolicy", fmt::format("There is no policy {:?}.", name));
}

Task<Checked<json::object>> receive_sealed(Call& call) {
  CO_TRY(Bytes body, co_await receive_text(call, minio::sealed_body_bytes_max));
  const Role* sender = call.context.access.role(call.requester.name);
  const std::optional<AccessKey> key = sender != nullptr ? AccessKey::of(*sender) : std::nullopt;
  if (!key) co_return access_denied();
  auto open = [body = std::move(body), secret = key->secret] { return minio::open_sealed_body(body, secret); };
  CO_TRY(const Bytes text, co_await run_computation(call.context.compute, 200ms, std::move(open)));
  auto parsed = parse_json_object(text);
  if (!parsed) co_return invalid_argument("The body is no object of JSON.");
  co_return std::move(*parsed);
}

/// No password fits it. Its keys derive from the sender's password, since the node's random numbers are no secret.
PasswordVerifier verifier_of_new_user(const Role& sender, Random& random) {
  PasswordVerifier verifier;
  while (verifier.salt.size() < password_salt_bytes) ByteWriter(verifier.salt).u64_be(random.next());
  verifier.iterations = password_iterations;
  verifier.stored_key = hmac_sha256(sender.password->server_key, "stored key of a user " + verifier.salt);
  verifier.server_key = hmac_sha256(sender.password->server_key, "server key of a user " + verifier.salt);
  return verifier;
}

/// A role that exists keeps its password.
Task<Done> add_user(Call& call) {
  const std::string name(call.request.parameter("accessKey"));
  CO_TRY(const json::object wanted, co_await receive_sealed(call));
  const std::string secret = exact_text_member(wanted, "secretKey");
  if (secret.size() < chosen_secret_bytes_min || secret.size() > chosen_secret_bytes_max)
    co_return invalid_argument(
        fmt::format("A secret has {} to {} bytes.", chosen_secret_bytes_min, chosen_secret_bytes_max));
  if (exact_text_member(wanted, "status") != "enabled" || !exact_text_member(wanted, "policy").empty())
    co_return not_implemented("Adding a user that is disabled, or with a policy,");
  const Role* existing = call.context.access.role(name);
  if (existing != nullptr && (!existing->login || !existing->password))
    co_return invalid_argument(fmt::format("The role {:?} exists, and does not log in with a password.", name));
  const Role* sender = call.context.access.role(call.requester.name);
  if (sender == nullptr || !sender->password) co_return access_denied();
  Role role = existing != nullptr ? *existing : Role();
  role.name = name;
  role.login = true;
  if (!role.password) role.password = verifier_of_new_user(*sender, call.context.random);
  role.options[chosen_secret_option] = seal_chosen_secret(*role.password, secret);
  Bytes command =
      existing != nullptr ? AccessState::alter({.name = name, .options = role.options}) : AccessState::create(role);
  CO_TRY_STATUS(co_await change_roles(call, std::move(command)));
  co_return Done();
}

Task<Done> remove_user(Call& call) {
  const std::string name(call.request.parameter("accessKey"));
  const Role* role = call.context.access.role(name);
  if (role == nullptr || !role->login) co_return no_such_user(name);
  if (call.context.access.rights(name)->superuser) co_return access_denied("A superuser is removed by DROP ROLE.");
  CO_TRY_STATUS(co_await change_roles(call, AccessState::drop(name)));
  co_return Done();
}

Task<Done> store_policy(Call& call, std::string name, Bytes document) {
  const Role wanted = minio::make_policy_role(name, document);
  const Role* existing = call.context.access.role(wanted.name);
  if (existing != nullptr && !minio::document_in(existing))
    co_return invalid_argument(fmt::format("The role {:?} exists, and is no policy.", wanted.name));
  Bytes command = existing != nullptr ? AccessState::alter({.name = wanted.name, .options = wanted.options})
                                      : AccessState::create(wanted);
  CO_TRY_STATUS(co_await change_roles(call, std::move(command)));
  co_return Done();
}

Task<Done> add_policy(Call& call) {
  const std::string name(call.request.parameter("name"));
  if (name.empty() || name.size() > minio::policy_name_bytes_max || name.contains(',') || !is_utf8(name))
    co_return invalid_argument(
        fmt::format("A policy's name has 1 to {} bytes, and no comma.", minio::policy_name_bytes_max));
  CO_TRY(Bytes document, co_await receive_text(call, configuration_bytes_max));
  const Result<policy::Policy> rules = policy::Policy::parse_of_user(document, "");
  if (!rules && rules.error().code == ErrorCode::unsupported) co_return not_implemented(rules.error().message);
  if (!rules) co_return fault(400, "MalformedPolicy", rules.error().message);
  if (rules->has_deny())
    co_return fault(501, "NotImplemented",
                    "Other protocols would pass a user's Deny by: put it into the bucket's policy.");
  co_return co_await store_policy(call, name, std::move(document));
}

Task<Done> remove_policy(Call& call) {
  const std::string_view name = call.request.parameter("name");
  const std::string role = minio::role_of_policy(name);
  if (!minio::document_in(call.context.access.role(role))) co_return no_such_policy(name);
  CO_TRY_STATUS(co_await change_roles(call, AccessState::drop(role)));
  co_return Done();
}

Task<Done> set_attached(Call& call, std::string name, std::string user, bool attaches) {
  const AccessState& access = call.context.access;
  const std::string role = minio::role_of_policy(name);
  if (!minio::document_in(access.role(role))) {
    if (minio::canned_policy(name).empty()) co_return no_such_policy(name);
    CO_TRY_STATUS(co_await store_policy(call, name, Bytes(minio::canned_policy(name))));
  }
  if (access.role(user) == nullptr) co_return no_such_user(user);
  if (access.role(user)->member_of.contains(role) == attaches) co_return Done();
  CO_TRY_STATUS(co_await change_roles(call, attaches ? AccessState::join(role, user) : AccessState::leave(role, user)));
  co_return Done();
}

Task<Done> change_attached(Call& call) {
  const bool attaches = call.key().ends_with("attach");
  CO_TRY(const json::object wanted, co_await receive_sealed(call));
  const std::string user = exact_text_member(wanted, wanted.contains("user") ? "user" : "group");
  const json::value* names = wanted.if_contains("policies");
  if (names == nullptr || !names->is_array() || !std::ranges::all_of(names->get_array(), &json::value::is_string))
    co_return invalid_argument("The body names no policies.");
  for (const json::value& each : names->get_array()) {
    const std::string name(each.get_string());
    AuditedAct act(call.context.audit, role_name(call.requester.login), call.request.http().from,
                   fmt::format("{} POLICY {:?} OF {:?}", attaches ? "ATTACH" : "DETACH", name, user));
    CO_TRY_STATUS(recorded(act, co_await set_attached(call, name, user, attaches)));
  }
  co_return Done();
}

struct AdministrativeOperation {
  HttpMethod method;
  std::string_view name;
  Task<Done> (*serve)(Call&);
  int status;                  // 204 tells the client that no encrypted answer follows
  std::string_view words{};    // for the audit log; empty: it writes its own lines
  std::string_view subject{};  // a parameter
};

constexpr AdministrativeOperation administrative_operations[] = {
    {HttpMethod::put, "add-user", add_user, 200, "SET SECRET OF ROLE", "accessKey"},
    {HttpMethod::delete_, "remove-user", remove_user, 200, "DROP ROLE", "accessKey"},
    {HttpMethod::put, "add-canned-policy", add_policy, 200, "SET POLICY", "name"},
    {HttpMethod::delete_, "remove-canned-policy", remove_policy, 200, "DROP POLICY", "name"},
    {HttpMethod::post, "idp/builtin/policy/attach", change_attached, 204},
    {HttpMethod::post, "idp/builtin/policy/detach", change_attached, 204}};

}  // namespace

bool Administration::is_asked(const Request& request) {
  const auto begins_key = [&](std::string_view prefix) { return request.key().starts_with(prefix); };
  return request.bucket() == "minio" && std::ranges::any_of(administration_prefixes, begins_key);
}

Task<Response> Administration::serve(Call& call) {
  const std::string_view name = std::string_view(call.key()).substr(administration_prefixes[0].size());
  const auto operation = std::ranges::find(administrative_operations, name, &AdministrativeOperation::name);
  if (operation == std::end(administrative_operations) || operation->method != call.request.http().method)
    co_return not_implemented(fmt::format("MinIO's operation {:?}", name));
  // Without logins every key may do everything already, and the sender's secret, which opens the body, is unknown.
  if (!call.has_logins()) co_return empty_response(operation->status);
  if (!call.requester.administrator) co_return access_denied("Only superusers may do this.");
  const Semaphore::Permit turn = co_await turn_.acquire();
  // The script's previous request may have gone to another node.
  CO_TRY_STATUS(co_await call.context.member.metadata.barrier(call.context.executor.now() + NamesClient::patience));
  std::optional<AuditedAct> act;
  if (!operation->words.empty())
    act.emplace(call.context.audit, role_name(call.requester.login), call.request.http().from,
                fmt::format("{} {:?}", operation->words, call.request.parameter(operation->subject)));
  const Done done = co_await operation->serve(call);
  CO_TRY_STATUS(act ? recorded(*act, done) : done);
  co_return empty_response(operation->status);
}

}  // namespace asterism::s3
