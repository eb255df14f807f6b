// Port: datagrams, as UDP gives them.
#pragma once

#include <optional>

#include "engine/ports/network.h"

namespace asterism {

/// UDP's limit over IPv4. Datagrams of more than 1,232 bytes may be fragmented, and some networks drop fragments.
inline constexpr size_t datagram_bytes_max = 65'507;

struct Datagram {
  Address from;  // as the sender claims: not authenticated
  Bytes bytes;   // may be empty
};

/// A datagram arrives whole or not at all; it may be lost, duplicated, delayed or reordered. All calls come from the
/// core that owns the socket. Destroying it frees the port and drops a pending callback.
class DatagramSocket {
 public:
  virtual ~DatagramSocket() = default;
  /// Never waits. Success says nothing about delivery: a full send buffer or a closed port loses the datagram silently.
  /// Errors, after which the socket still works: too_large, invalid_argument, unavailable (no route), io.
  virtual Status send(const Address& to, BytesView bytes) = 0;
  /// One call may be under way, and it stays so when its awaiting task is cancelled: receive in one loop, without a
  /// deadline. Between calls datagrams wait in a buffer of some 200 KiB; the excess is dropped. Errors: io.
  virtual void receive(Callback<Datagram> done) = 0;
  /// One that has arrived already, which saves a turn of the event loop. Not while a receive is under way.
  virtual std::optional<Datagram> try_receive() = 0;
  /// With the real port where 0 was asked for.
  virtual Address local_address() const = 0;
};

class Datagrams {
 public:
  virtual ~Datagrams() = default;
  /// The socket serves the address's family only, IPv4 or IPv6, without broadcast or multicast. Its port number is
  /// independent of those of listeners. Errors: already_exists where the port is in use; invalid_argument, io.
  virtual Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) = 0;
};

}  // namespace asterism
