// The transactional ids of one consensus group.
#pragma once

#include "front/groups/group_machine.h"
#include "services/log/transactions/transaction.h"

namespace asterism::log {

/// Commands, outcomes, questions, answers and records are a version, and a struct in Kafka's flexible encoding.
namespace transaction_format {

inline constexpr char version = 1;

template <class Message>
Bytes encode(Message message) {
  Bytes bytes(1, version);
  kafka::Encoder(bytes, 0, true, kafka::any_length)(message);
  return bytes;
}

/// Errors: corrupt.
template <class Message>
Result<Message> decode(BytesView bytes) {
  if (!bytes.starts_with(version)) return fail(ErrorCode::corrupt, "a transaction's record is of another version");
  kafka::Decoder in(bytes.substr(1), 0, true, kafka::any_length);
  Message message;
  in(message);
  if (!in.complete()) return fail(ErrorCode::corrupt, "a transaction's record is malformed");
  return message;
}

}  // namespace transaction_format

/// Takes a TransactionCommand, with an Outcome. Answers a Question with a list of transactions.
class TransactionTable final : public GroupMachine {
 public:
  static constexpr uint64_t ids_max = 250'000;
  static constexpr size_t listed_at_once = 500;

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
  Result<uint64_t> count() const;
  Status tick(Transaction transaction);
  Status store(Transaction& transaction, int64_t due_ms);
  Status write(Bytes key, std::optional<Bytes> value);
  int64_t now_ms() const { return now().us / 1000; }

  const Defects& defects_;
  const Overdue overdue_;
};

}  // namespace asterism::log
