#include "front/http/http_message.h"
#include "engine/base/ascii.h"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <charconv>
#include <chrono>

#include "engine/base/calendar.h"
#include "front/http/own_host_names.h"

namespace asterism {
namespace {

const std::string* find_named(const HttpHeaders& headers, std::string_view name) {
  for (const auto& [key, value] : headers)
    if (equals_folded(key, name)) return &value;
  return nullptr;
}

void put_header(Bytes& out, std::string_view name, std::string_view value) {
  out.append(name).append(": ");
  for (char c : value) out += c == '\r' || c == '\n' || c == '\0' ? ' ' : c;
  out += "\r\n";
}

}  // namespace

// Every response has a date, and format_utc() is slower.
std::string http_time(WallTime now) {
  using namespace std::chrono;
  static constexpr const char* days[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  static constexpr const char* months[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                           "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const sys_time<microseconds> time{microseconds(now.us)};
  const auto day = floor<std::chrono::days>(time);
  const year_month_day date(day);
  const auto seconds_of_day = floor<seconds>(time - day).count();
  return fmt::format("{}, {:02} {} {:04} {:02}:{:02}:{:02} GMT", days[weekday(day).c_encoding()],
                     static_cast<unsigned>(date.day()), months[static_cast<unsigned>(date.month()) - 1],
                     static_cast<int>(date.year()), seconds_of_day / 3600, seconds_of_day / 60 % 60,
                     seconds_of_day % 60);
}

const char* to_string(HttpMethod method) {
  switch (method) {
    case HttpMethod::get:
      return "GET";
    case HttpMethod::head:
      return "HEAD";
    case HttpMethod::post:
      return "POST";
    case HttpMethod::put:
      return "PUT";
    case HttpMethod::delete_:
      return "DELETE";
    case HttpMethod::options:
      return "OPTIONS";
    case HttpMethod::other:
      break;
  }
  return "other";
}

const std::string* HttpRequest::header(std::string_view name) const { return find_named(headers, name); }
const std::string* HttpResponse::header(std::string_view name) const { return find_named(headers, name); }

const std::string* HttpRequest::parameter(std::string_view name) const {
  auto found = std::ranges::find(query, name, [](const auto& pair) -> const std::string& { return pair.first; });
  return found == query.end() ? nullptr : &found->second;
}

HttpResponse HttpResponse::text(int status, std::string body) {
  return {status, {{"Content-Type", "text/plain; charset=utf-8"}}, std::move(body)};
}

HttpResponse HttpResponse::json(int status, std::string json) {
  return {status, {{"Content-Type", "application/json"}}, std::move(json)};
}

bool is_same_origin(const HttpRequest& request) {
  const std::string* host = request.header("Host");
  if (!host) return !request.header("Origin");
  const std::string_view name = std::string_view(*host).substr(0, host->rfind(':'));
  const bool address = host->starts_with('[') || (!name.empty() && name.find_first_not_of("0123456789.") == name.npos);
  const auto is_name = [&](const std::string& own) { return equals_folded(name, own); };
  if (!address && name != "localhost" && std::ranges::none_of(own_host_names(), is_name)) return false;
  const std::string* origin = request.header("Origin");
  return !origin || *origin == "http://" + *host || *origin == "https://" + *host;
}

static std::optional<uint64_t> parse_byte_position(std::string_view text) {
  if (text.empty() || !std::ranges::all_of(text, is_digit)) return std::nullopt;
  uint64_t position = UINT64_MAX;
  std::from_chars(text.data(), text.data() + text.size(), position);
  return position;
}

std::optional<HttpRange> HttpRange::parse_item(std::string_view text) {
  const size_t dash = text.find('-');
  if (dash == text.npos) return std::nullopt;
  const HttpRange range{.first = parse_byte_position(text.substr(0, dash)),
                        .last = parse_byte_position(text.substr(dash + 1))};
  if (dash == 0 && range.last) return range;
  const bool is_open = dash + 1 == text.size();
  if (!range.first || (!is_open && range.last < range.first)) return std::nullopt;
  return range;
}

std::optional<HttpRange> HttpRange::parse(std::string_view header) {
  constexpr std::string_view unit = "bytes=";
  return header.starts_with(unit) ? parse_item(header.substr(unit.size())) : std::nullopt;
}

std::pair<uint64_t, uint64_t> HttpRange::within(uint64_t bytes) const {
  if (!first) return {bytes - std::min(*last, bytes), std::min(*last, bytes)};
  if (*first >= bytes) return {bytes, 0};
  return {*first, std::min(last.value_or(bytes), bytes - 1) - *first + 1};
}

std::string_view http_reason(int status) {
  namespace http = boost::beast::http;
  if (status == 413) return "Content Too Large";  // RFC 9110 has renamed it
  const http::status known = http::int_to_status(static_cast<unsigned>(status));
  return known == http::status::unknown ? std::string_view() : std::string_view(http::obsolete_reason(known));
}

namespace {

/// RFC 9110 6.4.1.
bool has_body(const HttpResponse& response) {
  return response.status != 101 && response.status != 204 && response.status != 304;
}

void put_length(Bytes& out, HttpLength body) {
  if (body.framing == HttpFraming::known) put_header(out, "Content-Length", std::to_string(body.bytes));
  if (body.framing == HttpFraming::chunked) put_header(out, "Transfer-Encoding", "chunked");
}

}  // namespace

Bytes encode_response(const HttpResponse& response, bool head_only, bool keep_alive, WallTime now) {
  Bytes out = encode_response_head(response, {.bytes = response.body.size()}, keep_alive, now);
  if (!head_only && has_body(response)) out += response.body;
  return out;
}

Bytes encode_response_head(const HttpResponse& response, HttpLength body, bool keep_alive, WallTime now) {
  const bool upgrade = response.status == 101;
  Bytes out = fmt::format("HTTP/1.1 {:03} {}\r\n", response.status, http_reason(response.status));
  put_header(out, "Date", http_time(now));
  for (const auto& [name, value] : response.headers) put_header(out, name, value);
  if (has_body(response)) put_length(out, body);
  std::string connection = upgrade ? "Upgrade" : keep_alive ? "keep-alive" : "close";
  if (!upgrade && response.header("Upgrade")) connection += ", Upgrade";  // RFC 9110 7.8
  put_header(out, "Connection", connection);
  out += "\r\n";
  return out;
}

Bytes encode_last_chunk(const HttpHeaders& trailer) {
  Bytes out = "0\r\n";
  for (const auto& [name, value] : trailer) put_header(out, name, value);
  return out + "\r\n";
}

Bytes encode_request_head(HttpMethod method, std::string_view target, std::string_view host, const HttpHeaders& headers,
                          HttpLength body, bool keep_alive) {
  Bytes out = fmt::format("{} {} HTTP/1.1\r\n", to_string(method), target);
  put_header(out, "Host", host);
  for (const auto& [name, value] : headers) put_header(out, name, value);
  const bool expects_body = method == HttpMethod::post || method == HttpMethod::put;  // RFC 9110 8.6
  if (expects_body || body.framing != HttpFraming::known || body.bytes > 0) put_length(out, body);
  put_header(out, "Connection", keep_alive ? "keep-alive" : "close");
  out += "\r\n";
  return out;
}

Buffers encode_chunk(Bytes bytes) {
  Buffers pieces;
  if (bytes.empty()) return pieces;
  pieces.push_back(fmt::format("{:x}\r\n", bytes.size()));
  pieces.push_back(std::move(bytes));
  pieces.push_back("\r\n");
  return pieces;
}

std::string percent_encode(std::string_view text, std::string_view plain) {
  std::string out;
  for (const char c : text) {
    if (is_alphanumeric(c) || std::string_view("-._~").contains(c) || plain.contains(c))
      out += c;
    else
      out += fmt::format("%{:02X}", static_cast<unsigned>(static_cast<unsigned char>(c)));
  }
  return out;
}

Result<std::string> percent_decode(std::string_view text, bool plus_is_space) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += plus_is_space && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    const int high = i + 2 < text.size() ? hex_digit_value(text[i + 1]) : -1;
    const int low = i + 2 < text.size() ? hex_digit_value(text[i + 2]) : -1;
    if (high < 0 || low < 0) return fail(ErrorCode::invalid_argument, "a percent sign without two hex digits");
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return out;
}

}  // namespace asterism
