#include "services/keys/rdb/rdb_reader.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace asterism::rdb {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using namespace std::string_literals;

class Transcript final : public Sink {
 public:
  Status begin(const Key& key) override {
    return note(
        fmt::format("{}/{}{}", key.database, key.name, key.expires_ms ? fmt::format("@{}", *key.expires_ms) : ""));
  }
  Status add(Step step) override {
    if (!step.subcommand.empty()) step.arguments.emplace(step.arguments.begin(), step.subcommand);
    return note(fmt::format("{} {}", step.command, fmt::join(step.arguments, " ")));
  }
  Status end() override { return {}; }
  Status skip_key(const Key& key, const std::string& reason) override { return note(key.name + ": " + reason); }
  Status add_library(BytesView code) override { return note(Bytes(code)); }
  Status skip_other(const std::string& what) override { return note(what); }

  std::vector<std::string> lines;

 private:
  Status note(std::string line) {
    lines.push_back(std::move(line));
    return {};
  }
};

/// The bytes arrive one by one. An error is the last line.
std::vector<std::string> transcript_of(BytesView file) {
  Transcript sink;
  const Status done = read([&] { return Bytes(std::exchange(file, file.substr(!file.empty())).substr(0, 1)); }, sink);
  if (!done) sink.lines.push_back(done.error().message);
  return sink.lines;
}

Bytes hex(std::string_view digits) {
  Bytes compact(digits), bytes;
  std::erase(compact, ' ');
  EXPECT_TRUE(from_hex(compact, bytes));
  return bytes;
}

Bytes sized(BytesView text) {
  Bytes bytes = hex("80");
  ByteWriter(bytes).u32_be(static_cast<uint32_t>(text.size()));
  return bytes + Bytes(text);
}

Bytes file_of(const Bytes& records) { return "REDIS0012" + records + hex("ff 0000000000000000"); }
Bytes key_of(char type, const Bytes& value) { return type + sized("k") + value; }
std::vector<std::string> transcript_of_key(char type, const Bytes& value) {
  return transcript_of(file_of(key_of(type, value)));
}

/// Of strings below 64 bytes.
Bytes listpack_of(const Elements& elements) {
  Bytes body;
  for (const Bytes& element : elements)
    body += static_cast<char>(0x80 | element.size()) + element + static_cast<char>(element.size() + 1);
  Bytes packed;
  ByteWriter(packed).u32_le(static_cast<uint32_t>(body.size() + 7));
  ByteWriter(packed).u16_le(static_cast<uint16_t>(elements.size()));
  return sized(packed + body + "\xff");
}

TEST(RdbInput, SumsAsRedisDoes) {
  Input in([] { return "123456789"s; });
  ASSERT_TRUE(in.raw(9));
  EXPECT_EQ(in.checksum(), 0xe9c6d914c4b8d9ca);
}

TEST(RdbReader, ReadsStringsInAllEncodings) {
  EXPECT_THAT(transcript_of_key(0, hex("00")), ElementsAre("0/k", "APPEND "));
  EXPECT_THAT(transcript_of_key(0, hex("4002 6162")), ElementsAre("0/k", "APPEND ab"));
  EXPECT_THAT(transcript_of_key(0, hex("81 0000000000000001 61")), ElementsAre("0/k", "APPEND a"));
  EXPECT_THAT(transcript_of_key(0, hex("c0 ff")), ElementsAre("0/k", "APPEND -1"));
  EXPECT_THAT(transcript_of_key(0, hex("c1 3930")), ElementsAre("0/k", "APPEND 12345"));
  EXPECT_THAT(transcript_of_key(0, hex("c2 00000080")), ElementsAre("0/k", "APPEND -2147483648"));
  EXPECT_THAT(transcript_of_key(0, hex("c3 05 08 016162 8001")), ElementsAre("0/k", "APPEND abababab"));
}

TEST(RdbReader, PassesALongStringOnInPieces) {
  const Bytes piece(Input::piece_bytes_max, 'x');
  EXPECT_EQ(transcript_of_key(0, sized(piece + "y")), (Elements{"0/k", "APPEND " + piece, "APPEND y"}));
}

TEST(RdbReader, AnExpiryHoldsForOneKeyAndADatabaseForAll) {
  const Bytes key = key_of(0, sized("v"));
  const Bytes ignored = hex("fa") + sized("a") + sized("b") + hex("fb 0100  f4 010203  f8 05  f9 07");
  EXPECT_THAT(transcript_of(file_of(hex("fe03 fc e803000000000000") + ignored + key + key + hex("fd 02000000") + key)),
              ElementsAre("3/k@1000", "APPEND v", "3/k", "APPEND v", "3/k@2000", "APPEND v"));
}

