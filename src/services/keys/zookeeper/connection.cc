#include "services/keys/zookeeper/connection.h"

#include "engine/runtime/timeout.h"
#include "front/access/over_limit.h"
#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "front/service/secret_random.h"
#include "services/keys/zookeeper/defects.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/login.h"
#include "services/keys/zookeeper/words.h"

namespace asterism::keys::zookeeper {

namespace {

constexpr size_t handshake_bytes_max = 1024;
/// One such request is decoded in a turn of the loop.
constexpr size_t large_request_bytes = 64 << 10;
/// Writes and local requests do not renew a session. The connection renews it with them, at most so often.
constexpr Duration renew_after = 250ms;
/// For a client to take the last replies.
constexpr Duration farewell_limit = 2s;
constexpr int32_t ping_reply_xid = -2;
/// While requests are delayed. Clients give a connection up after a quarter of the timeout at the earliest.
constexpr int ping_replies_per_timeout = 8;

std::unexpected<Error> connection_ends(std::string_view why) { return fail(ErrorCode::closed, "{}", why); }

bool ends_connection(Code code) {
  return code == Code::session_expired || code == Code::session_moved || code == Code::connection_loss;
}

Task<Result<BytesView>> receive_frame(ClientInput& input, size_t bytes_max) {
  while (true) {
    CO_TRY(const std::optional<BytesView> frame, first_frame(input.rest(), bytes_max));
    if (frame) co_return *frame;
    CO_TRY_STATUS(co_await input.receive());
  }
}

/// Serves requests in runs: consecutive writes go to the log together, consecutive reads to one round. A run begins
/// when the one before is answered, which keeps the client's order.
class Connection final : Rounds::Client {
 public:
  Connection(Server& server, Pipeline& pipeline, ClientInput& input)
      : server_(server),
        pipeline_(pipeline),
        input_(input),
        from_(pipeline.stream().remote_address()),
        login_(server.context, from_),
        number_(server.rounds.join(*this)) {}
  ~Connection() {
    server_.rounds.leave(number_);
    server_.outstanding -= arrived_.size();
  }

  Task<void> run() {
    Status serving = co_await with_timeout(handshake_limit, shake_hands());
    while (serving) serving = co_await with_deadline(lease_end(), serve_run());
    // What is unsent could make the client believe for longer that its session lives.
    if (!serving && serving.error().code == ErrorCode::timeout) pipeline_.close();
    co_await server_.rounds.leave_in_slices(number_);
  }

 private:
  struct Arrived {
    BytesView frame;
    Request request;
    bool is_counted = false;  // against the role's requests_per_second
  };

  Instant now() const { return server_.context.executor.now(); }
  /// The session cannot expire for a third of its timeout after this.
  Instant lease_end() const { return renewed_ + timeout_ * 2 / 3; }

  Task<Status> shake_hands() {
    CO_TRY(const BytesView frame, co_await receive_frame(input_, handshake_bytes_max));
    input_.take(frame_length_bytes + frame.size());
    CO_TRY(const Handshake wanted, Handshake::decode_request(frame));
    CO_TRY(const proto::Outcome outcome, co_await attach(wanted));
    const Bytes no_password(session_password_bytes, '\0');
    Handshake answer{.password = no_password, .has_read_only_flag = wanted.has_read_only_flag};
    if (Code{outcome.code()} == Code::session_expired) JuteWriter(pipeline_.output()).field(answer.encode_answer());
    if (Code{outcome.code()} != Code::ok) co_return connection_ends("the session was refused");

    session_ = outcome.session_id();
    attachment_ = outcome.session().attachment();
    timeout_ = outcome.session().timeout_ms() * 1ms;
    CO_TRY_STATUS(co_await ask(0));
    answer.timeout_ms = static_cast<int32_t>(timeout_ / 1ms);
    answer.session = session_;
    answer.password = outcome.session().password();
    JuteWriter(pipeline_.output()).field(answer.encode_answer());
    pipeline_.flush();
    co_return Status();
  }

