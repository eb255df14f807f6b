#include "engine/storage/rocksdb_adapters.h"

#include <gtest/gtest.h>

namespace asterism {
namespace rocksdb_adapters_test {

// Files whose checksums RocksDB made itself are checked by ours, and the other way round.
TEST(FileChecksum, IsThatOfRocksDb) {
  const auto theirs = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  const auto ours = make_checksum();
  Bytes piece;
  for (int i = 0; i < 100; ++i) {
    piece.push_back(static_cast<char>(i * 37));
    theirs->Update(piece.data(), piece.size());
    ours->Update(piece.data(), piece.size());
  }
  theirs->Finalize();
  ours->Finalize();
  EXPECT_EQ(ours->GetChecksum(), theirs->GetChecksum());
  EXPECT_STREQ(ours->Name(), theirs->Name());
}

}  // namespace rocksdb_adapters_test
}  // namespace asterism
