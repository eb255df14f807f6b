// The actions of SQS about queues.
#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "services/queues/aws/call.h"
#include "services/queues/aws/http_subscriptions.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t queue_name_bytes_max = 80, listed_queues_max = 1000;

using Pairs = std::vector<std::pair<BytesView, BytesView>>;

Task<Checked<std::shared_ptr<KnownQueue>>> visible_queue(Call& call) {
  CO_TRY(const Bytes name, call.queue_name());
  CO_TRY_STATUS(call.check_visible(queue_resources, name));
  co_return co_await call.endpoint.describe(name);
}

Task<Answer> change_queue(Call& call, Endpoint::ChangeAttributes change) {
  CO_TRY(const Bytes name, call.queue_name());
  CO_TRY_STATUS(call.session.check(Permission::create, queue_resources, name));
  CO_TRY_STATUS(co_await call.endpoint.change_attributes(name, std::move(change)));
  co_return std::nullopt;
}

Checked<void> add_tags(QueueAttributes& attributes, const Pairs& given) {
  FieldTable tags = attributes.tags();
  for (const auto& [key, value] : given)
    if (const std::string problem = add_tag(tags, key, value); !problem.empty())
      return fault("InvalidParameterValueException", "{}", problem);
  attributes.set_tags(tags);
  return {};
}

Checked<void> admit_attributes(const Call& call, const Pairs& given) {
  for (const auto& [name, value] : given)
    if (const Status admitted = call.admit_attribute(name, value); !admitted)
      return fault("InvalidAttributeValue", "Invalid value for the parameter {}. Reason: {}.", name,
                   admitted.error().message);
  return {};
}

Task<Checked<void>> check_dead_letter_queue(Call& call, Bytes source, const QueueAttributes& attributes) {
  const std::optional<Redrive> redrive = attributes.redrive();
  if (!redrive) co_return Checked<void>();
  CO_TRY_STATUS(call.session.check(Permission::read, queue_resources, source));
  CO_TRY_STATUS(call.session.check(Permission::write, queue_resources, redrive->queue));
  const auto target = co_await call.endpoint.describe(redrive->queue);
  if (target && (*target)->attributes.allows_source(source)) co_return Checked<void>();
  if (!target && target.error().status >= 500) co_return std::unexpected(target.error());
  co_return fault("InvalidParameterValueException", "Value {} for parameter RedrivePolicy is invalid. Reason: {}.",
                  attributes.text("RedrivePolicy"),
                  target ? "The RedriveAllowPolicy of the dead-letter queue does not allow this queue"
                         : "Dead letter target does not exist");
}

Checked<void> check_queue_name(BytesView name, bool wants_fifo) {
  const BytesView stem = wants_fifo && is_fifo(name) ? name.substr(0, name.rfind('.')) : name;
  if (is_plain_name(stem, queue_name_bytes_max) && name.size() <= queue_name_bytes_max && wants_fifo == is_fifo(name))
    return {};
  if (wants_fifo)
    return fault("InvalidParameterValueException",
                 "The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end "
                 "with .fifo suffix and be 1 to 80 in length.");
  return fault("InvalidParameterValueException",
               "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length");
}

Task<Answer> create_queue(Call& call) {
  CO_TRY(const BytesView name, call.parameters.required("QueueName"));
  Pairs given = call.parameters.pairs("Attributes");
  std::erase_if(given, [](const auto& each) { return each.first == "FifoQueue" && folded(each.second) == "false"; });
  CO_TRY_STATUS(check_queue_name(name, std::ranges::count(given, "FifoQueue", &Pairs::value_type::first) > 0));
  CO_TRY_STATUS(call.session.check(Permission::create, queue_resources, name));
  QueueAttributes wanted(Bytes(name), "");
  CO_TRY_STATUS(wanted.set(given, true, call.endpoint.now()));
  CO_TRY_STATUS(admit_attributes(call, given));
  CO_TRY_STATUS(add_tags(wanted, call.parameters.pairs(call.parameters.map("tags").empty() ? "Tags" : "tags")));
  CO_TRY_STATUS(co_await check_dead_letter_queue(call, Bytes(name), wanted));
  auto existing = co_await call.endpoint.describe(Bytes(name));
  if (!existing && existing.error().status < 500) {
    CO_TRY_STATUS(
        co_await call.session.declare_queue({.name = Bytes(name), .durable = true, .arguments = wanted.encode()}));
    existing = co_await call.endpoint.describe(Bytes(name));
  }
  CO_TRY(const auto queue, std::move(existing));
  for (const auto& [attribute, value] : given)
    if (wanted.text(attribute) != queue->attributes.text(attribute))
      co_return fault("QueueNameExists",
                      "A queue already exists with the same name and a different value for attribute {}", attribute);
  co_return json::object{{"QueueUrl", call.url_of(name)}};
}

