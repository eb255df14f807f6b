#include "services/content/rpc/options.h"

#include <gmock/gmock.h>

#include "services/content/rpc/add_options.h"

namespace asterism::content::options_test {

using rpc::Options;
using rpc::Query;
using testing::HasSubstr;

constexpr rpc::OptionSyntax syntax{.flags = "pin wrap,w preserve-mode preserve-mtime",
                                   .numbers = "offset,o mode mtime mtime-nsecs",
                                   .texts = "name",
                                   .durations = "ttl",
                                   .ignored = "quiet,q"};

Result<Options> parsed(const Query& query) { return Options::parse(query, {syntax, rpc::import_syntax}); }

Result<ImportOptions> chosen(const Query& query) { return rpc::import_options_of(parsed(query).value()); }

TEST(RpcOptions, AreReadByTheirFirstName) {
  const Options options =
      parsed({{"w", ""}, {"pin", "False"}, {"o", "-12"}, {"mode", "0644"}, {"ttl", "2m"}, {"name", ""}, {"L", "1"}})
          .value();
  EXPECT_TRUE(options.flag("wrap"));
  EXPECT_FALSE(options.flag("pin", true));
  EXPECT_TRUE(options.flag("offline"));
  EXPECT_EQ(options.number("offset"), -12);
  EXPECT_EQ(options.number("mode"), 0644);
  EXPECT_EQ(options.number("mtime", 7), 7);
  EXPECT_EQ(options.duration("ttl", 0s), 2min);
  EXPECT_EQ(options.text("name", "standard"), "standard");
}

TEST(RpcOptions, WhatCannotChangeTheResultIsAccepted) {
  EXPECT_TRUE(parsed({{"arg", "a"},
                      {"arg", "b"},
                      {"q", "any"},
                      {"q", "twice"},
                      {"trickle", "false"},
                      {"encoding", "json"},
                      {"stream-channels", "true"}}));
}

TEST(RpcOptions, AllElseIsRefused) {
  const auto refusal = [](const Query& query) { return parsed(query).error().message; };
  for (const std::string name : {"pi", "pins", "", "wrap,w", "pin wrap"})
    EXPECT_THAT(refusal({{name, "true"}}), HasSubstr("unknown option"));
  EXPECT_EQ(refusal({{"t", ""}}), R"(the option "trickle" is not supported)");
  EXPECT_EQ(refusal({{"pin", "yes"}}), R"(could not convert value "yes" to type "bool" (for option "-pin"))");
  for (const std::string number : {"", "1.5", "08", "9223372036854775808"})
    EXPECT_THAT(refusal({{"offset", number}}), HasSubstr("could not convert"));
  EXPECT_THAT(refusal({{"wrap", "1"}, {"w", "1"}}), HasSubstr("only a single value"));
  EXPECT_THAT(refusal({{"enc", "xml"}}), HasSubstr("use json"));
}

TEST(RpcOptions, DurationsAreThoseOfGo) {
  EXPECT_EQ(rpc::parse_duration("48h0m0s"), 48h);
  EXPECT_EQ(rpc::parse_duration("1h1.5m3ms4us5ns"), 1h + 90s + 3ms + 4us + 5ns);
  EXPECT_EQ(rpc::parse_duration("0"), 0s);
  for (const char* text : {"", "5", "h", "1d", "-1s", "1..2s", "1s ", "2600000h"})
    EXPECT_FALSE(rpc::parse_duration(text)) << text;
}

TEST(AddOptions, ImplyOthersAsInKubo) {
  const auto form = [](const Query& query) {
    return std::pair<int, bool>(chosen(query)->cid_version, chosen(query)->raw_leaves);
  };
  EXPECT_EQ(form({}), std::pair(0, false));
  EXPECT_EQ(form({{"raw-leaves", "true"}}), std::pair(0, true));
  EXPECT_EQ(form({{"cid-version", "1"}}), std::pair(1, true));
  EXPECT_EQ(form({{"hash", "SHA2-512"}}), std::pair(1, true));
  EXPECT_EQ(form({{"cid-version", "1"}, {"raw-leaves", "false"}}), std::pair(1, false));
  EXPECT_EQ(form({{"cid-version", "1"}, {"mode", "0600"}}), std::pair(1, false));
  EXPECT_FALSE(chosen({{"inline-limit", "32"}})->inline_limit);
  EXPECT_EQ(chosen({{"inline", "true"}})->inline_limit, 32u);
}

TEST(AddOptions, ChangeTheProfile) {
  const ImportOptions options =
      chosen({{"profile", "unixfs-v1-2025"}, {"chunker", ""}, {"max-file-links", "9"}}).value();
  EXPECT_EQ(options.cid_version, 1);
  EXPECT_EQ(options.chunk_bytes, 1u << 20);
  EXPECT_EQ(options.file_links_max, 9u);
}

TEST(AddOptions, ContradictionsAreRefused) {
  for (const Query& query : std::vector<Query>{{{"cid-version", "256"}},
                                               {{"hash", "sha2-512"}, {"cid-version", "0"}},
                                               {{"hash", "blake3"}},
                                               {{"hash", "dag-pb"}},
                                               {{"raw-leaves", "true"}, {"preserve-mtime", "true"}},
                                               {{"max-directory-links", "-1"}},
                                               {{"inline", "true"}, {"inline-limit", "129"}},
                                               {{"profile", "newest"}}})
    EXPECT_FALSE(chosen(query)) << query[0].first << "=" << query[0].second;
  EXPECT_FALSE(rpc::AttributeChoice::of(parsed({{"mtime-nsecs", "1"}}).value()));
}

TEST(AddOptions, AttributesOfAPartAreStoredOnlyOnRequest) {
  const FileAttributes sent{.mode = 0755, .mtime = Mtime{5, 6}};
  const auto stored = [&](const Query& query) {
    return rpc::AttributeChoice::of(parsed(query).value())->for_part(sent);
  };
  EXPECT_TRUE(stored({}) == FileAttributes());
  EXPECT_TRUE(stored({{"preserve-mode", ""}, {"mtime", "7"}}) == (FileAttributes{0755, Mtime{7, 0}}));
  EXPECT_TRUE(stored({{"preserve-mtime", ""}, {"mode", "0600"}}) == (FileAttributes{0600, sent.mtime}));
}

}  // namespace asterism::content::options_test
