#include "services/files/s3/request.h"

#include <charconv>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/files/names.h"

namespace asterism::s3 {

namespace {

constexpr std::string_view month_names = "JanFebMarAprMayJunJulAugSepOctNovDec";
constexpr int64_t second_us = 1'000'000;

std::string host_name(std::string_view host) { return folded(host.substr(0, host.rfind(':'))); }

/// What stands before ".DOMAIN". Empty if the name is not below the domain.
std::string_view subdomain(std::string_view name, std::string_view domain) {
  if (domain.empty() || name.size() <= domain.size() + 1 || !name.ends_with(domain)) return {};
  name.remove_suffix(domain.size());
  return name.ends_with('.') ? name.substr(0, name.size() - 1) : "";
}

std::string bucket_of_host(std::string_view host, std::string_view domain) {
  const std::string name = host_name(host);
  if (name == domain) return {};
  std::string_view bucket = subdomain(name, domain);
  if (bucket.empty()) bucket = subdomain(name, "s3.localhost");
  if (bucket.empty() && name != "s3.localhost") bucket = subdomain(name, "localhost");
  return std::string(bucket);
}

/// These parameters of a presigned address stand for headers. Its own begin with "X-Amz-". A checksum there is that
/// of an empty body, which some clients compute when they sign.
bool stands_for_header(std::string_view name) {
  return name.starts_with("x-amz-") && !name.starts_with("x-amz-checksum-") && name != "x-amz-sdk-checksum-algorithm";
}

std::optional<WallTime> from_timestamp(const std::string& text) {
  const std::optional<int64_t> ms = parse_timestamp(text);
  return ms ? std::optional(WallTime{*ms * 1000}) : std::nullopt;
}

bool names_etag(std::string_view list, std::string_view etag) {
  return std::ranges::any_of(list_items(list), [&](auto each) { return each == "*" || plain_etag(each) == etag; });
}

}  // namespace

Request::Request(const HttpRequest& http, std::string_view domain) : http_(http) {
  headers_.reserve(http.headers.size());
  for (const auto& [name, value] : http.headers) add_header(folded(name), value);
  for (const auto& [name, value] : http.query)
    if (stands_for_header(name) && http.header(name) == nullptr) add_header(folded(name), value);

  bucket_ = bucket_of_host(header("host"), domain);
  is_virtual_host_ = !bucket_.empty();
  const std::string_view path = std::string_view(http.path).substr(1);
  const size_t slash = std::min(path.find('/'), path.size());
  if (!is_virtual_host_) bucket_ = path.substr(0, slash);
  key_ = is_virtual_host_ ? path : path.substr(std::min(slash + 1, path.size()));
}

void Request::add_header(std::string name, const std::string& value) {
  const auto place = std::ranges::lower_bound(headers_, name, {}, &HttpHeaders::value_type::first);
  if (place != headers_.end() && place->first == name)
    place->second.append(",").append(value);
  else
    headers_.emplace(place, std::move(name), value);
}

const std::string* Request::find_header(std::string_view name) const {
  const auto found = std::ranges::find(headers_, name, &HttpHeaders::value_type::first);
  return found == headers_.end() ? nullptr : &found->second;
}

std::string_view Request::header(std::string_view name) const {
  const std::string* value = find_header(name);
  return value != nullptr ? std::string_view(*value) : "";
}

std::string_view Request::parameter(std::string_view name) const {
  const std::string* value = http_.parameter(name);
  return value != nullptr ? std::string_view(*value) : "";
}

Checked<uint32_t> Request::count(std::string_view name, uint32_t most) const {
  if (parameter(name).empty()) return most;
  const std::optional<uint64_t> number = parse_as<uint64_t>(parameter(name));
  if (!number) return invalid_argument(fmt::format("Provided {} not an integer or within integer range", name));
  return static_cast<uint32_t>(std::min<uint64_t>(*number, most));
}

bool is_within_domains(std::string_view host, std::string_view domain) {
  const std::string name = host_name(host);
  return name == "localhost" || name == domain || !subdomain(name, "localhost").empty() ||
         !subdomain(name, domain).empty();
}

Done check_implemented(const HttpHeaders& headers) {
  constexpr std::string_view absent[] = {"x-amz-server-side-encryption-customer-",
                                         "x-amz-server-side-encryption-aws-kms-",
                                         "x-amz-server-side-encryption-context",
                                         "x-amz-copy-source-server-side-encryption",
                                         "x-amz-grant-",
                                         "x-amz-write-offset-bytes",
                                         "x-amz-if-match-",
                                         "x-amz-meta-snowball-auto-extract"};
  for (const auto& [name, value] : headers) {
    if (std::ranges::any_of(absent, [&](std::string_view prefix) { return name.starts_with(prefix); }))
      return not_implemented("The header " + name);
  }
  return {};
}

bool is_bucket_name(std::string_view name) {
  constexpr size_t bytes_min = 3, bytes_max = 63;
  if (name.size() < bytes_min || name.size() > bytes_max) return false;
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") != name.npos) return false;
  const std::string dotted = fmt::format(".{}.", name);
  if (dotted.contains("..") || dotted.contains(".-") || dotted.contains("-.")) return false;
  const bool is_address = std::ranges::count(name, '.') == 3 && name.find_first_not_of("0123456789.") == name.npos;
  return !is_address;
}

Done check_flat_key(std::string_view key) {
  if (key.contains('\0') || !is_utf8(key)) return invalid_argument("A key is UTF-8 without NUL.");
  if (key.empty()) return invalid_argument("The key is empty.");
  return {};
}

Done check_key(std::string_view key) {
  TRY_STATUS(check_flat_key(key));
  if (key.ends_with('/')) key.remove_suffix(1);
  for (size_t begin = 0; begin <= key.size();) {
    const size_t end = std::min(key.find('/', begin), key.size());
    const std::string_view name = key.substr(begin, end - begin);
    if (name.empty() || name == "." || name == "..")
      return invalid_argument(fmt::format(
          "A key is the path of a file: no name between its slashes is empty, '.' or '..'.{}", flat_would_do));
    if (name.size() > Names::name_bytes_max)
      return fault(400, "KeyTooLongError",
                   fmt::format("A name between the slashes of a key has at most {} bytes.{}", Names::name_bytes_max,
                               flat_would_do));
    begin = end + 1;
  }
  return {};
}

Checked<uint64_t> parse_version(std::string_view text) {
  if (text == "null") return 0;
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, 16);
  if (version_text(number) != text) return invalid_argument("Invalid version id specified");
  return number;
}

