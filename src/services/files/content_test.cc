#include "services/files/content.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism {
namespace content_test {

/// A piece's byte at a place, whatever the piece.
char byte_of(uint64_t piece, uint64_t at) { return static_cast<char>(piece * 31 + at * 7 + 1); }

Bytes bytes_of(const Content& content) {
  Bytes all;
  for (const Extent& extent : content.extents())
    for (uint64_t i = 0; i < extent.bytes; ++i)
      all += extent.piece != 0 ? byte_of(extent.piece, extent.begin + i) : extent.data.empty() ? '\0' : extent.data[i];
  return all;
}

TEST(Content, IsWhatWasWrittenLast) {
  std::mt19937 random(3);
  for (int run = 0; run < 200; ++run) {
    Content content;
    Bytes expected;
    for (uint64_t step = 1; step <= 30; ++step) {
      if (random() % 5 == 0) {
        const size_t size = random() % 300;
        content.resize(size);
        expected.resize(size);
      } else {
        std::vector<Content::Placed> written;
        uint64_t at = random() % 100, begin = 0;
        const bool piece = random() % 2 == 0;
        for (uint64_t left = 1 + random() % 4; left > 0; --left) {
          Extent extent{.bytes = 1 + random() % 40};
          for (uint64_t i = 0; i < extent.bytes; ++i) {
            const char byte = piece ? byte_of(step, begin + i) : static_cast<char>('a' + step);
            if (!piece) extent.data += byte;
            if (expected.size() <= at + i) expected.resize(at + i + 1);
            expected[at + i] = byte;
          }
          if (piece) extent.piece = step;
          if (piece) extent.begin = begin;
          begin += extent.bytes;
          written.push_back({at, extent});
          at += extent.bytes + random() % 20;
        }
        content.write(written);
      }
      ASSERT_EQ(bytes_of(content), expected) << "run " << run << ", step " << step;
      ASSERT_EQ(content.bytes(), expected.size());
      const size_t from = random() % 200, size = random() % 100;
      EXPECT_EQ(bytes_of(content.range(from, size)), from < expected.size() ? expected.substr(from, size) : "");

      Bytes stored;
      ByteWriter out(stored);
      content.encode(out);
      ByteReader in(stored);
      EXPECT_EQ(Content::decode(in), content);
      EXPECT_FALSE(in.failed());
    }
  }
}

TEST(Content, WhatGoesOnIsOneExtent) {
  Content content;
  content.append({.bytes = 10, .piece = 4});
  content.append({.bytes = 10, .piece = 4, .begin = 10});
  content.append({.bytes = 1, .data = "a"});
  content.append({.bytes = 1, .data = "b"});
  EXPECT_EQ(content.extents(), (std::vector<Extent>{{.bytes = 20, .piece = 4}, {.bytes = 2, .data = "ab"}}));
}

}  // namespace content_test
}  // namespace asterism