Task<Answer> get_queue_url(Call& call) {
  CO_TRY(const BytesView name, call.parameters.required("QueueName"));
  CO_TRY_STATUS(call.check_visible(queue_resources, name));
  CO_TRY_STATUS(co_await call.endpoint.describe(Bytes(name)));
  co_return json::object{{"QueueUrl", call.url_of(name)}};
}

Task<Answer> delete_queue(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  CO_TRY_STATUS(co_await call.session.delete_queue(queue->name().name(), false, false));
  call.endpoint.known.erase(queue->name().name());
  co_return std::nullopt;
}

Task<Answer> purge_queue(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  CO_TRY_STATUS(co_await call.session.purge_queue(queue->name().name()));
  co_return std::nullopt;
}

/// Sorted.
Task<Checked<std::vector<Bytes>>> names_where(Call& call, std::function<bool(const proto::Definition&)> is_wanted) {
  CO_TRY(const auto queues, co_await call.endpoint.broker.groups.list(call.session.vhost()));
  std::vector<Bytes> names;
  for (const proto::QueueInfo& each : queues)
    if (const Bytes& name = each.definition().queue().name();
        each.definition().owner() == 0 && call.check_visible(queue_resources, name) && is_wanted(each.definition()))
      names.push_back(name);
  co_return names;
}

Answer page_of_urls(const Call& call, const std::vector<Bytes>& names, std::string_view member) {
  TRY(const auto most,
      call.parameters.number("MaxResults", 1, listed_queues_max, "MaxResults must be an integer between 1 and 1000"));
  Bytes last;
  if (const BytesView token = call.parameters.text("NextToken").value_or("");
      !token.empty() && !from_base64(token, last))
    return fault("InvalidParameterValueException", "Invalid NextToken value.");
  json::array urls;
  auto next = std::ranges::upper_bound(names, last);
  for (; next != names.end() && std::cmp_less(urls.size(), most.value_or(listed_queues_max)); ++next)
    urls.emplace_back(call.url_of(*next));
  json::object page;
  if (!urls.empty() || member == "queueUrls") page[member] = std::move(urls);
  if (most && next != names.end()) page["NextToken"] = to_base64(*std::prev(next));
  return page;
}

Task<Answer> list_queues(Call& call) {
  const BytesView prefix = call.parameters.text("QueueNamePrefix").value_or("");
  CO_TRY(const auto names, co_await names_where(call, [prefix](const proto::Definition& each) {
           return each.queue().name().starts_with(prefix) && !each.queue().name().starts_with(http_queue_prefix);
         }));
  co_return page_of_urls(call, names, "QueueUrls");
}

Task<Answer> list_dead_letter_sources(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  CO_TRY(const auto names, co_await dead_letter_sources(call, queue->name().name()));
  co_return page_of_urls(call, names, "queueUrls");
}

Task<Answer> get_queue_attributes(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  const json::object all = queue->attributes.all(queue->info.state(), call.region);
  json::object chosen, answer;
  for (const BytesView name : call.parameters.texts("AttributeNames")) {
    if (name != "All" && !QueueAttributes::is_known(name))
      co_return fault("InvalidAttributeName", "Unknown Attribute {}.", name);
    if (name == "All") chosen = all;
    if (all.contains(name)) chosen[name] = all.at(name);
  }
  if (!chosen.empty()) answer["Attributes"] = std::move(chosen);
  co_return answer;
}