  Task<Result<proto::Outcome>> attach(const Handshake& wanted) {
    const Duration timeout = std::clamp<Duration>(wanted.timeout_ms * 1ms, session_timeout_least, session_timeout_most);
    const Instant deadline = now() + timeout * 2 / 3;
    proto::Command command;
    proto::Command::Attach& order = *command.mutable_attach();
    order.set_session(wanted.session);
    order.set_password(Bytes(wanted.password));
    order.set_timeout_ms(static_cast<uint32_t>(timeout / 1ms));
    order.set_seen_zxid(wanted.seen_zxid);
    if (wanted.session == 0) {
      order.set_password(SecretRandom(server_.context).bytes(session_password_bytes));
    }
    co_return co_await server_.group.propose(command, deadline);
  }

  Task<Status> serve_run() {
    while (pipeline_.full()) co_await pipeline_.progress();
    if (arrived_.empty()) CO_TRY_STATUS(co_await receive_requests());
    if (pipeline_.closed()) co_return connection_ends("the client was dropped");
    const Op op = arrived_.front().request.op;
    if (class_of(op) == OpClass::unknown) {
      reply(Code::unimplemented);
      co_return connection_ends("an unknown operation");
    }
    if (!is_within_limit(arrived_.front())) co_return co_await throttle();
    if (class_of(op) == OpClass::local || !login_.may_send(op)) co_return co_await serve_locally();
    if (class_of(op) == OpClass::read) co_return co_await ask(run_length());
    co_return co_await serve_writes(run_length());
  }

  /// One at least. The views of the earlier ones end here.
  Task<Status> receive_requests() {
    CO_TRY(BytesView frame, co_await receive_frame(input_, request_bytes_max));
    arrived_at_ = now();
    if (frame.size() >= large_request_bytes) co_await long_turn();
    while (arrived_.size() < round_reads_max) {
      Result<Request> request = Request::decode(frame);
      // The requests before a malformed one are served first.
      if (!request) co_return arrived_.empty() ? Status(fail(request.error())) : Status();
      input_.take(frame_length_bytes + frame.size());
      arrived_.push_back({.frame = frame, .request = std::move(*request)});
      ++server_.requests;
      ++server_.outstanding;
      ++requests_;
      const auto next = first_frame(input_.rest(), request_bytes_max);
      if (!next || !*next) break;
      frame = **next;
    }
    co_return Status();
  }

  bool is_within_limit(Arrived& arrived) {
    const std::optional<Principal>& role = login_.role();
    const Op op = arrived.request.op;
    if (!role || arrived.is_counted || op == Op::ping || op == Op::close_session) return true;
    arrived.is_counted = server_.limits.take(role->role(), now());
    return arrived.is_counted;
  }

  /// Waits a moment. The client's pings are unread behind the delayed requests, so it renews the session and answers a
  /// ping in advance.
  Task<Status> throttle() {
    if (now() >= next_ping_reply_) {
      CO_TRY_STATUS(co_await ask(0));
      append_reply(pipeline_.output(), {.xid = ping_reply_xid, .zxid = zxid_}, {});
      pipeline_.flush();
      next_ping_reply_ = now() + timeout_ / ping_replies_per_timeout;
    }
    co_await sleep_for(request_limit_poll);
    co_return Status();
  }

  /// The first requests, as far as they are permitted, within the role's limit and of one class.
  size_t run_length() {
    const OpClass first = class_of(arrived_.front().request.op);
    size_t length = 0;
    for (Arrived& each : arrived_) {
      if (class_of(each.request.op) != first || !login_.may_send(each.request.op) || !is_within_limit(each)) break;
      ++length;
      if (each.request.op == Op::close_session) break;
    }
    return length;
  }

  void name_caller(proto::Caller& caller) {
    caller.set_session(session_);
    caller.set_attachment(attachment_);
    *caller.mutable_identities() = login_.identities();
  }

