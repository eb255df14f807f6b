#include "services/keys/simulation/zookeeper_workload.h"

#include <set>

#include "front/simulation/workload.h"
#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/client.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

namespace {

/// After the last fault, a step is tried so often, half a second apart.
constexpr size_t final_attempts_max = 60;

Request creation_of(BytesView path, CreateMode mode = CreateMode::persistent) {
  return {.op = Op::create, .path = path, .data = "", .acl = {open_to_all}, .create_mode = mode};
}

uint64_t sequence_in(BytesView name) { return std::stoull(Bytes(name.substr(name.size() - 10))); }

/// Two clients change /register by versioned writes, and watch it. One appends to /journal with a multi that also
/// raises the versions of /debit and /credit, and deletes old entries. Three take turns at a lock below /lock.
class ZnodeWorkload final : public simulation::Workload {
 public:
  ZnodeWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 58), timeout_(plan.between(4, 6) * 1s), pause_ms_max_(plan.between(50, 400)) {}

  std::string describe() const override { return fmt::format("znodes, with sessions of {} s", timeout_ / 1s); }

  Task<void> set_up() override {
    SessionClient client = new_client(0, timeout_);
    for (const char* path : {"/register", "/journal", "/debit", "/credit", "/lock"})
      (void)co_await insist(client, creation_of(path));
  }

  void start() override {
    for (size_t i = 0; i < 2; ++i) add_client(i, repeat(i, &ZnodeWorkload::change_register));
    add_client(2, repeat(2, &ZnodeWorkload::append_to_journal));
    for (size_t i = 0; i < 3; ++i) add_client(i, repeat(i, &ZnodeWorkload::use_lock));
  }

  /// Leaves a session with an ephemeral znode for the restart of all nodes.
  Task<void> change_late() override {
    survivor_ = std::make_unique<SessionClient>(cluster_.client_machine(0).network(), session_timeout_most);
    (void)co_await insist(*survivor_, creation_of("/survivor", CreateMode::ephemeral));
    survivor_renewed_ = cluster_.simulation().now();
  }

  Task<void> final_check() override {
    if (survivor_) co_await check_survivor();
    SessionClient client = new_client(0, timeout_);
    if (const auto read = co_await insist(client, {.op = Op::get_data, .path = "/register"}))
      check_register(read->body, latest_version_);
    co_await check_journal(client);
    for (size_t attempt = 0; !verdict_.failed(); ++attempt) {
      const auto listed = co_await insist(client, {.op = Op::get_children, .path = "/lock"});
      if (!listed || names_in(listed->body).empty()) break;
      if (attempt == final_attempts_max) verdict_.fail("the lock is held by a session whose client has gone");
      co_await sleep_for(500ms);
    }
    (void)co_await insist(client, {.op = Op::set_data, .path = "/register", .data = "last"});
  }

 private:
  using Reply = SessionClient::Reply;
  using Step = Task<Status> (ZnodeWorkload::*)(SessionClient&);
  struct Holder {
    int64_t session = 0;
    Instant until;  // its client would learn by then that it is disconnected
  };

  static std::vector<Bytes> names_in(BytesView body) {
    const auto views = JuteReader(body).take<std::vector<BytesView>>();
    return {views.begin(), views.end()};
  }
  SessionClient new_client(size_t number, Duration timeout) {
    return {cluster_.client_machine(number % cluster_.clients()).network(), timeout};
  }
  Task<void> pause() { co_await sleep_for(random_.between(1, pause_ms_max_) * 1ms); }
  Task<Status> reconnect(SessionClient& client) {
    return client.connect(cluster_.address(cluster_.some_node(random_), "zookeeper"));
  }
  /// Now and then the client moves its session to another node first.
  Task<Result<Reply>> call(SessionClient& client, Request request) {
    if (!client.is_connected() || random_.chance(0.05)) CO_TRY_STATUS(co_await reconnect(client));
    CO_TRY(Reply reply, co_await client.call(request));
    ++operations_;
    co_return reply;
  }
  /// For the times without faults. None after a failed verdict.
  Task<std::optional<Reply>> insist(SessionClient& client, Request request) {
    for (size_t attempt = 0; attempt < final_attempts_max; ++attempt) {
      if (Result<Reply> reply = co_await call(client, request)) co_return std::move(*reply);
      co_await sleep_for(500ms);
    }
    verdict_.fail(fmt::format("a request for {} gets no answer although there are no faults", request.path));
    co_return std::nullopt;
  }
  Task<void> repeat(size_t number, Step step) {
    SessionClient client = new_client(number, timeout_);
    while (goes_on()) {
      (void)co_await (this->*step)(client);
      co_await pause();
    }
  }

