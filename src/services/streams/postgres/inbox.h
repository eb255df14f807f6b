// Reads a client's messages ahead, so that the end of its connection is noticed while a statement runs.
#pragma once

#include <deque>

#include "front/clients/client_input.h"
#include "front/clients/large_requests.h"
#include "services/streams/session/context.h"

namespace asterism::streams::postgres {

class Inbox {
 public:
  struct Received {
    char type = 0;
    Bytes body;
    LargeRequests::Claim claim;
  };

  /// The arguments must outlive it.
  Inbox(ClientInput& input, MemoryShare& memory, LargeRequests* large_requests)
      : input_(input), held_(&memory), arriving_(large_requests) {}

  /// Reads until the connection ends, or a message is malformed or too large. Run it beside the other calls.
  Task<void> fill();
  /// Both wait for a message, and may be destroyed meanwhile. Errors, behind the last message: what ended fill().
  Task<SqlResult<Received>> take();
  Task<SqlResult<char>> next_type();

 private:
  Task<SqlStatus> receive_all();

  ClientInput& input_;
  std::deque<Received> messages_;
  size_t queued_bytes_ = 0;
  size_t taken_in_turn_ = 0;
  SqlStatus end_;
  MemoryShare::Hold held_;
  LargeRequests::Claim arriving_;
  WaitQueue arrived_, taken_;
};

}  // namespace asterism::streams::postgres
