// The messages that a client publishes on one channel: from their frames to their confirms and returns.
#pragma once

#include <deque>

#include "services/queues/amqp/link.h"
#include "services/queues/broker/commit.h"

namespace asterism::queues::amqp {

class Publisher {
 public:
  Publisher(Link& link, uint16_t channel) : link_(link), channel_(channel) {}
  Publisher(const Publisher&) = delete;
  ~Publisher() { link_.uncount_unsent(unsent_bytes_); }

  enum class Mode : uint8_t { plain, confirms, transactions };
  Mode mode() const { return mode_; }
  Verdict select(Mode mode);

  /// Between basic.publish and the last frame of its content.
  bool awaits_content() const { return arriving_.has_value(); }
  Verdict begin(const Method& publish);
  /// True: the message is whole, and send() must follow.
  std::expected<bool, Refusal> add_content(const Frame& frame);
  /// `reply_address`: of the channel's consumer of direct replies.
  Task<Verdict> send(const Bytes& reply_address);

  /// Commits the messages of the transaction together with these, and returns the mandatory ones that no queue got.
  Task<Verdict> commit(std::span<const Settlement> settlements);
  void roll_back();
  /// Confirms and returns the messages that have their outcomes, in order.
  void answer();

 private:
  struct Arriving {
    Bytes exchange{}, routing_key{};
    bool mandatory = false;
    std::optional<uint64_t> body_bytes{};
    Bytes properties{}, body{};
  };
  struct Whole {
    Publication publication;
    bool mandatory = false;
  };
  struct Sent {
    std::shared_ptr<Receipt> receipt;
    uint64_t tag = 0;                        // 0 without confirms
    std::unique_ptr<Publication> to_return;  // null unless it is mandatory
    Instant began;

    size_t weight() const { return (to_return ? to_return->size() : 0) + Link::publication_weight; }
  };

  Verdict count_unsent(size_t bytes);
  void uncount_unsent(size_t bytes);
  Task<Verdict> publish(Whole whole);
  void send_return(const Publication& publication);

  Link& link_;
  const uint16_t channel_;
  Mode mode_ = Mode::plain;
  std::optional<Arriving> arriving_;
  std::vector<Publication> transaction_;
  std::vector<bool> is_mandatory_;  // for each of transaction_
  size_t unsent_bytes_ = 0;
  std::deque<Sent> sent_;
  size_t unanswered_bytes_ = 0;
  uint64_t last_tag_ = 0;
};

}  // namespace asterism::queues::amqp
