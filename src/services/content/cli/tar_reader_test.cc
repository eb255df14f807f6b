#include "services/content/cli/tar_reader.h"

#include <gtest/gtest.h>

#include "services/content/unixfs/tar_stream.h"
#include "services/content/unixfs/test_trees.h"

namespace asterism::tar_reader_test {

TEST(TarReaderTest, ReadsWhatTheServiceWritesHoweverItIsCut) {
  content::TestTrees trees;
  const std::string long_name(200, 'n'), long_target(150, 't');
  const auto root =
      trees.directory({trees.entry("empty", trees.file("")), trees.entry("link", trees.symlink(long_target)),
                       trees.entry(long_name, trees.file("abc"))});
  content::TarStream stream(trees.blocks, root.cid, {.root_name = "top"});
  Bytes tar;
  for (Bytes piece; !(piece = trees.machine.run(stream.next()).value()).empty();) tar += piece;

  for (const size_t cut : {size_t{1}, size_t{511}, tar.size()}) {
    TarReader reader;
    std::string seen;
    for (size_t at = 0; at < tar.size(); at += cut) {
      for (BytesView input = BytesView(tar).substr(at, cut); !input.empty();) {
        const TarReader::Found found = reader.take(input).value();
        seen += found.entry ? fmt::format("|{} {}", found.entry->path, found.entry->target) : Bytes(found.content);
      }
    }
    EXPECT_EQ(seen, fmt::format("|top |top/empty |top/link {}|top/{} abc", long_target, long_name));
    EXPECT_TRUE(reader.has_ended());
  }
}

}  // namespace asterism::tar_reader_test