  Task<Status> serve_writes(size_t count) {
    const bool closes = arrived_[count - 1].request.op == Op::close_session;
    std::vector<Task<Result<proto::Outcome>>> proposals;
    proto::Command command;
    name_caller(*command.mutable_write()->mutable_caller());
    for (size_t i = 0; i < count; ++i) {
      command.mutable_write()->set_number(writes_++);
      command.mutable_write()->mutable_request()->assign(arrived_[i].frame);
      proposals.push_back(server_.group.propose(command, lease_end()));
    }
    std::vector<proto::Outcome> outcomes;
    for (auto& proposal : proposals) {
      CO_TRY(proto::Outcome outcome, co_await std::move(proposal));
      outcomes.push_back(std::move(outcome));
    }
    // A round brings the events that must precede the replies.
    const bool awaits_events =
        server_.rounds.watches().has_any(number_) && !server_.context.defects.has(defect::reply_before_event);
    const bool has_session = !closes && !ends_connection(Code{outcomes.back().code()});
    if (has_session && (awaits_events || now() - renewed_ >= renew_after)) CO_TRY_STATUS(co_await ask(0));
    for (const proto::Outcome& outcome : outcomes) {
      const Code code{outcome.code()};
      if (code == Code::connection_loss) co_return connection_ends("an earlier write was lost");
      // After a reconnect, a client asks for the events behind the last zxid that it was told.
      if (has_session || !awaits_events) zxid_ = std::max(zxid_, outcome.zxid());
      if (arrived_.front().request.op == Op::set_acl) audit_acl(arrived_.front().request.path, code);
      reply(code, outcome.body());
      if (ends_connection(code)) break;
    }
    co_return has_session ? Status() : connection_ends("the session has ended or moved");
  }

  void audit_acl(BytesView path, Code code) const {
    const Status outcome = code == Code::ok
                               ? Status()
                               : fail(ErrorCode::invalid_argument, "ZooKeeper's error {}", std::to_underlying(code));
    server_.context.audit.change(role_name(login_.role()), from_, fmt::format("SET ACL OF ZNODE {}", path), outcome);
  }

  /// Renews the session, and has the leader answer one at least of the first `count` requests.
  Task<Status> ask(size_t count) {
    proto::Reads reads;
    name_caller(*reads.mutable_caller());
    for (size_t i = 0; i < count; ++i) reads.add_requests()->assign(arrived_[i].frame);
    asked_ = count;
    server_.rounds.ask(number_, std::move(reads));
    while (!round_outcome_) co_await answered_.wait();
    co_return *std::exchange(round_outcome_, std::nullopt);
  }

  void take_replies(const proto::Replies& replies, int64_t zxid, Instant asked) override {
    round_outcome_ = deliver(replies, zxid, asked);
    answered_.wake_all();
  }

  Status deliver(const proto::Replies& replies, int64_t zxid, Instant asked) {
    if (const Code code{replies.session_code()}; code != Code::ok) {
      if (asked_ > 0 && code != Code::connection_loss) reply(code);
      return connection_ends("the session has ended or moved");
    }
    renewed_ = asked;
    if (now() >= lease_end()) return fail(ErrorCode::timeout, "the leader's answer is too old");
    if (std::cmp_greater(replies.replies_size(), asked_)) return fail(ErrorCode::corrupt, "too many replies");
    for (const proto::Reply& each : replies.replies()) {
      for (const proto::Change& missed : each.missed()) take_event(missed);
      const Code code{each.code()};
      const Op op = arrived_.front().request.op;
      const bool restores_watches = op == Op::set_watches || op == Op::set_watches2;
      // Clients ignore an error of setWatches, and would wait for their events for ever.
      if (code != Code::ok && restores_watches) return connection_ends("there is no room for the client's watches");
      // A client may send its watches in many requests. If it reconnects between them, it needs its old zxid.
      if (!restores_watches) zxid_ = zxid;
      reply(code, each.body());
    }
    return {};
  }

