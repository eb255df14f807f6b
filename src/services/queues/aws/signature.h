// AWS Signature Version 4, and the access keys of roles. Pure.
#pragma once

#include "front/access/access.h"
#include "services/queues/aws/wire.h"

namespace asterism::queues::aws {

/// Derived from the role's name and its stored password, so that it changes with that, and ends with the role.
struct AccessKey {
  std::string id{}, secret{};

  /// None if the role has no password.
  static std::optional<AccessKey> of(const Role& role);
};

/// What the header Authorization says. It refers to the request.
struct Signature {
  BytesView key_id{}, scope{}, region{}, signed_headers{}, value{};

  /// None if the request has none of version 4.
  static std::optional<Signature> in(const HttpRequest& request);
  /// What `value` must be.
  std::string compute(const HttpRequest& request, BytesView secret) const;
};

/// The role that has signed the request within 15 minutes of now.
Checked<std::string> signer_of(const HttpRequest& request, const AccessState& access, WallTime now);

/// "20261229T120000Z", or with `is_extended` "2026-12-29T12:00:00.000Z".
std::string iso_time(WallTime time, bool is_extended);

}  // namespace asterism::queues::aws
