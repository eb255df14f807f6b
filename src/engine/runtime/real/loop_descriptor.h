// Waits for pipes, sockets and other descriptors that are no connections of clients. Includes Boost.Asio, so no other
// folder may include it.
#pragma once

#include <boost/asio/posix/stream_descriptor.hpp>

#include "engine/runtime/real/impl.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

/// A descriptor on a core's loop, with one wait or read and one write at a time. Destroying it drops their callbacks.
class LoopDescriptor {
 public:
  LoopDescriptor(RealCore& core, Descriptor descriptor) : core_(core.impl()), stream_(core_.io, descriptor.release()) {}
  LoopDescriptor(const LoopDescriptor&) = delete;

  int number() { return stream_.native_handle(); }
  /// May complete early. The descriptor no longer blocks, and the callback may destroy this.
  void wait_readable(Callback<void> done);
  /// One message of a socket. Errors: closed.
  void read(Callback<Bytes> done);
  /// Errors: closed.
  void write(Bytes bytes, Callback<void> done);
  void close();

 private:
  using Pending = std::shared_ptr<Callback<void>>;
  RealCore::Impl& core_;
  boost::asio::posix::stream_descriptor stream_;
  Pending readable_ = std::make_shared<Callback<void>>(), written_ = std::make_shared<Callback<void>>();
};

}  // namespace asterism
