#include "services/content/ipld/codecs.h"

#include <gtest/gtest.h>

#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/dag_json.h"
#include "services/content/ipld/dag_pb.h"
#include "services/content/ipld/links.h"

namespace asterism::content::codecs_test {

Bytes unhex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes));
  return bytes;
}

const Cid first = Cid::of(codec::raw, "first"), second = Cid::of(codec::raw, "second");

TEST(Node, ReadsFieldsOfTheRightKindOnly) {
  const Node node = Node::map({{"n", Node::integer(-3)},
                               {"big", Node::unsigned_integer(UINT64_MAX)},
                               {"list", Node::list({Node::string("text"), Node::link(first)})}});
  EXPECT_EQ(node["n"].as_integer(), -3);
  EXPECT_FALSE(node["n"].as_unsigned());
  EXPECT_FALSE(node["big"].as_integer());
  EXPECT_EQ(*node["list"]["1"].as_link(), first);
  EXPECT_EQ(node["list"]["0"].as_bytes(), nullptr);
  for (const char* index : {"2", "-1", "0x", ""}) EXPECT_EQ(node["list"].find(index), nullptr);
  EXPECT_TRUE(node["absent"]["deeper"].is_null());
}

TEST(DagCbor, HasKubosBytes) {
  const Node node =
      decode_dag_json(R"({"b":[1,-2,1.5,null,true,{"/":{"bytes":"AQI"}}],"aa":{"/":"bafkqaaa"},"c":"é"})").value();
  const Bytes block = encode_dag_cbor(node);
  EXPECT_EQ(to_hex(block), "a36162860121fb3ff8000000000000f6f5420102616362c3a9626161d82a450001550000");
  EXPECT_EQ(encode_dag_json(decode_dag_cbor(block).value()),
            R"({"aa":{"/":"bafkqaaa"},"b":[1,-2,1.5,null,true,{"/":{"bytes":"AQI"}}],"c":"é"})");
  for (size_t size = 0; size < block.size(); ++size) {
    EXPECT_FALSE(decode_dag_cbor(block.substr(0, size))) << size;
    EXPECT_FALSE(links_of(codec::dag_cbor, block.substr(0, size))) << size;
  }
}

TEST(DagCbor, WritesTheShortestIntegers) {
  const std::pair<int64_t, std::string_view> cases[] = {{23, "17"},
                                                        {24, "1818"},
                                                        {256, "190100"},
                                                        {65536, "1a00010000"},
                                                        {int64_t{1} << 32, "1b0000000100000000"},
                                                        {INT64_MIN, "3b7fffffffffffffff"}};
  for (const auto& [number, hex] : cases) {
    EXPECT_EQ(to_hex(encode_dag_cbor(Node::integer(number))), hex);
    EXPECT_EQ(decode_dag_cbor(unhex(hex))->as_integer(), number);
  }
}

TEST(DagCbor, RefusesWhatTheDataModelLacks) {
  for (const std::string_view hex : {"0101", "9f01ff", "a10101", "a2616101616102", "c101", "d82a4101", "f97c00",
                                     "fb7ff8000000000000", "f0", "3bffffffffffffffff", "9bffffffffffffffff", "1c"})
    EXPECT_EQ(decode_dag_cbor(unhex(hex)).error().code, ErrorCode::corrupt) << hex;
}

