// A session of AMQP 1.0: its links, its windows, and its deliveries in both directions until they are settled.
#pragma once

#include "services/queues/amqp1/incoming_link.h"
#include "services/queues/amqp1/outgoing_link.h"

namespace asterism::queues::amqp1 {

/// Errors of all functions end the connection. The server uses the client's numbers for channels and handles.
class Channel {
 public:
  static constexpr uint32_t handle_max = 65'535;
  static constexpr size_t links_max = 10'000;  // of a connection

  /// Answers the begin.
  Channel(Peer& peer, uint16_t number, const Items& begin);
  Channel(const Channel&) = delete;
  ~Channel() { peer_.links -= links_.size(); }

  /// Any but begin and end.
  Task<Status> take(const Frame& frame);
  /// Detaches all links, and requeues what the client has. That counts as failed unless the client has ended in order,
  /// since most of it was only prefetched.
  Task<void> end(bool is_orderly);
  /// Settles the messages that have their outcomes, in order.
  void answer();
  /// The client waits to hear that its dispositions are stored.
  bool owes_settlements() const { return !owed_.empty(); }
  void pay_settlements();

  bool has_work() const;
  /// Of one link, in turn, while the peer takes deliveries.
  Task<Status> deliver();

 private:
  /// With neither, the server has detached it and waits for the client to do so.
  struct Link {
    std::shared_ptr<IncomingLink> incoming{};
    std::shared_ptr<OutgoingLink> outgoing{};
  };
  struct Unsettled {
    Unacknowledged delivery{};
    uint32_t handle = 0;
  };
  /// The delivery whose frames wait for the peer's window, or for room in the output.
  struct Sending {
    uint32_t handle = 0;
    std::vector<Bytes> transfer{};  // empty: there is none
    Bytes sections{};
    Buffers rest{};  // see OutgoingLink::Next
    size_t sent = 0;

    void refill();
  };
  struct Sent {
    IncomingLink::Taken taken;
    Instant began;
  };

  Task<Status> attach(const Items& fields);
  Task<Status> flow(const Items& fields);
  Task<Status> transfer(const Items& fields, BytesView payload);
  Task<Status> disposition(const Items& fields);
  Task<Status> detach(const Items& fields);
  Link stop(uint32_t handle, bool is_orderly);
  Task<Status> end_link(uint32_t handle, bool is_closed);
  Task<Status> refuse_link(uint32_t handle, Error why);
  bool can_serve(const Link& link) const;
  void send_flow(std::optional<uint32_t> handle);
  void send_delivery(uint32_t handle, const OutgoingLink& link, OutgoingLink::Next next);
  void send_frames();

  Peer& peer_;
  const uint16_t number_;
  std::map<uint32_t, Link> links_;  // by handle
  uint32_t last_served_ = 0;
  // In frames of transfers.
  uint32_t next_incoming_ = 0, next_outgoing_ = 0, peers_window_ = 0;
  uint32_t next_delivery_ = 0;
  Sending sending_;
  std::map<uint32_t, Unsettled> unsettled_;  // by delivery-id
  std::deque<Sent> sent_;
  std::vector<Bytes> owed_;
};

}  // namespace asterism::queues::amqp1
