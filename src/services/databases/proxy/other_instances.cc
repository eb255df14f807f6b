#include "services/databases/proxy/other_instances.h"

#include "services/databases/proxy/sessions.h"
#include "services/databases/proxy/socket_pair.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

namespace {

constexpr Duration other_search_limit = 5s, other_login_patience = 60s, other_login_retry = 100ms;
constexpr size_t diverted_statements_max = 64, other_message_bytes_max = 64 << 10;

Bytes encode_refusal(const Error& error) {
  const bool is_final = error.code == ErrorCode::invalid_argument;
  Bytes bytes;
  {
    wire::MessageWriter out(bytes, wire::backend::error);
    out.text("SERROR");
    out.text("VERROR");
    out.text(is_final ? "C42501" : "C55000");  // insufficient_privilege, object_not_in_prerequisite_state
    out.text("Mthe database belongs to another instance: " + error.message);
    out.u8(0);
  }
  return bytes;
}

Task<void> relay_until_end(Sessions& sessions, Sessions::Client client, NodeId node, std::shared_ptr<Status> relayed) {
  *relayed = co_await sessions.relay(client, node);
  client.stream->close();
}

}  // namespace

std::unique_ptr<OtherInstances> OtherInstances::for_session(const ServiceContext& context, Groups& groups,
                                                            Sessions& sessions, const proto::Login& login,
                                                            const std::optional<Principal>& role) {
  if (groups.fetched_directory()->instances_size() == 0 || login.is_of_node() || login.wants_standby()) return nullptr;
  if (login.start_packet().contains("asterism.instance")) return nullptr;
  return std::make_unique<OtherInstances>(context, groups, sessions, login, role);
}

/// The instance that is to execute a statement about this database.
Task<Result<uint32_t>> OtherInstances::locate(DatabaseStatement statement) {
  const std::string& database = statement.database;
  const uint32_t own = login_.instance();
  Member& member = context_.member;
  if (database == common_name) co_return own;
  CO_TRY(const bool is_own, co_await has_database(member, groups_.instance(own), database, other_search_limit));
  CO_TRY(const Groups::DirectoryView directory, co_await groups_.find_directory(other_search_limit));
  if (const std::vector<Directory::Entry> shards = shards_of(*directory, database); !shards.empty()) {
    // Frameworks rely on the server's own error for a database that exists.
    if (!statement.drops && are_whole(shards)) co_return shards[0].number();
    co_return fail(ErrorCode::unavailable, "it has shards, which asterism db drop drops together");
  }
  // The session's instance may have a copy that is not whole yet, or is about to get one.
  const uint32_t placed = place_of(*directory, database);
  if (is_moving(*directory, database) && placed != own) co_return fail(ErrorCode::unavailable, "it is moving");
  if (is_own) co_return own;
  const Result<std::optional<uint32_t>> found =
      co_await find_database(member, groups_, directory, database, other_search_limit);
  if (found && *found) {
    // After a drop the name still leads there, so the database is created there again.
    CO_TRY_STATUS(co_await groups_.place(directory, database, **found, other_search_limit));
    co_return **found;
  }
  // An instance that is down does not hold up the names that never led to it.
  co_return placed == main_number ? own : placed;
}

Task<void> OtherInstances::divert(DatabaseStatement statement, BytesView& requests) {
  const Result<uint32_t> instance = co_await locate(statement);
  // execute() reports an error.
  if (instance && *instance == login_.instance()) co_return;
  if (diverted_.size() == diverted_statements_max) diverted_.pop_front();
  const std::string stand_in = fmt::format("stand-in for another instance's {:016x}", context_.random.next());
  diverted_.push_back({.stand_in = stand_in, .statement = std::move(statement)});
  requests_ = with_statement_text(requests, "DROP DATABASE " + in_quotes(stand_in, '"'));
  requests = requests_;
}

Task<bool> OtherInstances::answer(BytesView& answers, size_t error_at) {
  const std::optional<wire::Message> error =
      wire::first_frame(answers.substr(error_at), 1, answers.size()).value_or(std::nullopt);
  if (!error || decode_error(error->body).code != ErrorCode::not_found) co_return false;
  const std::string_view message = error_field(error->body, 'M');
  const auto found =
      std::ranges::find_if(diverted_, [&](const Diverted& each) { return message.contains(each.stand_in); });
  if (found == diverted_.end()) co_return false;
  const Result<Bytes> outcome = co_await execute(found->statement);
  answers_ = Bytes(answers.substr(0, error_at))
                 .append(outcome ? *outcome : encode_refusal(outcome.error()))
                 .append(answers.substr(error_at + error->size));
  answers = answers_;
  co_return true;
}

/// Yields the server's notices, and its CommandComplete or ErrorResponse.
Task<Result<Bytes>> OtherInstances::execute(DatabaseStatement statement) {
  CO_TRY(const uint32_t instance, co_await locate(statement));
  TaskGroup relaying(context_.executor);
  CO_TRY(const auto link, co_await log_in(instance, relaying));
  CO_TRY_STATUS(co_await link->send(encode_message(wire::frontend::query, statement.text + '\0')));
  Bytes outcome;
  while (true) {
    const Result<wire::Message> message = co_await link->receive_any(other_message_bytes_max);
    const bool has_ended =
        !message || (message->type == wire::backend::error && error_field(message->body, 'V') != "ERROR");
    if (has_ended) co_return fail(ErrorCode::closed, "the session there has ended, and the outcome is unknown");
    if (message->type == wire::backend::ready) break;
    if (message->type != wire::backend::parameter_status) outcome += encode_message(message->type, message->body);
  }
  CO_TRY_STATUS(co_await link->send(encode_message(wire::frontend::terminate)));
  co_return outcome;
}

/// With the user and the password of the session, which that instance checks as at any login.
Task<Result<std::unique_ptr<Link>>> OtherInstances::log_in(uint32_t instance, TaskGroup& relaying) {
  const Instant deadline = context_.executor.now() + other_login_patience;
  proto::Login login = login_;
  login.set_instance(instance);
  login.set_database(common_name);
  login.set_creates_database(true);
  login.set_needs_database(false);
  CO_TRY(*login.mutable_start_packet(), with_parameter(login_.start_packet(), "database", common_name));
  const auto try_once = [&]() -> Task<Result<std::unique_ptr<Link>>> {
    CO_TRY(const Groups::DirectoryView directory, co_await groups_.find_directory(other_search_limit));
    login.set_directory_epoch(directory->epoch());
    CO_TRY(const NodeId primary, co_await groups_.instance(instance).find_primary(other_search_limit));
    auto [ours, theirs] = socket_pair(context_.executor);
    const auto relayed = std::make_shared<Status>();
    Sessions::Client client{.stream = std::move(theirs), .role = role_, .deadline = deadline, .login = login};
    client.stays_in_instance = true;
    relaying.spawn(relay_until_end(sessions_, std::move(client), primary, relayed));
    auto link = std::make_unique<Link>(std::move(ours));
    const Result<TextRow> greeted = co_await link->exchange({});
    CO_TRY_STATUS(*relayed);
    if (greeted) co_return link;
    const bool is_refused = greeted.error().code != ErrorCode::closed;
    co_return fail(is_refused ? ErrorCode::invalid_argument : ErrorCode::closed, "{}", greeted.error().message);
  };
  while (true) {
    Result<std::unique_ptr<Link>> link = co_await try_once();
    const bool is_final = link || link.error().code == ErrorCode::invalid_argument;
    if (is_final || context_.executor.now() + other_login_retry >= deadline) co_return link;
    co_await sleep_for(other_login_retry);
  }
}

}  // namespace asterism::databases
