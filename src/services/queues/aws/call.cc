#include "services/queues/aws/call.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "front/http/json_members.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/store/named_policies.h"

namespace asterism::queues::aws {

constexpr size_t known_queues_max = 1024;

proto::Command KnownQueue::command() const {
  proto::Command about;
  *about.mutable_queue() = name();
  about.set_revision(info.definition().revision());
  return about;
}

Task<Checked<std::shared_ptr<KnownQueue>>> Endpoint::describe(Bytes queue) {
  Result<proto::QueueInfo> info = co_await broker.groups.describe(queues::queue_name(Topology::default_vhost, queue));
  if (info && info->definition().owner() != 0) info = fail(ErrorCode::not_found, "it is exclusive");
  if (!info) {
    known.erase(queue);
    co_return std::unexpected(info.error());
  }
  const auto fresh = std::make_shared<KnownQueue>(std::move(*info));
  if (known.size() >= known_queues_max)
    std::erase_if(known, [](const auto& each) { return each.second.use_count() == 1; });
  // Long polls wait for their turn at the one that is kept.
  std::shared_ptr<KnownQueue>& kept = known[queue];
  if (!kept || kept->name().id() != fresh->name().id() ||
      kept->info.definition().revision() != fresh->info.definition().revision())
    kept = fresh;
  co_return fresh;
}

Task<Checked<void>> Endpoint::change_attributes(Bytes queue, ChangeAttributes change) {
  while (true) {
    CO_TRY(const auto before, co_await describe(queue));
    QueueAttributes attributes = before->attributes;
    CO_TRY_STATUS(change(attributes));
    proto::Command command = before->command();
    proto::Definition& wanted = *command.mutable_alter();
    wanted.set_arguments(attributes.encode());
    if (wanted.arguments().size() > arguments_bytes_max)
      co_return fault("InvalidAttributeValue", "The attributes and tags of a queue have at most {} KiB.",
                      arguments_bytes_max >> 10);
    *wanted.mutable_queue() = before->name();
    CO_TRY_STATUS(apply_policies(broker.exchanges.topology(), wanted));
    command.set_policies_digest(broker.exchanges.topology().policies_digest());
    const Result<proto::Outcome> outcome = co_await broker.groups.propose(std::move(command));
    if (outcome) co_return Checked<void>();
    if (outcome.error().code != ErrorCode::wrong_epoch) co_return std::unexpected(outcome.error());
  }
}

std::string Endpoint::new_uuid() const {
  const uint64_t high = broker.context.random.next();
  return uuid_of(high, broker.context.random.next());
}

Checked<Bytes> Call::queue_name() const {
  if (!parameters.text("QueueUrl") && path.size() > 1) return path.substr(path.rfind('/') + 1);
  TRY(BytesView url, parameters.required("QueueUrl"));
  if (url.ends_with('/')) url.remove_suffix(1);
  return percent_decode(url.substr(url.rfind('/') + 1), false).value_or("");
}

std::string Call::url_of(BytesView queue) const {
  return fmt::format("{}/{}/{}", origin, account, percent_encode(queue));
}

std::string Call::user_arn() const {
  return fmt::format("arn:aws:iam::{}:user/{}", account, session.user() ? session.user()->role() : "guest");
}

Checked<void> Call::check_visible(std::string_view kind, BytesView name) const {
  if (!may_see(session.user(), kind, session.vhost(), name)) TRY_STATUS(session.check(Permission::read, kind, name));
  return {};
}

Checked<void> Call::check_disk() const {
  if (!endpoint.broker.groups.lacks_disk()) return {};
  return std::unexpected(Fault("ServiceUnavailable", "The node is low on disk, and takes no messages.", 503));
}

/// The usual statement that demands TLS denies nothing to a cluster's clients that have it.
static bool denies_access(const json::value& statement) {
  if (!statement.is_object() || Parameters(statement.get_object()).text("Effect") != "Deny") return false;
  boost::system::error_code error;
  return statement.find_pointer("/Condition/Bool/aws:SecureTransport", error) == nullptr;
}

Status Call::admit_attribute(BytesView name, BytesView value) const {
  Broker& broker = endpoint.broker;
  const bool encrypts =
      name == "KmsMasterKeyId" ? !value.empty() : name == "SqsManagedSseEnabled" && folded(value) == "true";
  if (encrypts)
    return fail(ErrorCode::invalid_argument,
                "Messages are not encrypted on disk: leave this attribute out, and encrypt the nodes' disks");
  if (name != "Policy" || value.empty()) return {};
  const json::object policy = parse_json_object(value).value_or(json::object());
  const json::value* listed = policy.if_contains("Statement");
  const bool denies = listed != nullptr && (listed->is_array() ? std::ranges::any_of(listed->get_array(), denies_access)
                                                               : denies_access(*listed));
  if (denies && broker.context.logins != nullptr)
    return fail(ErrorCode::invalid_argument, "A policy cannot deny access here: revoke the permissions of the role");
  broker.warn_once("the attribute Policy of SQS and SNS has no effect: the permissions of roles decide");
  return {};
}

Task<Answer> Call::with_queue(Permission permission, UseQueue use) {
  CO_TRY(const Bytes name, queue_name());
  CO_TRY_STATUS(session.check(permission, queue_resources, name));
  for (bool is_fresh = false;; is_fresh = true) {
    if (is_fresh || !endpoint.known.contains(name)) {
      CO_TRY_STATUS(co_await endpoint.describe(name));
      is_fresh = true;
    }
    const std::shared_ptr<KnownQueue> queue = endpoint.known.at(name);
    Answer answer = co_await use(*queue);
    if (answer) co_return answer;
    const bool was_changed = answer.error().type == "ConcurrentAccess";
    if (!was_changed && (is_fresh || answer.error().status >= 500)) co_return answer;
  }
}

Checked<Bytes> with_statement(BytesView policy, json::object empty_policy, BytesView label,
                              std::optional<json::object> statement) {
  json::object document = parse_json_object(policy).value_or(std::move(empty_policy));
  json::value& listed = document["Statement"];
  json::array statements = listed.is_array() ? listed.as_array() : json::array();
  if (listed.is_object()) statements.push_back(listed);
  const auto labelled = std::find_if(statements.begin(), statements.end(), [&](const json::value& each) {
    return each.is_object() && Parameters(each.get_object()).text("Sid") == label;
  });
  if (statement && labelled != statements.end()) return fault("", "Already exists");
  if (!statement && labelled == statements.end()) return fault("", "can't find label");
  if (statement) statements.push_back(std::move(*statement));
  if (!statement) statements.erase(labelled);
  if (statements.empty()) return Bytes();
  listed = std::move(statements);
  return json::serialize(document);
}

json::value one_or_many(const std::vector<BytesView>& texts, fmt::format_string<BytesView> format) {
  json::array all;
  for (const BytesView text : texts) all.emplace_back(fmt::format(format, BytesView(text)));
  if (all.size() == 1) return all.front();
  return all;
}

}  // namespace asterism::queues::aws
