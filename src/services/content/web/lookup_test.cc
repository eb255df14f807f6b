#include "services/content/web/lookup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/content/unixfs/test_trees.h"
#include "services/content/web/test_requests.h"

namespace asterism::content::web::lookup_test {

using testing::HasSubstr;
using testing::Not;

struct LookupTest : testing::Test, TestTrees {
  /// Asks below the root, by a path or by its subdomain, and reads all of the body.
  HttpResponse ask(const Cid& root, const std::string& path, const std::string& headers = "", bool is_site = false) {
    const HttpRequest request = is_site ? test_request(path, fmt::format("Host: {}.ipfs.localhost", root.v1()))
                                        : test_request(fmt::format("/ipfs/{}{}", root, path), headers);
    const Question question{.request = request,
                            .target = find_target(request, {.domains = {"localhost"}}).value(),
                            .wishes = read_wishes(request).value()};
    Result<Answer> answer = machine.run(look_up(blocks, question, {.root = root}, WallTime{}));
    if (!answer) return error_response(answer.error(), question.wishes.only_if_cached);
    if (!answer->stream) return answer->response;
    const Result<Bytes> body = machine.read_all(std::move(*answer->stream));
    if (!body) return error_response(body.error(), question.wishes.only_if_cached);
    EXPECT_EQ(answer->stream_bytes.value_or(body->size()), body->size());
    answer->response.body = *body;
    return answer->response;
  }
  HttpResponse ask_site(const Cid& root, const std::string& path) { return ask(root, path, "", true); }
};

TEST_F(LookupTest, ARangeReadsOnlyItsBlocks) {
  const Bytes bytes = pattern(1'000'000);
  const Cid cid = file(bytes).cid;
  blocks.reads.clear();
  const HttpResponse response = ask(cid, "", "Range: bytes=600000-600009");
  EXPECT_EQ(response.body, bytes.substr(600'000, 10));
  EXPECT_EQ(*response.header("Content-Range"), "bytes 600000-600009/1000000");
  EXPECT_EQ(blocks.reads.size(), 2u);
  EXPECT_EQ(*ask(cid, "", "Range: bytes=1000000-").header("Content-Range"), "bytes */1000000");
  EXPECT_LT(ask(cid, "?format=car&entity-bytes=5:6").body.size(), 300'000u);
  EXPECT_EQ(ask(cid, "?format=car&entity-bytes=6:5").status, 400);
}

TEST_F(LookupTest, EachFormHasAnEtagOfItsOwn) {
  const Cid root = directory({entry("a", file("text"))}).cid;
  std::set<std::string> etags;
  for (const char* path : {"/", "/a", "/?format=raw", "/?format=tar", "/?format=car", "/?format=car&car-dups=y",
                           "/?format=car&dag-scope=block", "/a?format=car", "/a?format=car&entity-bytes=1:2"}) {
    const std::string etag = *ask(root, path).header("Etag");
    EXPECT_TRUE(etags.insert(etag).second) << path;
    EXPECT_EQ(ask(root, path, "If-None-Match: " + etag).status, 304) << path;
  }
}

TEST_F(LookupTest, AListingEscapesNamesAndHasAllEntriesOfAHamt) {
  const Imported inner = directory({entry("<b>\"'&\xff", file("x"))});
  const std::string page = ask(directory({entry("<i>", inner)}).cid, "/%3Ci%3E/").body;
  EXPECT_THAT(page, HasSubstr("/%3Ci%3E/%3Cb%3E%22%27&#38;%FF\">&#60;b&#62;&#34;&#39;&#38;\xef\xbf\xbd</a>"));
  EXPECT_THAT(page, Not(testing::AnyOf(HasSubstr("<b>"), HasSubstr("<i>"))));

  std::vector<UnixfsEntry> entries;
  for (int number = 0; number < 1200; ++number) entries.push_back(entry(fmt::format("{:0200}", number), inner));
  const Cid sharded = directory(entries).cid;
  ASSERT_TRUE(stat(sharded).fanout);
  const std::string large = ask(sharded, "/").body;
  size_t rows = 0;
  for (size_t at = large.find("<tr>"); at != large.npos; at = large.find("<tr>", at + 1)) ++rows;
  EXPECT_EQ(rows, entries.size());
  EXPECT_TRUE(large.ends_with("</html>\n"));
}

TEST_F(LookupTest, ThePageOfABlockEscapesItsValues) {
  const Cid cid = blocks.add(codec::dag_json, R"({"a":"<script>"})");
  EXPECT_THAT(ask(cid, "", "Accept: text/html").body, HasSubstr("&#60;script&#62;"));
  EXPECT_EQ(ask(cid, "").body, R"({"a":"<script>"})");
  EXPECT_EQ(ask(cid, "/a").status, 501);
  EXPECT_EQ(ask(cid, "?format=tar").status, 406);
}

TEST_F(LookupTest, RulesApplyOnlyToMissingPathsOfAnOwnOrigin) {
  const Imported app = directory({entry("index.html", file("app"))});
  const Imported rules = file("/old /new 302\n/gone /app/index.html 410\n/loop /loop 200\n/* /app 200");
  const Cid root = directory({entry("_redirects", rules), entry("app", app), entry("a", file("a"))}).cid;
  EXPECT_EQ(*ask_site(root, "/old?x=1").header("Location"), "/new?x=1");
  EXPECT_EQ(ask_site(root, "/gone").status, 410);
  EXPECT_EQ(ask_site(root, "/gone").body, "app");
  EXPECT_EQ(ask_site(root, "/loop").status, 404);
  EXPECT_EQ(ask_site(root, "/b/c").body, "app");
  EXPECT_EQ(ask_site(root, "/a").body, "a");
  EXPECT_EQ(ask_site(root, "/b?format=car").status, 404);
  EXPECT_EQ(ask_site(app.cid, "/b").status, 404);
  EXPECT_EQ(ask(root, "/old").status, 404);
}

TEST_F(LookupTest, OnlyAMissingBlockFailsThePreconditionOfBeingCached) {
  const std::string header = "Cache-Control: max-age=0, only-if-cached";
  EXPECT_EQ(ask(Cid::of(codec::raw, "absent"), "", header).status, 412);
  EXPECT_EQ(ask(directory({}).cid, "/absent", header).status, 404);
}

TEST_F(LookupTest, TerabytesAreRefusedButTheirPartsAreServed) {
  const Cid huge = doubled_file(50);
  for (const char* query : {"", "?format=tar", "?format=car&car-dups=y", "?format=car&dag-scope=entity&car-dups=y"})
    EXPECT_EQ(ask(huge, query).status, 410) << query;
  EXPECT_EQ(ask(huge, "?format=car").status, 200);
  EXPECT_EQ(ask(huge, "", "Range: bytes=-3").body, "xxx");
}

}  // namespace asterism::content::web::lookup_test
