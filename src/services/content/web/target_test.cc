#include "services/content/web/target.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/content/ipld/cid.h"
#include "services/content/web/test_requests.h"

namespace asterism::content::web::target_test {

using testing::StartsWith;

const std::string v0 = "QmbWqxBEKC3P8tqsKc98xmWNzrzDtRLMiMPL8wBuTGsMnR";
const std::string v1 = "bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi";
const std::string peer = "12D3KooWRBy97UB99e3J6hiPesre1MZeuNQvfan4gBziswrRJsNK";
const std::string key = "k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8";

/// The content path, or the status with the location or the message.
std::string route(const std::string& path, const std::string& headers = "", bool has_tls = false) {
  const Hosts hosts{.domains = {"localhost", "gw.test"}, .dnslinks = {"my-site.test", "gw.test"}, .has_tls = has_tls};
  const auto target = find_target(test_request(path, headers), hosts);
  if (target) return fmt::format("{} {}", target->root_path(), fmt::join(target->segments, "|"));
  const std::string* location = target.error().header("Location");
  return fmt::format("{} {}", target.error().status, location ? *location : target.error().body);
}

TEST(Target, PathsAreDecodedOnceAndCleaned) {
  EXPECT_EQ(route("/ipfs/" + v0 + "/a%2520b//c/./d/../e/"), "/ipfs/" + v0 + " a%20b|c|e");
  EXPECT_EQ(route("/ipns/my-site.test/a"), "/ipns/my-site.test a");
  EXPECT_THAT(route("/ipfs/QmWrong"), StartsWith("400 invalid path \"/ipfs/QmWrong\""));
  EXPECT_THAT(route("/ipns/nodots"), StartsWith("400 "));
  EXPECT_THAT(route("/ipfs/"), StartsWith("400 "));
  EXPECT_THAT(route("/api/v0/id"), StartsWith("404 "));
  EXPECT_THAT(route("/"), StartsWith("404 "));
}

TEST(Target, KeysAreRedirectedToBase36) {
  EXPECT_EQ(route("/ipns/" + peer + "/a/?x=1"), "302 /ipns/" + key + "/a/?x=1");
  EXPECT_EQ(route("/ipns/" + key), "/ipns/" + key + " ");
}

TEST(Target, ADomainRedirectsPathsToSubdomains) {
  const std::string host = "Host: localhost:8180";
  EXPECT_EQ(route("/ipfs/" + v0, host), "301 http://" + v1 + ".ipfs.localhost:8180/");
  EXPECT_EQ(route("/ipfs/" + v0 + "/%C4%85+b?q=a+b", host, true),
            "301 https://" + v1 + ".ipfs.localhost:8180/%C4%85+b?q=a%20b");
  EXPECT_EQ(route("/ipns/" + peer, host), "301 http://" + key + ".ipns.localhost:8180/");
  EXPECT_EQ(route("/ipns/My-Site.test/a/", host), "301 http://my--site-test.ipns.localhost:8180/a/");
  EXPECT_EQ(route("/ipfs/" + v1, "X-Forwarded-Host: gw.test\r\nX-Forwarded-Proto: https"),
            "301 https://" + v1 + ".ipfs.gw.test/");
  EXPECT_EQ(route("/ipfs/" + v1, "X-Forwarded-Host: other.test"), "/ipfs/" + v1 + " ");
  const Cid wide{.hash = Multihash::of(hash_function::sha2_512, "").value()};
  EXPECT_THAT(route("/ipfs/" + wide.text(), host), StartsWith("400 CID incompatible with DNS label"));
}

TEST(Target, ASiteCannotReachOtherRoots) {
  for (const std::string& host : {v1 + ".IPFS.localhost", std::string("my-site.test.:80")}) {
    EXPECT_THAT(route("/../ipfs/" + v0, "Host: " + host), testing::EndsWith(" ipfs|" + v0));
    EXPECT_THAT(route("/ipfs/?uri=ipfs://a", "Host: " + host), testing::EndsWith(" ipfs"));
  }
  EXPECT_EQ(route("/a", "Host: my--site-test.ipns.gw.test"), "/ipns/my-site.test a");
  EXPECT_EQ(route("/a", "Host: my-site.test.ipns.gw.test"), "/ipns/my-site.test a");
  EXPECT_EQ(route("/a", "Host: gw.test"), "/ipns/gw.test a");
  EXPECT_THAT(route("/ipfs/" + v1, "Host: gw.test"), StartsWith("301 "));
  EXPECT_THAT(route("/", "Host: a/b.c.ipns.gw.test"), StartsWith("400 "));
}

TEST(Target, AServiceWorkerStaysBelowItsRoot) {
  EXPECT_THAT(route("/ipfs/" + v1, "Service-Worker: script"), StartsWith("400 "));
  EXPECT_EQ(route("/ipfs/" + v1 + "/sw.js", "Service-Worker: script"), "/ipfs/" + v1 + " sw.js");
}

TEST(Target, UrisBecomePathsOfThisHost) {
  EXPECT_EQ(route("/ipfs/?uri=ipns%3A%2F%2Fa.test%2Fb%20c%3Fd%3D1"), "301 /ipns/a.test/b%20c?d=1");
  EXPECT_THAT(route("/ipfs/?uri=https://a.test"), StartsWith("400 "));
}

}  // namespace asterism::content::web::target_test
