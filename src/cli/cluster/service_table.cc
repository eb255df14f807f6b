#include "cli/cluster/service_table.h"

#include <algorithm>
#include <boost/json.hpp>

#include "cli/cluster/short_numbers.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

struct RateField {
  const char* key;
  const char* heading;
  double TrafficRates::* value;
  std::string (*text)(double);
  bool is_latency = false;
};

constexpr RateField rate_fields[] = {
    {"requests_s", "req/s", &TrafficRates::requests_s, short_amount},
    {"errors_s", "err/s", &TrafficRates::errors_s, short_amount},
    {"median_ms", "p50", &TrafficRates::median_ms, short_milliseconds, true},
    {"slow_ms", "p99", &TrafficRates::slow_ms, short_milliseconds, true},
    {"received_bytes_s", "in/s", &TrafficRates::received_bytes_s, short_bytes},
    {"sent_bytes_s", "out/s", &TrafficRates::sent_bytes_s, short_bytes},
};
constexpr size_t rate_width = 7, leaderless_width = 12, slow_requests_max = 5;

std::string service_line(const ServiceRow& row, size_t name_width) {
  std::string line = fmt::format("{:<{}}", row.name, name_width);
  for (const RateField& field : rate_fields) {
    const double value = row.traffic.*field.value;
    const std::string cell =
        fmt::format("{:>{}}", field.is_latency && value == 0 ? "-" : field.text(value), rate_width);
    line += field.value == &TrafficRates::errors_s && value > 0 ? coloured(cell, Colour::red) : cell;
  }
  line += fmt::format("{:>{}.1f}", row.traffic.loop_percent, rate_width);
  if (!row.leaderless && !row.holdings) return line;
  const std::string cell =
      fmt::format("{:>{}}", row.leaderless ? std::to_string(*row.leaderless) : "-", leaderless_width);
  line += row.leaderless > 0 ? coloured(cell, Colour::red) : cell;
  return row.holdings ? line + "  " + holdings_text(*row.holdings) : line;
}

}  // namespace

TrafficRates TrafficRates::from(const boost::json::object& told) {
  TrafficRates rates;
  for (const RateField& field : rate_fields) rates.*field.value = real_member(told, field.key);
  rates.loop_percent = real_member(told, "loop_percent");
  return rates;
}

TrafficRates& TrafficRates::operator+=(const TrafficRates& other) {
  for (const RateField& field : rate_fields) {
    double& own = this->*field.value;
    own = field.is_latency ? std::max(own, other.*field.value) : own + other.*field.value;
  }
  loop_percent += other.loop_percent;
  return *this;
}

boost::json::object TrafficRates::json() const {
  boost::json::object out;
  for (const RateField& field : rate_fields) out[field.key] = this->*field.value;
  out["loop_percent"] = loop_percent;
  return out;
}

std::optional<TrafficRates> traffic_of(const NodeAnswer& answer) {
  if (find_member(answer.told(), "load.traffic") == nullptr) return std::nullopt;
  return TrafficRates::from(object_member(answer.told(), "load.traffic"));
}

std::vector<ServiceRow> service_rows(const std::vector<NodeAnswer>& answers, const boost::json::object& holdings) {
  std::vector<ServiceRow> rows;
  for (const NodeAnswer& answer : answers) {
    for (const auto& [key, told] : object_member(answer.told(), "load.services")) {
      const std::string name = printable(std::string_view(key));
      auto row = std::ranges::find(rows, name, &ServiceRow::name);
      if (row == rows.end()) row = rows.insert(row, {.name = name});
      if (told.is_object()) row->traffic += TrafficRates::from(told.get_object());
    }
  }
  const boost::json::object* fresh = freshest(answers);
  for (ServiceRow& row : rows) {
    const std::string leaderless = "leaderless." + row.name;
    if (fresh != nullptr && find_member(*fresh, leaderless) != nullptr)
      row.leaderless = integer_member(*fresh, leaderless);
    if (holdings.contains(row.name)) row.holdings = object_member(holdings, row.name);
  }
  return rows;
}

std::vector<std::string> service_lines(const std::vector<ServiceRow>& rows) {
  if (rows.empty()) return {};
  constexpr std::string_view first_heading = "service";
  size_t name_width = first_heading.size();
  for (const ServiceRow& row : rows) name_width = std::max(name_width, row.name.size());
  std::string header = fmt::format("{:<{}}", first_heading, name_width);
  for (const RateField& field : rate_fields) header += fmt::format("{:>{}}", field.heading, rate_width);
  header += fmt::format("{:>{}}{:>{}}", "loop%", rate_width, "leaderless", leaderless_width);
  if (std::ranges::any_of(rows, [](const ServiceRow& row) { return row.holdings.has_value(); })) header += "  holds";
  std::vector<std::string> lines{dim(header)};
  for (const ServiceRow& row : rows) lines.push_back(service_line(row, name_width));
  return lines;
}

boost::json::array services_json(const std::vector<ServiceRow>& rows) {
  boost::json::array all;
  for (const ServiceRow& row : rows) {
    boost::json::object out{{"name", row.name}};
    for (const auto& [key, value] : row.traffic.json()) out[key] = value;
    out["leaderless"] = row.leaderless ? boost::json::value(*row.leaderless) : boost::json::value();
    if (row.holdings) out.insert(row.holdings->begin(), row.holdings->end());
    all.push_back(std::move(out));
  }
  return all;
}

boost::json::array slow_requests(const std::vector<NodeAnswer>& answers) {
  boost::json::array all;
  for (const NodeAnswer& answer : answers)
    for (const boost::json::object& request : objects_in(answer.told(), "load.slow_requests"))
      all.emplace_back(request).get_object()["node"] = answer.config.name;
  const auto ms = [](const boost::json::value& request) { return integer_member(request.get_object(), "ms"); };
  std::ranges::sort(all, std::greater(), ms);
  all.resize(std::min(all.size(), slow_requests_max));
  return all;
}

std::vector<std::string> slow_request_lines(const boost::json::array& requests) {
  if (requests.empty()) return {};
  constexpr std::string_view columns = "{:<14}{:>7}{:>7}  {:<6}{}";
  std::vector<std::string> lines{dim(fmt::format(columns, "slow request", "ms", "s ago", "node", "operation"))};
  for (const boost::json::value& each : requests) {
    const boost::json::object& request = each.get_object();
    const auto text = [&](const char* key) { return printable(text_member(request, key)); };
    lines.push_back(fmt::format(columns, "  " + text("service"), integer_member(request, "ms"),
                                integer_member(request, "age_s"), text("node") + " ", text("operation")));
  }
  return lines;
}

std::string holdings_text(const boost::json::object& holdings) {
  const boost::json::object& counts = object_member(holdings, "holds");
  std::vector<std::string> parts;
  for (const auto& count : counts) {
    const int64_t number = integer_member(counts, count.key());
    std::string things = printable(std::string_view(count.key()));
    std::ranges::replace(things, '_', ' ');
    if (things.ends_with('s')) things.pop_back();
    parts.push_back(count.key() == "bytes" ? size_text(static_cast<uint64_t>(number)) : plural(number, things));
  }
  return fmt::format("{}{}", flag_member(holdings, "holds_more") ? "at least " : "", fmt::join(parts, ", "));
}

}  // namespace asterism
