#include "services/content/repository/pin_requests.h"

#include "engine/runtime/timeout.h"

namespace asterism::content {
namespace {

constexpr size_t attempts_at_once = 8;
constexpr uint32_t open_requests_at_once = 1000;

/// It stands among the roles that own a pin, so that the pin stays while any request or role wants it.
std::string pin_owner_of(const proto::PinRequest& request) { return "request " + to_hex(request.id()); }

}  // namespace

PinRequests::PinRequests(Repository& repository) : repository_(repository), tasks_(repository.context.executor) {
  tasks_.spawn(run());
}

Task<Result<proto::PinRequest>> PinRequests::add(proto::PinRequest request, std::optional<proto::PinRequest> replaced) {
  CO_TRY(const Cid cid, Cid::decode(request.cid()));
  CO_TRY_STATUS(make_pin({}, {.cid = cid, .name = request.name()}));
  request.set_created_us(repository_.context.clock.wall_now().us);
  ByteWriter id(*request.mutable_id());
  id.u64_be(static_cast<uint64_t>(request.created_us()));
  id.u64_be(repository_.context.random.next());
  proto::Update update;
  *update.mutable_request() = request;
  CO_TRY_STATUS(co_await change(std::move(update), std::move(replaced)));
  wake();
  co_return request;
}

Task<Status> PinRequests::remove(proto::PinRequest request) { return change({}, std::move(request)); }

Task<Status> PinRequests::change(proto::Update update, std::optional<proto::PinRequest> removed) {
  if (removed) {
    update.set_removes_request(removed->id());
    proto::Unpin& unpin = *update.add_unpins();
    unpin.set_cid(removed->cid());
    unpin.set_owner(pin_owner_of(*removed));
    unpin.set_may_be_absent(true);
  }
  BlockWriter writer(repository_.store);
  CO_TRY(const proto::Outcome outcome, co_await writer.finish(std::move(update)));
  if (outcome.is_conflict()) co_return fail(ErrorCode::not_found, "there is no such request");
  co_return Status();
}

void PinRequests::wake() {
  is_woken_ = true;
  wakeup_.wake_all();
}

Task<void> PinRequests::run() {
  for (bool is_working = false;;) {
    if (!is_woken_) (void)co_await with_timeout(is_working ? Duration(1s) : Duration(1min), woken(wakeup_));
    if (std::exchange(is_woken_, false) || is_working || repository_.store.group().is_leader())
      is_working = (co_await begin_due_attempts()).value_or(true);
  }
}

Task<Result<bool>> PinRequests::begin_due_attempts() {
  bool is_any_open = false;
  for (Bytes from; running_ < attempts_at_once;) {
    CO_TRY(const Pairs open, co_await repository_.store.list(KeyKind::open_request, from, open_requests_at_once));
    for (const auto& [id, nothing] : open) {
      is_any_open = true;
      if (running_ == attempts_at_once) break;
      Instant& next = next_attempts_.try_emplace(id, Instant{0}).first->second;
      if (next > repository_.context.executor.now()) continue;
      next = Instant::never();
      ++running_;
      tasks_.spawn(attempt(id));
    }
    if (open.size() < open_requests_at_once) break;
    from = open.back().first + '\0';
  }
  if (!is_any_open && running_ == 0) next_attempts_.clear();
  co_return is_any_open || running_ > 0;
}

Task<void> PinRequests::attempt(Bytes id) {
  proto::PinRequest request;
  const Result<bool> exists = co_await repository_.store.read(key_of(KeyKind::request, id), request);
  Status done = exists ? Status() : fail(exists.error());
  if (exists.value_or(false) && !request.is_pinned()) done = co_await fulfil(request);
  const Duration age = std::chrono::microseconds(repository_.context.clock.wall_now().us - ByteReader(id).u64_be());
  if (done)
    next_attempts_.erase(id);
  else
    next_attempts_[id] = repository_.context.executor.now() + std::clamp<Duration>(age / 4, 1s, 1min);
  --running_;
  wake();
}

/// An error leaves the request open.
Task<Status> PinRequests::fulfil(proto::PinRequest request) {
  CO_TRY(const Cid cid, Cid::decode(request.cid()));
  proto::Update update;
  update.set_removes_request(request.id());
  *update.mutable_request() = request;
  update.mutable_request()->set_is_pinned(true);
  CO_TRY(*update.add_pins(), make_pin({}, {.cid = cid, .name = request.name()}));
  update.mutable_pins(0)->set_owners(0, pin_owner_of(request));
  RequestBlocks blocks(repository_, Reach::peers);
  const Result<bool> pinned = co_await blocks.finish_with(std::move(update));
  if (pinned) co_return Status();  // or the client has removed the request
  const ErrorCode why = pinned.error().code;
  const bool is_late = repository_.context.clock.wall_now().us - request.created_us() > search_limit / 1us;
  const bool is_hopeless = why == ErrorCode::unsupported || why == ErrorCode::corrupt || why == ErrorCode::too_large;
  if (!is_hopeless && !(is_late && why == ErrorCode::not_found)) co_return fail(pinned.error());
  proto::Update failure;
  *failure.mutable_request() = request;
  failure.mutable_request()->set_failure(pinned.error().message);
  co_return co_await change(std::move(failure), request);
}

}  // namespace asterism::content
