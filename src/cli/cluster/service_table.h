// What the nodes say of each service, added up for the cluster: the table and the JSON that `status` and `top` share.
#pragma once

#include "front/command/ask_nodes.h"

namespace asterism {

/// As node/traffic_window.h reports them.
struct TrafficRates {
  double requests_s = 0, errors_s = 0, received_bytes_s = 0, sent_bytes_s = 0;
  double median_ms = 0, slow_ms = 0;  // of several nodes: the highest
  double loop_percent = 0;

  static TrafficRates from(const boost::json::object& told);
  TrafficRates& operator+=(const TrafficRates& other);
  boost::json::object json() const;
};

/// Of all services of one node. Empty if it does not answer.
std::optional<TrafficRates> traffic_of(const NodeAnswer& answer);

struct ServiceRow {
  std::string name;
  TrafficRates traffic{};
  std::optional<int64_t> leaderless{};
  std::optional<boost::json::object> holdings{};  // its member of GET /holdings
};

/// Each service that is on at a node that answers. `holdings`: the answer to GET /holdings.
std::vector<ServiceRow> service_rows(const std::vector<NodeAnswer>& answers, const boost::json::object& holdings = {});
/// A header and a line for each row; nothing without rows.
std::vector<std::string> service_lines(const std::vector<ServiceRow>& rows);
boost::json::array services_json(const std::vector<ServiceRow>& rows);
/// The slowest requests of the last minute, the slowest first: the items of each load's `slow_requests`, with their
/// `node`.
boost::json::array slow_requests(const std::vector<NodeAnswer>& answers);
/// A header and a line for each; nothing without requests.
std::vector<std::string> slow_request_lines(const boost::json::array& requests);
/// "2 topics, 1 partition"
std::string holdings_text(const boost::json::object& holdings);

}  // namespace asterism
