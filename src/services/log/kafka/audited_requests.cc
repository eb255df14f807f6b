#include "services/log/kafka/audited_requests.h"

namespace asterism::kafka {

constexpr size_t audited_refusals_max = 10, audited_details_bytes_max = 512;

Status AuditedRequest::outcome_of(Error error, const std::optional<std::string>& message) {
  if (error == Error::none) return {};
  const bool is_forbidden = error == Error::topic_authorization_failed || error == Error::group_authorization_failed ||
                            error == Error::cluster_authorization_failed;
  const std::string plain = is_forbidden ? "no permission" : fmt::format("Kafka's error {}", std::to_underlying(error));
  return fail(error == Error::request_timed_out ? ErrorCode::timeout : ErrorCode::invalid_argument, "{}",
              message.value_or(plain));
}

void AuditedRequest::add_config(std::string_view name, const std::optional<std::string>& value) {
  if (details_.size() >= audited_details_bytes_max) return;
  // No setting here is secret, but a client may send one of Kafka's.
  const bool may_be_secret = name.contains("password") || name.contains("sasl") || name.contains("ssl");
  details_ += fmt::format(" {:.100}={:.100}", name, may_be_secret ? "" : value.value_or(""));
}

Task<void> AuditedRequest::record_part(std::string name, Status outcome) {
  if (!outcome && ++refusals_ > audited_refusals_max) co_return co_await slicer_.after_item();
  context_.audit.change(role_name(client_.principal), client_.address, fmt::format("{} {}{}", act_, name, details_),
                        outcome);
  co_await yield_now();
}

}  // namespace asterism::kafka