TEST(DagCbor, BoundsDepthAndValuesButStillHasLinks) {
  const Bytes deep = Bytes(100'000, '\x81') + encode_dag_cbor(Node::link(first));
  EXPECT_EQ(decode_dag_cbor(deep).error().code, ErrorCode::too_large);
  EXPECT_EQ(links_of(codec::dag_cbor, deep).value(), std::vector{first});
  const Bytes wide = unhex("9a00180000") + Bytes(0x180000, '\0');
  EXPECT_EQ(decode_dag_cbor(wide).error().code, ErrorCode::too_large);
  EXPECT_TRUE(links_of(codec::dag_cbor, wide));
}

TEST(Cbor, ReadsIndefiniteLengthsAndShortFloatsButNoLinks) {
  const Node node = decode_cbor(unhex("bf61629ff9c100fa3fc00000ff61617f61786179ffff")).value();
  EXPECT_EQ(encode_dag_json(node), R"({"a":"xy","b":[-2.5,1.5]})");
  EXPECT_EQ(decode_cbor(encode_cbor(node).value()).value(), node);
  EXPECT_FALSE(decode_cbor(encode_dag_cbor(Node::link(first))));
  EXPECT_FALSE(encode_cbor(Node::link(first)));
}

TEST(DagJson, SpellsFloatsAndStringsAsKuboDoes) {
  const Node node =
      decode_dag_json(R"([1.0, 1e21, 1e-7, 0.000001, 1e20, 18446744073709551615, "\b\n<\u2028é"])").value();
  EXPECT_EQ(encode_dag_json(node), R"([1,1e+21,1e-7,0.000001,100000000000000000000,18446744073709551615,)"
                                   R"("\u0008\n<\u2028é"])");
  EXPECT_EQ(encode_dag_json(Node::string("\xff")), "\"\xef\xbf\xbd\"");
}

TEST(DagJson, ReservesOnlyMapsWhoseOneKeyIsASlash) {
  for (const char* text : {R"({"/":"no cid"})", R"({"/":{"bytes":"?"}})", "1e999", "{", "1 2", ""})
    EXPECT_EQ(decode_dag_json(text).error().code, ErrorCode::corrupt) << text;
  for (const char* text : {R"({"/":"no cid","a":1})", R"({"/":1.5})", R"({"/":{"bytes":1}})"})
    EXPECT_EQ(encode_dag_json(decode_dag_json(text).value()), text);
}

TEST(Json, IsIndentedAndHasNoLinks) {
  const Node node = decode_json(R"({"z":[1,[]],"a":{"/":"bafkqaaa"}})").value();
  EXPECT_EQ(encode_json(node).value(),
            "{\n\t\"z\": [\n\t\t1,\n\t\t[]\n\t],\n\t\"a\": {\n\t\t\"/\": \"bafkqaaa\"\n\t}\n}\n");
  EXPECT_FALSE(encode_json(Node::bytes("")));
}

TEST(DagPb, KeepsAbsentAndEmptyFieldsApart) {
  for (const std::string_view hex : {"", "0a00", "12060a0401550000", "120a0a0401550000120018000a0101"}) {
    const Node node = decode_node(codec::dag_pb, unhex(hex)).value();
    EXPECT_EQ(to_hex(encode_node(codec::dag_pb, node).value()), hex);
  }
}

TEST(DagPb, RefusesFieldsOutOfOrder) {
  const std::string link = "12060a0401550000";
  EXPECT_TRUE(decode_dag_pb(unhex("0a00" + link)));
  for (const std::string& hex : {link + "0a00" + link, std::string("0a000a00"), std::string("1801"),
                                 std::string("120812000a0401550000"), std::string("1200"), link.substr(0, 10)})
    EXPECT_EQ(links_of(codec::dag_pb, unhex(hex)).error().code, ErrorCode::corrupt) << hex;
}

TEST(DagPb, SortsTheLinksOfANodeAndRefusesOtherForms) {
  const Node named = Node::map({{"Hash", Node::link(first)}, {"Name", Node::string("b")}});
  const Node unnamed = Node::map({{"Hash", Node::link(second)}});
  const Bytes block = encode_node(codec::dag_pb, Node::map({{"Links", Node::list({named, unnamed})}})).value();
  EXPECT_EQ(links_of(codec::dag_pb, block).value(), (std::vector{second, first}));
  for (const char* text : {"1", "{}", R"({"Links":[],"More":1})", R"({"Links":[1]})", R"({"Links":[],"Data":"text"})"})
    EXPECT_EQ(encode_node(codec::dag_pb, decode_dag_json(text).value()).error().code, ErrorCode::invalid_argument);
}

TEST(Links, ComeInOrderWithDuplicates) {
  const Node node = Node::list({Node::link(second), Node::map({{"a", Node::link(first)}}), Node::link(second)});
  for (const uint64_t number : {codec::dag_cbor, codec::dag_json})
    EXPECT_EQ(links_of(number, encode_node(number, node).value()).value(), (std::vector{second, first, second}));
  for (const uint64_t number : {codec::raw, codec::json, codec::cbor, codec::libp2p_key})
    EXPECT_TRUE(links_of(number, encode_dag_cbor(node)).value().empty());
  EXPECT_EQ(links_of(0x78, "").error().code, ErrorCode::unsupported);
}

}  // namespace asterism::content::codecs_test