Task<Answer> set_queue_attributes(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  const Pairs given = call.parameters.pairs("Attributes");
  if (given.empty())
    co_return fault("MissingRequiredParameterException", "The request must contain the parameter Attribute.Name.");
  const auto set = [&](QueueAttributes& attributes) { return attributes.set(given, false, call.endpoint.now()); };
  QueueAttributes changed = queue->attributes;
  CO_TRY_STATUS(set(changed));
  CO_TRY_STATUS(admit_attributes(call, given));
  if (call.parameters.map("Attributes").contains("RedrivePolicy"))
    CO_TRY_STATUS(co_await check_dead_letter_queue(call, queue->name().name(), changed));
  co_return co_await change_queue(call, set);
}

Task<Answer> tag_queue(Call& call) {
  return change_queue(
      call, [&call](QueueAttributes& attributes) { return add_tags(attributes, call.parameters.pairs("Tags")); });
}

Task<Answer> untag_queue(Call& call) {
  return change_queue(call, [&call](QueueAttributes& attributes) {
    FieldTable tags = attributes.tags();
    for (const BytesView key : call.parameters.texts("TagKeys")) tags.erase(key);
    attributes.set_tags(tags);
    return Checked<void>();
  });
}

Task<Answer> list_queue_tags(Call& call) {
  CO_TRY(const auto queue, co_await visible_queue(call));
  json::object tags, answer;
  for (const auto& [key, value] : queue->attributes.tags().entries) tags[to_utf8(key)] = to_utf8(value.content);
  if (!tags.empty()) answer["Tags"] = std::move(tags);
  co_return answer;
}

Task<Answer> change_permission(Call& call, bool adds) {
  CO_TRY(const BytesView label, call.parameters.required("Label"));
  CO_TRY(const Bytes name, call.queue_name());
  const std::string arn = arn_of("sqs", call.region, name);
  std::optional<json::object> statement;
  if (adds) {
    statement = {{"Sid", label}, {"Effect", "Allow"}};
    (*statement)["Principal"].emplace_object()["AWS"] =
        one_or_many(call.parameters.texts("AWSAccountIds"), "arn:aws:iam::{}:root");
    (*statement)["Action"] = one_or_many(call.parameters.texts("Actions"), "SQS:{}");
    (*statement)["Resource"] = arn;
  }
  co_return co_await change_queue(call, [&](QueueAttributes& attributes) -> Checked<void> {
    const json::object empty{{"Version", "2008-10-17"}, {"Id", arn + "/SQSDefaultPolicy"}};
    const Checked<Bytes> policy = with_statement(attributes.text("Policy"), empty, label, statement);
    if (!policy)
      return fault("InvalidParameterValueException", "Value {} for parameter Label is invalid. Reason: {}.", label,
                   policy.error().message);
    attributes.put("Policy", *policy);
    return {};
  });
}

}  // namespace

Task<Checked<std::vector<Bytes>>> dead_letter_sources(Call& call, Bytes queue) {
  return names_where(call, [queue](const proto::Definition& each) {
    const std::optional<Redrive> redrive = QueueAttributes(each.queue().name(), each.arguments()).redrive();
    return redrive && redrive->queue == queue;
  });
}

std::span<const Action> queue_actions() {
  static constexpr Action all[] = {{"CreateQueue", create_queue},
                                   {"GetQueueUrl", get_queue_url},
                                   {"DeleteQueue", delete_queue},
                                   {"PurgeQueue", purge_queue},
                                   {"ListQueues", list_queues},
                                   {"ListDeadLetterSourceQueues", list_dead_letter_sources},
                                   {"GetQueueAttributes", get_queue_attributes},
                                   {"SetQueueAttributes", set_queue_attributes},
                                   {"TagQueue", tag_queue},
                                   {"UntagQueue", untag_queue},
                                   {"ListQueueTags", list_queue_tags},
                                   {"AddPermission", [](Call& call) { return change_permission(call, true); }},
                                   {"RemovePermission", [](Call& call) { return change_permission(call, false); }}};
  return all;
}

}  // namespace asterism::queues::aws