  /// `least`: the version that was known before the read began. Returns the version.
  int32_t check_register(BytesView body, int32_t least) {
    JuteReader in(body);
    const auto value = in.take<BytesView>();
    const int32_t version = in.take<Stat>().version;
    if (version < least) verdict_.fail(fmt::format("the register has version {} after version {}", version, least));
    note_register(version, value);
    return version;
  }
  void note_register(int32_t version, BytesView value) {
    const Bytes& known = register_values_.try_emplace(version, value).first->second;
    if (known != value) verdict_.fail(fmt::format("version {} of the register is {} and {}", version, known, value));
    latest_version_ = std::max(latest_version_, version);
  }
  Task<Status> change_register(SessionClient& client) {
    const int32_t least = latest_version_;
    CO_TRY(const Reply read, co_await call(client, {.op = Op::get_data, .path = "/register", .watch = true}));
    const int32_t version = check_register(read.body, least);
    co_await pause();
    const Bytes value = std::to_string(++values_written_);
    const Request write{.op = Op::set_data, .path = "/register", .data = value, .version = version};
    CO_TRY(const Reply written, co_await call(client, write));
    if (written.code == Code::ok) note_register(version + 1, value);
    // The register has changed, by this write or by the one that made it fail.
    if (client.is_watching()) verdict_.fail("a client learns of a change of the register before its watch fires");
    co_return Status();
  }

  /// Both accounts have the version that is the number of the journal's next entry.
  int32_t check_accounts(BytesView body) {
    JuteReader in(body);
    const auto next_version = [&in] {
      in.take<MultiHeader>();
      in.take<BytesView>();
      return in.take<Stat>().version;
    };
    const int32_t debit = next_version();
    const int32_t credit = next_version();
    if (debit != credit) verdict_.fail(fmt::format("a multi is half done: the versions are {} and {}", debit, credit));
    if (debit < appended_) verdict_.fail(fmt::format("{} multis are left of {} acknowledged", debit, appended_));
    return debit;
  }
  static Request read_of_accounts() {
    return {.op = Op::multi_read,
            .parts = {{.op = Op::get_data, .path = "/debit"}, {.op = Op::get_data, .path = "/credit"}}};
  }
  Task<Status> append_to_journal(SessionClient& client) {
    CO_TRY(const Reply read, co_await call(client, read_of_accounts()));
    const int32_t version = check_accounts(read.body);
    const bool must_fail = random_.chance(0.2);
    const Request multi{.op = Op::multi,
                        .parts = {creation_of("/journal/entry-", CreateMode::sequential),
                                  {.op = Op::set_data, .path = "/debit", .version = version},
                                  {.op = Op::set_data, .path = "/credit", .version = version + (must_fail ? 5 : 0)}}};
    CO_TRY(const Reply written, co_await call(client, multi));
    JuteReader in(written.body);
    if (in.take<MultiHeader>().op == Op::error) co_return Status();
    const Bytes path(in.take<BytesView>());
    if (must_fail || std::cmp_not_equal(sequence_in(path), version))
      verdict_.fail(fmt::format("the multi at version {} creates {}", version, path));
    appended_ = version + 1;
    entries_.insert(path);
    if (random_.chance(0.5)) co_return Status();
    const Bytes oldest = entries_.extract(entries_.begin()).value();
    CO_TRY(const Reply removed, co_await call(client, {.op = Op::remove, .path = oldest}));
    if (removed.code != Code::ok) verdict_.fail(fmt::format("the acknowledged {} is lost", oldest));
    deleted_entries_.insert(oldest);
    co_return Status();
  }
  Task<void> check_journal(SessionClient& client) {
    if (const auto read = co_await insist(client, read_of_accounts())) check_accounts(read->body);
    const auto listed = co_await insist(client, {.op = Op::get_children, .path = "/journal"});
    if (!listed) co_return;
    std::set<Bytes> missing = entries_;
    for (const Bytes& name : names_in(listed->body)) {
      missing.erase("/journal/" + name);
      if (deleted_entries_.contains("/journal/" + name)) verdict_.fail(fmt::format("the deleted {} is back", name));
    }
    if (!missing.empty()) verdict_.fail(fmt::format("the acknowledged {} is lost", *missing.begin()));
  }

