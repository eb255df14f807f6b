// What the parts of one client's connection share, in any protocol: its session, its output and its memory.
#pragma once

#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "services/queues/broker/session.h"

namespace asterism::queues {

class Inbox;

struct ClientLink {
  /// Deliveries wait while the client has not taken so much.
  static constexpr size_t backlog_bytes_wanted = 256 << 10;
  /// Of unfinished messages and open transactions together.
  static constexpr size_t unsent_bytes_max = 160 << 20;
  /// What a message that is kept weighs beside its bytes.
  static constexpr size_t publication_weight = 256;
  /// Deliveries that wait beyond this are kept without their messages, which are read again in their turn.
  static constexpr size_t waiting_bytes_max = 2 << 20;
  static constexpr Duration handshake_limit = 20s, close_limit = 3s;

  /// Nothing is read from a client that has not taken 32 MiB, and it is dropped if it takes nothing for a minute.
  static Pipeline::Options pipeline_options() {
    return {.in_order = false, .backlog_bytes_max = 32 << 20, .backlog_time_max = 60s};
  }
  /// Sends what is left, for close_limit at most.
  static Task<void> finish(Pipeline& pipeline);

  /// All must outlive it. `name`: of the protocol, as RabbitMQ's management API has it.
  ClientLink(Broker& of, Pipeline& output, Session& client, std::string_view name)
      : broker(of), pipeline(output), session(client), protocol(name) {}
  ClientLink(const ClientLink&) = delete;
  ~ClientLink() { broker.clients.links.erase(listed_); }

  bool takes_deliveries() const {
    return !is_closing && !pipeline.closed() && pipeline.backlog() < backlog_bytes_wanted;
  }
  /// Errors: too_large. The bytes are counted even then.
  Status count_unsent(size_t bytes);
  void uncount_unsent(size_t bytes) { unsent.set(unsent.bytes() - bytes); }
  /// ClientInput::receive(), once the unsent messages and the frame that has begun have their turn.
  Task<Status> receive(ClientInput& input, Duration silence_max) {
    if (claim.set(unsent.bytes() + input.rest().size())) return input.receive(silence_max);
    return receive_in_turn(input, silence_max);
  }
  /// Errors: why the connection must end. Those of Session::failure; closed (its virtual host or its user is gone).
  Status check() const;

  /// On the port of OpenWire, and with the setting on the others.
  bool has_activemq_names() const;

  /// Whether a message needs wait_for_rate() and wait_for_disk().
  bool must_admit() const { return session.user() || broker.groups.lacks_disk(); }
  Task<void> wait_for_rate();
  /// Also ends when the pipeline is closed.
  Task<void> wait_for_disk();
  /// Waits for both. Errors: closed.
  Task<Status> admit();
  /// Closes the pipeline after the delay, in which the client can read why.
  void close_after(Duration delay) {
    close_timer_.arm(broker.context.executor.now() + delay, [this] { pipeline.close(); });
  }

  /// For ever, unless other output waits.
  static Task<void> send_heartbeats(Pipeline& pipeline, Duration every, Bytes frame);
  /// Lets the parts of a connection deliver in turn until it closes. They have has_work() and deliver().
  template <class Pointer>
  Task<void> serve_in_turn(const std::map<uint16_t, Pointer>& parts, std::function<void(const Error&)> on_error) {
    for (uint16_t last = 0; !is_closing && !pipeline.closed();) {
      if (!takes_deliveries()) {
        co_await pipeline.progress();
        continue;
      }
      const auto has_work = [](const auto& each) { return each.second->has_work(); };
      auto next = std::find_if(parts.upper_bound(last), parts.end(), has_work);
      if (next == parts.end()) next = std::ranges::find_if(parts, has_work);
      if (next == parts.end()) {
        session.large_bodies().end_turn();
        co_await deliverable.wait();
        continue;
      }
      last = next->first;
      // It may leave the map meanwhile.
      const Pointer part = next->second;
      if (const Status delivered = co_await part->deliver(); !delivered) on_error(delivered.error());
      session.sender().flush();
    }
  }

  Broker& broker;
  Pipeline& pipeline;
  Session& session;
  bool is_closing = false;  // only the frames of the close may follow
  MemoryShare::Hold unsent{&broker.memory}, waiting{&broker.memory};
  /// Woken when an inbox may have something to deliver.
  WaitQueue deliverable;
  LargeRequests::Claim claim{broker.context.large_requests};

  // For Clients.
  const std::string_view protocol;
  const Address peer_address = pipeline.stream().remote_address(), own_address = pipeline.stream().local_address();
  const WallTime connected_at = broker.context.clock.wall_now();
  std::list<const Inbox*> inboxes;
  /// Adds the channels and the client's properties. Null in protocols without them.
  std::function<void(proto::ClientConnection&)> describe;

 private:
  Task<Status> receive_in_turn(ClientInput& input, Duration silence_max);

  Timer close_timer_{broker.context.executor};
  const std::list<const ClientLink*>::iterator listed_ = broker.clients.links.insert(broker.clients.links.end(), this);
};

}  // namespace asterism::queues
