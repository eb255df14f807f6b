#include "services/queues/cli/moved_definitions.h"

#include <algorithm>
#include <boost/json.hpp>
#include <functional>

#include "front/command/ask_nodes.h"

namespace asterism::queues::moving {

namespace {

namespace json = boost::json;

/// `keep` may change the item.
json::array kept_items(const json::object& file, std::string_view list,
                       const std::function<bool(json::object&)>& keep) {
  json::array kept;
  for (json::value each : array_member(file, list))
    if (each.is_object() && keep(each.get_object())) kept.push_back(std::move(each));
  return kept;
}

}  // namespace

bool Selection::has_queue(std::string_view its_vhost, std::string_view name) const {
  return (!vhost || vhost == its_vhost) && (queues.empty() || std::ranges::count(queues, name) > 0);
}

json::object selected_definitions(const json::object& file, const Selection& selection) {
  if (!selection.vhost) return file;
  const auto is_in_vhost = [&](json::object& item) { return exact_text_member(item, "vhost") == selection.vhost; };
  const auto names_queue = [&](json::object& item, std::string_view member) {
    return selection.has_queue(exact_text_member(item, "vhost"), exact_text_member(item, member));
  };
  json::object part;
  part["vhosts"] = kept_items(file, "vhosts",
                              [&](json::object& item) { return exact_text_member(item, "name") == selection.vhost; });
  part["exchanges"] = kept_items(file, "exchanges", is_in_vhost);
  part["policies"] = kept_items(file, "policies", is_in_vhost);
  part["queues"] = kept_items(file, "queues", [&](json::object& item) { return names_queue(item, "name"); });
  part["bindings"] = kept_items(file, "bindings", [&](json::object& item) {
    return item["destination_type"] == "exchange" ? is_in_vhost(item) : names_queue(item, "destination");
  });
  if (selection.queues.empty()) part["parameters"] = kept_items(file, "parameters", is_in_vhost);
  return part;
}

std::vector<std::string> adapt_to_rabbitmq(json::object& file) {
  std::vector<std::string> notes;
  const auto note = [&](std::string_view what, const json::object& item, std::string_view why) {
    notes.push_back(fmt::format("{} '{}' in vhost '{}' is left out: {}", what, text_member(item, "name"),
                                text_member(item, "vhost"), why));
  };
  file["policies"] = kept_items(file, "policies", [&](json::object& policy) {
    if (policy.contains("fallback") || policy["apply-to"] == "jms_queues") {
      note("policy", policy, "RabbitMQ has neither fallback policies nor jms_queues");
      return false;
    }
    json::object& definition = policy["definition"].as_object();
    if (definition.erase("expiry-queue") > 0) note("expiry-queue of policy", policy, "RabbitMQ lacks that key");
    return !definition.empty();
  });
  file["queues"] = kept_items(file, "queues", [&](json::object& queue) {
    if (json::value* type = queue["arguments"].as_object().if_contains("x-queue-type")) {
      if (*type == "replicated") *type = "quorum";
      if (*type == "local") *type = "classic";
    }
    const bool is_reserved = exact_text_member(queue, "name").starts_with("amq.");
    if (is_reserved) note("queue", queue, "RabbitMQ reserves its name");
    return !is_reserved;
  });
  file["bindings"] = kept_items(file, "bindings", [](json::object& binding) {
    return binding["destination_type"] == "exchange" || !exact_text_member(binding, "destination").starts_with("amq.");
  });
  return notes;
}

}  // namespace asterism::queues::moving
