// The messages and acknowledgements of a client that wait for its commit.
#pragma once

#include "services/queues/broker/commit.h"

namespace asterism::queues {

class Transaction {
 public:
  static constexpr size_t open_max = 10'000;  // of a connection

  /// The link must outlive it.
  explicit Transaction(ClientLink& link) : link_(link) {}
  Transaction(const Transaction&) = delete;
  ~Transaction() { link_.uncount_unsent(bytes_); }

  /// Errors: those of Session::check_publish; too_large.
  Task<Status> add(Publication publication);
  void add(Settlement settlement) { settlements_.push_back(settlement); }
  /// One of its messages was refused, which a client that sends without waiting may not notice: commit() fails.
  void spoil(const Error& why) { intact_ = fail(why); }
  /// After an error roll_back() must follow. Errors: those of commit_transaction().
  Task<Status> commit();
  /// Requeues the deliveries.
  void roll_back();

 private:
  ClientLink& link_;
  std::vector<Publication> publications_;
  std::vector<Settlement> settlements_;
  size_t bytes_ = 0;
  Status intact_;
};

}  // namespace asterism::queues
