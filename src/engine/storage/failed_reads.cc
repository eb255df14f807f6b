#include "engine/storage/failed_reads.h"

#include <rocksdb/io_status.h>

namespace asterism {

static thread_local rocksdb::Status* first_failed_read = nullptr;

FailedReads::FailedReads(rocksdb::Status& first) { first_failed_read = &first; }
FailedReads::~FailedReads() { first_failed_read = nullptr; }

static void note_failed_read(const rocksdb::Status& status) {
  if (!status.ok() && first_failed_read != nullptr && first_failed_read->ok()) *first_failed_read = status;
}

// CMakeLists.txt defines the symbols, and has the linker wrap them.

/// BlockFetcher::ReadBlockContents(): reads a block, and checks its checksum.
rocksdb::IOStatus read_block(void* fetcher) asm("__real_" READ_BLOCK_SYMBOL);
rocksdb::IOStatus read_and_note_block(void* fetcher) asm("__wrap_" READ_BLOCK_SYMBOL);
rocksdb::IOStatus read_and_note_block(void* fetcher) {
  rocksdb::IOStatus status = read_block(fetcher);
  note_failed_read(status);
  return status;
}

/// NewErrorInternalIterator(): stands for a file that cannot be opened.
void* failed_iterator(const rocksdb::Status& status, void* arena) asm("__real_" FAILED_ITERATOR_SYMBOL);
void* note_failed_iterator(const rocksdb::Status& status, void* arena) asm("__wrap_" FAILED_ITERATOR_SYMBOL);
void* note_failed_iterator(const rocksdb::Status& status, void* arena) {
  note_failed_read(status);
  return failed_iterator(status, arena);
}

}  // namespace asterism
