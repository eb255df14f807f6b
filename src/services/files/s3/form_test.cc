#include "services/files/s3/form.h"

#include <gtest/gtest.h>

#include "engine/base/base64.h"

namespace asterism::s3::form_test {

constexpr WallTime expiration{1'798'545'600'000'000};

Checked<SizeRange> check(std::string_view conditions, FormFields fields, WallTime now = {}) {
  fields["policy"] =
      to_base64(fmt::format(R"({{"expiration": "2026-12-29T12:00:00Z", "conditions": [{}]}})", conditions));
  return check_form_policy(fields, now);
}

TEST(S3FormPolicies, EachConditionMustHold) {
  constexpr std::string_view conditions = R"({"bucket": "photos"}, ["starts-with", "$Key", "ada/"])";
  EXPECT_TRUE(check(conditions, {{"bucket", "photos"}, {"key", "ada/1.jpg"}}));
  EXPECT_FALSE(check(conditions, {{"bucket", "photos2"}, {"key", "ada/1.jpg"}}));
  EXPECT_FALSE(check(conditions, {{"bucket", "photos"}, {"key", "grace/1.jpg"}}));
  EXPECT_FALSE(check(conditions, {{"bucket", "photos"}}));
}

TEST(S3FormPolicies, EachFieldNeedsACondition) {
  EXPECT_TRUE(check("", {{"x-amz-signature", "1"}, {"x-ignore-note", "1"}}));
  EXPECT_FALSE(check("", {{"acl", "public-read"}}));
}

TEST(S3FormPolicies, EndAtTheirExpiration) {
  EXPECT_TRUE(check("", {}, {expiration.us - 1}));
  EXPECT_FALSE(check("", {}, expiration));
}

TEST(S3FormPolicies, SizesAreNumbersOrTexts) {
  const auto sizes = check(R"(["content-length-range", 1, "1024"])", {});
  ASSERT_TRUE(sizes);
  EXPECT_EQ(sizes->bytes_min, 1U);
  EXPECT_EQ(sizes->bytes_max, 1024U);
}

TEST(S3FormPolicies, AMalformedConditionAllowsNothing) {
  for (const char* condition : {"{}", "1", R"(["eq", "key", ""])", R"(["ends-with", "$key", ""])", R"(["eq", "$key"])",
                                R"({"key": null})", R"(["content-length-range", -1, 1])"})
    EXPECT_FALSE(check(condition, {})) << condition;
}

}  // namespace asterism::s3::form_test
