// What the head of a request names: bucket, key, range and conditions. Pure.
#pragma once

#include "front/http/http_message.h"
#include "services/files/s3/fault.h"

namespace asterism::s3 {

inline constexpr std::string_view buckets_path = "/buckets";
inline constexpr size_t key_bytes_max = 1024;

/// The head of a request. The HTTP request must outlive it.
class Request {
 public:
  /// `domain`: hosts below it, and below `localhost`, name a bucket.
  Request(const HttpRequest& http, std::string_view domain);

  const HttpRequest& http() const { return http_; }
  const std::string& bucket() const { return bucket_; }  // empty: the request is about all buckets
  const std::string& key() const { return key_; }        // empty: it is about the bucket
  bool is_virtual_host() const { return is_virtual_host_; }

  /// All headers by their names in lower case, in the order of these. Repeated ones are joined by commas. A presigned
  /// address has some of them in its query.
  const HttpHeaders& headers() const { return headers_; }
  /// `name` is in lower case. Null, or empty, if there is none.
  const std::string* find_header(std::string_view name) const;
  std::string_view header(std::string_view name) const;
  bool has(std::string_view parameter) const { return http_.parameter(parameter) != nullptr; }
  std::string_view parameter(std::string_view name) const;
  /// The parameter, which is cut to `most`; that also where it is missing.
  Checked<uint32_t> count(std::string_view name, uint32_t most) const;

 private:
  void add_header(std::string name, const std::string& value);

  const HttpRequest& http_;
  std::string bucket_, key_;
  bool is_virtual_host_ = false;
  HttpHeaders headers_;
};

/// Whether the host is `localhost` or `domain`, or below one of them.
bool is_within_domains(std::string_view host, std::string_view domain);

/// Refuses the headers, with names in lower case, that ask for what is absent.
Done check_implemented(const HttpHeaders& headers);

/// 3 to 63 lower-case letters, digits, dots and hyphens, as S3 has them.
bool is_bucket_name(std::string_view name);
/// Whether a flat bucket can have this key, and why not.
Done check_flat_key(std::string_view key);
/// The same for a directory.
Done check_key(std::string_view key);
/// Ends the message of a refusal that only a directory has.
inline constexpr std::string_view flat_would_do = " A flat bucket has no such limit: see `asterism fs bucket --help`.";

/// A version's number, or 0 for the null version. None: the latest.
using VersionId = std::optional<uint64_t>;
Checked<uint64_t> parse_version(std::string_view text);
std::string version_text(uint64_t version);

/// The object that the header x-amz-copy-source names.
struct CopiedObject {
  std::string bucket{}, key{};
  VersionId version{};

  static Checked<CopiedObject> parse(std::string_view header);
};

/// Without quotes and the mark of a weak one.
std::string_view plain_etag(std::string_view etag);
std::string quoted(std::string_view etag);

/// "Sun, 06 Nov 1994 08:49:37 GMT", also with "+0000".
std::optional<WallTime> parse_http_time(std::string_view text);
/// "20261229T120000Z".
std::optional<WallTime> parse_basic_time(std::string_view text);

enum class Freshness : uint8_t { wanted, not_modified, failed };
/// The conditions of a read, RFC 9110 13.2.2. `prefix` stands before the names of their headers.
Freshness test_conditions(const Request& request, std::string_view prefix, std::string_view etag, WallTime modified);

}  // namespace asterism::s3
