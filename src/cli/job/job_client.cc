#include "cli/job/job_client.h"

#include <boost/json.hpp>

#include "cli/ask_nodes.h"
#include "cli/output.h"
#include "gateway/http_guard.h"

namespace asterism {

Result<JobClient> JobClient::open(RealCore& core, const std::string& data) {
  TRY(auto nodes, open_cluster(core, data));
  return JobClient(core, data, std::move(nodes));
}

Task<Result<boost::json::object>> JobClient::call(std::string route, boost::json::object body, Duration patience) {
  const Instant until = core_->executor().now() + patience;
  const Duration limit = route == "run" || route == "retry" || route == "sample" ? 70s : 12s;
  size_t refusing = 0, without_jobs = 0;
  for (std::string cause;; current_ = (current_ + 1) % nodes_.size()) {
    const OpenedNode& node = nodes_[current_];
    HttpCall request{.to = node.config.http(), .method = HttpMethod::post, .target = "/jobs/" + route, .limit = limit};
    request.headers = {{"Content-Type", "application/json"},
                       folder_secret_header(read_secret(node.config).value_or(""))};
    request.body = boost::json::serialize(body);
    const auto response = co_await http_call(node.tls ? *node.tls : core_->network(), std::move(request));
    boost::json::error_code malformed;
    boost::json::value answer = boost::json::parse(response ? response->body : "", malformed);
    if (response && answer.is_object()) {
      answered_ = true;
      if (response->status == 200) co_return std::move(answer.get_object());
      cause = text_member(answer.get_object(), "error");
      if (response->status != 503) co_return fail(ErrorCode::invalid_argument, "{}", cause);
    } else if (response && response->status == 404) {
      if (++without_jobs == nodes_.size())
        co_return fail(ErrorCode::unavailable, "the nodes in {} run no jobs: name the service in --services", data_);
    } else if (response) {
      cause = printable(response->body.substr(0, 200));
      // A node that has just restarted may have a newer secret than the one that was read.
      if (!answered_ && response->status != 503) co_return fail(ErrorCode::invalid_argument, "{}", cause);
    } else {
      cause = response.error().message;
      if (!answered_ && response.error().code == ErrorCode::unavailable && ++refusing == nodes_.size())
        co_return fail(ErrorCode::unavailable, "no node of the cluster runs: start it with asterism up --data {}",
                       data_);
    }
    if (core_->executor().now() >= until)
      co_return fail(ErrorCode::unavailable, "the cluster does not answer: {}", cause);
    co_await sleep_for(100ms);
  }
}

}  // namespace asterism
