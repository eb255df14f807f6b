// The bytes that a client has sent, until its protocol has taken them as frames.
#pragma once

#include "front/clients/stream_tasks.h"

namespace asterism {

class ClientInput {
 public:
  /// The stream must outlive it.
  explicit ClientInput(Stream& stream) : stream_(stream) {}

  /// What was taken stays valid until more is received.
  BytesView rest() const { return BytesView(bytes_).substr(taken_); }
  void take(size_t bytes) { taken_ += bytes; }
  /// Errors: closed, io; timeout, after so long a silence unless that is 0.
  Task<Status> receive(Duration silence_max = 0s);
  /// Until rest() has so many.
  Task<Status> receive_at_least(size_t bytes);

 private:
  Stream& stream_;
  Bytes bytes_;
  size_t taken_ = 0;
};

}  // namespace asterism
