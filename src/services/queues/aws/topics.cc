#include "services/queues/aws/topics.h"

#include <boost/json.hpp>

#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/queues/aws/envelope.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t sns_page_items = 100;

bool is_topic(const Exchange& exchange) {
  const proto::Exchange& definition = exchange.definition;
  return exchange.type == Exchange::Type::fanout && !definition.internal() && !definition.name().starts_with("amq.");
}

Topic topic_from(const VirtualHost& host, const Exchange& exchange) {
  Topic topic{.name = exchange.definition.name(),
              .exchange = exchange.definition,
              .arguments = FieldTable::decode(exchange.definition.arguments()).value_or(FieldTable())};
  for (const Binding* each : host.bindings_from(topic.name))
    if (!each->to_exchange) topic.subscriptions.push_back(*each);
  return topic;
}

Task<Result<const VirtualHost*>> fresh_host(Call& call) {
  CO_TRY_STATUS(co_await call.endpoint.broker.exchanges.refresh());
  co_return call.endpoint.broker.exchanges.topology().vhost(call.session.vhost());
}

}  // namespace

BytesView sns_attribute(const FieldTable& arguments, BytesView name) {
  return arguments.text(Bytes(sns_argument_prefix).append(name));
}

void put_sns_attribute(FieldTable& arguments, BytesView name, BytesView value) {
  const Bytes argument = Bytes(sns_argument_prefix).append(name);
  value.empty() ? arguments.erase(argument) : arguments.set(argument, Field::of_text(value));
  arguments.sort();
}

json::object sns_attributes(const FieldTable& arguments) {
  json::object all;
  for (const auto& [name, value] : arguments.entries)
    if (name.starts_with(sns_argument_prefix) && value.text())
      all[to_utf8(name.substr(sns_argument_prefix.size()))] = to_utf8(value.content);
  return all;
}

Checked<BytesView> sns_resource(const Call& call, std::string_view parameter) {
  const BytesView arn = call.parameters.text(parameter).value_or("");
  if (arn.empty()) return invalid_parameter("{} Reason: no value for required parameter", parameter);
  if (const auto elements = std::ranges::count(arn, ':') + 1; elements < 6)
    return invalid_parameter("{} Reason: An ARN must have at least 6 elements, not {}", parameter, elements);
  if (const auto name = name_in_arn("sns", arn)) return *name;
  return invalid_parameter("{}", parameter);
}

Task<Checked<Topic>> find_topic(Call& call, Bytes name) {
  CO_TRY_STATUS(call.check_visible(exchange_resources, name));
  CO_TRY(const VirtualHost* host, co_await fresh_host(call));
  const Exchange* exchange = host->exchange(name);
  if (exchange == nullptr || !is_topic(*exchange))
    co_return std::unexpected(Fault("NotFound", "Topic does not exist", 404));
  co_return topic_from(*host, *exchange);
}

Task<Checked<std::vector<Topic>>> all_topics(Call& call) {
  CO_TRY(const VirtualHost* host, co_await fresh_host(call));
  std::vector<Topic> topics;
  for (const auto& [name, exchange] : host->exchanges)
    if (is_topic(exchange) && call.check_visible(exchange_resources, name))
      topics.push_back(topic_from(*host, exchange));
  co_return topics;
}

Answer sns_page(const Call& call, std::string_view member, json::array items) {
  const auto token =
      call.parameters.text("NextToken") == "" ? std::nullopt : call.parameters.number("NextToken", 0, INT32_MAX, "");
  if (!token) return invalid_parameter("NextToken");
  const size_t begin = std::min<size_t>(token->value_or(0), items.size()),
               end = std::min(begin + sns_page_items, items.size());
  json::object page;
  page[member] = json::array(items.begin() + begin, items.begin() + end);
  if (end < items.size()) page["NextToken"] = std::to_string(end);
  return page;
}

/// A topic has one subscription for each queue.
std::string subscription_arn(BytesView region, const Binding& binding) {
  const Bytes both = binding.source + '\0' + binding.destination;
  return arn_of("sns", region, binding.source + ":" + uuid_of(xxh3(both), xxh3(both, 1)));
}

Task<Result<bool>> replace_arguments(Call& call, const Binding& binding, FieldTable arguments) {
  proto::TopologyChange wanted;
  *wanted.mutable_set_arguments()->mutable_binding() = binding.to_proto();
  wanted.mutable_set_arguments()->set_arguments(arguments.encode());
  const Status changed = co_await call.session.change_topology(std::move(wanted));
  if (!changed && changed.error().code != ErrorCode::wrong_epoch) co_return fail(changed.error());
  co_return changed.has_value();
}

std::optional<size_t> topic_message_size(BytesView digits) {
  const auto bytes = parse_as<size_t>(digits);
  if (!bytes || *bytes < 1024 || *bytes > sqs_message_bytes_max) return std::nullopt;
  return bytes;
}

}  // namespace asterism::queues::aws
