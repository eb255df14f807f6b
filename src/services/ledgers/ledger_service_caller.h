// Who calls a chain's JSON-RPC, and whether that user may rewrite the chain.
#pragma once

#include <expected>
#include <optional>

#include "engine/runtime/task.h"
#include "front/access/access.h"
#include "front/http/http_message.h"

namespace asterism {
class RequestLimits;
struct ServiceContext;
}  // namespace asterism

namespace asterism::ledgers {

struct Caller {
  /// Null: nothing is checked or audited.
  const ServiceContext* context = nullptr;
  std::string_view chain{};  // a literal: its name in grants
  /// None in a cluster without logins, and for clients that can read the node's folder: they may do everything.
  std::optional<Principal> user{};
  asterism::Address from{};
  RequestLimits* limits = nullptr;  // null: its calls are not limited

  /// Errors: unauthorized if the user's role has been dropped since the login, or may not log in.
  Status check_login() const;
  /// Counts one request against the role's requests_per_second. Errors: overloaded.
  Status count_request() const;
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

/// One call of a method that rewrites a chain. With logins, its destructor writes a line to the audit log, so that a
/// call whose coroutine is destroyed is recorded too.
class AuditedRewrite {
 public:
  /// The caller must outlive it.
  AuditedRewrite(const Caller& caller, std::string_view method) : caller_(caller), method_(method) {}
  AuditedRewrite(const AuditedRewrite&) = delete;
  ~AuditedRewrite();

  /// Errors: unauthorized, which is then the call's outcome.
  Status authorize();
  void set_outcome(Status outcome) { outcome_ = std::move(outcome); }

 private:
  const Caller& caller_;
  const std::string method_;
  Status outcome_ = fail(ErrorCode::timeout, "the call was interrupted, and may have taken effect");
};

}  // namespace asterism::ledgers
