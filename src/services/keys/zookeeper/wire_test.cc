#include "services/keys/zookeeper/wire.h"

#include <gtest/gtest.h>

#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper::wire_test {

Bytes bytes_of(std::string hex) {
  std::erase(hex, ' ');
  Bytes bytes;
  EXPECT_TRUE(from_hex(hex, bytes));
  return bytes;
}

TEST(ZooKeeperWire, DecodesACreate) {
  const Bytes frame = bytes_of(
      "00000007 00000001 00000002 2f61 ffffffff 00000001 0000001f 00000005 776f726c64 00000006 616e796f6e65 00000003");
  const Request request = Request::decode(frame).value();
  EXPECT_EQ(request.xid, 7);
  EXPECT_EQ(request.path, "/a");
  EXPECT_FALSE(request.data);
  EXPECT_TRUE(request.acl == std::vector{open_to_all});
  EXPECT_EQ(request.create_mode, CreateMode::ephemeral_sequential);
  EXPECT_EQ(request.encode(), frame);
}

TEST(ZooKeeperWire, RefusesARequestThatIsCutAtAnyByte) {
  const Request ttl{.op = Op::create_ttl, .path = "/a", .data = "x", .acl = {open_to_all}, .ttl_ms = 5};
  const Request requests[] = {
      ttl,
      {.op = Op::multi, .parts = {ttl, {.op = Op::check, .path = "/a", .version = 3}}},
      {.op = Op::auth, .data = "ada:secret", .scheme = "digest"},
      {.op = Op::set_watches2, .kept = {.seen_zxid = 9, .data = {"/a", "/b"}, .recursive = {"/c"}}}};
  for (const Request& request : requests) {
    const Bytes frame = request.encode();
    EXPECT_EQ(Request::decode(frame).value().encode(), frame);
    for (size_t size = 0; size < frame.size(); ++size) EXPECT_FALSE(Request::decode(BytesView(frame).substr(0, size)));
  }
}

TEST(ZooKeeperWire, AFrameIsIncompleteUntilItsLastByte) {
  const Bytes stream = to_jute(BytesView("hello"));
  for (size_t size = 0; size < stream.size(); ++size)
    EXPECT_FALSE(first_frame(BytesView(stream).substr(0, size), 5).value());
  EXPECT_EQ(first_frame(stream + "more", 5).value(), "hello");
  EXPECT_EQ(first_frame(stream, 4).error().code, ErrorCode::too_large);
  EXPECT_EQ(first_frame(bytes_of("ffffffff"), request_bytes_max).error().code, ErrorCode::too_large);
}

TEST(ZooKeeperWire, BoundsMultisAndAnnouncedCounts) {
  EXPECT_FALSE(Request::decode(Request{.op = Op::multi, .parts = {{.op = Op::multi}}}.encode()));
  EXPECT_FALSE(Request::decode(Request{.op = Op::multi_read, .parts = {{.op = Op::remove}}}.encode()));
  EXPECT_FALSE(Request::decode(to_jute(int32_t{1}, Op::set_watches, int64_t{0}, int32_t{INT32_MAX})));
}

TEST(ZooKeeperWire, KnowsWhetherAHandshakeHasItsLastByte) {
  for (const bool has_flag : {false, true}) {
    const Bytes frame = Handshake{.timeout_ms = 4000, .password = "p", .has_read_only_flag = has_flag}.encode_request();
    const Handshake decoded = Handshake::decode_request(frame).value();
    EXPECT_EQ(decoded.timeout_ms, 4000);
    EXPECT_EQ(decoded.encode_answer().size(), has_flag ? 22u : 21u);
  }
}

TEST(ZooKeeperPath, IsAbsoluteAndHasOnlyProperNames) {
  for (const char* valid : {"/", "/a", "/a/b.c", "/...", "/größe"}) EXPECT_TRUE(is_valid_path(valid)) << valid;
  for (const char* invalid : {"", "a", "/a/", "//", "/a//b", "/.", "/a/../b", "/a\n", "/\xff"})
    EXPECT_FALSE(is_valid_path(invalid)) << invalid;
  EXPECT_FALSE(is_valid_path({"/a\0b", 4}));
  EXPECT_FALSE(is_valid_path("/" + Bytes(path_bytes_max, 'a')));
  EXPECT_EQ(parent_of("/a"), "/");
  EXPECT_EQ(parent_of("/a/b"), "/a");
}

Identities caller_with(BytesView scheme, BytesView id) {
  Identities identities;
  add_identity(identities, scheme, id);
  return identities;
}

TEST(ZooKeeperAcl, HasZooKeepersDigest) { EXPECT_EQ(digest_id("super:test"), "super:D/InIHSb7yEEbrWz8b9l71RjZJU="); }

TEST(ZooKeeperAcl, RefusesInvalidEntries) {
  const Identities nobody = caller_with("ip", "10.0.0.1");
  EXPECT_FALSE(stored_acl({}, nobody));
  const std::pair<BytesView, BytesView> invalid[] = {{"world", "me"}, {"digest", "ada"},   {"digest", "ada:"},
                                                     {"ip", "1.2.3"}, {"ip", "1.2.3.256"}, {"ip", "1.2.3.4/33"},
                                                     {"auth", ""},    {"super", ""}};
  for (const auto& [scheme, id] : invalid)
    EXPECT_FALSE(stored_acl({open_to_all, {may::all, scheme, id}}, nobody)) << scheme << ':' << id;
  const Bytes long_name(acl_bytes_max, 'a');
  EXPECT_FALSE(stored_acl({{may::all, "sasl", long_name}}, nobody));
  EXPECT_EQ(stored_acl({open_to_all, open_to_all}, nobody), "");
}

TEST(ZooKeeperAcl, MatchesSubnets) {
  const Bytes acl = stored_acl({{may::read, "ip", "10.1.0.0/16"}, {may::write, "ip", "0.0.0.0/0"}}, {}).value();
  EXPECT_TRUE(allows(acl, may::read, caller_with("ip", "10.1.200.3")));
  EXPECT_FALSE(allows(acl, may::read, caller_with("ip", "10.2.0.1")));
  EXPECT_TRUE(allows(acl, may::write, caller_with("ip", "10.2.0.1")));
  EXPECT_FALSE(allows(acl, may::write, caller_with("ip", "::1")));
}

TEST(ZooKeeperAcl, AuthStandsForTheCallerWhoseHashOnlyAdministratorsSee) {
  const Identities ada = caller_with("digest", digest_id("ada:one"));
  const Bytes acl = stored_acl({{may::all, "auth", ""}, {may::read, "world", "anyone"}}, ada).value();
  EXPECT_TRUE(allows(acl, may::write, ada));
  EXPECT_FALSE(allows(acl, may::write, caller_with("digest", digest_id("ada:two"))));
  EXPECT_TRUE(allows(acl, may::write, caller_with("sasl", "ada")));
  EXPECT_FALSE(allows(acl, may::write, caller_with("sasl", "ad")));
  EXPECT_TRUE(allows(acl, may::write, caller_with("super", "")));
  EXPECT_EQ(shown_acl(acl, ada), acl);
  const Bytes masked = shown_acl(acl, {});
  EXPECT_EQ(entries_of(masked)[0].id, "ada:x");
}

}  // namespace asterism::keys::zookeeper::wire_test