  /// ZooKeeper's recipe. The session's id in the name finds a znode whose creation got no answer.
  Task<Status> use_lock(SessionClient& client) {
    if (!client.is_connected()) CO_TRY_STATUS(co_await reconnect(client));
    const Bytes prefix = fmt::format("{:x}-", client.session());
    const Instant asked = cluster_.simulation().now();
    CO_TRY(const Reply listed, co_await call(client, {.op = Op::get_children, .path = "/lock"}));
    std::vector<Bytes> names = names_in(listed.body);
    std::ranges::sort(names, {}, sequence_in);
    const auto own = std::ranges::find_if(names, [&](const Bytes& name) { return name.starts_with(prefix); });
    if (own == names.begin() && own != names.end()) co_return co_await hold_lock(client, "/lock/" + *own, asked);
    if (own != names.end()) co_return co_await await_deletion(client, "/lock/" + *std::prev(own));
    const Bytes path = "/lock/" + prefix;
    CO_TRY_STATUS(co_await call(client, creation_of(path, CreateMode::ephemeral_sequential)));
    co_return Status();
  }
  Task<Status> await_deletion(SessionClient& client, Bytes path) {
    CO_TRY(const Reply watched, co_await call(client, {.op = Op::get_data, .path = path, .watch = true}));
    while (watched.code == Code::ok && client.is_watching() && goes_on()) {
      co_await pause();
      CO_TRY(const Reply found, co_await call(client, {.op = Op::exists, .path = path}));
      if (found.code == Code::no_node && client.is_watching())
        verdict_.fail("a client sees the lock's release before its watch fires");
    }
    co_return Status();
  }
  /// `asked`: when the request was sent that found the lock to be the client's.
  Task<Status> hold_lock(SessionClient& client, Bytes path, Instant asked) {
    const int64_t session = client.session();
    const Instant release_at = asked + (random_.chance(0.15) ? timeout_ * 3 / 2 : 200ms);
    while (true) {
      const Instant now = cluster_.simulation().now();
      const Instant until = asked + timeout_ * 2 / 3;
      if (now >= until) co_return Status();  // the answer is too old to rely on
      if (holder_.session != session && now < holder_.until)
        verdict_.fail(fmt::format("the sessions {:x} and {:x} both hold the lock", holder_.session, session));
      holder_ = {.session = session, .until = until};
      if (now >= release_at || !goes_on()) break;
      co_await pause();
      asked = cluster_.simulation().now();
      CO_TRY_STATUS(co_await call(client, {.op = Op::ping}));
    }
    if (random_.chance(0.1)) {
      client.abandon();
      co_return Status();
    }
    holder_ = {};
    CO_TRY_STATUS(co_await call(client, {.op = Op::remove, .path = path}));
    co_return Status();
  }

  Task<void> check_survivor() {
    const int64_t session = survivor_->session();
    const auto found = co_await insist(*survivor_, {.op = Op::exists, .path = "/survivor"});
    const bool may_have_expired = cluster_.simulation().now() - survivor_renewed_ > session_timeout_most * 2 / 3;
    if (found && !may_have_expired && (found->code != Code::ok || survivor_->session() != session))
      verdict_.fail("a session does not survive the restart of all nodes");
    survivor_.reset();
  }

  const Duration timeout_;
  const int64_t pause_ms_max_;
  std::map<int32_t, Bytes> register_values_;  // by version
  int32_t latest_version_ = 0;
  uint64_t values_written_ = 0;
  int32_t appended_ = 0;
  std::set<Bytes> entries_, deleted_entries_;  // one whose deletion got no answer is in neither
  Holder holder_;
  std::unique_ptr<SessionClient> survivor_;
  Instant survivor_renewed_;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                    Random& plan) {
  return std::make_unique<ZnodeWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::keys::zookeeper
