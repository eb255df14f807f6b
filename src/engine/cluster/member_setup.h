// How a member is made: its options, and those of its Raft host, its write-ahead log and its state store.
#pragma once

#include "engine/cluster/member.h"
#include "engine/raft/host.h"
#include "engine/storage/write_ahead_log.h"

namespace asterism {

/// The member fills in ids, defects and folders.
struct MemberSetup : MemberOptions {
  raft::HostOptions raft{};
  WriteAheadLog::Options wal{};
  KeyValueStore::Options state{};
};

}  // namespace asterism
