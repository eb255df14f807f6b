#include "front/command/machine_answers.h"

#include <algorithm>
#include <boost/json.hpp>

namespace asterism {

static void add_load(boost::json::object& sum, const boost::json::object& more);

static void add_load_value(std::string_view key, boost::json::value& sum, const boost::json::value& more) {
  if (sum.is_object() && more.is_object()) return add_load(sum.get_object(), more.get_object());
  if (key == "slow_requests" && sum.is_array() && more.is_array())
    for (const boost::json::value& request : more.get_array()) sum.get_array().push_back(request);
  const bool is_time = key == "uptime_s" || key == "clock_us" || key == "last_s";
  if (is_time || key == "free_bytes" || !sum.is_number() || !more.is_number()) return;
  if (key.ends_with("_ms"))
    sum = std::max(sum.to_number<double>(), more.to_number<double>());
  else if (sum.is_int64() && more.is_int64())
    sum = static_cast<int64_t>(static_cast<uint64_t>(sum.get_int64()) + static_cast<uint64_t>(more.get_int64()));
  else
    sum = sum.to_number<double>() + more.to_number<double>();
}

static void add_load(boost::json::object& sum, const boost::json::object& more) {
  for (const auto& [key, value] : more)
    if (const auto [own, is_new] = sum.emplace(key, value); !is_new) add_load_value(key, own->value(), value);
}

static void add_status(boost::json::object& sum, const boost::json::object& more) {
  for (const char* key : {"load", "memory_bytes"})
    if (sum.contains(key) && more.contains(key)) add_load_value(key, sum.at(key), more.at(key));
  if (text_member(sum, "state") == "serving" && text_member(more, "state") == "rebuilding") sum["state"] = "rebuilding";
}

std::vector<NodeAnswer> by_machine(const std::vector<NodeAnswer>& nodes) {
  const boost::json::object* fresh = freshest(nodes);
  std::vector<NodeAnswer> machines;
  for (const NodeAnswer& node : nodes)
    if (!node.config.is_further()) machines.push_back(node);
  for (const NodeAnswer& node : nodes) {
    if (!node.config.is_further()) continue;
    const auto id_of = [](const NodeAnswer& each) { return each.config.id; };
    const auto machine = std::ranges::find(machines, node.config.place.machine, id_of);
    // A server may name a further node without its first.
    if (machine == machines.end()) {
      machines.push_back(node);
      continue;
    }
    if (fresh != nullptr && is_member(*fresh, machine->config.name) && !is_member(*fresh, node.config.name)) continue;
    machine->further.push_back(node);
    if (machine->status && node.status) add_status(*machine->status, *node.status);
  }
  return machines;
}

}  // namespace asterism
