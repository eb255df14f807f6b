// One client's connection, within the server.
#pragma once

#include "front/clients/pipeline.h"
#include "services/tables/cql/server.h"
#include "services/tables/cql/tracing.h"
#include "services/tables/protocol/message.h"

namespace asterism::cql {

/// A request under way, with the bytes that it points into.
struct Work {
  Work(wire::Envelope&& taken, LargeRequests::Claim& arriving)
      : claim(arriving.take()),
        envelope(std::move(taken)),
        request(wire::decode_request(envelope.header, envelope.body)) {}

  /// Against the node's bound. A request that has waited for its turn must not make small ones fail.
  size_t counted_bytes() const { return envelope.body.size() - std::min<size_t>(envelope.body.size(), claim.bytes()); }

  LargeRequests::Claim claim;
  wire::Envelope envelope;
  Result<wire::Request> request;
};

/// A shorter request takes about a millisecond at most to parse, plan and bind.
inline constexpr size_t large_request_bytes = 16 << 10;

/// What became of a statement.
struct Ran {
  Instant begun;
  StatementKind kind = StatementKind::other;
  bool failed = true;
  bool is_large = false;              // see QueryOptions
  std::unique_ptr<Trace> trace = {};  // null unless the request is traced
};

/// Reads requests and starts them in a pipeline. A request that has been started runs to its end even where the client
/// goes away, as its effects may be half done.
class Connection final : private Recipient {
 public:
  Connection(CqlServer& server, std::unique_ptr<Stream> stream);

  /// Reads until the stream ends or is of no more use, and closes it.
  Task<void> run();
  /// After run(): waits for the requests under way.
  Task<void> finish() { return pipeline_.finish(); }
  /// Sends to a client that registered for it; nothing happens with others.
  void send_event(const wire::Event& event);
  ClientInfo info() const;

 private:
  bool gone() const override { return pipeline_.closed(); }
  bool full() const override;
  WaitQueue::Waiter taken() override { return pipeline_.progress(); }
  bool has_room() const;
  wire::Version version() const { return version_.value_or(wire::max_version); }

  // Requests (connection.cc).
  Task<void> read_requests();
  Task<void> pause();
  void look_ahead();
  /// Both: false where the stream is of no more use.
  bool take(wire::Envelope&& envelope);
  bool take_error(const Error& error);
  bool check_state(const Work& work);
  void start_up(const wire::Startup& startup, int16_t stream);
  void authenticate(const wire::AuthResponse& response, int16_t stream);
  Task<void> log_in(std::string name, std::string password, int16_t stream);
  /// Answers nothing more, and closes once the client had time to read why.
  void dismiss();
  void start(std::unique_ptr<Work> work);
  Task<void> run_request(std::unique_ptr<Work> work, Pipeline::Ticket ticket);
  std::unique_ptr<Trace> begin_trace(const wire::RequestMessage& request);
  void end_trace(const Trace& trace, const wire::RequestMessage& request);
  /// Lets the client read why it is closed before it is.
  Task<void> part();

  // Statements (connection_statements.cc). Each sends its answer, and may take the request's values away.
  Task<void> run_query(wire::Query& query, int16_t stream, Ran& ran);
  Task<void> run_execute(wire::Execute& request, int16_t stream, Ran& ran);
  Task<void> run_batch(wire::Batch& batch, int16_t stream, Ran& ran);
  Task<void> run_prepare(const wire::Prepare& request, int16_t stream, Ran& ran);
  Task<void> run_role_statement(const RoleStatement& statement, std::string_view keyspace, int16_t stream, Ran& ran);
  void audit_change(const Plan& plan, const Outcome& outcome) const;
  const Principal* principal() const { return principal_ ? &*principal_ : nullptr; }
  Answer<PreparedPtr> find_prepared(BytesView id);
  Answer<std::vector<BatchEntry>> plan_batch(wire::Batch& batch);
  Answer<QueryOptions> options_for(const Plan& plan, wire::QueryParameters& parameters, int16_t stream, const Ran& ran);
  void deliver(Outcome&& outcome, int16_t stream, Ran& ran);
  /// send() and send_envelope() for a request that may be traced.
  void reply(wire::ResponseMessage message, int16_t stream, const Ran& ran, std::vector<std::string> warnings = {});
  void reply_rows(RowsResult&& rows, const Ran& ran);

  // Answers (connection.cc).
  void send(wire::ResponseMessage message, int16_t stream, wire::ResponseExtras extras = {});
  void send_error(wire::CqlErrorCode code, std::string text, int16_t stream);
  /// That a statement without rows is done.
  void send_done(int16_t stream);
  void send_envelope(Bytes envelope);
  Bytes frame(Bytes envelopes);

  CqlServer& server_;
  wire::FrameDecoder decoder_;
  LargeRequests::Claim arriving_{server_.options_.large_requests};
  wire::FrameEncoder encoder_;
  std::optional<wire::Version> version_;
  enum class State : uint8_t { starting, authenticating, logging_in, ready };
  State state_ = State::starting;
  bool parting_ = false;  // nothing more is taken; close_timer_ closes
  uint8_t events_ = 0;    // bits by EventType
  std::string keyspace_, driver_name_, driver_version_;
  uint64_t requests_taken_ = 0;
  std::optional<Principal> principal_;  // where logging in is required: from then on

  Bytes next_statement_;  // the id that was looked ahead for last

  uint32_t refused_ = 0;            // of what was read last, since the last pause
  bool latest_reads_ = false;       // the request that ended last was a SELECT
  size_t answer_bytes_ = 16 << 10;  // what a request is expected to answer, from the latest answers
  Timer close_timer_;               // of a client that has not logged in, or is dismissed
  Pipeline pipeline_;
};

}  // namespace asterism::cql
