// Who calls a chain's JSON-RPC, and what that user may do.
#pragma once

#include <expected>
#include <optional>

#include "engine/runtime/task.h"
#include "front/access/access.h"
#include "front/access/audit.h"
#include "front/http/http_message.h"

namespace asterism {
class RequestLimits;
struct ServiceContext;
}  // namespace asterism

namespace asterism::ledgers {

inline constexpr std::string_view wallet_resources = "wallets";

struct Caller {
  /// Null: nothing is checked or audited.
  const ServiceContext* context = nullptr;
  std::string_view chain{};  // a literal: its name in grants
  /// None in a cluster without logins, and for clients that can read the node's folder: they may do everything.
  std::optional<Principal> user{};
  asterism::Address from{};
  RequestLimits* limits = nullptr;  // null: its calls are not limited
  bool is_foreign_page = false;     // it may not rewrite the chain

  /// Errors: unauthorized if the user's role has been dropped since the login, or may not log in.
  Status check_login() const;
  /// Counts one request against the role's requests_per_second. Errors: overloaded.
  Status count_request() const;
  /// For a method that rewrites the chain. Errors: unauthorized.
  Status check_rewrite(std::string_view method) const;
  /// For a method that mines, or sends or signs a transaction. Errors: unauthorized.
  Status check_change(std::string_view method) const;
  /// Errors: unauthorized.
  Status check_wallet(Permission permission, std::string_view wallet) const;
  /// Records a call in the audit log. Its parameters are left out: the URL of a fork often holds a key.
  AuditedAct audit(std::string_view method, std::optional<std::string_view> wallet = {}) const;
};

/// The sender of a request, or the response that refuses it. With `limits`, which must outlive the caller, the request
/// is counted, and may be refused with 429.
Task<std::expected<Caller, HttpResponse>> identify_caller(const ServiceContext& context, std::string_view chain,
                                                          const HttpRequest& request, RequestLimits* limits = nullptr);

/// Adds one call of JSON-RPC to the service's traffic when it ends. The caller must outlive it.
class CountedCall {
 public:
  explicit CountedCall(const Caller& caller);
  void end(bool failed) const;

 private:
  const ServiceContext* context_;
  Instant begun_;
};

}  // namespace asterism::ledgers
