// Makes a session's transactions read-only while a disk is nearly full, except for harmless statements. Pure.
// See docs/internals/database-disks.md.
#pragma once

#include <deque>
#include <set>

#include "services/databases/protocol/message_editor.h"

namespace asterism::databases {

/// The barrier must see all of the session's bytes after the start-up packet. Results stay valid as long as those of
/// MessageEditor::pass().
class WriteBarrier {
 public:
  static constexpr std::string_view read_only = "SET transaction_read_only = on;";

  /// Inserts `read_only` before each statement that is not harmless, while `is_refusing` is true.
  BytesView pass_requests(BytesView requests, bool is_refusing);
  /// Removes the answers to `read_only`, and turns the errors of refused and cancelled statements into 53100 with the
  /// `reason`, which is that of the latest refusal.
  BytesView pass_answers(BytesView answers, bool is_refusing, std::string_view reason);

 private:
  static constexpr size_t harmless_names_max = 256;

  /// A batch ends with ReadyForQuery. A step is a request that gets exactly one answer of its own, unless an error
  /// ends the batch: Parse, Bind, Execute, Close, or a statement of a Query.
  struct Place {
    uint64_t batch = 0, step = 0;
    auto operator<=>(const Place&) const = default;
  };

  std::optional<Bytes> edit_request(const wire::Message& request, bool is_refusing);
  std::optional<Bytes> guard_query(const wire::Message& query);
  std::optional<Bytes> guard_bind(const wire::Message& bind);
  void note_parse(BytesView body);
  void note_close(BytesView body);
  std::optional<Bytes> edit_answer(const wire::Message& answer, bool is_refusing, std::string_view reason);
  void end_answered_batch(BytesView status);
  bool is_refusal(const wire::Message& error, bool is_refusing) const;

  MessageEditor requests_, answers_;
  Place requested_{.batch = 1};  // the start-up is the first batch
  Place answered_;
  std::deque<Place> own_steps_;
  std::set<std::string, std::less<>> harmless_names_;  // names of harmless prepared statements
  bool follows_sync_ = false;
  bool has_guarded_ = false;  // `read_only` was inserted into a transaction that has not ended
};

}  // namespace asterism::databases