std::string version_text(uint64_t version) { return version == 0 ? "null" : fmt::format("{:016x}", version); }

Checked<CopiedObject> CopiedObject::parse(std::string_view header) {
  constexpr std::string_view version_parameter = "?versionId=";
  VersionId version;
  if (const size_t query = header.find(version_parameter); query != header.npos) {
    TRY(version, parse_version(header.substr(query + version_parameter.size())));
    header = header.substr(0, query);
  }
  TRY(std::string path, percent_decode(header, false));
  if (path.starts_with('/')) path.erase(0, 1);
  const size_t slash = path.find('/');
  if (slash == path.npos)
    return invalid_argument("Copy Source must mention the source bucket and key: sourcebucket/sourcekey");
  return CopiedObject{.bucket = path.substr(0, slash), .key = path.substr(slash + 1), .version = version};
}

std::string_view plain_etag(std::string_view etag) {
  etag = trim(etag);
  if (etag.starts_with("W/")) etag.remove_prefix(2);
  const bool is_quoted = etag.size() >= 2 && etag.starts_with('"') && etag.ends_with('"');
  return is_quoted ? etag.substr(1, etag.size() - 2) : etag;
}

std::string quoted(std::string_view etag) { return std::string("\"").append(etag).append("\""); }

std::optional<WallTime> parse_http_time(std::string_view text) {
  std::vector<std::string_view> words = list_items(text, " ");
  // The obsolete forms: "Sunday, 06-Nov-94 08:49:37 GMT" and "Sun Nov  6 08:49:37 1994".
  std::string year;
  if (words.size() == 4 && words[1].size() == 9) {
    year = fmt::format("{}{}", words[1][7] < '7' ? 20 : 19, words[1].substr(7));
    words = {words[0], words[1].substr(0, 2), words[1].substr(3, 3), year, words[2], words[3]};
  }
  if (words.size() == 5) words = {words[0], words[2], words[1], words[4], words[3], "GMT"};
  if (words.size() != 6 || words[2].size() != 3) return std::nullopt;
  const size_t month = month_names.find(words[2]);
  if (month == text.npos || month % 3 != 0) return std::nullopt;
  const std::string_view zone = words[5] == "GMT" || words[5] == "UTC" ? "Z" : words[5];
  return from_timestamp(fmt::format("{}-{:02}-{:0>2}T{}{}", words[3], month / 3 + 1, words[1], words[4], zone));
}

std::optional<WallTime> parse_basic_time(std::string_view text) {
  if (text.size() != 16 || text[8] != 'T' || text[15] != 'Z') return std::nullopt;
  return from_timestamp(fmt::format("{}-{}-{}:{}:{}", text.substr(0, 4), text.substr(4, 2), text.substr(6, 5),
                                    text.substr(11, 2), text.substr(13)));
}

Freshness test_conditions(const Request& request, std::string_view prefix, std::string_view etag, WallTime modified) {
  const auto header = [&](std::string_view name) {
    return prefix.empty() ? request.header(name) : request.header(std::string(prefix).append(name));
  };
  const int64_t modified_us = modified.us / second_us * second_us;  // as clients were told it
  if (const std::string_view wanted = header("if-match"); !wanted.empty()) {
    if (!names_etag(wanted, etag)) return Freshness::failed;
  } else if (const auto since = parse_http_time(header("if-unmodified-since")); since && modified_us > since->us) {
    return Freshness::failed;
  }
  if (const std::string_view known = header("if-none-match"); !known.empty())
    return names_etag(known, etag) ? Freshness::not_modified : Freshness::wanted;
  const auto since = parse_http_time(header("if-modified-since"));
  return since && modified_us <= since->us ? Freshness::not_modified : Freshness::wanted;
}

}  // namespace asterism::s3