TEST(RdbReader, ReadsPlainCollections) {
  const Bytes two = sized("a") + sized("b");
  EXPECT_THAT(transcript_of_key(1, "\x02" + two), ElementsAre("0/k", "RPUSH a", "RPUSH b"));
  EXPECT_THAT(transcript_of_key(2, "\x02" + two), ElementsAre("0/k", "SADD a", "SADD b"));
  EXPECT_THAT(transcript_of_key(4, "\x01" + two), ElementsAre("0/k", "HSET a b"));
  EXPECT_THAT(transcript_of_key(3, hex("03 0161 03312e35 0162 fe 0163 ff")),
              ElementsAre("0/k", "ZADD 1.5 a", "ZADD inf b", "ZADD -inf c"));
  EXPECT_THAT(transcript_of_key(5, hex("01 0161 9a9999999999b93f")), ElementsAre("0/k", "ZADD 0.1 a"));
}

TEST(RdbReader, ReadsPackedCollections) {
  const Bytes ziplist = sized(hex("10000000 0d000000 0200  00 0161  03 f3  ff"));
  EXPECT_THAT(transcript_of_key(10, ziplist), ElementsAre("0/k", "RPUSH a", "RPUSH 2"));
  EXPECT_THAT(transcript_of_key(14, "\x01" + ziplist), ElementsAre("0/k", "RPUSH a", "RPUSH 2"));
  EXPECT_THAT(transcript_of_key(12, ziplist), ElementsAre("0/k", "ZADD 2 a"));
  EXPECT_THAT(transcript_of_key(13, ziplist), ElementsAre("0/k", "HSET a 2"));
  EXPECT_THAT(transcript_of_key(9, sized(hex("01 0161 0102 62 0000 ff"))), ElementsAre("0/k", "HSET a b"));
  EXPECT_THAT(transcript_of_key(11, sized(hex("02000000 02000000 feff 0700"))),
              ElementsAre("0/k", "SADD -2", "SADD 7"));
  const Bytes listpack = listpack_of({"a", "2"});
  EXPECT_THAT(transcript_of_key(16, listpack), ElementsAre("0/k", "HSET a 2"));
  EXPECT_THAT(transcript_of_key(17, listpack), ElementsAre("0/k", "ZADD 2 a"));
  EXPECT_THAT(transcript_of_key(20, listpack), ElementsAre("0/k", "SADD a", "SADD 2"));
  EXPECT_THAT(transcript_of_key(18, hex("02 02") + listpack + hex("01") + sized("plain")),
              ElementsAre("0/k", "RPUSH a", "RPUSH 2", "RPUSH plain"));
}

TEST(RdbPacked, ReadsIntegersOfEachWidth) {
  EXPECT_THAT(*unpack_listpack(hex("25000000 0600  7f01  dfff02  f1008003  f2ffff7f04  f3feffffff05"
                                   "f4000000000000008009  ff")),
              ElementsAre("127", "-1", "-32768", "8388607", "-2", "-9223372036854775808"));
  EXPECT_THAT(*unpack_ziplist(hex("31000000 00000000 0700  00fe80  00c00001  00f0ffffff  00d000000100"
                                  "00e00000000001000000  fe00000000400161  00f1  ff")),
              ElementsAre("-128", "256", "-1", "65536", "4294967296", "a", "0"));
}

TEST(RdbReader, ReadsAStreamWithItsGroupsInEachFormat) {
  const Bytes id = hex("0000000000000005 0000000000000001");
  const Bytes entries = hex("01") + sized(id) +
                        listpack_of({"2", "1", "1",  "f",       "0",               // the master entry
                                     "2", "0", "0",  "x",       "4",               // with the master's fields
                                     "3", "0", "1",  "deleted", "4",               // deleted
                                     "0", "1", "-1", "1",       "g", "y", "6"}) +  // with fields of its own
                        hex("02 0600");
  const Bytes counters = hex("0501 0502 03"), group = hex("01") + sized("G") + hex("0501");
  const Bytes consumer = hex("01") + id + hex("6400000000000000 02  01") + sized("C") + Bytes(8, '\1');
  const Bytes pending = hex("01") + id, unknown_entries_read = hex("81 ffffffffffffffff");
  std::vector<std::string> expected{"0/k",
                                    "XADD 5-1 f x",
                                    "XADD 6-0 g y",
                                    "XSETID 6-0",
                                    "XGROUP CREATE G 5-1 ENTRIESREAD 1",
                                    "XGROUP CREATECONSUMER G C",
                                    "XCLAIM G C 0 5-1 TIME 100 RETRYCOUNT 2 FORCE JUSTID"};
  EXPECT_EQ(transcript_of_key(15, entries + group + consumer + pending), expected);
  expected[3] += " ENTRIESADDED 3 MAXDELETEDID 5-2";
  expected[4] = "XGROUP CREATE G 5-1 ENTRIESREAD -1";
  const Bytes newer = entries + counters + group + unknown_entries_read + consumer;
  EXPECT_EQ(transcript_of_key(19, newer + pending), expected);
  EXPECT_EQ(transcript_of_key(21, newer + Bytes(8, '\1') + pending), expected);
  const Bytes producers = hex("4064 4064  01 0170 01 0169 0501  01 00");
  EXPECT_EQ(transcript_of_key(26, newer + Bytes(8, '\1') + pending + producers), expected);
  expected.back() = "XCLAIM G  0 5-1 TIME 100 RETRYCOUNT 2 FORCE JUSTID";
  EXPECT_EQ(transcript_of_key(27, newer + Bytes(8, '\1') + hex("00") + pending + producers), expected);
}

