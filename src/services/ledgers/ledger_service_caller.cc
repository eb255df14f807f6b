#include "services/ledgers/ledger_service_caller.h"

#include "front/access/all_chain_users.h"
#include "front/access/over_limit.h"
#include "front/access/resource_pattern.h"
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

AuditedAct Caller::audit(std::string_view method, std::optional<std::string_view> wallet) const {
  std::string what = fmt::format("CALL {} ON {} {}", method, wallet ? "WALLET" : "CHAIN", wallet.value_or(chain));
  return {context != nullptr ? context->audit : Audit(), role_name(user), from, std::move(what)};
}

Status Caller::check_rewrite(std::string_view method) const {
  if (is_foreign_page)
    return fail(ErrorCode::unauthorized, "{} is refused for web pages, but for those from localhost", method);
  if (!user) return {};
  const std::string resource = fmt::format("{}{}{}", chain_resources, resource_separator, chain);
  if (user->may(Permission::alter, resource)) return {};
  const RightsPtr of_all_users = context->access.rights(all_chain_users);
  if (user->rights().login && of_all_users->allow(Permission::alter, resource)) return {};
  return fail(ErrorCode::unauthorized, "{} needs the permission ALTER ON CHAIN {}, which {} does not have", method,
              chain, user->role());
}

Status Caller::check_change(std::string_view method) const {
  if (!user || !context->access.requires_grants() ||
      user->may(Permission::write, named_resource(chain_resources, chain)))
    return {};
  return fail(ErrorCode::unauthorized, "{} needs the permission MODIFY ON CHAIN {}, which {} does not have", method,
              chain, user->role());
}

Status Caller::check_wallet(Permission permission, std::string_view wallet) const {
  if (!user || !context->has_strict_access() || user->may(permission, named_resource(wallet_resources, wallet)))
    return {};
  return fail(ErrorCode::unauthorized, "this needs the permission {} ON WALLET '{}', which {} does not have",
              permission == Permission::read ? "SELECT" : "MODIFY", wallet, user->role());
}

}  // namespace asterism::ledgers
