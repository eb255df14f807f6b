#include "services/databases/proxy/sessions.h"

#include "engine/runtime/timeout.h"

namespace asterism::databases {

namespace {

class ServerEnd final : public Tunnels::End {
 public:
  ServerEnd(Tunnels& tunnels, NodeId peer, std::unique_ptr<Stream> stream, std::shared_ptr<ServerRun> run,
            const proto::Login& login)
      : End(tunnels, login.tunnel(), peer, std::move(stream)),
        run_(std::move(run)),
        is_on_standby_(login.wants_standby()) {
    if (is_on_standby_ && login.has_max_lag_ms()) max_lag_ = login.max_lag_ms() * 1ms;
    ++run_->sessions;
  }
  ~ServerEnd() override { --run_->sessions; }

 private:
  Task<Status> before_sending() override { return is_on_standby_ ? check_standby() : run_->primary.admit_answers(); }

  Task<Status> before_writing(BytesView) override {
    if (max_lag_) CO_TRY_STATUS(co_await run_->standby.catch_up(*max_lag_));
    if (is_on_standby_) co_return co_await check_standby();
    co_return Status();
  }

  Task<Status> check_standby() {
    if (run_->role != Report::STANDBY) co_return fail(ErrorCode::closed, "the standby was promoted");
    co_return Status();
  }

  const std::shared_ptr<ServerRun> run_;
  const bool is_on_standby_;
  std::optional<Duration> max_lag_;
};

Task<void> run_server_end(std::shared_ptr<ServerEnd> end) { co_await end->run({}); }

}  // namespace

Sessions::Sessions(const ServiceContext& context, ServerKeeper& keeper, Tunnels& tunnels)
    : keeper_(keeper), tunnels_(tunnels), tasks_(context.executor) {
  context.member.rpc.handle(method::open_session, [this](RpcRequest call) { return open(std::move(call)); });
  context.member.rpc.handle(method::cancel, [this](RpcRequest call) -> Task<Result<Bytes>> {
    co_return co_await with_deadline(call.deadline, cancel(std::move(call.payload)));
  });
}

Task<Result<Bytes>> Sessions::open(RpcRequest call) {
  proto::Login login;
  if (!login.ParseFromString(call.payload)) co_return fail(ErrorCode::invalid_argument, "a malformed login");
  CO_TRY(const auto run, keeper_.serving_as(login.wants_standby() ? Report::STANDBY : Report::PRIMARY));
  if (login.wants_standby() && login.has_max_lag_ms())
    CO_TRY_STATUS(co_await run->standby.catch_up(login.max_lag_ms() * 1ms));
  CO_TRY_STATUS(co_await with_deadline(call.deadline, run->catalog.prepare(login)));
  CO_TRY(auto stream, co_await run->server.connect());
  CO_TRY_STATUS(co_await write_all(*stream, login.start_packet()));
  tasks_.spawn(run_server_end(std::make_shared<ServerEnd>(tunnels_, call.from, std::move(stream), run, login)));
  co_return Bytes();
}

/// The server checks the key, and closes the connection when it has signalled the session.
Task<Result<Bytes>> Sessions::cancel(Bytes packet) {
  const Semaphore::Permit turn = co_await cancelling_.acquire();
  CO_TRY(const auto run, keeper_.serving_as(keeper_.report().role()));
  if (run->sessions == 0) co_return Bytes();
  CO_TRY(const auto stream, co_await run->server.connect());
  CO_TRY_STATUS(co_await write_all(*stream, std::move(packet)));
  co_return co_await read_some(*stream, 1);
}

}  // namespace asterism::databases
