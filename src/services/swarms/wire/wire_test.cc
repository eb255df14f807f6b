#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/swarms/peer/peer_table.h"
#include "services/swarms/peer/policy.h"
#include "services/swarms/wire/bencode.h"
#include "services/swarms/wire/endpoint.h"
#include "services/swarms/wire/krpc.h"
#include "services/swarms/wire/metainfo.h"
#include "services/swarms/wire/peer_wire.h"
#include "services/swarms/wire/utp.h"

namespace asterism::swarms {
namespace {

Bytes torrent_with_paths(const std::vector<std::vector<std::string>>& paths, uint64_t length = 1) {
  Bencoder out;
  out.dictionary().text("info").dictionary().text("files").list();
  for (const auto& path : paths) out.dictionary().number("length", length).texts("path", path).end();
  return out.end().text("name", "n").number("piece length", 16384).text("pieces", Bytes(20, 'x')).end().end().take();
}

TEST(Bencode, MalformedAndOversizedValuesAreRefused) {
  for (const char* bad : {"", "i1", "ie", "i99999999999999999999e", "5:abc", "-1:a", "l", "d1:ae", "di1e1:ae"})
    EXPECT_EQ(bdecode(bad).error().code, ErrorCode::corrupt) << bad;
  EXPECT_EQ(bdecode(Bytes(100'000, 'l')).error().code, ErrorCode::too_large);
  EXPECT_EQ(bdecode("li1ei2ee", 2).error().code, ErrorCode::too_large);
  const auto value = bdecode("d1:ali-3e2:xyeerest");
  EXPECT_EQ((*value)["a"].items[0].number, -3);
  EXPECT_EQ(value->raw.size(), 15);
}

TEST(Metainfo, NoPathLeadsOutOfTheFolderOrOntoAnother) {
  using Names = std::vector<std::string>;
  const auto stored = [](const std::vector<Names>& paths) {
    const Metainfo torrent = parse_metainfo(torrent_with_paths(paths)).value();
    Names all;
    for (const TorrentFile& file : torrent.files) all.push_back(file.path);
    return all;
  };
  EXPECT_EQ(stored({{"a", "b"}, {"a-b"}}), (Names{"n/a/b", "n/a-b"}));
  EXPECT_EQ(stored({{"..", "x"}, {"/etc"}, {"a/../../b"}, {".", "y"}}),
            (Names{"n/__/x", "n/_etc", "n/a_.._.._b", "n/_/y"}));
  EXPECT_EQ(stored({{"Icon\r"}, {"caf\xe9"}, {""}, {}}), (Names{"n/Icon_", "n/café", "n/_", "n/_.1"}));
  EXPECT_EQ(stored({{"a.txt"}, {"a.txt"}, {"a.1.txt"}}), (Names{"n/a.txt", "n/a.2.txt", "n/a.1.txt"}));
  EXPECT_EQ(stored({{"a"}, {"a-b"}, {"a", "b"}}), (Names{"n/a.1", "n/a-b", "n/a/b"}));
  const std::string stem(251, 'x');
  EXPECT_EQ(stored({{stem + "1.mp3"}, {stem + "2.mp3"}}),
            (Names{"n/" + stem + ".mp3", "n/" + stem.substr(2) + ".1.mp3"}));
  const auto renamed = parse_metainfo(torrent_with_paths({{"AC/DC"}, {"plain"}}));
  EXPECT_EQ(renamed->notes, Names{"n/AC/DC is stored as n/AC_DC"});
  EXPECT_FALSE(parse_metainfo(torrent_with_paths({{"a"}, {"b"}}, INT64_MAX)));
  EXPECT_FALSE(parse_metainfo(torrent_with_paths({{"a"}}, 20'000)));
}

TEST(Metainfo, EveryPieceOfV2LiesInAFile) {
  const auto with_attribute = [](std::string_view attribute) {
    Bencoder out;
    out.dictionary().text("info").dictionary().text("file tree").dictionary();
    for (const std::string_view name : {"a", "b"}) {
      out.text(name).dictionary().text("").dictionary().text("attr", name == "b" ? attribute : "");
      out.number("length", 5).text("pieces root", Bytes(32, 'r')).end().end();
    }
    return out.end().number("meta version", 2).text("name", "n").number("piece length", 16384).end().end().take();
  };
  EXPECT_EQ(parse_metainfo(with_attribute("x"))->size_of(1), 5U);
  EXPECT_FALSE(parse_metainfo(with_attribute("p")));
}

TEST(Metainfo, LinksAreLeftOutAndPiecesMayBeLarge) {
  const auto torrent = parse_metainfo(
      "d4:infod5:filesld4:attr1:l4:pathl1:le12:symlink pathl2:..eed4:attr1:x6:lengthi5e4:pathl1:feee"
      "4:name1:n12:piece lengthi33554432e6:pieces20:xxxxxxxxxxxxxxxxxxxxee");
  ASSERT_TRUE(torrent);
  ASSERT_EQ(torrent->files.size(), 1);
  EXPECT_TRUE(torrent->files[0].executable);
  EXPECT_EQ(torrent->notes, std::vector<std::string>{"the symbolic link n/l is left out"});
}

TEST(Magnet, HashesAreReadInHexAndBase32AndUnknownParametersAreIgnored) {
  const auto link =
      parse_magnet("magnet:?xt=urn:btih:AEAQCAIBAEAQCAIBAEAQCAIBAEAQCAIB&dn=a+b&x.pe=[::1]:7&tr=udp%3A%2F%2Fh%3A1");
  ASSERT_TRUE(link);
  EXPECT_EQ(link->id(), Bytes(20, '\1'));
  EXPECT_EQ(link->name, "a b");
  EXPECT_EQ(link->peers, (std::vector<Address>{{"::1", 7}}));
  EXPECT_EQ(parse_magnet(link->to_string())->trackers, std::vector<std::string>{"udp://h:1"});
  for (const std::string& more : {std::string("&so=1"), std::string("&x.pe=nowhere&tr=&flag&x.y=100%"),
                                  std::string("&xt=urn:ed2k:31d6"), "&xt.2=urn:btih:" + std::string(40, 'f')})
    EXPECT_EQ(parse_magnet(link->to_string() + more).value().to_string(), link->to_string()) << more;
  EXPECT_FALSE(parse_magnet("magnet:?xt=urn:btih:abcd"));
}

TEST(PeerWire, AMessageIsTakenWhenItIsWholeAndWithinItsLimit) {
  Bytes bytes;
  append_message(bytes, {.id = MessageId::request, .block = {1, 2, 3}});
  EXPECT_EQ(to_hex(bytes), "0000000d06000000010000000200000003");
  BytesView in = BytesView(bytes).substr(0, 16);
  EXPECT_FALSE(take_message(in)->has_value());
  in = bytes;
  EXPECT_EQ((*take_message(in))->block, (Block{1, 2, 3}));
  in = "\x7f\xff\xff\xff";
  EXPECT_EQ(take_message(in).error().code, ErrorCode::too_large);
  in = BytesView("\0\0\0\2\4\0", 6);
  EXPECT_EQ(take_message(in).error().code, ErrorCode::corrupt);
}

TEST(Krpc, AQueryIsThatOfTheSpecification) {
  const Bytes example = "d1:ad2:id20:abcdefghij01234567896:target20:mnopqrstuvwxyz123456e1:q9:find_node1:t2:aa1:y1:qe";
  EXPECT_EQ(Krpc::decode(example, false)->encode(false), example);
  EXPECT_FALSE(Krpc::decode("d1:ad2:id3:abce1:q4:ping1:t2:aa1:y1:qe", false));
}

TEST(Endpoint, AddressesOfNoSingleHostAreRefused) {
  for (const Address& good : {Address{"192.0.2.1", 80}, Address{"2001:db8::1", 1}})
    EXPECT_EQ(expand(compact(good)), good);
  for (const Address& bad :
       {Address{"0.0.0.0", 1}, Address{"224.0.0.1", 1}, Address{"192.0.2.1", 0}, Address{"name", 1}})
    EXPECT_FALSE(expand(compact(bad)));
}

TEST(PeerTable, ItIsBoundedAndForgetsSilentPeers) {
  sim::SeededRandom random(1);
  PeerTable table(2);
  const Instant later = Instant() + 1min;
  EXPECT_TRUE(table.put("a", {"seed01", later, true}, true, {}));
  EXPECT_TRUE(table.put("a", {"seed01", later, true}, false, {}));
  EXPECT_TRUE(table.put("a", {"leech1", later + 1h}, false, {}));
  EXPECT_FALSE(table.put("b", {"leech2", later}, false, {}));
  const Announced told = table.answer("a", "seed01", 50, random, {});
  EXPECT_EQ(told.peers, "leech1");
  EXPECT_EQ(std::tuple(told.counts.seeds, told.counts.leechers, told.counts.completed), std::tuple(1U, 1U, 1U));
  EXPECT_EQ(table.answer("a", {}, 50, random, later).counts.seeds, 0);
  EXPECT_TRUE(table.put("b", {"leech2", later + 1h}, false, later));
}

TEST(Policy, TheRarestPieceComesFirst) {
  sim::SeededRandom random(1);
  Picker picker(4);
  for (const uint32_t piece : {0, 0, 0, 1, 2, 2}) picker.add_holder(piece);
  for (const uint32_t piece : {0, 1, 2, 3}) picker.put(piece, random);
  const std::vector<bool> offered{true, true, true, false};
  for (const uint32_t piece : {1, 2, 0}) EXPECT_EQ(picker.take(offered, random), piece);
  EXPECT_FALSE(picker.take(offered, random));
}

TEST(Policy, ThoseWhoGaveMostAreServedAndTheOneWhoWaitedLongest) {
  std::vector<Applicant> applicants;
  for (uint64_t i = 0; i < 20; ++i) applicants.push_back({i, i == 3 ? 0 : 100});
  EXPECT_EQ(choose_unchoked(applicants), (std::vector<size_t>{19, 18, 17, 16, 15, 14, 13, 3}));
}

TEST(Utp, BytesArriveInOrderThroughLossDuplicatesAndASlowReader) {
  sim::SeededRandom random(1);
  Instant now;
  UtpConnection sender(7, now);
  UtpConnection receiver(*UtpPacket::decode(sender.output().at(0)), 65'530, now);
  Bytes all, got;
  while (all.size() < 600'000) ByteWriter(all).u64_le(random.next());
  std::multimap<Instant, std::pair<UtpConnection*, Bytes>> under_way;
  for (size_t written = 0; got.size() < all.size() && now < Instant() + 2min; now = now + 5ms) {
    if (sender.state() == UtpConnection::State::open) written += sender.write(BytesView(all).substr(written), now);
    if (now > Instant() + 20s) got += receiver.read(50'000, now);
    for (const auto& [from, to] : {std::pair(&sender, &receiver), std::pair(&receiver, &sender)}) {
      from->tick(now);
      for (const Bytes& packet : from->output())
        for (int copies = now == Instant()      ? 1
                          : random.chance(0.05) ? 0
                          : random.chance(0.05) ? 2
                                                : 1;
             copies > 0; --copies)
          under_way.insert({now + 1ms * random.between(10, 20), {to, packet}});
    }
    for (; !under_way.empty() && under_way.begin()->first <= now; under_way.erase(under_way.begin()))
      under_way.begin()->second.first->take(*UtpPacket::decode(under_way.begin()->second.second), now);
  }
  EXPECT_TRUE(got == all) << got.size();
  sender.close(now);
  receiver.take(*UtpPacket::decode(sender.output().back()), now);
  EXPECT_EQ(receiver.state(), UtpConnection::State::ended);
}

}  // namespace
}  // namespace asterism::swarms
