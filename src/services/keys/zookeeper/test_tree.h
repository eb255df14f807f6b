// A tree in memory with its timers and clients, for tests and the fuzzer. Any error of the tree ends the process.
#pragma once

#include <algorithm>

#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/tree.h"

namespace asterism::keys::zookeeper {

class TestTree {
 public:
  struct Client {
    proto::Caller caller{};
    uint64_t writes = 0;
  };

  TestTree() { restart(); }

  void restart() {
    const auto set_timer = [this](BytesView path, std::optional<int64_t> at_ms) -> Status {
      timers.erase(Bytes(path));
      if (at_ms) timers.emplace(path, *at_ms);
      return {};
    };
    state.emplace(map, set_timer, Defects());
    state->load().value();
  }
  proto::Outcome take(const proto::Command& command) { return state->take(command, now_ms).value(); }
  /// Runs the timers that become due.
  void pass(int64_t ms) {
    now_ms += ms;
    const auto is_due = [this](const auto& timer) { return timer.second <= now_ms; };
    for (auto due = std::ranges::find_if(timers, is_due); due != timers.end();
         due = std::ranges::find_if(timers, is_due)) {
      proto::Command command;
      command.set_reap(timers.extract(due).key());
      take(command);
    }
  }

  proto::Outcome attach(int64_t session, BytesView password, int64_t seen_zxid = 0) {
    proto::Command command;
    command.mutable_attach()->set_session(session);
    command.mutable_attach()->set_password(Bytes(password));
    command.mutable_attach()->set_timeout_ms(4000);
    command.mutable_attach()->set_seen_zxid(seen_zxid);
    return take(command);
  }
  /// A connection with a new session, or with one that it takes from another.
  Client open(int64_t session = 0) {
    const proto::Outcome outcome = attach(session, "secret");
    Client client;
    client.caller.set_session(outcome.session_id());
    client.caller.set_attachment(outcome.session().attachment());
    return client;
  }
  proto::Outcome write(Client& client, const Request& request) {
    proto::Command command;
    *command.mutable_write()->mutable_caller() = client.caller;
    command.mutable_write()->set_number(client.writes++);
    command.mutable_write()->set_request(request.encode());
    return take(command);
  }
  static Request creation(BytesView path, CreateMode mode = CreateMode::persistent) {
    return {.op = Op::create, .path = path, .data = "", .acl = {open_to_all}, .create_mode = mode};
  }
  Code create(Client& client, BytesView path, CreateMode mode = CreateMode::persistent) {
    return Code{write(client, creation(path, mode)).code()};
  }

  proto::Answer ask(const proto::Question& question) const {
    return state->answer(question, [](int64_t) { return true; }).value().value();
  }
  proto::Replies read_all(const Client& client, const std::vector<Request>& requests) const {
    proto::Question question;
    proto::Reads& reads = *question.add_reads();
    *reads.mutable_caller() = client.caller;
    for (const Request& request : requests) reads.add_requests(request.encode());
    return ask(question).replies(0);
  }
  proto::Reply read(const Client& client, const Request& request) const {
    return read_all(client, {request}).replies().at(0);
  }

  InMemoryMap map;
  std::map<Bytes, int64_t> timers;
  int64_t now_ms = 1'000'000;
  std::optional<Tree> state;
};

}  // namespace asterism::keys::zookeeper
