// Requests about SCRAM credentials, which are the password verifiers of the cluster's roles.
#include "services/log/kafka/access_changes.h"
#include "services/log/kafka/acls.h"
#include "services/log/kafka/broker.h"

namespace asterism::kafka {

namespace {

constexpr int32_t scram_iterations_min = 4096, scram_iterations_max = 16'384;  // as in Kafka
constexpr size_t scram_salt_bytes_max = 1024;

std::optional<ScramHash> hash_of(ScramMechanism mechanism) {
  if (mechanism == ScramMechanism::sha256) return ScramHash::sha256;
  if (mechanism == ScramMechanism::sha512) return ScramHash::sha512;
  return std::nullopt;
}

DescribeUserScramCredentialsResponse::User describe_credentials(const std::string& name, const Role* role) {
  if (role == nullptr || !role->password)
    return {name, Error::resource_not_found, "Attempt to describe a user credential that does not exist", {}};
  DescribeUserScramCredentialsResponse::User user{name, Error::none, {}, {}};
  for (const ScramMechanism mechanism : {ScramMechanism::sha256, ScramMechanism::sha512})
    if (const PasswordVerifier* verifier = role->verifier(*hash_of(mechanism)))
      user.credentials.push_back({mechanism, static_cast<int32_t>(verifier->iterations)});
  return user;
}

/// What one request wants for one user. It is done as a whole, or refused.
class CredentialChange {
 public:
  void add(const AlterUserScramCredentialsRequest::Deletion& deletion) {
    if (const auto hash = claim(deletion.name, deletion.mechanism)) removed.push_back(*hash);
  }

  void add(const AlterUserScramCredentialsRequest::Upsertion& upsertion) {
    const auto hash = claim(upsertion.name, upsertion.mechanism);
    if (!hash) return;
    const Bytes &salt = upsertion.salt.bytes, &salted = upsertion.salted_password.bytes;
    if (upsertion.iterations < scram_iterations_min || upsertion.iterations > scram_iterations_max)
      return set_error(answer, Error::unacceptable_credential,
                       fmt::format("The iterations must be from {} to {}", scram_iterations_min, scram_iterations_max));
    if (salt.empty() || salt.size() > scram_salt_bytes_max || salted.size() != digest_bytes(*hash))
      return set_error(answer, Error::unacceptable_credential,
                       fmt::format("The salt has 1 to {} bytes, and the salted password {}", scram_salt_bytes_max,
                                   digest_bytes(*hash)));
    set.push_back(verifier_from_salted(salted, salt, static_cast<uint32_t>(upsertion.iterations), *hash));
  }

  std::vector<ScramHash> removed;
  std::vector<PasswordVerifier> set;
  AlterUserScramCredentialsResponse::User answer;

 private:
  /// None where the change is refused.
  std::optional<ScramHash> claim(const std::string& name, ScramMechanism mechanism) {
    answer.name = name;
    const auto hash = hash_of(mechanism);
    if (const Status named = check_user_name(name); !named)
      set_error(answer, Error::unacceptable_credential, named.error().message);
    else if (!hash)
      set_error(answer, Error::unsupported_sasl_mechanism, "Unknown SCRAM mechanism");
    else if (!claimed_.insert(*hash).second)
      set_error(answer, Error::duplicate_resource, "A user credential cannot be altered twice in the same request");
    return answer.error == Error::none ? hash : std::nullopt;
  }

  std::set<ScramHash> claimed_;
};

/// The rules of ALTER ROLE … WITH PASSWORD: a role's password also opens its tables and files.
bool may_set_password(const AccessState& access, const Client& client, const std::string& name) {
  if (!client.principal) return true;
  const Rights& own = client.principal->rights();
  if (!own.login) return false;
  if (own.superuser || client.principal->role() == name) return true;
  return !access.rights(name)->superuser && client.may_on(Permission::alter, role_resource(name));
}

Task<Status> change_credentials(AccessChanges& changes, const AccessState& access, const Client& client,
                                const CredentialChange& change) {
  const std::string& name = change.answer.name;
  const Role* role = access.role(name);
  if (role == nullptr && change.removed.empty()) {
    Role created;
    created.name = name;
    created.login = true;
    created.password = change.set.back();
    if (change.set.size() > 1) created.other_password = change.set.front();
    co_return co_await changes.create_role(std::move(created));
  }
  const std::string what = fmt::format("ALTER ROLE <role {}> PASSWORD", name);
  if (!may_set_password(access, client, name))
    co_return changes.refuse(what, "This takes ALTER on the role, and for a superuser's role a superuser");
  for (const ScramHash hash : change.removed)
    if (role == nullptr || role->verifier(hash) == nullptr)
      co_return fail(ErrorCode::not_found, "Attempt to delete a user credential that does not exist");
  const bool leaves_none = change.set.empty() && change.removed.size() == (role->other_password ? 2u : 1u);
  if (leaves_none && client.principal && client.principal->role() == name)
    co_return fail(ErrorCode::invalid_argument, "A user cannot delete their own last credential");
  co_return co_await changes.change(what, AccessState::change_verifiers(name, change.removed, change.set));
}

}  // namespace

Task<DescribeUserScramCredentialsResponse> Broker::serve(Client& client, DescribeUserScramCredentialsRequest request,
                                                         int16_t) {
  DescribeUserScramCredentialsResponse response;
  if (!client.may_on_cluster(Permission::describe) && !client.may_on(Permission::describe, role_resources)) {
    set_error(response, Error::cluster_authorization_failed,
              "Listing credentials takes DESCRIBE on all brokers or on all roles");
    co_return response;
  }
  const AccessState& access = context().access;
  if (!request.users || request.users->empty()) {
    for (const auto& [name, role] : access.roles())
      if (role.password) response.users.push_back(describe_credentials(name, &role));
    co_return response;
  }
  if (request.users->size() > AccessState::roles_max) {
    set_error(response, Error::invalid_request,
              fmt::format("A request names at most {} users", AccessState::roles_max));
    co_return response;
  }
  co_await drop_repeats(*request.users, &DescribeUserScramCredentialsRequest::User::name);
  for (const auto& user : *request.users)
    response.users.push_back(describe_credentials(user.name, access.role(user.name)));
  co_return response;
}

Task<AlterUserScramCredentialsResponse> Broker::serve(Client& client, AlterUserScramCredentialsRequest request,
                                                      int16_t) {
  AlterUserScramCredentialsResponse response;
  if (request.deletions.size() + request.upsertions.size() > access_changes_max) {
    const std::string too_many = fmt::format("A request changes at most {} credentials", access_changes_max);
    for (const auto& each : request.deletions) response.users.push_back({each.name, Error::invalid_request, too_many});
    for (const auto& each : request.upsertions) response.users.push_back({each.name, Error::invalid_request, too_many});
    co_return response;
  }
  std::map<std::string, CredentialChange> by_user;
  for (const auto& deletion : request.deletions) by_user[deletion.name].add(deletion);
  for (const auto& upsertion : request.upsertions) by_user[upsertion.name].add(upsertion);
  AccessChanges changes(context(), client);
  for (auto& [name, change] : by_user) {
    if (change.answer.error == Error::none) {
      const Status done = co_await change_credentials(changes, context().access, client, change);
      if (!done) answer_access_error(change.answer, done.error());
    }
    response.users.push_back(std::move(change.answer));
  }
  co_return response;
}

}  // namespace asterism::kafka
