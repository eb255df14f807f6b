// The messages that wait for a process, and the accounts of their senders. Pure.
#pragma once

#include <map>
#include <utility>

#include "engine/base/time.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

struct Owner;

/// Whether a sender must wait for the receivers of its messages. `stalled`: they have taken none for a long time. The
/// numbers are sent.
enum class Backlog : uint8_t { none = 0, moving = 1, stalled = 2 };

/// The memory that one sender's waiting messages, links and monitors take on this node. A sender is an instance of an
/// application or a connection. See Processes::backlog.
struct Account {
  static constexpr size_t bytes_max = 16 << 20;

  std::string application{};  // empty for a connection
  uint64_t epoch = 0;         // of the instance; the number of the connection
  size_t bytes = 0;
  /// Its messages are no longer delivered.
  bool closed = false;

  size_t released_bytes = 0;  // ever
  size_t unsent_bytes = 0;    // that wait to be sent to other members
  /// What other members have told of this sender, by their node's number. None has Backlog::none.
  std::map<uint32_t, Backlog> elsewhere{};
  /// The latest receiver whose mailboxes were full.
  std::weak_ptr<const Owner> crowded{};
  /// A sum that changes when receivers take messages, and when it was last seen to change.
  size_t progress = 0;
  Instant progressed{};

  bool exceeded() const { return bytes > bytes_max; }
};

/// Counts bytes against an account for as long as it exists.
class Charge {
 public:
  Charge() = default;
  /// The account may be null.
  Charge(std::shared_ptr<Account> account, size_t bytes) : account_(std::move(account)), bytes_(bytes) {
    if (account_) account_->bytes += bytes_;
  }
  Charge(Charge&& other) noexcept : account_(std::move(other.account_)), bytes_(other.bytes_) {}
  Charge& operator=(Charge&& other) noexcept {
    std::swap(account_, other.account_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~Charge() {
    if (!account_) return;
    account_->bytes -= bytes_;
    account_->released_bytes += bytes_;
  }
  const std::shared_ptr<Account>& account() const { return account_; }

 private:
  std::shared_ptr<Account> account_;
  size_t bytes_ = 0;
};

struct Message {
  /// What a message takes beside its value.
  static constexpr size_t overhead_bytes = 64;

  Term value{};
  Charge charge{};
  uint64_t number = 0;  // rises in each mailbox, from 1

  size_t bytes() const { return overhead_bytes + value.weight(); }
};

/// Allocates nothing before its first message.
class Mailbox {
 public:
  /// `total` counts the bytes of the messages, and must outlive them.
  void count_in(size_t& total) { total_ = &total; }
  ~Mailbox() { clear(); }

  void push(Term value, const std::shared_ptr<Account>& account);
  /// Oldest first; valid until the next change.
  std::span<const Message> messages() const { return std::span(messages_).subspan(first_); }
  bool empty() const { return first_ == messages_.size(); }
  /// The index in messages() of the first one with a higher number.
  size_t index_after(uint64_t number) const;
  Message take(size_t index = 0);
  void remove_closed_accounts();
  void clear();

 private:
  std::vector<Message> messages_;
  size_t first_ = 0;
  uint64_t pushed_ = 0;
  size_t* total_ = nullptr;
};

}  // namespace asterism::applications
