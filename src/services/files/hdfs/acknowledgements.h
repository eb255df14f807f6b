// What the acknowledgement of a packet promises. Pure.
#pragma once

#include "services/files/hdfs/data_transfer.h"

namespace asterism::hdfs {

/// Follows the packets of one file.
///
/// The protocol has no mark for a flush: any client may take any acknowledgement as the promise that the bytes outlive
/// it and its datanode, as HBase's log writer does. So packets are synced before they are acknowledged.
///
/// Uploads are the exception, since syncs would write all their bytes twice and commit a step of the names for every
/// few packets. Two clients are known to use acknowledgements only for flow control: Hadoop's DFSOutputStream until it
/// calls fsync, as its first hflush() does, and the Go client of hdfs-cli and rclone. Their full packets are flushed.
class AcknowledgementRule {
 public:
  /// Both clients send a shorter packet only when they flush, or at the edge of a block.
  static constexpr size_t full_packet_bytes = 63 << 10;
  /// What FileWriter does before packets are acknowledged.
  enum class Promise : uint8_t { flush, sync };

  void note(const proto::WriteBlock& writing);
  void note_fsync() { has_asked_for_sync_ = true; }
  Promise promise_for(const Packet& packet);
  /// An acknowledgement cannot say why it is negative. Hadoop's stream has promised its program nothing before it asks
  /// for a sync, so it may learn of an error at its next call instead: addBlock, fsync or complete.
  bool may_defer_errors() const { return sender_ == Sender::hadoop_stream && !has_asked_for_sync_; }

 private:
  enum class Sender : uint8_t { hadoop_stream, go_client, other };

  Sender sender_ = Sender::other;
  /// It stays set in later blocks: of several threads in hflush(), only one calls fsync.
  bool has_asked_for_sync_ = false;
};

}  // namespace asterism::hdfs
