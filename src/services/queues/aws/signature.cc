#include "services/queues/aws/signature.h"

#include <fmt/ranges.h>

#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"

namespace asterism::queues::aws {

namespace {

constexpr BytesView signing_algorithm = "AWS4-HMAC-SHA256";
constexpr int64_t signature_lasts_us = 15min / 1us;

std::vector<BytesView> parts_of(BytesView text, char separator) {
  std::vector<BytesView> parts;
  for (const auto part : std::views::split(text, separator)) parts.emplace_back(part);
  return parts;
}

BytesView header_or_empty(const HttpRequest& request, BytesView name) {
  const std::string* value = request.header(name);
  return value != nullptr ? BytesView(*value) : "";
}

std::string canonical_request(const HttpRequest& request, BytesView signed_headers) {
  std::string text = fmt::format("{}\n", to_string(request.method));
  for (const std::string& segment : request.segments) text += "/" + percent_encode(percent_encode(segment));
  if (request.segments.empty()) text += '/';
  std::vector<std::pair<std::string, std::string>> query;
  for (const auto& [name, value] : request.query) query.emplace_back(percent_encode(name), percent_encode(value));
  std::ranges::sort(query);
  text += '\n';
  for (const auto& pair : query)
    text += fmt::format("{}{}={}", &pair == query.data() ? "" : "&", pair.first, pair.second);
  text += '\n';
  std::map<std::string, std::vector<std::string>, std::less<>> headers;
  for (const auto& [name, value] : request.headers) {
    std::vector<BytesView> words = parts_of(value, ' ');
    std::erase(words, "");
    headers[folded(name)].push_back(fmt::to_string(fmt::join(words, " ")));
  }
  // A name that is given twice would make the text grow with the square of the head.
  for (const BytesView name : parts_of(signed_headers, ';'))
    if (const auto header = headers.extract(std::string(name)))
      text += fmt::format("{}:{}\n", name, fmt::join(header.mapped(), ","));
  return fmt::format("{}\n{}\n{}", text, signed_headers, to_hex(sha256(request.body)));
}

}  // namespace

std::optional<AccessKey> AccessKey::of(const Role& role) {
  constexpr size_t secret_bytes = 30;
  if (!role.password) return std::nullopt;
  const Bytes secret = hmac_sha256(role.password->server_key, "access key of " + role.name);
  return AccessKey{.id = percent_encode(role.name), .secret = to_base64(secret.substr(0, secret_bytes))};
}

std::optional<Signature> Signature::in(const HttpRequest& request) {
  const BytesView header = header_or_empty(request, "Authorization");
  if (!header.starts_with(signing_algorithm)) return std::nullopt;
  const auto named = [&](BytesView name) -> BytesView {
    const size_t at = header.find(name);
    if (at == BytesView::npos) return "";
    const BytesView rest = header.substr(at + name.size());
    return rest.substr(0, rest.find_first_of(", "));
  };
  // The key's id, a date, a region, a service and a constant.
  const BytesView credential = named("Credential=");
  const std::vector<BytesView> parts = parts_of(credential, '/');
  if (parts.size() != 5) return std::nullopt;
  return Signature{.key_id = parts[0],
                   .scope = credential.substr(parts[0].size() + 1),
                   .region = parts[2],
                   .signed_headers = named("SignedHeaders="),
                   .value = named("Signature=")};
}

std::string Signature::compute(const HttpRequest& request, BytesView secret) const {
  Bytes key = Bytes("AWS4").append(secret);
  for (const BytesView part : parts_of(scope, '/')) key = hmac_sha256(key, part);
  return to_hex(
      hmac_sha256(key, fmt::format("{}\n{}\n{}\n{}", signing_algorithm, header_or_empty(request, "X-Amz-Date"), scope,
                                   to_hex(sha256(canonical_request(request, signed_headers))))));
}

Checked<std::string> signer_of(const HttpRequest& request, const AccessState& access, WallTime now) {
  const auto refuse = [](std::string_view type, std::string why) {
    return std::unexpected(Fault(type, std::move(why), 403));
  };
  const std::optional<Signature> signature = Signature::in(request);
  if (!signature)
    return refuse("MissingAuthenticationToken",
                  "The request has no signature of version 4. `asterism queue access-key` prints the key of a role.");
  const Role* role = access.role(percent_decode(signature->key_id, false).value_or(""));
  const std::optional<AccessKey> key = role != nullptr && role->login ? AccessKey::of(*role) : std::nullopt;
  // The answer does not tell whether the role exists.
  const bool fits = equal_in_constant_time(signature->compute(request, key ? key->secret : ""), signature->value);
  const bool covers_action = request.header("X-Amz-Target") == nullptr ||
                             std::ranges::count(parts_of(signature->signed_headers, ';'), "x-amz-target") > 0;
  if (!key || !fits || !covers_action)
    return refuse("SignatureDoesNotMatch",
                  "The request signature we calculated does not match the signature you provided. `asterism queue "
                  "access-key` prints the key of a role.");
  const BytesView date = header_or_empty(request, "X-Amz-Date");
  if (date < iso_time({now.us - signature_lasts_us}, false) || date > iso_time({now.us + signature_lasts_us}, false))
    return refuse("SignatureDoesNotMatch",
                  fmt::format("Signature expired: {} is not within 15 minutes of {}.", date, iso_time(now, false)));
  return role->name;
}

std::string iso_time(WallTime time, bool is_extended) {
  const std::chrono::sys_time<std::chrono::milliseconds> at(time.us / 1000 * 1ms);
  const auto midnight = std::chrono::floor<std::chrono::days>(at);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss clock(at - midnight);
  const std::string text = fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}", static_cast<int>(date.year()),
                                       static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                                       clock.hours().count(), clock.minutes().count(), clock.seconds().count());
  if (is_extended) return fmt::format("{}.{:03}Z", text, clock.subseconds().count());
  std::string basic = text + 'Z';
  std::erase_if(basic, [](char c) { return c == '-' || c == ':'; });
  return basic;
}

}  // namespace asterism::queues::aws
