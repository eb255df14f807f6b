#include "services/queues/stomp/frame.h"

#include <gtest/gtest.h>

namespace asterism::queues::stomp::frame_test {

using namespace std::string_literals;

TEST(StompFrames, ArriveInPiecesOfAnySize) {
  const Bytes stream = "\n\r\nSEND\r\na\\c:1\\n\\\\\r\na\\c:2\r\ncontent-length:3\r\n\r\nx\0y\0\nSEND\n\nplain\0"s;
  for (size_t piece = 1; piece <= stream.size(); ++piece) {
    FrameDecoder decoder;
    std::string seen;
    for (size_t taken = 0, end = piece; taken < stream.size();) {
      BytesView rest = BytesView(stream).substr(0, end).substr(taken);
      const std::optional<Frame> frame = decoder.take(rest, Version::v1_2).value();
      taken = rest.data() - stream.data();
      if (frame) seen += fmt::format("{}[{}]{}", frame->command, frame->header("a:").value_or(""), frame->body);
      if (!frame) end += piece;
    }
    EXPECT_EQ(seen, "SEND[1\n\\]x\0ySEND[]plain"s) << piece;
  }
}

TEST(StompFrames, MalformedAndLargeOnesAreRefusedAtOnce) {
  for (const Bytes& wrong :
       {"SEND\nbare\n"s, "SEND\na:\\t\n"s, "SEND\ncontent-length:1\n\nxy"s, "SEND\ncontent-length:-1\n\n"s,
        "SEND\ncontent-length:134217729\n\n"s, Bytes(70'000, 'x')}) {
    BytesView rest = wrong;
    EXPECT_FALSE(FrameDecoder().take(rest, Version::v1_2)) << wrong.substr(0, 40);
  }
}

TEST(StompFrames, EachVersionEscapesWhatItCan) {
  const auto written = [](Version version) {
    Bytes out;
    Frame{.command = "MESSAGE", .headers = {{"a:", "b:\r\n"}}}.append_to(out, version);
    return out;
  };
  EXPECT_EQ(written(Version::v1_0), "MESSAGE\na :b:  \n\n\0"s);
  EXPECT_EQ(written(Version::v1_1), "MESSAGE\na\\c:b\\c \\n\n\n\0"s);
  EXPECT_EQ(written(Version::v1_2), "MESSAGE\na\\c:b\\c\\r\\n\n\n\0"s);
}

}  // namespace asterism::queues::stomp::frame_test
