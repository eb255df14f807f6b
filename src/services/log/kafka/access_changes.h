// Changes of roles and grants that a client asks for, with their lines in the audit log.
#pragma once

#include "front/service/service.h"
#include "services/log/kafka/connected_client.h"
#include "services/log/kafka/messages/api.h"

namespace asterism::kafka {

/// Of the ACLs, filters or credentials in one request.
inline constexpr size_t access_changes_max = 1000;

class AccessChanges {
 public:
  /// For one request, whose changes share a deadline. The arguments must outlive it.
  AccessChanges(ServiceContext& context, const Client& client);

  /// Proposes a command of AccessState; the caller has checked the permission. `what` holds no secret. Errors:
  /// those of MetadataService::propose.
  Task<Status> change(std::string what, Bytes command);
  /// As CREATE ROLE does: it takes `create` on all roles, and the creator may alter and drop the role. Errors:
  /// unauthorized, and those of change().
  Task<Status> create_role(Role role);
  /// Records a change that the client may not make. The result is the error `unauthorized`.
  Status refuse(std::string_view what, std::string_view reason) const;

 private:
  Task<Status> propose(std::string what, Bytes record);
  void record(std::string_view what, const Status& outcome) const;

  ServiceContext& context_;
  const Client& client_;
  const Instant deadline_;
};

/// Puts an error of these changes into a part of a response.
template <class Part>
void answer_access_error(Part& part, const asterism::Error& error) {
  part.error_message = error.message;
  switch (error.code) {
    case ErrorCode::unauthorized:
      part.error = Error::cluster_authorization_failed;
      break;
    case ErrorCode::not_found:
      part.error = Error::resource_not_found;
      break;
    case ErrorCode::already_exists:
      part.error = Error::duplicate_resource;
      break;
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
      part.error = Error::invalid_request;
      break;
    default:
      part.error = Error::request_timed_out;
  }
}

}  // namespace asterism::kafka