TEST(RdbReader, ReadsFieldsThatExpireInEachFormat) {
  const Elements expected{"0/k", "HSETEX PXAT 104 FIELDS 1 a b", "HSET c d"};
  const Bytes earliest = hex("6400000000000000");
  EXPECT_EQ(transcript_of_key(24, earliest + hex("02  05 0161 0162  00 0163 0164")), expected);
  EXPECT_EQ(transcript_of_key(25, earliest + listpack_of({"a", "b", "104", "c", "d", "0"})), expected);
  EXPECT_EQ(transcript_of_key(22, hex("02  0161 0162 6800000000000000  0163 0164 ffffffffffffffff")), expected);
  EXPECT_THAT(transcript_of_key(25, earliest + listpack_of({"a", "b"})).back(), HasSubstr("damaged"));
}

TEST(RdbReader, ReadsJsonAsTextAndAsCbor) {
  const auto document_of = [](const char* encoding, const Bytes& stored) {
    return transcript_of_key(7, hex("81 45e25238df912c") + hex(encoding) + hex("05") + sized(stored) + hex("00"))
        .back();
  };
  EXPECT_EQ(document_of("03", "[1]"), "JSON.SET $ [1]");
  EXPECT_EQ(
      document_of("04", hex("a2 6161 86 f4 f5 f6 1903e8 3863 62220a  6162 83 f93c00 fa47c35000 fb3ff199999999999a")),
      R"(JSON.SET $ {"a":[false,true,null,1000,-100,"\u0022\u000a"],"b":[1.0,100000.0,1.1]})");
  EXPECT_EQ(document_of("04", hex("85 d840 42ff01  d84d 42feff  d854 4200be  d855 44cdcccc3d  da00010000 42c03f")),
            "JSON.SET $ [[255,1],[-2],[-1.5],[0.1],[1.5]]");
  for (const Bytes& malformed :
       {hex("9bffffffffffffffff"), hex("a1 01 01"), hex("d855 41 00"), Bytes(200, '\x81') + '\0'})
    EXPECT_THAT(document_of("04", malformed), HasSubstr("malformed CBOR"));
}

TEST(RdbReader, TellsRedisFromValkeyAtOpcode243) {
  const Bytes rest = key_of(0, sized("v")) + hex("ff 0000000000000000");
  EXPECT_THAT(transcript_of("REDIS0014" + hex("f3 01 01020304 0207 00") + rest), ElementsAre("0/k", "APPEND v"));
  EXPECT_THAT(transcript_of("VALKEY080" + hex("f3 016a 01 0005") + rest),
              ElementsAre(HasSubstr("migration of slots"), "0/k", "APPEND v"));
}

TEST(RdbReader, NamesWhatNoCommandRebuildsAndGoesOn) {
  const Bytes module = hex("81 45e25238df912c00  0207  0300000000  040000000000000000  050161  00");
  const Bytes array = hex("02 01 07  05 03 0178  06 01 7b00000000000000");
  EXPECT_THAT(transcript_of(file_of(key_of(7, module) + hex("f7") + module + hex("f5") + sized("#!lua name=lib\ncode") +
                                    key_of(28, array) + key_of(0, sized("v")))),
              ElementsAre("k: its type ReJSON-RL belongs to a module", "data of the module ReJSON-RL",
                          "#!lua name=lib\ncode", HasSubstr("ARSET"), "0/k", "APPEND v"));
}

TEST(RdbReader, RefusesOtherFilesAndVersions) {
  EXPECT_THAT(transcript_of("id,name,price\n"), ElementsAre(HasSubstr("no RDB file")));
  EXPECT_THAT(transcript_of("REDIS0015"), ElementsAre(HasSubstr("RDB version 15")));
  EXPECT_THAT(transcript_of("VALKEY081"), ElementsAre(HasSubstr("RDB version 81")));
  EXPECT_THAT(transcript_of("REDIS0004\xff"), ElementsAre());
  EXPECT_THAT(transcript_of_key(99, "").back(), HasSubstr("type 99"));
}

TEST(RdbReader, FindsDamage) {
  const Bytes file = file_of(key_of(16, listpack_of({"a", "b"})));
  for (size_t size = 0; size < file.size(); ++size)
    EXPECT_THAT(transcript_of(file.substr(0, size)).back(), HasSubstr("ends too early")) << size;
  EXPECT_THAT(transcript_of(file.substr(0, file.size() - 1) + "\x01").back(), HasSubstr("checksum"));
  EXPECT_THAT(transcript_of_key(16, listpack_of({"a"})).back(), HasSubstr("half a pair"));
  EXPECT_THAT(transcript_of_key(20, sized(hex("0a000000 0200 816102 ff"))).back(), HasSubstr("damaged"));
  EXPECT_THAT(transcript_of_key(0, hex("c3 01 8010000000 00")).back(), HasSubstr("impossible length"));
  EXPECT_THAT(transcript_of_key(0, hex("c3 02 08 8001")).back(), HasSubstr("decompressed"));
}

}  // namespace
}  // namespace asterism::rdb
