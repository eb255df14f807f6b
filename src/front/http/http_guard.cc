#include "front/http/http_guard.h"

#include "front/access/scram.h"

namespace asterism {

static constexpr std::string_view bearer = "Bearer ";

std::pair<std::string, std::string> folder_secret_header(const std::string& secret) {
  return {"Authorization", std::string(bearer) + secret};
}

bool HttpGuard::has_secret(const HttpRequest& request) const {
  const std::string* header = request.header("Authorization");
  return header != nullptr && header->starts_with(bearer) && !folder_secret_.empty() &&
         equal_in_constant_time(std::string_view(*header).substr(bearer.size()), folder_secret_);
}

Task<std::expected<std::optional<Principal>, HttpResponse>> HttpGuard::sender(const HttpRequest& request) {
  if (!on() || has_secret(request)) co_return std::nullopt;
  co_return co_await log_in(*authenticator_, *access_, request);
}

Task<std::expected<std::optional<Principal>, HttpResponse>> HttpGuard::proven_sender(const HttpRequest& request) {
  if (!on() && !folder_secret_.empty() && !has_secret(request))
    co_return std::unexpected(HttpResponse::text(
        403, "this needs the secret of the node's folder: run the command on its machine, or turn logins on\n"));
  co_return co_await sender(request);
}

Task<std::optional<HttpResponse>> HttpGuard::refusal(const HttpRequest& request, bool superuser) {
  const auto user = co_await sender(request);
  if (!user) co_return user.error();
  if (superuser && *user && !(*user)->rights().superuser)
    co_return HttpResponse::text(403, fmt::format("only a superuser may do this, and {} is none\n", (*user)->role()));
  co_return std::nullopt;
}

}  // namespace asterism
