// Lines in the audit log for the requests that create, change or delete topics and groups. access_changes.h has those
// about permissions.
#pragma once

#include "engine/runtime/slices.h"
#include "front/service/service.h"
#include "services/log/kafka/connected_client.h"
#include "services/log/kafka/messages/all.h"

namespace asterism::kafka {

/// Empty for requests that are not audited.
constexpr std::string_view audited_act(ApiKey api) {
  using enum ApiKey;
  if (api == create_topics) return "CREATE TOPIC";
  if (api == delete_topics) return "DELETE TOPIC";
  if (api == create_partitions) return "ADD PARTITIONS TO TOPIC";
  if (api == delete_records) return "DELETE RECORDS OF TOPIC";
  if (api == alter_configs || api == incremental_alter_configs) return "ALTER CONFIGS OF";
  if (api == alter_partition_reassignments) return "REASSIGN PARTITIONS OF TOPIC";
  if (api == elect_leaders) return "ELECT LEADERS OF TOPIC";
  if (api == delete_groups) return "DELETE GROUP";
  if (api == offset_delete || api == delete_share_group_offsets) return "DELETE OFFSETS OF TOPIC";
  if (api == alter_share_group_offsets) return "RESET OFFSETS OF TOPIC";
  return {};
}

/// One line for each topic, group or broker of a request. Of refused ones only the first few get a line.
class AuditedRequest {
 public:
  /// The arguments but the request must outlive it.
  template <class Request>
  AuditedRequest(const ServiceContext& context, const Client& client, const Request& request)
      : context_(context), client_(client), act_(audited_act(Request::api)) {
    if constexpr (requires { request.validate_only; }) is_trial_ = request.validate_only;
    if constexpr (requires { request.group_id; }) details_ = " IN GROUP " + request.group_id;
    if constexpr (requires { request.resources; })
      for (const auto& resource : request.resources)
        for (const auto& config : resource.configs) add_config(config.name, config.value);
  }

  template <class Response>
  Task<void> record(const Response& response) {
    if (is_trial_) co_return;
    if constexpr (requires { response.error; })
      if (response.error != Error::none) co_return co_await record_part("", outcome_of(response));
    if constexpr (requires { response.groups; }) {
      for (const auto& group : response.groups) co_await record_part(group.id, outcome_of(group));
    } else if constexpr (requires { response.resources; }) {
      for (const auto& resource : response.resources) co_await record_part(resource.name, outcome_of(resource));
    } else {
      for (const auto& topic : response.topics)
        co_await record_part(std::optional<std::string>(topic.name).value_or(""), outcome_of(topic));
    }
  }

 private:
  /// Of a topic with partitions: done if one of them is.
  template <class Part>
  static Status outcome_of(const Part& part) {
    if constexpr (requires { part.error_message; }) {
      return outcome_of(part.error, part.error_message);
    } else if constexpr (requires { part.error; }) {
      return outcome_of(part.error, std::nullopt);
    } else {
      const auto is_done = [](const auto& partition) { return partition.error == Error::none; };
      if (std::ranges::any_of(part.partitions, is_done)) return {};
      return part.partitions.empty() ? outcome_of(Error::invalid_request, "it names no partition")
                                     : outcome_of(part.partitions.front());
    }
  }
  static Status outcome_of(Error error, const std::optional<std::string>& message);
  void add_config(std::string_view name, const std::optional<std::string>& value);
  Task<void> record_part(std::string name, Status outcome);

  const ServiceContext& context_;
  const Client& client_;
  const std::string_view act_;
  std::string details_;
  bool is_trial_ = false;
  size_t refusals_ = 0;
  Slicer slicer_;
};

}  // namespace asterism::kafka
