// The part of S3's protocol that backups use: addresses, Signature Version 4, listings and errors. No I/O.
#pragma once

#include <map>

#include "front/http/http_client.h"
#include "front/http/url.h"

namespace asterism {

/// How to reach a server of S3. The last three are secret.
struct S3Access {
  std::string endpoint{};  // "https://host:port"
  std::string region{};
  std::string authority{};  // a PEM file; empty: the authorities of this machine are trusted
  std::string access_key{}, secret_key{};
  std::string session_token{};  // may be empty
};

struct S3Location {
  std::string bucket{};
  std::string prefix{};  // empty, or it ends with '/'

  /// Of s3://BUCKET/PREFIX. Errors: invalid_argument.
  static Result<S3Location> parse(std::string_view url);
};

struct S3Request {
  HttpMethod method = HttpMethod::get;
  std::string path = "/";                        // not encoded
  std::map<std::string, std::string> query{};    // not encoded; no name needs an encoding
  std::map<std::string, std::string> headers{};  // names in lower case
  BytesView body{};
};

/// The call with its signature, which covers all headers and the body.
HttpCall sign_s3_request(S3Request request, const Url& server, const S3Access& access, WallTime now);

/// An answer to ListObjectsV2.
struct S3Page {
  std::vector<std::string> keys{};
  std::string next{};  // the token for the next page; empty on the last

  /// Errors: corrupt.
  static Result<S3Page> parse(BytesView xml);
};

/// For a response that is no success. The code is unavailable if another attempt may succeed, and already_exists if a
/// condition did not hold; otherwise not_found, unauthorized or invalid_argument.
Error s3_refusal(const HttpResponse& response);

}  // namespace asterism
