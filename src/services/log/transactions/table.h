// The transactional ids of one consensus group.
#pragma once

#include "front/groups/group_machine.h"
#include "services/log/transactions/transaction.h"

namespace asterism::log {

/// CommitHold, the index of committing transactions, and the requests of service/backup_cuts.h.
inline constexpr FeatureLevel backup_cut_feature_level = 20;

/// Commands, outcomes, questions, answers and records are a version, and a struct in Kafka's flexible encoding.
namespace transaction_format {

inline constexpr char version = 1;

template <class Message>
Bytes encode(Message message) {
  return version + kafka::encode_flexible(message);
}

/// Errors: corrupt.
template <class Message>
Result<Message> decode(BytesView bytes) {
  if (!bytes.starts_with(version)) return fail(ErrorCode::corrupt, "a transaction's record is of another version");
  return kafka::decode_flexible<Message>(bytes.substr(1), "a transaction's record is malformed");
}

}  // namespace transaction_format

/// While it is in force, a coordinator decides no commit. See docs/internals/backups.md#transactions-of-the-log.
struct CommitHold {
  int64_t backup = 0;
  int32_t lease_ms = 0;  // it ends by itself so long after `since_ms`
  int64_t since_ms = 0;
  void fields(auto& io) { io(backup, lease_ms, since_ms); }

  /// False also if the clock has stepped back by the lease, so that commits never wait for the clock to catch up.
  bool is_in_force(int64_t now_ms) const { return std::abs(now_ms - since_ms) < lease_ms; }
};

/// Takes a TransactionCommand, with an Outcome. Answers a Question with a list of transactions.
class TransactionTable final : public GroupMachine {
 public:
  static constexpr uint64_t ids_max = 250'000;
  static constexpr size_t listed_at_once = 500;
  /// Stands before a CommitHold to make it a command, whose outcome is empty. A lease of 0 releases the hold. Errors:
  /// wrong_epoch (another backup has the hold; or a commit was decided before the release).
  static constexpr char hold_mark = 'H';
  /// Stands before a Question that lists, which then gets only the ids of the committing transactions.
  static constexpr char committing_mark = 'C';

  struct Outcome {
    TransactionVerdict verdict = TransactionVerdict::done;
    Transaction transaction{};  // after the command; with its participants only if they need markers
    void fields(auto& io) { io(verdict, transaction); }
  };
  struct Question {
    std::string id{};
    bool lists = false;  // the next ones from this id on, without their participants
    void fields(auto& io) { io(id, lists); }
  };
  /// Called on every replica, again and again while the transaction needs markers that no node seems to send.
  using Overdue = std::function<void(const Transaction&)>;

  TransactionTable(const Context& context, Overdue overdue)
      : GroupMachine(context), defects_(context.defects), overdue_(std::move(overdue)) {}

  /// As this replica has it. Errors: corrupt, io.
  Result<std::optional<Transaction>> find(std::string_view id) const;

 private:
  Result<Bytes> take(BytesView command) override;
  Result<std::optional<Bytes>> answer(BytesView question) const override;
  Status load() override;
  Status take_hold(CommitHold hold);
  Status set_hold(std::optional<CommitHold> hold);
  Result<std::vector<Transaction>> list_committing(std::string_view from) const;
  Result<uint64_t> count() const;
  Status tick(Transaction transaction);
  Status store(Transaction& transaction, int64_t due_ms);
  Status write(Bytes key, std::optional<Bytes> value);
  int64_t now_ms() const { return now().us / 1000; }

  const Defects& defects_;
  const Overdue overdue_;
  std::optional<CommitHold> hold_;  // as the map has it; it stays behind its lease until a commit is decided
};

}  // namespace asterism::log
