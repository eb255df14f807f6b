// The commands of an Actor, in Redis's protocol.
#include "services/keys/simulation/simulated_client.h"
#include "simulator/stories/actor.h"

namespace asterism::simulation {

static Task<Reply> ask_keys(keys::simulated::Session& session, keys::simulated::Words command) {
  using Type = keys::resp::Value::Type;
  const Result<keys::resp::Value> value = co_await session.call(std::move(command));
  if (!value) co_return Reply{.text = value.error().message};
  Reply reply{.ok = true, .text = value->text, .server = session.server()};
  if (value->type == Type::null) reply.text = "nil";
  if (value->type == Type::integer) reply.text = std::to_string(value->number);
  co_return reply;
}

PendingReply Actor::send_command(keys::simulated::Words command, std::string_view port) {
  if (keys_ == nullptr) {
    auto session =
        std::make_shared<keys::simulated::Session>(network(), [to = address(port)] { return to; }, actor_patience);
    keys_ = session.get();
    stage_.cluster().client(client_).keep(std::move(session));
  }
  return start(ask_keys(*keys_, std::move(command)));
}

}  // namespace asterism::simulation