  /// The first request, which is local or not permitted.
  Task<Status> serve_locally() {
    if (now() - renewed_ >= renew_after) CO_TRY_STATUS(co_await ask(0));
    const Request& request = arrived_.front().request;
    if (request.op == Op::auth) {
      const Status added = co_await login_.add(request.scheme, request.data.value_or(""));
      // Clients give up for good at auth_failed, but try again after a lost connection.
      if (added || added.error().code != ErrorCode::overloaded) reply(added ? Code::ok : Code::auth_failed);
      co_return added;
    }
    if (class_of(request.op) != OpClass::local)
      reply(Code::no_auth);
    else if (request.op == Op::who_am_i)
      reply(Code::ok, login_.describe());
    else
      reply(check_or_remove_watches(request));
    co_return Status();
  }

  Code check_or_remove_watches(const Request& request) {
    Watches& watches = server_.rounds.watches();
    if (!watches.has(number_, request.watcher_type, request.path)) return Code::no_watcher;
    if (request.op == Op::remove_watches) watches.remove(number_, request.watcher_type, request.path);
    return Code::ok;
  }

  /// Answers the first request.
  void reply(Code code, BytesView body = {}) {
    ASSERT(!arrived_.empty());
    const Request& request = arrived_.front().request;
    append_reply(pipeline_.output(), {.xid = request.xid, .zxid = zxid_, .code = code}, body);
    pipeline_.flush();
    const bool has_failed = code != Code::ok && !(request.op == Op::exists && code == Code::no_node);
    if (request.op != Op::ping) server_.context.traffic.count(now() - arrived_at_, has_failed);
    server_.context.executor.meter().note_request("ZooKeeper request", now() - arrived_at_);
    ++server_.replies;
    --server_.outstanding;
    arrived_.pop_front();
  }

  void take_event(const proto::Change& change) override {
    if (!login_.may_read(change.acl())) return;
    const WatchEvent event{.type = EventType{change.type()}, .path = change.path()};
    append_reply(pipeline_.output(), {.xid = event_xid, .zxid = change.zxid()}, to_jute(event));
    pipeline_.flush();
    ++server_.events;
  }

  void drop() override { pipeline_.close(); }

  std::string describe() const override {
    return fmt::format(" /{}[1](queued={},recved={},sent={},sid=0x{:x},to={},lzxid=0x{:x})\n", from_.to_string(),
                       arrived_.size(), requests_, requests_ - arrived_.size(), session_, timeout_ / 1ms, zxid_);
  }

  Server& server_;
  Pipeline& pipeline_;
  ClientInput& input_;
  const Address from_;
  Login login_;
  const Watches::Watcher number_;

  int64_t session_ = 0, attachment_ = 0;
  Duration timeout_{0};
  Instant renewed_;      // when the round that renewed the session last was sent
  uint64_t writes_ = 0;  // that were proposed
  int64_t zxid_ = 0;     // for replies; the client has got all its events up to here

  std::deque<Arrived> arrived_;  // unanswered requests, which point into input_
  Instant arrived_at_;
  Instant next_ping_reply_;  // of throttle()
  uint64_t requests_ = 0;
  size_t asked_ = 0;  // requests in the round that is in flight
  std::optional<Status> round_outcome_;
  WaitQueue answered_;
};

}  // namespace

Task<void> serve_connection(Server& server, std::unique_ptr<Stream> stream) {
  Pipeline pipeline(server.context.executor, std::move(stream),
                    {.in_order = false,
                     .backlog_bytes_max = backlog_bytes_wanted,
                     .backlog_bytes_hard_max = backlog_bytes_max,
                     .spare_buffers = &server.spare_buffers});
  ClientInput input(pipeline.stream());
  if (!co_await with_timeout(handshake_limit, input.receive_at_least(frame_length_bytes))) co_return;
  const BytesView start = input.rest().substr(0, frame_length_bytes);
  if (is_word(start)) {
    const std::string text = co_await answer_word(server, start);
    pipeline.output() += text;
  } else {
    Connection connection(server, pipeline, input);
    co_await connection.run();
  }
  (void)co_await with_timeout(farewell_limit, as_result(pipeline.finish()));
}

}  // namespace asterism::keys::zookeeper
