#include "services/ledgers/ledger_service_caller.h"

#include "front/access/all_chain_users.h"
#include "front/access/over_limit.h"
#include "front/service/service.h"

namespace asterism::ledgers {

Task<std::expected<Caller, HttpResponse>> identify_caller(const ServiceContext& context, std::string_view chain,
                                                          const HttpRequest& request, RequestLimits* limits) {
  auto user = co_await context.http_guard.sender(request);
  if (!user) co_return std::unexpected(std::move(user.error()));
  Caller caller{.context = &context, .chain = chain, .user = std::move(*user), .from = request.from, .limits = limits};
  if (const Status counted = caller.count_request(); !counted)
    co_return std::unexpected(HttpResponse::text(429, counted.error().message + "\n"));
  co_return caller;
}

Status Caller::count_request() const {
  if (!user || limits == nullptr || limits->take(user->role(), context->executor.now())) return {};
  return fail(ErrorCode::overloaded, "{}", over_limit_message(user->role()));
}

Status Caller::check_login() const {
  if (!user || user->rights().login) return {};
  return fail(ErrorCode::unauthorized, "user '{}' may not log in any more", user->role());
}

CountedCall::CountedCall(const Caller& caller)
    : context_(caller.context), begun_(context_ != nullptr ? context_->executor.now() : Instant()) {}

void CountedCall::end(bool failed) const {
  if (context_ == nullptr) return;
  const Duration took = context_->executor.now() - begun_;
  context_->traffic.count(took, failed);
  context_->executor.meter().note_request("JSON-RPC call", took);
}

AuditedRewrite::~AuditedRewrite() {
  if (caller_.context == nullptr || caller_.context->logins == nullptr) return;
  const std::string user = caller_.user ? caller_.user->role() : "";
  // Without the parameters: the URL of a fork often holds a key.
  const std::string what = fmt::format("CALL {} ON CHAIN {}", method_, caller_.chain);
  caller_.context->logins->audit().change(user, caller_.from, what, outcome_);
}

Status AuditedRewrite::authorize() {
  const std::optional<Principal>& user = caller_.user;
  if (!user) return {};
  const std::string resource = fmt::format("{}{}{}", chain_resources, resource_separator, caller_.chain);
  if (user->may(Permission::alter, resource)) return {};
  const RightsPtr of_all_users = caller_.context->access.rights(all_chain_users);
  if (user->rights().login && of_all_users->allow(Permission::alter, resource)) return {};
  outcome_ = fail(ErrorCode::unauthorized, "{} needs the permission ALTER ON CHAIN {}, which {} does not have", method_,
                  caller_.chain, user->role());
  return outcome_;
}

}  // namespace asterism::ledgers
