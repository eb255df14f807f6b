// A transaction whose rollback leaves the acknowledged messages with their consumers.
#pragma once

#include "services/queues/broker/transaction.h"
#include "services/queues/openwire/consumer.h"

namespace asterism::queues::openwire {

/// Destroying it without a commit is the rollback.
class LocalTransaction {
 public:
  /// The link must outlive it.
  explicit LocalTransaction(Link& link) : transaction_(link) {}
  ~LocalTransaction();

  /// As in Transaction.
  Task<Status> add(Publication publication) { return transaction_.add(std::move(publication)); }
  void spoil(const Error& why) { transaction_.spoil(why); }
  /// `consumer` is null if the connection does not have it.
  void acknowledge(const std::shared_ptr<Consumer>& consumer, const MessageAck& ack);
  bool has_acknowledged() const { return !acknowledged_.empty(); }
  /// Once. Errors: those of Transaction::commit; invalid_argument (an acknowledged message is back in its queue).
  Task<Status> commit();

  /// The number of the client's session, which its messages and acknowledgements tell.
  std::optional<int64_t> session;

 private:
  struct Acknowledged {
    std::shared_ptr<Consumer> consumer;
    int64_t sequence = 0;
  };

  Transaction transaction_;
  std::vector<Acknowledged> acknowledged_;
  bool is_committed_ = false;
};

}  // namespace asterism::queues::openwire
