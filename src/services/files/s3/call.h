// One request while it is served, and the operations that serve requests.
#pragma once

#include "front/access/request_limits.h"
#include "services/files/s3/description.h"
#include "services/files/s3/signer.h"
#include "services/files/s3/store.h"

namespace asterism::s3 {

class Expiry;

using Response = Checked<HttpResponse>;

struct Call {
  ServiceContext& context;
  Store& store;
  Expiry& expiry;
  RequestLimits& limits;
  HttpExchange& exchange;
  const Request request;
  Signer signer{};
  FileUser user{};
  Bucket bucket{};  // set before an operation runs that needs one
  /// Of every response to it, also of an error.
  HttpHeaders common_headers{};

  const std::string& key() const { return request.key(); }
  bool has_logins() const { return context.logins != nullptr; }
  WallTime now() const { return context.clock.wall_now(); }

  /// Makes the signer its user. Without logins every user is an administrator.
  void act_as(Signer who);
  /// Against the requests_per_second of the signer's role.
  Done count_request();
  /// The URL of an object, as the request names its bucket.
  std::string location_of(std::string_view object) const;
  /// Whether the user may change the bucket's configuration.
  Done check_owner() const;
  /// Whether the bucket belongs to the role that this header names, if the request has it.
  Done check_expected_owner(std::string_view header, const Bucket& of) const;
  /// Whether a key can be stored.
  static Done check_new_key(std::string_view key);
  /// A step that stores an object, with the modes that the bucket and the canned ACL give it.
  Checked<ObjectStep> new_put(std::string_view acl) const;
  /// Adds If-Match and If-None-Match.
  void set_condition(ObjectStep& step) const;
  /// Sends the head of a response whose body the operation writes itself. It then returns no response of its own.
  Task<Status> begin_response(HttpResponse head, uint64_t body_bytes);
  /// For the audit log.
  AuditedAct audit(std::string_view what) const;
};

/// Twelve digits, as AWS has them. The cluster has no accounts.
bool is_account_number(std::string_view text);
/// Errors: InvalidArgument unless the parameter partNumber is one that an upload can have.
Checked<uint32_t> part_number_of(const Request& request);
/// Whether the canned ACL lets everybody read.
Checked<bool> is_public_acl(std::string_view acl);
/// With the rights of the bucket's owner.
FileUser owner_of(const ServiceContext& context, const Bucket& bucket);

HttpResponse xml_response(Bytes document);
HttpResponse empty_response(int status = 200);
void add_owner(XmlWriter& xml, std::string_view element, std::string_view owner);
void add_checksum(HttpHeaders& headers, const Digests& digests);
void add_checksum(XmlWriter& xml, const Digests& digests);

struct Operation {
  /// What the policy of a bucket can allow to requests that are not signed.
  enum class Reads : uint8_t { other, object, listing, location };

  HttpMethod method;
  std::string_view parameter;  // that names it; empty: the request has none of any other operation
  Task<Response> (*serve)(Call&);
  Reads reads = Reads::other;
};

// In the order in which they are tried.
std::span<const Operation> bucket_operations();   // buckets.cc
std::span<const Operation> listing_operations();  // listings.cc; of a bucket too
std::span<const Operation> upload_operations();   // uploads.cc; of an object
std::span<const Operation> object_operations();   // objects.cc

// These need no bucket that exists.
Task<Response> list_buckets(Call& call);
Task<Response> create_bucket(Call& call);

// Of a bucket, and in objects.cc.
Task<Response> delete_objects(Call& call);
Task<Response> post_object(Call& call);

// reads.cc
Task<Response> get_object(Call& call);
Task<Response> get_object_attributes(Call& call);

// Of a bucket or an object, and in buckets.cc.
Task<Response> get_acl(Call& call);
Task<Response> put_acl(Call& call);

}  // namespace asterism::s3
