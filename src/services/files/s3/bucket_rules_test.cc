#include "services/files/s3/bucket_rules.h"

#include <gmock/gmock.h>

namespace asterism::s3::bucket_rules_test {

using testing::Contains;
using testing::Key;
using testing::Not;
using testing::Pair;

constexpr WallTime day(int64_t number) { return {number * 86'400'000'000}; }

Checked<CorsRules> cors(std::string_view rule) {
  return CorsRules::parse(fmt::format("<CORSConfiguration><CORSRule>{}</CORSRule></CORSConfiguration>", rule));
}

std::string lifecycle(std::string_view rule) {
  return fmt::format("<LifecycleConfiguration><Rule><Status>Enabled</Status>{}</Rule></LifecycleConfiguration>", rule);
}

TEST(S3Cors, ARequestNeedsItsOriginItsMethodAndAllItsHeaders) {
  const auto rules = cors(
      "<AllowedOrigin>https://*.example.org</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>"
      "<AllowedHeader>x-amz-*</AllowedHeader>");
  ASSERT_TRUE(rules);
  const auto allowed = rules->allow("https://shop.example.org", "PUT", "X-Amz-Date, x-amz-acl");
  ASSERT_TRUE(allowed);
  EXPECT_THAT(*allowed, Contains(Pair("Access-Control-Allow-Origin", "https://shop.example.org")));
  EXPECT_THAT(*allowed, Contains(Pair("Access-Control-Allow-Credentials", "true")));
  EXPECT_FALSE(rules->allow("https://shop.example.org.test", "PUT", ""));
  EXPECT_FALSE(rules->allow("https://shop.example.org", "GET", ""));
  EXPECT_FALSE(rules->allow("https://shop.example.org", "PUT", "x-amz-date, authorization"));
}

TEST(S3Cors, ARuleForAllOriginsAllowsNoCredentials) {
  const auto allowed =
      cors("<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>")->allow("https://a.test", "GET", "");
  ASSERT_TRUE(allowed);
  EXPECT_THAT(*allowed, Contains(Pair("Access-Control-Allow-Origin", "*")));
  EXPECT_THAT(*allowed, Not(Contains(Key("Access-Control-Allow-Credentials"))));
}

TEST(S3Cors, IncompleteRulesAreRefused) {
  EXPECT_FALSE(cors("<AllowedOrigin>*</AllowedOrigin>"));
  EXPECT_FALSE(cors("<AllowedOrigin>*</AllowedOrigin><AllowedMethod>PATCH</AllowedMethod>"));
  EXPECT_FALSE(cors("<AllowedOrigin>*.*.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"));
}

TEST(S3Lifecycle, AllVersionsExpireWithTheLatestOnlyInAMarkedDocument) {
  const std::string all = "<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>";
  const std::string unmarked = lifecycle("<Expiration><Days>2</Days>" + all + "</Expiration>");
  const std::string marked = unmarked + std::string(LifecycleRule::all_versions_mark);
  EXPECT_TRUE(LifecycleRule::needs_all_versions_mark(unmarked));
  EXPECT_FALSE(LifecycleRule::needs_all_versions_mark(marked));
  EXPECT_FALSE(LifecycleRule::parse(unmarked).value().at(0).removes_all_versions);
  EXPECT_FALSE(LifecycleRule::check(lifecycle("<Expiration>" + all + "</Expiration>")));

  const LifecycleRule rule = LifecycleRule::parse(marked).value().at(0);
  VersionExpiry versions(rule, day(10));
  EXPECT_TRUE(versions.is_expired({.modified = day(5), .is_latest = true}));
  EXPECT_TRUE(versions.is_expired({.modified = day(4), .is_marker = true}));
  EXPECT_FALSE(versions.is_expired({.modified = day(9), .is_latest = true}));
  EXPECT_FALSE(versions.is_expired({.modified = day(1)}));
  EXPECT_FALSE(versions.is_expired({.modified = day(5), .is_marker = true, .is_latest = true}));
  EXPECT_FALSE(versions.is_expired({.modified = day(1)}));
}

TEST(S3Lifecycle, WhatARuleCannotDoIsRefused) {
  constexpr std::string_view aborts =
      "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>";
  EXPECT_TRUE(LifecycleRule::check(lifecycle(aborts)));
  EXPECT_FALSE(LifecycleRule::check(
      lifecycle(fmt::format("<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>{}", aborts))));
  EXPECT_FALSE(LifecycleRule::check(lifecycle("<Transition><Days>1</Days></Transition>")));
  EXPECT_FALSE(LifecycleRule::check(lifecycle("<Expiration><Days>0</Days></Expiration>")));
}

TEST(S3Lifecycle, ObjectsAndVersionsExpireAtTheMidnightAfterTheirDays) {
  const LifecycleRule rule{.age = 24h, .noncurrent_age = 24h};
  const WallTime written{day(10).us + 1h / 1us};
  for (const WallTime now : {WallTime{day(12).us - 1}, day(12)}) {
    EXPECT_EQ(written < rule.expired_before(now), now == day(12));
    VersionExpiry expiry(rule, now);
    EXPECT_FALSE(expiry.is_expired({.modified = written, .is_latest = true}));
    EXPECT_EQ(expiry.is_expired({.modified = day(1)}), now == day(12));
  }
}

TEST(S3Lifecycle, AVersionAgesFromWhenTheNextOneCame) {
  const LifecycleRule rule{.noncurrent_age = 10 * 24h};
  VersionExpiry expiry(rule, day(100));
  EXPECT_FALSE(expiry.is_expired({.modified = day(95), .is_latest = true}));
  EXPECT_FALSE(expiry.is_expired({.modified = day(50)}));
  EXPECT_TRUE(expiry.is_expired({.modified = day(49)}));
}

TEST(S3Lifecycle, EachKeyKeepsItsNewestNoncurrentVersions) {
  const LifecycleRule rule{.noncurrent_age = 24h, .noncurrent_kept = 1};
  VersionExpiry expiry(rule, day(100));
  for (int key = 0; key < 2; ++key) {
    EXPECT_FALSE(expiry.is_expired({.modified = day(3), .is_latest = true}));
    EXPECT_FALSE(expiry.is_expired({.modified = day(2)}));
    EXPECT_TRUE(expiry.is_expired({.modified = day(1)}));
  }
}

TEST(S3Lifecycle, AMarkerStaysWhileItHidesAVersion) {
  const LifecycleRule rule{.removes_sole_markers = true};
  VersionExpiry expiry(rule, day(100));
  EXPECT_FALSE(expiry.is_expired({.modified = day(2), .is_marker = true, .is_latest = true}));
  EXPECT_FALSE(expiry.is_expired({.modified = day(1), .may_be_sole = true}));
  EXPECT_TRUE(expiry.is_expired({.modified = day(2), .is_marker = true, .is_latest = true, .may_be_sole = true}));
}

}  // namespace asterism::s3::bucket_rules_test
