#include "engine/storage/rocksdb_adapters.h"

#include <gtest/gtest.h>

namespace asterism {
namespace rocksdb_adapters_test {

uint32_t crc32c_by_tables(uint32_t before, const char* bytes,
                          size_t size) asm("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

// Files whose checksums RocksDB made itself are checked by ours, and the other way round.
TEST(FileChecksum, IsThatOfRocksDb) {
  uint32_t theirs = 0;
  const auto ours = make_checksum();
  Bytes piece;
  for (int i = 0; i < 1000; ++i) {
    theirs = crc32c_by_tables(theirs, piece.data(), piece.size());
    ours->Update(piece.data(), piece.size());
    piece.push_back(static_cast<char>(i * 37));
  }
  ours->Finalize();
  EXPECT_EQ(load_big_endian<uint32_t>(ours->GetChecksum().data()), theirs);
  EXPECT_STREQ(ours->Name(), rocksdb::kStandardDbFileChecksumFuncName);
}

}  // namespace rocksdb_adapters_test
}  // namespace asterism
