// What a node and its PostgreSQL server say to each other: rows, streaming replication, and the server's log. Pure.
// Decoders take any bytes, and their errors are invalid_argument.
#pragma once

#include <functional>
#include <span>

#include "front/postgres/wire.h"
#include "front/sql/tokens.h"

namespace asterism::databases {

namespace wire = postgres_wire;

/// Values as text; null is empty.
using TextRow = std::vector<std::string>;

Result<TextRow> decode_row(BytesView body);
/// RowDescription, DataRow and CommandComplete.
Bytes encode_result(const TextRow& row);
/// Of an ErrorResponse: not_found or already_exists if that is said of a database; otherwise unavailable if it ends the
/// connection, no_space for a full disk, else invalid_argument.
Error decode_error(BytesView body);
/// A field of an ErrorResponse or a NoticeResponse, by its letter; empty if it is missing.
std::string_view error_field(BytesView body, char kind);
/// `answers` has an ErrorResponse at `error_at`. If that is whole, says that a relation does not exist, has no hint,
/// and `find_hint` has one for the relation's name: the answers with that hint.
std::optional<Bytes> with_relation_hint(BytesView answers, size_t error_at,
                                        const std::function<std::string(std::string_view)>& find_hint);
/// A start-up packet, with its length, in which a parameter that it has gets another value.
Result<Bytes> with_parameter(BytesView start_packet, std::string_view name, std::string_view value);
/// A start-up packet, with its length, that also tells the server of the client's address: as the setting
/// asterism.client_addr, and perhaps at the end of application_name.
Result<Bytes> with_client_address(BytesView start_packet, std::string_view address, bool is_in_application_name);
Bytes encode_message(char type, BytesView body = {});
using postgres_sql::in_quotes;

Result<uint64_t> parse_unsigned(std::string_view digits, int base = 10);
/// "1/A0000F8"
std::string position_text(uint64_t position);
Result<uint64_t> parse_position(std::string_view text);
/// The name of the file in pg_wal that has the byte at the position.
std::string segment_name(uint32_t timeline, uint64_t position, uint64_t segment_bytes);
/// The history file of the timeline that begins at the last of these positions, and that position in such a file.
std::string history_text(std::span<const uint64_t> switches);
Result<uint64_t> parse_last_switch(std::string_view history);

/// What a standby asks.
struct ReplicationCommand {
  enum class Kind : uint8_t { identify_system, timeline_history, start_replication };
  Kind kind{};
  uint64_t timeline = 1, position = 0;

  static Result<ReplicationCommand> decode(BytesView query_body);
};

// These encoders give a CopyData message, and the decoders take its body.

struct WalData {
  uint64_t position = 0;
  BytesView wal{};          // empty in a keepalive
  uint64_t sender_end = 0;  // of the WAL that the sender has; encode() gives that of `wal`

  Bytes encode() const;
  static Result<WalData> decode(BytesView body);
};

/// Asks a standby for its progress.
Bytes encode_keepalive();
/// A standby has written, flushed and replayed the WAL up to this position.
Bytes encode_progress(uint64_t position, bool wants_reply);
/// A standby needs the rows of the catalog that were deleted from this 64-bit transaction id on; with 0, none.
Bytes encode_catalog_feedback(uint64_t xmin);
/// None if the standby's message is about something else.
std::optional<uint64_t> decode_replayed(BytesView body);

/// Finds the signs of early commits in a server's log, which may be cut anywhere. An early commit is one that a client
/// may see before the group has it: its wait was interrupted, or a function of logical decoding has read it.
class EarlyCommits {
 public:
  void scan(BytesView log);
  /// Rises with each scan that finds any.
  uint64_t count() const { return count_; }
  /// Rises with each scan that finds the beginning of a decoding. The creation of a slot is one too.
  uint64_t decodings() const { return decodings_; }

 private:
  Bytes tail_;
  uint64_t count_ = 0, decodings_ = 0;
};

/// Whether a client's requests name a function that creates, copies or drops a replication slot.
bool names_slot_function(BytesView requests);
/// Whether a server's answers seem to end with ReadyForQuery.
bool ends_request(BytesView answers);
/// The process of a session, if these are the server's first answers and have its BackendKeyData.
std::optional<uint32_t> find_process_id(BytesView answers);

/// Guesses from the ends of a server's answers whether a session has changed roles, or subscriptions.
class CatalogChanges {
 public:
  enum class Of : uint8_t { roles, subscriptions };
  explicit CatalogChanges(Of of) : of_(of) {}

  /// True if these answers end a transaction that may have.
  bool scan(BytesView answers);

 private:
  const Of of_;
  bool is_pending_ = false;
};

/// Counts the ends of requests and the errors in a server's answers, which may be cut anywhere.
class AnswerCounter {
 public:
  struct Counts {
    uint64_t requests = 0, errors = 0;
    std::optional<size_t> error_at{};  // of the last error that begins within these answers
  };
  Counts scan(BytesView answers);

 private:
  Bytes header_;  // the beginning of a message's type and length
  size_t body_left_ = 0;
};

}  // namespace asterism::databases
