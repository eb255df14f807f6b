#include "services/content/web/negotiation.h"

#include <gtest/gtest.h>

#include "services/content/ipld/cid.h"
#include "services/content/web/test_requests.h"

namespace asterism::content::web::negotiation_test {

const std::string car = "application/vnd.ipld.car";

Result<Wishes> wishes(const std::string& query, const std::string& accept = "*/*") {
  return read_wishes(test_request("/" + query, "Accept: " + accept));
}

TEST(Negotiation, TheBestKnownMediaTypeWins) {
  EXPECT_EQ(wishes("")->format, Format::native);
  EXPECT_EQ(wishes("", "image/png, Application/X-Tar")->format, Format::tar);
  EXPECT_EQ(wishes("", car + ";q=0.5, application/vnd.ipld.raw;q=0.51")->format, Format::raw);
  EXPECT_EQ(wishes("", car + ", application/vnd.ipld.raw")->format, Format::car);
  EXPECT_EQ(wishes("", car + ";q=0")->format, Format::native);
  EXPECT_EQ(wishes("", "text/html, application/json;q=0.9")->format, Format::native);
}

TEST(Negotiation, ParametersOverrideAccept) {
  EXPECT_EQ(wishes("?format=raw", car)->format, Format::raw);
  EXPECT_FALSE(wishes("?format=raw", car)->is_negotiated);
  EXPECT_TRUE(wishes("?format=webp", car)->is_negotiated);
  EXPECT_TRUE(wishes("?format=car", "text/html, " + car + "; dups=\"y\"")->car.duplicates);
  EXPECT_FALSE(wishes("?car-dups=n", car + "; dups=y")->car.duplicates);
}

TEST(Negotiation, OptionsOfCars) {
  EXPECT_TRUE(wishes("", car + ";order=foo, " + car + ";order=dfs;dups=y;q=0.5")->car.duplicates);
  EXPECT_EQ(wishes("", car)->car.scope, "all");
  EXPECT_EQ(wishes("?dag-scope=block", car)->car.scope, "block");
  EXPECT_EQ(wishes("?entity-bytes=-5:*", car)->car.scope, "entity");
  EXPECT_EQ(wishes("?entity-bytes=-5:*", car)->car.entity_bytes, "-5:*");
  for (const char* query : {"?car-version=2", "?car-order=bfs", "?car-dups=1", "?dag-scope=x"}) {
    EXPECT_FALSE(wishes(query, car)) << query;
    EXPECT_TRUE(wishes(query)) << query;
  }
}

TEST(Negotiation, BlocksAreNeverConverted) {
  EXPECT_EQ(format_for_codec(*wishes(""), codec::dag_cbor), Format::dag_cbor);
  EXPECT_EQ(format_for_codec(*wishes("?format=cbor"), codec::dag_cbor), Format::cbor);
  EXPECT_EQ(format_for_codec(*wishes("?format=json"), codec::raw), Format::native);
  EXPECT_EQ(format_for_codec(*wishes("?format=json"), codec::dag_cbor), std::nullopt);
  EXPECT_EQ(format_for_codec(*wishes("?format=dag-json"), codec::dag_pb), std::nullopt);
  EXPECT_EQ(format_for_codec(*wishes("", "application/json"), codec::dag_cbor), std::nullopt);
  EXPECT_EQ(format_for_codec(*wishes("", "application/json, */*"), codec::dag_cbor), Format::dag_cbor);
}

}  // namespace asterism::content::web::negotiation_test
