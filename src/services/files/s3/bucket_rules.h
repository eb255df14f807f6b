// The configurations of a bucket: CORS and expiry. Each is stored as the document
// that a GET returns. What they cannot do is refused when they are parsed. Pure.
#pragma once

#include "services/files/s3/description.h"

namespace asterism::s3 {

/// Of the document of each configuration.
inline constexpr size_t configuration_bytes_max = 8 << 10;

class CorsRules {
 public:
  static constexpr std::string_view root = "CORSConfiguration";

  static Checked<CorsRules> parse(BytesView document);
  /// The headers of the response if a rule allows the request. `headers`: those that a preflight asks about.
  std::optional<HttpHeaders> allow(std::string_view origin, std::string_view method, std::string_view headers) const;

 private:
  XmlElement rules_;
};

/// What began before the returned time has reached the age. As at AWS, that happens only at midnight UTC.
WallTime aged_before(WallTime now, Duration age);

struct LifecycleRule {
  static constexpr std::string_view root = "LifecycleConfiguration";
  /// Follows a stored document whose ExpiredObjectAllVersions is in force. Earlier releases stored that unread.
  static constexpr std::string_view all_versions_mark = "<!--all_versions-->";

  // It applies to the objects that have all of these.
  std::string prefix{};
  Pairs tags{};
  uint64_t bytes_min = 0, bytes_max = UINT64_MAX;

  std::optional<Duration> age{};         // objects expire at it,
  std::optional<WallTime> date{};        // or then
  std::optional<Duration> upload_age{};  // multipart uploads are aborted so long after their beginning
  /// A version is removed so long after the next one came, unless it is among the newest noncurrent ones.
  std::optional<Duration> noncurrent_age{};
  uint64_t noncurrent_kept = 0;
  bool removes_sole_markers = false;
  /// MinIO's ExpiredObjectAllVersions: an object expires with all its versions, and leaves no delete marker.
  bool removes_all_versions = false;

  /// The rules that are enabled.
  static Checked<std::vector<LifecycleRule>> parse(BytesView document);
  /// For a new document: also what a stored one of an earlier release may have.
  static Done check(BytesView document);
  /// Whether an enabled rule has ExpiredObjectAllVersions, and the document lacks all_versions_mark.
  static bool needs_all_versions_mark(BytesView document);
  /// Objects that were written before this time have expired. None: no object has.
  std::optional<WallTime> expired_before(WallTime now) const;
  bool has_size(uint64_t bytes) const { return bytes >= bytes_min && bytes <= bytes_max; }
  bool has_tags(const Pairs& of_object) const;
};

/// Says which versions a rule removes, but for its prefix and tags. It is shown each key's versions, the latest first.
class VersionExpiry {
 public:
  struct Version {
    WallTime modified{};
    uint64_t bytes = 0;
    bool is_marker = false, is_latest = false;
    bool may_be_sole = false;  // no older one is known
  };

  /// The rule must outlive it.
  VersionExpiry(const LifecycleRule& rule, WallTime now) : rule_(rule), now_(now), replaced_at_(now) {}
  bool is_expired(const Version& version);

 private:
  const LifecycleRule& rule_;
  const WallTime now_;
  WallTime replaced_at_;           // of the next version to be shown
  uint64_t newer_noncurrent_ = 0;  // likewise
  bool removes_key_ = false;       // all versions of the present key expire
};

}  // namespace asterism::s3
