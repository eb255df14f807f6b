#include "cli/backup/backup_client.h"

#include "front/command/ask_nodes.h"
#include "front/http/json_members.h"

namespace asterism {

/// Both are longer than a node takes to fail a request by itself.
constexpr Duration backup_connect_limit = 8s, backup_post_limit = 40s;

Result<BackupClient> BackupClient::open(RealCore& core, const std::string& data) {
  TRY(std::unique_ptr<BackupNodes> nodes, BackupNodes::open(core, data));
  return BackupClient(std::move(nodes));
}

Task<Result<BackupMessage>> BackupClient::post(BackupMessage request, Duration limit) {
  CO_TRY(Bytes answer, co_await nodes_->post(chosen_, "/backup", std::move(request).encode(), limit));
  co_return BackupMessage::decode(std::move(answer));
}

Task<Result<BackupMessage>> BackupClient::call(boost::json::object head, Bytes payload) {
  return post({.head = std::move(head), .payload = std::move(payload)}, backup_post_limit);
}

Task<Result<boost::json::object>> BackupClient::connect() {
  Error refusal{ErrorCode::unavailable, "no node answers: start the cluster with asterism up"};
  for (size_t tried = 0; tried < nodes_->size(); ++tried) {
    auto answer = co_await post({.head = {{"do", "services"}}}, backup_connect_limit);
    if (answer) co_return std::move(answer->head);
    if (answer.error().code != ErrorCode::closed) refusal = answer.error();
    chosen_ = (chosen_ + 1) % nodes_->size();
  }
  co_return fail(std::move(refusal));
}

std::map<std::string, std::string> named_texts_in(const boost::json::object& object, std::string_view name) {
  std::map<std::string, std::string> texts;
  for (const auto& [key, value] : object_member(object, name))
    if (value.is_string()) texts.emplace(key, value.get_string());
  return texts;
}

}  // namespace asterism
