// Consumers of one client, and the deliveries that wait to be sent to them, in the order of their arrival.
#pragma once

#include <deque>

#include "services/queues/broker/client_link.h"

namespace asterism::queues {

/// A delivery that a client has.
struct Unacknowledged {
  Holder* holder = nullptr;
  uint64_t number = 0;
};

class Inbox {
 public:
  static constexpr size_t consumers_max = 10'000;

  struct Consumer {
    Bytes tag{}, queue{};
    bool no_ack = false;
    uint32_t prefetch = 0;
    // Set by consume().
    Holder* holder = nullptr;
    uint64_t number = 0;
    bool is_exclusive = false;
    bool has_started = false;
    uint32_t window = 0;        // the latest that its group was sent
    uint32_t open_recalls = 0;  // while there are any, the messages that arrive for it are back in their queue
  };
  struct Waiting {
    Consumer* consumer = nullptr;
    proto::Delivery delivery;
    Buffer large_body{};
  };

  /// The link must outlive it.
  explicit Inbox(ClientLink& link, uint16_t channel = 0) : link_(link), channel_(channel) {}
  Inbox(const Inbox&) = delete;
  ~Inbox();

  /// By their tags.
  std::map<Bytes, Consumer, std::less<>>& consumers() { return consumers_; }
  const std::map<Bytes, Consumer, std::less<>>& consumers() const { return consumers_; }
  uint16_t channel() const { return channel_; }
  /// The tag is new. Nothing is handed out before start(), so that the protocol can answer first. The inbox must not
  /// be closed meanwhile. Errors: those of Session.
  Task<Result<Consumer*>> consume(Consumer consumer, proto::Consumer wanted);
  void start(Consumer& consumer);
  void set_window(Consumer& consumer, uint32_t window, std::optional<uint64_t> limit = {});
  /// For the consumers that acknowledge: closes their windows, and returns the messages that wait for them or are on
  /// their way to their places, unmarked. Returns the tags of those for which any waited.
  std::set<Bytes> recall();
  /// Gives back what waits for it, and erases it. `requeue` settles what the client has, which thus returns first.
  void end(Consumer& consumer, const std::function<void()>& requeue = [] {});
  /// Likewise for all.
  void close(const std::function<void()>& requeue);

  size_t waiting_count() const { return waiting_.size(); }
  /// Null if nothing can be handed out. A delivery that `cancels` is answered with end().
  const Waiting* front() const;
  /// Then read_messages() must come before pop(), and the front may be another afterwards.
  bool lacks_message() const {
    const Waiting& first = waiting_.front();
    return lacks_message(first) || (first.delivery.is_large() && first.large_body.empty());
  }
  /// Errors: the holder is lost.
  Task<Status> read_messages();
  /// Errors: unauthorized.
  Result<Waiting> pop();

 private:
  static bool lacks_message(const Waiting& each) { return each.delivery.message().empty() && !each.delivery.cancels(); }
  Task<Status> read_large_body();
  void add_waiting(Consumer& consumer, proto::Delivery delivery);
  void give_back(const Waiting& waiting, Sender::Settlement kind = proto::Command::Settle::GIVE_BACK);

  ClientLink& link_;
  const uint16_t channel_;
  const std::list<const Inbox*>::iterator listed_ = link_.inboxes.insert(link_.inboxes.end(), this);
  uint64_t checked_access_version_ = 0;
  std::map<Bytes, Consumer, std::less<>> consumers_;
  std::deque<Waiting> waiting_;
};

}  // namespace asterism::queues
