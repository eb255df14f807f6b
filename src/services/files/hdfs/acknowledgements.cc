#include "services/files/hdfs/acknowledgements.h"

namespace asterism::hdfs {

void AcknowledgementRule::note(const proto::WriteBlock& writing) {
  const std::string& name = writing.header().client();
  sender_ = Sender::other;
  // HBase's log writer has the name of Hadoop's client, but builds its own request.
  if (name.starts_with("DFSClient_") && writing.has_lazy_persist()) sender_ = Sender::hadoop_stream;
  if (name.starts_with("go-hdfs-")) sender_ = Sender::go_client;
}

AcknowledgementRule::Promise AcknowledgementRule::promise_for(const Packet& packet) {
  has_asked_for_sync_ |= packet.sync;
  const bool is_upload = sender_ != Sender::other && !has_asked_for_sync_;
  const bool is_heartbeat = packet.data.empty() && !packet.last;
  const bool is_full = packet.data.size() >= full_packet_bytes && !packet.last;
  return is_upload && (is_full || is_heartbeat) ? Promise::flush : Promise::sync;
}

}  // namespace asterism::hdfs
